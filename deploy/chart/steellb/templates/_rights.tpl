{{- /* Whether memberlist is enabled, whose Secret the controller creates. */}}
{{- define "steellb.hasMembership" -}}
{{- if and .Values.speaker.enabled .Values.speaker.memberlist.enabled }}true{{ end }}
{{- end }}

{{- /* Whether the controller gives the namespace its Pod Security labels. By default, not to one that others may use, such as kube-system. */}}
{{- define "steellb.labelsNamespace" -}}
{{- $isOurs := and .Values.rbac.create (regexMatch "metallb|steellb" .Release.Namespace) }}
{{- $isWanted := kindIs "bool" .Values.labelNamespace | ternary .Values.labelNamespace $isOurs }}
{{- if and $isWanted .Values.controller.enabled .Values.speaker.enabled }}true{{ end }}
{{- end }}

{{- /*
Rights are those of deploy/rbac: the rules of the one object of a kind in a file. (list $ "controller.yaml" "Role")
The controller reads its own Deployment, which owns the Secret of the membership.
*/}}
{{- define "steellb.rules" -}}
{{- $root := index . 0 }}{{ $kind := index . 2 }}
{{- $deployment := printf "- %s-controller" (include "steellb.fullname" $root) }}
{{- range regexSplit "(?m)^---$" ($root.Files.Get (printf "files/rbac/%s" (index . 1))) -1 }}
{{- $object := fromYaml . }}
{{- if eq $object.kind $kind }}
rules:
  {{- range $object.rules }}
  {{- if or (not (has "deployments" .resources)) (include "steellb.hasMembership" $root) }}
  - {{- regexReplaceAllLiteral "(?m)- controller$" (toYaml .) $deployment | nindent 4 }}
  {{- end }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "steellb.subject" -}}
- kind: ServiceAccount
  name: {{ include "steellb.account" . }}
  namespace: {{ (index . 0).Release.Namespace }}
{{- end }}

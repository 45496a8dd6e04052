{{- include "steellb.restoreSections" . }}
{{- define "steellb.isOpenshift" -}}
{{- if kindIs "bool" .Values.openshift | ternary .Values.openshift (.Capabilities.APIVersions.Has "security.openshift.io/v1") }}true{{ end }}
{{- end }}

{{- /* The rule that lets Pods use one of OpenShift's SecurityContextConstraints. */}}
{{- define "steellb.useConstraints" -}}
- {apiGroups: [security.openshift.io], resources: [securitycontextconstraints], resourceNames: [{{ . }}], verbs: [use]}
{{- end }}

{{- /* No other predefined constraints admit root with the host's network and NET_RAW. */}}
{{- if and (include "steellb.isOpenshift" .) .Values.rbac.create .Values.speaker.enabled }}
{{- $name := printf "%s-speaker-scc" (include "steellb.fullname" .) }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
rules:
  {{ include "steellb.useConstraints" "privileged" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
  {{- include "steellb.subject" (list . "speaker") | nindent 2 }}
{{- end }}

{{- /* The definitions are part of the release, as in MetalLB's chart. An upgrade from it would otherwise delete them, and all objects. */}}
{{- include "steellb.restoreSections" . }}
{{- if .Values.crds.enabled }}
{{- range $path, $_ := .Files.Glob "files/crds/metallb.io_*.yaml" }}
{{- $crd := $.Files.Get $path | fromYaml }}
{{- /* An object can only be kept together with its definition. */}}
{{- range $key, $entries := $.Values.config }}
{{- if and (eq (lower $key) $crd.spec.names.plural) (contains `"helm.sh/resource-policy":"keep"` (toJson $entries)) }}
{{- $_ := merge $crd.metadata (dict "annotations" (dict "helm.sh/resource-policy" "keep")) }}
{{- end }}
{{- end }}
{{- if semverCompare "< 1.23.0-0" $.Capabilities.KubeVersion.Version }}
{{- include "steellb.removeRules" $crd }}
{{- end }}
{{- if and (eq $crd.metadata.name "bgppeers.metallb.io") (or $.Values.crds.conversionWebhook (include "steellb.hasWebhook" $crd)) }}
{{- $conversion := ($.Files.Get "files/webhooks/conversion/bgppeers.yaml" | fromYaml).spec.conversion }}
{{- $_ := set $conversion.webhook.clientConfig.service "namespace" $.Release.Namespace }}
{{- $_ := set $crd.spec "conversion" $conversion }}
{{- end }}
---
{{ toYaml $crd }}
{{- end }}
{{- end }}

{{- /* Removes the CEL rules from a schema: Kubernetes before 1.23 rejects it otherwise. */}}
{{- define "steellb.removeRules" }}
{{- if kindIs "map" . }}
{{- $_ := unset . "x-kubernetes-validations" }}
{{- end }}
{{- if or (kindIs "map" .) (kindIs "slice" .) }}
{{- range . }}
{{- include "steellb.removeRules" . }}
{{- end }}
{{- end }}
{{- end }}

{{- /*
Not empty if the cluster has the definition with MetalLB's conversion webhook, installed by server-side apply, as by Helm 4. MetalLB's
controller owns the caBundle in it. Helm would remove the other fields, and the API server would reject the rest as invalid.
*/}}
{{- define "steellb.hasWebhook" }}
{{- $live := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" .metadata.name }}
{{- if eq (dig "spec" "conversion" "strategy" "" $live) "Webhook" }}
{{- range dig "metadata" "managedFields" list $live }}
{{- if eq .operation "Apply" }}true{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{- /*
The chart of 6248495e has this ConfigMap, which nothing reads any more. If an upgrade without it failed, Helm 3 could not roll back, because
it refuses to restore an object that exists but is not part of the last revision. The upgrade therefore keeps it, and a hook deletes it.
*/}}
{{- include "steellb.restoreSections" . }}
{{- $name := printf "%s-config-values" (include "steellb.fullname" .) }}
{{- with lookup "v1" "ConfigMap" .Release.Namespace $name }}
{{- if and $.Release.IsUpgrade (hasKey (.data | default dict) "checksum") }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
data:
  {{- toYaml .data | nindent 2 }}
---
{{- /* Without a namespace, because Flux refuses the same object twice. */}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  annotations:
    helm.sh/hook: post-upgrade,post-rollback
    helm.sh/hook-weight: "11"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
{{- end }}

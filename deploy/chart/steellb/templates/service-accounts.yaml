{{- include "steellb.restoreSections" . }}
{{- range $role := list "controller" "speaker" }}
{{- $own := index $.Values $role }}
{{- if and $own.serviceAccount.create (or (eq $role "controller") $own.enabled) }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "steellb.account" (list $ $role) }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "steellb.labels" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $role }}
  {{- with $own.serviceAccount.annotations }}
  annotations:
    {{- include "steellb.strings" . | nindent 4 }}
  {{- end }}
{{- end }}
{{- end }}

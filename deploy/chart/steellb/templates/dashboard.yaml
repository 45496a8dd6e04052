{{- include "steellb.restoreSections" . }}
{{- with .Values.prometheus.dashboard }}
{{- if .enabled }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "steellb.fullname" $ }}-dashboard
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "steellb.labels" $ | nindent 4 }}
    {{- with .labels }}
    {{- include "steellb.strings" . | nindent 4 }}
    {{- end }}
  {{- with .annotations }}
  annotations:
    {{- include "steellb.strings" . | nindent 4 }}
  {{- end }}
data:
  steellb.json: |
    {{- $.Files.Get "files/dashboard.json" | nindent 4 }}
{{- end }}
{{- end }}

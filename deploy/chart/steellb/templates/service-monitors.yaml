{{- include "steellb.restoreSections" . }}
{{- $monitor := .Values.prometheus.serviceMonitor }}
{{- if $monitor.enabled }}
{{- $fullname := include "steellb.fullname" . }}
{{- range $role := splitList " " (include "steellb.monitored" .) }}
{{- $own := index $monitor $role }}
{{- $service := printf "%s-%s-monitor-service" $fullname $role }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "steellb.monitorMetadata" (list $ (printf "%s-%s-monitor" $fullname $role) $role $own) | nindent 2 }}
spec:
  jobLabel: {{ $monitor.jobLabel | quote }}
  selector:
    matchLabels:
      name: {{ $service }}
  namespaceSelector:
    matchNames: [{{ $.Release.Namespace }}]
  endpoints:
    - {{- include "steellb.endpoint" (list $monitor $own.tlsConfig) | nindent 6 }}
      bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $service }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "steellb.labels" $ | nindent 4 }}
    name: {{ $service }}
  {{- $annotations := deepCopy ($own.annotations | default dict) }}
  {{- if $.Values.prometheus.scrapeAnnotations }}
  {{- $annotations = merge $annotations (dict "prometheus.io/scrape" "true" "prometheus.io/scheme" "https") }}
  {{- end }}
  {{- with $annotations }}
  annotations:
    {{- include "steellb.strings" . | nindent 4 }}
  {{- end }}
spec:
  clusterIP: None
  selector:
    {{- include "steellb.selector" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $role }}
  ports:
    - name: metricshttps
      port: {{ int $.Values.prometheus.metricsPort }}
      targetPort: {{ int $.Values.prometheus.metricsPort }}
{{- end }}
{{- end }}

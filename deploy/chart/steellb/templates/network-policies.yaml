{{- include "steellb.restoreSections" . }}
{{- if .Values.networkpolicies.enabled }}
{{- $open := list }}
{{- if int .Values.prometheus.metricsPort }}
{{- $open = append $open (dict "port" "metricshttps") }}
{{- end }}
{{- if ne (include "steellb.webhookMode" .) "disabled" }}
{{- $open = append $open (dict "port" "webhook-server") }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: controller
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "steellb.selector" . | nindent 6 }}
      app.kubernetes.io/component: controller
  policyTypes: [Ingress, Egress]
  {{- with $open }}
  ingress:
    - ports:
        {{- toYaml . | nindent 8 }}
  {{- end }}
  egress:
    - ports:
        - port: {{ int .Values.networkpolicies.apiPort }}
{{- if .Values.networkpolicies.defaultDeny }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: default-deny
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
{{- end }}
{{- end }}

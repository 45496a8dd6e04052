{{- include "steellb.restoreSections" . }}
{{- $pods := .Values.prometheus.podMonitor.enabled }}
{{- if and .Values.prometheus.rbacPrometheus (or $pods .Values.prometheus.serviceMonitor.enabled) }}
{{- $name := printf "%s-prometheus" (include "steellb.fullname" .) }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: {{ $pods | ternary (list "pods") (list "pods" "services" "endpoints") | toJson }}
    verbs: ["get", "list", "watch"]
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
  - kind: ServiceAccount
    name: {{ .Values.prometheus.serviceAccount }}
    namespace: {{ .Values.prometheus.namespace }}
{{- end }}

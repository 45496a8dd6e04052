{{- include "steellb.restoreSections" . }}
{{- $monitor := .Values.prometheus.podMonitor }}
{{- if $monitor.enabled }}
{{- $fullname := include "steellb.fullname" . }}
{{- range $role := splitList " " (include "steellb.monitored" .) }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "steellb.monitorMetadata" (list $ (printf "%s-%s" $fullname $role) $role $monitor) | nindent 2 }}
spec:
  jobLabel: {{ $monitor.jobLabel | quote }}
  selector:
    matchLabels:
      {{- include "steellb.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $role }}
  namespaceSelector:
    matchNames: [{{ $.Release.Namespace }}]
  podMetricsEndpoints:
    - {{- include "steellb.endpoint" (list $monitor $monitor.tlsConfig) | nindent 6 }}
      authorization:
        credentials:
          name: {{ $fullname }}-metrics-token
          key: token
---
{{- end }}
apiVersion: v1
kind: ServiceAccount
automountServiceAccountToken: false
metadata:
  name: {{ $fullname }}-metrics-reader
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata:
  name: {{ $fullname }}-metrics-token
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
  annotations:
    kubernetes.io/service-account.name: {{ $fullname }}-metrics-reader
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $fullname }}-metrics-reader
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
rules:
  - nonResourceURLs: ["/metrics"]
    verbs: ["get"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $fullname }}-metrics-reader
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $fullname }}-metrics-reader
subjects:
  - kind: ServiceAccount
    name: {{ $fullname }}-metrics-reader
    namespace: {{ .Release.Namespace }}
{{- end }}

{{- include "steellb.restoreSections" . }}
{{- if .Values.rbac.create }}
{{- $fullname := include "steellb.fullname" . }}
{{- $roles := list "controller" }}
{{- if .Values.speaker.enabled }}
{{- $roles = append $roles "speaker" }}
{{- end }}
{{- range $roles }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $fullname }}:{{ . }}
  labels:
    {{- include "steellb.labels" $ | nindent 4 }}
{{- include "steellb.rules" (list $ (printf "%s.yaml" .) "ClusterRole") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $fullname }}:{{ . }}
  labels:
    {{- include "steellb.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $fullname }}:{{ . }}
subjects:
  {{- include "steellb.subject" (list $ .) | nindent 2 }}
---
{{- end }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $fullname }}-pod-lister
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
{{- include "steellb.rules" (list . "shared.yaml" "Role") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $fullname }}-pod-lister
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $fullname }}-pod-lister
subjects:
  {{- range $roles }}
  {{- include "steellb.subject" (list $ .) | nindent 2 }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $fullname }}-controller
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
{{- include "steellb.rules" (list . "controller.yaml" "Role") }}
  {{- if include "steellb.labelsNamespace" . }}
  - {apiGroups: [""], resources: [namespaces], resourceNames: [{{ .Release.Namespace | quote }}], verbs: [update]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $fullname }}-controller
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $fullname }}-controller
subjects:
  {{- include "steellb.subject" (list . "controller") | nindent 2 }}
{{- end }}

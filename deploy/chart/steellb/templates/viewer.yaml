{{- include "steellb.restoreSections" . }}
{{- if .Values.rbac.create }}
{{- /* The role may have been applied from deploy/rbac, or belong to another release; Helm would refuse to take it over. */}}
{{- $found := lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" "steellb-viewer" | default dict }}
{{- $owner := dig "metadata" "annotations" dict $found }}
{{- $isOurs := and (eq (get $owner "meta.helm.sh/release-name") .Release.Name) (eq (get $owner "meta.helm.sh/release-namespace") .Release.Namespace) }}
{{- if or (not $found) $isOurs }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: steellb-viewer
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
{{- include "steellb.rules" (list . "viewer.yaml" "ClusterRole") }}
{{- end }}
{{- end }}

{{- /* An upgrade from MetalLB's chart deletes frr-k8s on all nodes at once, while speakers change one by one. So a hook first runs
`steellb adopt`, if that release still has BGP peers and a running frr-k8s, or if an earlier run was interrupted. */}}
{{- include "steellb.restoreSections" . }}
{{- $namespace := .Release.Namespace }}
{{- $ofFrr := .Values.frrk8s.namespace | default $namespace }}
{{- $runs := false }}
{{- if and .Release.IsUpgrade .Values.speaker.enabled (.Capabilities.APIVersions.Has "frrk8s.metallb.io/v1beta1") }}
{{- $speaker := lookup "apps/v1" "DaemonSet" $namespace (printf "%s-speaker" (include "steellb.fullname" .)) | default dict }}
{{- $mode := "" }}
{{- range dig "spec" "template" "spec" "containers" list $speaker }}
{{- range .env }}{{ if eq .name "METALLB_BGP_TYPE" }}{{ $mode = toString .value }}{{ end }}{{ end }}
{{- end }}
{{- if and (eq $mode "frr-k8s") (hasPrefix "metallb-" (dig "metadata" "labels" "helm.sh/chart" "" $speaker)) }}
{{- if (lookup "metallb.io/v1beta2" "BGPPeer" $namespace "").items }}
{{- range (lookup "apps/v1" "DaemonSet" $ofFrr "").items }}
{{- $isBegun := and (dig "metadata" "annotations" "steellb.io/adopted" "" .) (not (contains "stopped-by-steellb-adopt" (toJson .spec))) }}
{{- if and (eq (dig "metadata" "labels" "app.kubernetes.io/component" "" .) "frr-k8s") (or $isBegun (dig "status" "numberReady" 0 .)) }}
{{- $runs = true }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- if $runs }}
{{- if not (and .Values.rbac.create (.Capabilities.APIVersions.Has "metallb.io/v1beta1/ConfigurationState")) }}
{{- fail "frr-k8s has the BGP sessions, and would end on all nodes at once: run `steellb adopt --apply` first" }}
{{- end }}
{{- range (lookup "metallb.io/v1beta2" "BGPPeer" $namespace "").items }}
{{- if and (eq (dig "metadata" "annotations" "steellb.io/return" "" .) "same-way") (not $.Values.speaker.returnPath) }}
{{- fail (printf "BGPPeer %s has steellb.io/return, which needs speaker.returnPath=true" .metadata.name) }}
{{- end }}
{{- end }}
{{- $name := printf "%s-adopt" (include "steellb.fullname" . | trunc 57 | trimSuffix "-") }}
{{- $image := include "steellb.image" (list . "speaker") }}
{{- $subject := dict "kind" "ServiceAccount" "name" $name "namespace" $namespace }}
{{- $hook := dict "helm.sh/hook" "pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $metadata := dict "name" $name "labels" (include "steellb.labels" . | fromYaml) "annotations" $hook }}
apiVersion: v1
kind: ServiceAccount
metadata:
  namespace: {{ $namespace }}
  {{- toYaml $metadata | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {{- toYaml $metadata | nindent 2 }}
{{- include "steellb.rules" (list . "viewer.yaml" "ClusterRole") }}
  - {apiGroups: [apps], resources: [daemonsets], verbs: [list]}
  - {apiGroups: [frrk8s.metallb.io], resources: [frrconfigurations, bgpsessionstates], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {{- toYaml $metadata | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name }}}
subjects: [{{ toJson $subject }}]
{{- range list $namespace $ofFrr | uniq }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  namespace: {{ . }}
  {{- toYaml $metadata | nindent 2 }}
rules:
  - {apiGroups: [apps], resources: [daemonsets], verbs: [get, patch]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list]}
  - {apiGroups: [frrk8s.metallb.io], resources: [frrconfigurations], verbs: [delete]}
  {{- if eq . $namespace }}
  - {apiGroups: [apps], resources: [deployments], verbs: [list, patch]}
  - {apiGroups: [""], resources: [pods], verbs: [delete]}
  - {apiGroups: [""], resources: [pods/log], verbs: [get]}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [bgpextras], verbs: [get]}
  {{- if include "steellb.isOpenshift" $ }}
  {{ include "steellb.useConstraints" "hostnetwork-v2" }}
  {{- end }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  namespace: {{ . }}
  {{- toYaml $metadata | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects: [{{ toJson $subject }}]
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  namespace: {{ $namespace }}
  {{- toYaml $metadata | nindent 2 }}
spec:
  backoffLimit: 0
  template:
    spec:
      {{- /* It runs where the controller may. */}}
      {{- set (include "steellb.podSpec" (list . "controller") | fromYaml) "serviceAccountName" $name | toYaml | nindent 6 }}
      restartPolicy: Never
      hostNetwork: true  # network policies of the old release do not know this Pod
      {{- with .Values.controller.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: adopt
          {{- $image | nindent 10 }}
          command: [/steellb, adopt, --apply, {{ printf "--image=%s" (fromYaml $image).image | quote }}, --namespace={{ $namespace }}]
          {{- with .Values.controller.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
{{- end }}

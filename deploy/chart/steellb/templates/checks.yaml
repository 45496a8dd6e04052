{{- /* Reject invalid combinations of values, with the messages of MetalLB's chart. */}}
{{- include "steellb.restoreSections" . }}
{{- with .Values }}
{{- $prometheus := .prometheus }}
{{- if .configInline }}
{{- fail "Starting from v0.13.0 configInline is no longer supported. Please see https://metallb.universe.tf/#backward-compatibility" }}
{{- end }}
{{- if and .frrk8s.external (not .frrk8s.namespace) }}
{{- fail "namespace is required when frrk8s is external" }}
{{- end }}
{{- if and .speaker.nodeSelector (not .speaker.memberlist.enabled) }}
{{- /* MetalLB's charts before 0.15 allowed this, and BGP works with it. An installation that already has it may keep it. */}}
{{- $live := lookup "apps/v1" "DaemonSet" $.Release.Namespace (printf "%s-speaker" (include "steellb.fullname" $)) | dig "spec" "template" "spec" dict }}
{{- $selector := (include "steellb.podSpec" (list $ "speaker") | fromYaml).nodeSelector }}
{{- if or (ne (toJson $live.nodeSelector) (toJson $selector)) (contains "METALLB_ML_LABELS" (toJson $live)) }}
{{- fail "speaker.nodeSelector must be empty when memberlist is disabled, because a node without a speaker could be elected for a Layer 2 IP. Set speaker.memberlist.enabled=true. If you use only BGP, you can select the nodes with speaker.affinity instead." }}
{{- end }}
{{- end }}
{{- range $monitor := list "podMonitor" "serviceMonitor" }}
{{- range $name := list "serviceAccount" "namespace" }}
{{- if and (index $prometheus $monitor).enabled $prometheus.rbacPrometheus (not (index $prometheus $name)) }}
{{- fail (printf ".Values.prometheus.%s must be defined when .Values.prometheus.%s.enabled == true" $name $monitor) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and (or $prometheus.podMonitor.enabled $prometheus.serviceMonitor.enabled) (not (int $prometheus.metricsPort)) }}
{{- fail "prometheus.metricsPort is 0, so there are no metrics to monitor: set a port, or disable the monitor" }}
{{- end }}
{{- end }}

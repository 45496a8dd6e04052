{{- /* The values that have no effect, one per line. */}}
{{- define "steellb.unused" -}}
{{- $root := . }}
{{- range $role := list "controller" "speaker" }}
{{- $image := (index $root.Values $role).image | default dict }}
{{- $isIgnored := include "steellb.isMetallbImage" (list $root $role) }}
{{- if and $isIgnored $image.repository }}
{{ $role }}.image ({{ $image.repository }}): this is MetalLB's image; set SteelLB's with image.repository
{{- else if $isIgnored }}
{{ $role }}.image.tag ({{ $image.tag }}): this is a release of MetalLB; set SteelLB's with image.tag
{{- end }}
{{- end }}
{{- with .Values.speaker }}
{{- if or .frr.enabled (gt (len .frr) 1) }}
speaker.frr: FRR is not used; BGP and BFD are part of the speaker
{{- end }}
{{- range $name := list "reloader" "frrMetrics" "initContainers" "startupProbe" }}
{{- if hasKey $root.Values.speaker $name }}
speaker.{{ $name }}: FRR is not used
{{- end }}
{{- end }}
{{- if .bgpDebounceTimeout }}
speaker.bgpDebounceTimeout: BGP changes are sent at once
{{- end }}
{{- end }}
{{- if or .Values.frrk8s.external .Values.frrk8s.namespace .Values.frrk8s.secretPassthrough }}
frrk8s.external, frrk8s.namespace, frrk8s.secretPassthrough: frr-k8s is not used
{{- end }}
{{- range $old, $new := dict "controller.tlsMinVersion" "tls.minVersion" "controller.tlsCipherSuites" "tls.cipherSuites"
  "prometheus.controllerMetricsTLSSecret" "tls.controllerMetricsTLSSecret" "prometheus.speakerMetricsTLSSecret" "tls.speakerMetricsTLSSecret"
  "prometheus.secureMetricsPort" "prometheus.metricsPort" }}
{{- $path := splitList "." $old }}
{{- if index $root.Values (first $path) (last $path) }}
{{ $old }}: use {{ $new }}, as in MetalLB 0.16
{{- end }}
{{- end }}
{{- if .Values.prometheus.rbacProxy }}
prometheus.rbacProxy: the metrics server checks permissions itself
{{- end }}
{{- if index .Values "frr-k8s" }}
frr-k8s: this chart does not install it
{{- end }}
{{- end }}

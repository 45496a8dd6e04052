{{- /*
A key without a value, such as `crds:`, makes Helm remove that whole section. This restores its defaults. Helm does not define the order of
the templates, so each one that reads a section begins with this.
*/}}
{{- define "steellb.restoreSections" -}}
{{- range $path := list "image" "rbac" "tls" "crds" "frrk8s" "networkpolicies" "prometheus" "prometheus.podMonitor" "prometheus.dashboard"
  "prometheus.prometheusRule" "prometheus.serviceMonitor" "prometheus.serviceMonitor.controller" "prometheus.serviceMonitor.speaker"
  "speaker.frr" "speaker.memberlist" "speaker.excludeInterfaces" }}
{{- $values := $.Values }}
{{- $defaults := $.Values.defaults.exports.values }}
{{- range $key := splitList "." $path }}
{{- $defaults = index $defaults $key }}
{{- if not (index $values $key) }}{{ $_ := set $values $key (deepCopy $defaults) }}{{ end }}
{{- $values = index $values $key }}
{{- end }}
{{- end }}
{{- end }}

{{- include "steellb.restoreSections" . }}
{{- $rule := .Values.prometheus.prometheusRule }}
{{- if $rule.enabled }}
{{- $fullname := include "steellb.fullname" . }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $fullname }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
    {{- with $rule.additionalLabels }}
    {{- include "steellb.strings" . | nindent 4 }}
    {{- end }}
  {{- with $rule.annotations }}
  annotations:
    {{- include "steellb.strings" . | nindent 4 }}
  {{- end }}
spec:
  groups:
    - name: {{ $fullname }}.rules
      rules:
        {{- with $rule.staleConfig }}
        {{- if .enabled }}
        - alert: MetalLBStaleConfig
          expr: metallb_k8s_client_config_stale_bool == 1
          for: 1m
          labels:
            {{- include "steellb.strings" .labels | nindent 12 }}
          annotations:
            runbook_url: {{ printf "%s#metallbstaleconfig" $rule.runbookURL | quote }}
            summary: {{ `'{{ $labels.pod }} uses an old configuration'` }}
            description: {{ `'{{ $labels.pod }} has rejected the current objects; see its ConfigurationState for the errors.'` }}
        {{- end }}
        {{- end }}
        {{- with $rule.configNotLoaded }}
        {{- if .enabled }}
        - alert: MetalLBConfigNotLoaded
          expr: metallb_k8s_client_config_loaded_bool == 0
          for: 1m
          labels:
            {{- include "steellb.strings" .labels | nindent 12 }}
          annotations:
            runbook_url: {{ printf "%s#metallbconfignotloaded" $rule.runbookURL | quote }}
            summary: {{ `'{{ $labels.pod }} has no configuration'` }}
            description: {{ `'{{ $labels.pod }} has not loaded a valid configuration; see its ConfigurationState for the errors.'` }}
        {{- end }}
        {{- end }}
        {{- with $rule.addressPoolExhausted }}
        {{- if .enabled }}
        - alert: MetalLBAddressPoolExhausted
          expr: metallb_allocator_addresses_in_use_total{{ include "steellb.pools" . }} >= metallb_allocator_addresses_total
          for: 1m
          labels:
            {{- include "steellb.strings" .labels | nindent 12 }}
          annotations:
            runbook_url: {{ printf "%s#metallbaddresspoolexhausted" $rule.runbookURL | quote }}
            summary: {{ `'Pool {{ $labels.pool }} has no free address'` }}
            description: {{ `'New Services that need an address from {{ $labels.pool }} must wait until one is released.'` }}
        {{- end }}
        {{- end }}
        {{- with $rule.addressPoolUsage }}
        {{- if .enabled }}
        {{- $pools := include "steellb.pools" . }}
        {{- range .thresholds }}
        - alert: MetalLBAddressPoolUsage{{ int .percent }}Percent
          expr: >-
            metallb_allocator_addresses_in_use_total{{ $pools }} / metallb_allocator_addresses_total * 100 > {{ int .percent }}
          labels:
            {{- include "steellb.strings" .labels | nindent 12 }}
          annotations:
            runbook_url: {{ printf "%s#metallbaddresspoolusage" $rule.runbookURL | quote }}
            summary: {{ `'Pool {{ $labels.pool }} is nearly full'` }}
            description: {{ printf "'More than %d %% of the addresses of {{ $labels.pool }} are in use.'" (int .percent) }}
            message: {{ printf "'More than %d %% of the addresses of {{ $labels.pool }} are in use.'" (int .percent) }}
        {{- end }}
        {{- end }}
        {{- end }}
        {{- with $rule.bgpSessionDown }}
        {{- if .enabled }}
        - alert: MetalLBBGPSessionDown
          expr: metallb_bgp_session_up == 0
          for: 1m
          labels:
            {{- include "steellb.strings" .labels | nindent 12 }}
          annotations:
            runbook_url: {{ printf "%s#metallbbgpsessiondown" $rule.runbookURL | quote }}
            summary: {{ `'The BGP session of {{ $labels.pod }} with {{ $labels.peer }} is down'` }}
            description: {{ `'{{ $labels.pod }} has no BGP session with {{ $labels.peer }}; run "steellb status bgp" in that Pod for the reason.'` }}
            message: {{ `'{{ $labels.pod }} has no BGP session with {{ $labels.peer }}; run "steellb status bgp" in that Pod for the reason.'` }}
        {{- end }}
        {{- end }}
        {{- with $rule.bfdSessionDown }}
        {{- if .enabled }}
        - alert: SteelLBBFDSessionDown
          expr: metallb_bfd_session_up == 0 and metallb_bgp_session_up == 1
          for: 1m
          labels:
            {{- include "steellb.strings" .labels | nindent 12 }}
          annotations:
            runbook_url: {{ printf "%s#steellbbfdsessiondown" $rule.runbookURL | quote }}
            summary: {{ `'The BFD session of {{ $labels.pod }} with {{ $labels.peer }} is not up'` }}
            description: {{ `'{{ $labels.pod }} has BGP but no BFD with {{ $labels.peer }}, so that router would be slow to notice a failure of the node.'` }}
        {{- end }}
        {{- end }}
        {{- with $rule.addressSilent }}
        {{- if .enabled }}
        - alert: SteelLBAddressSilent
          # The last result counts for three minutes, because a speaker that has just restarted has none.
          expr: >-
            (min by (namespace, service, ip) (steellb_address_answers)
            or last_over_time((min by (namespace, service, ip) (steellb_address_answers))[3m:15s])) == 0
          labels:
            {{- include "steellb.strings" .labels | nindent 12 }}
          annotations:
            runbook_url: {{ printf "%s#steellbaddresssilent" $rule.runbookURL | quote }}
            summary: {{ `'{{ $labels.ip }} of Service {{ $labels.service }} does not answer'` }}
            description: {{ `'{{ $labels.ip }} keeps failing its probes; the Events of Service {{ $labels.service }} name the part that fails.'` }}
            message: {{ `'{{ $labels.ip }} keeps failing its probes; the Events of Service {{ $labels.service }} name the part that fails.'` }}
        {{- end }}
        {{- end }}
        {{- with $rule.addressConflict }}
        {{- if .enabled }}
        - alert: SteelLBAddressConflict
          expr: max by (namespace, service, ip) (steellb_address_owners) > 1
          for: 1m
          labels:
            {{- include "steellb.strings" .labels | nindent 12 }}
          annotations:
            runbook_url: {{ printf "%s#steellbaddressconflict" $rule.runbookURL | quote }}
            summary: {{ `'Several hosts have {{ $labels.ip }} of Service {{ $labels.service }}'` }}
            description: {{ `'More than one host answers ARP or Neighbor Discovery for {{ $labels.ip }}; the Events of Service {{ $labels.service }} name them.'` }}
            message: {{ `'More than one host answers ARP or Neighbor Discovery for {{ $labels.ip }}; the Events of Service {{ $labels.service }} name them.'` }}
        {{- end }}
        {{- end }}
        {{- with $rule.serviceDegraded }}
        {{- if .enabled }}
        - alert: SteelLBServiceDegraded
          expr: >-
            (min by (namespace, service, ip) (steellb_address_success_ratio)
            or last_over_time((min by (namespace, service, ip) (steellb_address_success_ratio))[3m:15s])) > 0 < 1
          for: 1m
          labels:
            {{- include "steellb.strings" .labels | nindent 12 }}
          annotations:
            runbook_url: {{ printf "%s#steellbservicedegraded" $rule.runbookURL | quote }}
            summary: {{ `'Some connections to {{ $labels.ip }} of Service {{ $labels.service }} fail'` }}
            description: {{ `'Only {{ $value | humanizePercentage }} of the test connections succeed. Run "kubectl steellb explain {{ $labels.service }}" to find the broken hop.'` }}
        {{- end }}
        {{- end }}
        {{- with $rule.serviceNotAnnounced }}
        {{- if .enabled }}
        - alert: SteelLBServiceNotAnnounced
          expr: min by (namespace, service) (steellb_service_unannounced) == 1
          for: 2m
          labels:
            {{- include "steellb.strings" .labels | nindent 12 }}
          annotations:
            runbook_url: {{ printf "%s#steellbservicenotannounced" $rule.runbookURL | quote }}
            summary: {{ `'No node announces Service {{ $labels.service }}'` }}
            description: {{ `'The Service has ready endpoints, but clients cannot reach it. Run "kubectl steellb explain {{ $labels.service }}" for the reason.'` }}
        {{- end }}
        {{- end }}
        {{- with $rule.speakerLost }}
        {{- if .enabled }}
        - alert: SteelLBSpeakerLost
          expr: >-
            2 * sum by (namespace, peer) (steellb_speaker_lost)
            >= on (namespace) group_left () count by (namespace) (steellb_speaker_lost == 0)
          for: 10m
          labels:
            {{- include "steellb.strings" .labels | nindent 12 }}
          annotations:
            runbook_url: {{ printf "%s#steellbspeakerlost" $rule.runbookURL | quote }}
            summary: {{ `'The speaker on node {{ $labels.peer }} is lost'` }}
            description: {{ `'At least half of the speakers cannot reach the speaker on node {{ $labels.peer }}. Run "kubectl steellb status" for details.'` }}
        {{- end }}
        {{- end }}
        {{- with $rule.extraAlerts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}

{{- define "steellb.pools" -}}
{{- with .excludePools }}{pool!~{{ . | quote }}}{{ end }}
{{- end }}

# SPDX-License-Identifier: Apache-2.0
# The same alerts as in the chart with default values.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: metallb
  namespace: metallb-system
  labels:
    app: metallb
spec:
  groups:
    - name: metallb.rules
      rules:
        - alert: MetalLBStaleConfig
          expr: metallb_k8s_client_config_stale_bool == 1
          for: 1m
          labels:
            severity: warning
          annotations:
            runbook_url: docs/alerts.md#metallbstaleconfig
            summary: '{{ $labels.pod }} uses an old configuration'
            description: '{{ $labels.pod }} has rejected the current objects; see its ConfigurationState for the errors.'
        - alert: MetalLBConfigNotLoaded
          expr: metallb_k8s_client_config_loaded_bool == 0
          for: 1m
          labels:
            severity: warning
          annotations:
            runbook_url: docs/alerts.md#metallbconfignotloaded
            summary: '{{ $labels.pod }} has no configuration'
            description: '{{ $labels.pod }} has not loaded a valid configuration; see its ConfigurationState for the errors.'
        - alert: MetalLBAddressPoolExhausted
          expr: metallb_allocator_addresses_in_use_total >= metallb_allocator_addresses_total
          for: 1m
          labels:
            severity: critical
          annotations:
            runbook_url: docs/alerts.md#metallbaddresspoolexhausted
            summary: 'Pool {{ $labels.pool }} has no free address'
            description: 'New Services that need an address from {{ $labels.pool }} must wait until one is released.'
        - alert: MetalLBAddressPoolUsage75Percent
          expr: >-
            metallb_allocator_addresses_in_use_total / metallb_allocator_addresses_total * 100 > 75
          labels:
            severity: warning
          annotations:
            runbook_url: docs/alerts.md#metallbaddresspoolusage
            summary: 'Pool {{ $labels.pool }} is nearly full'
            description: 'More than 75 % of the addresses of {{ $labels.pool }} are in use.'
            message: 'More than 75 % of the addresses of {{ $labels.pool }} are in use.'
        - alert: MetalLBAddressPoolUsage85Percent
          expr: >-
            metallb_allocator_addresses_in_use_total / metallb_allocator_addresses_total * 100 > 85
          labels:
            severity: warning
          annotations:
            runbook_url: docs/alerts.md#metallbaddresspoolusage
            summary: 'Pool {{ $labels.pool }} is nearly full'
            description: 'More than 85 % of the addresses of {{ $labels.pool }} are in use.'
            message: 'More than 85 % of the addresses of {{ $labels.pool }} are in use.'
        - alert: MetalLBAddressPoolUsage95Percent
          expr: >-
            metallb_allocator_addresses_in_use_total / metallb_allocator_addresses_total * 100 > 95
          labels:
            severity: critical
          annotations:
            runbook_url: docs/alerts.md#metallbaddresspoolusage
            summary: 'Pool {{ $labels.pool }} is nearly full'
            description: 'More than 95 % of the addresses of {{ $labels.pool }} are in use.'
            message: 'More than 95 % of the addresses of {{ $labels.pool }} are in use.'
        - alert: MetalLBBGPSessionDown
          expr: metallb_bgp_session_up == 0
          for: 1m
          labels:
            severity: critical
          annotations:
            runbook_url: docs/alerts.md#metallbbgpsessiondown
            summary: 'The BGP session of {{ $labels.pod }} with {{ $labels.peer }} is down'
            description: '{{ $labels.pod }} has no BGP session with {{ $labels.peer }}; run "steellb status bgp" in that Pod for the reason.'
            message: '{{ $labels.pod }} has no BGP session with {{ $labels.peer }}; run "steellb status bgp" in that Pod for the reason.'
        - alert: SteelLBBFDSessionDown
          expr: metallb_bfd_session_up == 0 and metallb_bgp_session_up == 1
          for: 1m
          labels:
            severity: warning
          annotations:
            runbook_url: docs/alerts.md#steellbbfdsessiondown
            summary: 'The BFD session of {{ $labels.pod }} with {{ $labels.peer }} is not up'
            description: '{{ $labels.pod }} has BGP but no BFD with {{ $labels.peer }}, so that router would be slow to notice a failure of the node.'
        - alert: SteelLBAddressSilent
          # The last result counts for three minutes, because a speaker that has just restarted has none.
          expr: >-
            (min by (namespace, service, ip) (steellb_address_answers)
            or last_over_time((min by (namespace, service, ip) (steellb_address_answers))[3m:15s])) == 0
          labels:
            severity: critical
          annotations:
            runbook_url: docs/alerts.md#steellbaddresssilent
            summary: '{{ $labels.ip }} of Service {{ $labels.service }} does not answer'
            description: '{{ $labels.ip }} keeps failing its probes; the Events of Service {{ $labels.service }} name the part that fails.'
            message: '{{ $labels.ip }} keeps failing its probes; the Events of Service {{ $labels.service }} name the part that fails.'
        - alert: SteelLBAddressConflict
          expr: max by (namespace, service, ip) (steellb_address_owners) > 1
          for: 1m
          labels:
            severity: critical
          annotations:
            runbook_url: docs/alerts.md#steellbaddressconflict
            summary: 'Several hosts have {{ $labels.ip }} of Service {{ $labels.service }}'
            description: 'More than one host answers ARP or Neighbor Discovery for {{ $labels.ip }}; the Events of Service {{ $labels.service }} name them.'
            message: 'More than one host answers ARP or Neighbor Discovery for {{ $labels.ip }}; the Events of Service {{ $labels.service }} name them.'
        - alert: SteelLBServiceDegraded
          expr: >-
            (min by (namespace, service, ip) (steellb_address_success_ratio)
            or last_over_time((min by (namespace, service, ip) (steellb_address_success_ratio))[3m:15s])) > 0 < 1
          for: 1m
          labels:
            severity: warning
          annotations:
            runbook_url: docs/alerts.md#steellbservicedegraded
            summary: 'Some connections to {{ $labels.ip }} of Service {{ $labels.service }} fail'
            description: 'Only {{ $value | humanizePercentage }} of the test connections succeed. Run "kubectl steellb explain {{ $labels.service }}" to find the broken hop.'
        - alert: SteelLBServiceNotAnnounced
          expr: min by (namespace, service) (steellb_service_unannounced) == 1
          for: 2m
          labels:
            severity: critical
          annotations:
            runbook_url: docs/alerts.md#steellbservicenotannounced
            summary: 'No node announces Service {{ $labels.service }}'
            description: 'The Service has ready endpoints, but clients cannot reach it. Run "kubectl steellb explain {{ $labels.service }}" for the reason.'
        - alert: SteelLBSpeakerLost
          expr: >-
            2 * sum by (namespace, peer) (steellb_speaker_lost)
            >= on (namespace) group_left () count by (namespace) (steellb_speaker_lost == 0)
          for: 10m
          labels:
            severity: warning
          annotations:
            runbook_url: docs/alerts.md#steellbspeakerlost
            summary: 'The speaker on node {{ $labels.peer }} is lost'
            description: 'At least half of the speakers cannot reach the speaker on node {{ $labels.peer }}. Run "kubectl steellb status" for details.'

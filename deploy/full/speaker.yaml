# SPDX-License-Identifier: Apache-2.0
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --realtime
# Needed to set the real-time priority, and dropped afterwards.
- op: add
  path: /spec/template/spec/containers/0/securityContext/capabilities/add/-
  value: SYS_NICE
# Sets the default hold time and TTL of a BGPPeer to 180 s and 1; with `native`, they are 90 s and 64.
- op: add
  path: /spec/template/spec/containers/0/env/-
  value:
    name: METALLB_BGP_TYPE
    value: frr-k8s
# Dead-node avoidance and connection forwarding need NET_ADMIN. Without it, they stay off.
- op: add
  path: /spec/template/spec/containers/0/securityContext/capabilities/add/-
  value: NET_ADMIN
- op: add
  path: /spec/template/spec/containers/0/env/-
  value:
    name: STEELLB_AVOID_DEAD_NODES
    value: "true"
- op: add
  path: /spec/template/spec/containers/0/env/-
  value:
    name: STEELLB_FORWARD_CONNECTIONS
    value: "true"

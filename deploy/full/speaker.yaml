# SPDX-License-Identifier: Apache-2.0
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --realtime
# Needed to set the real-time priority, and dropped afterwards.
- op: add
  path: /spec/template/spec/containers/0/securityContext/capabilities/add/-
  value: SYS_NICE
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

# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: steellb
description: Load balancer for bare-metal Kubernetes, compatible with MetalLB
type: application
version: 0.2.0
appVersion: 0.2.0
kubeVersion: ">= 1.21.0-0"
keywords: [load-balancer, metallb, bgp, arp, bare-metal]
# With --reuse-values, Helm takes the defaults of the installed chart in place of values.yaml. Imported values supply the keys that those lack.
dependencies:
  - {name: defaults, version: 1.0.0, import-values: [values]}

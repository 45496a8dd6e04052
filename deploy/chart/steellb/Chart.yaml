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
# tools/bundles.py appends the links to this last key, and adds `home` and `sources`. They depend on where the repository is hosted.
annotations:
  artifacthub.io/category: networking
  artifacthub.io/license: Apache-2.0
  artifacthub.io/crds: |
    - {kind: IPAddressPool, version: v1beta1, name: ipaddresspools.metallb.io,
       displayName: IPAddressPool, description: IPs for Services of type LoadBalancer}
    - {kind: L2Advertisement, version: v1beta1, name: l2advertisements.metallb.io,
       displayName: L2Advertisement, description: Announces pools on the local network}
    - {kind: BGPPeer, version: v1beta2, name: bgppeers.metallb.io,
       displayName: BGPPeer, description: A router to which IPs are announced}
    - {kind: BGPAdvertisement, version: v1beta1, name: bgpadvertisements.metallb.io,
       displayName: BGPAdvertisement, description: Announces pools to BGP peers}
    - {kind: BFDProfile, version: v1beta1, name: bfdprofiles.metallb.io,
       displayName: BFDProfile, description: Timers that detect a failed BGP peer}
    - {kind: Community, version: v1beta1, name: communities.metallb.io,
       displayName: Community, description: Names for BGP communities}

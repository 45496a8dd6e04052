// SPDX-License-Identifier: Apache-2.0
// The manifests behind "Load an example".

export const example = `apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: {name: lan, namespace: metallb-system}
spec: {addresses: [192.0.2.240-192.0.2.250]}
---
apiVersion: metallb.io/v1beta1
kind: L2Advertisement
metadata: {name: lan, namespace: metallb-system}
spec: {ipAddressPools: [lan]}
---
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: {name: routed, namespace: metallb-system}
spec: {addresses: [203.0.113.1-203.0.113.14], autoAssign: false}
---
apiVersion: metallb.io/v1beta1
kind: BGPAdvertisement
metadata: {name: routed, namespace: metallb-system}
spec: {ipAddressPools: [routed]}
---
apiVersion: metallb.io/v1beta2
kind: BGPPeer
metadata: {name: router, namespace: metallb-system}
spec: {myASN: 64500, peerASN: 64501, peerAddress: 192.0.2.1}
---
apiVersion: v1
kind: Node
metadata: {name: node-1}
status: {addresses: [{type: InternalIP, address: 192.0.2.11}]}
---
apiVersion: v1
kind: Node
metadata: {name: node-2}
status: {addresses: [{type: InternalIP, address: 192.0.2.12}]}
---
apiVersion: v1
kind: Node
metadata: {name: node-3}
status: {addresses: [{type: InternalIP, address: 192.0.2.13}]}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {type: LoadBalancer, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: web, namespace: shop, labels: {kubernetes.io/service-name: web}}
addressType: IPv4
ports: [{port: 8080}]
endpoints:
  - {addresses: [198.18.1.5], nodeName: node-1, targetRef: {kind: Pod, name: web-0}, conditions: {ready: true}}
  - {addresses: [198.18.2.5], nodeName: node-2, targetRef: {kind: Pod, name: web-1}, conditions: {ready: true}}
  - {addresses: [198.18.3.5], nodeName: node-3, targetRef: {kind: Pod, name: web-2}, conditions: {ready: true}}
---
apiVersion: v1
kind: Service
metadata: {name: ingress, namespace: infra, annotations: {metallb.io/address-pool: routed}}
spec: {type: LoadBalancer, externalTrafficPolicy: Local, ports: [{port: 443}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: ingress, namespace: infra, labels: {kubernetes.io/service-name: ingress}}
addressType: IPv4
ports: [{port: 443}]
endpoints:
  - {addresses: [198.18.1.6], nodeName: node-1, targetRef: {kind: Pod, name: ingress-0}, conditions: {ready: true}}
  - {addresses: [198.18.3.6], nodeName: node-3, targetRef: {kind: Pod, name: ingress-1}, conditions: {ready: true}}
---
# This Service is broken, because its only Pod is not ready.
apiVersion: v1
kind: Service
metadata: {name: db, namespace: shop}
spec: {type: LoadBalancer, ports: [{port: 5432}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: db, namespace: shop, labels: {kubernetes.io/service-name: db}}
addressType: IPv4
ports: [{port: 5432}]
endpoints:
  - {addresses: [198.18.2.7], nodeName: node-2, targetRef: {kind: Pod, name: db-0}, conditions: {ready: false}}
`;

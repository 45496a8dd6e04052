# The pool has lost its IPv4 range. Services that shared their IPs still do, and one that never had both families stays.
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata:
  name: old
  namespace: metallb-system
  annotations: {steellb.io/keep: 1h}
spec:
  addresses: ["2001:db8:1::/125"]
---
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata:
  name: spare
  namespace: metallb-system
spec:
  addresses: ["198.51.100.0/29", "2001:db8:2::/125"]
---
apiVersion: v1
kind: Service
metadata:
  name: a
  namespace: default
  annotations: {metallb.io/ip-allocated-from-pool: old, metallb.io/allow-shared-ip: dns}
spec:
  type: LoadBalancer
  clusterIPs: [10.96.0.1, "fd00:96::1"]
  ipFamilies: [IPv4, IPv6]
  ipFamilyPolicy: PreferDualStack
  ports: [{port: 80}]
status:
  loadBalancer:
    ingress: [{ip: "192.0.2.1"}, {ip: "2001:db8:1::1"}]
---
apiVersion: v1
kind: Service
metadata:
  name: b
  namespace: default
  annotations: {metallb.io/ip-allocated-from-pool: old, metallb.io/allow-shared-ip: dns}
spec:
  type: LoadBalancer
  clusterIPs: [10.96.0.2, "fd00:96::2"]
  ipFamilies: [IPv4, IPv6]
  ipFamilyPolicy: PreferDualStack
  ports: [{port: 443}]
status:
  loadBalancer:
    ingress: [{ip: "192.0.2.1"}, {ip: "2001:db8:1::1"}]
---
apiVersion: v1
kind: Service
metadata:
  name: c
  namespace: default
  annotations: {metallb.io/ip-allocated-from-pool: old}
spec:
  type: LoadBalancer
  clusterIPs: [10.96.0.3, "fd00:96::3"]
  ipFamilies: [IPv4, IPv6]
  ipFamilyPolicy: PreferDualStack
  ports: [{port: 80}]
status:
  loadBalancer:
    ingress: [{ip: "192.0.2.2"}, {ip: "2001:db8:1::2"}]
---
apiVersion: v1
kind: Service
metadata:
  name: single
  namespace: default
  annotations: {metallb.io/ip-allocated-from-pool: old}
spec:
  type: LoadBalancer
  clusterIPs: [10.96.0.4, "fd00:96::4"]
  ipFamilies: [IPv4, IPv6]
  ipFamilyPolicy: PreferDualStack
  ports: [{port: 80}]
status:
  loadBalancer:
    ingress: [{ip: "2001:db8:1::3"}]

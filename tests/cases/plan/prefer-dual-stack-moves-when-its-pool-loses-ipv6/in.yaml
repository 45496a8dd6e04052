# The pool has lost its IPv6 range. The other one has room for one pair, so the second Service keeps its IPv4 address.
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata:
  name: old
  namespace: metallb-system
spec:
  addresses: ["192.0.2.0/29"]
---
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata:
  name: spare
  namespace: metallb-system
spec:
  addresses: ["198.51.100.0/29", "2001:db8:2::/128"]
---
apiVersion: v1
kind: Service
metadata:
  name: a
  namespace: default
  annotations: {metallb.io/ip-allocated-from-pool: old}
spec:
  type: LoadBalancer
  clusterIPs: [10.96.0.5, "fd00:96::5"]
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
  annotations: {metallb.io/ip-allocated-from-pool: old}
spec:
  type: LoadBalancer
  clusterIPs: [10.96.0.6, "fd00:96::6"]
  ipFamilies: [IPv4, IPv6]
  ipFamilyPolicy: PreferDualStack
  ports: [{port: 80}]
status:
  loadBalancer:
    ingress: [{ip: "192.0.2.2"}, {ip: "2001:db8:1::2"}]

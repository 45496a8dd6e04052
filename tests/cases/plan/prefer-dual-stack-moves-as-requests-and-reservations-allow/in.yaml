# The pool has lost its IPv6 range. A requested pool and a reserved IP hold a Service there, and a reservation elsewhere attracts one.
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata:
  name: old
  namespace: metallb-system
  annotations: {steellb.io/reserve: "192.0.2.2=default/pinned"}
spec:
  addresses: ["192.0.2.0/29"]
---
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata:
  name: spare
  namespace: metallb-system
spec:
  addresses: ["198.51.100.0/29", "2001:db8:2::/125"]
---
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata:
  name: third
  namespace: metallb-system
  annotations: {steellb.io/reserve: "203.0.113.5=default/expected"}
spec:
  addresses: ["203.0.113.0/29", "2001:db8:3::/125"]
---
apiVersion: v1
kind: Service
metadata:
  name: bound
  namespace: default
  annotations: {metallb.io/ip-allocated-from-pool: old, metallb.io/address-pool: old}
spec:
  type: LoadBalancer
  clusterIPs: [10.96.0.7, "fd00:96::7"]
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
  name: pinned
  namespace: default
  annotations: {metallb.io/ip-allocated-from-pool: old}
spec:
  type: LoadBalancer
  clusterIPs: [10.96.0.8, "fd00:96::8"]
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
  name: expected
  namespace: default
  annotations: {metallb.io/ip-allocated-from-pool: old}
spec:
  type: LoadBalancer
  clusterIPs: [10.96.0.9, "fd00:96::9"]
  ipFamilies: [IPv4, IPv6]
  ipFamilyPolicy: PreferDualStack
  ports: [{port: 80}]
status:
  loadBalancer:
    ingress: [{ip: "192.0.2.3"}, {ip: "2001:db8:1::3"}]

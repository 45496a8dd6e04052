# The change for `plan -f` and for the web UI's preview. It shrinks a pool, and moves a Service to another one.
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: {name: lan, namespace: metallb-system}
spec: {addresses: [203.0.113.241-203.0.113.250]}
---
apiVersion: v1
kind: Service
metadata:
  name: local
  namespace: default
  annotations: {metallb.io/address-pool: routed}
spec:
  type: LoadBalancer
  selector: {app: web}
  ports: [{port: 80}]

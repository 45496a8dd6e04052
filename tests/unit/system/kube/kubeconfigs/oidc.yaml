apiVersion: v1
clusters:
- cluster:
    certificate-authority-data: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCmJXRmtaU0IxY0E9PQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==
    extensions:
    - extension:
        audience: demo
      name: client.authentication.k8s.io/exec
    server: https://api.example.com:6443
  name: demo
contexts:
- context:
    cluster: demo
    user: oidc
  name: demo
current-context: demo
kind: Config
preferences: {}
users:
- name: oidc
  user:
    exec:
      apiVersion: client.authentication.k8s.io/v1
      args:
      - oidc-login
      - get-token
      - --oidc-issuer-url=https://login.example.com
      - --oidc-client-id=demo
      command: kubectl
      env: null
      interactiveMode: Always
      provideClusterInfo: true

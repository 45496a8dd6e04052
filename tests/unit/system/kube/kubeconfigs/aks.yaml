apiVersion: v1
clusters:
- cluster:
    certificate-authority-data: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCmJXRmtaU0IxY0E9PQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==
    server: https://demo-dns-1a2b3c4d.hcp.westeurope.azmk8s.io:443
  name: demo
contexts:
- context:
    cluster: demo
    user: clusterUser_demo-group_demo
  name: demo
current-context: demo
kind: Config
preferences: {}
users:
- name: clusterUser_demo-group_demo
  user:
    exec:
      apiVersion: client.authentication.k8s.io/v1beta1
      args:
      - get-token
      - --environment
      - AzurePublicCloud
      - --server-id
      - 00000000-0000-0000-0000-000000000001
      - --client-id
      - 00000000-0000-0000-0000-000000000002
      - --tenant-id
      - 00000000-0000-0000-0000-000000000003
      - --login
      - devicecode
      command: kubelogin
      env: null
      installHint: |2

        kubelogin is not installed which is required to connect to AAD enabled cluster.

        To learn more, please go to https://aka.ms/aks/kubelogin
      provideClusterInfo: false

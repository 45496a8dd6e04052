apiVersion: v1
clusters:
- cluster:
    certificate-authority-data: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCmJXRmtaU0IxY0E9PQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==
    server: https://0123456789ABCDEF0123456789ABCDEF.gr7.eu-central-1.eks.amazonaws.com
  name: arn:aws:eks:eu-central-1:000000000000:cluster/demo
contexts:
- context:
    cluster: arn:aws:eks:eu-central-1:000000000000:cluster/demo
    user: arn:aws:eks:eu-central-1:000000000000:cluster/demo
  name: arn:aws:eks:eu-central-1:000000000000:cluster/demo
current-context: arn:aws:eks:eu-central-1:000000000000:cluster/demo
kind: Config
preferences: {}
users:
- name: arn:aws:eks:eu-central-1:000000000000:cluster/demo
  user:
    exec:
      apiVersion: client.authentication.k8s.io/v1beta1
      args:
      - --region
      - eu-central-1
      - eks
      - get-token
      - --cluster-name
      - demo
      - --output
      - json
      command: aws
      env:
      - name: AWS_PROFILE
        value: demo

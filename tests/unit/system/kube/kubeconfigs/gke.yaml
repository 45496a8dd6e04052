apiVersion: v1
clusters:
- cluster:
    certificate-authority-data: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCmJXRmtaU0IxY0E9PQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==
    server: https://203.0.113.7
  name: gke_demo-project_europe-west3_demo
contexts:
- context:
    cluster: gke_demo-project_europe-west3_demo
    user: gke_demo-project_europe-west3_demo
  name: gke_demo-project_europe-west3_demo
current-context: gke_demo-project_europe-west3_demo
kind: Config
preferences: {}
users:
- name: gke_demo-project_europe-west3_demo
  user:
    exec:
      apiVersion: client.authentication.k8s.io/v1beta1
      command: gke-gcloud-auth-plugin
      installHint: Install gke-gcloud-auth-plugin for use with kubectl by following
        https://cloud.google.com/kubernetes-engine/docs/how-to/cluster-access-for-kubectl#install_plugin
      provideClusterInfo: true

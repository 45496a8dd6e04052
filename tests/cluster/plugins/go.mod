// One module for both network plugins, so that they share the compiled client of Kubernetes.
module steellb.invalid/tests/cluster/plugins

go 1.26.8

require (
	github.com/cilium/cilium v1.20.5
	github.com/flannel-io/flannel v0.28.11
)

require (
	github.com/coreos/go-systemd/v22 v22.7.0 // indirect
	github.com/coreos/pkg v0.0.0-20240122114842-bbd7aa9bf6fb // indirect
	github.com/joho/godotenv v1.5.1 // indirect
	k8s.io/klog/v2 v2.140.0 // indirect
)

// No package of it is compiled: Go would download it only because its path is a prefix of wgctrl's.
exclude golang.zx2c4.com/wireguard v0.0.0-20231211153847-12269c276173

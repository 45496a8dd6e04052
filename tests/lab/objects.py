# SPDX-License-Identifier: Apache-2.0
"""Minimal Kubernetes objects for cluster tests. Those also used in folders of manifests come from folder.py."""
from lab.folder import endpoints, l2_advertisement, node, pool  # noqa: F401

NAMESPACE = "metallb-system"


def node_at(name, ip):
    """A Node with an address, as a kubelet reports it; kube-proxy waits until there is one."""
    made = node(name)
    made["status"]["addresses"] = [{"type": "InternalIP", "address": ip}]
    return made


def service(name, namespace="default", annotations=None, **spec):
    """A Service of type LoadBalancer, with TCP port 80; the server gives it a cluster IP."""
    return {"apiVersion": "v1", "kind": "Service",
            "metadata": {"name": name, "namespace": namespace, "annotations": annotations or {}},
            "spec": {"type": "LoadBalancer", "ports": [{"port": 80, "protocol": "TCP"}], **spec}}


def pod(name, node_name, account="speaker", labels=None, namespace=NAMESPACE):
    """A Pod for clusters without kubelets; its status is written with Client.set_status()."""
    return {"apiVersion": "v1", "kind": "Pod",
            "metadata": {"name": name, "namespace": namespace,
                         "labels": labels or {"app": "metallb", "component": "speaker"}},
            "spec": {"nodeName": node_name, "serviceAccountName": account, "hostNetwork": True,
                     "containers": [{"name": "main", "image": "none.invalid/none"}]}}


def deployment(name="controller", namespace=NAMESPACE):
    """The owner of the memberlist Secret."""
    labels = {"app": "metallb", "component": name}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name, "namespace": namespace},
            "spec": {"selector": {"matchLabels": labels},
                     "template": {"metadata": {"labels": labels},
                                  "spec": {"containers": [{"name": "main", "image": "none.invalid/none"}]}}}}


def gateway(*addresses, name="edge"):
    return {"apiVersion": "gateway.networking.k8s.io/v1", "kind": "Gateway", "metadata": {"name": name, "namespace": "default"},
            "spec": {"gatewayClassName": "any", "listeners": [{"name": "http", "port": 80, "protocol": "HTTP"}],
                     "addresses": [{"value": a} for a in addresses]}}


def ips(obj):
    """The addresses in the status of a Service."""
    return [i["ip"] for i in obj.get("status", {}).get("loadBalancer", {}).get("ingress", [])]

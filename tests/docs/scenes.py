# SPDX-License-Identifier: Apache-2.0
"""Preconditions of the documentation's sections: objects in the cluster, a router, files in the folder."""
import json

from lab.client import ApiError
from lab.cluster import NAMESPACE
from lab.netns import until
from lab.objects import endpoints, ips, l2_advertisement, pool, service
from lab.programs import PATIENCE, folder_of
from routers import PageFrr
from worlds import INSTALL, run

HOME = [pool("home", "192.0.2.240-192.0.2.249"), l2_advertisement()]
WORKLOADS = ("Deployment", "Service", "EndpointSlice")


def remove(admin, kind, name, namespace):
    """An EndpointSlice may have gone with its Service."""
    try:
        admin.delete(kind, name, namespace)
    except ApiError as e:
        if e.code != 404:
            raise


def clear(world):
    """Deletes the objects that other pages created."""
    admin = world.plane.admin
    for kind in (*WORKLOADS, "BGPPeer", "BFDProfile", "BGPAdvertisement", "L2Advertisement", "IPAddressPool"):
        namespace = "default" if kind in WORKLOADS else NAMESPACE
        for name in (found["metadata"]["name"] for found in admin.list(kind, namespace)):
            if name != "kubernetes":
                remove(admin, kind, name, namespace)


def troubles(world):
    """One Service that works, one without an address, one without a ready endpoint."""
    clear(world)
    for obj in (*HOME, service("web"), endpoints("web", ["oak", "elm"])):
        world.plane.admin.apply(obj)
    world.until_address("web", "192.0.2.240")
    world.plane.admin.apply(service("db", annotations={"metallb.io/loadBalancerIPs": "192.0.2.9"}))
    world.plane.admin.apply(service("wiki"))
    slice_ = endpoints("wiki", ["oak"], ready=False)
    slice_["endpoints"][0]["addresses"] = ["198.18.1.7"]
    slice_["endpoints"][0]["targetRef"] = {"kind": "Pod", "name": "wiki-0"}
    world.plane.admin.apply(slice_)


def routed(world):
    """The router of the page, and a Service that asks for an address of its pool."""
    router = PageFrr(world.net)
    world.machines["router"].env["VTYSH"] = router.folder
    router.start()
    world.plane.admin.apply(service("api", annotations={"metallb.io/address-pool": "routed"}))
    world.plane.admin.apply(endpoints("api", ["oak", "elm"]))


def home(world):
    """Only a pool and its advertisement."""
    clear(world)
    for obj in HOME:
        world.plane.admin.apply(obj)


def serving(world):
    """A web server with one Pod, behind the Service `web`."""
    home(world)
    run(world.on("desk"), world.stand_in("kubectl create deployment web --image=nginx/nginx-unprivileged"))
    run(world.on("desk"), "kubectl expose deployment web --type=LoadBalancer --port=80 --target-port=8080")
    world.until_address("web", "192.0.2.240")


def without_server(world):
    run(world.on("desk"), "kubectl delete service,deployment web")


def helm_release(world):
    run(world.on("desk"), INSTALL)


def lonely(world):
    """A peer that does not speak BGP."""
    world.plane.admin.apply({"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer",
                             "metadata": {"name": "router", "namespace": NAMESPACE},
                             "spec": {"myASN": 64512, "peerASN": 64513, "peerAddress": "203.0.113.99"}})


def replaced(world):
    """Installs a kube-vip manifest and a keepalived configuration to migrate from."""
    env = {"vip_arp": "true", "vip_interface": "eth0", "cp_enable": "true", "address": "192.0.2.10", "vip_leaseduration": "5"}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "kube-vip"}, "spec": {"containers": [
        {"name": "kube-vip", "image": "ghcr.io/kube-vip/kube-vip", "env": [{"name": k, "value": v} for k, v in env.items()]}]}}
    world.on("cp1").write("kube-vip.yaml", json.dumps(pod))
    world.on("cp1").run("install -D kube-vip.yaml /etc/kubernetes/manifests/kube-vip.yaml")
    world.on("cp1").write("keepalived.conf", "vrrp_instance VI_1 {\n interface eth0\n virtual_ipaddress { 192.0.2.10 }\n}\n")
    world.on("cp1").run("install -D keepalived.conf /etc/keepalived/keepalived.conf")


def ipvs_proxy(world):
    """The ConfigMap and DaemonSet of kube-proxy, with the names that kubeadm uses. No Pod runs."""
    metadata, labels = {"name": "kube-proxy", "namespace": "kube-system"}, {"k8s-app": "kube-proxy"}
    config = "apiVersion: kubeproxy.config.k8s.io/v1alpha1\nipvs:\n  strictARP: false\nkind: KubeProxyConfiguration\nmode: ipvs\n"
    world.plane.admin.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"config.conf": config}})
    world.plane.admin.apply({"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": metadata, "spec": {
        "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "kube-proxy", "image": "kube-proxy"}]}}}})


def gateway_api(world):
    """Installs the Gateway CRD and waits until the controller uses it; worlds.STAND_INS simulates an implementation."""
    home(world)
    world.plane.apply(folder_of("gateway-api") / "crds" / "gateway.networking.k8s.io_gateways.yaml")
    until(lambda: follows_gateways(world.plane.admin), PATIENCE, "a Service gets the address of its Gateway")


def follows_gateways(admin):
    """Tests with a temporary Gateway and Service."""
    wanted = "192.0.2.249"
    made = service("probe")
    made["metadata"]["labels"] = {"gateway.networking.k8s.io/gateway-name": "probe"}
    admin.apply({"apiVersion": "gateway.networking.k8s.io/v1", "kind": "Gateway", "metadata": {"name": "probe", "namespace": "default"},
                 "spec": {"gatewayClassName": "any", "addresses": [{"value": wanted}],
                          "listeners": [{"name": "http", "port": 80, "protocol": "HTTP"}]}})
    admin.create(made)
    got = ips(admin.until(ips, "Service", "probe"))
    admin.delete("Service", "probe", "default")
    admin.delete("Gateway", "probe", "default")
    admin.until_gone("Service", "probe")
    return got == [wanted]


SCENES = {
    ("README.md", "In a cluster"): clear,
    ("docs/addresses.md", "The address of a Gateway"): gateway_api,
    ("docs/addresses.md", "Reserve an address"): clear,
    ("docs/bgp.md", "The nodes"): routed,
    ("docs/getting-started.md", "Install"): clear,
    ("docs/layer2.md", "Address conflicts"): home,
    ("docs/layer2.md", "Keep an address on its node"): home,
    ("docs/networks.md", "strictARP for IPVS mode"): ipvs_proxy,
    ("docs/maintenance.md", "1. Evict the Pods"): serving,
    ("docs/maintenance.md", "3. Return the node to service"): without_server,
    ("docs/production.md", "Replicas and resources"): helm_release,
    ("docs/control-plane-from.md", "From kube-vip or keepalived"): replaced,
    ("docs/troubleshooting.md", "Troubleshooting"): troubles,
    ("docs/troubleshooting.md", "A BGP session is not established"): lonely,
}


def set_up(world, block):
    SCENES.get((block.page, block.section), lambda _: None)(world)

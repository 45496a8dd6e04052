#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""How many connections are lost while Pods move, with externalTrafficPolicy Local, in a cluster with real kubelets.

    bench/rolling.py [--steellb build/src/steellb] [--only OPERATION,...] [--rate 50] [--services 0] [--ipv6]
                     [--proxy-mode nftables|iptables] [--image ARCHIVE | --metallb] [--yields late] [--speaker FLAG ...]

Two Services with the same Pods, one announced by Layer 2, the other by BGP to FRR, both receive new connections at a
steady rate. An operation is:

    rollout    a rolling update of 2 Pods: nodes get their first one, and lose their last
    rollout1   three rolling updates of a single Pod, each to another node
    rollout20  a rolling update of 20 Pods
    scale      from 6 Pods to 1, and back
    drain      kubectl drain of the node that answers for the Layer 2 address

"late" connections were answered, but lost their first SYN, which costs a second. The Pods have a preStop hook of 5 s, as Kubernetes
recommends. Goal: 0 everywhere. `--services` adds Services for which kube-proxy has rules to write. `--metallb` measures MetalLB 0.16.2
in our place, as its own chart installs it with METALLB_BGP_TYPE=native. `--yields` is the annotation steellb.io/yield of both Services.
With `--ipv6`, the nodes have both families, IPv4 first, and the Services have only IPv6.

The nodes run an image that is made of `make build`, or `--image`, such as build/image/amd64/steellb.tar of `make image ARCH=amd64`. The
client, `connect`, is in the folder bench of the build that --steellb is from.
"""
import dataclasses
import functools
import json
import os
import pathlib
import re
import subprocess
import sys
import time
import typing

import common
from lab import images, lan, runtime
from lab.folder import NODES
from lab.kubelets import ADDRESSES, ADDRESSES6, Lab
from lab.netns import until
from lab.objects import NAMESPACE, endpoints, l2_advertisement, pool, service
from lab.peers import Frr, Neighbor
from lab.programs import PATIENCE, Cannot, folder_of

try:
    from lab.helm import OURS, THEIRS, VALUES, chart, merged
except Cannot as reason:
    print(f"skipped: {reason}")
    sys.exit(common.SKIPPED)


@dataclasses.dataclass(frozen=True)
class Family:
    name: str  # as in a Service
    length: str  # of the LAN's prefix
    host_length: str
    router: str
    nodes: dict[str, str]
    targets: dict[str, str]  # by Service
    sources: dict[str, str]  # the client's address for each


IPV4 = Family("IPv4", "/24", "/32", "192.0.2.8", ADDRESSES, {"layer2": "192.0.2.240", "bgp": "198.51.100.1"},
              {"layer2": "192.0.2.91", "bgp": "192.0.2.92"})
IPV6 = Family("IPv6", "/64", "/128", "2001:db8::8", ADDRESSES6, {"layer2": "2001:db8::240", "bgp": "2001:db8:b::1"},
              {"layer2": "2001:db8::91", "bgp": "2001:db8::92"})
MY_AS, ROUTER_AS = 64512, 64513
LABELS = {"app": "web"}
HOOK_S, CALM_S = 5, 4
ROLES = "controller", "speaker"


def pack_metallb(folder: pathlib.Path) -> None:
    for role in ROLES:
        images.pack(folder / f"metallb-{role}.tar", images.name_of("metallb-" + role), {role: folder_of("metallb") / role})


def pack_image(archive: pathlib.Path, folder: pathlib.Path) -> None:
    """With the tag that the chart expects."""
    subprocess.run(["skopeo", "--insecure-policy", "copy", "--quiet", f"docker-archive:{archive}",
                    f"docker-archive:{folder / images.OURS}:steellb:{images.VERSION}"], check=True)


def metallb() -> list[dict]:
    """The objects of its chart."""
    values: dict = {role: {"image": {"repository": images.name_of("metallb-" + role).removesuffix(":1"), "tag": "1"}} for role in ROLES}
    values["crds"] = {"validationFailurePolicy": "Ignore"}  # the webhook starts later than the Pods
    return chart(THEIRS, merged(VALUES["native"], values))


def deployment(replicas: int) -> dict:
    """The server keeps answering during the preStop hook, which uses the sleep action because the image has no `sleep`."""
    container = {"name": "web", "image": images.name_of("web"), "lifecycle": {"preStop": {"sleep": {"seconds": HOOK_S}}},
                 "readinessProbe": {"tcpSocket": {"port": 8080}, "periodSeconds": 1}}
    spread = {"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "ScheduleAnyway",
              "labelSelector": {"matchLabels": LABELS}}
    template = {"metadata": {"labels": LABELS}, "spec": {"containers": [container], "topologySpreadConstraints": [spread]}}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web", "namespace": "default"},
            "spec": {"replicas": replicas, "selector": {"matchLabels": LABELS}, "template": template}}


class Cluster:
    def __init__(self, lab: typing.Any, family: Family, made: list[dict], flags: list[str], yields: str):
        self.lab, self.admin, self.family = lab, lab.plane.admin, family
        self.router = self._add_router()
        self._install(json.loads(json.dumps(made)), flags, yields)

    def _add_router(self) -> Frr:
        net, family = self.lab.net, self.family
        lan.namespaces(net, "router")
        net.veth("router", "eth0", "lan", "router")
        net.run("lan", "ip", "link", "set", "router", "master", "br0")
        lan.address(net, "router", "eth0", family.router + family.length)
        lan.forward(net, "router")
        net.run("router", "sysctl", "-qw", "net.ipv4.fib_multipath_hash_policy=1", "net.ipv6.fib_multipath_hash_policy=1",
                "net.ipv4.conf.all.send_redirects=0", "net.ipv4.conf.eth0.send_redirects=0")
        net.run("client", "sysctl", "-qw", "net.ipv6.conf.eth0.accept_redirects=0")  # an IPv6 router always sends them
        net.run("client", "ip", "route", "add", family.targets["bgp"], "via", family.router)
        net.run("client", "sysctl", "-qw", "net.ipv4.ip_local_port_range=1024 65535")  # each is in use for a minute
        lan.address(net, "client", "eth0", *(source + family.length for source in family.sources.values()))
        neighbors = [Neighbor(a, asn=MY_AS, families=(family.name.lower(),)) for a in family.nodes.values()]
        return Frr(net, "router", ROUTER_AS, IPV4.router, neighbors).start()

    def _install(self, made: list[dict], flags: list[str], yields: str) -> None:
        self.lab.plane.create_namespace(NAMESPACE, {"pod-security.kubernetes.io/enforce": "privileged"})
        for obj in made:
            if obj["kind"] == "DaemonSet":
                obj["spec"]["template"]["spec"]["containers"][0]["args"] += flags
            if obj["kind"] != "Namespace":
                obj["metadata"].setdefault("namespace", NAMESPACE)
        self.lab.plane.apply_objects(made)
        self.settle("daemonset/metallb-speaker", "deployment/metallb-controller")
        for name, address in self.family.targets.items():
            self.admin.apply(pool(name, address + self.family.host_length))
        self.admin.apply(l2_advertisement("layer2", ipAddressPools=["layer2"]))
        for kind, version, spec in (("BGPAdvertisement", "v1beta1", {"ipAddressPools": ["bgp"]}),
                                    ("BGPPeer", "v1beta2", {"myASN": MY_AS, "peerASN": ROUTER_AS, "peerAddress": self.family.router})):
            self.admin.apply({"apiVersion": "metallb.io/" + version, "kind": kind, "metadata": {"name": "bgp", "namespace": NAMESPACE},
                              "spec": spec})
        self.admin.apply(deployment(6))
        for name, address in self.family.targets.items():
            self.admin.create(service(name, annotations={"steellb.io/yield": yields}, selector=LABELS, externalTrafficPolicy="Local",
                                      ipFamilies=[self.family.name], loadBalancerIP=address, ports=[{"port": 80, "targetPort": 8080}]))
        self.calm(6)
        for address in self.family.targets.values():
            until(lambda address=address: self.ask(address), PATIENCE, f"{address} answers")

    def add_services(self, count: int) -> None:
        """Without a selector: the controller of EndpointSlices, which writes 20 a second, has nothing to do for them."""
        for i in range(count):
            self.admin.create(service(f"other-{i}", type="ClusterIP"))
            self.admin.create(endpoints(f"other-{i}", ["oak"]))
        time.sleep(CALM_S if count else 0)

    def ask(self, address: str) -> str:
        host = f"[{address}]" if ":" in address else address
        return self.lab.net.run("client", "curl", "-s", "--max-time", "1", f"http://{host}/", check=False).strip()

    def settle(self, *workloads: str) -> None:
        for workload in workloads:
            namespace = "default" if workload == "deployment/web" else NAMESPACE
            self.lab.kubectl("rollout", "status", workload, "-n", namespace, f"--timeout={2 * PATIENCE}s")

    def calm(self, replicas: int) -> None:
        """Waits until all Pods are ready and the old ones are gone, then for CALM_S."""
        self.settle("deployment/web")
        until(lambda: len(self.admin.list("Pod", "default")) == replicas, 2 * PATIENCE, "the old Pods have ended")
        time.sleep(CALM_S)

    def scale(self, replicas: int) -> None:
        self.lab.kubectl("scale", "deployment/web", f"--replicas={replicas}")
        self.calm(replicas)

    def owner(self) -> str:
        """The node that answers for the Layer 2 address."""
        self.ask(self.family.targets["layer2"])
        mac = re.findall(r"lladdr (\S+)", self.lab.net.run("client", "ip", "neigh", "show", "to", self.family.targets["layer2"]))[0]
        return next(n for n in NODES if self.lab.net.mac(n, "eth0") == mac)

    # --- operations ---

    def rollout(self, replicas: int = 2) -> None:
        self.lab.kubectl("rollout", "restart", "deployment/web")
        self.calm(replicas)

    def replace_only_pod(self) -> None:
        for _ in range(3):
            before = self.admin.list("Pod", "default")[0]["spec"]["nodeName"]
            self.rollout(1)
            assert self.admin.list("Pod", "default")[0]["spec"]["nodeName"] != before, "the new Pod is on the same node"

    def down_and_up(self) -> None:
        self.scale(1)
        self.scale(6)

    def drain(self) -> None:
        self.lab.kubectl("drain", self.owner(), "--ignore-daemonsets", "--delete-emptydir-data", "--force")
        self.calm(6)


# How many Pods there are before, and what is done.
OPERATIONS: dict[str, tuple[int, typing.Callable[[Cluster], None]]] = {
    "rollout": (2, Cluster.rollout), "rollout1": (1, Cluster.replace_only_pod), "rollout20": (20, lambda cluster: cluster.rollout(20)),
    "scale": (6, Cluster.down_and_up), "drain": (6, Cluster.drain)}


def measure(cluster: Cluster, program: pathlib.Path, rate: int, operation: str) -> None:
    replicas, operate = OPERATIONS[operation]
    cluster.scale(replicas)
    clients = {name: subprocess.Popen(cluster.lab.command("client", program, address, "80", str(rate), cluster.family.sources[name]),
                                      text=True, stdout=subprocess.PIPE) for name, address in cluster.family.targets.items()}
    time.sleep(1)
    operate(cluster)
    for name, client in clients.items():
        client.terminate()
        begun, late, lost, gap = map(int, re.findall(r"\d+", client.communicate()[0]))
        print("%-9s %-7s %5d connections, %3d lost, %3d late, longest gap %4d ms" % (operation, name, begun, lost, late, gap), flush=True)


def main() -> None:
    ap = common.parser(__doc__)
    ap.add_argument("--only", default=",".join(OPERATIONS))
    ap.add_argument("--rate", type=int, default=50)
    ap.add_argument("--services", type=int, default=0)
    ap.add_argument("--proxy-mode", default="nftables", choices=("nftables", "iptables"))
    ap.add_argument("--ipv6", action="store_true")
    instead = ap.add_mutually_exclusive_group()
    instead.add_argument("--image", type=pathlib.Path)
    instead.add_argument("--metallb", action="store_true")
    ap.add_argument("--yields", default="early", choices=("early", "late"))
    ap.add_argument("--speaker", nargs="*", default=[], help="more flags for the speakers, without their dashes")
    a = ap.parse_args()
    missing = runtime.missing()
    if missing:
        print(f"skipped: {missing}")
        sys.exit(common.SKIPPED)
    os.environ["STEELLB"] = str(a.steellb)
    program = pathlib.Path(a.steellb).resolve().parent.parent / "bench" / "connect"
    made = metallb() if a.metallb else chart(OURS, {"controller": {"webhookMode": "disabled"}})
    pack = pack_metallb if a.metallb else functools.partial(pack_image, a.image) if a.image else lambda _: None
    with Lab(pack, proxy_mode=a.proxy_mode, dual_stack=a.ipv6, with_ours=not (a.metallb or a.image)) as lab:
        cluster = Cluster(lab, IPV6 if a.ipv6 else IPV4, made, ["--" + flag for flag in a.speaker], a.yields)
        cluster.add_services(a.services)
        for operation in a.only.split(","):
            measure(cluster, program, a.rate, operation)


if __name__ == "__main__":
    main()

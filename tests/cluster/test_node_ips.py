# SPDX-License-Identifier: Apache-2.0
"""Node pools with the controller, speakers and kube-proxy, in the lab of lab/routed.py. oak is also behind 1:1 NAT.

The tests share one cluster, and each leaves it as it found it."""
import contextlib
import json
import re
import select
import shlex
import socket
import subprocess
import threading

import pytest
import yaml

from lab import routed
from lab.cluster import NAMESPACE
from lab.controllers import Controllers
from lab.folder import NODES, binary
from lab.lan import address
from lab.netns import ENV, InNamespace, until
from lab.objects import endpoints, l2_advertisement, pool, service
from lab.pages import ROOT, blocks
from lab.programs import PATIENCE
from lab.speakers import Speakers

POOL_BLOCK, PATCH_BLOCK = blocks(ROOT / "docs" / "node-ips.md")
PUBLIC, VIP = "198.51.100.11", "203.0.113.200"
PODS = {4: routed.ENDPOINTS, 6: {name: f"2001:db8:fe::{1 + i}" for i, name in enumerate(NODES)}}
DUAL = {"ipFamilyPolicy": "RequireDualStack"}


def ips_of(*nodes):
    return {ip for name in nodes for ip in (routed.AT[name], routed.AT6[name], *([PUBLIC] if name == "oak" else []))}


class Lab:
    def __init__(self, net, plane, speakers, closing):
        self.net, self.plane, self.admin, self.speakers, self.closing = net, plane, plane.admin, speakers, closing
        self.control, self.mode = Controllers(plane), "nftables"

    def build(self):
        net = self.net
        address(net, "router", "eth1", "2001:db8:1::1/64")
        address(net, "client", "eth0", "2001:db8:1::2/64")
        net.run("client", "ip", "route", "add", "default", "via", "2001:db8:1::1")
        net.run("router", "nft", "-f", "-", stdin="table ip nat { chain public { type nat hook prerouting priority -100; "
                f"ip daddr {PUBLIC} dnat to {routed.AT['oak']}; }}; }}\n")
        for name in NODES:
            address(net, name, "lo", PODS[6][name] + "/128")
            net.run(name, "ip", "route", "add", "default", "via", "2001:db8::1")
            for other in set(NODES) - {name}:
                net.run(name, "ip", "route", "add", PODS[6][other], "via", routed.AT6[other])
            self.serve(name, 8080, "pod")
            self.serve(name, 22, "sshd")
            self.serve(name, 6443, "apiserver")
            self.set_ready(name, "True")
            self.plane.proxies[name] = self.plane.run_proxy(name, net, name, self.mode)
            self.speakers.start(name, "--forward-connections", "--avoid-dead-nodes")
        self.admin.apply(l2_advertisement(interfaces=["eth0"]))
        self.admin.apply(pool("lan", VIP + "/32", autoAssign=False))
        self.control.start()
        until(lambda: json.dumps(self.admin.list("ConfigurationState", NAMESPACE)).count("ipvs") == len(NODES), PATIENCE, "the reports")

    def serve(self, node, port, role):
        with InNamespace(self.net._name(node)):
            listener = self.closing.enter_context(socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True))

        def answer():
            with contextlib.suppress(OSError):
                while True:
                    peer, source = listener.accept()
                    with contextlib.suppress(OSError), peer:
                        peer.sendall(f"{role} {node} {source[0].removeprefix('::ffff:')}".encode())
        threading.Thread(target=answer, daemon=True).start()

    def ask(self, ip, port):
        """[role, node, client IP], or [""]."""
        with InNamespace(self.net._name("client")), contextlib.suppress(OSError), socket.create_connection((ip, port), 1) as s:
            return s.recv(100).decode().split(" ")
        return [""]

    def until_answers(self, role, ips, port):
        until(lambda: all(self.ask(ip, port)[0] == role for ip in ips), PATIENCE, f"{role} on port {port} of {ips}")

    def set_ready(self, name, status):
        addresses = [{"type": "ExternalIP" if ip == PUBLIC else "InternalIP", "address": ip} for ip in sorted(ips_of(name), reverse=True)]
        self.admin.set_status(self.admin.get("Node", name), {"addresses": addresses, "conditions": [{"type": "Ready", "status": status}]})

    def use_proxy(self, mode):
        """kube-proxy removes the rules of the other mode when it starts."""
        for name in NODES if mode != self.mode else ():
            self.plane.proxies[name].stop()
            self.plane.proxies[name] = self.plane.run_proxy(name, self.net, name, mode)
        self.mode = mode
        until(lambda: all(("ip kube-proxy {" in self.rules(name)) == (mode == "nftables") for name in NODES), PATIENCE, mode)

    def rules(self, node):
        return self.net.run(node, "nft", "list", "ruleset")

    def put_pods(self, name, nodes, families=(4, 6), ready=True, namespace="default"):
        for family in families:
            made = dict(endpoints(name, nodes), addressType=f"IPv{family}", ports=[{"port": 8080, "protocol": "TCP", "name": ""}])
            made["metadata"].update(name=f"{name}-{family}", namespace=namespace)
            for e in made["endpoints"]:
                e.update(addresses=[PODS[family][e["nodeName"]]], conditions={"ready": ready})
            self.admin.apply(made)

    def publish(self, name, port, nodes=NODES, annotations=None, **spec):
        self.put_pods(name, nodes)
        self.admin.create(service(name, annotations=annotations, ports=[{"port": port, "targetPort": 8080}], **spec))

    def until_listed(self, name, ips, namespace="default"):
        until(lambda: set(self.control.ips(name, namespace)) == ips, PATIENCE, f"{name} to list {ips}")

    def run(self, *argv):
        env = {**ENV, "KUBECONFIG": self.plane.kubeconfig("admin")}
        return subprocess.run(self.net.command("plane", *argv), env=env, text=True, capture_output=True, check=False, timeout=PATIENCE)

    def watches(self, resource):
        """The number of watches on the server."""
        lines = self.admin.request("GET", "/metrics").decode().splitlines()
        return sum(int(line.split()[-1]) for line in lines
                   if line.startswith("apiserver_longrunning_requests") and f'resource="{resource}"' in line)


@pytest.fixture(scope="module")
def cluster():
    with routed.built(None) as (net, plane, _), Speakers(net, plane, NODES) as speakers, contextlib.ExitStack() as closing:
        made = Lab(net, plane, speakers, closing)
        made.build()
        yield made


@pytest.fixture
def bare(cluster):
    yield cluster
    for s in cluster.admin.list("Service", "default"):
        if s["metadata"]["name"] != "kubernetes":
            cluster.control.delete(s["metadata"]["name"])
    cluster.control.remove("IPAddressPool", {"name": "nodes", "namespace": NAMESPACE})


@pytest.fixture
def lab(bare):
    bare.admin.apply(yaml.safe_load(POOL_BLOCK.text))
    return bare


def test_from_servicelb(bare):
    """ServiceLB leaves a status and a finalizer behind."""
    lab, nodes = bare, set(routed.AT.values())
    traefik = service("traefik", "kube-system", ports=[{"port": 443, "targetPort": 8080}])
    traefik["metadata"]["finalizers"] = ["service.kubernetes.io/load-balancer-cleanup"]
    lab.admin.set_status(lab.admin.create(traefik), {"loadBalancer": {"ingress": [{"ip": ip} for ip in nodes]}})
    lab.put_pods("traefik", NODES, (4,), namespace="kube-system")
    lab.until_answers("pod", nodes, 443)
    watches = lab.watches("endpointslices")
    lab.admin.apply(yaml.safe_load(POOL_BLOCK.text))

    def is_adopted():
        listed = set(lab.control.ips("traefik", "kube-system"))
        assert listed >= nodes and all(lab.ask(ip, 443)[0] == "pod" for ip in nodes)
        return PUBLIC in listed
    until(is_adopted, PATIENCE, "the controller to take over")
    until(lambda: lab.watches("endpointslices") > watches, PATIENCE, "the watch that only a node pool needs")
    (command, _), = PATCH_BLOCK.commands()
    assert shlex.split(command)[:-1] == ["kubectl", "patch", "service", "traefik", "-n", "kube-system", "-p"]
    lab.admin.patch("Service", "traefik", json.loads(shlex.split(command)[-1]), "kube-system", how="strategic")
    lab.control.delete("traefik", "kube-system")
    assert lab.admin.find("Service", "traefik", "kube-system") is None


@pytest.mark.parametrize("mode", ["nftables", "iptables"])
def test_every_listed_ip_answers_and_the_host_keeps_its_ports(lab, mode):
    lab.use_proxy(mode)
    everywhere = ips_of(*NODES)
    lab.publish("web", 81, ("elm",), **DUAL)
    lab.publish("mail", 25, ("oak",), externalTrafficPolicy="Local", **DUAL)
    lab.publish("vip", 81, annotations={"metallb.io/address-pool": "lan"})
    lab.publish("git", 22, **DUAL)
    lab.publish("api", 6443, (), **DUAL)
    lab.until_listed("web", everywhere)
    lab.until_listed("mail", ips_of("oak"))
    lab.until_answers("pod", everywhere | {VIP}, 81)
    lab.until_answers("pod", ips_of("oak"), 25)
    assert {lab.ask(ip, 25)[2] for ip in ips_of("oak")} == {routed.CLIENT, "2001:db8:1::2"}

    lab.control.until_event("git", "AllocationFailed", "nodes use port TCP/22 for SSH")
    lab.control.until_event("api", "AllocationFailed", "nodes use port TCP/6443 for the API server")
    assert {(lab.ask(ip, 22)[0], lab.ask(ip, 6443)[0]) for ip in everywhere} == {("sshd", "apiserver")}

    def in_our_rules(node):
        ours = [table for table in lab.rules(node).split("\ntable ") if "steellb" in table.partition("{")[0]]
        return {word.strip(",") for table in ours for word in table.split()}
    until(lambda: all(VIP in in_our_rules(name) for name in NODES), PATIENCE, "forwarding rules for the other pool")
    assert not any(PUBLIC in in_our_rules(name) for name in NODES)
    assert {s["status"]["serviceName"] for s in lab.admin.list("ServiceL2Status", NAMESPACE) if "status" in s} <= {"vip"}
    assert [e for e in lab.control.events("web") if e[0] == "Warning"] == []

    lab.admin.patch("IPAddressPool", "nodes", {"metadata": {"annotations": {"steellb.io/allow-host-ports": "22"}}}, NAMESPACE)
    lab.put_pods("mail", ("fir",))
    lab.until_listed("mail", ips_of("fir"))
    lab.until_answers("pod", ips_of("fir"), 25)
    lab.until_answers("pod", everywhere, 22)
    lab.control.delete("git")
    lab.until_answers("sshd", everywhere, 22)


def test_a_port_passes_to_the_next_service(lab):
    lab.publish("first", 82, **DUAL)
    lab.until_listed("first", ips_of(*NODES))
    lab.publish("second", 82, **DUAL)
    lab.control.until_event("second", "AllocationFailed", "already in use on the nodes of pool nodes by default/first")
    lab.control.delete("first")
    lab.until_listed("second", ips_of(*NODES))
    assert "default/second uses the IPs of elm, fir, oak" in lab.run(binary(), "explain", "second").stdout
    assert "nodes: the IPs of all nodes" in lab.run(binary(), "status", "--cluster").stdout
    lab.control.drop_pool("nodes")
    lab.until_listed("second", set())


def test_the_holder_keeps_a_port_through_a_refused_edit(lab):
    def set_ports(name, *ports):
        lab.admin.patch("Service", name, {"spec": {"ports": [{"name": f"p{port}", "port": port} for port in ports]}}, "default")
    lab.publish("admin", 90, **DUAL)
    lab.publish("ingress", 89, **DUAL)
    lab.until_listed("ingress", ips_of(*NODES))
    set_ports("admin", 89)
    lab.until_listed("admin", set())
    set_ports("ingress", 89, 22)
    lab.until_listed("ingress", set())
    set_ports("ingress", 89)
    lab.until_listed("ingress", ips_of(*NODES))
    assert not lab.control.ips("admin")


@pytest.mark.parametrize("begins", ["listed", "unlisted"])
def test_a_udp_flow_reaches_the_next_pod_of_its_node(lab, begins):
    """elm has a ready Pod throughout, so oak leaves the list and returns."""
    number = int(begins == "listed")
    port, old, new = 1194 + number, f"198.18.99.{1 + number}", f"198.18.99.{11 + number}"

    def place(*on_oak, **conditions):
        pods = [{"addresses": [ip], "nodeName": "oak", "conditions": conditions} for ip in on_oak]
        lab.admin.apply(dict(endpoints(begins, ()), ports=[{"port": 8080, "protocol": "UDP", "name": ""}],
                             endpoints=[*pods, {"addresses": [PODS[4]["elm"]], "nodeName": "elm"}]))

    def reaches(pod):
        client.sendto(b"x", (routed.AT["oak"], port))
        return select.select([servers[pod]], [], [], 0.1)[0]

    def until_rules(check):
        until(lambda: check(lab.rules("oak")), PATIENCE, "kube-proxy")
    with InNamespace(lab.net._name("client")):
        client = lab.closing.enter_context(socket.socket(type=socket.SOCK_DGRAM))
    with InNamespace(lab.net._name("oak")):
        servers = {ip: lab.closing.enter_context(socket.socket(type=socket.SOCK_DGRAM)) for ip in (old, new)}
    for ip, server in servers.items():
        address(lab.net, "oak", "lo", ip + "/32")
        server.bind((ip, 8080))
    place(old)
    lab.admin.create(service(begins, ports=[{"port": port, "protocol": "UDP", "targetPort": 8080}], externalTrafficPolicy="Local"))
    listed = re.compile(rf"{routed.AT['oak']} [^,\n]*\b{port}\b")
    until_rules(listed.search)
    if begins == "listed":
        until(lambda: reaches(old), PATIENCE, "the first Pod")
    place(old, ready=False, serving=True, terminating=True)
    until_rules(lambda rules: not listed.search(rules))
    lab.control.controllers.pop().stop()  # so that kube-proxy sees the new Pod before the new list
    place(new)
    until_rules(lambda rules: new in rules or new in lab.net.run("oak", "iptables-save"))
    assert not reaches(new)
    lab.control.start()
    until(lambda: reaches(new), PATIENCE, "the next Pod")


def test_nodes_that_are_not_ready(lab):
    """After an outage of the API server, Kubernetes may mark all nodes and their Pods as not ready."""
    lab.publish("web", 83, **DUAL)
    lab.publish("mail", 25, ("oak",), externalTrafficPolicy="Local", **DUAL)
    lab.until_listed("mail", ips_of("oak"))
    lab.set_ready("elm", "False")
    lab.until_listed("web", ips_of("oak", "fir"))
    lab.set_ready("oak", "Unknown")
    lab.put_pods("mail", ("oak",), ready=False)
    lab.until_listed("web", ips_of("fir"))
    lab.set_ready("fir", "Unknown")
    lab.control.controllers.pop().stop()
    lab.control.start()
    lab.publish("new", 84)
    lab.control.until_event("new", "AllocationFailed", "no node of pool nodes is ready")
    assert (set(lab.control.ips("web")), set(lab.control.ips("mail"))) == (ips_of("fir"), ips_of("oak"))
    for name in NODES:
        lab.set_ready(name, "True")
    lab.until_listed("web", ips_of(*NODES))


def test_ipvs(lab):
    """The speaker recognizes IPVS mode by the interface that kube-proxy creates."""
    lab.publish("web", 85, **DUAL)
    lab.publish("vip", 85, annotations={"metallb.io/address-pool": "lan"})
    lab.until_listed("web", ips_of(*NODES))
    lab.net.run("elm", "ip", "link", "add", "kube-ipvs0", "type", "bridge")
    lab.control.until_event("web", "AllocationFailed", "do not work with IPVS, which node elm uses")
    lab.until_listed("web", set())
    lab.until_answers("pod", [VIP], 85)
    lab.net.run("elm", "ip", "link", "del", "kube-ipvs0")
    lab.until_listed("web", ips_of(*NODES))


def test_an_older_speaker(lab):
    """Its ConfigurationState lacks the report about kube-proxy. Services that have node IPs keep them."""
    lab.publish("web", 86, **DUAL)
    lab.until_listed("web", ips_of(*NODES))
    lab.admin.create({"apiVersion": "metallb.io/v1beta1", "kind": "ConfigurationState",
                      "metadata": {"name": "speaker-older", "namespace": NAMESPACE, "labels": {"metallb.io/node-name": "fir"}}})
    lab.set_ready("elm", "False")
    lab.until_listed("web", ips_of("oak", "fir"))
    lab.set_ready("elm", "True")
    lab.publish("new", 87, **DUAL)
    lab.control.until_event("new", "AllocationFailed", "the speaker on node fir has not reported that it supports")
    lab.admin.delete("ConfigurationState", "speaker-older", NAMESPACE)
    lab.until_listed("new", ips_of(*NODES))


def test_without_the_permission_to_watch(lab):
    """MetalLB's roles lack it. Services keep their node IPs, and other pools work."""
    lab.publish("web", 88, **DUAL)
    lab.until_listed("web", ips_of(*NODES))
    rules = lab.admin.get("ClusterRole", "metallb-system:controller")["rules"]
    lab.control.controllers.pop().stop()
    lab.admin.patch("ClusterRole", "metallb-system:controller", {"rules": [r for r in rules if r["resources"] != ["endpointslices"]]})
    try:
        lab.control.start()
        lab.publish("vip", 88, annotations={"metallb.io/address-pool": "lan"})
        lab.until_listed("vip", {VIP})
        lab.control.until_event("web", "AllocationFailed", "node IPs need the permission to watch")
        assert set(lab.control.ips("web")) == ips_of(*NODES)
        until(lambda: "does not update node IPs" in lab.run(binary(), "status", "--cluster").stdout, PATIENCE, "the problem in `status`")
    finally:
        lab.admin.patch("ClusterRole", "metallb-system:controller", {"rules": rules})

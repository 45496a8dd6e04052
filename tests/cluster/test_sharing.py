# SPDX-License-Identifier: Apache-2.0
"""steellb.io/share with the real controller, kube-proxy and router. One group of Services uses Layer 2, and another one BGP."""
import contextlib
import json
import os
import select
import shlex
import socket
import subprocess
import threading
import time

import pytest
import yaml

from lab import lan, netns, routed
from lab.bgp import bgp_advertisement, bgp_peer
from lab.controllers import Controllers
from lab.folder import NODES, PATIENCE, ask, binary
from lab.netns import ENV, InNamespace, until
from lab.objects import ips, l2_advertisement, pod, pool
from lab.pages import ROOT
from lab.speakers import Speakers, events

PODS = {name: (f"198.18.{10 + i}.2", f"2001:db8:{10 + i}::2") for i, name in enumerate(NODES)}
CLIENTS = (routed.CLIENT, "2001:db8:1::2")
POOLS = {"lan": ("203.0.113.200", "2001:db8::200"), "bgp": ("198.18.0.200", "2001:db8:99::200")}
VIPS = [ip for pair in POOLS.values() for ip in pair]
PORTS = {"web": 80, "mail": 25, "game": 27015}  # oldest first
TERMINATING = {"ready": False, "serving": True, "terminating": True}
RECOVERY_S = 10  # far below the two minutes for which conntrack would keep a stale entry
ONE_MODE = pytest.mark.parametrize("lab", ["iptables"], indirect=True)


class Servers:
    """Each Pod answers each message with its node, the client's IP and the size of the message."""

    def __init__(self, net):
        self.owners, self.stopped = {}, threading.Event()
        for name in NODES:
            with InNamespace(net._name("pod-" + name)):
                self.owners[socket.create_server(("::", 8080), family=socket.AF_INET6, dualstack_ipv6=True)] = name
                datagrams = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
            datagrams.bind(("::", 8080))
            self.owners[datagrams] = name
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self):
        while not self.stopped.is_set():
            for s in select.select(list(self.owners), [], [], 0.1)[0]:
                with contextlib.suppress(OSError):
                    self.answer(s, self.owners.pop(s))

    def answer(self, s, name):
        if s.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN):
            self.owners[s] = self.owners[s.accept()[0]] = name
            return
        data, source = s.recvfrom(65536)
        if data:
            self.owners[s] = name
            reply = f"{name} {(source or s.getpeername())[0].removeprefix('::ffff:')} {len(data)}".encode()
            s.sendto(reply + bytes(20000 * (data == b"more")), source or s.getpeername())

    def close(self):
        self.stopped.set()
        self.thread.join()


class Lab:
    def __init__(self, net, plane, speakers, stack):
        self.net, self.plane, self.speakers, self.stack = net, plane, speakers, stack
        lan.address(net, "router", "eth1", "2001:db8:1::1/64")
        lan.address(net, "client", "eth0", CLIENTS[1] + "/64")
        net.run("client", "ip", "route", "add", "default", "via", "2001:db8:1::1")
        for name in NODES:
            self.add_pod(name)
        stack.callback(Servers(net).close)
        # There is no kubelet, so this stands for `kubectl exec`.
        nodes = "".join(f'*speaker-{n}*) at="{shlex.join(net.command(n, binary()))}" node={n};; ' for n in NODES)
        with open(f"{net.folder}/kubectl", "w", encoding="ascii") as f:
            f.write(f'#!/bin/sh\ncase "$*" in {nodes}esac\nwhile [ "$1" != /steellb ]; do shift; done; shift\n'
                    f'exec $at "$@" --control-socket={net.folder}/$node.sock\n')
        os.chmod(f"{net.folder}/kubectl", 0o755)

    def add_pod(self, name):
        lan.namespaces(self.net, "pod-" + name)
        self.net.veth(name, "vethpod", "pod-" + name, "eth0")
        self.net.run(name, "ip", "route", "add", "default", "via", "2001:db8::1")
        for ip, length, via in zip(PODS[name], (24, 64), (routed.AT[name], routed.AT6[name]), strict=True):
            lan.address(self.net, name, "vethpod", f"{ip[:-1]}1/{length}")
            lan.address(self.net, "pod-" + name, "eth0", f"{ip}/{length}")
            self.net.run("pod-" + name, "ip", "route", "add", "default", "via", ip[:-1] + "1")
            for other in set(NODES) - {name}:
                self.net.run(other, "ip", "route", "add", ip, "via", via)

    def start(self, name, flags=("--forward-connections",)):
        self.speakers.start(name, *flags, "--probe-interval=1s", "--log-level=info", f"--control-socket={self.net.folder}/{name}.sock")

    def publish(self, app, policy, **spec):
        """Creates the Service of the manual with other ports, in both pools."""
        for of in POOLS:
            made = yaml.safe_load((ROOT / "docs/sharing.md").read_text().split("```yaml")[1].split("```")[0])
            made["metadata"]["name"] = f"{app}-{of}"
            made["metadata"]["annotations"]["metallb.io/loadBalancerIPs"] = ",".join(POOLS[of])
            made["spec"].update(selector={"app": app}, externalTrafficPolicy=policy, ipFamilyPolicy="RequireDualStack", **spec, ports=[
                {"name": p.lower(), "protocol": p, "port": PORTS[app], "targetPort": 8080} for p in ("TCP", "UDP")])
            self.plane.admin.create(made)
            until(lambda of=of: set(ips(self.plane.admin.get("Service", f"{app}-{of}", "default"))) == set(POOLS[of]), PATIENCE, "IPs")

    def place(self, app, *nodes, terminating=()):
        for of in POOLS:
            for k, family in enumerate(("IPv4", "IPv6")):
                self.plane.admin.apply({
                    "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": family,
                    "metadata": {"name": f"{app}-{of}-{k}", "namespace": "default",
                                 "labels": {"kubernetes.io/service-name": f"{app}-{of}"}},
                    "ports": [{"name": p.lower(), "protocol": p, "port": 8080} for p in ("TCP", "UDP")],
                    "endpoints": [{"addresses": [PODS[n][k]], "nodeName": n, "conditions": TERMINATING if n in terminating else {}}
                                  for n in (*nodes, *terminating)]})

    def open(self, ip, app, kind=socket.SOCK_STREAM, timeout=PATIENCE):
        with InNamespace(self.net._name("client")):
            s = self.stack.enter_context(socket.socket(socket.AF_INET6 if ":" in ip else socket.AF_INET, kind))
        s.settimeout(timeout)
        s.connect((ip, PORTS[app]))
        return s

    def serves(self, app, node, keeps_source=True):
        """Whether new connections and flows reach the Pod on that node, at each IP."""
        for ip in VIPS:
            for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
                try:
                    with self.open(ip, app, kind, 0.5) as s:
                        name, source, _ = talk(s)
                except OSError:
                    return False
                if name != node or (source in CLIENTS) != keeps_source:
                    return False
        return True

    def until_served(self, app, node, keeps_source=True):
        until(lambda: self.serves(app, node, keeps_source), PATIENCE, f"{app} is served on {node}")

    def until_announced(self, node):
        def announcers():
            return [n for n in self.speakers.programs if POOLS["lan"][0] in str(ask(f"{self.net.folder}/{n}.sock")["announcing"])]
        until(lambda: announcers() == [node], PATIENCE, f"only {node} announces by Layer 2")

    def until_routed(self, *nodes):
        def next_hops():
            words = self.net.run("router", "ip", "route", "show", POOLS["bgp"][0]).split()
            return {n for n in NODES if routed.AT[n] in words}
        until(lambda: next_hops() == set(nodes), PATIENCE, f"routes through {nodes}")

    def explain(self, name):
        env = {**ENV, "KUBECONFIG": self.plane.kubeconfig("admin"), "PATH": f"{self.net.folder}:{ENV['PATH']}"}
        done = subprocess.run(self.net.command("plane", binary(), "explain", f"default/{name}", "--cluster", "-ojson"), env=env,
                              timeout=2 * PATIENCE, capture_output=True, text=True, check=False)
        return done.returncode, json.dumps(json.loads(done.stdout))


def talk(s, size=1):
    s.send(bytes(size))
    return s.recv(100).decode().split()


def until_flows_reach(flows, node):
    """When an endpoint is removed, datagrams can be lost until the speakers and kube-proxy have all seen that."""
    def reaches(s):
        s.send(b"?")
        return select.select([s], [], [], 0.5)[0] and s.recv(100).decode().split()[0] == node
    for s in flows:
        until(lambda s=s: reaches(s), RECOVERY_S, f"the flow to {s.getpeername()[0]} reaches {node}")


@pytest.fixture(scope="module", params=["iptables", pytest.param("nftables", marks=pytest.mark.full)])
def lab(request):
    if reason := netns.missing(("ip", "nft", "iptables")) or routed.Frr.missing():
        pytest.skip(reason)
    with routed.built(request.param) as (net, plane, _), Speakers(net, plane, NODES) as speakers, contextlib.ExitStack() as stack:
        made = Lab(net, plane, speakers, stack)
        for o in (*(pool(name, v4 + "/32", v6 + "/128") for name, (v4, v6) in POOLS.items()), l2_advertisement(ipAddressPools=["lan"]),
                  bgp_advertisement(ipAddressPools=["bgp"]),
                  bgp_peer("router", routed.ROUTER, routed.ROUTER_AS, routed.MY_AS, connectTime="1s", dualStackAddressFamily=True)):
            plane.admin.apply(o)
        plane.create_pod(pod("controller-0", "oak", "controller", {"component": "controller"}), "198.18.250.1")
        Controllers(plane).start()
        for name in NODES:
            made.start(name)
        made.publish("web", "Local")
        made.place("web", "oak")
        first = plane.admin.get("Service", "web-bgp", "default")["metadata"]["creationTimestamp"]
        until(lambda: time.strftime("%FT%TZ", time.gmtime()) > first, PATIENCE, "the next second")
        made.publish("mail", "Local")
        made.publish("game", "Cluster")
        made.place("game", "fir")
        yield made


@pytest.fixture
def apart(lab):
    lab.place("web", "oak")
    lab.place("mail", "elm")
    lab.until_served("web", "oak")
    lab.until_served("mail", "elm")
    lab.until_served("game", "fir", keeps_source=False)
    lab.until_routed(*NODES)
    lab.until_announced("oak")
    return lab


def test_a_rollout_breaks_no_connection(apart):
    streams = [(apart.open(ip, app), node) for ip in VIPS for app, node in (("web", "oak"), ("mail", "elm"), ("game", "fir"))]
    flows = [apart.open(ip, "mail", socket.SOCK_DGRAM) for ip in VIPS]

    def check(flows_at):
        assert [talk(s, 1000)[0] for s, _ in streams] == [node for _, node in streams]
        assert {talk(s)[0] for s in flows} == {flows_at}
    check("elm")
    for web, announcer in ((("oak", "elm"), "elm"), (("fir",), "fir"), ((), "elm"), (("oak",), "oak")):
        apart.place("web", *web)
        apart.until_announced(announcer)
        apart.until_served("mail", "elm")
        check("elm")
    apart.place("mail", "fir", terminating=["elm"])  # its old Pod keeps the open connections

    def layer_2_flows():  # each datagram must get an answer, but with BGP a flow may stay with the old Pod
        return {node for ip, node in zip(VIPS, [talk(s)[0] for s in flows], strict=True) if ip in POOLS["lan"]}
    until(lambda: layer_2_flows() and all(talk(apart.open(ip, "mail"))[0] == "fir" for ip in POOLS["lan"]), PATIENCE, "new connections")
    until(lambda: layer_2_flows() == {"fir"}, 3, "the open flows follow the new connections")
    apart.place("mail", "fir")
    until_flows_reach(flows, "fir")
    apart.until_served("mail", "fir")
    check("fir")


def test_open_flows_recover_when_their_pod_is_replaced_at_once(apart):
    flows = [apart.open(ip, "mail", socket.SOCK_DGRAM) for ip in VIPS for _ in range(4)]  # the router spreads them over the nodes
    until_flows_reach(flows, "elm")  # the fixture may just have replaced the Pod, too
    apart.place("mail", "fir")
    until_flows_reach(flows, "fir")
    assert {talk(s)[0] for s in flows for _ in range(10)} == {"fir"}


def test_a_new_pod_gets_traffic_only_after_a_wait_for_its_proxy(apart):
    began = time.monotonic()
    apart.place("mail", "elm", "oak")
    apart.until_served("mail", "oak")
    assert time.monotonic() - began >= 2, "the default of --wait-for-proxy"


def test_large_datagrams_and_a_smaller_path_mtu(apart):
    for ip in VIPS:
        assert talk(apart.open(ip, "mail", socket.SOCK_DGRAM), 4000)[2] == "4000"
    apart.net.run("router", "ip", "link", "set", "eth1", "mtu", "1300")
    try:
        for ip in POOLS["lan"]:  # the router sends its ICMP error to the announcing node
            with apart.open(ip, "mail") as s, s.makefile("rb") as stream:
                s.send(b"more")
                assert len(stream.read(20000)) == 20000
    finally:
        apart.net.run("router", "ip", "link", "set", "eth1", "mtu", "1500")


def test_source_ranges_apply_to_a_steered_service(apart):
    def restrict(ranges):
        for of in POOLS:
            apart.plane.admin.patch("Service", f"mail-{of}", {"spec": {"loadBalancerSourceRanges": ranges}}, "default")

    def is_closed(ip):
        try:
            apart.open(ip, "mail", timeout=0.3).close()
        except TimeoutError:
            return True
        return False
    restrict(["198.51.100.0/24", "2001:db8:ffff::/48"])
    until(lambda: all(map(is_closed, VIPS)), PATIENCE, "the client is locked out")
    apart.until_served("web", "oak")
    restrict(None)


def test_steering_outlives_a_speaker_and_a_saved_ruleset(apart):
    saved = apart.net.run("fir", "nft", "list", "ruleset")
    assert "@steered" in saved
    ours = [table for table in saved.replace("\ntable", "\n\0table").split("\0") if "steellb_relay" in table]
    apart.net.run("fir", "nft", "-c", "-f", "-", stdin="".join(ours))
    apart.net.run("oak", "nft", "table inet wall { chain c { type filter hook input priority 0; "
                  "meta l4proto { tcp, udp } th dport 7946 drop; }; }")  # the new speaker does not learn the names of its peers
    apart.speakers.programs.pop("oak").kill()
    before = handles(apart)
    apart.start("oak")
    until(lambda: handles(apart) != before, PATIENCE, "new rules")
    for vip, via in zip(POOLS["lan"], (routed.AT["oak"], routed.AT6["oak"]), strict=True):
        apart.net.run("router", "ip", "route", "add", vip, "via", via)
        assert talk(apart.open(vip, "mail"))[0] == "elm"
        apart.net.run("router", "ip", "route", "del", vip, "via", via)
    apart.net.run("oak", "nft", "delete", "table", "inet", "wall")


def handles(lab):
    return [line for line in lab.net.run("oak", "nft", "-a", "list", "ruleset").splitlines() if "@targets" in line]


@ONE_MODE
def test_explain_follows_the_detour(apart):
    def explained():  # a failure from the start of kube-proxy is reported until the next hop test
        status, said = apart.explain("mail-lan")
        return status == 0 and "should be" not in said and said  # the previous test has killed its speaker
    said = until(explained, 2 * PATIENCE, "a healthy Service")
    assert "oak has no endpoint of this Service, and is to steer its ports to elm" in said and "firewall and proxy of elm" in said, said
    assert not events(apart.plane, "notSteered", "mail-lan")
    until(lambda: (told := apart.explain("mail-bgp"))[0] == 0 and "should" not in told[1], 2 * PATIENCE, "the same with BGP")


@ONE_MODE
def test_without_forwarding_the_dead_port_is_named(apart):
    apart.speakers.stop("oak")
    apart.start("oak", flags=())
    words = "node oak announces the shared IP, but has no Pod for ports 25/TCP, 25/UDP"
    until(lambda: any(words in e["message"] for e in events(apart.plane, "notSteered", "mail-lan")), PATIENCE, "the Event")
    until(lambda: "unsteered" in str(apart.plane.admin.list("ConfigurationState", "metallb-system")), PATIENCE, "the report")
    status, said = apart.explain("mail-lan")
    assert status == 1 and words in said, said
    assert not events(apart.plane, "notSteered", "web-lan")
    apart.until_served("web", "oak")
    apart.place("web", *NODES)
    apart.until_routed("elm", "fir")
    apart.until_served("mail", "elm")

# SPDX-License-Identifier: Apache-2.0
"""--answer-ping and --avoid-dead-nodes beside the real kube-proxy. Each node has a namespace that stands in for its Pod, and no address
on the LAN of the client. No controller runs: addresses and endpoints are written by hand."""
import collections
import contextlib
import json
import select
import signal
import socket
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from lab import lan, netns
from lab.cluster import ControlPlane
from lab.folder import NODES, binary, steellb
from lab.netns import InNamespace, until
from lab.objects import NAMESPACE, l2_advertisement, node_at, pool, service
from lab.plane import MANAGEMENT, PLANE, build_lab
from lab.programs import PATIENCE
from lab.saved_rules import own_tables, tables_after_boot
from lab.speakers import Speakers, natural_owner

OWNER, OTHERS = "oak", ("elm", "fir")
FLAGS = ("--answer-ping", "--avoid-dead-nodes", "--fast-detect=100msx5", "--probe-interval=0", "--log-level=info")
PORTS = [{"name": "tcp", "port": 80, "protocol": "TCP", "targetPort": 8080},
         {"name": "udp", "port": 53, "protocol": "UDP", "targetPort": 5353}]
MANAGEMENT6 = {name: f"2001:db8:1::{i + 11}" for i, name in enumerate(NODES)}
PODS = {name: (f"198.51.100.{4 * i + 2}", f"2001:db8:2:{i + 1}::2") for i, name in enumerate(NODES)}
CLIENTS = [f"198.18.3.{i}" for i in range(1, 25)]
STRANGER = "198.18.4.1"  # outside the source ranges
# The owner has the first three, and its successor is elm; elm has the last one from the start.
WEB, STICKY, GUARDED = [ip for ip in (f"198.18.0.{i}" for i in range(10, 100))
                        if (natural_owner(ip, NODES), natural_owner(ip, OTHERS)) == (OWNER, "elm")][:3]
STAYING = next(ip for ip in (f"198.18.0.{i}" for i in range(10, 100)) if natural_owner(ip, NODES) == "elm")
WEB6 = "2001:db8::10"


def serve(net, name, stack):
    """Answers by TCP and UDP with the name of the node and the address that the request came from."""
    with InNamespace(net._name(f"pod-{name}")):
        tcp = stack.enter_context(socket.create_server(("::", 8080), family=socket.AF_INET6, dualstack_ipv6=True))
        udp = stack.enter_context(socket.socket(socket.AF_INET6, socket.SOCK_DGRAM))
    udp.bind(("::", 5353))

    def answer():
        with contextlib.suppress(OSError, ValueError):  # the sockets were closed
            while True:
                for ready in select.select([tcp, udp], [], [], 1)[0]:
                    if ready is udp:
                        peer = udp.recvfrom(64)[1]
                        udp.sendto(f"{name} {peer[0]}".encode(), peer)
                        continue
                    connection, peer = tcp.accept()
                    with connection:
                        connection.sendall(f"{name} {peer[0]}".encode())
    threading.Thread(target=answer, daemon=True).start()


def add_routes(net, name):
    net.run(name, "sh", "-ec", "; ".join([
        "ip route replace 198.18.0.0/15 dev eth0", "ip route replace 2001:db8::/64 dev eth0",
        f"ip addr replace {MANAGEMENT6[name]}/64 dev eth1 nodad",
        *(f"ip route replace {pod} via {via[other]}" for other in NODES if other != name
          for pod, via in zip(PODS[other], (MANAGEMENT, MANAGEMENT6), strict=True))]))


def build(net):
    build_lab(net)
    lan.address(net, "client", "eth0", *(ip + "/15" for ip in (*CLIENTS, STRANGER)))
    net.run("lan", "sh", "-c", "sysctl -qew net.bridge.bridge-nf-call-iptables=0 net.bridge.bridge-nf-call-ip6tables=0")
    for i, name in enumerate(NODES):
        gateways = (f"198.51.100.{4 * i + 1}", f"2001:db8:2:{i + 1}::1")
        lan.namespaces(net, f"pod-{name}")
        net.veth(name, "veth0", f"pod-{name}", "eth0")
        lan.address(net, name, "veth0", gateways[0] + "/30", gateways[1] + "/64")
        lan.address(net, f"pod-{name}", "eth0", PODS[name][0] + "/30", PODS[name][1] + "/64")
        for gateway in gateways:
            net.run(f"pod-{name}", "ip", "route", "add", "default", "via", gateway)
        lan.forward(net, name)
        add_routes(net, name)


def put_endpoints(plane, name, nodes=NODES, unready=()):
    for i, family in enumerate(("IPv4", "IPv6")):
        plane.admin.apply({
            "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": family,
            "metadata": {"name": f"{name}-{i}", "namespace": "default", "labels": {"kubernetes.io/service-name": name}},
            "ports": [{"name": p["name"], "protocol": p["protocol"], "port": p["targetPort"]} for p in PORTS],
            "endpoints": [{"addresses": [PODS[n][i]], "nodeName": n, "conditions": {"ready": n not in unready}} for n in nodes]})


def add_service(plane, name, *addresses, **spec):
    made = plane.admin.create(service(name, **{"ports": PORTS, **spec}))
    put_endpoints(plane, name)
    plane.admin.set_status(made, {"loadBalancer": {"ingress": [{"ip": ip} for ip in addresses]}})


@pytest.fixture(scope="module", params=[pytest.param("nftables", marks=pytest.mark.full), "iptables"])
def wires(request):
    reason = netns.missing(("ip", "nft", "ping", "iptables"))
    if reason:
        pytest.skip(reason)
    with netns.Net() as net, contextlib.ExitStack() as stack:
        build(net)
        plane = stack.enter_context(ControlPlane(net=net, ns="plane", address=PLANE))
        plane.install()
        plane.admin.create(pool("home", "198.18.0.10-198.18.0.199", WEB6 + "/128"))
        plane.admin.create(l2_advertisement(interfaces=["eth0"], ipAddressPools=["home"]))
        add_service(plane, "web", WEB, WEB6, ipFamilyPolicy="RequireDualStack")
        add_service(plane, "staying", STAYING)
        add_service(plane, "sticky", STICKY, sessionAffinity="ClientIP")
        add_service(plane, "guarded", GUARDED, loadBalancerSourceRanges=["198.18.3.0/24"])
        for name in NODES:
            serve(net, name, stack)
            plane.admin.create(node_at(name, MANAGEMENT[name]))
        for name in (OWNER, "elm"):
            plane.run_proxy(name, net, name, request.param)
        # A speaker whose kube-proxy starts later than the others would give up its addresses for a while.
        for name in (OWNER, "elm"):
            until(lambda name=name: "lastUpdated" in net.run(name, "curl", "-sf", "http://127.0.0.1:10256/healthz", check=False), PATIENCE,
                  f"kube-proxy of {name}", step=0.1)
        yield net, plane


class Site:
    def __init__(self, net, plane, speakers):
        self.net, self.plane, self.speakers = net, plane, speakers

    def socket_path(self, name):
        return f"{self.plane.folder}/{name}.sock"

    def start(self, flags=FLAGS):
        for name in NODES:
            self.speakers.start(name, "--control-socket=" + self.socket_path(name), *flags)
        until(lambda: all(sum(m["alive"] for m in self.status(n).get("members", [])) == len(NODES) for n in NODES), PATIENCE, "members")
        self.speakers.until_owned(WEB, OWNER)
        self.net.run("client", "ip", "neighbour", "flush", "all")
        for ip in (WEB, WEB6, STICKY, GUARDED, STAYING):
            until(lambda ip=ip: self.ask(ip, timeout=0.3)[0] in NODES, PATIENCE, f"an answer from {ip}")

    def status(self, name):
        return json.loads(steellb("status", "--control-socket", self.socket_path(name), "-o", "json").stdout or "{}")

    def diverted(self, name="elm"):
        return self.status(name)["rules"]["divertedPorts"]

    def ask(self, ip, port=80, kind=socket.SOCK_STREAM, source=CLIENTS[0], timeout=0.9):
        """The node of the Pod, and the address that it has seen; or the name of the error. By default no SYN is repeated."""
        with InNamespace(self.net._name("client")):
            s = socket.socket(socket.AF_INET6 if ":" in ip else socket.AF_INET, kind)
        with s:
            s.settimeout(timeout)
            if ":" not in ip:
                s.bind((source, 0))
            try:
                s.connect((ip, port))
                if kind == socket.SOCK_DGRAM:
                    s.send(b"?")
                name, peer = s.recv(64).decode().split()
            except OSError as e:
                return type(e).__name__, None
        return name, peer.removeprefix("::ffff:")

    def pods(self, ip, count=40, **how):
        return collections.Counter(self.ask(ip, **how)[0] for _ in range(count))

    def live_pods(self, ip, count=40, **how):
        """While a node is dead, a client loses at most one packet: the first that kube-proxy sends there."""
        return set(self.pods(ip, count, **how) - collections.Counter(TimeoutError=1))

    def pings(self, ip, ns="client"):
        return f"from {ip}:" in self.net.run(ns, "ping", "-n", "-c1", "-W0.7", ip, check=False)

    def set_links(self, name, state):
        self.net.run("lan", "ip", "link", "set", name, state)
        self.net.run("plane", "ip", "link", "set", name, state)

    def set_ready(self, name, status):
        node = self.plane.admin.get("Node", name)
        self.plane.admin.set_status(node, {**node["status"], "conditions": [{"type": "Ready", "status": status}]})

    def kill_owner(self, ports=10):
        """The announcement waits only 20 ms for the kernel. net/test_speaker_rules.py tests that the rules are requested by then."""
        self.set_links(OWNER, "down")
        self.speakers.until_owned(WEB, "elm")
        until(lambda: self.diverted() == ports, PATIENCE, "the diversion of all ports")


@pytest.fixture
def site(wires):
    net, plane = wires
    with Speakers(net, plane, NODES) as speakers:
        made = Site(net, plane, speakers)
        yield made
        plane.print_logs()
    for name in NODES:
        made.set_links(name, "up")
        add_routes(net, name)
        net.run(name, "ip", "neighbour", "flush", "all")


def test_connections_avoid_a_dead_node(site):
    site.start()
    assert set(site.pods(WEB)) == set(NODES)
    site.kill_owner()
    for ip in (WEB, WEB6, STAYING):
        assert site.live_pods(ip) == set(OTHERS), ip
        assert site.live_pods(ip, port=53, kind=socket.SOCK_DGRAM) == set(OTHERS), ip
    assert not {site.ask(ip)[1] for ip in (WEB, WEB6) for _ in range(10)} & {CLIENTS[0], lan.CLIENT6}, "they are masqueraded"
    assert "new connections to 10 ports avoid dead nodes" in steellb("status", "--control-socket", site.socket_path("elm")).stdout
    for form in ("--numeric", "--json"):  # kube-proxy runs nft, which reads all tables
        listed = site.net.run("elm", "nft", form, "list", "ruleset")
        assert "live6" in listed and "Error" not in listed and "BUG" not in listed

    # A client with affinity loses one SYN at most, and the source ranges hold.
    with ThreadPoolExecutor(len(CLIENTS)) as threads:
        for ip in (STICKY, GUARDED):
            first = list(threads.map(lambda c, ip=ip: site.ask(ip, source=c, timeout=2.5)[0], CLIENTS))
            assert set(first) == set(OTHERS), ip
            if ip == STICKY:
                assert [set(site.pods(ip, 4, source=c)) for c in CLIENTS] == [{name} for name in first]
    site.pods(GUARDED, timeout=2.5)  # by now the proxy has chosen the dead Pod for this client
    assert set(site.pods(GUARDED)) == set(OTHERS), "a client without affinity is spread"
    assert set(site.pods(GUARDED, 5, source=STRANGER, timeout=0.2)) == {"TimeoutError"}

    assert tables_after_boot(own_tables(site.net, "elm")) == []

    # Kubernetes notices. No connection is lost until the proxy has followed, and then the diversion ends.
    before = site.diverted()
    put_endpoints(site.plane, "web", unready=[OWNER])
    try:
        until(lambda: site.live_pods(WEB, 10) - set(OTHERS) or site.diverted() < before, PATIENCE, "the end of the diversion")
        assert site.diverted() == before - 4
        assert set(site.pods(WEB)) == set(OTHERS)
    finally:
        put_endpoints(site.plane, "web")
    site.set_links(OWNER, "up")
    until(lambda: site.diverted() == 0, PATIENCE, "the return of the node")


def test_affinity_to_a_live_endpoint_stays(site):
    """Also on a node that announces already."""
    site.plane.admin.patch("Service", "staying", {"spec": {"sessionAffinity": "ClientIP"}}, "default")
    try:
        site.start()
        until(lambda: len(site.pods(STAYING, 12)) == 1, PATIENCE, "affinity")
        before = {c: site.ask(STAYING, source=c)[0] for c in CLIENTS}
        assert OWNER in before.values()
        site.kill_owner()
        with ThreadPoolExecutor(len(CLIENTS)) as threads:
            after = dict(zip(CLIENTS, threads.map(lambda c: site.ask(STAYING, source=c, timeout=2.5)[0], CLIENTS), strict=True))
        assert set(after.values()) == set(OTHERS)
        assert {c for c in CLIENTS if after[c] != before[c]} == {c for c in CLIENTS if before[c] == OWNER}
    finally:
        site.plane.admin.patch("Service", "staying", {"spec": {"sessionAffinity": "None"}}, "default")


def test_an_address_that_is_announced_by_bgp(site):
    """A static route of the client stands in for the router."""
    ip, meta = "203.0.113.1", {"name": "routed", "namespace": NAMESPACE}
    site.plane.admin.create(pool("routed", ip + "/32"))
    site.plane.admin.create({"apiVersion": "metallb.io/v1beta1", "kind": "BGPAdvertisement", "metadata": meta,
                             "spec": {"ipAddressPools": ["routed"]}})
    add_service(site.plane, "routed", ip)
    site.net.run("client", "ip", "route", "add", ip, "via", "inet6", site.net.link_local("elm", "eth0"), "dev", "eth0")
    try:
        site.start()
        until(lambda: set(site.pods(ip)) == set(NODES), PATIENCE, "an answer of each Pod")
        assert site.pings(ip) and site.ask(ip, 81)[0] == "ConnectionRefusedError"
        site.kill_owner(ports=12)
        assert site.live_pods(ip) == set(OTHERS)
    finally:
        site.plane.admin.delete("Service", "routed", "default")


@pytest.mark.parametrize("signum", [signal.SIGKILL, signal.SIGTERM], ids=["killed", "stopped"])
def test_a_node_lives_without_its_speaker(site, signum):
    site.start()
    site.speakers.programs[OWNER].signal(signum)
    site.speakers.until_owned(WEB, "elm")
    until(lambda: site.diverted() == 0, 5, "no diversion")
    assert set(site.pods(WEB)) == set(NODES)
    until(lambda: "steellb" not in site.net.run(OWNER, "nft", "list", "tables"), 5, "the end of the table")


def test_nodes_that_die_together_are_avoided(site):
    """Nobody sets their Ready condition, as when the API server dies with them."""
    site.start()
    site.set_links(OWNER, "down")
    site.set_links("fir", "down")
    site.speakers.until_owned(WEB, "elm")
    until(lambda: set(site.pods(WEB, 20, timeout=0.1)) == {"elm"}, PATIENCE, "answers from the last node")


def test_nodes_that_die_in_turn_are_avoided(site):
    site.start()
    site.kill_owner()
    assert site.live_pods(WEB) == set(OTHERS)
    site.set_links("fir", "down")
    until(lambda: set(site.pods(WEB, 20, timeout=0.1)) == {"elm"}, PATIENCE, "answers from the last node")
    site.speakers.programs["elm"].until_log("NodeLeave")
    assert site.live_pods(WEB) == {"elm"}


def test_a_node_that_reboots_is_avoided(site):
    site.start(FLAGS[1:])
    site.speakers.stop(OWNER)
    site.kill_owner()
    assert site.live_pods(WEB) == set(OTHERS)


def test_kubernetes_confirms_that_a_node_is_dead(site):
    """Its endpoints stay ready, as with publishNotReadyAddresses."""
    def until_served_by(*nodes):
        until(lambda: set(site.pods(STAYING, 30, timeout=0.1)) == set(nodes), PATIENCE, f"answers from {nodes}")

    site.set_ready(OWNER, "Unknown")
    try:
        site.start()
        until_served_by(*NODES)  # only its kubelet is down
        site.kill_owner()
        site.set_links("fir", "down")
        until_served_by("elm")
        site.set_links("fir", "up")
        for name in OTHERS:
            site.speakers.stop(name)
        for name in OTHERS:
            site.speakers.start(name, "--control-socket=" + site.socket_path(name), *FLAGS)
        site.speakers.until_owned(STAYING, "elm")
        until_served_by(*OTHERS)
    finally:
        site.set_ready(OWNER, "True")
    until(lambda: site.diverted() == 0, PATIENCE, "the end of the diversion")


@pytest.mark.full
@pytest.mark.parametrize("wires", ["nftables"], indirect=True)
def test_a_node_that_stays_ready_is_not_avoided(site):
    """Its speaker is removed and its gossip port is closed. This takes 100 s."""
    site.start(FLAGS[1:])
    site.speakers.stop("fir")
    site.net.run("fir", "nft", "table inet firewall { chain c { type filter hook input priority 0; th dport 7946 drop; }; }")
    try:
        until(site.diverted, PATIENCE, "the diversion")
        assert site.live_pods(STAYING) == {OWNER, "elm"}
        until(lambda: "fir" in site.pods(STAYING, 20), 120, "an answer from fir", step=2)
    finally:
        site.net.run("fir", "nft", "delete table inet firewall")


def test_only_udp_flows_to_a_dead_node_move(site):
    def pod_of(flow):
        with contextlib.suppress(TimeoutError):
            flow.send(b"?")
            return flow.recv(64).decode().split()[0]

    site.start(FLAGS[1:])
    with contextlib.ExitStack() as stack:
        flows = {}
        for ip in (STAYING, WEB, WEB6, GUARDED) * 25:
            with InNamespace(site.net._name("client")):
                flow = stack.enter_context(socket.socket(socket.AF_INET6 if ":" in ip else socket.AF_INET, socket.SOCK_DGRAM))
            flow.settimeout(PATIENCE)
            flow.bind(("::" if ":" in ip else CLIENTS[0], 0))
            flow.connect((ip, 53))
            flows[flow] = pod_of(flow)
        assert set(flows.values()) == set(NODES)
        site.set_links("fir", "down")  # it announces none of these IPs
        for flow in (f for f, pod in flows.items() if pod == "fir"):
            flow.settimeout(0.1)
            until(lambda flow=flow: pod_of(flow), 20, "an answer from another Pod")
        assert all(pod_of(flow) == pod for flow, pod in flows.items() if pod != "fir")


def test_a_repeated_syn_avoids_a_dead_node(site):
    site.start(FLAGS[1:])
    site.set_links(OWNER, "down")
    with ThreadPoolExecutor(len(CLIENTS)) as threads:
        assert set(threads.map(lambda c: site.ask(STAYING, source=c, timeout=20)[0], CLIENTS)) == set(OTHERS)


def test_ping_and_other_ports(site):
    site.start()
    for ip in (WEB, WEB6):
        assert site.pings(ip) and site.pings(ip, OWNER)
        assert site.ask(ip, 81)[0] == site.ask(ip, 80, socket.SOCK_DGRAM)[0] == "ConnectionRefusedError"
    site.net.run(OWNER, "nft", f"table ip other {{ chain c {{ type nat hook prerouting priority -90; "
                               f"ip daddr {WEB} tcp dport 82 dnat to {PODS[OWNER][0]}:8080; }}; }}")
    assert site.ask(WEB, 82)[0] == OWNER, "the translation of another program"
    site.net.run(OWNER, "nft", f"add rule ip other c ip daddr {WEB} tcp dport 83 dnat to {STICKY}:6443")
    assert site.ask(WEB, 83, timeout=0.3)[0] == "TimeoutError", "a translation to an announced IP is not refused"
    site.net.run(OWNER, "nft", "delete table ip other")


def test_ports_without_a_rule_of_the_proxy_are_not_refused(site):
    """kube-proxy ignores Services with that label. The second one shares the address, and no node announces it."""
    ip = next(ip for ip in (f"198.18.0.{i}" for i in range(100, 200)) if natural_owner(ip, NODES) == OWNER)
    site.start()
    for name, port in (("first", 80), ("second", 443)):
        made = service(name, annotations={"metallb.io/allow-shared-ip": "key"}, ports=[{"port": port}])
        made["metadata"]["labels"] = {"service.kubernetes.io/service-proxy-name": "other"}
        site.plane.admin.set_status(site.plane.admin.create(made), {"loadBalancer": {"ingress": [{"ip": ip}]}})
    put_endpoints(site.plane, "first")
    until(lambda: site.ask(ip, 81)[0] == "ConnectionRefusedError", PATIENCE, "a refusal")
    assert [site.ask(ip, port, timeout=0.3)[0] for port in (80, 443)] == ["TimeoutError"] * 2
    for name in ("first", "second"):
        site.plane.admin.delete("Service", name, "default")


def test_explain_says_why_there_are_no_rules(site):
    def until_explained(text):
        explain = (binary(), "explain", "default/web", "-v", "--kubeconfig", site.plane.kubeconfig("admin"))
        until(lambda: text in " ".join(site.net.run("plane", *explain, check=False).split()), PATIENCE, text, step=0.3)

    site.start()
    table = next(word for word in site.net.run(OWNER, "nft", "list", "tables").split() if word.startswith("steellb"))
    site.speakers.stop(OWNER)
    other = site.net.popen(OWNER, "nft", "-i", stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
    other.stdin.write(f"add table inet {table} {{ flags owner; }}\n".encode())
    other.stdin.flush()
    until(lambda: table in site.net.run(OWNER, "nft", "list", "tables"), PATIENCE, "the other table")
    site.speakers.start(OWNER, "--control-socket=", *FLAGS)
    until_explained("attention observed failover oak has no rules for ping and for dead nodes: another process owns")
    other.communicate()
    until_explained("ok observed failover ping is answered, and new connections avoid dead nodes")


def test_explain_and_status_show_a_diversion(site):
    def says(*command):
        return " ".join(site.net.run("plane", binary(), *command, "--kubeconfig", site.plane.kubeconfig("admin"), check=False).split())

    site.start(FLAGS[1:])
    put_endpoints(site.plane, "sticky", [OWNER, "elm"])
    put_endpoints(site.plane, "guarded", ["fir"])
    try:
        site.speakers.stop("fir")
        site.set_links("fir", "down")
        text = "dead-node avoidance on {} diverts new connections away from the Pods on fir"
        until(lambda: text.format("elm, oak") in says("status", "--cluster"), PATIENCE, "the note", step=0.5)
        assert text.format(OWNER) in says("explain", "default/web", "-v")
        assert "diverts" not in says("explain", "default/sticky", "-v") + says("explain", "default/guarded", "-v")
        site.set_links("fir", "up")
        site.speakers.start("fir", "--control-socket=", *FLAGS[1:])
        until(lambda: "diverts" not in says("status", "--cluster"), PATIENCE, "the end of the note", step=0.5)
    finally:
        for name in ("sticky", "guarded"):
            put_endpoints(site.plane, name)


def test_nothing_changes_without_the_options(site):
    """Though the speakers are started with all capabilities."""
    site.start(FLAGS[2:])
    assert not site.pings(WEB)
    assert "steellb" not in site.net.run(OWNER, "nft", "list", "tables")
    assert "rules" not in site.status(OWNER)


def test_defaults_without_support_are_no_fault(site):
    """The nodes have no address on the LAN, so connection forwarding is not active."""
    site.start((*FLAGS[1:], "--forward-connections"))
    explain = (binary(), "explain", "default/web", "-v", "--kubeconfig", site.plane.kubeconfig("admin"))
    text = "info observed forwarding connection forwarding is not active on oak"
    until(lambda: text in " ".join(site.net.run("plane", *explain, check=False).split()), PATIENCE, text, step=0.3)
    status = (binary(), "status", "--cluster", "--kubeconfig", site.plane.kubeconfig("admin"))
    reason = "connection forwarding: not active, as elm reports: IPv4 on eth0: this node has no address in a subnet there; give"
    until(lambda: reason in " ".join(site.net.run("plane", *status, check=False).split()), PATIENCE, reason, step=0.3)

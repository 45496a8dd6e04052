# SPDX-License-Identifier: Apache-2.0
"""Hop tests through real kube-proxies and a real router. Each case has its own Service and targetPort, and breaks one hop for it."""
import concurrent.futures
import contextlib
import dataclasses
import json
import shlex
import socket
import subprocess
import threading

import pytest

from lab import netns, routed
from lab.cluster import NAMESPACE
from lab.folder import NODES, ask, binary
from lab.lan import address, namespaces
from lab.netns import ENV, InNamespace, until
from lab.objects import endpoints, l2_advertisement, pool, service
from lab.programs import PATIENCE
from lab.speakers import Speakers, natural_owner, until_event

pytestmark = pytest.mark.full

PODS = {4: {name: f"198.18.{10 + i}.2" for i, name in enumerate(NODES)},
        6: {name: f"2001:db8:{10 + i}::2" for i, name in enumerate(NODES)}}
HOOKS = "".join(f"chain {name} {{ type filter hook {hook} priority {priority}; }}; " for name, hook, priority in (
    ("arrives", "prerouting", -300), ("passes", "forward", -5), ("sends", "output", 0), ("leaves", "postrouting", 300)))
RBAC = "rbac.authorization.k8s.io"
LOCAL = {"externalTrafficPolicy": "Local"}


@dataclasses.dataclass
class Case:
    """`rule` is a namespace, a chain and a rule. `owner` announces the IP, and `other` is another node."""
    state: str
    words: list
    rule: str = ""
    has_client: bool = False
    spec: dict = dataclasses.field(default_factory=dict)
    subnet: str = "203.0.113."
    client: str = "client"


BGP, V6 = "198.18.0.", "2001:db8::"
POD_NETWORK = ("degraded", ["2 of 3 tested endpoints respond", "gets no reply from endpoint",
                            "node {owner} cannot connect to Pod web-{other} on {other}", "but node {other} can;"],
               "{other} passes tcp dport {port} drop")
CASES = {
    "healthy": Case("healthy", [", and answers"], has_client=True),
    "healthy-bgp": Case("healthy", [", and answers"], has_client=True, subnet=BGP),
    "direct-probes-blocked": Case("healthy", [", and answers"], "{owner} sends tcp dport {port} drop", True),
    "client-never-arrives": Case("untested", ["no client reached {ip}"], "client sends ip daddr {ip} drop", True),
    "gateway": Case("degraded", ["but not through the router 203.0.113.1"], "router passes ip daddr {ip} drop"),
    "requests-lost": Case("broken", ["their data is lost"], "router passes ip daddr {ip} tcp flags & (psh | fin) == psh drop", True),
    "only-clients-admitted": Case("untested", ["client connections succeeded"],
                                  "{owner} passes tcp dport {port} ip saddr != 198.18.1.2 drop", True, LOCAL),
    "client-in-ranges": Case("healthy", [", and answers"], "", True, {"loadBalancerSourceRanges": ["198.18.1.0/24"]}),
    "client-outside-ranges": Case("broken", ["from 198.18.1.2", "whether loadBalancerSourceRanges"], "", True,
                                  {"loadBalancerSourceRanges": ["198.51.100.0/24"]}),
    "pod-network": Case(*POD_NETWORK),
    "pod-network-v6": Case(*POD_NETWORK, subnet=V6, spec={"ipFamilies": ["IPv6"]}),
    "owner-drops-one-pod": Case("degraded", ["Node {owner} receives the packets", "No connection left {owner} for Pod web-{other}"],
                                "{owner} passes tcp dport {port} ip daddr {pod} drop"),
    "pod-refuses": Case("degraded", ["refused by Pod web-{other}", "node {other} cannot either"],
                        "pod-{other} arrives tcp dport {port} reject with tcp reset"),
    "owner-drops-all": Case("broken", ["Node {owner} receives the packets, but"], "{owner} arrives ip daddr {ip} drop"),
    "owner-drops-replies": Case("broken", ["The Pods reply, but node {owner}"], "{owner} leaves ip saddr {ip} drop"),
    "replies-filtered": Case("broken", ["source IP filters in the switch"], "lan passes ip saddr {ip} drop"),
    "next-hop": Case("degraded", ["Node {other} receives the packets, but"], "{other} arrives ip daddr {ip} drop", subnet=BGP),
    "router-drops": Case("broken", ["lost before they reach", "On the router"], "router passes ip daddr {ip} drop", True,
                         subnet=BGP, client="pod-oak"),  # a Pod still gets through
    "return-path": Case("broken", ["The replies leave node {owner}, but"], "router passes ip saddr {ip} drop", True),
    "mtu": Case("broken", ["Check the MTU"], "router passes ip saddr {ip} meta length > 1000 drop", True),
    "hung-application": Case("broken", ["requests get no response from Pod web-{owner}"], "", True, LOCAL),
    "syn-rate-limit": Case("healthy", [", and answers"],
                           "{owner} arrives ip daddr {ip} tcp flags syn limit rate over 60/second burst 20 packets drop", True),
    # If the node limits its ICMP errors just then, the verdict is that of a firewall that drops the packets.
    "firewall-rejects": Case("broken", ["the firewall of {owner}"], "{owner} passes tcp dport {port} reject with icmpx admin-prohibited"),
    "firewall-drops": Case("broken", ["it can connect to the Service itself"], "{owner} passes tcp dport {port} drop"),
    "proxy-without-rules": Case("broken", ["but not to the Service IP", "check that kube-proxy"],
                                "{owner} arrives ip daddr {ip} notrack; add chain inet t raw {{ type filter hook output priority -300; }}; "
                                "add rule inet t raw ip daddr {ip} notrack"),
}
# Each broken path again, with publishNotReadyAddresses and an unready Pod on the third node, which refuses its connections.
UNREADY = "-unready"
PLAIN = list(CASES)
CASES |= {name + UNREADY: dataclasses.replace(case, spec={**case.spec, "publishNotReadyAddresses": True})
          for name, case in CASES.items() if case.state in ("degraded", "broken")}


def facts(name):
    index = list(CASES).index(name)
    ip = f"{CASES[name].subnet}{200 + index}"
    owner = natural_owner(ip, NODES)
    other = next(n for n in NODES if n != owner)
    third = next(n for n in NODES if n not in (owner, other))
    return {"ip": ip, "port": 8000 + index, "owner": owner, "other": other, "third": third, "pod": PODS[4][other]}


def add_pods(net, plane):
    if plane.admin.find("ServiceAccount", "default", "default") is None:
        plane.admin.create({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "default", "namespace": "default"}})
    for name in NODES:
        namespaces(net, "pod-" + name)
        net.veth(name, "pod", "pod-" + name, "eth0")
        for ip, length, via in ((PODS[4][name], 24, routed.AT[name]), (PODS[6][name], 64, routed.AT6[name])):
            address(net, name, "pod", f"{ip[:-1]}1/{length}")
            address(net, "pod-" + name, "eth0", f"{ip}/{length}")
            net.run("pod-" + name, "ip", "route", "add", "default", "via", ip[:-1] + "1")
            for other in set(NODES) - {name}:
                net.run(other, "ip", "route", "add", ip, "via", via)
        pod = plane.admin.create({"apiVersion": "v1", "kind": "Pod",
                                  "metadata": {"name": "web-" + name, "namespace": "default", "labels": {"app": "web"}},
                                  "spec": {"nodeName": name, "containers": [{"name": "web", "image": "web"}]}})
        plane.admin.set_status(pod, {"phase": "Running", "podIP": PODS[4][name], "podIPs": [{"ip": PODS[f][name]} for f in PODS],
                                     "conditions": [{"type": "Ready", "status": "True"}]})


def serve(net, ns, port):
    with InNamespace(net._name(ns)):
        listener = socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True)

    def answer():
        with contextlib.suppress(OSError):
            while True:
                peer = listener.accept()[0]
                with contextlib.suppress(OSError), peer:
                    peer.settimeout(3)
                    peer.recv(100)
                    peer.sendall(bytes(1200))
    if port not in (facts("hung-application" + end)["port"] for end in ("", UNREADY)):
        threading.Thread(target=answer, daemon=True).start()
    return listener


class Lab:
    def __init__(self, net, plane, router, folder):
        self.net, self.plane, self.router, self.folder = net, plane, router, folder
        self.kubeconfig = plane.kubeconfig("admin")
        # There is no kubelet, so this runs the command in the namespace of the Pod's node.
        nodes = "".join(f'*speaker-{n}*) at="{shlex.join(net.command(n, binary()))}" node={n};; ' for n in NODES)
        (folder / "kubectl").write_text(f'#!/bin/sh\n[ -z "$VIEWER" ] || exit 1\necho "$*" >>{folder}/calls\ncase "$*" in {nodes}esac\n'
                                        'while [ "$1" != /steellb ]; do shift; done; shift\n'
                                        f'exec $at "$@" --control-socket={net.folder}/$node.sock\n')
        (folder / "kubectl").chmod(0o755)

    def explain(self, name, viewer="", ns="plane"):
        env = {**ENV, "KUBECONFIG": self.kubeconfig, "PATH": f"{self.folder}:{ENV['PATH']}", "VIEWER": viewer}
        done = subprocess.run(self.net.command(ns, binary(), "explain", f"default/{name}", "--cluster", "-ojson"), env=env,
                              timeout=2 * PATIENCE, capture_output=True, text=True, check=False)
        return {**json.loads(done.stdout), "status": done.returncode}

    def publish(self, name, ip, port, conditions=(), unused=(), **spec):
        family = 6 if ":" in ip else 4
        ports = [{"name": f"p{at}", "port": at, "targetPort": to} for at, to in ((80, port), *((n, n) for n in unused))]
        made = self.plane.admin.create(service(name, ports=ports, selector={"app": "web"}, **spec))
        slice_ = dict(endpoints(name, NODES), addressType=f"IPv{family}",
                      ports=[{"port": p["targetPort"], "protocol": "TCP", "name": p["name"]} for p in ports])
        for e in slice_["endpoints"]:
            e.update(addresses=[PODS[family][e["nodeName"]]], targetRef={"kind": "Pod", "name": "web-" + e["nodeName"]})
            e["conditions"].update(conditions)
            if name.endswith(UNREADY):
                e["conditions"]["serving"] = e["nodeName"] != facts(name)["third"]
        self.plane.admin.apply(slice_)
        self.plane.admin.set_status(made, {"loadBalancer": {"ingress": [{"ip": ip}]}})

    def answering(self):
        return {a["address"] for name in NODES for a in ask(f"{self.net.folder}/{name}.sock")["asking"] if a["answers"]}

    def request(self, ns, ip, stop):
        with InNamespace(self.net._name(ns)):
            while not stop.wait(0.1):
                with contextlib.suppress(OSError), socket.create_connection((ip, 80), 0.9) as s:
                    s.sendall(b"GET / HTTP/1.0\r\n\r\n")
                    s.shutdown(socket.SHUT_WR)
                    s.recv(2000)

    def play(self, name):
        case, stop = CASES[name], threading.Event()
        clients = [threading.Thread(target=self.request, args=(case.client, facts(name)["ip"], stop)) for _ in range(3 * case.has_client)]
        for client in clients:
            client.start()
        try:
            if name.endswith(UNREADY):
                self.net.run("pod-{third}".format(**facts(name)), "nft",
                             "add rule inet t arrives tcp dport {port} reject with tcp reset".format(**facts(name)))
            if case.rule:
                ns, rule = case.rule.format(**facts(name)).split(" ", 1)
                self.net.run(ns, "nft", f"add rule {'bridge' if ns == 'lan' else 'inet'} t {rule}")
            return self.explain(name)
        finally:
            stop.set()
            for client in clients:
                client.join()


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    reason = netns.missing(("ip", "nft")) or routed.Frr.missing()
    if reason:
        pytest.skip(reason)
    with routed.built() as (net, plane, router), Speakers(net, plane, NODES) as speakers, contextlib.ExitStack() as stack:
        made = Lab(net, plane, router, tmp_path_factory.mktemp("hops"))
        add_pods(net, plane)
        for ns in ("router", "client", *NODES, *("pod-" + name for name in NODES)):
            net.run(ns, "nft", f"table inet t {{ {HOOKS} }}")
        net.run("lan", "nft", "table bridge t { chain passes { type filter hook forward priority 0; }; }")
        for name in NODES:
            speakers.start(name, "--probe-interval=1s", "--port=9120", f"--control-socket={net.folder}/{name}.sock")
        for o in (pool("lan", "203.0.113.192/26", "2001:db8::200/120"), pool("bgp", "198.18.0.0/24"), pool("far", "198.18.77.0/24"),
                  l2_advertisement(ipAddressPools=["lan", "far"]),
                  {"apiVersion": "metallb.io/v1beta1", "kind": "BGPAdvertisement", "metadata": {"name": "bgp", "namespace": NAMESPACE},
                   "spec": {"ipAddressPools": ["bgp"]}},
                  {"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer", "metadata": {"name": "router", "namespace": NAMESPACE},
                   "spec": {"myASN": routed.MY_AS, "peerASN": routed.ROUTER_AS, "peerAddress": routed.ROUTER, "connectTime": "1s",
                            "holdTime": "3m"}}):
            plane.admin.apply(o)
        for name, case in CASES.items():
            for node in NODES:
                stack.enter_context(serve(net, "pod-" + node, facts(name)["port"]))
            made.publish(name, facts(name)["ip"], facts(name)["port"], **case.spec)
        until(lambda: len(made.answering()) == len(CASES), PATIENCE, "all Services respond", step=0.5)
        until(lambda: all(made.explain(name, "yes")["cause"] in ("accepted", "resolved") for name in CASES), PATIENCE, "the reports")
        yield made


def test_a_next_hop_that_the_router_never_picks_for_probes(lab):
    """Nobody runs `explain`. The router sends everything to oak, so only a probe of each next hop finds the broken one."""
    ip = facts("healthy-bgp")["ip"]
    lab.net.run("router", "ip", "route", "add", ip, "via", routed.AT["oak"])
    lab.net.run("fir", "nft", f"add rule inet t arrives ip daddr {ip} drop")
    try:
        until_event(lab.plane, "addressDegraded", "Node fir receives the packets", "healthy-bgp")
        until(lambda: lab.explain("healthy-bgp", "yes")["state"] == "degraded", PATIENCE, "a viewer sees it", step=0.5)
    finally:
        lab.net.run("fir", "nft", "flush chain inet t arrives")
        lab.net.run("router", "ip", "route", "del", ip, "via", routed.AT["oak"])
    until_event(lab.plane, "addressAnswers", ip, "healthy-bgp")


def test_hop_tests_do_not_keep_a_service_degraded(lab):
    """The loss ends, but a SYN rate limit remains that the first hop test exceeds."""
    name = "syn-rate-limit"
    ip, owner = facts(name)["ip"], facts(name)["owner"]
    syns = f"add rule inet t arrives ip daddr {ip} tcp flags syn"
    lab.net.run(owner, "nft", f"{syns} numgen inc mod 2 0 drop")
    try:
        until_event(lab.plane, "addressDegraded", ip, name)
        lab.net.run(owner, "nft", f"flush chain inet t arrives; {syns} limit rate over 12/second burst 5 packets drop")
        until_event(lab.plane, "addressAnswers", ip, name)
    finally:
        lab.net.run(owner, "nft", "flush chain inet t arrives")


@pytest.fixture(scope="module")
def verdicts(lab):
    with concurrent.futures.ThreadPoolExecutor(3) as threads:
        return dict(zip(CASES, threads.map(lab.play, CASES), strict=True))


@pytest.mark.parametrize("name", PLAIN)
def test_the_first_explain_names_the_hop(verdicts, name):
    case, said = CASES[name], verdicts[name]
    print(said["verdict"])
    assert (said["state"], said["status"]) == (case.state, int(case.state in ("degraded", "broken")))
    assert [w for w in case.words if w.format(**facts(name)) not in said["verdict"] + said["summary"]["evidence"]] == []
    assert len(said["summary"]["cause"].split()) <= 30 and bool(said["summary"]["next"]) == (case.state != "healthy")


@pytest.mark.parametrize("name", [name for name in PLAIN if name + UNREADY in CASES])
def test_an_unready_pod_hides_no_broken_hop(verdicts, name):
    plain, published = ((said["state"], said["status"], said["summary"]["code"]) for said in (verdicts[name], verdicts[name + UNREADY]))
    if name == "firewall-rejects":  # its code depends on the node's limit for ICMP errors
        plain, published = plain[:2], published[:2]
    assert published == plain, verdicts[name + UNREADY]["verdict"]


# IP, a rule of the router, arguments of `publish`, state, words
ALONE = {
    "alone": ("198.18.0.1", "", {}, "healthy", "and answers this machine"),
    "unused-port": ("203.0.113.251", "", {"unused": [443]}, "healthy", "Nothing accepts connections on port 443"),
    "starting": ("203.0.113.252", "", {"port": 9, "publishNotReadyAddresses": True, "conditions": {"serving": False}}, "untested",
                 "its Pods are starting"),
    "outside": ("198.18.77.1", "", {}, "broken", "is outside the nodes' subnet 203.0.113.0/24"),
    "filtered": ("198.18.0.2", "drop", {}, "broken", "is not reachable at 198.18.0.2"),
    "excluded": ("198.18.0.4", "", {"loadBalancerSourceRanges": ["198.51.100.0/24"]}, "untested", "IP 198.18.1.2 is not in loadBalancer"),
    "blocked": ("198.18.0.5", "ip saddr 198.18.1.2 drop", {}, "untested", "no announcing node saw a packet of this machine"),
    "docker": ("203.0.113.253", "", {}, "broken", "to its interface docker7, but it reaches node elm through eth0"),
    "one-way": ("198.18.0.3", "ip saddr 198.18.1.2 tcp flags & syn == 0 drop", {}, "broken", "the routing is asymmetric"),
}


@pytest.fixture(scope="module")
def client_with_kubectl(lab):
    lab.net.veth("client", "eth1", "plane", "client")
    lab.net.run("plane", "ip", "link", "set", "client", "master", "mgmt")
    address(lab.net, "client", "eth1", "192.0.2.50/24")


@pytest.mark.usefixtures("client_with_kubectl")
def test_the_machine_that_runs_explain_is_the_only_client(lab):
    lab.net.bridge("client", "docker7")
    lab.net.run("client", "ip", "route", "add", ALONE["docker"][0], "dev", "docker7")
    for name, (ip, rule, more, _, _) in ALONE.items():
        if rule:
            lab.net.run("router", "nft", f"add rule inet t passes ip daddr {ip} {rule}")
        lab.publish(name, ip, **{"port": facts("healthy")["port"], **more})
    until(lambda: all(lab.explain(name, "yes")["announced"] for name in ALONE), PATIENCE, "the announcements", step=0.5)
    with concurrent.futures.ThreadPoolExecutor(3) as threads:
        said = dict(zip(ALONE, threads.map(lambda name: lab.explain(name, ns="client"), ALONE), strict=True))
    for name, (_, _, _, state, words) in ALONE.items():
        assert (said[name]["state"], said[name]["status"]) == (state, state == "broken") and words in said[name]["verdict"], said[name]
    assert "and answers this machine (tested: " in said["alone"]["verdict"]
    quiet = ("docker", "alone", "unused-port", "starting", "excluded", "blocked", "one-way")
    assert [e["message"] for e in lab.plane.admin.list("Event") if e["type"] == "Warning" and e["involvedObject"]["name"] in quiet] == []
    assert [a for name in NODES for a in ask(f"{lab.net.folder}/{name}.sock")["asking"]
            if a["cause"] in ("silent", "refused", "degraded") and a["address"] in [ALONE[n][0] for n in quiet]] == []


@pytest.mark.usefixtures("client_with_kubectl")
def test_a_connection_outranks_the_declared_ports(lab):
    """The speakers cannot probe a Service with source ranges."""
    made = lab.plane.admin.create({"apiVersion": "v1", "kind": "Pod",
                                   "metadata": {"name": "declares", "namespace": "default", "labels": {"app": "declares"}},
                                   "spec": {"containers": [{"name": "web", "image": "web", "ports": [{"containerPort": 3000}]}]}})
    lab.plane.admin.set_status(made, {"conditions": [{"type": "Ready", "status": "True"}]})
    lab.publish("limited", "198.18.0.6", facts("healthy")["port"], loadBalancerSourceRanges=["198.18.1.0/24"])
    lab.plane.admin.patch("Service", "limited", {"spec": {"selector": {"app": "declares"}}}, "default")
    until(lambda: lab.explain("limited", "yes")["summary"]["code"] == "target-port", PATIENCE, "the doubt of a viewer", step=0.5)
    until(lambda: lab.explain("limited", ns="client")["state"] == "healthy", PATIENCE, "the connection counts")


def test_a_bridge_of_the_node_overlaps_the_subnet_of_the_client(lab):
    owner = facts("healthy")["owner"]
    lab.net.bridge(owner, "docker0")
    address(lab.net, owner, "docker0", "198.18.1.254/24")
    try:
        said = lab.play("healthy")
    finally:
        lab.net.run(owner, "ip", "link", "del", "docker0")
    assert said["status"] == 1 and "route to the client" in said["verdict"], said["verdict"]


def test_two_interfaces_in_one_subnet(lab):
    """Either interface may win the race of the ARP replies. Here, the second one always does."""
    ip, net = "203.0.113.199", lab.net
    owner = natural_owner(ip, NODES)
    lab.publish("two-links", ip, facts("healthy")["port"])
    until(lambda: lab.explain("two-links", "yes")["cause"] == "accepted", PATIENCE, "the first probe", step=0.5)
    net.veth(owner, "eth2", "lan", "second")
    try:
        net.run(owner, "sysctl", "-qw", "net.ipv4.conf.eth2.rp_filter=1")
        net.run("lan", "ip", "link", "set", "second", "master", "br0")
        net.run(owner, "ip", "address", "add", "203.0.113.99/24", "dev", "eth2", "metric", "200")
        net.run("lan", "nft", f"add rule bridge t passes iifname {owner} arp saddr ip {ip} drop")
        until(lambda: lab.explain("two-links", "yes")["summary"]["code"] == "probes-filtered", PATIENCE, "the background test", step=0.5)
        cause = lab.explain("two-links")["summary"]["cause"]
        assert "rp_filter" in cause and "firewall" in cause, cause
        net.run(owner, "sysctl", "-qw", "net.ipv4.conf.eth2.rp_filter=2")
        assert lab.explain("two-links")["cause"] == "accepted"
        net.run(owner, "nft", f"add rule inet t arrives ip daddr {ip} drop")
        assert "rp_filter" not in lab.explain("two-links")["verdict"]
    finally:
        net.run(owner, "ip", "link", "del", "eth2")


def test_only_ports_of_selected_pods_are_probed_directly(lab):
    """A hand-written EndpointSlice lists another host, and another port of a real Pod."""
    port = facts("healthy")["port"]
    for name, ip, listed in (("host", routed.CLIENT, port), ("port", PODS[4]["oak"], 22)):
        slice_ = dict(endpoints("healthy", ["oak"]), ports=[{"port": listed, "protocol": "TCP", "name": "p80"}])
        slice_["metadata"]["name"] = name
        slice_["endpoints"][0].update(addresses=[ip], targetRef={"kind": "Pod", "name": "web-oak"})
        lab.plane.admin.apply(slice_)
    (lab.folder / "calls").write_text("")
    lab.explain("healthy")
    calls = (lab.folder / "calls").read_text().splitlines()
    assert {word for call in calls if "--connect" in call for word in call.partition("--output=json")[2].split()} == {
        f"{ip}:{port}" for ip in PODS[4].values()}


def test_monitor_off_sends_nothing(lab):
    lab.plane.admin.patch("Service", "healthy", {"metadata": {"annotations": {"steellb.io/monitor": "off"}}}, "default")
    (lab.folder / "calls").write_text("")
    lab.explain("healthy")
    assert " probe " not in (lab.folder / "calls").read_text()


def test_a_router_that_refuses_ipv6(lab):
    """The changes reset all sessions. `explain` knows the cause when the first is back, but the metric of a node needs its own."""
    def unannounced():
        metrics = lab.net.run("elm", "curl", "-sfk", "--oauth2-bearer", lab.plane.token("scraper"), "https://127.0.0.1:9120/metrics")
        return [line for line in metrics.splitlines() if line.startswith("steellb_service_unannounced") and line.endswith(" 1")]

    lab.plane.admin.apply(pool("bgp", "198.18.0.0/24", "2001:db8:ff::/120"))
    for node in routed.AT.values():
        lab.router.configure(f"router bgp {routed.ROUTER_AS}", "address-family ipv6 unicast", f"no neighbor {node} activate")
    lab.plane.admin.patch("BGPPeer", "router", {"spec": {"dualStackAddressFamily": True}}, NAMESPACE)
    lab.publish("six", "2001:db8:ff::1", facts("healthy")["port"], ipFamilies=["IPv6"])
    until(lambda: "has not negotiated IPv6" in lab.explain("six", "yes")["verdict"], PATIENCE, "the cause", step=0.5)
    assert lab.explain("six", "yes")["status"] == 1
    scraper = {"kind": "ServiceAccount", "name": "scraper", "namespace": NAMESPACE}
    lab.plane.create_account("scraper")
    lab.plane.admin.apply({"apiVersion": RBAC + "/v1", "kind": "ClusterRoleBinding", "metadata": {"name": "scraper"}, "subjects": [scraper],
                           "roleRef": {"apiGroup": RBAC, "kind": "ClusterRole", "name": "system:monitoring"}})
    assert until(unannounced, PATIENCE, "the metric", step=0.5) == ['steellb_service_unannounced{service="default/six"} 1']


@pytest.mark.usefixtures("client_with_kubectl")
def test_a_dead_node_that_only_this_machine_meets(lab):
    """A router that hashes only addresses can send all probes to live nodes, and this machine to the dead one."""
    ip = facts("healthy-bgp")["ip"]
    lab.plane.admin.patch("EndpointSlice", endpoints("healthy-bgp", ())["metadata"]["name"],
                          {"endpoints": [{"addresses": [PODS[4]["oak"]], "nodeName": "oak"}]}, "default")
    for route in (f"route add {ip} via {routed.AT['oak']}", f"route add {ip} via {routed.AT['fir']} table 7",
                  f"rule add from {routed.CLIENT} to {ip} lookup 7"):
        lab.net.run("router", "ip", *route.split())
    routed.cut(lab.net, "fir")
    lab.net.run("plane", "ip", "link", "set", "fir", "nomaster")

    def names_the_route():
        said = lab.explain("healthy-bgp", ns="client")
        return said["status"] == 1 and said["summary"]["code"] == "stale-route" and "from this machine" in said["verdict"]
    until(names_the_route, PATIENCE, "the route of the dead node", step=1)
    direct = [step["text"] for step in lab.explain("client-in-ranges")["hops"] if step["link"] == "pod"]
    assert len(direct) == 1 and "have lost fir" in direct[0] and "cannot connect" not in direct[0], direct

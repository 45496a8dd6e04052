# SPDX-License-Identifier: Apache-2.0
"""A table of healthy and of broken set-ups, each with a Service of its own and in both families, beside real speakers. A healthy one
gets no Warning. For a broken one, the verdict of `explain` names the cause: for an administrator, and for a viewer without kubectl."""
import contextlib
import dataclasses
import ipaddress
import json
import os
import shlex
import shutil
import signal
import socket
import subprocess
import time

import pytest

from lab import netns
from lab.cluster import NAMESPACE, ControlPlane
from lab.folder import NODES, binary
from lab.netns import ENV, until
from lab.objects import endpoints, l2_advertisement, node, pool, service
from lab.plane import PLANE, build_lab
from lab.programs import PATIENCE
from lab.speakers import Speakers, natural_owner, until_event

pytestmark = pytest.mark.full

RBAC = "rbac.authorization.k8s.io"
TWO_PORTS = {"ports": [{"name": "a", "port": 80}, {"name": "b", "port": 81}]}
ISTIO = {"ports": [{"name": "status-port", "port": 15021}, {"name": "http2", "port": 80}, {"name": "https", "port": 81}]}
LOCAL = {"externalTrafficPolicy": "Local"}
UDP = {"ports": [{"port": 53, "protocol": "UDP"}]}
MONITOR_OFF = {"steellb.io/monitor": "off"}
# Pool: third byte of its IPv4 addresses, which are all in the nodes' network but those of "outside"; annotations.
POOLS = {"home": (1, {}), "hold": (2, {"steellb.io/in-use": "hold"}), "unwatched": (3, MONITOR_OFF), "hidden": (4, {}), "outside": (9, {})}
# In place of kube-proxy. A rule of a set-up comes before it.
PROXY = """table inet t {
    chain filter { type filter hook prerouting priority -300; }
    chain replies { type filter hook postrouting priority 300; }
    chain proxy { type nat hook prerouting priority -100; iifname eth0 tcp dport { 80, 81, 15021 } redirect to :8080; }
}"""
RESET = "filter {ip} daddr {address} tcp dport 80 reject with tcp reset"
DROP = "filter {ip} daddr {address} tcp dport 80 drop"


@dataclasses.dataclass
class SetUp:
    """`first` is done before the Service exists, and `then` after it has answered: a rule for all nodes, or a method of Lab."""
    verdict: str
    first: str = ""
    then: str = ""
    spec: dict = dataclasses.field(default_factory=dict)
    pool: str = "home"
    conditions: dict = dataclasses.field(default_factory=dict)
    has_unready_pod: bool = False


ON_THE_LINK = "but its ports were not tested"
ANSWERS, UNTOLD, NOT_ASKED = ", and answers", "so test it from a client", "; it was not tested"
HEALTHY = {
    "plain": SetUp(ANSWERS),
    "two-ports": SetUp(ANSWERS, spec=TWO_PORTS),
    "udp": SetUp(ON_THE_LINK, spec=UDP),
    "local": SetUp(ANSWERS, spec=LOCAL),
    "publish-not-ready": SetUp("its Pods are starting", RESET, spec={"publishNotReadyAddresses": True, "selector": {"app": "db"}},
                               conditions={"ready": True, "serving": False}),
    "source-ranges": SetUp(ON_THE_LINK, DROP, spec={"loadBalancerSourceRanges": ["203.0.113.0/24"]}),
    "policy-for-clients": SetUp(UNTOLD, DROP),
    "policy-on-one-port": SetUp(ANSWERS, "filter {ip} daddr {address} tcp dport 81 drop", spec=TWO_PORTS),
    "policy-that-rejects": SetUp(UNTOLD, "filter {ip} daddr {address} tcp dport 80 reject", spec=LOCAL),
    "unused-second-port": SetUp(ANSWERS, RESET.replace("80", "81"), spec=TWO_PORTS),
    "istio-with-unused-port": SetUp(ANSWERS, RESET, spec=ISTIO),
    "replies-in-a-tunnel": SetUp(UNTOLD, "replies {ip} saddr {address} drop"),
    "ipvs-with-strict-arp": SetUp(ANSWERS, "give_to_ipvs"),
    "service-opts-out": SetUp(NOT_ASKED, RESET, spec={"annotations": MONITOR_OFF}),
    "pool-opts-out": SetUp(NOT_ASKED, RESET, pool="unwatched"),
    "outside": SetUp("the test was inconclusive", pool="outside"),
    "outside-udp": SetUp("the test was inconclusive", spec=UDP, pool="outside"),
}
BROKEN = {
    "refused": SetUp("port 80 refuses connections", RESET),
    "refused-later": SetUp("port 80 refuses connections", then=RESET),
    "second-port-refused": SetUp("port 81 refuses connections", then=RESET.replace("80", "81"), spec=TWO_PORTS),
    "silent": SetUp("receives the packets, but does not forward them", then=DROP),
    "second-port-silent": SetUp("port 81 failed. Node", then=DROP.replace("80", "81"), spec=TWO_PORTS),
    "replies-lost": SetUp("port 80 failed. Node", then="replies {ip} saddr {address} drop"),
    "rejected": SetUp("is rejected by an ICMP error", "filter {ip} daddr {address} tcp dport 80 reject"),
    "rejected-later": SetUp("is rejected by an ICMP error", then="filter {ip} daddr {address} tcp dport 80 reject", spec=LOCAL),
    "istio-stops-listening": SetUp("port 81 refuses connections", RESET, then=RESET.replace("80", "81"), spec=ISTIO),
    "other-host": SetUp("but an unknown host", then="give_to_client"),
    "second-node": SetUp("remove the address from the interfaces of that node", then="give_to_node"),
    "probing-node": SetUp("remove the address from the interfaces of that node", then="give_to_prober"),
    "held": SetUp("is therefore not announced (see steellb.io/in-use)", "give_to_client", pool="hold"),
    "not-ready": SetUp("none of its 3 endpoints is ready or serving", conditions={"ready": False, "serving": False}),
    "no-advertisement": SetUp("no L2Advertisement", pool="hidden"),
    "filtered-by-the-switch": SetUp("no host answers for", "filter_at_switch"),
}
# An unready Pod with publishNotReadyAddresses explains none of these.
PUBLISHED = {"publishNotReadyAddresses": True, "selector": {"app": "db"}}
BROKEN |= {name + "-unready": dataclasses.replace(set_up, spec=set_up.spec | PUBLISHED, has_unready_pod=True)
           for name, set_up in BROKEN.items() if not set_up.conditions}
CASES = {f"{name}-v{family}": (set_up, family, 10 + i) for i, (name, set_up) in enumerate((HEALTHY | BROKEN).items())
         for family in ((4,) if set_up.has_unready_pod else (4, 6))}


def address_of(name):
    set_up, family, host = CASES[name]
    third = POOLS[set_up.pool][0]
    return f"198.18.{third}.{host}" if family == 4 else f"2001:db8:{'9:' if set_up.pool == 'outside' else ''}:{third}:{host}"


class Lab:
    def __init__(self, net, plane, speakers, folder):
        self.net, self.plane, self.speakers = net, plane, speakers
        self.paths = {"admin": folder / "admin", "viewer": folder / "viewer"}
        for path in self.paths.values():
            path.mkdir()
            (path / "ip").symlink_to(shutil.which("ip", path=ENV["PATH"]))
        # There is no kubelet: this runs the command in the namespace of the Pod's node. Like a build before 0.2.0, it lacks
        # --hops, so the hop tests here are those of the background. test_hops.py has the requested ones.
        nodes = "*--hops*) exit 2;; " + "".join(f'*speaker-{n}*) at="{shlex.join(net.command(n, binary()))}";; ' for n in NODES)
        kubectl = self.paths["admin"] / "kubectl"
        kubectl.write_text(f'#!/bin/sh\ncase "$*" in {nodes}esac\nwhile [ "$1" != /steellb ]; do shift; done; shift\nexec $at "$@"\n')
        kubectl.chmod(0o755)

    def ask(self, who, *words):
        env = {**ENV, "KUBECONFIG": self.plane.kubeconfig(who), "PATH": str(self.paths[who])}
        return subprocess.run(self.net.command("plane", binary(), *words, "--cluster"), env=env, timeout=PATIENCE, capture_output=True,
                              text=True, check=False)

    def until_verdict(self, who, name, verdict):
        """Waits for words in the verdict or in its evidence. Returns the JSON output, with the exit status and the texts of all steps."""
        last = {}

        def is_given():
            done = self.ask(who, "explain", f"default/{name}", "-ojson")
            last.update(json.loads(done.stdout), status=done.returncode)
            return verdict in last["verdict"] + last["summary"]["evidence"]
        try:
            until(is_given, PATIENCE, verdict, step=0.5)
        except AssertionError:
            raise AssertionError(f"{verdict!r} is not in {last}") from None
        return {**last, "steps": "\n".join(hop["text"] for hop in last["hops"])}

    def give(self, ns, address):
        self.net.run(ns, "ip", "addr", "add", address, "dev", "eth0", *(["nodad"] if ":" in address else ["noprefixroute"]))

    def give_to_client(self, address):
        self.give("client", address)

    def prober_of(self, address):
        return next(n for n, report in self.reports().items() if any(f["address"] == address for f in report["findings"]))

    def give_to_node(self, address):
        self.give(next(n for n in NODES if n not in (self.prober_of(address), natural_owner(address, NODES))), address)

    def give_to_prober(self, address):
        self.give(self.prober_of(address), address)

    def give_to_ipvs(self, address):
        for name in NODES:
            self.net.run(name, "sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=1")
            self.net.run(name, "ip", "addr", "add", address, "dev", "lo")

    def filter_at_switch(self, address):
        match = f"arp saddr ip {address}"
        if ":" in address:  # the target of a Neighbor Advertisement
            match = f"icmpv6 type nd-neighbor-advert @th,64,128 {int(ipaddress.ip_address(address)):#x}"
        for name in NODES:
            self.net.run("lan", "nft", f"table netdev t {{ chain {name} {{ type filter hook ingress device {name} priority 0; "
                                            f"{match} drop; }}; }}")

    def do(self, what, name):
        if " " in what:
            rule = what.format(ip="ip" if CASES[name][1] == 4 else "ip6", address=address_of(name))
            for ns in NODES:
                self.net.run(ns, "nft", "add rule inet t " + rule)
        elif what:
            getattr(self, what)(address_of(name))

    def reports(self):
        return {state["metadata"]["labels"]["metallb.io/node-name"]: json.loads(c["message"])
                for state in self.plane.admin.list("ConfigurationState", NAMESPACE)
                for c in state.get("status", {}).get("conditions", []) if c["type"] == "steellb.io/Report"}

    def configure(self):
        admin = self.plane.admin
        self.plane.create_account("viewer")
        admin.create({"apiVersion": RBAC + "/v1", "kind": "ClusterRoleBinding", "metadata": {"name": "viewer"},
                      "roleRef": {"apiGroup": RBAC, "kind": "ClusterRole", "name": "steellb-viewer"},
                      "subjects": [{"kind": "ServiceAccount", "name": "viewer", "namespace": NAMESPACE}]})
        for name, (third, annotations) in POOLS.items():
            made = pool(name, f"198.18.{third}.0/24", f"2001:db8:{'9:' if name == 'outside' else ''}:{third}:0/120")
            made["metadata"]["annotations"] = annotations
            admin.create(made)
        admin.create(l2_advertisement(ipAddressPools=[name for name in POOLS if name != "hidden"]))
        for i, name in enumerate(NODES):
            admin.create(node(name))
            self.net.run(name, "ip", "addr", "add", f"198.18.0.{101 + i}/21", "dev", "eth0")
            self.net.run(name, "ip", "addr", "add", f"2001:db8::{101 + i}/64", "dev", "eth0", "nodad")
            self.net.run(name, "sysctl", "-qw", "net.ipv4.icmp_ratelimit=0", "net.ipv6.icmp.ratelimit=0")
            self.net.run(name, "nft", PROXY.replace("\n", ";").replace("{;", "{"))
        self.net.run("client", "ip", "addr", "add", "198.18.0.200/21", "dev", "eth0")

    def publish(self, name):
        set_up, family, _ = CASES[name]
        self.do(set_up.first, name)
        spec = {"ipFamilies": [f"IPv{family}"], **set_up.spec}
        if family == 6 and "loadBalancerSourceRanges" in spec:
            spec["loadBalancerSourceRanges"] = ["2001:db8:7::/48"]
        made = self.plane.admin.create(service(name, **spec))
        pods = endpoints(name, NODES, **set_up.conditions)
        if set_up.has_unready_pod:
            pods["endpoints"][0]["conditions"]["serving"] = False
        self.plane.admin.create(pods)
        self.plane.admin.set_status(made, {"loadBalancer": {"ingress": [{"ip": address_of(name)}]}})


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    reason = netns.missing(("ip", "nft"))
    if reason:
        pytest.skip(reason)
    with netns.Net() as net, contextlib.ExitStack() as stack:
        build_lab(net, NODES)
        plane = stack.enter_context(ControlPlane(net=net, ns="plane", address=PLANE))
        speakers = stack.enter_context(Speakers(net, plane, NODES))
        plane.install()
        made = Lab(net, plane, speakers, tmp_path_factory.mktemp("diagnosis"))
        made.configure()
        for name in NODES:
            listener = stack.enter_context(net.socket(name, "eth0", socket.AF_INET6, socket.SOCK_STREAM))
            listener.bind(("::", 8080))
            listener.listen()
            speakers.start(name, "--probe-interval=1s")
        until(lambda: "all speakers see each other" in made.ask("viewer", "status").stdout, PATIENCE, "the speakers have met")
        time.sleep(3)  # addresses that a speaker finds at its start are not new, and so not held
        for name in CASES:
            made.publish(name)
        for name, (set_up, _, _) in CASES.items():
            if set_up.then:
                made.until_verdict("viewer", name, ANSWERS)
                made.do(set_up.then, name)
        yield made


def cases_of(table):
    return [name for name in CASES if name[:-3] in table]


@pytest.mark.parametrize("name", cases_of(BROKEN))
def test_broken(lab, name):
    for who in ("viewer", "admin"):
        answer = lab.until_verdict(who, name, CASES[name][0].verdict)
        assert answer["status"] == 1 and answer["summary"]["cause"] and answer["summary"]["next"], answer
        assert len(answer["summary"]["cause"].split()) <= 30

    def status_agrees():
        """A hop test can add to the verdict between the two commands, but `status` must always report the Service."""
        verdict = lab.until_verdict("viewer", name, CASES[name][0].verdict)["verdict"]
        problems = json.loads(lab.ask("viewer", "status", "-o", "json").stdout)["problems"]
        assert any(problem.startswith((f"default/{name} ", f"default/{name}:")) for problem in problems), problems
        return verdict in problems
    assert status_agrees() or status_agrees()
    if CASES[name][0].has_unready_pod:
        def warnings(of):
            return {e["reason"] for e in lab.plane.admin.list("Event") if e["type"] == "Warning" and e["involvedObject"]["name"] == of}
        until(lambda: warnings(name) == warnings(name.replace("-unready", "")), PATIENCE, "the same Events", step=0.5)


@pytest.mark.parametrize("name", cases_of(HEALTHY))
def test_healthy(lab, name):
    """After the broken ones, so that a false alarm has had its time."""
    for who in ("viewer", "admin"):
        answer = lab.until_verdict(who, name, CASES[name][0].verdict)
        assert answer["status"] == 0, answer
    assert [e["message"] for e in lab.plane.admin.list("Event") if e["type"] == "Warning" and
            (e["involvedObject"]["name"] == name or e["reason"] == "doesNotFitNodes")] == []


def test_a_healthy_service_is_short(lab):
    address = address_of("plain-v4")
    lines = lab.ask("viewer", "explain", address).stdout.splitlines()
    assert lines[0].endswith(f"{ANSWERS} (tested: {address} on 80/TCP).")
    assert len(lines) == 2 and "did not run, because `kubectl exec` failed" in lines[1]
    steps = lab.ask("viewer", "explain", address, "-v").stdout
    assert "3 of 3 endpoints are ready" in steps and " every 1 s, unchanged for " in steps
    assert f"{address} port 80 answers in " in lab.ask("admin", "explain", "default/plain-v4", "-v").stdout


def test_a_viewer_gets_the_history(lab):
    name = list(CASES)[-1]
    assert f"-> {natural_owner(address_of(name), NODES)}" in lab.ask("viewer", "explain", f"default/{name}", "--history").stdout


def test_nothing_is_written_at_rest(lab):
    def versions():
        return [state["metadata"]["resourceVersion"] for state in lab.plane.admin.list("ConfigurationState", NAMESPACE)]

    def rests():
        before = versions()
        time.sleep(8)  # each address is probed meanwhile
        return versions() == before
    until(rests, PATIENCE, "the reports rest")


def test_an_administrator_sees_another_host_at_once(lab):
    """Before the speakers have probed the address three times."""
    address = address_of("two-ports-v4")
    lab.give_to_client(address)
    try:
        first = lab.ask("admin", "explain", address).stdout.splitlines()[1]
        assert f"is announced by {natural_owner(address, NODES)}, but an unknown host ({lab.net.mac('client', 'eth0')})" in first
    finally:
        lab.net.run("client", "ip", "addr", "del", address + "/32", "dev", "eth0")


def test_a_router_with_proxy_arp(lab):
    """It answers each request at once, beside the node."""
    lab.net.add_ns("router")
    lab.net.veth("router", "eth0", "lan", "router")
    lab.net.run("lan", "ip", "link", "set", "router", "master", "br0")
    lab.net.run("router", "ip", "addr", "add", "198.18.0.201/21", "dev", "eth0")
    lab.net.run("router", "sysctl", "-qw", "net.ipv4.ip_forward=1", "net.ipv4.neigh.eth0.proxy_delay=0",
                "net.ipv4.conf.eth0.proxy_arp_pvlan=1")
    try:
        until(lambda: any(lab.net.mac("router", "eth0") in r.get("proxyArp", ()) for r in lab.reports().values()), PATIENCE, "it is known")
        for who in ("viewer", "admin"):
            assert lab.ask(who, "explain", "default/udp-v4").stdout.partition("\n")[0].endswith(ON_THE_LINK + ".")
    finally:
        lab.net.run("lan", "ip", "link", "set", "router", "nomaster")


def test_after_a_failover(lab):
    """The report of the node shows that its link is down. The node that has taken over cannot probe its own address."""
    owner = natural_owner(address_of("plain-v4"), NODES)
    lab.net.run("lan", "ip", "link", "set", owner, "down")
    try:
        second = natural_owner(address_of("plain-v4"), [n for n in NODES if n != owner])
        answer = lab.until_verdict("viewer", "plain-v4", f"by {second} on Layer 2, and answers")
        assert f"{owner} may not announce by Layer 2 (link-down)" in answer["steps"]
        assert f"{owner} has no carrier towards 198.18.0.0/21, 2001:db8::/64, " in lab.ask("viewer", "status").stdout
        assert lab.until_verdict("admin", "plain-v4", ", and answers")["status"] == 0
    finally:
        lab.net.run("lan", "ip", "link", "set", owner, "up")
    lab.until_verdict("viewer", "plain-v4", f"by {owner} on Layer 2, and answers")


def test_a_node_that_has_stopped(lab):
    """Its reports are still there, and at first its Pod is still ready."""
    def set_ready(status):
        pod = lab.plane.admin.get("Pod", "speaker-fir", NAMESPACE)
        lab.plane.admin.set_status(pod, {**pod["status"], "conditions": [{"type": "Ready", "status": status}]})
    made = lab.plane.admin.create(service("only-on-fir", **LOCAL))
    lab.plane.admin.create(endpoints("only-on-fir", ["fir"]))
    lab.plane.admin.set_status(made, {"loadBalancer": {"ingress": [{"ip": "198.18.1.251"}]}})
    lab.until_verdict("viewer", "only-on-fir", ANSWERS)
    os.kill(lab.speakers.programs["fir"].process.pid, signal.SIGSTOP)
    try:
        answer = lab.until_verdict("viewer", "only-on-fir", "by no reachable node: the other speakers have lost fir")
        assert answer["status"] == 1 and "but the other speakers have lost it" in answer["steps"]
        status = lab.ask("viewer", "status").stdout.splitlines()
        assert status.index("Cause: " + answer["summary"]["cause"]) < status.index("  " + answer["summary"]["state"][:-1])
        for words in "a Pod runs on node fir, which has no live speaker", "the port of gossip":
            until_event(lab.plane, "notAnnounced", words, "only-on-fir")
        set_ready("False")
        assert lab.ask("viewer", "explain", "default/only-on-fir").returncode == 1
    finally:
        set_ready("True")
        os.kill(lab.speakers.programs["fir"].process.pid, signal.SIGCONT)
    lab.until_verdict("viewer", "only-on-fir", ANSWERS)


def test_a_node_that_is_kept_out(lab):
    """Each failure doubles the time, so it soon lasts longer than a report and a question take."""
    fir = lab.speakers.programs["fir"].process.pid

    def is_kept_out():
        # The kernel must be silent too, because a stalled speaker alone is not a node failure.
        lab.net.run("fir", "nft", "table inet silent { chain i { type filter hook input priority 0; "
                                  "meta l4proto { udp, icmp } drop; tcp flags & (syn | ack) == syn drop; }; }")
        os.kill(fir, signal.SIGSTOP)
        try:
            until(lambda: "have lost fir" in lab.ask("viewer", "status").stdout, PATIENCE, "fir is lost")
            time.sleep(2)  # a shorter silence counts as a stall
        finally:
            lab.net.run("fir", "nft", "delete table inet silent")
            os.kill(fir, signal.SIGCONT)
        return any("fir is back after a failure, and is kept out" in lab.ask("viewer", "status").stdout or time.sleep(0.5)
                   for _ in range(8))
    until(is_kept_out, PATIENCE, "status says that fir is kept out")
    until(lambda: "kept out" not in lab.ask("viewer", "status").stdout, PATIENCE, "it is back", step=1)


def test_a_closed_gossip_port(lab):
    lab.net.run("oak", "nft", "table inet closed { chain i { type filter hook input priority 0; "
                              "meta l4proto { tcp, udp } th dport 7946 drop; meta l4proto { tcp, udp } th sport 7946 drop; }; }")
    until(lambda: "Gossip fails from" in lab.ask("viewer", "status").stdout, PATIENCE, "status names the gossip", step=1)
    name = next(n for n in ("plain-v4", "two-ports-v4", "udp-v4", "local-v4") if natural_owner(address_of(n), NODES) != "oak")
    lab.speakers.programs["oak"].until_log("answeredElsewhere", address_of(name))
    lab.until_verdict("viewer", name, ", and answers")
    assert lab.ask("admin", "explain", f"default/{name}").returncode == 0


def test_a_node_that_is_cut_off_raises_no_alarm(lab):
    """Oak is still alone. It cannot serve this Service, and does not see the node that does."""
    def told():
        return [e for e in lab.plane.admin.list("Event", "default") if e["involvedObject"]["name"] == "elsewhere"
                and e["reason"] == "notAnnounced"]
    made = lab.plane.admin.create(service("elsewhere", **LOCAL))
    lab.plane.admin.create(endpoints("elsewhere", ["elm"]))
    lab.plane.admin.set_status(made, {"loadBalancer": {"ingress": [{"ip": "198.18.1.250"}]}})
    [event] = until(told, PATIENCE, "an Event from oak")
    assert event["type"] == "Normal" and event["message"].startswith('as seen by node "oak", which has lost the other speakers')

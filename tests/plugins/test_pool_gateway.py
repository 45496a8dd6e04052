# SPDX-License-Identifier: Apache-2.0
"""steellb.io/gateway with flannel, kube-proxy and the chart's default values. The tests share a cluster, and the last one ends a node.

    far --- firewall --- dmz: eth1 of the nodes, with the pool
                     --- lan: eth0 of the nodes, with flannel and the default route
"""
import concurrent.futures
import contextlib
import json
import socket
import time

import pytest

from lab import helm, lan, programs
from lab.folder import NODES
from lab.metallb_installed import until_rolled_out
from lab.netns import InNamespace, until
from lab.objects import NAMESPACE, l2_advertisement, pool
from lab.plugin_labs import FlannelLab
from lab.programs import PATIENCE
from lab.second_link import annotated
from served import ANSWER_S, ROUTER, Served, Service, request, workload

GATEWAYS = "203.0.113.1", "2001:db8:d::1"
EXCLUDED = "node.kubernetes.io/exclude-from-external-load-balancers"
PAUSE_S = 30  # the longest that an open connection may wait for its answer
# Like a firewall with zones, it accepts a reply only from the link to which it sent the request.
FIREWALL = """table inet firewall {
    counter astray {}
    chain forward {
        type filter hook forward priority 0; policy drop
        iifname far oifname dmz ct state new,established accept
        iifname dmz oifname far ct state established,related accept
        iifname lan oifname far counter name astray
    }
}"""


class DmzService(Service):
    @property
    def addresses(self):
        return [f"203.0.113.24{self.number}", f"2001:db8:d::24{self.number}"]


HOME, ENTRY, SPARE = NODES
# With these numbers, the election prefers ENTRY to SPARE.
CLUSTER, LOCAL = BOTH = DmzService("layer2", "Cluster", "single", 3), DmzService("layer2", "Local", "everywhere", 6)


class Dmz(Served):
    def __init__(self, lab):
        """The only Pod of CLUSTER is on HOME."""
        self.lab, self.net, self.admin = lab, lab.net, lab.plane.admin
        self._build_network()
        lab.plane.create_namespace(NAMESPACE, {"pod-security.kubernetes.io/enforce": "privileged"})
        lab.run("plane", "helm", "install", "metallb", helm.OURS, "--namespace", NAMESPACE)
        self.admin.apply(workload("DaemonSet", "everywhere", []))
        self.place_single(HOME)
        self.until_updated("daemonset/everywhere")
        until_rolled_out(lab, "metallb-")
        for obj in pool("dmz", "203.0.113.240/29", "2001:db8:d::240/125"), l2_advertisement(), *(s.manifest() for s in BOTH):
            until(lambda: self._is_taken(obj), PATIENCE, f"the webhooks take {obj['kind']}", 0.5)

    def _build_network(self):
        net = self.net
        lan.namespaces(net, "firewall", "dmz", "far")
        lan.forward(net, "firewall")
        for link, addresses in ("lan", ROUTER), ("dmz", GATEWAYS), ("far", ("198.51.100.1", "2001:db8:f::1")):
            net.veth("firewall", link, link, "firewall")
            lan.address(net, "firewall", link, addresses[0] + "/24", addresses[1] + "/64")
        net.run("lan", "ip", "link", "set", "firewall", "master", "br0")
        net.run("firewall", "nft", FIREWALL)
        net.run("firewall", "sysctl", "-qw", "net.netfilter.nf_conntrack_tcp_loose=0")
        lan.address(net, "far", "firewall", "198.51.100.2/24", "2001:db8:f::2/64")
        for gateway in "198.51.100.1", "2001:db8:f::1":
            net.run("far", "ip", "route", "add", "default", "via", gateway)
        for i, name in enumerate(NODES, 11):
            net.veth(name, "eth1", "dmz", name)
            lan.address(net, name, "eth1", f"203.0.113.{i}/24", f"2001:db8:d::{i}/64")
            for gateway in ROUTER:
                net.run(name, "ip", "route", "replace", "default", "via", gateway)
        net.bridge("dmz", "br0", "firewall", *NODES)

    def connect(self, _service, address, port=80):
        with InNamespace(self.net._name("far")):
            return socket.create_connection((address, port), ANSWER_S)

    def astray(self):
        """The number of packets for the client that took the default route."""
        listed = json.loads(self.net.run("firewall", "nft", "--json", "list", "counter", "inet", "firewall", "astray"))
        return listed["nftables"][-1]["counter"]["packets"]

    def annotate(self, value):
        made = annotated(l2_advertisement(), gateway=value) if value else l2_advertisement()
        self.admin.apply(made)
        for node in NODES:
            until(lambda: self.net.run(node, "nft", "list", "tables").count("steellb_return") == (2 if value else 0), PATIENCE,
                  f"the tables of {node}", 0.5)

    def enter_at(self, node):
        """SPARE remains eligible beside ENTRY."""
        allowed = (ENTRY, SPARE) if node == ENTRY else (node,)
        for name in (*allowed, *(other for other in NODES if other not in allowed)):
            self.admin.patch("Node", name, {"metadata": {"labels": {EXCLUDED: None if name in allowed else ""}}})
        until(lambda: all(self.owners(s) == {node} for s in BOTH), PATIENCE, f"{node} announces the IPs", 0.5)

    def until_settled(self):
        for s in BOTH:
            for address in s.addresses:
                until(lambda: self.fetch(s, address), PATIENCE, f"{s.name} answers at {address}", 0.2)

    def open_batches(self, stack, count):
        """Each batch has a connection for each policy and family. All enter at ENTRY, and have their Pod on HOME. With the policy Local,
        that takes a move of the IP."""
        self.annotate(",".join(GATEWAYS))
        self.until_forwarding(None)
        columns = []
        for s, node in (LOCAL, HOME), (CLUSTER, ENTRY):
            self.enter_at(node)
            self.until_settled()
            columns += [[stack.enter_context(self.connect(s, address)) for _ in range(count)] for address in s.addresses]
        return list(zip(*columns, strict=True))

    def check(self, *batches):
        nodes = self.pods("single") | self.pods("everywhere")
        for batch in batches:
            for connection in batch:
                connection.settimeout(PAUSE_S)
                address = connection.getpeername()[0]
                assert nodes.get(request(connection)) == HOME, address


@pytest.fixture(scope="module", name="dmz")
def dmz_fixture():
    if reason := FlannelLab.missing():
        pytest.skip(reason)
    programs.folder_or_skip(FlannelLab.module)
    with FlannelLab("iptables", {}) as lab:
        yield Dmz(lab)


@pytest.fixture(name="stack")
def stack_fixture():
    with contextlib.ExitStack() as stack:
        yield stack


def test_without_the_annotation_the_firewall_drops_the_replies(dmz):
    dmz.annotate(None)
    dmz.enter_at(ENTRY)
    for s in BOTH:
        for address in s.addresses:
            def is_dropped():
                before = dmz.astray()
                assert dmz.fetch(s, address) is None
                return dmz.astray() > before
            until(is_dropped, PATIENCE, f"a reply from {address} takes the default route")


def test_pods_on_another_node_answer(dmz, stack):
    dmz.check(*dmz.open_batches(stack, 10))


def test_connections_survive_a_restart_of_the_speakers(dmz, stack):
    """A connection carries one request, so a batch is used each second."""
    batches = dmz.open_batches(stack, 70)
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        restart = thread.submit(dmz.restart_speakers)
        while len(batches) > 10 and not concurrent.futures.wait([restart], 1).done:
            dmz.check(batches.pop())
        restart.result()
    dmz.check(*batches)


def test_connections_survive_a_power_loss_of_the_entry_node(dmz, stack):
    batches = dmz.open_batches(stack, 20)
    time.sleep(3)  # a younger connection may end
    dmz.net.run("dmz", "ip", "link", "set", ENTRY, "nomaster")  # the speaker would report a lost carrier through eth0
    dmz.lab.power_off(ENTRY)
    dmz.check(*batches)
    dmz.until_settled()

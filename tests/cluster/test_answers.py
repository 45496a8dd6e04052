# SPDX-License-Identifier: Apache-2.0
"""Speakers probe the addresses through real kube-proxies, and for BGP through a real router. Events on the Service
name the part that fails."""
import contextlib
import json
import os

import pytest

from lab import netns, routed
from lab.cluster import NAMESPACE
from lab.folder import NODES, ask, binary
from lab.netns import until
from lab.objects import endpoints, l2_advertisement, pool, service
from lab.programs import PATIENCE
from lab.routed import ENDPOINTS, MY_AS, PORT, ROUTER, ROUTER_AS
from lab.speakers import Speakers

pytestmark = pytest.mark.full

# In the network of the nodes, and behind the router.
ADDRESSES = {"layer2": ("203.0.113.200", "2001:db8::c8"), "bgp": ("198.18.0.10", "2001:db8:1::10")}
DROP = "table inet lost { chain c { type filter hook postrouting priority 0; tcp sport %d tcp flags syn,ack / syn,ack drop;};}" % PORT


@pytest.fixture(scope="module", params=["nftables", "iptables"])
def cluster(request):
    """The control plane and the network, with kube-proxies in that mode, and speakers that probe every second."""
    reason = netns.missing(("ip", "nft", "iptables")) or routed.Frr.missing()
    if reason:
        pytest.skip(reason)
    with routed.built(request.param) as (net, plane, router), Speakers(net, plane, NODES) as speakers:
        for name in NODES:
            speakers.start(name, "--probe-interval=1s", f"--control-socket={net.folder}/{name}.sock")
        yield net, plane, router


def advertise(plane, protocol):
    v4, v6 = ADDRESSES[protocol]
    plane.admin.apply(pool(protocol, v4 + "/32", v6 + "/128"))
    if protocol == "layer2":
        plane.admin.apply(l2_advertisement(protocol, ipAddressPools=[protocol]))
        return
    plane.admin.apply({"apiVersion": "metallb.io/v1beta1", "kind": "BGPAdvertisement", "spec": {"ipAddressPools": [protocol]},
                       "metadata": {"name": protocol, "namespace": NAMESPACE}})
    plane.admin.apply({"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer", "metadata": {"name": "router", "namespace": NAMESPACE},
                       "spec": {"myASN": MY_AS, "peerASN": ROUTER_AS, "peerAddress": ROUTER, "connectTime": "1s"}})


def publish(plane, name, address):
    made = plane.admin.create(service(name))
    slice_ = dict(endpoints(name, NODES), ports=[{"port": PORT, "protocol": "TCP", "name": ""}])
    for endpoint in slice_["endpoints"]:
        endpoint["addresses"] = [ENDPOINTS[endpoint["nodeName"]]]
    plane.admin.apply(slice_)
    plane.admin.set_status(made, {"loadBalancer": {"ingress": [{"ip": address}]}})


def until_event(plane, name, reason, *words):
    def found():
        return any(e["reason"] == reason and e["involvedObject"]["name"] == name and all(w in e["message"] for w in words)
                   for e in plane.admin.list("Event", "default"))
    until(found, PATIENCE, f"an Event {reason} of {name} with {words}")


def asked(net, address):
    """The speakers' probe results for the address."""
    until(lambda: all(os.path.exists(f"{net.folder}/{name}.sock") for name in NODES), PATIENCE, "the speakers have started")
    return [a for name in NODES for a in ask(f"{net.folder}/{name}.sock")["asking"] if a["address"] == address]


@contextlib.contextmanager
def lost_replies(net):
    """Drops the nodes' outgoing SYN-ACKs."""
    for name in NODES:
        net.run(name, "nft", DROP)
    try:
        yield
    finally:
        for name in NODES:
            net.run(name, "nft", "delete", "table", "inet", "lost")


@contextlib.contextmanager
def proxies_without_rules(net, plane):
    """Stops the kube-proxies and flushes their rules for the duration of the block."""
    for name in NODES:
        plane.proxies[name].stop()
        net.run(name, "nft", "flush", "ruleset")
    try:
        yield
    finally:
        for name in NODES:
            plane.proxies[name].start()


@pytest.mark.parametrize("protocol", ADDRESSES)
def test_lost_and_found(cluster, protocol):
    net, plane, _ = cluster
    address = ADDRESSES[protocol][0]
    advertise(plane, protocol)
    publish(plane, protocol, address)
    until(lambda: any(a["answers"] for a in asked(net, address)), PATIENCE, f"{address} answers")
    with lost_replies(net):
        until_event(plane, protocol, "addressSilent", f"answers for {address}, but port {PORT} does not" if protocol == "layer2"
                    else f"{address} port {PORT} ")  # a hop test or the third probe comes first
        until(lambda: f"default/{protocol} does not answer.\nCause: " in status(net, plane), PATIENCE, "status says so")
    until_event(plane, protocol, "addressAnswers", f"{address} port {PORT} answers in")
    until(lambda: "does not answer" not in status(net, plane), PATIENCE, "status has nothing to say")


def test_no_rules(cluster):
    """Uses the Service that the preceding tests created."""
    net, plane, _ = cluster
    address = ADDRESSES["layer2"][0]
    with proxies_without_rules(net, plane):
        until(lambda: [a["answers"] for a in asked(net, address)] == [False], PATIENCE, f"{address} does not answer")
    until(lambda: any(a["answers"] for a in asked(net, address)), PATIENCE, f"{address} answers again")


def test_a_node_without_rules_loses_an_address_that_asks_for_it(cluster):
    """Uses the Service that the preceding tests created."""
    net, plane, _ = cluster
    address = ADDRESSES["layer2"][0]
    [owner] = [s["status"]["node"] for s in plane.admin.list("ServiceL2Status", NAMESPACE)]
    cause = f"node {owner} does not accept connections to {address} port {PORT}, though another node does"
    plane.admin.patch("Service", "layer2", {"metadata": {"annotations": {"steellb.io/monitor": "move"}}}, "default")
    plane.proxies[owner].stop()
    try:
        net.run(owner, "nft", "flush", "ruleset")
        until(lambda: cause.removeprefix("node") in status(net, plane), PATIENCE, "status names the node", step=1)
        until_event(plane, "layer2", "addressMoved", cause)
        until(lambda: ", and answers (tested: " in explain(net, plane, "layer2"), PATIENCE, "explain knows the new node")
        assert f"by {owner} " not in explain(net, plane, "layer2")
    finally:
        plane.proxies[owner].start()
        plane.admin.patch("Service", "layer2", {"metadata": {"annotations": {"steellb.io/monitor": None}}}, "default")
    until(lambda: cause.removeprefix("node") not in status(net, plane), PATIENCE, "it ends with the annotation", step=1)


def status(net, plane):
    return net.run("plane", binary(), "status", "--cluster", "--kubeconfig", plane.kubeconfig("admin"), check=False)


def explain(net, plane, name):
    said = net.run("plane", binary(), "explain", name, "-ojson", "--kubeconfig", plane.kubeconfig("admin"), check=False)
    return json.loads(said)["verdict"]


def test_sessions_that_are_down(cluster):
    """The speakers report the routes all the same."""
    net, plane, _ = cluster
    if plane.admin.find("Service", "bgp", "default") is None:
        advertise(plane, "bgp")
        publish(plane, "bgp", ADDRESSES["bgp"][0])
    until(lambda: ", and answers (tested: " in explain(net, plane, "bgp"), PATIENCE, "it works", step=0.2)
    down = "the BGP session with peer router is not established on elm, fir, oak ("
    plane.admin.patch("BGPPeer", "router", {"spec": {"peerASN": ROUTER_AS + 7}}, NAMESPACE)
    try:
        until(lambda: explain(net, plane, "bgp").startswith("default/bgp is not announced: " + down), PATIENCE, "explain names the session")
        until(lambda: down.removeprefix("the") in status(net, plane), PATIENCE, "status names it, with one error for all nodes")
    finally:
        print(explain(net, plane, "bgp"))
        plane.admin.patch("BGPPeer", "router", {"spec": {"peerASN": ROUTER_AS}}, NAMESPACE)
    until(lambda: ", and answers (tested: " in explain(net, plane, "bgp"), PATIENCE, "it is back")


def test_a_session_without_a_carrier(cluster):
    """Uses the Service that the preceding test created."""
    net, plane, _ = cluster
    down = "session with peer router is not established on fir (the interface towards the peer "
    net.run("lan", "ip", "link", "set", "fir", "down")
    try:
        until(lambda: down + "has no carrier" in " ".join(status(net, plane).split()), PATIENCE, "status names the session")
        command = (binary(), "explain", "bgp", "-v", "--kubeconfig", plane.kubeconfig("admin"))
        assert down in " ".join(net.run("plane", *command, check=False).split())
    finally:
        net.run("lan", "ip", "link", "set", "fir", "up")
    until(lambda: "is not established" not in status(net, plane), PATIENCE, "it is back")
    until(lambda: ", and answers (tested: " in explain(net, plane, "bgp"), PATIENCE, "it works")


def test_a_router_without_the_route(cluster):
    net, plane, _ = cluster
    address = ADDRESSES["bgp"][0]
    net.run("router", "sysctl", "-qw", "net.ipv4.icmp_ratelimit=0")  # its redirects have used up the allowance
    net.run("router", "nft", f"table ip t {{ chain c {{ type filter hook forward priority 0; ip daddr {address} "
                             "reject with icmp net-unreachable;};}")
    try:
        until(lambda: f"the router {ROUTER} has no route to it; see its import policy" in explain(net, plane, "bgp"), PATIENCE, "the cause")
    finally:
        net.run("router", "nft", "delete", "table", "ip", "t")

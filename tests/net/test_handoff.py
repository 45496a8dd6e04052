# SPDX-License-Identifier: Apache-2.0
"""A drained node hands its TCP connections to the nodes of their Pods, so that it can be switched off."""
import re
import signal
import socket
import time

import pytest

from lab import lan, netns
from lab.folder import NODES, PATIENCE, binary, node, pool
from lab.forwarding import VIPS, abandon, broken, readable
from lab.netns import InNamespace, until
from lab.objects import node_at
from lab.spread import Spread, busy, drop, entries, pass_again

GOSSIP_NOTES = "udp dport 7946 udp length > 200"  # only the messages of a hand-off are that long here


@pytest.fixture
def idle(net):
    if reason := netns.missing(("ip", "nft", "tc")):
        pytest.skip(reason)
    with Spread(net, NODES, ["elm", "fir"]) as made:
        yield made


@pytest.fixture
def site(idle):
    idle.start()
    idle.until_active()
    return idle


def until_handed_off(site, name="oak"):
    site.until_status(name, lambda s: s.get("connections") == 0)


def until_remaining(site, count, words):
    def says_so(status):
        return [(r["count"], words in r["reason"]) for r in status.get("handOff", {}).get("remaining", ())] == [(count, True)]
    site.until_status("oak", says_so)


def switch_off(site, name="oak", to="elm"):
    site.steer(to)
    site.cut(name)


@pytest.mark.quick("Connections survive a drain")
def test_the_node_can_be_switched_off_and_come_back(site, tmp_path):
    (tmp_path / "kubectl").write_text(f"#!/bin/sh\nexec {binary()} status -o json --control-socket {site.socket_path('oak')}\n")
    (tmp_path / "kubectl").chmod(0o755)
    active, quiet = site.open_through("oak", 50), site.open_through("oak", 10)
    site.steer("fir")
    assert broken(quiet) == 0  # fir learns that they are on oak
    with busy(active):
        site.drain("oak")
        said = site.net.run("client", "env", f"PATH={tmp_path}:{netns.ENV['PATH']}", binary(), "drain", "oak", "--wait", "--timeout=30s",
                            "--kubeconfig", f"{site.net.folder}/kubeconfig")
    assert "120 were handed to the nodes of their Pods" in said and said.endswith("node oak can be switched off\n")
    assert not site.whole_status("oak")["announcing"]
    switch_off(site, to="fir")
    assert broken(active + quiet, 20000) == 0
    site.mend("oak")
    site.until_active()
    site.steer("oak")
    assert broken(active + quiet, 20000) == 0


def test_connections_to_a_node_pool_are_counted(site):
    """Those to the host itself, such as SSH, are not."""
    ip, made = site.at["oak"][0], pool("nodes")
    site.api.put("ipaddresspools", {**made, "metadata": {**made["metadata"], "annotations": {"steellb.io/from-nodes": ""}}})
    site.net.run("oak", "nft", f"add rule ip kube-proxy services ip daddr {ip} tcp dport 80 dnat to {site.pods['oak'][0]}:8080")
    with InNamespace(site.net._name("oak")):
        site.stack.enter_context(socket.create_server((ip, 22)))
    with InNamespace(site.net._name("client")):
        site.stack.enter_context(socket.create_connection((ip, 22)))
    site.connect(ip)
    site.api.put("nodes", {**node_at("oak", ip), "metadata": {"name": "oak", "annotations": {"steellb.io/drain": "true"}}})
    site.until_status("oak", lambda s: s.get("connections") == 1)


def test_the_new_entry_has_the_window_scales(site):
    """Without them, it can expire after five idle minutes."""
    def scales(name):
        with InNamespace(site.net._name(name)), socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, 12) as s:
            s.send(b"\x14\0\0\0\x01\x01\x01\x03" + bytes(12))  # a dump of conntrack
            dump = b"".join(iter(lambda: (part := s.recv(65536))[4:6] != b"\3\0" and part, False))
        # After the Pod's port 8080 in a tuple: the state ESTABLISHED, and both scales.
        return re.findall(rb"\x1f\x90.*?\x05\0\x01\0\x03...\x05\0\x02\0(.)...\x05\0\x03\0(.)", dump, re.DOTALL)
    site.open_through("oak", 1)
    before = scales("elm") + scales("fir")
    site.drain("oak")
    until_handed_off(site)
    assert scales("elm") + scales("fir") == before and len(before) == 2 and b"\0" not in before[0]


def test_a_client_can_close_through_the_drained_node(site):
    connections = site.open_through("oak")
    site.steer("fir")
    assert broken(connections) == 0
    site.drain("oak")
    until_handed_off(site)
    for client, server in connections:
        client.close()
        assert server.recv(1) == b""


def test_a_restart_hands_off_nothing_and_a_cordon_only_on_request(site):
    connections = site.open_through("oak")
    site.stop("oak", deletes_pod=True)
    site.api.put("nodes", {**node("oak"), "spec": {"unschedulable": True}})
    site.start("oak")
    site.until_active()
    time.sleep(1)
    assert entries(site, "oak") == len(connections)
    site.kill()
    site.start(flags=["--drain-on-cordon"])
    until_handed_off(site)
    site.api.put("nodes", node("oak"))
    site.until_status("oak", lambda s: s["active"] and "connections" not in s)
    assert broken(connections) == 0


@pytest.mark.parametrize("lost", ["taken", "taken, and the entry node's speaker", "taken, and the speaker of the Pod's node", "released"])
def test_an_interrupted_handoff(idle, lost):
    site = idle
    site.pod_nodes = ["elm"]
    site.add_proxy("oak")
    site.start()
    site.until_active()
    connections = site.open_through("oak", 10)
    with busy(connections):
        if lost == "released":
            site.processes["elm"].send_signal(signal.SIGSTOP)  # the offers wait in its socket until oak has given up
            site.drain("oak")
            until_remaining(site, 20, "does not answer")
            site.processes["elm"].send_signal(signal.SIGCONT)
        else:
            drop(site, "oak", GOSSIP_NOTES)
            site.drain("oak")
            until(lambda: entries(site, "elm") == 20, PATIENCE, "elm has taken the connections")
            victim = "oak" if "entry" in lost else "elm" if "Pod" in lost else None
            if victim:
                site.kill(victim)
            if victim == "oak":
                # A message for a single connection is short enough to pass, and that hand-off is complete.
                until(lambda: entries(site, "elm") + entries(site, "oak") == 20, PATIENCE, "elm has restored its entries")
                assert entries(site, "oak") > 0
            pass_again(site, "oak")
            if victim:
                site.start(victim)
        until_handed_off(site)
    switch_off(site)
    assert broken(connections) == 0


def test_replies_in_flight_do_not_reset_a_pod_with_host_network(idle):
    """They reach the entry node after it has forgotten the connection, and its kernel answers with a reset."""
    site = idle
    site.pods["elm"], site.pod_nodes = site.at["elm"], ["elm"]
    with InNamespace(site.net._name("elm")):
        site.listeners.append(site.stack.enter_context(socket.create_server(("::", 8080), family=socket.AF_INET6, dualstack_ipv6=True)))
    site.put_endpoints()
    site.add_proxy("oak")
    site.start()
    site.until_active()
    connections = site.open_through("oak", 10)
    site.steer("fir")
    site.net.run("elm", "tc", "-batch", "-", stdin="qdisc add dev eth0 root handle 1: htb\n"
                 "class add dev eth0 parent 1: classid 1:1 htb rate 1mbit\n"
                 f"filter add dev eth0 parent 1: protocol ip u32 match ip dst {site.at['oak'][0]} match ip sport 8080 0xffff flowid 1:1\n")
    for _, server in connections:
        server.sendall(bytes(30000))
    site.drain("oak")
    until_handed_off(site)
    for client, _ in connections:
        assert len(client.makefile("rb").read(30000)) == 30000
    assert broken(connections) == 0


def test_a_second_handoff_of_the_same_source_port(idle):
    """The Pod's node has then changed the port once more."""
    site, connections = idle, []
    site.pod_nodes = ["elm"]
    site.add_proxy("oak", "meta l4proto tcp masquerade to :40000")
    site.start()
    site.until_active()
    for _ in range(2):
        site.drain("oak", "false")
        site.until_status("oak", lambda s: "connections" not in s)
        connections += site.open_through("oak", 1)
        site.drain("oak")
        until_handed_off(site)
    switch_off(site)
    assert broken(connections) == 0


def test_an_abandoned_connection_does_not_replace_one_with_the_same_ports(idle):
    site = idle
    site.pod_nodes = ["elm"]
    for name in NODES:
        site.add_proxy(name)
    site.start()
    site.until_active()
    ports = [abandon(c) for c in site.open_through("oak", 2)]
    site.steer("elm")
    connections = [site.connect(ip, port=port) for ip, port in ports]
    site.drain("oak")
    site.until_status("oak", lambda s: s.get("connections") == 0 or any("conntrack" in r["reason"]
                                                                         for r in s.get("handOff", {}).get("remaining", ())))
    assert broken(connections) == 0


def test_a_client_on_the_node_stays(site):
    with InNamespace(site.net._name("oak")):
        client = site.stack.enter_context(socket.create_connection((VIPS[0], 80), PATIENCE, (site.pods["oak"][0][:-1] + "5", 0)))
    server = site.stack.enter_context(readable(site.listeners, PATIENCE)[0].accept()[0])
    site.drain("oak")
    until_remaining(site, 1, "client is on a node")
    assert broken([(client, server)]) == 0


@pytest.mark.parametrize("how", ["drain", "shutdown"])
def test_the_nodes_may_use_different_gateways(site, how):
    """The client is also both gateways. In the shutdown, one node reaches it through a second link."""
    ends = {"elm": ("198.18.0.2", "2001:db8::2:2")}
    lan.address(site.net, "client", "eth0", "198.18.0.2/15", "2001:db8::2:2/64")
    if how == "shutdown":
        ends["fir"] = "192.0.2.1", "2001:db8:3::1"
        site.net.veth("client", "eth1", "fir", "eth1")
        lan.address(site.net, "client", "eth1", "192.0.2.1/24", "2001:db8:3::1/64")
        lan.address(site.net, "fir", "eth1", "192.0.2.2/24", "2001:db8:3::2/64")
    connections = site.open_through("oak", 4)
    for name, gateways in ends.items():
        for client, gateway in zip((lan.CLIENT4, lan.CLIENT6), gateways, strict=True):
            site.net.run(name, "ip", "route", "add", client, "via", gateway)
    if how == "drain":
        site.drain("oak")
        until_handed_off(site)
    else:
        site.stop("oak")
    switch_off(site)
    assert broken(connections) == 0


def test_connections_stay_if_the_pods_node_has_a_route_on_another_link(site):
    connections = site.open_through("oak", 4)
    for k, client in enumerate((lan.CLIENT4, lan.CLIENT6)):
        site.net.run("fir", "ip", "route", "add", client, "via", site.pods["fir"][k])
    site.drain("oak")
    until_remaining(site, 4, "another route")
    assert entries(site, "elm") == 4 and broken(connections) == 0


@pytest.mark.parametrize(("obstacle", "words"), [("key", "no secret key"), ("pod", "run on this node"), ("drain", "drained too"),
                                                 ("conntrack", "not have them in conntrack"), ("slice", "no EndpointSlice")])
def test_the_status_says_why_connections_stay(idle, obstacle, words):
    site = idle
    site.pod_nodes = ["oak" if obstacle == "pod" else "elm"]
    site.add_proxy("oak")
    if obstacle == "slice":
        site.pod_nodes = ["fir"]
    site.put_endpoints()
    if obstacle in ("conntrack", "slice"):
        site.net.run("elm", "nft", "-f", "-", stdin="table inet raw { chain c { type filter hook prerouting priority raw; "
                     "tcp dport 8080 notrack; tcp sport 8080 notrack; }; }")
    if obstacle == "drain":
        site.drain("elm")
    site.start(has_key=obstacle != "key")
    site.until_active()
    connections = site.open_through("oak", 3)
    site.drain("oak")
    until_remaining(site, 6, words)
    assert broken(connections) == 0

# SPDX-License-Identifier: Apache-2.0
"""The example of docs/dmz.md for a Layer 2 pool on a second link, behind a firewall that drops asymmetric replies.

    client --- firewall --- eth0: 192.0.2.0/24, the network of oak and elm, with their default route
                        --- eth1: 203.0.113.0/29, the link of the pool

oak announces the IP. A few rules stand in for kube-proxy, and each port of the IP leads to another kind of Pod.
"""
import contextlib
import os
import socket

import pytest
import yaml

from lab import lan, netns
from lab.folder import Folder, Process, endpoints, node
from lab.netns import InNamespace, until
from lab.pages import ROOT, blocks
from lab.programs import PATIENCE

LINK, EXAMPLE = blocks(ROOT / "docs" / "dmz.md")
VIP, CLIENT = "203.0.113.2", "198.18.1.2"
# By port: the namespace and the IP of the Pod. The Pod on elm is reached with masquerading, and the last one has hostNetwork.
PODS = {80: ("pod-oak", "198.51.100.2"), 81: ("pod-elm", "198.51.100.6"), 82: ("oak", "192.0.2.11")}
PROXY = """table ip kube-proxy {
    chain services { type nat hook prerouting priority dstnat; %s }
    chain masquerading { type nat hook postrouting priority srcnat; ip daddr 198.51.100.6 masquerade; }
}""" % "".join(f"ip daddr {VIP} tcp dport {port} dnat to {ip}; " for port, (_, ip) in PODS.items())
FILTER = "table ip firewall { chain sources { type filter hook prerouting priority 0; fib saddr . iif oif missing drop; }\n}"


@pytest.fixture(name="net")
def net_fixture():
    with netns.Net() as net:
        lan.namespaces(net, "client", "firewall", "lan", "oak", "elm", "pod-oak", "pod-elm")
        lan.forward(net, "firewall", "oak", "elm")
        for ns, host in {"firewall": 1, "oak": 11, "elm": 12}.items():
            net.veth(ns, "eth0", "lan", ns)
            lan.address(net, ns, "eth0", f"192.0.2.{host}/24")
        net.bridge("lan", "br0", "firewall", "oak", "elm")
        for router, link, gateway, ns, ip in (("firewall", "eth2", "198.18.1.1", "client", CLIENT),
                                              ("oak", "veth0", "198.51.100.1", *PODS[80]), ("elm", "veth0", "198.51.100.5", *PODS[81])):
            net.veth(router, link, ns, "eth0")
            lan.address(net, router, link, gateway + "/30")
            lan.address(net, ns, "eth0", ip + "/30")
            net.run(ns, "ip", "route", "add", "default", "via", gateway)
        net.veth("firewall", "eth1", "oak", "eth1")
        lan.address(net, "firewall", "eth1", "203.0.113.1/29")
        net.run("oak", "ip", "-batch", "-", stdin="route add default via 192.0.2.1\nroute add 198.51.100.4/30 via 192.0.2.12\n")
        net.run("oak", "nft", "-f", "-", stdin=PROXY)
        net.run("firewall", "nft", "-f", "-", stdin=FILTER)
        yield net


def client_seen(net, listener, port, timeout):
    """The source IP that the Pod sees, or None if the client cannot connect."""
    try:
        with InNamespace(net._name("client")), socket.create_connection((VIP, port), timeout):
            connection, (source, _) = listener.accept()
    except TimeoutError:
        return None
    connection.close()
    return source


@pytest.mark.parametrize("rp_filter", [0, 1, 2])
def test_routed_clients_need_a_return_path(net, rp_filter):
    net.run("oak", "sysctl", "-qw", f"net.ipv4.conf.all.rp_filter={rp_filter}", "net.ipv4.conf.eth1.rp_filter=0")
    for command, _ in LINK.commands():
        net.run("oak", "sh", "-ec", command)
    pool, advertisement, service = yaml.safe_load_all(EXAMPLE.text)
    oak = node("oak")
    oak["metadata"]["labels"] = {"edge": "true"}
    folder = Folder(os.path.join(net.folder, "manifests"))
    folder.put("all.yaml", oak, pool, service, endpoints("web", ["oak"]))
    folder.put("advertisement.yaml", {**advertisement, "metadata": {**advertisement["metadata"], "annotations": {}}})
    with contextlib.ExitStack() as stack:
        stack.callback(Process(net, "oak", folder.path, "--return-path").stop)
        listeners = {}
        for port, (ns, ip) in PODS.items():
            with InNamespace(net._name(ns)):
                listeners[port] = stack.enter_context(socket.create_server((ip, port)))
            listeners[port].settimeout(PATIENCE)
        mac = net.mac("oak", "eth1")
        until(lambda: mac in net.run("firewall", "arping", "-c1", "-w1", "-I", "eth1", VIP, check=False).lower(), PATIENCE, "an ARP reply")
        assert [client_seen(net, listeners[port], port, 0.3) for port in PODS] == [None] * 3

        folder.put("advertisement.yaml", advertisement)
        assert [client_seen(net, listeners[port], port, PATIENCE) for port in PODS] == [CLIENT, "192.0.2.11", CLIENT]

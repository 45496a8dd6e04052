# SPDX-License-Identifier: Apache-2.0
"""Nodes probe the addresses of other nodes and report failures. An nftables rule stands in for kube-proxy."""
import itertools
import os
import subprocess
import sys
import time

import pytest

from lab import bgp, lan, netns
from lab.folder import NODES, PATIENCE, endpoints, l2_advertisement, pool, service, steellb
from lab.netns import until
from lab.peers import Frr, Neighbor

pytestmark = pytest.mark.full

VIP, VIP6 = "198.18.0.10", "2001:db8::10"
AT = {name: f"198.18.2.{i + 1}" for i, name in enumerate(NODES)}
AT6 = {name: f"2001:db8::2:{i + 1}" for i, name in enumerate(NODES)}
NAT = ("table inet proxy {{ chain c {{ type nat hook prerouting priority -100;"
       " ip daddr {vip} tcp dport 80 dnat ip to {node}:8080; ip6 daddr {vip6} tcp dport 80 dnat ip6 to [{node6}]:8080;}};}}")
SERVER = ("import socket; s = socket.create_server(('::', 8080), family=socket.AF_INET6, dualstack_ipv6=True); print('on', flush=True)\n"
          "while True: s.accept()")
ROLLING_S = int(os.environ.get("ROLLING_SECONDS", "15"))  # an hour of rolling updates: 3600
PROBES = ("--probe-interval=1s",)


def set_rules(net, name):
    net.run(name, "nft", NAT.format(vip=VIP, node=AT[name], vip6=VIP6, node6=AT6[name]))


@pytest.fixture
def cluster():
    """Nodes with a server each. One owns the address, and the second in the election probes it."""
    reason = netns.missing(("ip", "nft"))
    if reason:
        pytest.skip(reason)
    with netns.Net() as net:
        lan.build_lan(net)
        servers = []
        for name in NODES:
            lan.address(net, name, "eth0", AT[name] + "/15", AT6[name] + "/64")
            set_rules(net, name)
            servers.append(subprocess.Popen(net.command(name, sys.executable, "-c", SERVER), stdout=subprocess.PIPE))
            servers[-1].stdout.readline()
        c = lan.Cluster(net)
        c.folder.put("cluster.yaml", pool("home", VIP + "/32", VIP6 + "/128"), l2_advertisement())
        c.folder.put("web.yaml", service("web", "IPv4", "IPv6"), endpoints("web"))
        try:
            yield c
        finally:
            c.print_logs()
            c.close()
            for s in servers:
                s.kill()
                s.communicate()


def answers(process):
    """The probe results of a process: {address: (result, whether it answers)}"""
    return read_answers(process.status())


def read_answers(status):
    return {a["address"]: (a["result"], a["answers"]) for a in status["asking"]}


def start_nodes(cluster, with_peers=True):
    secret = cluster.folder.path + "-secret"
    with open(secret, "w", encoding="utf-8") as f:
        f.write("0123456789abcdef")
    for name in NODES:
        gossip = ("--peers", ",".join(AT.values()), "--bind", AT[name], "--secret-file", secret) if with_peers else ()
        cluster.start(name, args=(*PROBES, *gossip))


def start(cluster, with_peers=True):
    """Starts all nodes. Returns the owner's name and the probing process."""
    start_nodes(cluster, with_peers)
    askers = []
    until(lambda: askers.extend(n for n, p in cluster.processes.items() if answers(p).get(VIP) == ("answers", True)) or askers,
          PATIENCE, "a node asks")
    [owner] = [n for n, p in cluster.processes.items() if p.status()["announcing"]]
    assert len(askers) == 1 and askers[0] != owner
    return owner, cluster.processes[askers[0]]


def test_rules_are_gone_and_come_back(cluster):
    owner, asker = start(cluster)
    until(lambda: answers(asker).get(VIP6) == ("answers", True), PATIENCE, "silence counts only after an answer")
    cluster.net.run(owner, "nft", "flush", "ruleset")
    asker.until_log("warn", "address does not answer", f"ip={VIP}",
                    f"{owner} ({cluster.net.mac(owner, 'eth0')}) answers for {VIP}, but port 80 does not")
    assert answers(asker)[VIP] == ("silent", False)
    asker.until_log("warn", "address does not answer", f"ip={VIP6}")
    set_rules(cluster.net, owner)
    for ip in (VIP, VIP6):
        asker.until_log("info", "address answers again", f"ip={ip}")


def test_packets_are_dropped(cluster):
    owner, asker = start(cluster)
    cluster.net.run(owner, "nft", "table ip t { chain c { type filter hook output priority 0; tcp sport 8080 drop;};}")
    asker.until_log("address does not answer", "but port 80 does not")


def test_explain_has_the_result_of_this_node(cluster):
    owner, asker = start(cluster)
    cluster.net.run(owner, "nft", "table ip t { chain c { type filter hook input priority 0; tcp dport 8080 reject with tcp reset;};}")
    asker.until_log("address does not answer", "refuses connections")

    def explain(process):
        return steellb("explain", "web", "--control-socket", process.socket_path, "-f", cluster.folder.path)
    answer = explain(asker)
    assert answer.returncode == 1 and answer.stdout.startswith(f"default/web refuses connections at {VIP}:80.\n")
    assert "\nCause: For IPv4, its Pods do not" in answer.stdout
    assert steellb("explain", "web", "--control-socket", asker.socket_path).stdout == answer.stdout  # it finds the folder
    assert "features" not in steellb("status", "--control-socket", asker.socket_path).stdout
    assert f"no probe result for {VIP}: the speaker on this machine has no result" in explain(cluster.processes[owner]).stdout


def test_follows_the_owner(cluster):
    """The probing node becomes the owner, and the third node starts to probe."""
    owner, asker = start(cluster)
    cluster.processes.pop(owner).stop()
    rest = {n: p for n, p in cluster.processes.items() if p is not asker}
    [third] = rest.values()
    third.until_status(lambda s: read_answers(s).get(VIP) == ("answers", True), "the third asks")
    assert not answers(asker)


def test_a_stranger_has_it(cluster):
    """Another host is configured with an address of the pool."""
    owner, asker = start(cluster)
    lan.address(cluster.net, "client", "eth0", VIP + "/32")
    asker.until_log("another host has the address", f"{VIP} is announced by {owner}, but an unknown host "
                    f"({cluster.net.mac('client', 'eth0')}) has it, too")
    cluster.net.run("client", "ip", "addr", "del", VIP + "/32", "dev", "eth0")
    asker.until_log("address answers again")


def test_a_switch_sends_frames_elsewhere(cluster):
    """Its table has the node's hardware address at another port. Gossip by the same switch would elect another node."""
    owner, asker = start(cluster, with_peers=False)
    mac = cluster.net.mac(owner, "eth0")
    cluster.net.run("lan", "bridge", "fdb", "replace", mac, "dev", "client", "master", "sticky", "static")
    asker.until_log("address does not answer", f"{mac} answers for {VIP}, but port 80 does not")
    cluster.net.run("lan", "bridge", "fdb", "replace", mac, "dev", owner, "master", "sticky", "static")
    asker.until_log("address answers again")


def with_proxy_arp(cluster):
    """Local proxy ARP, as a router has it for isolated ports."""
    lan.forward(cluster.net, "client")
    cluster.net.run("client", "sysctl", "-qw", "net.ipv4.conf.eth0.proxy_arp_pvlan=1", "net.ipv4.neigh.eth0.proxy_delay=0")


def with_second_interfaces(cluster):
    """Cable and Wi-Fi in one network."""
    for i, name in enumerate(NODES):
        cluster.net.veth(name, "wlan0", "lan", name + "2")
        cluster.net.run("lan", "ip", "link", "set", name + "2", "master", "br0")
        cluster.net.run(name, "ip", "addr", "add", f"198.18.3.{i + 1}/15", "dev", "wlan0", "metric", "600")


def with_routers(cluster):
    """Only the second router gets the route; the first one would reject a probe."""
    net = cluster.net
    lan.namespaces(net, "other")
    net.veth("other", "eth0", "lan", "other")
    net.run("lan", "ip", "link", "set", "other", "master", "br0")
    lan.address(net, "other", "eth0", "198.18.2.100/24")
    lan.forward(net, "client", "other")
    # By default, Linux hashes only the addresses, with a seed that it picks at boot. Some seeds return every probe to its sender.
    net.run("client", "sysctl", "-qw", "net.ipv4.fib_multipath_hash_policy=1")
    if Frr.missing():
        pytest.skip(Frr.missing())
    neighbors = [Neighbor(ip, asn=64512, passive=True) for ip in AT.values()]
    Frr(net, "other", 64514, "198.18.2.100", neighbors).start()
    Frr(net, "client", 64513, lan.CLIENT4, neighbors).start()
    cluster.folder.put("cluster.yaml", pool("home", VIP + "/32", VIP6 + "/128"), bgp.bgp_advertisement(peers=["public"]),
                       bgp.bgp_peer("internal", "198.18.2.100", 64514, 64512), bgp.bgp_peer("public", lan.CLIENT4, 64513, 64512))


@pytest.mark.parametrize("set_up", [with_proxy_arp, with_second_interfaces, with_routers])
def test_healthy_networks(cluster, set_up):
    """Those that tests/cluster/test_diagnosis.py cannot have beside its other set-ups."""
    set_up(cluster)
    start_nodes(cluster)
    until(lambda: any(answers(p).get(VIP) == ("answers", True) for p in cluster.processes.values()), PATIENCE, "the address answers")
    time.sleep(5)  # a Warning takes three probes
    assert [line for p in cluster.processes.values() for line in p.log().splitlines() if "warn" in line and "event=address" in line] == []


def test_a_router_returns_every_probe(cluster):
    """A router that hashes only addresses can do that. It is no failure, and direct probes still find a broken next hop."""
    with_routers(cluster)
    for table, ip in enumerate(AT.values(), 100):
        cluster.net.run("client", "ip", "route", "add", VIP, "via", ip, "table", str(table))
        cluster.net.run("client", "ip", "rule", "add", "from", ip, "lookup", str(table))
    start_nodes(cluster)

    def probing():
        return {name: a["cause"] for name, p in cluster.processes.items() for a in p.status()["asking"] if a["address"] == VIP}
    until(lambda: list(probing().values()) == ["returned"] * 2, PATIENCE, "both nodes get their probes back")
    time.sleep(5)  # a Warning takes three probes
    assert not any("event=address" in p.log() for p in cluster.processes.values())
    [broken] = set(NODES) - set(probing())
    cluster.net.run(broken, "nft", "table ip t { chain c { type filter hook input priority 0; tcp dport 8080 drop;};}")
    until(lambda: any("event=address" in line and broken in line for p in cluster.processes.values() for line in p.log().splitlines()),
          PATIENCE, "a Warning that names the node")


def test_replies_that_only_some_probes_see(cluster):
    """With direct server return, the endpoint on the probing node answers unseen. Here that is so for each new source port."""
    owner, asker = start(cluster)
    cluster.net.run(owner, "nft", "table ip t { set seen { type inet_service; flags dynamic;}; "
                                  "chain c { type filter hook input priority 0; tcp dport 8080 add @seen { tcp sport };};}")
    until(lambda: "elements" in cluster.net.run(owner, "nft", "list set ip t seen"), PATIENCE, "a probe has come")
    cluster.net.run(owner, "nft", "insert rule ip t c tcp dport 8080 tcp sport != @seen counter drop")
    time.sleep(12)
    assert "packets 0 " not in cluster.net.run(owner, "nft", "list chain ip t c")
    assert "address does not answer" not in asker.log()


def test_no_false_alarm_in_rolling_updates(cluster):
    """Pods move from node to node, with policy Local, and with them the addresses; each node serves as long as it is elected."""
    start(cluster)
    ends = time.monotonic() + ROLLING_S
    for at in itertools.cycle(itertools.permutations(NODES, 2)):
        cluster.folder.put("web.yaml", service("web", "IPv4", "IPv6", externalTrafficPolicy="Local"), endpoints("web", at))
        time.sleep(0.7)  # a rollout
        if time.monotonic() > ends:
            break
    for process in cluster.processes.values():
        assert "does not answer" not in process.log() and "another host" not in process.log()

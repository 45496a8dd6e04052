# SPDX-License-Identifier: Apache-2.0
"""An address leaves a node that lives but cannot be reached. The gossip has a bridge of its own, and an nftables rule stands in for
kube-proxy."""
import contextlib
import socket
import subprocess
import sys
import threading
import time

import pytest

from lab import lan, netns
from lab.folder import NODES, PATIENCE, endpoints, l2_advertisement, pool, service, steellb
from lab.netns import InNamespace, until

pytestmark = [pytest.mark.full, pytest.mark.plain]

VIP, VIP6 = "198.18.0.10", "2001:db8::10"
AT = {name: f"198.18.2.{i + 1}" for i, name in enumerate(NODES)}
AT6 = {name: f"2001:db8::2:{i + 1}" for i, name in enumerate(NODES)}
GOSSIP = {name: f"192.0.2.{i + 1}" for i, name in enumerate(NODES)}
NAT = ("table inet proxy {{ chain c {{ type nat hook prerouting priority -100;"
       " ip daddr {vip} tcp dport 80 dnat ip to {node}:8080; ip6 daddr {vip6} tcp dport 80 dnat ip6 to [{node6}]:8080;}};}}")
SERVER = ("import socket, sys; s = socket.create_server(('::', 8080), family=socket.AF_INET6, dualstack_ipv6=True); print(flush=True)\n"
          "while True: c, _ = s.accept(); c.send(sys.argv[1].encode()); c.close()")


class Site(lan.Cluster):
    def set_rules(self, name):
        self.net.run(name, "nft", NAT.format(vip=VIP, node=AT[name], vip6=VIP6, node6=AT6[name]))

    def run(self, *names, family="IPv4", annotations=None, without_probes=None):
        """Starts the nodes, and returns the owner when a standby has seen it answer."""
        self.folder.put("web.yaml", service("web", family, annotations=annotations), endpoints("web"))
        self.address = VIP if family == "IPv4" else VIP6
        for name in names or NODES:
            self.start_node(name, names or NODES, *(["--probe-interval=0"] if name == without_probes else []))
        self.until_adopted(lambda s: sum(m["alive"] for m in s["members"]) == len(self.processes))
        until(lambda: any(a["answers"] for p in self.processes.values() for a in p.status().get("asking", ())), PATIENCE, "a probe")
        return until(lambda: len(owners := self.owners()) == 1 and self.ask() == owners[0] and owners[0], PATIENCE, "one owner")

    def start_node(self, name, peers=NODES, *more):
        secret = self.folder.path + "-secret"
        with open(secret, "w", encoding="utf-8") as f:
            f.write("0123456789abcdef")
        self.start(name, args=("--probe-interval=1s", "--peers", ",".join(GOSSIP[n] for n in peers), "--bind", GOSSIP[name],
                               "--secret-file", secret, *more))

    def owners(self):
        return [n for n, p in self.processes.items() if p.status()["announcing"]]

    def ask(self):
        """The node that a client reaches, or None."""
        with InNamespace(self.net._name("client")):
            s = socket.socket(socket.AF_INET6 if ":" in self.address else socket.AF_INET)
        with s, contextlib.suppress(OSError):
            s.settimeout(0.5)
            s.connect((self.address, 80))
            return s.recv(16).decode()
        return None

    def filter(self, *rules):
        """Replaces the rules of the switch. The carriers stay."""
        self.net.run("lan", "nft", "flush ruleset; table bridge switch { chain c { type filter hook forward priority 0; "
                     + "".join(r + " drop; " for r in rules) + "};}")

    def cut(self, *names):
        self.filter(*(f"{way} {n}" for n in names for way in ("iifname", "oifname")))

    def until_moved(self, owner):
        return until(lambda: (node := self.ask()) not in (None, owner) and node, PATIENCE, f"another node than {owner} answers")

    def assert_stays(self, owner, seconds):
        """Waits until the failure is known, and then for as long as a move would take."""
        until(lambda: any("addressSilent" in p.log() for p in self.processes.values()), PATIENCE, "three probes have failed")
        time.sleep(seconds)
        assert self.owners() == [owner]
        assert "nodeUnreachable" not in self.processes[owner].log()


@pytest.fixture
def site():
    reason = netns.missing(("ip", "nft"))
    if reason:
        pytest.skip(reason)
    with netns.Net() as net:
        lan.build_lan(net)
        lan.namespaces(net, "gossip")
        s, servers = Site(net), []
        for name in NODES:
            net.veth(name, "eth1", "gossip", name)
            lan.address(net, name, "eth0", AT[name] + "/15", AT6[name] + "/64")
            lan.address(net, name, "eth1", GOSSIP[name] + "/24")
            s.set_rules(name)
            servers.append(subprocess.Popen(net.command(name, sys.executable, "-c", SERVER, name), stdout=subprocess.PIPE))
            servers[-1].stdout.readline()
        net.bridge("gossip", "br0", *NODES)
        s.folder.put("cluster.yaml", pool("home", VIP + "/32", VIP6 + "/128"), l2_advertisement())
        try:
            yield s
        finally:
            s.print_logs()
            s.close()
            for server in servers:
                server.kill()
                server.communicate()


def test_the_address_moves_once_and_returns_late(site):
    owner = site.run()
    site.cut(owner)
    successor = site.until_moved(owner)
    cause = f"node {owner} does not answer other nodes by ARP in 198.18.0.0/15"
    site.processes[successor].until_log("event=addressMoved", cause)
    path = site.processes[successor].socket_path
    status = " ".join(steellb("status", "--control-socket", path).stdout.split())
    assert cause in status and "allow them and restart its speaker" in status
    assert f"{owner} fails the probes of other nodes" in steellb("status", "history", "--control-socket", path).stdout
    explained = steellb("explain", "web", "-v", "-f", site.folder.path, "--control-socket", path).stdout
    assert f"{VIP} by {successor} on Layer 2" in explained and cause in explained

    withdrawals = site.processes[successor].log().count("serviceWithdrawn")
    site.processes[owner].stop()
    site.start_node(owner)
    site.processes[owner].until_log("event=nodeUnreachable")
    site.filter()
    repaired = time.monotonic()
    until(lambda: site.owners() != [successor], 60, "the address returns", step=0.5)
    assert time.monotonic() - repaired > 28
    assert site.until_moved(successor) == owner
    assert site.processes[successor].log().count("serviceWithdrawn") == withdrawals + 1


def test_only_solicitations_are_lost(site):
    """As with a switch whose MLD snooping has forgotten the port."""
    owner = site.run(family="IPv6")
    site.filter(f"oifname {owner} ether daddr 33:33:ff:00:00:00/24")
    successor = site.until_moved(owner)
    site.processes[successor].until_log("event=addressMoved", "by Neighbor Discovery in 2001:db8::/64")


def test_a_second_cable_to_the_switch(site):
    """The owner's kernel answers for its own address on both."""
    for name in NODES:
        site.net.veth(name, "eth2", "lan", name + "2")
        site.net.run("lan", "ip", "link", "set", name + "2", "master", "br0")
        lan.address(site.net, name, "eth2", f"203.0.113.{NODES.index(name) + 1}/24")
    owner = site.run()
    site.cut(owner)
    site.until_moved(owner)


@pytest.mark.parametrize("has_route", [True, False])
def test_two_nodes_and_a_third_host(site, has_route):
    """Without a default route, the client is known from the owner's neighbour table."""
    for name in NODES if has_route else ():
        site.net.run(name, "ip", "route", "add", "default", "via", lan.CLIENT4)
    owner = site.run(*NODES[:2])
    if has_route:
        site.net.run(owner, "ip", "neighbour", "flush", "all")
    site.cut(owner)
    site.until_moved(owner)


def test_steady_placement_after_a_failover(site):
    """The node that has the address is then not the elected one."""
    steady = l2_advertisement()
    steady["metadata"]["annotations"] = {"steellb.io/placement": "steady"}
    site.folder.put("cluster.yaml", pool("home", VIP + "/32"), steady)
    first = site.run()
    time.sleep(2)  # nodes that start together place their addresses anew
    site.processes[first].stop()
    second = site.until_moved(first)
    site.start_node(first)
    site.until_adopted(lambda s: sum(m["alive"] for m in s["members"]) == len(NODES))
    assert site.owners() == [second]
    site.cut(second)
    site.until_moved(second)


def test_a_standby_that_is_cut_off_is_passed_over(site):
    owner = site.run()
    [standby] = [n for n, p in site.processes.items() if p.status()["asking"]]
    site.cut(standby)
    site.processes[standby].until_log("event=nodeUnreachable")
    assert site.owners() == [owner] and "nodeUnreachable" not in site.processes[owner].log()
    site.processes[owner].stop()
    assert site.until_moved(owner) != standby


@pytest.mark.parametrize("fault", ["address", "all"])
def test_nothing_moves_if_no_standby_is_better(site, fault):
    for name in NODES:
        site.net.run(name, "ip", "route", "add", "default", "via", lan.CLIENT4)
    owner = site.run()
    if fault == "all":
        site.cut(*NODES)
    else:
        site.filter(f"arp saddr ip {VIP}")
    site.assert_stays(owner, 3)


def test_isolated_ports_are_no_failure(site):
    for name in NODES:
        site.net.run(name, "ip", "route", "add", "default", "via", lan.CLIENT4)
    owner = site.run()
    site.filter("iifname != client oifname != client")
    until(lambda: any("isolated switch ports" in str(p.status()["asking"]) for p in site.processes.values()), 2 * PATIENCE, "the finding")
    time.sleep(3)
    assert site.owners() == [owner] and site.ask() == owner
    assert not any(event in p.log() for p in site.processes.values() for event in ("addressSilent", "nodeUnreachable"))


@pytest.mark.parametrize("count", [2, 3])
def test_the_owner_keeps_the_clients_of_its_side(site, count):
    """No router. The other nodes are behind a broken trunk, with a host that the owner knows, too."""
    lan.namespaces(site.net, "guest")
    site.net.veth("guest", "eth0", "lan", "guest")
    site.net.run("lan", "ip", "link", "set", "guest", "master", "br0")
    lan.address(site.net, "guest", "eth0", "198.18.3.1/15")
    owner = site.run(*NODES[:count])
    site.net.run(owner, "ip", "neighbour", "replace", "198.18.3.1", "dev", "eth0", "lladdr", site.net.mac("guest", "eth0"),
                 "nud", "reachable")
    near = f"{{ {owner}, client }}"
    site.filter(f"iifname {near} oifname != {near}", f"iifname != {near} oifname {near}")
    site.assert_stays(owner, 8)
    assert site.ask() == owner


def test_nothing_moves_while_a_speaker_does_not_probe(site):
    owner = site.run(without_probes="elm")  # the last in the election
    assert "so addresses stay on unreachable ones" in steellb("status", "--control-socket", site.processes[owner].socket_path).stdout
    site.cut(owner)
    site.assert_stays(owner, 3)


def test_a_broken_proxy_only_if_the_service_asks_for_it(site):
    """Without its rule, the former owner routes a SYN on to the new one, which accepts it. The address must not return for that."""
    lan.forward(site.net, *NODES)
    owner = site.run()
    site.net.run(owner, "nft", "flush", "ruleset")
    site.assert_stays(owner, 20)
    site.folder.put("web.yaml", service("web", annotations={"steellb.io/monitor": "move"}), endpoints("web"))
    successor = site.until_moved(owner)
    site.processes[successor].until_log("event=addressMoved", f"node {owner} does not accept connections to {VIP} port 80")
    time.sleep(45)
    assert site.owners() == [successor]
    site.folder.put("web.yaml", service("web"), endpoints("web"))
    site.processes[owner].until_log("event=nodeReachable")


def test_a_service_that_is_broken_everywhere(site):
    owner = site.run(annotations={"steellb.io/monitor": "move"})
    for name in NODES:
        site.net.run(name, "nft", "table inet t { chain c { type filter hook input priority 0; tcp dport 8080 reject with tcp reset;};}")
    site.assert_stays(owner, 20)


def refuse_every_syn(site, stop):
    """A host on the switch answers each SYN for the address with a RST, before the owner can."""
    with site.net.socket("lan", "br0", socket.AF_PACKET, socket.SOCK_RAW, socket.htons(0x0003)) as s:
        s.settimeout(0.1)
        while not stop.is_set():
            try:
                frame = s.recv(2048)
            except TimeoutError:
                continue
            if frame[12:14] == b"\x08\x00" and frame[23] == 6 and frame[47] == 2 and frame[:6] == site.victim:
                ack = (int.from_bytes(frame[38:42], "big") + 1).to_bytes(4, "big")
                s.send(frame[6:12] + frame[:6] + frame[12:26] + frame[30:34] + frame[26:30] + frame[36:38] + frame[34:36] + bytes(4) + ack
                       + b"\x50\x14" + bytes(6))


def test_forged_refusals_move_nothing(site):
    owner = site.run(annotations={"steellb.io/monitor": "move"})
    site.victim, stop = site.mac_of(owner), threading.Event()
    site.net.run("lan", "ip", "link", "set", "br0", "promisc", "on")
    # The first SYN of each connection is lost, so that the forged reply is the first.
    site.net.run(owner, "nft", "table ip t { set seen { type inet_service; flags dynamic;}; chain c { type filter hook prerouting "
                 "priority -300; tcp flags syn tcp sport != @seen add @seen { tcp sport } drop;};}")
    forger = threading.Thread(target=refuse_every_syn, args=(site, stop))
    forger.start()
    try:
        site.assert_stays(owner, 8)
    finally:
        stop.set()
        forger.join()
    assert any("refuses connections" in p.log() for p in site.processes.values())


def test_an_advertisement_for_another_interface_is_no_fault_of_the_node(site):
    """The node's only IP is silent in its subnet, while the IP of another node answers. A filter in the switch looks the same."""
    owner = site.run()
    site.folder.put("cluster.yaml", pool("home", VIP + "/32"), l2_advertisement(ipAddressPools=["home"]),
                    pool("wrong", "198.18.0.11/32"), l2_advertisement("wrong", ipAddressPools=["wrong"], interfaces=["eth1"]),
                    service("wrong", externalTrafficPolicy="Local"), endpoints("wrong", [n for n in NODES if n != owner]))
    until(lambda: any("addressSilent" in p.log() for p in site.processes.values()), PATIENCE, "three probes have failed")
    time.sleep(8)
    assert [name for name, p in site.processes.items() if "nodeUnreachable" in p.log()] == []

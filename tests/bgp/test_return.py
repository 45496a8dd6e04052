# SPDX-License-Identifier: Apache-2.0
"""Replies leave the way their requests came (steellb.io/return), though the default route of the node is in another network.

    node --- eth-w 198.18.1.0/24 --- west --------\\
         --- eth-e 198.18.2.0/24 --- east --------- client 203.0.113.9
         --- eth-m 192.0.2.0/24 ---- management -/
         --- eth-p ----------------- pod 198.18.254.2

All routers use strict reverse path filtering. nftables rules stand in for kube-proxy.
"""
import contextlib
import socket
import subprocess

import pytest

from lab.bgp import MY_AS, PEER_AS, bgp_advertisement, bgp_peer, speaker, with_address
from lab.folder import PATIENCE, endpoints, pool, service
from lab.lan import address, forward, namespaces
from lab.netns import InNamespace, Net, until
from lab.peers import Frr, Neighbor
from lab.saved_rules import check_reload, own_tables, tables_after_boot

VIP, VIP6 = "198.18.100.10", "2001:db8:100::10"
CLIENT, CLIENT6 = "203.0.113.9", "2001:db8:9::9"
ROUTERS = {"west": 1, "east": 2}
POD, NODE, LOCAL = 80, 81, 8080  # ports: of a Pod, of a process with an address of the node, of one with the Service's address
STRICT = "table inet strict { chain c { type filter hook prerouting priority 0; fib saddr . iif oif missing drop; }; }"
PROXY = ("table inet proxy { chain c { type nat hook prerouting priority -100;"
         f" ip daddr {VIP} tcp dport {POD} dnat ip to 198.18.254.2:8080; ip daddr {VIP} tcp dport {NODE} dnat ip to 192.0.2.2:8080;"
         f" ip6 daddr {VIP6} tcp dport {POD} dnat ip6 to [2001:db8:254::2]:8080;"
         f" ip6 daddr {VIP6} tcp dport {NODE} dnat ip6 to [2001:db8:51::2]:8080;}};}}")
SERVER = ("import socket; s = socket.create_server(('::', 8080), family=socket.AF_INET6, dualstack_ipv6=True); print('on', flush=True)\n"
          "while True: s.accept()[0].sendall(b'hello')")
ANSWER_S = 1.5


def build_wires(net):
    namespaces(net, "node", "pod", "management", "client", *ROUTERS)
    forward(net, "node", "management", *ROUTERS)
    net.bridge("client", "br0")
    address(net, "client", "br0", CLIENT + "/24", CLIENT6 + "/64")
    for name, n in {**ROUTERS, "management": 51}.items():
        at_node = "eth-" + name[0]
        net.veth("node", at_node, name, "eth0")
        net.veth(name, "eth1", "client", name)
        net.run("client", "ip", "link", "set", name, "master", "br0")
        v4 = "192.0.2" if n == 51 else f"198.18.{n}"
        address(net, "node", at_node, v4 + ".2/24", f"2001:db8:{n}::2/64")
        address(net, name, "eth0", v4 + ".1/24", f"2001:db8:{n}::1/64")
        address(net, name, "eth1", f"203.0.113.{n}/24", f"2001:db8:9::{n}/64")
        net.run(name, "nft", STRICT)
    net.veth("node", "eth-p", "pod", "eth0")
    address(net, "node", "eth-p", "198.18.254.1/24", "2001:db8:254::1/64")
    address(net, "pod", "eth0", "198.18.254.2/24", "2001:db8:254::2/64")
    address(net, "node", "lo", VIP + "/32", VIP6 + "/128")
    for ns, v4, v6 in (("node", "192.0.2.1", "2001:db8:51::1"), ("pod", "198.18.254.1", "2001:db8:254::1"),
                       ("management", "203.0.113.1", "2001:db8:9::1")):
        net.run(ns, "ip", "route", "add", "default", "via", v4)
        net.run(ns, "ip", "-6", "route", "add", "default", "via", v6)
    net.run("node", "nft", PROXY)
    client_uses(net, "west")


def client_uses(net, router):
    net.run("client", "ip", "route", "replace", "198.18.0.0/16", "via", f"203.0.113.{ROUTERS[router]}")
    net.run("client", "ip", "-6", "route", "replace", "2001:db8:100::/48", "via", f"2001:db8:9::{ROUTERS[router]}")


@contextlib.contextmanager
def servers(net):
    running = [net.popen(ns, "python3", "-c", SERVER, stdout=subprocess.PIPE) for ns in ("node", "pod")]
    for s in running:
        s.stdout.readline()
    yield
    for s in running:
        net.stop(s)


def answered(net, ports=(POD, NODE, LOCAL)):
    """The addresses and ports that answer the client."""
    found = set()
    with InNamespace(net._name("client")):
        for ip in (VIP, VIP6):
            for port in ports:
                with contextlib.suppress(OSError), socket.create_connection((ip, port), ANSWER_S) as s:
                    if s.recv(5) == b"hello":
                        found.add((ip, port))
    return found


ALL = {(ip, port) for ip in (VIP, VIP6) for port in (POD, NODE, LOCAL)}
SERVICE = [pool("all", "198.18.100.1-198.18.100.99", "2001:db8:100::1-2001:db8:100::99"), bgp_advertisement(),
           with_address(service("web", "IPv4", "IPv6"), VIP, VIP6), endpoints("web", ("node",))]

pytestmark = pytest.mark.skipif(Frr.missing() is not None, reason=str(Frr.missing()))


@pytest.fixture(scope="module")
def net():
    with Net() as net:
        build_wires(net)
        for name, n in ROUTERS.items():
            ends = [Neighbor(f"198.18.{n}.2", asn=MY_AS), Neighbor(f"2001:db8:{n}::2", asn=MY_AS, families=("ipv6",))]
            Frr(net, name, PEER_AS, f"198.18.{n}.1", ends).start()
        with servers(net):
            yield net


def peers(value="same-way", routers=tuple(ROUTERS)):
    """One for each family and router, with this value of the annotation."""
    made = [bgp_peer(name + suffix, where.format(ROUTERS[name]), connectTime="1s")
            for name in routers for suffix, where in (("", "198.18.{}.1"), ("-v6", "2001:db8:{}::1"))]
    for p in made:
        p["metadata"]["annotations"] = {"steellb.io/return": value} if value else {}
    return made


def until_answered(net):
    until(lambda: answered(net) == ALL, PATIENCE, "answers")


@contextlib.contextmanager
def running(net, *objects, args=("--return-path",), **options):
    with speaker(net, *SERVICE, *objects, ns="node", nodes=("node",), args=args, **options) as s:
        yield s


def until_up(s, *names):
    for name in names or ("west", "west-v6", "east", "east-v6"):
        s.until_peer(name, lambda p: p.get("prefixesSent") == 1)


def traces(net):
    """The node's routing rules, routes of all tables, and nftables ruleset."""
    return [net.run("node", *command) for command in (
        ("ip", "rule"), ("ip", "-6", "rule"), ("ip", "route", "show", "table", "all"), ("ip", "-6", "route", "show", "table", "all"),
        ("nft", "list", "ruleset"))]


def until_clean(net, before):
    until(lambda: traces(net) == before, PATIENCE, "nothing is left")


def test_answers(net):
    client_uses(net, "west")
    with running(net, *peers(value=None)) as s:
        until_up(s)
        assert answered(net) == set()
        s.put(*SERVICE, *peers())
        until_answered(net)
        assert {p.get("return") for p in s.bgp().values()} == {"same-way"}
        assert tables_after_boot(own_tables(net, "node")) == []
        check_reload(net, "node")
        client_uses(net, "east")  # each router gets the replies to its own requests
        assert answered(net) == ALL
        s.put(*SERVICE, *peers(value=None))
        until(lambda: answered(net, [POD]) == set(), PATIENCE, "no answers")


def test_a_client_in_the_subnet_of_the_node():
    """The router has a stateful firewall, so it must see both directions of a connection, or neither."""
    with Net() as net:
        namespaces(net, "node", "west", "client")
        forward(net, "node", "west")
        net.bridge("west", "br0")
        address(net, "west", "br0", "198.18.1.1/24", "2001:db8:1::1/64")
        for ns, n in (("node", 2), ("client", 9)):
            net.veth(ns, "eth0", "west", ns)
            net.run("west", "ip", "link", "set", ns, "master", "br0")
            address(net, ns, "eth0", f"198.18.1.{n}/24", f"2001:db8:1::{n}/64")
        address(net, "node", "lo", VIP + "/32", VIP6 + "/128")
        net.run("west", "nft", "table inet wall { chain f { type filter hook forward priority 0; ct state invalid drop; };"
                               " chain o { type filter hook output priority 0; icmp type redirect drop; icmpv6 type nd-redirect drop; }; }")
        net.run("west", "sh", "-c", "for f in /proc/sys/net/bridge/bridge-nf-call-ip*tables; do [ ! -e $f ] || echo 0 >$f; done")
        Frr(net, "west", PEER_AS, "198.18.1.1",
            [Neighbor("198.18.1.2", asn=MY_AS), Neighbor("2001:db8:1::2", asn=MY_AS, families=("ipv6",))]).start()
        server = net.popen("node", "python3", "-c", SERVER, stdout=subprocess.PIPE)
        server.stdout.readline()
        both = {(VIP, LOCAL), (VIP6, LOCAL)}

        def client_sends_to(n):
            net.run("client", "ip", "route", "replace", "default", "via", f"198.18.1.{n}")
            net.run("client", "ip", "-6", "route", "replace", "default", "via", f"2001:db8:1::{n}")

        client_sends_to(1)
        with running(net, *peers(value=None, routers=["west"])) as s:
            until_up(s, "west", "west-v6")
            assert answered(net, [LOCAL]) == set()
            s.put(*SERVICE, *peers(routers=["west"]))
            until(lambda: answered(net, [LOCAL]) == both, PATIENCE, "answers through the router")
            client_sends_to(2)
            assert answered(net, [LOCAL]) == both


def test_another_router_takes_over(net):
    client_uses(net, "west")
    with running(net, *peers()) as s:
        until_up(s)
        until_answered(net)
        net.run("node", "ip", "link", "set", "eth-w", "down")
        client_uses(net, "east")
        s.until_peer("west", lambda p: p["state"] != "Established")
        until_answered(net)
        net.run("node", "ip", "link", "set", "eth-w", "up")
        address(net, "node", "eth-w", "2001:db8:1::2/64")  # which the kernel has removed
        client_uses(net, "west")
        until_up(s)
        until_answered(net)
        assert "replies may not" not in s.log()


def test_nothing_is_left(net):
    before = traces(net)
    with running(net, *peers()) as s:
        until_up(s)
        assert all(now != then for now, then in zip(traces(net), before, strict=True))
    until_clean(net, before)
    with running(net, *peers()) as s:
        until_up(s)
        s.kill()
        assert traces(net) != before
    with running(net, *peers(value=None)):
        until_clean(net, before)


def test_others_remove_it(net):
    """Rules and routes are restored after a flush, such as by a restarting network manager or firewall."""
    client_uses(net, "west")
    with running(net, *peers()) as s:
        until_up(s)
        complete = traces(net)
        for family in ("-4", "-6"):
            net.run("node", "ip", family, "rule", "del", "pref", "1791")
            net.run("node", "ip", family, "route", "flush", "table", "17900")
        net.run("node", "nft", f"flush ruleset; {PROXY}")
        until(lambda: sorted(traces(net)[0]) == sorted(complete[0]), PATIENCE, "the rules are back")
        until_answered(net)


def test_what_stands_in_the_way(net):
    for args, prefix, told in (
            ((), (), "without --return-path; set speaker.returnPath"),
            (("--return-path",), ("setpriv", "--bounding-set=-net_admin", "--inh-caps=-net_admin"), "the capability NET_ADMIN is missing")):
        with running(net, *peers(), args=args, prefix=prefix) as s:
            s.until_log("replies may not leave the way", "west", told)
            assert told in s.bgp()["west"]["returnObstacle"]
            until_up(s)
    net.run("node", "sh", "-c", "echo 1 >/proc/sys/net/ipv4/conf/eth-w/rp_filter")
    net.run("node", "ip", "rule", "add", "pref", "900", "fwmark", "0x2000/0x2000", "lookup", "main")
    with running(net, *peers()) as s:
        s.until_log("replies may not leave the way", "an ip rule of another program")
        net.run("node", "ip", "rule", "del", "pref", "900")
        s.put(*SERVICE, *peers(routers=["west"]))
        s.until_log("replies may not leave the way", "rp_filter of the interface is 1")
        net.run("node", "sh", "-c", "echo 2 >/proc/sys/net/ipv4/conf/eth-w/rp_filter")
        s.put(*SERVICE, *peers())
        s.until_peer("west", lambda p: "returnObstacle" not in p, "nothing stands in the way")

# SPDX-License-Identifier: Apache-2.0
"""Compares who is served with and without steellb.io/gateway, in different layouts of a DMZ.

    far --- firewall --- eth0, with the default route: oak, elm, desk
                     --- eth1, with the pool:          oak, fir, guest, router --- branch

oak announces the IPs, and has a static route to `branch`. The firewall has none, and drops what comes from the wrong link.
NAT rules stand in for kube-proxy. The settings of other programs are imitated.
"""
import concurrent.futures
import contextlib
import itertools
import os
import socket

import pytest

from lab import lan, netns
from lab.folder import PATIENCE, Folder, Process, endpoints, l2_advertisement, node, pool, service
from lab.netns import InNamespace, until
from lab.second_link import annotated

pytestmark = pytest.mark.full

LAN, DMZ, WAN, BRANCH, POD = range(1, 6)
HOSTS = {LAN: {"firewall": 1, "oak": 11, "elm": 12, "desk": 9}, DMZ: {"firewall": 1, "router": 2, "oak": 11, "fir": 13, "guest": 9},
         WAN: {"firewall": 1, "far": 9}, BRANCH: {"router": 1, "branch": 9}, POD: {"oak": 1, "pod": 9}}
# By port. elm and fir stand for Pods on other nodes, and oak for one with hostNetwork.
SERVERS = {80: ("pod", POD), 81: ("elm", LAN), 82: ("oak", LAN), 83: ("fir", DMZ)}
CASES = set(itertools.product(("far", "desk", "guest", "branch"), (4, 6), SERVERS))


def at(version, subnet, host):
    return f"198.18.{subnet}.{host}" if version == 4 else f"2001:db8:{subnet}::{host}"


def cidr(version, subnet, host=0):
    return at(version, subnet, host) + ("/24" if version == 4 else "/64")


def both(*commands):
    """A shell script that runs these `ip` commands for each family."""
    return "".join(f"ip -{v} {command}\n".format(dmz=cidr(v, DMZ), branch=cidr(v, BRANCH), router=at(v, DMZ, 2), gateway=at(v, DMZ, 1),
                                                 own=at(v, DMZ, 11)) for v in (4, 6) for command in commands)


def sysctl(*settings):
    return "".join(f"sysctl -qw net.ipv4.conf.{setting}\n" for setting in settings)


class Site:
    def __init__(self, net, stack):
        self.net, self.stack, self.speaker = net, stack, None
        lan.namespaces(net, "switch", *{ns for hosts in HOSTS.values() for ns in hosts})
        lan.forward(net, "firewall", "router", "oak")
        for subnet, hosts in HOSTS.items():
            for ns, host in hosts.items():
                net.veth(ns, f"eth{subnet - 1}", "switch", f"{ns}{subnet}")
                lan.address(net, ns, f"eth{subnet - 1}", cidr(4, subnet, host), cidr(6, subnet, host))
                if host > 2 and (ns, subnet) != ("oak", DMZ):
                    self.sh(ns, "".join(f"ip route add default via {at(v, subnet, 1)}\n" for v in (4, 6)))
            net.bridge("switch", f"br{subnet}", *(f"{ns}{subnet}" for ns in hosts))
        self.sh("firewall", """nft 'table inet firewall { chain c { type filter hook forward priority 0; ct state invalid drop; }
            chain zones { type filter hook prerouting priority 0; meta l4proto tcp fib saddr . iif oif missing drop; }; }'""")
        self.sh("firewall", sysctl("all.rp_filter=1"))  # It also ignores ARP requests from other subnets.
        self.sh("oak", both("route add {branch} via {router}") + sysctl("all.rp_filter=0", *(f"eth{n}.rp_filter=0" for n in (0, 1, 4))))
        for v, ip in (4, "ip"), (6, "ip6"):
            rules = "".join(f"tcp dport {port} dnat to {at(v, subnet, HOSTS[subnet][ns])}; " for port, (ns, subnet) in SERVERS.items())
            net.run("oak", "nft", f"""table {ip} kube-proxy {{ chain services {{ type nat hook prerouting priority -100; {rules} }}
                chain sources {{ type nat hook postrouting priority 100; tcp dport {{ 81, 83 }} masquerade; }}; }}""")
        for port, (ns, _) in SERVERS.items():
            with InNamespace(net._name(ns)):
                stack.enter_context(socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True, backlog=4096))
        self.folder = Folder(os.path.join(net.folder, "manifests"))
        self.folder.put("all.yaml", node("oak"), pool("dmz", at(4, DMZ, 80) + "/32", at(6, DMZ, 80) + "/128"), endpoints("web", ["oak"]),
                        service("web", ipFamilies=["IPv4", "IPv6"], ipFamilyPolicy="RequireDualStack",
                                clusterIPs=["198.18.255.1", "2001:db8:ff::1"]))

    def sh(self, ns, script):
        return self.net.run(ns, "sh", "-ec", script)

    def advertise(self, gateway=None, interfaces=("eth1",)):
        made = l2_advertisement(interfaces=list(interfaces))
        self.folder.put("advertisement.yaml", annotated(made, gateway=gateway) if gateway else made)
        if self.speaker is None:
            self.speaker = Process(self.net, "oak", self.folder.path, "--return-path")
            self.stack.callback(self.speaker.stop)
            self.speaker.ready().until_status(lambda s: len(s["announcing"]) == 2)

    def _is_served(self, case):
        """The server must acknowledge the end, because a firewall lets the first reply of an asymmetric connection bypass it."""
        ns, version, port = case
        with InNamespace(self.net._name(ns)):
            s = socket.socket(socket.AF_INET if version == 4 else socket.AF_INET6)
        with s, contextlib.suppress(OSError, AssertionError):
            s.settimeout(1.5)
            s.connect((at(version, DMZ, 80), port))
            s.shutdown(socket.SHUT_WR)
            return until(lambda: s.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1) == b"\5", 1)  # FIN_WAIT2
        return False

    def served(self, cases=frozenset(CASES)):
        with concurrent.futures.ThreadPoolExecutor(len(CASES)) as threads:
            return set(itertools.compress(cases, threads.map(self._is_served, cases)))

    def until_served(self, cases):
        """All at once, so that a success from before a change does not count."""
        missing = set()

        def are_served():
            nonlocal missing
            missing = cases - self.served(cases)
            return not missing
        with contextlib.suppress(AssertionError):
            until(are_served, PATIENCE, step=0.5)
        assert not missing, f"{sorted(missing)}\n{self.speaker.log()}"


@pytest.fixture(name="site")
def site_fixture(net):
    if reason := netns.missing(("ip", "nft")):
        pytest.skip(reason)
    with contextlib.ExitStack() as stack:
        yield Site(net, stack)


def without(*parts):
    return {case for case in CASES if not set(parts) & set(case)}


GATEWAYS = f"{at(4, DMZ, 1)},{at(6, DMZ, 1)}"
NO_ADDRESS = both("route del {branch}", "addr flush dev eth1 scope global")
ON_LINK = both("route add {dmz} dev eth1", "route add {branch} via {router}")
OWN_TABLE = both("route add {dmz} dev eth1 table 100", "route add {branch} via {router} table 100", "route del {branch}",
                 "route add default via {gateway} table 100", "route del {dmz}", "rule add pref 5000 from {own} lookup 100")
BARE_POD = f"ip -4 addr flush dev eth4; ip addr add {at(4, POD, 1)} dev lo; ip route add {at(4, POD, 9)} dev eth4\n"
# What oak does differently, and the cases that the annotation must serve.
LAYOUTS = {
    "plain": ("", CASES),
    "a wide static route": ("ip route add 198.18.0.0/23 via 198.18.2.1; ip route add 2001:db8::/47 via 2001:db8:2::1", CASES),
    "a static route in an unused table": (both("route del {branch}", "route add {branch} via {router} table 100"), CASES),
    "a multipath route": (f"ip route replace {cidr(4, BRANCH)}" + 2 * f" nexthop via {at(4, DMZ, 2)}", CASES),
    "an IPv6 next hop": (f"ip route replace {cidr(4, BRANCH)} via inet6 {at(6, DMZ, 2)}", CASES),
    "no address": (NO_ADDRESS, without("guest", "branch", 83)),
    "no address, but routes": (NO_ADDRESS + ON_LINK, without(83)),
    "a private address": (NO_ADDRESS + "ip addr add 192.0.2.11/24 dev eth1\n" + sysctl("all.rp_filter=2"), without("guest", "branch", 83)),
    "a table for the link": (OWN_TABLE, without(83)),
    "a table for its destinations": (OWN_TABLE + both("rule add pref 5001 lookup 100 suppress_prefixlength 0"), CASES),
    "Tailscale and Calico": (BARE_POD + sysctl("all.src_valid_mark=1", "all.rp_filter=2"), CASES),
    "Tailscale on RHEL": (sysctl("all.src_valid_mark=1", "all.rp_filter=1", "eth1.rp_filter=2"), CASES),
    "Tailscale and Pods behind the default route": (
        f"ip route del {cidr(4, LAN)}; ip route replace default dev eth0\n" + sysctl("all.src_valid_mark=1", "eth0.rp_filter=1"), CASES),
    "NetBird": (sysctl("all.src_valid_mark=1", "all.rp_filter=2") +
                both("rule add pref 105 lookup main suppress_prefixlength 0", "rule add pref 110 not fwmark 0x1bd00 lookup 7120"),
                without("desk")),
    "firewalld": ("""nft 'table ip6 firewalld { chain c { type filter hook prerouting priority 10
                     meta l4proto tcp fib saddr . mark . iif oif missing drop; }; }'""", without(6) | without("far", "desk")),
}


@pytest.mark.parametrize("layout", LAYOUTS)
def test_the_annotation_only_adds_clients(site, layout):
    script, expected = LAYOUTS[layout]
    site.sh("oak", script)
    site.advertise()
    before = site.served()
    assert before <= without("far", "desk")
    site.advertise(GATEWAYS)
    site.until_served(before | expected)
    assert "replies may not leave" not in site.speaker.log()
    site.advertise()
    until(lambda: " 1790" not in site.sh("oak", both("rule", "route show table all")), PATIENCE, "the removal")


def test_a_route_via_the_own_ip_leads_to_the_link(site):
    """A copy that the kernel refuses would cause a warning some seconds later."""
    site.sh("oak", f"ip route add 198.18.60.0/24 via {at(4, DMZ, 11)} dev eth1")
    site.advertise(GATEWAYS)
    until(lambda: "198.18.60.0/24 dev eth1 table 17900" in site.sh("oak", "ip route show table all"), PATIENCE, "the copy")


def test_an_address_from_dhcpv6_identifies_the_link(site):
    site.sh("oak", f"ip addr del {cidr(6, DMZ, 11)} dev eth1; ip addr add {at(6, DMZ, 11)}/128 dev eth1")
    site.sh("oak", f"ip route add {cidr(6, DMZ)} dev eth1")
    site.advertise(GATEWAYS, interfaces=())
    site.until_served(CASES)


def test_static_routes_are_followed(site):
    site.sh("oak", both("route replace {branch} via {gateway}"))
    site.advertise(GATEWAYS)
    site.until_served(without("branch"))
    site.sh("oak", both("route replace {branch} via {router}", "route add {branch} via {gateway} metric 2000"))
    site.until_served(CASES)
    site.sh("oak", both("route replace {branch} via {router} mtu 1400"))
    until(lambda: site.sh("oak", both("route show table 17900")).count("mtu 1400") == 2, PATIENCE, "the MTU of the copies")
    site.sh("oak", both("route flush {branch}"))
    until(lambda: site.sh("oak", both("route show table 17900")).count("via") == 2, PATIENCE, "only the default routes")


def test_a_gateway_of_another_subnet_is_used_only_where_it_answers(site):
    site.sh("oak", NO_ADDRESS)
    site.sh("firewall", "nft flush ruleset\n" + sysctl("all.rp_filter=0", "eth0.rp_filter=0", "all.arp_ignore=1"))
    site.advertise("192.0.2.1", interfaces=("eth0", "eth1"))
    site.speaker.until_log("the gateway does not answer", "192.0.2.1")
    site.until_served(without("branch", 83))
    site.advertise(GATEWAYS, interfaces=("eth0", "eth1"))
    until(lambda: site.sh("oak", both("route show table all")).count("dev eth1 table 1790") == 2, PATIENCE, "the routes")
    assert "dev eth0 table 1790" not in site.sh("oak", both("route show table all"))


@pytest.mark.parametrize(("script", "cause"), [
    (NO_ADDRESS + sysctl("all.rp_filter=2"), "rp_filter drops routed clients while eth1 has no IPv4 address"),
    ("ip route del default\n" + sysctl("all.rp_filter=2"), "rp_filter of eth1 drops routed clients without a default route"),
    ("ip link set eth1 down", "the kernel refuses a route or rule for eth1 (Network is down)")], ids=["address", "route", "link"])
def test_a_lasting_fault_begins_with_its_cause(site, script, cause):
    site.advertise(GATEWAYS)
    site.sh("oak", script)
    site.speaker.until_log(f'"{cause}, so node oak cannot use steellb.io/gateway')

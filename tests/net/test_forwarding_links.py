# SPDX-License-Identifier: Apache-2.0
"""Connection forwarding is active only where it works: on the links of the clients, and for our own IPs."""
import socket

import pytest

from lab import lan, netns
from lab.folder import NAMESPACE, NODES, PATIENCE, endpoints, l2_advertisement, pool, service
from lab.forwarding import VIPS, Site, broken, verified
from lab.netns import InNamespace, until

pytestmark = pytest.mark.full

OUTSIDE = "192.0.2.200"  # in no subnet of the nodes
NO_ADDRESS = "IPv4 on eth1: this node has no address in a subnet there"


@pytest.fixture
def site(net):
    if reason := netns.missing(("ip", "nft")):
        pytest.skip(reason)
    with Site(net, NODES) as made:
        yield made


def put_service(site, name, ip, **spec):
    site.api.put("services", {**service(name, **spec), "status": {"loadBalancer": {"ingress": [{"ip": ip}]}}})


def metallb(kind, version, **spec):
    return {"apiVersion": "metallb.io/" + version, "kind": kind, "metadata": {"name": "one", "namespace": NAMESPACE}, "spec": spec}


def add_second_link(site):
    """The nodes have no address there, and their default route stays on the first link."""
    for ns in ("client", *NODES):
        site.net.veth(ns, "eth1", "lan", ns + "1")
    site.net.bridge("lan", "br1", *(ns + "1" for ns in ("client", *NODES)))
    lan.address(site.net, "client", "eth1", "192.0.2.1/24")
    for name in NODES:
        site.net.run(name, "ip", "route", "add", "default", "via", lan.CLIENT4)
    site.api.put("ipaddresspools", pool("outside", OUTSIDE + "/32"))
    put_service(site, "outside", OUTSIDE)
    site.api.put("endpointslices", endpoints("outside"))


def until_reason(site, name, text):
    site.until_status(name, lambda s: not s["active"] and text in s.get("reason", ""))


def test_a_link_on_which_only_clients_have_addresses(site):
    """No client has asked for the IP, as after a move."""
    add_second_link(site)
    site.start()
    for name in NODES:
        site.until_status(name, lambda s: verified(s) == 4 and NO_ADDRESS in s.get("reason", ""))
    site.api.put("l2advertisements", l2_advertisement(interfaces=["eth0"]))
    site.until_status("oak", lambda s: s["active"])


def test_a_link_that_only_the_requests_of_clients_reveal(site):
    def has_noticed():
        with InNamespace(site.net._name("client")), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
            s.sendto(b"", (OUTSIDE, 9))
        return "REACHABLE" in site.net.run("client", "ip", "neigh", "show", OUTSIDE)
    add_second_link(site)
    for i, name in enumerate(NODES, 1):
        lan.address(site.net, name, "eth1", f"203.0.113.{i}/32")
    site.start()
    site.until_active()
    until(has_noticed, PATIENCE, "an ARP reply")
    until(lambda: any(NO_ADDRESS in site.status(name).get("reason", "") for name in NODES), 4, "the reason, without a grace period")
    for name in NODES:
        site.until_status(name, lambda s: not s["active"])


def test_a_link_that_the_advertisement_names(site):
    add_second_link(site)
    site.api.put("l2advertisements", l2_advertisement(ipAddressPools=["home"]),
                 l2_advertisement("second", ipAddressPools=["outside"], interfaces=["eth1"]))
    site.start()
    for name in NODES:
        site.until_status(name, lambda s: verified(s) == 4 and NO_ADDRESS in s.get("reason", ""))


def test_the_link_of_an_unnumbered_bgp_peer(site):
    add_second_link(site)
    site.api.put("l2advertisements", l2_advertisement(ipAddressPools=["home"]))
    site.api.put("bgpadvertisements", metallb("BGPAdvertisement", "v1beta1", ipAddressPools=["outside"]))
    site.api.put("bgppeers", metallb("BGPPeer", "v1beta2", myASN=64512, peerASN=64513, interface="eth1"))
    site.start()
    site.until_status("oak", lambda s: verified(s) == 4 and NO_ADDRESS in s.get("reason", ""))


def test_one_pool_in_two_small_subnets(site):
    site.api.put("ipaddresspools", pool("small", "192.0.2.10/32", "192.0.2.26/32"))
    for link, first in (1, 0), (2, 16):
        for i, name in enumerate(NODES, first + 1):
            site.net.veth(name, f"eth{link}", "lan", f"{name}{link}")
            lan.address(site.net, name, f"eth{link}", f"192.0.2.{i}/28")
        site.net.bridge("lan", f"br{link}", *(f"{name}{link}" for name in NODES))
        put_service(site, f"small{link}", f"192.0.2.{first + 10}")
    site.start()
    site.until_status("oak", lambda s: s["active"])
    assert {link["interface"] for link in site.status("oak")["links"]} == {"eth0", "eth1", "eth2"}


def test_a_firewall_that_lets_nodes_send_only_to_nodes(site):
    site.net.run("elm", "nft", "table inet guard { chain c { type filter hook output priority 0; "
                 f"ip daddr {VIPS[0]} drop; ip6 daddr {VIPS[1]} drop; }}; }}")
    site.start()
    until_reason(site, "oak", "elm does not return test packets")
    connections = site.open_through("oak")
    site.steer("elm")
    assert broken(connections) == len(connections)


def test_a_vpn_route_to_the_pool(site):
    for name in NODES:
        site.net.run(name, "ip", "-batch", "-", stdin="tuntap add vpn0 mode tun\nlink set vpn0 up\n"
                     "route add 198.18.64.0/18 dev vpn0 table 52\nrule add pref 5270 table 52\n")
    site.start()
    site.until_active()
    connections = site.open_through("oak")
    site.steer("elm")
    assert broken(connections) == 0


def test_the_rules_have_only_our_own_ips(site):
    foreign, own = {"class": "198.18.64.7", "no-pool": "198.18.9.9", "node": site.at["oak"][0]}, "198.18.64.8"
    site.api.put("ipaddresspools", pool("nodes", foreign["node"] + "/32"))
    put_service(site, "class", foreign["class"], loadBalancerClass="example.com/vpn")
    put_service(site, "no-pool", foreign["no-pool"])
    put_service(site, "node", foreign["node"])
    put_service(site, "own", own)
    site.start()
    site.until_active()
    rules = site.net.run("oak", "nft", "list", "ruleset")
    assert [ip for ip in (*foreign.values(), own) if f"{ip} timeout" in rules.replace(f". {ip} timeout", "")] == [own]

# SPDX-License-Identifier: Apache-2.0
"""`steellb run` with steellb.io/peer-from, steellb.io/source-from and steellb.io/asn. tests/cluster has two racks."""
import json

import pytest

from lab.bgp import PEER_AS, ROUTER, ROUTER6, SPEAKER, SPEAKER6, announced, bgp_peer, cable, frr, speaker, to_speaker
from lab.folder import PATIENCE, node
from lab.lan import address
from lab.netns import until
from lab.one_peer import annotated, gateway_peer
from lab.peers import Frr

VIP, VIP6 = "198.18.0.10", "2001:db8:ff00::10"


@pytest.fixture(autouse=True)
def needs_frr():
    if Frr.missing():
        pytest.skip(Frr.missing())


def test_only_a_stable_address_is_the_source(net):
    cable(net)
    net.run("speaker", "sysctl", "-qw", "net.ipv6.conf.eth0.use_tempaddr=2", "net.ipv6.conf.eth0.accept_dad=1",
            "net.ipv6.conf.eth0.dad_transmits=1000")
    net.run("speaker", "ip", "-batch", "-", stdin=f"""addr del {SPEAKER6}/64 dev eth0
        addr add {VIP6}/32 dev eth0 nodad
        addr add 2001:db8::3/64 dev eth0 nodad preferred_lft 0
        addr add 2001:db8::4/64 dev eth0
    """.strip() + "\n")
    net.run("speaker", "sysctl", "-qw", "net.ipv6.conf.eth0.accept_dad=0")
    stable = "2001:db8::ffff:ffff:ffff:fffe"  # higher than any temporary address
    router = frr(net, to_speaker(stable, passive=True, families=("ipv6",)))
    with speaker(net, annotated(bgp_peer("router", ROUTER6, connectTime="1s"), source_from="eth0"), *announced(VIP6)) as s:
        s.until_peer("router", lambda p: "no address of this node matches steellb.io/source-from" in p.get("lastError", ""))
        s.stop()
    net.run("speaker", "ip", "addr", "add", stable + "/64", "dev", "eth0", "nodad", "mngtmpaddr")
    until(lambda: net.run("speaker", "ip", "addr", "show", "temporary", "-tentative"), PATIENCE, "a temporary address")
    with speaker(net, annotated(bgp_peer("router", ROUTER6, connectTime="1s"), source_from="eth0"), *announced(VIP6)) as s:
        s.until_peer("router", lambda p: "sourceAddress" in p)
        assert s.bgp()["router"]["sourceAddress"] == stable
        assert router.until_routes("ipv6", [VIP6 + "/128"])[VIP6 + "/128"][0].next_hops[0] == stable


def test_gateways_that_appear_later(net):
    """The IPv6 gateway is link-local. Replies return through both."""
    cable(net)
    address(net, "router", "eth0", "fe80::1/64", "192.0.2.254/24")
    own = net.link_local("speaker", "eth0")
    router = frr(net, to_speaker(SPEAKER, asn=64601, passive=True),
                 to_speaker(own, asn=64601, passive=True, families=("ipv6",), extra=("interface eth0",)))
    net.run("router", "nft", "table ip vrrp { chain c { type filter hook input priority 0; "
                             "ip daddr 192.0.2.254 tcp dport 179 reject with tcp reset; }; }")
    peers = [annotated(gateway_peer(name, value, PEER_AS, connectTime="1s"), **{"return": "same-way"})
             for name, value in (("four", "gateway"), ("six", "gateway-ipv6"))]

    def return_routers():
        routes = (r for family in ("-4", "-6") for r in json.loads(net.run("speaker", "ip", "-j", family, "route", "show", "table", "all")))
        return {r["gateway"] for r in routes if "table" in r and "gateway" in r}

    with net.capture("router", "eth0", "icmp6 and ip6[40] == 134") as advertisements, \
            speaker(net, *peers, *announced(VIP, VIP6), args=("--return-path",)) as s:
        s.folder.put("nodes.yaml", annotated(node("speaker"), asn="64601"))
        s.until_peer("six", lambda p: "the node has no IPv6 default gateway" in p.get("lastError", "") and p["localASN"] == 64601)
        net.run("speaker", "ip", "route", "add", "default", "via", "192.0.2.254")
        s.until_peer("four", lambda p: "VRRP" in p.get("hint", ""))
        net.run("speaker", "ip", "route", "replace", "default", "via", ROUTER)
        net.run("speaker", "ip", "route", "add", "default", "via", "fe80::1", "dev", "eth0")
        assert router.until_routes("ipv4", [VIP + "/32"])[VIP + "/32"][0].as_path == "64601"
        assert router.until_routes("ipv6", [VIP6 + "/128"])[VIP6 + "/128"][0].next_hops[0] == SPEAKER6
        until(lambda: return_routers() == {ROUTER, "fe80::1"}, PATIENCE, "the return routes")
        assert advertisements.bytes() == [], "only a peer with spec.interface needs router advertisements"


def test_the_gateway_of_the_source_interface_comes_first(net):
    cable(net)
    net.veth("speaker", "eth1", "router", "eth1")
    address(net, "speaker", "eth1", "198.51.100.2/24")
    net.run("speaker", "ip", "route", "add", "default", "via", "198.51.100.1", "metric", "10")
    net.run("speaker", "ip", "route", "add", "default", "via", ROUTER, "metric", "20")
    with speaker(net, annotated(gateway_peer("router", "gateway", PEER_AS), source_from="eth0")) as s:
        s.until_peer("router", lambda p: ROUTER in p.values())

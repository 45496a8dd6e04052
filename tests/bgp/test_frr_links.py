# SPDX-License-Identifier: Apache-2.0
"""Link events that must not end a session with FRR: addresses, routes and router advertisements that come and go."""
import contextlib
import socket
import struct
import time

import pytest

from lab.bgp import (MY_AS, PEER_AS, ROUTER, SPEAKER, address, announced, bfd_profile, cable, dissected, frr, namespaces, peer,
                     speaker, to_speaker, unnumbered)
from lab.folder import NAMESPACE
from lab.netns import until
from lab.peers import PATIENCE, Frr, Neighbor

ADDRESS, ROUTE = "198.18.0.10", "198.18.0.10/32"
STILL = 4  # seconds in which a lost address or route would have ended the session

pytestmark = pytest.mark.skipif(Frr.missing() is not None, reason=str(Frr.missing()))


@contextlib.contextmanager
def undisturbed(router, s, who=SPEAKER):
    """Asserts that the same session is up STILL seconds later, and FRR kept the route all the time."""
    before = s.bgp()["router"]["established"], router.neighbor(who)["connectionsEstablished"]
    yield
    end = time.monotonic() + STILL
    while time.monotonic() < end:
        assert set(router.routes("ipv4")) == {ROUTE}
        time.sleep(0.2)
    assert (s.bgp()["router"]["established"], router.neighbor(who)["connectionsEstablished"]) == before


def until_up(router, s, who=SPEAKER, bfd=False):
    router.until_established(who)
    router.until_routes("ipv4", [ROUTE])
    s.until_peer("router", lambda p: p["state"] == "Established" and (not bfd or p["bfd"]["state"] == "up"))


# --- numbered ---


def test_address_goes_and_comes_back(net):
    """As network managers do it when a configuration is applied or a lease is renewed."""
    cable(net)
    router = frr(net, to_speaker())
    with dissected(net), speaker(net, peer(), *announced(ADDRESS)) as s:
        until_up(router, s)
        with undisturbed(router, s):
            net.run("speaker", "sh", "-c", f"ip addr del {SPEAKER}/24 dev eth0; sleep 0.1; ip addr add {SPEAKER}/24 dev eth0")
        net.run("speaker", "ip", "addr", "del", SPEAKER + "/24", "dev", "eth0")
        s.until_peer("router", lambda p: p["state"] != "Established", "the address stays away")
        net.run("speaker", "ip", "addr", "add", SPEAKER + "/24", "dev", "eth0")
        until_up(router, s)


def test_address_is_replaced(net):
    """A new address in the same network, as with a new lease: the old connection receives nothing more. The hold time is 90 s."""
    cable(net)
    router = frr(net, to_speaker(), to_speaker("192.0.2.3"))
    with speaker(net, peer(), *announced(ADDRESS)) as s:
        until_up(router, s)
        net.run("speaker", "sh", "-c", f"ip addr del {SPEAKER}/24 dev eth0; ip addr add 192.0.2.3/24 dev eth0")
        router.until_established("192.0.2.3")
        s.until_peer("router")


def test_route_goes_and_comes_back(net):
    """The change is visible only in the routing table."""
    cable(net)
    router = frr(net, to_speaker())
    route = ("192.0.2.0/24", "dev", "eth0", "src", SPEAKER)
    with speaker(net, peer(), *announced(ADDRESS)) as s:
        until_up(router, s)
        with undisturbed(router, s):
            net.run("speaker", "sh", "-c", f"ip route del {' '.join(route)}; sleep 0.1; ip route add {' '.join(route)}")
        net.run("speaker", "ip", "route", "del", *route)
        s.until_peer("router", lambda p: p["state"] != "Established", "the route stays away")
        net.run("speaker", "ip", "route", "add", *route)
        until_up(router, s)


def test_carrier_goes_and_comes_back(net):
    """A new session would make the router rehash its ECMP flows. If the router lost its link too, it has closed the session."""
    namespaces(net, "speaker", "router", "lan")
    for ns, port, own in (("speaker", "ps", SPEAKER), ("router", "pr", ROUTER)):
        net.veth(ns, "eth0", "lan", port)
        address(net, ns, "eth0", own + "/24")
    net.bridge("lan", "br0", "ps", "pr")
    router = frr(net, to_speaker())
    with speaker(net, peer(), *announced(ADDRESS)) as s:
        until_up(router, s)
        with undisturbed(router, s):
            net.run("lan", "sh", "-c", "ip link set ps down; sleep 1.5; ip link set ps up")
        # The next regular KEEPALIVE is due after at least 45 s, and the router's own farewell is lost.
        net.run("speaker", "nft", "table inet t { chain i { type filter hook input priority 0; tcp flags & (fin | psh) != 0 drop; }; }")
        net.run("lan", "sh", "-c", "ip link set ps down; ip link set pr down; sleep 2; ip link set pr up; ip link set ps up")
        until(lambda: s.bgp()["router"]["state"] != "Established", 20, "the speaker notices that the session is closed")
        net.run("speaker", "nft", "delete table inet t")
        until_up(router, s)


def test_two_interfaces_in_the_network_of_the_router(net):
    """BFD goes where the kernel sends the packets of BGP, whatever the order of the interfaces."""
    namespaces(net, "speaker", "router", "lan")
    for ns, name, port in (("speaker", "eth1", "p1"), ("speaker", "eth0", "p0"), ("router", "eth0", "pr")):
        net.veth(ns, name, "lan", port)
    net.bridge("lan", "br0", "p1", "p0", "pr")
    address(net, "router", "eth0", ROUTER + "/24")
    net.run("speaker", "ip", "addr", "add", "192.0.2.3/24", "dev", "eth1", "noprefixroute")
    net.run("speaker", "ip", "route", "add", "192.0.2.0/24", "dev", "eth1", "src", "192.0.2.3", "metric", "200")
    address(net, "speaker", "eth0", SPEAKER + "/24")
    router = frr(net, to_speaker(bfd=True))
    with speaker(net, peer(bfdProfile="fast"), bfd_profile(), *announced(ADDRESS)) as s:
        until_up(router, s, bfd=True)


def test_edits_that_change_nothing(net):
    """Equivalent edits of a BGPPeer keep the session. Uses BFD, since FRR treats a planned BFD shutdown as a failure."""
    cable(net)
    router = frr(net, to_speaker(bfd=True))
    common = announced(ADDRESS)
    empty = {"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/basic-auth", "metadata": {"name": "none", "namespace": NAMESPACE},
             "data": {"password": ""}}
    with dissected(net), speaker(net, peer(bfdProfile="fast"), bfd_profile(), *common) as s:
        until_up(router, s, bfd=True)
        with undisturbed(router, s):
            for spec in ({"sourceAddress": SPEAKER}, {}, {"peerPort": 179}, {"holdTime": "90s", "keepaliveTime": "30s"},
                         {"localASN": MY_AS}, {"routerID": router.neighbor(SPEAKER)["remoteRouterId"]}, {"bfdProfile": "alike"},
                         {"passwordSecret": {"name": "none"}},
                         {"nodeSelectors": [{"matchExpressions": [{"key": "rack", "operator": "DoesNotExist"}]}]}):
                before = s.status()["readings"]
                s.put(peer(**{"bfdProfile": "fast", **spec}), bfd_profile(), bfd_profile("alike"), empty, *common)
                s.until_status(lambda x, before=before: x["readings"] > before, "the folder is read")
                assert "refused" not in s.status(), spec


def test_bfd_taken_away(net):
    """BFD is removed on the speaker, then on the router; the BGP session is unaffected."""
    cable(net)
    router = frr(net, to_speaker(bfd=True))
    common = announced(ADDRESS)
    with dissected(net), speaker(net, peer(bfdProfile="fast"), bfd_profile(), *common) as s:
        until_up(router, s, bfd=True)
        with undisturbed(router, s):
            s.put(peer(), *common)
            s.until_peer("router", lambda p: "bfd" not in p)
        with undisturbed(router, s):
            router.configure(f"router bgp {PEER_AS}", f"no neighbor {SPEAKER} bfd")
        s.put(peer(bfdProfile="fast"), bfd_profile(), *common)
        router.configure(f"router bgp {PEER_AS}", f"neighbor {SPEAKER} bfd")
        until_up(router, s, bfd=True)


# --- unnumbered ---


def advertise(net, ns):
    """One router advertisement of that host."""
    with net.socket(ns, "eth0", socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as raw:
        raw.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
        index = int(net.run(ns, "cat", "/sys/class/net/eth0/ifindex"))
        raw.sendto(struct.pack(">BBHBBHII", 134, 0, 0, 64, 0, 0, 0, 0), ("ff02::1", 0, 0, index))


def shared_link(net):
    namespaces(net, "lan", "speaker", "router", "guest")
    for ns in ("speaker", "router", "guest"):
        net.veth(ns, "eth0", "lan", ns)
    net.bridge("lan", "br0", "speaker", "router", "guest")
    for ns in ("speaker", "router", "guest"):
        net.link_local(ns, "eth0")


def test_a_stranger_advertises_itself(net):
    shared_link(net)
    router = frr(net, Neighbor(interface="eth0", asn="external", extended_next_hop=True))
    with speaker(net, peer({"interface": "eth0"}), *announced(ADDRESS)) as s:
        until_up(router, s, "eth0")
        with undisturbed(router, s, "eth0"):
            advertise(net, "guest")


def test_a_stranger_advertises_itself_before_there_is_a_session(net):
    """The most recent RA comes from a host without BGP; the speaker then tries the other router."""
    shared_link(net)
    router = frr(net, Neighbor(interface="eth0", asn="external", extended_next_hop=True, passive=True))
    guest = net.link_local("guest", "eth0")
    net.run("router", "nft", "add table inet hole; add chain inet hole in { type filter hook input priority 0; }; "
            "add rule inet hole in tcp dport 179 drop")
    with speaker(net, peer({"interface": "eth0"}), *announced(ADDRESS)) as s:
        s.until_peer("router", lambda p: p.get("address"), "the router is found")

        def meets_guest():
            advertise(net, "guest")
            return s.bgp()["router"].get("address") == guest
        until(meets_guest, PATIENCE, "the stranger is taken for the peer")
        net.run("router", "nft", "delete table inet hole")
        until_up(router, s, "eth0")


def test_advertisements_stop(net):
    """The session outlives the last RA's validity through KEEPALIVEs. After a reset, the speaker reconnects without a new RA."""
    unnumbered(net)
    router = frr(net, Neighbor(interface="eth0", asn="external", extended_next_hop=True))
    with speaker(net, peer({"interface": "eth0"}), *announced(ADDRESS)) as s:
        until_up(router, s, "eth0")
        net.run("speaker", "nft", "add table inet ra; add chain inet ra in { type filter hook input priority 0; }; "
                "add rule inet ra in icmpv6 type nd-router-advert drop")
        s.until_log("router gone")
        with undisturbed(router, s, "eth0"):
            pass
        router.clear("eth0")
        until(lambda: s.bgp()["router"]["established"] == 2, PATIENCE, "another session without advertisements")

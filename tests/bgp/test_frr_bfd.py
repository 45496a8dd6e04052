# SPDX-License-Identifier: Apache-2.0
"""BFD with FRR: profile timers, the effect of a BFD failure on BGP, and events that must not disturb BFD."""
import signal
import subprocess
import time

import pytest

from lab import old_kernel
from lab.bgp import (FAR, ROUTER, ROUTER6, SPEAKER, SPEAKER6, announced, bfd_profile, bridge, cable, dissected, forward, frr,
                     notifications, peer, speaker, to_speaker, two_hops, with_address)
from lab.folder import endpoints, pool, service
from lab.netns import until
from lab.peers import PATIENCE, Frr
from lab.programs import prioritize

ADDRESS, ROUTE = "198.18.0.10", "198.18.0.10/32"
STILL = 3  # seconds to wait when checking that nothing happens

pytestmark = pytest.mark.skipif(Frr.missing() is not None, reason=str(Frr.missing()))


def fast_peer(where=ROUTER, **spec):
    return peer(where, **{"bfdProfile": "fast", **spec})


def until_both(router, s, of=SPEAKER):
    router.until_established(of)
    s.until_peer("router", lambda p: p["state"] == "Established" and p["bfd"]["state"] == "up", "BGP and BFD")
    return router.until_bfd()


def favor_bfd(router, s):
    """A busy machine can keep either side from running for longer than the detection time. A blocked event loop still fails BFD."""
    prioritize(s.pid())
    prioritize(router.processes[1].pid)


def until_calm(router, s):
    """Returns how often BFD has been down. FRR 10.3 restarts BFD once when the first BGP session is up, and FRR 10.7 does not."""
    favor_bfd(router, s)
    until_both(router, s)
    if router.release() >= (10, 0):
        time.sleep(STILL)
        s.until_peer("router", lambda p: p["bfd"]["downs"] <= 1 and p["bfd"]["state"] == "up", "BFD after at most one restart")
    return s.bgp()["router"]["bfd"]["downs"]


def skip_if_bgp_waits():
    if Frr.release() >= (10, 0):
        pytest.skip("not applicable: this release of FRR does without BGP while BFD is down")


PROFILES = [  # our profile; receive, transmit, echo, multiplier as FRR sees them
    ("defaults", {}, (300, 300, 50, 3)),
    ("full", {"receiveInterval": 60, "transmitInterval": 61, "echoInterval": 62, "detectMultiplier": 5, "minimumTtl": 254},
     (60, 61, 62, 5)),
    ("echo", {"receiveInterval": 80, "transmitInterval": 81, "echoInterval": 82, "echoMode": True}, (80, 81, 82, 3)),
    ("passive", {"receiveInterval": 93, "transmitInterval": 95, "echoInterval": 97, "passiveMode": True, "minimumTtl": 253},
     (93, 95, 97, 3)),
]


@pytest.mark.parametrize("profile, told", [r[1:] for r in PROFILES], ids=[r[0] for r in PROFILES])
def test_profile(net, profile, told):
    cable(net)
    forward(net, "speaker", "router")  # needed to loop back the peer's echo packets
    router = frr(net, to_speaker(bfd=True))
    ipv4 = announced(ADDRESS)
    ipv4[0] = pool("all", "198.18.0.0/16")  # MetalLB has no echo with pools of IPv6
    with dissected(net), speaker(net, fast_peer(), bfd_profile(**profile), *ipv4) as s:
        until_both(router, s)

        def heard():
            p = router.until_bfd()
            return tuple(p[f"remote-{k}"] for k in ("receive-interval", "transmit-interval", "echo-receive-interval", "detect-multiplier"))
        until(lambda: heard() == told, PATIENCE, f"timers {told}", step=0.1)
        router.until_routes("ipv4", [ROUTE])


@pytest.mark.parametrize("at, of, far", [(ROUTER6, SPEAKER6, False), (FAR, SPEAKER, True)], ids=["IPv6", "multihop"])
def test_other_sessions(net, at, of, far):
    (two_hops if far else cable)(net)
    family = "ipv6" if ":" in at else "ipv4"
    address = "2001:db8:ff00::10" if family == "ipv6" else ADDRESS
    neighbor = to_speaker(of, bfd=True, families=(family,), multihop=2 if far else 0)
    router = frr(net, neighbor, **({"ns": "far", "router_id": FAR} if far else {}))
    with dissected(net), speaker(net, fast_peer(at, ebgpMultiHop=far), bfd_profile(receiveInterval=100, transmitInterval=100),
                                 *announced(address)) as s:
        favor_bfd(router, s)
        p = until_both(router, s, of)
        assert p["multihop"] is far
        router.processes[1].send_signal(signal.SIGSTOP)
        s.until_peer("router", lambda p: p["bfd"]["downs"] == 1, "BFD notices")
        s.until_peer("router", lambda p: "bfd" in p["lastError"].lower(), "BGP is told")
        router.processes[1].send_signal(signal.SIGCONT)
        until_both(router, s, of)


@pytest.mark.parametrize("ours, theirs",
                         [({"ttlSecurityHops": 1}, {"ttl_security": 1}), ({"ebgpMultiHop": True}, {}), ({}, {"multihop": 2})],
                         ids=["GTSM", "speaker", "router"])
def test_neighbours_disagree_about_hops(net, ours, theirs):
    """Directly connected peers. FRR uses the multihop port with ttl-security and ebgp-multihop."""
    cable(net)
    router = frr(net, to_speaker(bfd=True, **theirs))
    with dissected(net), speaker(net, fast_peer(**ours), bfd_profile(), *announced(ADDRESS)) as s:
        assert until_both(router, s)["multihop"] is bool(theirs)
        router.until_routes("ipv4", [ROUTE])


def test_before_linux_5_1(net):
    """There is no SO_BINDTOIFINDEX."""
    as_on_old = ("/usr/bin/python3", old_kernel.__file__)
    if subprocess.run([*as_on_old, "true"], check=False).returncode == old_kernel.SKIPPED:
        pytest.skip("no seccomp filters")
    cable(net)
    router = frr(net, to_speaker(bfd=True))
    with speaker(net, fast_peer(), bfd_profile(), *announced(ADDRESS), prefix=as_on_old) as s:
        until_both(router, s)


def test_silence_of_bfd_alone_is_told_to_the_peer(net):
    """RFC 9384: TCP still works, so FRR learns why."""
    cable(net)
    router = frr(net, to_speaker(bfd=True))
    with dissected(net) as capture, \
            speaker(net, fast_peer(), bfd_profile(receiveInterval=100, transmitInterval=100), *announced(ADDRESS)) as s:
        before = until_calm(router, s)
        bfdd = router.processes[1]
        bfdd.send_signal(signal.SIGSTOP)
        try:
            s.until_peer("router", lambda p: p["bfd"]["downs"] == before + 1, "BFD notices")
        finally:
            bfdd.send_signal(signal.SIGCONT)  # vtysh asks it, too
        # bfdd reports its own failure when it goes on. If the next BGP session is up by then, FRR ends that one, too.
        until(lambda: router.neighbor(SPEAKER)["connectionsDropped"] >= 1, PATIENCE, "the end of the session")
        until_both(router, s)
        router.until_routes("ipv4", [ROUTE])
    assert notifications(capture)[0] == (6, 9)  # a Hard Reset with that inside, since FRR has the N bit of RFC 8538


def test_a_black_hole_ends_bgp_at_once(net):
    """The link stays up but drops all packets: the session ends before the hold time of 90 s expires."""
    bridge(net, ("speaker",))
    of = "192.0.2.11"
    router = frr(net, to_speaker(of, bfd=True))
    with dissected(net, sender=(of,)) as capture, \
            speaker(net, fast_peer(), bfd_profile(receiveInterval=100, transmitInterval=100), *announced(ADDRESS)) as s:
        until_both(router, s, of)
        net.run("lan", "ip", "link", "set", "br0", "down")
        s.until_peer("router", lambda p: p["state"] != "Established", "the session ends")
        assert s.bgp()["router"]["holdExpirations"] == 0
        router.until_routes("ipv4", [])
        net.run("lan", "ip", "link", "set", "br0", "up")
        until_both(router, s, of)
        router.until_routes("ipv4", [ROUTE])
    assert (6, 9) in notifications(capture, sender=(of,))


def test_more_services_disturb_nothing(net):
    cable(net)
    router = frr(net, to_speaker(bfd=True))
    with dissected(net), speaker(net, fast_peer(), bfd_profile(receiveInterval=50, transmitInterval=50), *announced(ADDRESS)) as s:
        before = until_calm(router, s)
        objects, prefixes = [*announced(ADDRESS)], [ROUTE]
        for i in range(8):
            a = f"198.18.1.{i}"
            objects += [with_address(service(f"more{i}"), a), endpoints(f"more{i}", ("speaker",))]
            prefixes.append(a + "/32")
            s.put(fast_peer(), bfd_profile(receiveInterval=50, transmitInterval=50), *objects)
            router.until_routes("ipv4", prefixes)
        assert router.neighbor(SPEAKER)["connectionsDropped"] == 0
        assert s.bgp()["router"]["bfd"]["downs"] == before


@pytest.mark.unsanitized
def test_thousands_of_objects_disturb_nothing(net):
    """Reading the objects takes longer than the router's BFD detection time."""
    cable(net)
    router = frr(net, to_speaker(bfd={"receive-interval": 50, "transmit-interval": 50}))
    others = [service(f"other{i}", type="ClusterIP") for i in range(12000)]
    with speaker(net, fast_peer(), bfd_profile(receiveInterval=50, transmitInterval=50), *announced(ADDRESS)) as s:
        before = until_calm(router, s)
        for count in (len(others), len(others) - 1, 0):
            readings = s.status()["readings"]
            s.folder.put("others.yaml", *others[:count])
            s.until_status(lambda x: x["readings"] > readings)
        assert router.neighbor(SPEAKER)["connectionsDropped"] == 0
        assert s.bgp()["router"]["bfd"]["downs"] == before


def test_a_profile_may_come_change_and_go(net):
    """The BGP session stays up. FRR 8.4 would end it on AdminDown, contrary to RFC 5882 4.2, so BFD keeps running until BGP ends."""
    skip_if_bgp_waits()
    cable(net)
    router = frr(net, to_speaker(bfd={"receive-interval": 100, "transmit-interval": 100}))
    with dissected(net), speaker(net, fast_peer(bfdProfile=""), *announced(ADDRESS)) as s:
        favor_bfd(router, s)
        router.until_established(SPEAKER)
        router.until_bfd("down")
        for ms in (100, 150, 70):
            s.put(fast_peer(), bfd_profile(receiveInterval=ms, transmitInterval=ms), *announced(ADDRESS))
            until(lambda: router.until_bfd()["remote-receive-interval"] == ms, PATIENCE, f"{ms} ms")
        assert router.neighbor(SPEAKER)["connectionsDropped"] == 0
        s.put(fast_peer(bfdProfile=""), *announced(ADDRESS))
        s.until_peer("router", lambda p: "bfd" not in p and p["state"] == "Established")
        assert router.neighbor(SPEAKER)["connectionsDropped"] == 0
        router.clear()
        router.until_bfd("down")
        router.until_routes("ipv4", [ROUTE])


def test_two_passive_sides_stay_down(net):
    """BGP works although BFD stays down."""
    skip_if_bgp_waits()
    cable(net)
    router = frr(net, to_speaker(bfd={"passive-mode": ""}))
    with dissected(net), speaker(net, fast_peer(), bfd_profile(passiveMode=True), *announced(ADDRESS)) as s:
        router.until_routes("ipv4", [ROUTE])
        time.sleep(STILL)
        assert s.bgp()["router"]["bfd"]["state"] == "down" and router.bfd_peers()[0]["status"] == "down"
        assert router.neighbor(SPEAKER)["connectionsDropped"] == 0

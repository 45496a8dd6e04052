# SPDX-License-Identifier: Apache-2.0
"""The default hold time and the delayed OPEN with real routers. test_bgp_fsm_open.c has the timing, with a fake clock."""
import contextlib
import os
import signal
import time

import pytest

from lab.bgp import (PEER_AS, ROUTER, ROUTER6, SPEAKER, SPEAKER6, announced, bfd_profile, bgp_peer, blackhole, cable, connections,
                     speaker, start, to_speaker)
from lab.folder import PATIENCE, binary
from lab.netns import until
from lab.peers import DefaultBird, Frr, GoBgp, OpenBgpd

WEB4, WEB6 = "198.18.0.10", "2001:db8:ff00::10"
ROUTE = WEB4 + "/32"
HOLDS = {Frr: 11, DefaultBird: 90, GoBgp: 90, OpenBgpd: 90}
ERROR_WAIT_S = 45  # BIRD waits for longer

full = pytest.mark.full
daemons = pytest.mark.parametrize("daemon", HOLDS, ids=lambda d: d.__name__)


def objects(**spec):
    return [bgp_peer("router", ROUTER, **spec), *announced(WEB4)]


def session(s, number=1, timeout=PATIENCE):
    """Waits until that session, or a later one, is established."""
    def found():
        peer = s.bgp().get("router", {})
        return peer.get("state") == "Established" and peer["established"] >= number and peer
    return until(found, timeout, f"session {number}", step=0.1)


def minimum(daemon):
    """The options of start() for a router that refuses a hold time below 30 s."""
    return {Frr: {"lines": [f"router bgp {PEER_AS}", " bgp minimum-holdtime 30", "exit"]},
            DefaultBird: {"extra": ["min hold time 30;"]}, OpenBgpd: {"extra": ["holdtime min 30"]}}[daemon]


@contextlib.contextmanager
def frozen(*processes):
    for p in processes:
        os.killpg(p.pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for p in processes:
            os.killpg(p.pid, signal.SIGCONT)


# --- how a session begins ---


def test_frr_gets_eleven_seconds(net):
    router = start(net, Frr)
    with speaker(net, *objects()) as s:
        router.until_routes("ipv4", [ROUTE])
        assert session(s)["holdSeconds"] == 11 and router.neighbor(SPEAKER)["bgpTimerHoldTimeMsecs"] == 11000


@full
@daemons
@pytest.mark.parametrize("passive", [True, False], ids=["passive", "active"])
@pytest.mark.parametrize("password", ["", "secret"], ids=["open", "password"])
@pytest.mark.parametrize("family", ["ipv4", "ipv6"])
def test_first_session(net, daemon, passive, password, family):
    ours, theirs, web, route = (SPEAKER, ROUTER, WEB4, ROUTE) if family == "ipv4" else (SPEAKER6, ROUTER6, WEB6, WEB6 + "/128")
    router = start(net, daemon, ours, passive=passive, password=password, families=(family,), connect=120)
    with speaker(net, bgp_peer("router", theirs, **({"password": password} if password else {})), *announced(web)) as s:
        router.until_routes(family, [route], ERROR_WAIT_S)
        assert (session(s)["holdSeconds"], session(s)["established"]) == (HOLDS[daemon], 1)


@full
@daemons
def test_only_the_router_connects(net, daemon):
    router = start(net, daemon, passive=False)
    with speaker(net, *objects(peerPort=1790), args=("--bgp-listen-port", "179")) as s:
        if daemon is OpenBgpd:  # it retries after two minutes
            router.bgpctl("neighbor", SPEAKER, "clear")
        router.until_routes("ipv4", [ROUTE])
        assert session(s)["holdSeconds"] == HOLDS[daemon]


@full
@daemons
@pytest.mark.parametrize("router_id", ["192.0.2.200", "10.0.0.1"], ids=["ours is larger", "ours is smaller"])
def test_collision(net, daemon, router_id):
    """The OPENs are held back until both sides have connected. GoBGP and OpenBGPD keep only one connection at a time."""
    router = start(net, daemon, passive=False)
    with speaker(net, *objects(), args=("--bgp-listen-port", "179")) as s:
        before = session(s)["established"]
        for ns in ("speaker", "router"):
            net.run(ns, "nft", "table inet opens { chain in { type filter hook input priority 0; "
                    "meta l4proto tcp @ih,0,32 0xffffffff @ih,144,8 1 drop; }; }")
        s.put(*objects(routerID=router_id))  # this resets the session
        s.until_peer("router", lambda p: p["state"] == "OpenSent")
        until(lambda: connections(net) >= (2 if daemon in (Frr, DefaultBird) else 1), PATIENCE, "the connections")
        for ns in ("speaker", "router"):
            net.run(ns, "nft", "delete table inet opens")
        assert session(s, before + 1, ERROR_WAIT_S)["holdSeconds"] == HOLDS[daemon]
        router.until_routes("ipv4", [ROUTE], ERROR_WAIT_S)
        until(lambda: connections(net) == 1, PATIENCE, "one connection")


@full
@pytest.mark.parametrize("daemon", (Frr, DefaultBird, OpenBgpd), ids=lambda d: d.__name__)  # GoBGP has no minimum
def test_refused_hold_time(net, daemon):
    router = start(net, daemon, **minimum(daemon))
    with speaker(net, *objects()) as s:
        router.until_routes("ipv4", [ROUTE], ERROR_WAIT_S)
        assert session(s)["holdSeconds"] == 90 and "suitsShortHold" not in session(s)
        assert s.log().count("peerNotification") <= (daemon is Frr)


@full
@daemons
def test_a_hundred_peers(net, daemon):
    """A busy FRR may send some OPENs too late for the first sessions, but they then decide the next ones."""
    def until_sessions(earlier):
        until(lambda: sum(p["established"] > earlier.get(name, 0) and p["prefixesSent"] == 1 for name, p in s.bgp().items()) == 100,
              PATIENCE, step=0.5)

    def ended_by_frr(ours):
        """When FRR starts a passive peer, it queues a failed dial. That event ends a session that is established meanwhile."""
        return log.count(f" {ours} [FSM] TCP_connection_open_failed (Established->Clearing)")

    if daemon.missing():
        pytest.skip(daemon.missing())
    cable(net)
    pairs = [(f"198.51.100.{i}", f"198.51.100.{100 + i}") for i in range(1, 101)]
    for k, ns in enumerate(("speaker", "router")):
        net.run(ns, "ip", "-batch", "-", stdin="".join(f"address add {pair[k]}/24 dev eth0\n" for pair in pairs))
    router = daemon(net, "router", PEER_AS, ROUTER, [to_speaker(ours, passive=True, source=theirs) for ours, theirs in pairs],
                    **({"lines": ["debug bgp neighbor-events"]} if daemon is Frr else {})).start()
    peers = [bgp_peer(f"router{i}", theirs, sourceAddress=ours) for i, (ours, theirs) in enumerate(pairs)]
    with speaker(net, *peers, *announced(WEB4)) as s:
        until_sessions({})
        if daemon is Frr:
            assert all(p["holdSeconds"] == 11 or p["keepsDeadNodeSeconds"] == 90 for p in s.bgp().values())
            before = {name: p["established"] for name, p in s.bgp().items()}
            router.clear()
            until_sessions(before)
        until(lambda: min(p["sinceSeconds"] for p in s.bgp().values()) > 12, PATIENCE, "a hold time", step=1)
        sessions, log, number = s.bgp(), router.log(), 2 if daemon is Frr else 1
        assert {(p["state"], p["holdSeconds"]) for p in sessions.values()} == {("Established", HOLDS[daemon])}
        assert not [ours for i, (ours, _) in enumerate(pairs) if sessions[f"router{i}"]["established"] > number + ended_by_frr(ours)]


# --- outages ---


@contextlib.contextmanager
def lossy_link(net):
    """The receivers drop the packets. If its own kernel did that, a sender would notice it, and would try again sooner."""
    for ns in ("speaker", "router"):
        net.run(ns, "nft", "table inet loss { chain in { type filter hook input priority 0; policy drop; }; }")
    yield
    for ns in ("speaker", "router"):
        net.run(ns, "nft", "delete table inet loss")


def outage_of(what, net, router, s):
    return lossy_link(net) if what == "network" else frozen(*router.processes if what == "router" else [s.process])


def until_just_before_a_keepalive(net, sender):
    """An outage is at its worst if it begins then. Keepalives are 2.25 to 3 s apart."""
    with net.capture("speaker", "eth0", f"src host {sender} and tcp[tcpflags] & tcp-push != 0") as capture:
        sent, _ = until(capture.bytes, PATIENCE, "a keepalive")[-1]
    time.sleep(max(0, sent + 2.2 - time.time()))


@pytest.mark.parametrize("what, seconds", [("network", 5), pytest.param("router", 7.2, marks=full),
                                           pytest.param("speaker", 7.2, marks=full)])
def test_frr_keeps_the_route_in_a_short_outage(net, what, seconds):
    """Each of these ends a session with a hold time of 9 s. After a loss, that is because TCP repeats the keepalive too late."""
    router = start(net, Frr)
    with speaker(net, *objects()) as s:
        router.until_routes("ipv4", [ROUTE])
        until(lambda: session(s)["sinceSeconds"] >= 2, PATIENCE, "the last UPDATE", step=0.5)
        until_just_before_a_keepalive(net, SPEAKER if what == "speaker" else ROUTER)
        with outage_of(what, net, router, s):
            time.sleep(seconds)
        time.sleep(12 - 2.2 - seconds)  # the hold timer can expire after the outage
        assert router.neighbor(SPEAKER)["connectionsDropped"] == 0 and session(s)["established"] == 1
        assert list(router.routes("ipv4")) == [ROUTE]


@full
@daemons
@pytest.mark.parametrize("outage", ["network", "router", "speaker"])
def test_an_outage_of_twelve_seconds(net, daemon, outage):
    """Only FRR ends the session, and it takes the node back."""
    router = start(net, daemon)
    with speaker(net, *objects()) as s:
        router.until_routes("ipv4", [ROUTE])
        with outage_of(outage, net, router, s):
            time.sleep(12)
        number = 2 if daemon is Frr else 1
        peer = session(s, number, ERROR_WAIT_S)
        assert peer["holdSeconds"] == HOLDS[daemon] and (daemon is Frr or peer["established"] == 1)
        router.until_routes("ipv4", [ROUTE], ERROR_WAIT_S)


@full
@daemons
@pytest.mark.parametrize("how", ["stop", "kill"])
def test_a_speaker_restarts(net, daemon, how):
    router = start(net, daemon)
    for _ in range(2):
        with speaker(net, *objects()) as s:
            router.until_routes("ipv4", [ROUTE], ERROR_WAIT_S)
            assert session(s)["holdSeconds"] == HOLDS[daemon]
            getattr(s, how)()
        router.until_routes("ipv4", [])


@full
def test_bird_punishes_a_short_hold_time(net):
    """This is why BIRD does not get it by default, and why the manual warns of it."""
    router = start(net, DefaultBird)
    with speaker(net, *objects(holdTime="9s")):
        router.until_routes("ipv4", [ROUTE])
        with blackhole(net, "router"):
            router.until_routes("ipv4", [])
        until(lambda: "Error wait" in router.neighbor(SPEAKER), PATIENCE, "BIRD refuses the node")


# --- the note of `status` ---

ANY, SHORT = "; use BFD or MED failover", "; use BFD, MED failover or holdTime: 11s"
NOTES = {  # the router, its options, those of the BGPPeer, and the end of the note
    "frr": (Frr, {}, {}, None),
    "frr-turned-off": (Frr, {}, {"holdTime": "90s"}, "for up to 90 s" + SHORT),
    "frr-own-timers": (Frr, {"hold": 12}, {}, "for up to 12 s" + SHORT),
    "frr-eleven-seconds": (Frr, {}, {"holdTime": "11s"}, None),
    "frr-nine-seconds": (Frr, {}, {"holdTime": "9s"}, None),
    "frr-no-timer": (Frr, {}, {"holdTime": "0s"}, "indefinitely" + SHORT),
    "frr-refuses": (Frr, minimum(Frr), {}, "for up to 90 s" + ANY),
    "frr-graceful": (Frr, {"graceful": True}, {"holdTime": "9s", "enableGracefulRestart": True}, "for up to 129 s" + ANY),
    "bird": (DefaultBird, {}, {}, "for up to 90 s" + ANY),
    "bird-host-name": (DefaultBird, {"extra": ["advertise hostname on;"]}, {}, "for up to 90 s" + ANY),
    "bird-bfd": (DefaultBird, {"bfd": True}, {"bfdProfile": "fast"}, None),
    "bird-med": (DefaultBird, {}, {"annotations": {"steellb.io/failover": "med"}}, None),
    "gobgp": (GoBgp, {}, {}, "for up to 90 s" + SHORT),
    "gobgp-graceful": (GoBgp, {"graceful": True, "extra": [("graceful-restart", {"config": {"enabled": True}})]},
                       {"enableGracefulRestart": True}, "for up to 210 s" + ANY),
    "openbgpd": (OpenBgpd, {}, {}, "for up to 90 s" + ANY),
}


@pytest.mark.parametrize("case", [name if name == "bird" else pytest.param(name, marks=full) for name in NOTES])
def test_note(net, case):
    daemon, options, spec, end = NOTES[case]
    start(net, daemon, **options)
    peer = bgp_peer("router", ROUTER, **spec)
    peer["metadata"]["annotations"] = peer["spec"].pop("annotations", {})
    with speaker(net, peer, bfd_profile(), *announced(WEB4)) as s:
        session(s)
        for words in (["status"], ["status", "bgp"]):
            out = net.run("speaker", binary(), *words, "--control-socket", s.socket_path)  # it must exit with 0
            notes = [line.strip() for line in out.splitlines() if "dead node" in line]
            assert notes == ([f"note: BGP peer router would keep a dead node {end}"] if end else []), out


@full
def test_note_if_bfd_never_comes_up(net):
    start(net, Frr)
    with speaker(net, bgp_peer("router", ROUTER, bfdProfile="fast"), bfd_profile(), *announced(WEB4)) as s:
        session(s)
        until(lambda: "would keep a dead node for up to 90 s" in net.run("speaker", binary(), "status", "--control-socket", s.socket_path),
              45, "the note appears")

# SPDX-License-Identifier: Apache-2.0
"""How a session ends, with graceful restart (RFC 4724, RFC 8538) and without: what FRR keeps, what it forgets, and when."""
import contextlib
import re
import signal
import subprocess
import time

import pytest

from lab.bgp import (SPEAKER, Speaker, announced, bfd_profile, cable, dissect, dissected, drained, frr, kernel_changes, many,
                     notifications, peer, speaker, to_speaker)
from lab.netns import until
from lab.peers import PATIENCE, Frr

ADDRESS, ROUTE = "198.18.0.10", "198.18.0.10/32"
TWO = ["198.18.0.0/32", "198.18.0.1/32"]

pytestmark = pytest.mark.skipif(Frr.missing() is not None, reason=str(Frr.missing()))


def graceful_peer(**spec):
    return peer(enableGracefulRestart=True, **spec)


def graceful_frr(net, **neighbor):
    cable(net)
    return frr(net, to_speaker(graceful=True, **neighbor))


def restart_mode(router):
    return router.neighbor(SPEAKER)["gracefulRestartInfo"]["remoteGrMode"]


def lost(changes):
    """The deleted prefixes in the output of kernel_changes()."""
    return re.findall(r"^Deleted (198\.18\.\S+)", "".join(changes), re.MULTILINE)


@contextlib.contextmanager
def pinged(router, target):
    """Pings the target during the block, and asserts that no request is lost."""
    router.net.run("speaker", "ip", "route", "add", "local", target, "dev", "lo")
    p = router.net.popen(router.ns, "ping", "-i", "0.1", target, stdout=subprocess.PIPE, text=True)
    yield
    p.send_signal(2)
    out, _ = p.communicate(timeout=10)
    sent, answered = map(int, re.search(r"(\d+) packets transmitted, (\d+) received", out).groups())
    assert answered >= sent - 1, out  # the last one may be on its way


def until_gone(router):
    """Waits until all routes are removed, and asserts that none became stale first."""
    seen = []
    until(lambda: seen.append(router.routes("ipv4")) or not seen[-1], PATIENCE, "no routes", step=0.02)
    assert not any(r.stale for routes in seen for rs in routes.values() for r in rs)


def fresh(router, prefixes):
    router.until_routes("ipv4", prefixes)
    until(lambda: set(router.kernel_routes()) == set(prefixes), PATIENCE, "routes in the kernel")


def test_routes_outlive_a_killed_speaker(net):
    router = graceful_frr(net)
    with dissected(net), kernel_changes(router) as changes:
        s = Speaker(net, graceful_peer(), *many(2)).ready()
        fresh(router, TWO)
        assert restart_mode(router) == "Restart"
        with pinged(router, "198.18.0.0"):
            s.kill()
            router.until_stale(TWO)
            assert set(router.kernel_routes()) == set(TWO)
            with speaker(net, graceful_peer(), *many(1)):  # one Service has gone meanwhile
                fresh(router, TWO[:1])
                assert set(lost(changes())) == {"198.18.0.1"}
        s.check_log()


@pytest.mark.parametrize("pause", [0, 0.3])
def test_back_before_bfd_has_missed_it(net, pause):
    """The router still has the BFD session of the killed process, whose failure would also end a new BGP session."""
    router = graceful_frr(net, bfd=True)
    objects = [graceful_peer(bfdProfile="fast"), bfd_profile(), *announced(ADDRESS)]
    s = Speaker(net, *objects).ready()
    fresh(router, [ROUTE])
    router.until_bfd()
    s.until_peer("router", lambda p: p["state"] == "Established" and p["bfd"]["state"] == "up")
    with kernel_changes(router) as changes:
        s.kill()
        time.sleep(pause)  # shorter than the detection time of 0.9 s
        with speaker(net, *objects) as s:
            s.until_peer("router", lambda p: p["state"] == "Established" and p["bfd"]["state"] == "up")
            fresh(router, [ROUTE])
            assert s.bgp()["router"]["established"] == 1
            assert lost(changes()) == []


def test_what_is_gone_goes_with_the_end_of_rib(net):
    """No route is removed before End-of-RIB, while the table is still being sent."""
    router = graceful_frr(net)
    with dissected(net):
        s = Speaker(net, graceful_peer(), *many(2)).ready()
        fresh(router, TWO)
        s.kill()
        router.until_stale(TWO)
        with net.capture("speaker", "eth0", "tcp port 179") as capture, speaker(net, graceful_peer(), *many(1)):
            fresh(router, TWO[:1])
        updates = dissect(capture, f"bgp.type == 2 && ip.src == {SPEAKER}", "-T", "fields", "-e", "bgp.prefix_length",
                          "-e", "bgp.nlri_prefix")
        assert "198.18.0.0" in " ".join(updates)
        assert dissect(capture, f"bgp.cap.gr.timers.restart_flag == 1 && ip.src == {SPEAKER}"), "the speaker says that it has restarted"


@pytest.mark.parametrize("bfd", [False, True], ids=["plain", "BFD"])
def test_a_planned_restart_is_silent(net, bfd):
    """With BFD, too."""
    more = {"bfdProfile": "fast"} if bfd else {}
    router = graceful_frr(net, bfd=bfd)
    objects = [graceful_peer(**more), bfd_profile(), *announced(ADDRESS)]
    with dissected(net) as capture, kernel_changes(router) as changes:
        s = Speaker(net, *objects).ready()
        fresh(router, [ROUTE])
        if bfd:
            router.until_bfd()
        with contextlib.ExitStack() as again:
            with pinged(router, ADDRESS):
                s.stop()
                router.until_stale([ROUTE])
                s = again.enter_context(speaker(net, *objects))
                fresh(router, [ROUTE])
                assert lost(changes()) == []
            s.put(*objects[:0])  # deconfigure the peer, so that it keeps no routes
            router.until_routes("ipv4", [])
    assert notifications(capture) == [(6, 9)]


def test_a_planned_restart_waits_for_a_busy_router(net):
    """BFD must not say AdminDown before the router has read the end of the BGP connection."""
    router = graceful_frr(net, bfd=True)
    bgpd = router.processes[2]
    s = Speaker(net, graceful_peer(bfdProfile="fast"), bfd_profile(), *announced(ADDRESS)).ready()
    fresh(router, [ROUTE])
    router.until_bfd()
    s.until_peer("router", lambda p: p["bfd"]["state"] == "up")
    with kernel_changes(router) as changes:
        bgpd.send_signal(signal.SIGSTOP)
        try:
            s.process.send_signal(signal.SIGTERM)
            time.sleep(1)  # the router is busy for this time
            assert s.process.poll() is None, "the speaker has not waited"
        finally:
            bgpd.send_signal(signal.SIGCONT)
        s.process.wait(PATIENCE)
        router.until_stale([ROUTE])
        router.until_bfd("down")
        assert lost(changes()) == []


def test_without_graceful_restart_routes_go_at_once(net):
    router = graceful_frr(net)
    with dissected(net) as capture:
        for end in ("kill", "stop"):
            s = Speaker(net, peer(enableGracefulRestart=False), *announced(ADDRESS)).ready()
            fresh(router, [ROUTE])
            assert restart_mode(router) in ("Helper", "NotApplicable")
            getattr(s, end)()
            until_gone(router)
    assert notifications(capture) == [(6, 9)]


def deconfigure(s):
    s.put(*announced(ADDRESS))


def shut(s):
    s.put(graceful_peer(), *announced(ADDRESS, nodes=()))


def drain(s):
    s.folder.put("nodes.yaml", drained("force"))
    s.until_log("routes are withdrawn now")
    s.stop()


@pytest.mark.parametrize("end, notified", [(deconfigure, [(6, 9)]), (shut, []), (drain, [(6, 9)])],
                         ids=lambda x: getattr(x, "__name__", ""))
def test_what_ends_for_good_is_not_kept(net, end, notified):
    """Despite graceful restart, a Hard Reset or a withdrawal removes the routes."""
    router = graceful_frr(net)
    with dissected(net) as capture, speaker(net, graceful_peer(), *announced(ADDRESS), args=("--drain-delay", "100ms")) as s:
        fresh(router, [ROUTE])
        end(s)
        until_gone(router)
        until(lambda: router.kernel_routes() == {}, PATIENCE, "nothing in the kernel")
        assert [x for x in notifications(capture) if x != (6, 2)] == notified


def test_a_reset_by_the_router_is_survived(net):
    """`clear bgp`, with graceful restart: there is another session and no route is left stale."""
    router = graceful_frr(net)
    with dissected(net), speaker(net, graceful_peer(), *announced(ADDRESS)):
        fresh(router, [ROUTE])
        before = router.neighbor(SPEAKER)["connectionsEstablished"]
        router.clear()
        until(lambda: router.neighbor(SPEAKER)["connectionsEstablished"] > before, PATIENCE, "the next session")
        fresh(router, [ROUTE])


def after_boot():
    """A command prefix under which the uptime appears to be 30 s, or None if that is unsupported."""
    with open("/proc/uptime", encoding="utf-8") as f:
        up = int(float(f.read().split()[0]))
    prefix = ("unshare", "--time", "--boottime", str(30 - up))
    r = subprocess.run([*prefix, "cat", "/proc/uptime"], text=True, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    return prefix if r.returncode == 0 and float(r.stdout.split()[0]) < 60 else None


def test_after_a_boot_nothing_is_claimed_to_have_survived(net):
    """The F bit is clear, so the router discards its stale routes before it learns the new ones."""
    prefix = after_boot()
    if prefix is None:
        pytest.skip("not applicable: no time namespaces that exec enters")
    router = graceful_frr(net)
    with dissected(net) as capture:
        s = Speaker(net, graceful_peer(), *many(2)).ready()
        fresh(router, TWO)
        s.kill()
        router.until_stale(TWO)
        with speaker(net, graceful_peer(), *many(2), prefix=prefix):
            fresh(router, TWO)
    flags = dissect(capture, f"bgp.cap.gr.flag && ip.src == {SPEAKER}", "-T", "fields", "-e", "bgp.cap.gr.flag.pfs")
    assert flags[0] in ("1", "True") and flags[-1] in ("0", "False"), flags  # tshark 4.0 and 4.4

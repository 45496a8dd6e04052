# SPDX-License-Identifier: Apache-2.0
"""How long a router lacks the route, or black-holes traffic, when a speaker exits or the path to it fails.

Each combination of BFD and graceful restart must do no worse than FRR in the speaker's place. CASES holds FRR's results;

    PYTHONPATH=tests python3 tests/bgp/test_bfd_restart.py

measures them again.
"""
import concurrent.futures
import dataclasses
import datetime
import signal
import sys
import time

import pytest

from lab import netns
from lab.bgp import MY_AS, PEER_AS, ROUTER, Speaker, announced, bfd_profile, bridge, frr, kernel_changes, peer, to_speaker
from lab.netns import until
from lab.peers import PATIENCE, Frr, Neighbor

INTERVAL_MS, HOLD = 1000, 9  # BFD notices after 3 s, BGP after 9 s
DETECTION = 3 * INTERVAL_MS / 1000
SLACK = 1  # seconds, for timer jitter and machine load
NODES = {"neither": (False, False), "bfd": (True, False), "graceful": (False, True), "both": (True, True)}  # BFD, graceful restart

pytestmark = [pytest.mark.full, pytest.mark.skipif(Frr.missing() is not None, reason=str(Frr.missing()))]


def address(node):
    return f"192.0.2.{11 + list(NODES).index(node)}"


def route(node):
    return f"198.18.0.{11 + list(NODES).index(node)}"


# --- speaker implementations ---


class Ours:
    def __init__(self, net, node):
        bfd, graceful = NODES[node]
        self.process = Speaker(net, peer(holdTime=f"{HOLD}s", keepaliveTime=f"{HOLD // 3}s", enableGracefulRestart=graceful,
                                         **({"bfdProfile": "slow"} if bfd else {})),
                               bfd_profile("slow", receiveInterval=INTERVAL_MS, transmitInterval=INTERVAL_MS),
                               *announced(route(node), nodes=(node,)), ns=node, nodes=(node,)).ready()

    def end(self, signum):
        self.process.process.send_signal(signum)
        self.process.process.wait(PATIENCE)


class Theirs:
    """As MetalLB configures it."""

    def __init__(self, net, node):
        bfd, graceful = NODES[node]
        intervals = {"receive-interval": INTERVAL_MS, "transmit-interval": INTERVAL_MS}
        extra = ("graceful-restart",) if graceful else ()
        router = Neighbor(ROUTER, asn=PEER_AS, hold=HOLD, bfd=intervals if bfd else None, extra=extra)
        self.frr = Frr(net, node, MY_AS, address(node), [router],
                       lines=[f"router bgp {MY_AS}", " bgp graceful-restart preserve-fw-state", " no bgp network import-check",
                              " address-family ipv4 unicast", f"  network {route(node)}/32", " exit-address-family", "exit"]).start()

    def end(self, signum):
        for p in reversed(self.frr.processes):
            p.send_signal(signum)
        for p in self.frr.processes:
            p.wait(PATIENCE)


# --- scenarios ---


def all_nodes(work):
    """Runs work(node) for all nodes in parallel."""
    with concurrent.futures.ThreadPoolExecutor(len(NODES)) as pool:
        return dict(zip(NODES, pool.map(work, NODES), strict=True))


def ended(signum):
    def happens(net, there, kind):
        all_nodes(lambda node: there[node].end(signum))
    return happens


def restarted(signum, pause):
    def happens(net, there, kind):
        def again(node):
            there[node].end(signum)
            time.sleep(pause)  # downtime of this scenario
            there[node] = kind(net, node)
        all_nodes(again)
    return happens


def lost(*hooks):
    def happens(net, there, kind):
        rules = "".join(f"add chain inet hole {h} {{ type filter hook {h} priority 0; policy drop; }}; " for h in hooks)
        all_nodes(lambda node: net.run(node, "nft", "add table inet hole; " + rules))
    return happens


@dataclasses.dataclass
class Case:
    happens: object
    window: int  # seconds of observation; graceful restart keeps routes for 120 s
    hole: tuple  # nodes to which the router should stop sending; it should go on with the others
    # Results of FRR 8.4, in the order of NODES: seconds of black-holing, or without the route. If a timer ends the outage, its full
    # duration is listed: it started with the last packet that got through, up to one interval earlier.
    frr: tuple


PLAIN, ALL, NONE = ("neither", "bfd"), tuple(NODES), ()
CASES = {  # .................................................... neither, BFD, graceful restart, both
    "ended": Case(ended(signal.SIGTERM), 5, PLAIN, (0.1, 0.1, 0, 5)),
    "killed": Case(ended(signal.SIGKILL), 5, PLAIN, (0.1, 0.1, 0, 0)),
    "silence": Case(lost("input", "output"), 12, ALL, (HOLD, DETECTION, 12, DETECTION)),
    "hears nothing": Case(lost("input"), 12, ALL, (11.3, 5.4, 12, 5.4)),
    "is not heard": Case(lost("output"), 12, ALL, (HOLD, DETECTION, 12, DETECTION)),
    "restarted": Case(restarted(signal.SIGTERM, 0), 7, NONE, (1.6, 1.7, 0, 1.7)),
    "killed, back at once": Case(restarted(signal.SIGKILL, 0), 7, NONE, (1.5, 4.4, 0, 1.4)),
    "killed, back later": Case(restarted(signal.SIGKILL, DETECTION + 0.5), 8, NONE, (5.1, 5.2, 0, 0)),
}


def parsed(lines):
    """Parses the output of kernel_changes() into [(time, prefix, present)]."""
    words = [line.replace("[ROUTE]", "").split() for line in lines if line.endswith("\n")]
    return [(datetime.datetime.fromisoformat(w[0].strip("[]")).timestamp(), w[2] if w[1] == "Deleted" else w[1], w[1] != "Deleted")
            for w in words if len(w) > 2]


def absences(changes, prefix, start, end):
    """[(from, to)] in which the route was not there."""
    found, since = [], None
    for at, what, there in changes:
        if what != prefix or at < start:
            continue
        if not there and since is None:
            since = at
        elif there and since is not None:
            found, since = [*found, (since, at)], None
    return found + ([(since, end)] if since is not None else [])


def cost(gone, start, end, in_hole):
    if in_hole:
        return min([a for a, _ in gone], default=end) - start
    return sum(b - a for a, b in gone)


def measure(net, case, kind):
    """{node: seconds}"""
    bridge(net, tuple(NODES))
    intervals = {"receive-interval": INTERVAL_MS, "transmit-interval": INTERVAL_MS}
    neighbors = [to_speaker(address(n), hold=HOLD, graceful=graceful, bfd=intervals if bfd else None)
                 for n, (bfd, graceful) in NODES.items()]
    router = frr(net, *neighbors)
    there = all_nodes(lambda node: kind(net, node))
    router.until_routes("ipv4", [route(n) + "/32" for n in NODES])
    until(lambda: [p["status"] for p in router.bfd_peers()] == ["up", "up"], PATIENCE, "BFD", step=0.1)
    until(lambda: len(router.kernel_routes()) == len(NODES), PATIENCE, "routes in the kernel")
    with kernel_changes(router, "-ts") as changes:
        start = time.time()
        end = start + case.window
        case.happens(net, there, kind)
        time.sleep(max(0, end - time.time()))  # what happens in this time is measured
        return {n: round(cost(absences(parsed(changes()), route(n), start, end), start, end, n in case.hole), 1) for n in NODES}


@pytest.mark.parametrize("name", CASES)
def test_no_worse_than_frr(net, name):
    found = measure(net, CASES[name], Ours)
    worse = {n: (found[n], theirs) for n, theirs in zip(NODES, CASES[name].frr, strict=True) if found[n] > theirs + SLACK}
    assert not worse, f"seconds of ours and of FRR: {worse}"


if __name__ == "__main__":
    for place in sys.argv[1:] or ["frr"]:
        for label, tried in CASES.items():
            with netns.Net() as n:
                print(place, label, measure(n, tried, {"frr": Theirs, "steellb": Ours}[place]), flush=True)

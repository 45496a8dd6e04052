#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Memory and failover times beside another build of SteelLB, such as the previous release.

    bench/earlier.py OTHER_BINARY [--steellb build/src/steellb] [--rounds 15]

Each build runs three speakers with the chart's default features, and three hosts with a control-plane VIP. Both builds run at the same
time, and take turns with each failure. A time ends with the new owner's first gratuitous ARP frame.
"""
import collections
import contextlib
import os
import statistics
import time
from collections.abc import Callable

import common

from lab import forwarding, lan, netns, site
from lab.folder import NODES, PATIENCE

FLAGS = ("--forward-connections", "--avoid-dead-nodes", "--probe-interval=30s", "--log-level=none")
REST_S = 7  # the gratuitous frames of a move have ended


def time_move(net: netns.Net, ip: str, owner: str, fail: Callable[[], object]) -> float:
    old = netns.mac_bytes(net.mac(owner, "eth0"))
    with lan.Ear(net) as ear:
        fail()
        began = time.monotonic()
        netns.until(lambda: set(ear.gratuitous(ip)) - {old}, PATIENCE, "another owner", step=0.0002)
        return (time.monotonic() - began) * 1e3


class Speakers:
    """They are started anew for each failure, because a node that fails repeatedly is held down."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.site = stack.enter_context(forwarding.Site(stack.enter_context(common.open_net("nft")), NODES))

    def start(self) -> None:
        self.site.start(flags=FLAGS)
        self.site.until_active()

    def owner(self) -> str:
        return next(name for name in NODES if self.site.whole_status(name)["announcing"])

    def pid(self) -> int:
        return int(self.site.processes[self.owner()].pid)

    def fail(self, how: str) -> float:
        owner, net = self.owner(), self.site.net
        if how == "SIGTERM":
            took = time_move(net, forwarding.VIPS[0], owner, self.site.processes[owner].terminate)
        else:
            took = time_move(net, forwarding.VIPS[0], owner, lambda: net.run("lan", "ip", "link", "set", owner, "nomaster"))
            net.run("lan", "ip", "link", "set", owner, "master", "br0")
        self.site.kill()
        return took


class ControlPlane:
    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.site = site.Site(stack.enter_context(common.open_net("nft"))).write()
        self.site.args.append("--fast-detect=100msx5")  # as in the generated Pod

    def start(self) -> None:
        self.site.start().settled()

    def pid(self) -> int:
        return int(self.site.processes[self.site.settled()].pid())

    def fail(self, how: str) -> float:
        owner, net = self.site.settled(), self.site.net
        if how == "SIGTERM":
            took = time_move(net, site.ADDRESS, owner, self.site.processes[owner].process.terminate)
        else:
            took = time_move(net, site.ADDRESS, owner, lambda: net.run("lan", "ip", "link", "set", owner, "nomaster"))
            net.run("lan", "ip", "link", "set", owner, "master", "br0")
        for process in self.site.processes.values():
            process.kill()
        return took


def main() -> None:
    ap = common.parser(__doc__)
    ap.add_argument("other")
    ap.add_argument("--rounds", type=int, default=15)
    args = ap.parse_args()
    found: dict[str, dict[str, list[float]]] = collections.defaultdict(lambda: collections.defaultdict(list))
    with contextlib.ExitStack() as stack:
        os.environ["STEELLB"] = args.steellb
        labs: list[tuple[str, str, Speakers | ControlPlane]] = []
        for binary in args.steellb, args.other:
            labs += [("speaker", binary, Speakers(stack)), ("control-plane VIP", binary, ControlPlane(stack))]
        for how in ("SIGTERM", "silent link") * args.rounds:
            for _, os.environ["STEELLB"], lab in labs:
                lab.start()
            time.sleep(REST_S)
            for role, binary, lab in labs:
                memory = common.memory(common.with_rules_process(lab.pid()))
                found[f"{role}, PSS, KiB"][binary].append(memory["Pss"])
                found[f"{role}, anonymous memory, KiB"][binary].append(memory["Pss_Anon"])
            for role, binary, lab in labs:
                found[f"{role}, {how}, ms"][binary].append(lab.fail(how))
            labs.reverse()
    for what, values in sorted(found.items()):
        ours, other = (statistics.median(values[binary]) for binary in (args.steellb, args.other))
        print(f"{what:45} {ours:8.1f} other: {other:8.1f} ratio {ours / other:.2f}")


if __name__ == "__main__":
    main()

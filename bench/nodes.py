#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure the cost to a speaker when a node joins or leaves a large cluster.

    bench/nodes.py [--steellb build/src/steellb] [--services 10000] [--nodes 5000] [--rounds 5]

`steellb speaker` runs beside a stand-in for the API server, which adds a Node and deletes it again. The figures are the processor time
of the speaker until every Service is decided, and the longest turn of its loop.
"""
import statistics
import time

import busy
import common
from lab.folder import node

QUIET_S = 0.5


def spent_ns(pid: int) -> int:
    with open(f"/proc/{pid}/schedstat", encoding="ascii") as f:
        return int(f.read().split()[0])


def cost_ms(speaker: busy.Speaker) -> float:
    """CPU time that the speaker uses until it is idle again."""
    pid = speaker.pids()[0]
    first = before = spent_ns(pid)
    while True:
        time.sleep(QUIET_S)
        now = spent_ns(pid)
        if now - before < 1_000_000 and now > first:
            return (now - first) / 1e6
        before = now


def main() -> None:
    ap = common.parser(__doc__)
    ap.add_argument("--services", type=int, default=10000)
    ap.add_argument("--nodes", type=int, default=5000)
    ap.add_argument("--rounds", type=int, default=5)
    args = ap.parse_args()
    with common.open_net() as net:
        speaker = busy.Speaker(net, args.steellb, busy.objects(args.services, args.nodes))
        began = time.monotonic()
        speaker.wait_announced()
        took = time.monotonic() - began
        print("all decided after %.1f s and %.1f s of CPU; PSS %.1f MiB"
              % (took, spent_ns(speaker.pids()[0]) / 1e9, common.memory(speaker.pids())["Pss"] / 1024), flush=True)
        time.sleep(common.BURST_S)
        before = speaker.metrics()
        joined, left = [], []
        for _ in range(args.rounds):
            speaker.api.put("nodes", node("joins"))
            joined.append(cost_ms(speaker))
            speaker.api.delete("nodes", "joins")
            left.append(cost_ms(speaker))
        for what, costs in (("joins", joined), ("leaves", left)):
            print("a node %-7s %7.1f ms of CPU (median of %d)" % (what, statistics.median(costs), len(costs)))
        print("longest turn   at most %s s" % busy.longest_turn(before, speaker.metrics()))
        net.stop(speaker.process)


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`steellb controller` and `steellb speaker` compared with MetalLB 0.16.2, against the real API server.

    bench/cluster.py [--steellb build/src/steellb] [--services 100,1000] [--rounds 1] [--patience 300] [--created 50]
                     [--only controller,speaker,latency,idle] [--seconds 60] [--against PROGRAM]

Both get the same flags and environment and find the same cluster: every measurement starts etcd and the API server on a copy
of one that was written before (worlds.py). A controller runs beside the API server; a speaker on a node, with gossip on, and
the kernel at the other end of the node's cable times its frames. They take turns.

    memory    in a cluster where nothing is left to do: when nothing was written for 5 s, or after a minute
    start     until a watch has shown the last result; CPU and writes until nothing more is written. A second speaker is running
    latency   Services created one by one in a cluster of at most 1,000, with their endpoints there before
    idle      --seconds in each cluster, with a controller and speakers on three nodes, or on two from 1,000 Services on

A measurement is stopped after --patience seconds, and its figures are printed as lower bounds.

With --against, another build of SteelLB takes the place of MetalLB, and no goals are shown.

It runs a real etcd, kube-apiserver and MetalLB. Unlike the builds for the tests, these use Go's default optimizations.
With KUBERNETES=prebuilt, it downloads etcd and kube-apiserver instead of compiling them.
- A measurement starts when the API server is idle.
- Startup times include `ip netns exec` and `setpriv`, which add a few milliseconds for both products.
- When a speaker starts, the other node's speaker is already running. SteelLB waits up to 0.5 s to find it before announcing anything.
  MetalLB does not wait.
- The API server counts the writes to Services, Events, Secrets and MetalLB's resources. MetalLB's controller rewrites the status of every
  Service at startup, which shows as `writes` in the memory table.
- `seen -> address seen` is the time between two watch events: the creation of a Service and the assignment of its IP. It is compared with
  the round-trip time of a PUT request. The script uses real-time priority for this measurement.
- `address seen -> frame` includes SteelLB's check that no other host has the IP, because the node is in the pool's subnet. MetalLB has no
  such check. Its time can be negative, because the speaker may receive the watch event before the script does.
- `>` marks a lower bound, which is the value reached at the timeout (`--patience`). `<` marks a ratio to such a value.
"""
import os
import statistics
import subprocess
import sys

import common
import measures
import worlds
from lab import roles
from lab.programs import Cannot, folder_of, kube_command
from measures import AtLeast

OURS, PEER = roles.STEELLB.name, roles.METALLB.name
OTHER_BUILD = "against"
LATENCY_SERVICES = LARGE = 1000
PSS_LIMITS = {100: 9, 1000: 10, 10000: 16}  # MiB
SWITCH_S = 0.0005  # between the threads of this script, which all read clocks


def contestants(steellb, against):
    """Ours, unless this build is without the roles, and MetalLB or the other build."""
    os.environ["STEELLB"] = steellb
    if against:
        return [roles.STEELLB, roles.Roles(OTHER_BUILD, lambda kind: roles.our_role(against, kind))]
    if all(subprocess.run([*roles.STEELLB.program(role), "--help"], capture_output=True).returncode == 0
           for role in ("controller", "speaker")):
        return [roles.STEELLB, roles.METALLB]
    print("%s has no controller and speaker: only MetalLB is measured" % steellb)
    return [roles.METALLB]


class Setting:
    """Settings shared by all measurements of a run."""

    def __init__(self, args, made, found):
        self.worlds, self.contestants = made, found
        self.rounds, self.patience = args.rounds, args.patience

    def compare(self, measure, *args):
        """{contestant: [what each round found]}, the contestants taking turns."""
        runs: dict[str, list] = {c.name: [] for c in self.contestants}
        for _ in range(self.rounds):
            for c in self.contestants:
                runs[c.name].append(measure(self, c, *args))
        return runs


# --- printing ---

class Row:
    """One result: its key in a measurement, label, unit, and goal (at most 1/`part` of MetalLB's, or an absolute `limit`)."""

    def __init__(self, key, words, unit, part=None, limit=None):
        self.key, self.words, self.unit, self.part, self.limit = key, words, unit, part, limit

    def goal(self):
        """The goal as text."""
        parts = [("<= 1/%d" % self.part) if isinstance(self.part, int) else "<= %.2f" % (1 / self.part)] if self.part else []
        return " and ".join(parts + (["<= " + number(self.limit, self.unit)] if self.limit else []))

    def met(self, ours, peer):
        """Whether the goal is met; None if that is unknown because a value is only a lower bound."""
        part = not self.part or ours * self.part <= peer
        limit = not self.limit or ours <= self.limit
        if part and limit:
            return None if isinstance(ours, AtLeast) else True
        return None if limit and isinstance(peer, AtLeast) else False


def number(value, unit):
    mark = "> " if isinstance(value, AtLeast) else ""
    if unit == "s" and value < 1:
        value, unit = value * 1000, "ms"
    digits = {"": 0, "MiB": 1, "s": 1, "ms": 2 if abs(value) < 100 else 0, "x": 2}[unit]
    return mark + ("%.*f %s" % (digits, value, unit)).rstrip()


def middle(values):
    found = statistics.median(values)
    return AtLeast(found) if any(isinstance(v, AtLeast) for v in values) else found


def ratio_words(ours, peer):
    if not peer:
        return "-"
    mark = ("<" if isinstance(peer, AtLeast) else "") + (">" if isinstance(ours, AtLeast) else "")
    return "%s %.2f" % (mark, ours / peer) if mark != "<>" else "?"


def show(title, runs, rows):
    print("\n%-42s %12s %12s %8s  goal" % (title, *(runs if len(runs) == 2 else ["-", *runs]), "ratio"))
    for row in rows:
        found = {name: middle([r[row.key] for r in run]) for name, run in runs.items()}
        other = OTHER_BUILD if OTHER_BUILD in found else PEER
        cells = [number(found[name], row.unit) if name in found else "" for name in (OURS, other)]
        goal = row.goal() if other == PEER else ""
        ratio, verdict = "", ""
        if len(found) == 2:
            ours, peer = found[OURS], found[other]
            ratio = ratio_words(ours, peer)
            if goal:
                met = row.met(ours, peer)
                verdict = {True: ": met", False: ": missed", None: ": cannot tell"}[met]
        print(("  %-40s %12s %12s %8s  %s%s" % (row.words, *cells, ratio, goal, verdict)).rstrip(), flush=True)


# --- sections ---

def memory_and_start(setting, role, counts, start, rows):
    for count in counts:
        show("%s, %s, memory" % (role, services(count)), setting.compare(measures.memory, role, count), [
            Row("PSS", "PSS", "MiB", 6, PSS_LIMITS.get(count)), Row("anonymous", "anonymous memory", "MiB"),
            Row("RSS", "RSS", "MiB"), Row("peak", "peak RSS", "MiB"), Row("writes", "writes to the API server", "")])
    for count in started(counts):
        show("%s, %s, start" % (role, services(count)), setting.compare(start, count), [*rows, Row("peak", "peak RSS", "MiB")])


def controller(setting, args):
    memory_and_start(setting, "controller", args.services, measures.start_controller, [
        Row("time", "until all have an address", "s", 3), Row("CPU", "CPU", "s", 10),
        Row("writes", "writes to the API server", "", 2)])


def speaker(setting, args):
    memory_and_start(setting, "speaker", args.services, measures.start_speaker, [
        Row("first frame", "until the first gratuitous frame", "s", 3),
        Row("last frame", "until the last address had one", "s", 8),
        Row("statuses", "until all statuses are written", "s", 3), Row("CPU", "CPU", "s", 5),
        Row("writes", "writes to the API server", "")])


def latency(setting, args):
    count = latency_count(args)
    runs = {name: [flat_latency(run)] for name, run in setting.compare(measures.latency, count, args.created).items()}
    show("latency, %s, %d more" % (services(count), args.created), runs, [
        Row("put 50", "round trip of a PUT, p50", "s"), Row("status 50", "seen -> address seen, p50", "s"),
        Row("status 99", "seen -> address seen, p99", "s"), Row("trips", "  in round trips, p50", "x", limit=1.2),
        Row("frame 50", "address seen -> frame, p50", "s"), Row("frame 99", "address seen -> frame, p99", "s"),
        Row("all 50", "creation sent -> frame, p50", "s"), Row("all 99", "creation sent -> frame, p99", "s")])


def flat_latency(rounds):
    """Percentiles of all rounds together."""
    found = {}
    for what in rounds[0]:
        values = sorted(v for r in rounds for v in r[what])
        found[what + " 50"], found[what + " 99"] = statistics.median(values), values[len(values) * 99 // 100]
    found["trips"] = found["status 50"] / found["put 50"]
    return found


def idle(setting, args):
    for count in args.services:
        nodes, part, wakeups = (2, 1 / 0.75, None) if count >= LARGE else (3, 2, 1100)
        show("idle, %d nodes, %s, a minute" % (nodes, services(count)), setting.compare(measures.idle, count, nodes, args.seconds), [
            Row("controller", "CPU of the controller", "s", 5), Row("speaker", "CPU of a speaker", "s", part),
            Row("controller wake-ups", "wake-ups of the controller", ""),
            Row("speaker wake-ups", "wake-ups of a speaker", "", limit=wakeups)])


SECTIONS = {"controller": controller, "speaker": speaker, "latency": latency, "idle": idle}


def services(count):
    return "{:,} Services".format(count)


def started(counts):
    """Starts are compared in the clusters of 1,000 and more."""
    return [c for c in counts if c >= 1000] or [max(counts)]


def latency_count(args):
    return min(LATENCY_SERVICES, max(args.services))


def minutes(args, found):
    """Estimates the total run time: writing and restoring clusters, and waiting until contestants are idle."""
    enter, write = 15, 1 / 50
    total = sum(enter + write * count for count in args.services)
    for c in found:
        pace = 1 / 100 if c.name == PEER else 1 / 400  # seconds for a Service
        busy = {n: enter + min(args.patience, pace * n) for n in [*args.services, latency_count(args)]}
        per_role = sum(min(busy[n], 60) for n in args.services) + sum(busy[n] for n in started(args.services))
        parts = {"controller": per_role, "speaker": per_role, "latency": busy[latency_count(args)] + 0.4 * args.created,
                 "idle": sum(busy[n] + (0 if c.name == PEER else measures.FOLLOW_UP_S) + args.seconds for n in args.services)}
        total += args.rounds * sum(parts[section] for section in args.only)
    return total / 60


def parse():
    ap = common.parser(__doc__)
    ap.add_argument("--services", type=lambda text: [int(n) for n in text.split(",")], default=[100, 1000])
    ap.add_argument("--rounds", type=int, default=1)
    ap.add_argument("--only", type=lambda text: text.split(","), default=list(SECTIONS), help="some of " + ",".join(SECTIONS))
    ap.add_argument("--contestants", type=lambda text: text.split(","), default=[OURS, PEER], help="some of the two")
    ap.add_argument("--against", type=os.path.abspath, help="another build of SteelLB, such as the previous release")
    ap.add_argument("--patience", type=int, default=300, help="seconds for one start")
    ap.add_argument("--created", type=int, default=50, help="Services created for the latency")
    ap.add_argument("--seconds", type=int, default=60, help="of idleness")
    args = ap.parse_args()
    unknown = set(args.only) - set(SECTIONS)
    if unknown:
        ap.error("no section " + ", ".join(sorted(unknown)))
    return args


def build(with_metallb: bool) -> None:
    """Builds the cluster's programs (minutes on the first run); exits as skipped if they are unavailable."""
    try:
        for name in ("etcd", "kube-apiserver"):
            kube_command(name)
        if with_metallb:
            folder_of("metallb")
    except Cannot as reason:
        print("skipped: %s" % reason)
        sys.exit(common.SKIPPED)


def main():
    args = parse()
    sys.setswitchinterval(SWITCH_S)
    with common.open_net() as net:
        found = [c for c in contestants(args.steellb, args.against) if c.name in [*args.contestants, OTHER_BUILD]]
        build(roles.METALLB in found)
        print("about %.0f minutes" % minutes(args, found), flush=True)
        with worlds.Worlds(net) as made:
            setting = Setting(args, made, found)
            for section in args.only:
                SECTIONS[section](setting, args)


if __name__ == "__main__":
    main()

#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A hundred speakers, each in a network namespace, with a real API server on the same bridge.

    bench/speakers.py [--steellb build/src/steellb] [--nodes 100] [--services 200] [--pause 0.4] [--quiet 30] [--flags=...]

They find each other by gossip and share the addresses: a client asks for each by ARP, and exactly one node must answer, the one that
all elect. Then one speaker is killed, and later the API server. Memory, CPU and bytes are those of a speaker while nothing happens.
"""
import collections
import os
import time

import common
import witness
from lab.cluster import ControlPlane
from lab.crowd import PLANE, Crowd
from lab.programs import Cannot


def bytes_of(crowd: Crowd, name: str) -> int:
    """Bytes received and sent on a node's interface."""
    text = crowd.net.run(name, "cat", *("/sys/class/net/eth0/statistics/%s_bytes" % way for way in ("rx", "tx")))
    return sum(map(int, text.split()))


def fill(lab: ControlPlane, crowd: Crowd, services: int) -> None:
    lab.install()
    for resource, items in crowd.objects(services).items():
        for item in items:
            if resource == "pods":
                lab.create_pod({k: v for k, v in item.items() if k != "status"}, item["status"]["podIP"])
                continue
            made = lab.admin.create(item)
            if resource == "services":
                lab.admin.set_status(made, item["status"])


def print_complaints(crowd: Crowd) -> None:
    """Prints the most frequent warnings and errors of all logs."""
    seen = collections.Counter((e["level"], e["msg"], e.get("error", "")[:80]) for name in crowd.nodes for e in crowd.log(name)
                               if e["level"] in ("warn", "error"))
    for (level, message, error), count in seen.most_common(12):
        print("  %5d x %s: %s%s" % (count, level, message, ": " + error if error else ""))


def quiet(lab: ControlPlane, crowd: Crowd, seconds: float) -> None:
    pids = [p.pid for p in crowd.programs.values()]
    sample = list(crowd.programs)[::10]
    spent, api, passed = sum(map(witness.cpu_ns, pids)), witness.cpu_ns(lab.apiserver.pid()), [bytes_of(crowd, n) for n in sample]
    began = time.monotonic()
    time.sleep(seconds)
    took = time.monotonic() - began
    moved = sum(bytes_of(crowd, n) - was for n, was in zip(sample, passed, strict=True)) / len(sample)
    print("a speaker at rest: %.1f ms of CPU and %.1f KB a second, %.2f MiB of memory of its own"
          % ((sum(map(witness.cpu_ns, pids)) - spent) / len(pids) / took / 1e6, moved / took / 1e3,
             common.memory(pids)["Pss_Anon"] / len(pids) / 1024))
    print("the API server: %.0f ms of CPU a second, %.0f MiB" % ((witness.cpu_ns(lab.apiserver.pid()) - api) / took / 1e6,
                                                                 common.memory([lab.apiserver.pid()])["Rss"] / 1024), flush=True)


def measure(lab: ControlPlane, crowd: Crowd, args) -> None:
    fill(lab, crowd, args.services)
    kubeconfig = lab.kubeconfig("speaker")
    print("%d nodes, %d Services; the API server has %.0f MiB" % (args.nodes, args.services,
                                                                 common.memory([lab.apiserver.pid()])["Rss"] / 1024), flush=True)
    began = time.monotonic()
    for name in crowd.nodes:
        crowd.start(name, "--kubeconfig", kubeconfig, "--pod-name", "speaker-" + name, *args.flags.split())
        time.sleep(args.pause)
    print("started            after %5.1f s" % (time.monotonic() - began), flush=True)
    crowd.until_met()
    print("all know all       after %5.1f s" % (time.monotonic() - began), flush=True)
    crowd.until_shared()
    print("one owner for each after %5.1f s" % (time.monotonic() - began), flush=True)
    time.sleep(common.BURST_S)
    quiet(lab, crowd, args.quiet)
    victim = crowd.elected(crowd.addresses[0])
    moving = sum(crowd.elected(ip) == victim for ip in crowd.addresses)
    began = time.monotonic()
    crowd.kill(victim)
    crowd.until_shared()
    print("a speaker is killed: its %d addresses have other owners after %.1f s" % (moving, time.monotonic() - began), flush=True)
    lab.apiserver.kill()
    time.sleep(2)
    lab.apiserver.start()
    lab.until_ready()
    began = time.monotonic()
    until_watched(lab, crowd, began)
    crowd.until_shared()


def until_watched(lab: ControlPlane, crowd: Crowd, began: float) -> None:
    """After an API server restart, waits until all speakers watch Nodes again, and prints the times."""
    times: list[float] = []
    while len(times) < len(crowd.programs):
        seen = lab.admin.request("GET", "/metrics").decode().split("\n")
        count = sum(int(line.split()[-1]) for line in seen
                    if line.startswith("apiserver_longrunning_requests{") and 'resource="nodes"' in line and 'verb="WATCH"' in line)
        times += [time.monotonic() - began] * (count - len(times))
        assert time.monotonic() - began < 120, "%d of %d have come back" % (count, len(crowd.programs))
        time.sleep(0.05)
    print("the API server was killed: half of the speakers are back after %.1f s, all after %.1f s"
          % (times[len(times) // 2], times[-1]), flush=True)


def main() -> None:
    ap = common.parser(__doc__)
    ap.add_argument("--nodes", type=int, default=100)
    ap.add_argument("--services", type=int, default=200)
    ap.add_argument("--pause", type=float, default=0.4, help="seconds between two starts")
    ap.add_argument("--quiet", type=float, default=30, help="seconds of rest that are measured")
    ap.add_argument("--flags", default="", help="more flags of each speaker")
    args = ap.parse_args()
    os.environ["STEELLB"] = args.steellb
    with common.open_net() as net:
        crowd = Crowd(net, args.nodes)
        try:
            with ControlPlane(net=net, ns="plane", address=str(PLANE)) as lab:
                try:
                    measure(lab, crowd, args)
                finally:
                    print_complaints(crowd)
        except Cannot as reason:
            print("skipped: %s" % reason)
            raise SystemExit(common.SKIPPED) from None


if __name__ == "__main__":
    main()

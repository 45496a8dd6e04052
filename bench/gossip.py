#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Gossip of a large cluster on a simulated network, and of a small one compared with memberlist, the library of MetalLB's speakers.

    bench/gossip.py [--nodes 5000] [--apart 1000] [--beside 100] [--seed 1]

`build/bench/gossip_cluster` runs the state machines of all nodes in one process, with a clock that jumps from event to event. The
nodes of the first two parts know each other from the start: 5,000, which need 9 GiB and five minutes, and 1,000 that are divided into
two halves for 45 s. memberlist runs in real time, so the nodes of the third part are few, and the machine has to be idle: otherwise it
measures the CPU that the nodes share.
"""
import argparse
import os
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
OURS = ROOT / "build" / "bench" / "gossip_cluster"
BYTES_OF_PAIR = 450  # memory per node and member, including the gossip queued at startup
SKIPPED = 77


def run(command: list[str]) -> str:
    """Returns the command's output, and prints it as it arrives."""
    lines = []
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        for line in process.stdout or ():
            print("    " + line, end="", flush=True)
            lines.append(line)
    if process.returncode != 0:
        sys.exit("%s: exit status %d" % (command[0], process.returncode))
    return "".join(lines)


def times(output: str) -> dict[str, str]:
    """The seconds of each event."""
    return dict(re.findall(r"^(\S.*?) {2,}([\d.]+) s$", output, re.MULTILINE))


def memberlist() -> str | None:
    """The program, which is built on the first run."""
    built = subprocess.run([ROOT / "tools" / "build-cluster", "memberlist"], stdout=subprocess.PIPE, text=True,
                           env=dict(os.environ, OPTIMIZED_PEERS="1"))
    return str(pathlib.Path(built.stdout.strip()) / "peer") if built.returncode == 0 else None


def large(nodes: int, seed: int) -> None:
    free = os.sysconf("SC_AVPHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    if nodes * nodes * BYTES_OF_PAIR > free:
        print("skipped: %d nodes need %d MiB of memory" % (nodes, nodes * nodes * BYTES_OF_PAIR >> 20))
        return
    run([str(OURS), "--nodes=%d" % nodes, "--seed=%d" % seed, "--formed", "--contacts=64", "--settle=0", "--pause=0",
         "--scenes=join,death,farewell"])


def apart(nodes: int, seed: int) -> None:
    run([str(OURS), "--nodes=%d" % nodes, "--seed=%d" % seed, "--formed", "--settle=0", "--apart=45", "--scenes=partition"])


def beside(nodes: int, seed: int) -> None:
    program = memberlist()
    if program is None:
        print("skipped: memberlist cannot be built here")
        return
    ours = times(run([str(OURS), "--nodes=%d" % nodes, "--seed=%d" % seed, "--settle=20", "--apart=45", "--quiet=30"]))
    theirs = times(run([program, "crowd", "-nodes", str(nodes), "-contacts", "0", "-settle", "20s", "-apart", "45s", "-quiet", "30s"]))
    print("%-44s %10s %10s" % ("%d nodes" % nodes, "SteelLB", "memberlist"))
    for what, seconds in ours.items():
        print("%-44s %8s s %8s s" % (what, seconds, theirs.get(what, "-")))


def main() -> int:
    ap = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    ap.add_argument("--steellb", help="not used: the machines are built into the program that simulates")
    ap.add_argument("--nodes", type=int, default=5000)
    ap.add_argument("--apart", type=int, default=1000)
    ap.add_argument("--beside", type=int, default=100)
    ap.add_argument("--seed", type=int, default=1)
    a = ap.parse_args()
    if not OURS.exists():
        print("skipped: there is no %s" % OURS)
        return SKIPPED
    large(a.nodes, a.seed)
    apart(a.apart, a.seed)
    beside(a.beside, a.seed)
    return 0


if __name__ == "__main__":
    sys.exit(main())

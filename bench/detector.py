#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Simulate fast failure detection in a large cluster: time until all nodes detect a silent one, and false alarms per day.

    bench/detector.py [--nodes 5000] [--hours 24] [--seed 1]

The state machines of all nodes run in one process, with a clock that jumps from event to event: build/bench/detector_cluster and
build/bench/detector_day, whose sources have the details.
"""
import argparse
import pathlib
import subprocess
import sys

BUILD = pathlib.Path(__file__).resolve().parents[1] / "build" / "bench"
SKIPPED = 77


def main() -> int:
    ap = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    ap.add_argument("--steellb", help="not used: the machines are built into the programs that simulate")
    ap.add_argument("--nodes", type=int, default=5000)
    ap.add_argument("--hours", type=int, default=24)
    ap.add_argument("--seed", type=int, default=1)
    a = ap.parse_args()
    if not (BUILD / "detector_day").exists():
        print("skipped: there is no %s" % (BUILD / "detector_day"))
        return SKIPPED
    command = [str(BUILD / "detector_cluster"), str(a.nodes), str(a.seed)]
    sizes = max(subprocess.run(argv).returncode != 0 for argv in ([*command, "auto"], command))
    return sizes or subprocess.run([BUILD / "detector_day", str(a.nodes), str(a.hours), str(a.seed)]).returncode


if __name__ == "__main__":
    sys.exit(main())

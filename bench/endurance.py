#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Keeps 1,000 TCP connections open on real kubelets during 30 minutes of random restarts, stalls, drains and scaling.

    bench/endurance.py
    bench/endurance.py --seed 7 --minutes 5 --set speaker.netAdmin=false      without connection forwarding

The chart has its default values. The connections use Layer 2 and BGP with ECMP, and both traffic policies. A Markdown table goes to
stdout, and the events go to stderr. The exit status is 1 if a connection broke.
"""
import argparse
import contextlib
import os
import pathlib
import random
import resource
import sys
import time

import clients_products
import common
from clients import positive, save_logs
from clients_cluster import Cluster
from clients_meter import say
from clients_network import Layout
from clients_results import COLUMNS
from endurance_client import PERIODS, Client, Connection
from endurance_events import Events
from lab import runtime
from lab.kubelets import Lab


def parse_options() -> argparse.Namespace:
    ap = common.parser(__doc__)
    ap.add_argument("--seed", type=int, default=random.randrange(10**6), help="selects the events; random by default")
    ap.add_argument("--minutes", type=positive, default=30)
    ap.add_argument("--connections", type=positive, default=1000)
    ap.add_argument("--ipv6", action="store_true", help="dual-stack nodes and IPv6 Services")
    ap.add_argument("--proxy-mode", default="nftables", choices=("nftables", "iptables"))
    ap.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="a value for the chart")
    ap.add_argument("--logs", type=pathlib.Path, metavar="FOLDER", help="save the logs of the speakers and controllers")
    ap.set_defaults(services=0, annotation=[])
    return ap.parse_args()


def table(connections: list[Connection], titles: dict[str, str]) -> str:
    lines = ["| Service | traffic | connections | broken | answers | longest wait |", "|---|---|---|---|---|---|"]
    for title in COLUMNS:
        for kind in PERIODS:
            if group := [c for c in connections if (titles[c.ip], c.kind) == (title, kind)]:
                lines.append(f"| {title} | {kind} | {len(group)} | {sum(bool(c.error) for c in group)} | "
                             f"{sum(c.answers for c in group):,} | {max(c.longest_wait for c in group):.1f} s |")
    return "\n".join(lines)


def main() -> int:
    options = parse_options()
    os.environ.update(STEELLB=options.steellb, OPTIMIZED_PEERS="")
    if reason := runtime.missing() or runtime.fetch(["kube", "kubectl"]):
        print(f"skipped: {reason}")
        return common.SKIPPED
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    say(f"seed {options.seed}")
    with contextlib.redirect_stdout(sys.stderr), Lab(lambda folder: clients_products.pack(folder, [], None), with_ours=False,
                                                     proxy_mode=options.proxy_mode, dual_stack=options.ipv6) as lab:
        cluster = Cluster(lab, Layout(3), options)
        cluster.install("steellb")
        network, events = cluster.network, Events(cluster, options.seed)
        ips = [ip for pair in network.layer2.values() for ip in pair + network.bgp]  # as many connections for BGP as for Layer 2
        with Client(network, ips, options.connections) as client:
            say(f"{len(client.connections)} connections are open")
            end = time.monotonic() + 60 * options.minutes
            while time.monotonic() < end:
                events.play_one()
                if options.logs:
                    save_logs(lab.folder, options.logs)
    broken = sum(bool(c.error) for c in client.connections)
    print(table(client.connections, {ip: COLUMNS[i % len(COLUMNS)] for i, ip in enumerate(ips)}))
    print(f"\nSeed {options.seed}: {broken} of {options.connections} connections broke in {options.minutes} minutes.")
    print("Events: " + ", ".join(f"{name} ({count})" for name, count in events.played.most_common()) + ".")
    return int(broken > 0)


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Plays the same random events on two clusters with real kubelets: one with the chart's defaults, and one with speaker.netAdmin=false.

    bench/differential.py                                                   30 minutes with a new seed
    bench/differential.py --seed 7 --events migrate,stall_node+pause_node   only these two rounds, in this order
    bench/differential.py --events toggle_dmz,crash_speaker@spare           an event on the node with this role
    bench/differential.py --mild --clients 24                               over 1,000 long connections, and no node dies

The exit status is 1 if a connection breaks, hangs or gets another's data only with the defaults, or if the defaults lose a long
connection whose Pod lives. It is also 1 if a closed connection stays in conntrack or in the status, or if a connection that counts as
protected or kept is lost. These faults go to stdout, and the events go to stderr. A hang is only counted if it meets an
earlier connection from that port, which was reset during an outage.
"""
import argparse
import collections
import contextlib
import itertools
import multiprocessing
import multiprocessing.connection
import os
import pathlib
import random
import resource
import shutil
import sys
import tempfile
import time
import typing

import clients_products
import common
from clients import names_from, positive, save_logs
from clients_cluster import Cluster, container
from clients_meter import say
from clients_network import Layout
from differential_client import CLOSING_KINDS, DORMANT, Client
from differential_events import ROLES, Events
from differential_site import Site
from differential_verdict import VISITING, Breach, Failure, Outcome, faults, meets_lost_reset
from lab import images, runtime
from lab.kubelets import Lab

SIDES = {"defaults": "steellb", "control": "no-netadmin"}
END = "end"
EXAMPLES = 3  # connections that are printed for each Service and kind of client
VISITORS = 8  # for each of their Services
Pipe = multiprocessing.connection.Connection


def rounds(text: str) -> list[str]:
    for name, has_role, role in (event.partition("@") for event in text.replace("+", ",").split(",")):
        names_from([*Events.WEIGHTS])(name)
        if has_role:
            names_from([*ROLES])(role)
    return text.split(",")


def parse_options() -> argparse.Namespace:
    ap = common.parser(__doc__)
    ap.epilog = "events: " + " ".join(Events.WEIGHTS) + "\nroles: spare (no Pods), edge (Pods and the DMZ link), inner (Pods)"
    ap.add_argument("--seed", type=int, default=random.randrange(10**6), help="selects the events; random by default")
    ap.add_argument("--minutes", type=positive, default=30)
    ap.add_argument("--events", type=rounds, help="play these once, instead of random ones; + joins events to one round")
    ap.add_argument("--mild", action="store_true", help="only restarts, stalls and withdrawals")
    ap.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="a value for the chart, on both sides")
    ap.add_argument("--clients", type=positive, default=12, help="for each Service and kind of client")
    ap.add_argument("--ipv6", action="store_true", help="dual-stack nodes and IPv6 Services")
    ap.add_argument("--proxy-mode", default="nftables", choices=("nftables", "iptables"))
    ap.add_argument("--image", type=pathlib.Path, help="an archive from `make image`; the program of --steellb replaces its own")
    ap.add_argument("--logs", type=pathlib.Path, metavar="FOLDER", help="save the Pods' logs, and all failures of both sides")
    ap.set_defaults(services=0, annotation=[])
    return ap.parse_args()


def clients_of(site: Site, count: int) -> Client:
    client = Client(site.net._name("user"), site.titles, site.sources, count)
    with_pods = {ip: title for ip, title in site.titles.items() if ip not in site.vm_ips}
    client.add(with_pods, (DORMANT, *CLOSING_KINDS), count)
    client.add(site.visited, [VISITING], VISITORS)
    return client


def run_side(side: str, folder: str, options: argparse.Namespace, pipe: Pipe) -> None:
    """Runs in a process of its own. It answers each round with the outcome. END is the last one."""
    with contextlib.redirect_stdout(sys.stderr), Lab(lambda target: shutil.copytree(folder, target, dirs_exist_ok=True), with_ours=False,
                                                     proxy_mode=options.proxy_mode, dual_stack=options.ipv6) as lab:
        cluster = Cluster(lab, Layout(3), options)
        cluster.container = container(args=["named"])
        roles = random.Random(options.seed).sample(cluster.nodes, len(ROLES))
        say(", ".join(f"{role}: {node}" for role, node in zip(ROLES, roles, strict=True)))
        site = Site(cluster, edge=roles[:2])
        cluster.install(SIDES[side])
        site.add_services()
        client = clients_of(site, options.clients)
        site.long_flows = client.long_flows
        if side == "defaults":
            client.describe = site.state.describe
        events = Events(site, client, roles, options.seed, forwards=side == "defaults")
        with client, contextlib.suppress(EOFError, BrokenPipeError):
            client.check()
            failures, answers = client.take_results()
            assert not failures, f"the clients fail before the first event: {failures[:EXAMPLES]}"
            pipe.send(Outcome("start", answers=answers))
            began = time.monotonic()
            while True:
                names = pipe.recv()
                outcome = events.finish(began) if names == END else events.play(names)
                if options.logs:
                    save_logs(lab.folder, options.logs / side)
                    with open(options.logs / side / "failures.log", "a") as log:
                        log.writelines(f"{outcome.event}: {f.service}, {f.kind}: {f.details}\n" for f in outcome.failures)
                        log.writelines(f"{outcome.event}: {b.reason}: {b.details}\n" for b in outcome.breaches)
                pipe.send(outcome)


@contextlib.contextmanager
def started(side: str, folder: str, options: argparse.Namespace) -> typing.Iterator[Pipe]:
    context = multiprocessing.get_context("spawn")
    ours, theirs = context.Pipe()
    process = context.Process(target=run_side, args=(side, folder, options, theirs), name=side)
    process.start()
    theirs.close()
    try:
        yield ours
    finally:
        ours.close()
        process.join()


def schedule(options: argparse.Namespace) -> typing.Iterator[str]:
    """Shuffles the events like a deck of cards, so that a run plays each of them. A round has up to three."""
    deck, end = [*collections.Counter(Events.MILD if options.mild else Events.WEIGHTS).elements()], time.monotonic() + 60 * options.minutes
    shuffler = random.Random(options.seed)
    shuffled = itertools.chain.from_iterable(shuffler.sample(deck, len(deck)) for _ in itertools.count())
    yield from options.events or ()
    while not options.events and time.monotonic() < end:
        yield "+".join(itertools.islice(shuffled, shuffler.choice((1, 2, 2, 3))))
    yield END


def summary(outcome: Outcome) -> str:
    counts = collections.Counter(failure.harm.name.lower() for failure in outcome.failures if not failure.pod_has_ended)
    counts.update(f"{failure.harm.name.lower()} with their Pod" for failure in outcome.failures if failure.pod_has_ended)
    return ", ".join([f"{outcome.answers:,} answers", *(f"{count} {text}" for text, count in counts.items())])


def report(heading: str, defaults: Outcome, control: Outcome) -> int:
    """Prints the faults of one round, and returns their number."""
    say(f"{heading}: defaults: {summary(defaults)}; control: {summary(control)}")
    groups: dict[str, list[Failure | Breach]] = collections.defaultdict(list)
    for breach in defaults.breaches:
        groups[breach.reason].append(breach)
    for reason, failure in faults(defaults, control):
        groups[f"{failure.kind} clients of '{failure.service}' {failure.harm.name.lower().replace('_', ' ')} {reason}"].append(failure)
    for text, failures in groups.items():
        print(f"FAULT: {heading}: {text} ({len(failures)})", *(f.details for f in failures[:EXAMPLES]), sep="\n    ", flush=True)
    return sum(map(len, groups.values()))


def main() -> int:
    options = parse_options()
    os.environ.update(STEELLB=options.steellb, OPTIMIZED_PEERS="")
    if reason := runtime.missing() or runtime.fetch(clients_products.modules([*SIDES.values()])):
        print(f"skipped: {reason}")
        return common.SKIPPED
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    say(f"seed {options.seed}")
    played: collections.Counter[str] = collections.Counter()
    count = 0
    lost_resets: collections.Counter[str] = collections.Counter()
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        clients_products.pack(pathlib.Path(folder), [], options.image)
        ours = pathlib.Path(folder, images.OURS)
        images.pack(ours, clients_products.OUR_IMAGE, {"steellb": options.steellb}, base=ours)
        pipes = [stack.enter_context(started(side, folder, options)) for side in SIDES]
        report("start", *(pipe.recv() for pipe in pipes))
        for number, name in enumerate(schedule(options), 1):
            for pipe in pipes:
                pipe.send(name)
            defaults, control = (pipe.recv() for pipe in pipes)
            count += report(f"seed {options.seed}, round {number} ({name})", defaults, control)
            for side, outcome in zip(SIDES, (defaults, control), strict=True):
                lost_resets[side] += sum(meets_lost_reset(failure, outcome) for failure in outcome.failures)
            played.update(name.split("+") if name != END else [])
    print(f"Connections that lasted for the whole run: {defaults.lasting} with the defaults, and {control.lasting} in the control.")
    print(f"Hangs of lost-reset: {lost_resets['defaults']} with the defaults, and {lost_resets['control']} in the control.")
    print("Events: " + ", ".join(f"{name} ({times})" for name, times in played.most_common()) + ".")
    print(f"Seed {options.seed}: {count} faults in {played.total()} events.")
    return int(count > 0)


if __name__ == "__main__":
    sys.exit(main())

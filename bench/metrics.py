#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure the cost of scraping `steellb controller` and `steellb speaker` in a cluster of many Services.

    bench/metrics.py [--steellb build/src/steellb] [--services 10000] [--rounds 20] [--patience 1800]

Prometheus keeps its connection, and so does this client: a round is one GET /metrics over TLS, with a token that the role has cached from
the first one. Its time is until the last byte was read. The memory is the highest resident size during the scrape, less that before it.
Goals, for 10,000 Services: 20 ms, and 2 MiB.
"""
import os
import ssl
import statistics
import sys
import time
import types

import common
import measures
import worlds
from lab import roles
from lab.client import Connection
from lab.programs import Cannot, folder_of
from witness import cpu_ns

TIME_MS, MEMORY_KIB = 20, 2048
READER = "metrics-reader"


def token(plane):
    """Returns the token of an account that may read everything."""
    plane.create_account(READER)
    plane.admin.apply({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "metadata": {"name": READER},
                       "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"},
                       "subjects": [{"kind": "ServiceAccount", "name": READER, "namespace": worlds.NAMESPACE}]})
    return plane.token(READER)


def resident_kib(pid, peak=False):
    with open("/proc/%d/status" % pid, encoding="ascii") as f:
        return next(int(line.split()[1]) for line in f if line.startswith("VmHWM" if peak else "VmRSS"))


def forget_peak(pid):
    """proc_pid_clear_refs(5)"""
    with open("/proc/%d/clear_refs" % pid, "w", encoding="ascii") as f:
        f.write("5")


def scrape(connection, secret):
    connection.request("GET", "/metrics", headers={"Authorization": "Bearer " + secret})
    answer = connection.getresponse()
    text = answer.read()
    assert answer.status == 200, text
    return text


def measure(stage, program, ns, rounds):
    """[(ms, ms of CPU, KiB)] and the last page."""
    secret, pid = token(stage.plane), program.pid()
    connection = Connection("127.0.0.1", measures.METRICS_PORT, ssl._create_unverified_context(), stage.worlds.net._name(ns))
    scrape(connection, secret)
    found = []
    for _ in range(rounds):
        forget_peak(pid)
        before = resident_kib(pid)
        cpu, started = cpu_ns(pid), time.monotonic()
        text = scrape(connection, secret)
        found.append(((time.monotonic() - started) * 1e3, (cpu_ns(pid) - cpu) / 1e6, resident_kib(pid, peak=True) - before))
    connection.close()
    return found, text


def show(role, found, text):
    ms, cpu, kib = (statistics.median(column) for column in zip(*found, strict=True))
    print("%-10s %6d samples, %7d bytes: %5.1f ms (best %.1f), %5.1f ms of CPU, %5d KiB; goals %s" % (
        role, sum(not line.startswith(b"#") for line in text.splitlines()), len(text), ms, min(found)[0], cpu, kib,
        "met" if ms <= TIME_MS and kib <= MEMORY_KIB else "missed"), flush=True)


def main():
    ap = common.parser(__doc__)
    ap.add_argument("--services", type=int, default=10000)
    ap.add_argument("--rounds", type=int, default=20)
    ap.add_argument("--patience", type=int, default=1800, help="seconds until a speaker has announced all")
    args = ap.parse_args()
    os.environ["STEELLB"] = args.steellb
    with common.open_net() as net:
        try:
            folder_of("kube")
        except Cannot as reason:
            print("skipped: %s" % reason)
            sys.exit(common.SKIPPED)
        with worlds.Worlds(net) as made:
            setting = types.SimpleNamespace(worlds=made, patience=args.patience)
            for role, ns in (("controller", "plane"), ("speaker", worlds.ANNOUNCER)):
                with measures.Stage(setting, roles.STEELLB, "settled", args.services) as stage, stage.ear() as ear:
                    program = getattr(stage, role)()
                    if role == "speaker":
                        stage.until_announced(ear, args.services)
                    stage.until_quiet(stage.deadline())
                    common.favour([program.pid(), os.getpid()])
                    show(role, *measure(stage, program, ns, args.rounds))


if __name__ == "__main__":
    main()

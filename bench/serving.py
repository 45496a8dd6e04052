#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Counts the new connections that fail in the rollout of a StatefulSet with publishNotReadyAddresses, on real kubelets.

    bench/serving.py
    bench/serving.py --products steellb,1a29b0bf --rounds 1

Three Pods run on three nodes, and each needs 20 s until it listens. The Services have the policy Local and one TCP port. There is one
Layer 2 IP for each node that the hash can elect. The exit status is 1 if a connection fails with this tree's SteelLB.
"""
import argparse
import collections
import concurrent.futures
import contextlib
import os
import socket
import sys
import time

import clients_products
import common
from clients import names_from, positive
from clients_cluster import PRE_STOP_S, Cluster, container, service_name, wait
from clients_meter import say
from clients_network import Layout
from clients_traffic import PORT
from lab import runtime
from lab.folder import NODES
from lab.kubelets import Lab
from lab.objects import pool, service

LABELS = {"app": "db"}
INTERVAL_S, TIMEOUT_S, ROLLOUT_S = 0.1, 3, 600


def deploy(cluster: Cluster, ips: list[str]) -> None:
    made = container("10m", args=["slow"], lifecycle={"preStop": {"sleep": {"seconds": PRE_STOP_S}}},
                     readinessProbe={"tcpSocket": {"port": PORT}, "periodSeconds": 1})
    spread = {"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "DoNotSchedule",
              "labelSelector": {"matchLabels": LABELS}}
    template = {"metadata": {"labels": LABELS}, "spec": {"containers": [made], "topologySpreadConstraints": [spread]}}
    cluster.apply({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db", "namespace": "default"},
                   "spec": {"replicas": len(ips), "selector": {"matchLabels": LABELS}, "template": template}})
    for ip in ips:
        cluster.apply(service(service_name(ip), selector=LABELS, ports=[{"port": PORT}], externalTrafficPolicy="Local",
                              publishNotReadyAddresses=True, loadBalancerIP=ip))


def is_rolled_out(cluster: Cluster) -> bool:
    found = cluster.admin.get("StatefulSet", "db", "default")
    status = found["status"]
    return bool(status.get("observedGeneration") == found["metadata"]["generation"] and
                status.get("readyReplicas") == status.get("updatedReplicas") == found["spec"]["replicas"] and
                status["currentRevision"] == status["updateRevision"])


def request(client: socket.socket, ip: str) -> str:
    with client:
        client.settimeout(TIMEOUT_S)
        try:
            client.connect((ip, PORT))
            client.sendall(b"?")
            return "served" if client.recv(1) else "failed"
        except OSError as error:
            return "refused" if isinstance(error, ConnectionRefusedError) else "failed"


def until_rolled_out(cluster: Cluster, ips: list[str]) -> collections.Counter[str]:
    """Connects to these IPs meanwhile, and counts the results."""
    deadline = time.monotonic() + ROLLOUT_S
    requests = []
    with concurrent.futures.ThreadPoolExecutor(100) as threads:
        while not is_rolled_out(cluster):
            assert time.monotonic() < deadline, "the rollout does not end"
            for _ in range(10):
                requests += [threads.submit(request, cluster.lab.net.socket("user", None, socket.AF_INET, socket.SOCK_STREAM), ip)
                             for ip in ips]
                time.sleep(INTERVAL_S)
    return collections.Counter(each.result() for each in requests)


def measure(lab: Lab, options: argparse.Namespace) -> list[tuple[str, collections.Counter[str]]]:
    cluster = Cluster(lab, Layout(3), options)
    ips = [pair[0] for pair in cluster.network.spare.values()]
    deploy(cluster, ips)
    results = []
    for product in options.products:
        cluster.install(product)
        cluster.apply(pool("spare", *(ip + "/32" for ip in ips)))
        until_rolled_out(cluster, [])
        for _ in range(options.rounds):
            wait(lambda: cluster.network.owners(ips) == list(cluster.nodes), "each node answers for its IP")
            lab.kubectl("rollout", "restart", "statefulset/db")
            results.append((product, until_rolled_out(cluster, ips)))
            say(f"{product}: {dict(results[-1][1])}")
    return results


def main() -> int:
    ap = common.parser(__doc__)
    ap.add_argument("--products", type=names_from([*clients_products.TITLES]), default="steellb,metallb",
                    help="some of " + ",".join(clients_products.TITLES))
    ap.add_argument("--rounds", type=positive, default=3, help="the number of rollouts with each product")
    ap.set_defaults(ipv6=False, services=0, set=[], annotation=[])
    options = ap.parse_args()
    os.environ.update(STEELLB=options.steellb, OPTIMIZED_PEERS="")
    if reason := runtime.missing() or runtime.fetch(["kube", "kubectl", "metallb", "metallb-chart"]):
        print(f"skipped: {reason}")
        return common.SKIPPED
    with contextlib.redirect_stdout(sys.stderr), Lab(pack=lambda folder: clients_products.pack(folder, options.products, None),
                                                     nodes=NODES[:3], with_ours=False) as lab:
        results = measure(lab, options)
    print("| product | new connections | refused | failed otherwise |\n|---|---|---|---|")
    for product, counts in results:
        print(f"| {clients_products.TITLES[product]} | {counts.total()} | {counts['refused']} | {counts['failed']} |")
    return int(any(counts["served"] < counts.total() for product, counts in results if product == "steellb"))


if __name__ == "__main__":
    sys.exit(main())

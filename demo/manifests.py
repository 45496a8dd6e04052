# SPDX-License-Identifier: Apache-2.0
"""The demo's Kubernetes objects, and what SteelLB makes of them when it reads them from a file."""
import json
import subprocess
import tempfile
from typing import Any

from lab.folder import NODES, binary, documents, endpoints, l2_advertisement, node, pool, service

IP = "198.18.64.1"
PORT = 80
POD_NODE = "fir"  # the election gives the IP to another node


def workload(name: str, pod_ip: str, is_ready: bool, publishes: bool) -> dict[str, Any]:
    """A Pod, its Service, and the EndpointSlice that Kubernetes would write, by resource."""
    labels, pod, ports = {"app": name}, name + "-0", [{"port": PORT, "protocol": "TCP"}]
    made = service(name, ports=ports, selector=labels, publishNotReadyAddresses=publishes)
    container = {"name": name, "readinessProbe": {"exec": {"command": ["pg_isready"]}}}
    listed: dict[str, Any] = endpoints(name, [POD_NODE], ready=is_ready or publishes, serving=is_ready)
    listed["endpoints"][0].update(addresses=[pod_ip], targetRef={"kind": "Pod", "namespace": "default", "name": pod})
    return {"pods": {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": pod, "namespace": "default", "labels": labels},
                     "spec": {"nodeName": POD_NODE, "containers": [container]},
                     "status": {"phase": "Running", "podIP": pod_ip, "conditions": [{"type": "Ready", "status": str(is_ready)}],
                                "containerStatuses": [{"name": name, "ready": is_ready, "state": {"running": {}}}]}},
            "services": {**made, "status": {"loadBalancer": {"ingress": [{"ip": IP}]}}},
            "endpointslices": {**listed, "ports": ports}}


def run_on_file(*arguments: str, publishes: bool) -> str:
    """The output of a command for a cluster whose database Pod is not ready."""
    database = workload("db", "198.51.100.14", is_ready=False, publishes=publishes)
    with tempfile.TemporaryDirectory(prefix="steellb-demo-") as folder:
        with open(f"{folder}/cluster.yaml", "w", encoding="utf-8") as file:
            file.write(documents(*map(node, NODES), pool("home", "198.18.64.0/18"), l2_advertisement(), *database.values()))
        done = subprocess.run([binary(), *arguments, "-f", "cluster.yaml"], cwd=folder, stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode not in (0, 1):  # 1 reports a Service that is down
        raise AssertionError(f"{arguments[0]} ended with status {done.returncode}")
    return done.stdout


def announcing_nodes(publishes: bool) -> list[str]:
    try:
        (planned,) = json.loads(run_on_file("plan", "-o", "json", publishes=publishes))["services"]
        return [entry["node"] for entry in planned["layer2"] if entry["address"] == IP and "node" in entry]
    except (ValueError, KeyError) as error:
        raise AssertionError("plan does not describe the Service") from error

# SPDX-License-Identifier: Apache-2.0
"""The cluster of web.py: Layer 2 Services that are all announced, as a folder for prepared_api, and that server on loopback."""
import contextlib
import hashlib
import ipaddress
import json
import pathlib
import subprocess
from collections.abc import Iterator

import common
import scale
from lab import objects
from lab.certificates import Authority
from lab.registry import free_port

POOL = ipaddress.ip_network("198.18.0.0/16")
NODE_NETWORK = ipaddress.ip_network("198.19.0.0/16")
NAMESPACES = 50
CREATED = "2023-11-14T22:13:20Z"
METALLB = "metallb.io/v1beta1"


def node_name(n: int) -> str:
    return f"node-{n:03}"


def names(i: int) -> tuple[str, str]:
    """The namespace and the name of a Service."""
    return f"team-{i % NAMESPACES:02}", f"s{i:06}"


def address(i: int) -> str:
    return str(POOL[1 + i])


def elected(i: int, nodes: list[str]) -> str:
    """MetalLB's election."""
    tail = "#" + address(i)
    return min(nodes, key=lambda node: hashlib.sha256((node + tail).encode()).digest())


def stamped(made: dict, **metadata: object) -> dict:
    """With the fields that an API server adds."""
    made["metadata"] |= {"uid": made["kind"] + "-" + made["metadata"]["name"], "resourceVersion": str(scale.VERSION),
                         "creationTimestamp": CREATED, **metadata}
    return made


# --- objects ---

def service(i: int) -> dict:
    made = scale.waiting_service(i)
    made["metadata"] |= {"namespace": names(i)[0], "annotations": {"metallb.io/ip-allocated-from-pool": "home"}}
    made["status"] = {"loadBalancer": {"ingress": [{"ip": address(i), "ipMode": "VIP"}]}}
    return made


def endpoint_slice(i: int, nodes: list[str]) -> dict:
    namespace, name = names(i)
    made = objects.endpoints(name, [nodes[(i + n) % len(nodes)] for n in range(2)], serving=True, terminating=False)
    return stamped(made | {"ports": [{"port": 8080, "protocol": "TCP"}]}, namespace=namespace)


def of_speaker(kind: str, name: str, node: str, labels: dict[str, str], status: dict) -> dict:
    owner = {"apiVersion": "v1", "kind": "Pod", "name": "speaker-" + node, "uid": "Pod-speaker-" + node}
    return stamped({"apiVersion": METALLB, "kind": kind, "metadata": {"name": name, "namespace": objects.NAMESPACE}, "status": status},
                   labels=labels, ownerReferences=[owner])


def l2_status(i: int, node: str) -> dict:
    namespace, name = names(i)
    labels = {"metallb.io/node": node, "metallb.io/service-name": name, "metallb.io/service-namespace": namespace}
    return of_speaker("ServiceL2Status", "l2-" + name, node, labels, {"node": node, "serviceName": name, "serviceNamespace": namespace})


def configuration_state(node: str) -> dict:
    report = json.dumps({"probeIntervalMs": 30000, "pod": "Pod-speaker-" + node, "unreached": [], "findings": [], "history": []})
    conditions = [{"type": kind, "status": "True", "reason": "Reconciled", "message": message, "lastTransitionTime": CREATED}
                  for kind, message in (("configReconcilerValid", ""), ("steellb.io/Report", report))]
    return of_speaker("ConfigurationState", "speaker-" + node, node, {"metallb.io/component-type": "speaker", "metallb.io/node-name": node},
                      {"result": "Valid", "conditions": conditions})


def pod(component: str, n: int) -> dict:
    made = objects.pod(f"{component}-{node_name(n)}", node_name(n), component, {"app": "metallb", "component": component})
    made["status"] = {"phase": "Running", "podIP": str(NODE_NETWORK[1 + n]),
                      "conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": CREATED}]}
    return stamped(made)


def write(folder: pathlib.Path, services: int, node_count: int) -> None:
    cluster, nodes = scale.Cluster(str(folder)), [node_name(n) for n in range(node_count)]
    cluster.put("ipaddresspools", stamped(objects.pool("home", str(POOL))))
    cluster.put("namespaces", *(stamped({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": names(i)[0]}})
                                for i in range(NAMESPACES)))
    cluster.put("nodes", *(stamped(objects.node_at(node, str(NODE_NETWORK[1 + n]))) for n, node in enumerate(nodes)))
    cluster.put("pods", pod("controller", 0), *(pod("speaker", n) for n in range(node_count)))
    cluster.put("configurationstates", *map(configuration_state, nodes))
    cluster.put("services", *map(service, range(services)))
    cluster.put("endpointslices", *(endpoint_slice(i, nodes) for i in range(services)))
    cluster.put("servicel2statuses", *(l2_status(i, elected(i, nodes)) for i in range(services)))


# --- the server ---

class Server:
    def __init__(self, process: subprocess.Popen, kubeconfig: pathlib.Path):
        self.process, self.kubeconfig = process, kubeconfig
        self.version = scale.LATEST

    def _say(self, line: str) -> None:
        print(line, file=self.process.stdin, flush=True)

    def listed_s(self) -> float:
        """When it last sent the end of a list, on the clock of time.monotonic()."""
        self._say("listed")
        assert self.process.stdout
        return int(self.process.stdout.readline()) / 1e9

    def move(self, i: int, node: str) -> None:
        """Tells the watches that this node announces the Service."""
        status = l2_status(i, node)
        self.version += 1
        status["metadata"]["resourceVersion"] = str(self.version)
        self._say("servicel2statuses " + json.dumps(status))


@contextlib.contextmanager
def served(folder: pathlib.Path, services: int, nodes: int) -> Iterator[Server]:
    write(folder / "objects", services, nodes)
    authority, port = Authority(str(folder / "keys")), free_port()
    authority.server("server", ["127.0.0.1"])
    kubeconfig = folder / "kubeconfig"
    scale.write_kubeconfig(str(kubeconfig), authority, port)
    command = [common.ROOT / "build/bench/prepared_api", str(port), authority.path("server.crt"), authority.path("server.key"),
               folder / "objects"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout and process.stdout.readline() == "ready\n"
            yield Server(process, kubeconfig)
        finally:
            process.kill()

#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure the API server load of one speaker and one controller: watches, bytes at startup, bytes per event.

    bench/api_server.py [--steellb build/src/steellb] [--services 200] [--nodes 100] [--contestants steellb,metallb] [--idle 0] [--bgp]

The API server is real. The role runs on its own node, whose TCP sockets count received bytes. A start is measured in an almost empty
cluster, again with more Services, and again with more Nodes, each with a speaker Pod, which gives the bytes per object.
Nodes have 50 images in their status, as many as a kubelet reports, each with another digest. From 100 speakers on, and without an
L2Advertisement (--bgp), speakers of SteelLB read only the metadata of Nodes. Events are measured in the first watch after a start, which
Kubernetes 1.37 compresses for MetalLB. At the end the figures are multiplied for 100, 1,000 and 5,000 nodes.
"""
import hashlib
import itertools
import os
import re
import subprocess
import time
from typing import Any

import common
import witness
from lab import objects, plane, roles
from lab.bgp import bgp_advertisement
from lab.client import METALLB, PATCHES, Client
from lab.cluster import DEPLOY, NAMESPACE, ControlPlane, documents
from lab.netns import ENV
from lab.plane import MANAGEMENT, PLANE

HERE = "oak"
QUIET_S, QUIET_SHARE, PATIENCE_S = 1.0, 0.05, 60
REPEATS = 10
IMAGES = 50
SIZES = (100, 1000, 5000)
HEARTBEAT_S = 300  # a kubelet writes the status of its Node at least every five minutes
RECEIVED = re.compile(r"\bbytes_received:(\d+)")
WATCHES = re.compile(rb'^apiserver_longrunning_requests\{[^}]*\bresource="([^"]*)"[^}]*\bverb="WATCH"[^}]*\} (\d+)', re.M)
STAMPS = itertools.count(1, 200)  # each measurement writes other times
Sizes = dict[str, float]


# --- the cluster ---

def full_node(name: str) -> dict[str, Any]:
    """A Node as a kubelet reports it."""
    conditions = [{"type": kind, "status": status, "reason": "KubeletHas" + kind, "message": "kubelet has nothing to say about " + kind,
                   "lastHeartbeatTime": "2026-01-01T00:00:00Z", "lastTransitionTime": "2026-01-01T00:00:00Z"}
                  for kind, status in (("MemoryPressure", "False"), ("DiskPressure", "False"), ("PIDPressure", "False"), ("Ready", "True"))]
    room = {"cpu": "64", "memory": "263856424Ki", "ephemeral-storage": "459850824Ki", "hugepages-2Mi": "0", "pods": "110"}
    images = [{"names": ["registry.example/team/service-%02d@sha256:%s" % (i, hashlib.sha256(f"{name} {i}".encode()).hexdigest()),
                         "registry.example/team/service-%02d:v1.%d.0" % (i, i)], "sizeBytes": 123456789 + i} for i in range(IMAGES)]
    labels = {"kubernetes.io/arch": "amd64", "kubernetes.io/os": "linux", "kubernetes.io/hostname": name,
              "topology.kubernetes.io/zone": "rack-7", "node.kubernetes.io/instance-type": "metal"}
    return {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "labels": labels},
            "status": {"capacity": room, "allocatable": room, "conditions": conditions, "images": images,
                       "addresses": [{"type": "InternalIP", "address": MANAGEMENT.get(name, "192.0.2.200")}],
                       "nodeInfo": {"machineID": "0" * 32, "systemUUID": "0" * 36, "bootID": "0" * 36, "kernelVersion": "6.1.0-31-amd64",
                                    "osImage": "Debian GNU/Linux 12 (bookworm)", "containerRuntimeVersion": "containerd://1.7.24",
                                    "kubeletVersion": "v1.33.1", "kubeProxyVersion": "", "operatingSystem": "linux",
                                    "architecture": "amd64"}}}


def add_services(client: Client, numbers: range, kind: str = "LoadBalancer") -> None:
    for i in numbers:
        name = "%s-%05d" % (kind.lower(), i)
        client.create(objects.service(name, type=kind))
        client.create(objects.endpoints(name, [HERE, "elm"]))


def heartbeat(at: str) -> dict[str, Any]:
    return {"conditions": [{"type": kind, "lastHeartbeatTime": at} for kind in ("MemoryPressure", "DiskPressure", "PIDPressure", "Ready")]}


def write_status(client: Client, name: str, manager: str, status: dict[str, Any]) -> None:
    path = client.path("Node", name=name, sub="status", query={"fieldManager": manager})
    client.request("PATCH", path, {"status": status}, PATCHES["strategic"])


def add_node(client: Client, name: str) -> None:
    """With the writes of a kubelet and a network plugin, which managedFields lists."""
    node = full_node(name)
    images = node["status"].pop("images")
    client.create(node)
    write_status(client, name, "network", {"conditions": [{"type": "NetworkUnavailable", "status": "False", "reason": "NetworkIsUp"}]})
    write_status(client, name, "kubelet", {"images": images, **heartbeat("2026-01-01T00:00:01Z")})


def add_nodes(lab: ControlPlane, count: int) -> None:
    """Adds Nodes, each with a speaker Pod of realistic size, made from the DaemonSet's template."""
    template = next(o for o in documents(DEPLOY / "layer2" / "speaker.yaml") if o["kind"] == "DaemonSet")["spec"]["template"]
    for i in range(count):
        name = "node-%05d" % i
        add_node(lab.admin, name)
        pod = objects.pod("speaker-" + name, name)
        pod["spec"] = dict(template["spec"], nodeName=name)
        made = lab.admin.create(pod)
        state = {"running": {"startedAt": "2026-01-01T00:00:00Z"}}
        lab.admin.set_status(made, {
            "phase": "Running", "podIP": "192.0.2.200", "podIPs": [{"ip": "192.0.2.200"}], "hostIP": "192.0.2.200",
            "containerStatuses": [{"name": c["name"], "ready": True, "restartCount": 0, "image": c["image"], "imageID": c["image"],
                                   "state": state} for c in template["spec"]["containers"]]})


# --- measuring ---

def received(lab: ControlPlane) -> int:
    """Bytes that the sockets of the node have got from the API server, TLS included."""
    argv = lab.net.command(HERE, "ss", "-tinH", "state", "established", "dport", "=", ":%d" % lab.port)
    out = subprocess.run(argv, env=ENV, text=True, check=True, stdout=subprocess.PIPE).stdout
    return sum(map(int, RECEIVED.findall(out)))


def watches(lab: ControlPlane) -> dict[str, int]:
    found: dict[str, int] = {}
    for resource, count in WATCHES.findall(lab.admin.request("GET", "/metrics")):
        found[resource.decode()] = found.get(resource.decode(), 0) + int(count)
    return found


class Run:
    """A role that has started and has nothing left to do."""

    def __init__(self, lab: ControlPlane, contestant: roles.Roles, role: str):
        pids = [p.pid() for p in lab.programs()]
        witness.until_idle(pids, QUIET_S, QUIET_SHARE, PATIENCE_S)
        before, spent = watches(lab), witness.cpu_ns(lab.apiserver.pid())
        if role == "speaker":
            self.program = contestant.speaker(lab, lab.net, HERE, MANAGEMENT[HERE], gossip=True)
        else:
            if lab.admin.find("Lease", "steellb-controller", NAMESPACE):  # the last one was killed
                lab.admin.delete("Lease", "steellb-controller", NAMESPACE)
            lab.create_pod(objects.pod("controller-0", HERE, "controller", {"app": "metallb", "component": "controller"}), PLANE)
            self.program = contestant.run(lab, "controller", "controller-0", ["--webhook-mode=disabled"], {}, lab.net, HERE)
        self.program.until_log("onfig", "oaded")  # matches the log messages of both contestants
        witness.until_idle([self.program.pid(), *pids], QUIET_S, QUIET_SHARE, PATIENCE_S)
        assert self.program.running(), self.program.tail()
        self.cpu_ms = (witness.cpu_ns(lab.apiserver.pid()) - spent) / 1e6
        self.bytes = received(lab)
        self.watches = {kind: count - before.get(kind, 0) for kind, count in watches(lab).items() if count > before.get(kind, 0)}

    def stop(self) -> None:
        self.program.kill()


def cost_of_events(lab: ControlPlane, idle_s: int) -> Sizes:
    """Bytes of one change of each kind that arrive at the role."""
    admin, at = lab.admin, [next(STAMPS)]
    nodes = ("node-%05d" % i for i in range(REPEATS + 1))

    def stamp() -> str:
        at[0] += 1
        return "2026-01-01T00:%02d:%02dZ" % divmod(at[0], 60)

    def endpoint(service: str) -> None:
        at[0] += 1
        ends = objects.endpoints(service, [HERE, "elm"])["endpoints"]
        ends[0]["conditions"] = {"ready": at[0] % 2 == 0}
        name = objects.endpoints(service, [HERE])["metadata"]["name"]
        admin.patch("EndpointSlice", name, {"endpoints": ends})

    changes = {
        "heartbeat of a Node": lambda: write_status(admin, next(nodes), "kubelet", heartbeat(stamp())),
        "EndpointSlice of a LoadBalancer": lambda: endpoint("loadbalancer-00000"),
        "EndpointSlice of a ClusterIP": lambda: endpoint("clusterip-00000"),
        "Service of type LoadBalancer": lambda: admin.patch("Service", "loadbalancer-00000", {"metadata": {"annotations": {"a": stamp()}}}),
        "Service of type ClusterIP": lambda: admin.patch("Service", "clusterip-00000", {"metadata": {"annotations": {"a": stamp()}}}),
        "status of a speaker Pod": lambda: admin.patch("Pod", "speaker-node-00000", {"status": {"message": stamp()}}, NAMESPACE,
                                                       sub="status"),
        "ServiceL2Status of another node": lambda: admin.patch("ServiceL2Status", "l2-other", {"metadata": {"annotations": {"a": stamp()}}},
                                                               NAMESPACE),
        "Lease of a node": lambda: admin.patch("Lease", "node-00000", {"spec": {"renewTime": stamp()[:-1] + ".000000Z"}}, "default"),
    }
    found: Sizes = {}
    for what, change in changes.items():
        change()
        time.sleep(QUIET_S)
        before = received(lab)
        for _ in range(REPEATS):
            change()
        time.sleep(QUIET_S)
        found[what] = (received(lab) - before) / REPEATS
    if idle_s:
        before = received(lab)
        time.sleep(idle_s)
        found["a minute without changes"] = (received(lab) - before) * 60 / idle_s
    return found


# --- main ---

def prepare(lab: ControlPlane, by_bgp: bool) -> None:
    lab.install()
    for name in (HERE, "elm"):
        add_node(lab.admin, name)
    lab.admin.create(objects.pool("home", "198.18.0.0/16"))
    lab.admin.create(bgp_advertisement() if by_bgp else objects.l2_advertisement())
    add_services(lab.admin, range(1), "ClusterIP")
    add_services(lab.admin, range(1))
    lab.admin.create({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "node-00000", "namespace": "default"},
                      "spec": {"holderIdentity": "node-00000", "leaseDurationSeconds": 40}})
    labels = {"metallb.io/node": "elm", "metallb.io/service-name": "other", "metallb.io/service-namespace": "default"}
    lab.admin.create({"apiVersion": METALLB, "kind": "ServiceL2Status",
                      "metadata": {"name": "l2-other", "namespace": NAMESPACE, "labels": labels}})


def start(lab: ControlPlane, contestant: roles.Roles, role: str) -> Run:
    run = Run(lab, contestant, role)
    print("  %-8s %-10s %9.0f KB, %6.0f ms of CPU of the API server, %2d watches: %s"
          % (contestant.name, role, run.bytes / 1e3, run.cpu_ms, sum(run.watches.values()),
             ", ".join("%s%s" % (k, " x%d" % n if n > 1 else "") for k, n in sorted(run.watches.items()))), flush=True)
    return run


def starts(lab: ControlPlane, found: list[roles.Roles]) -> dict[str, int]:
    """Bytes that each contestant's speaker receives at startup. No Service has an address, so it writes almost nothing."""
    result = {}
    for contestant in found:
        run = start(lab, contestant, "speaker")
        result[contestant.name] = run.bytes
        run.stop()
    return result


def size(count: float) -> str:
    for unit in ("B", "KB", "MB", "GB"):
        if count < 1000 or unit == "GB":
            break
        count /= 1000
    return "%.3g %s" % (count, unit)


def print_events(lab: ControlPlane, contestant: roles.Roles, role: str, idle_s: int) -> Sizes:
    run = start(lab, contestant, role)
    events = cost_of_events(lab, idle_s)
    run.stop()
    for what, count in events.items():
        print("  %-34s %s" % (what, size(count)))
    return events


def main() -> None:
    ap = common.parser(__doc__)
    ap.add_argument("--services", type=int, default=200)
    ap.add_argument("--nodes", type=int, default=100)
    ap.add_argument("--contestants", default="steellb,metallb")
    ap.add_argument("--bgp", action="store_true", help="a BGPAdvertisement, and no L2Advertisement")
    ap.add_argument("--idle", type=int, default=0, help="seconds to count what arrives while nothing changes")
    args = ap.parse_args()
    if args.nodes <= REPEATS:
        ap.error(f"--nodes must be more than {REPEATS}")
    with common.open_net() as net:
        os.environ["STEELLB"] = args.steellb
        found = [c for c in (roles.STEELLB, roles.METALLB) if c.name in args.contestants.split(",")]
        plane.build_lab(net, [HERE, "elm"])
        with ControlPlane(net=net, ns="plane", address=PLANE) as lab:
            prepare(lab, args.bgp)
            print("a start with 2 Services and 2 Nodes")
            empty = starts(lab, found)
            add_services(lab.admin, range(1, 1 + args.services))
            print("with %d Services more, each with an EndpointSlice" % args.services)
            served = starts(lab, found)
            add_nodes(lab, args.nodes)
            print("and with %d Nodes more, each with a speaker" % args.nodes)
            full = starts(lab, found)
            for contestant in found:
                name = contestant.name
                per_service = (served[name] - empty[name]) / args.services
                per_node = (full[name] - served[name]) / args.nodes
                print("\n%s speaker: a start takes %s, %s for each Service and %s for each node"
                      % (name, size(empty[name]), size(per_service), size(per_node)))
                events = print_events(lab, contestant, "speaker", args.idle)
                for n in SIZES:
                    once = empty[name] + per_service * 1000 + per_node * n
                    beat = events["heartbeat of a Node"] * n / HEARTBEAT_S
                    print("  %5d nodes, 1,000 Services: start %s, all together %s; heartbeats %s/s, all together %s/s"
                          % (n, size(once), size(once * n), size(beat), size(beat * n)))
            for contestant in found:  # last, since it gives the Services addresses
                print("\n%s controller" % contestant.name)
                print_events(lab, contestant, "controller", args.idle)


if __name__ == "__main__":
    main()

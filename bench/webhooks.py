#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Compare the webhooks of `steellb controller` and MetalLB 0.16.2, with requests like those of the API server.

    bench/webhooks.py [--steellb build/src/steellb] [--requests 200] [--nodes 50]

Both run at the same time, with --webhook-mode=onlywebhook and a certificate that is given to them, beside the same real API
server, from which they read the objects that exist. Requests alternate between them over persistent connections, with pauses.
All processes have real-time priority. Idle CPU use is subtracted.
"""
import json
import os
import ssl
import statistics
import time

import common
import witness
from lab import objects, roles
from lab.certificates import Authority
from lab.client import Connection
from lab.cluster import NAMESPACE, ControlPlane
from lab.programs import Cannot, folder_of

PORTS = {roles.STEELLB.name: 9444, roles.METALLB.name: 9443}  # MetalLB's has no flag for it
FOLDER = os.path.join("k8s-webhook-server", "serving-certs")  # of MetalLB's certificate, in TMPDIR
ADDRESS = "203.0.113.1"
POOLS, PEERS = 20, 10
PAUSE_S, IDLE_S, WARM = 0.1, 10, 10


def made(kind, name, version="v1beta1", **spec):
    return {"apiVersion": "metallb.io/" + version, "kind": kind, "metadata": {"name": name, "namespace": NAMESPACE}, "spec": spec}


def peer(name, address, version="v1beta2"):
    return made("BGPPeer", name, version, myASN=64500, peerASN=64501, peerAddress=address)


def admission(obj):
    version = obj["apiVersion"].split("/")[1]
    review = {"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview",
              "request": {"uid": "1", "operation": "CREATE", "namespace": NAMESPACE, "name": obj["metadata"]["name"],
                          "object": obj, "oldObject": None}}
    return "/validate-metallb-io-%s-%s" % (version, obj["kind"].lower()), review, lambda r: r["allowed"]


def conversion(obj, to):
    review = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "ConversionReview",
              "request": {"uid": "1", "desiredAPIVersion": to, "objects": [obj]}}
    return "/convert", review, lambda r: r["result"]["status"] == "Success"


QUESTIONS = {
    "IPAddressPool": admission(objects.pool("new", "198.19.0.0/24")),
    "BGPAdvertisement": admission(made("BGPAdvertisement", "new", ipAddressPools=["pool-1"])),
    "BGPPeer": admission(peer("new", "192.0.2.200")),
    "conversion": conversion(peer("new", "192.0.2.200", "v1beta1"), "metallb.io/v1beta2"),
}


class Server:
    """The controller of a contestant."""

    def __init__(self, plane, contestant, certificates):
        env = {"TMPDIR": certificates, "KUBECONFIG": plane.kubeconfig("controller"), "METALLB_NAMESPACE": NAMESPACE,
               "METALLB_POD_NAME": "controller-0", "METALLB_BGP_TYPE": "frr"}
        flags = ["--port=0", "--webhook-mode=onlywebhook", "--disable-cert-rotation",
                 "--cert-dir=" + os.path.join(certificates, FOLDER)]
        port = PORTS[contestant.name]
        if contestant is roles.STEELLB:
            flags += ["--webhook-port=%d" % port, "--health-probe-port=0"]
        self.program = plane.run(contestant.name, [*contestant.program("controller"), *flags], plane.net, plane.ns, env)
        self.connection = Connection("127.0.0.1", port, ssl._create_unverified_context(), plane.namespace)
        self.program.until(self._connects, "the webhooks listen")

    def _connects(self):
        try:
            self.connection.connect()
            return True
        except OSError:
            return False

    def ask(self, path, review, is_good):
        """Seconds until the answer was there."""
        body, before = json.dumps(review), time.perf_counter()
        self.connection.request("POST", path, body, {"Content-Type": "application/json"})
        answer = self.connection.getresponse().read()
        taken = time.perf_counter() - before
        response = json.loads(answer)["response"]
        assert is_good(response), response
        return taken

    def cpu(self):
        return witness.cpu_ns(self.program.pid()) / 1e9


def in_turn(servers, question, requests):
    """{contestant: (seconds of each answer, CPU seconds of all)}, and how long it took."""
    began, used = time.monotonic(), {name: server.cpu() for name, server in servers.items()}
    taken: dict[str, list[float]] = {name: [] for name in servers}
    for _ in range(requests):
        for name, server in servers.items():
            taken[name].append(server.ask(*question))
            time.sleep(PAUSE_S)
    return {name: (taken[name], server.cpu() - used[name]) for name, server in servers.items()}, time.monotonic() - began


def idle(servers):
    """{contestant: CPU seconds per second while idle}"""
    before = {name: server.cpu() for name, server in servers.items()}
    time.sleep(IDLE_S)
    return {name: (server.cpu() - before[name]) / IDLE_S for name, server in servers.items()}


def made_namespace(net):
    """Creates the namespace "plane", with an address that only the API server needs."""
    for ns in ("plane", "wire"):
        net.add_ns(ns)
    net.veth("plane", "eth0", "wire", "eth0")
    net.run("plane", "ip", "address", "add", ADDRESS + "/24", "dev", "eth0")
    return "plane"


def fill(plane, nodes):
    plane.install()
    for i in range(POOLS):
        plane.admin.create(objects.pool("pool-%d" % i, "198.18.%d.0/24" % i))
    for i in range(PEERS):
        plane.admin.create(peer("peer-%d" % i, "192.0.2.%d" % (i + 1)))
    for i in range(nodes):
        plane.admin.create(objects.node("node-%d" % i))
    plane.create_pod(objects.pod("controller-0", "node-0", "controller"), plane.address)


def row(what, found):
    ours, theirs = found[roles.STEELLB.name], found[roles.METALLB.name]
    print("%-28s %7.2f ms %7.2f ms %8.2f" % (what, ours * 1000, theirs * 1000, ours / theirs), flush=True)


def threads(pids):
    return [int(thread) for pid in pids for thread in os.listdir("/proc/%d/task" % pid)]


def compare(plane, servers, requests):
    """Medians; the ratio is ours to MetalLB's."""
    for question in QUESTIONS.values():
        in_turn(servers, question, WARM)
    common.favour(threads([os.getpid(), *(p.pid() for p in (*plane.programs(), *(s.program for s in servers.values())))]))
    idleness = idle(servers)
    print("%-28s %10s %10s %8s" % ("", *servers, "ratio"))
    for what, question in QUESTIONS.items():
        found, seconds = in_turn(servers, question, requests)
        row(what + ", p50", {name: statistics.median(taken) for name, (taken, _) in found.items()})
        row(what + ", CPU", {name: (cpu - idleness[name] * seconds) / requests for name, (_, cpu) in found.items()})


def main():
    ap = common.parser(__doc__)
    ap.add_argument("--requests", type=int, default=200, help="of each kind")
    ap.add_argument("--nodes", type=int, default=50)
    args = ap.parse_args()
    os.environ["STEELLB"] = args.steellb
    try:
        folder_of("metallb")
        folder_of("kube")
    except Cannot as reason:
        print("skipped: %s" % reason)
        raise SystemExit(common.SKIPPED) from None
    with common.open_net() as net, ControlPlane(net=net, ns=made_namespace(net), address=ADDRESS) as plane:
        fill(plane, args.nodes)
        certificates = os.path.join(plane.folder, "tmp")
        Authority(os.path.join(certificates, FOLDER)).server("tls", ["127.0.0.1"])
        compare(plane, {c.name: Server(plane, c, certificates) for c in (roles.STEELLB, roles.METALLB)}, args.requests)


if __name__ == "__main__":
    main()

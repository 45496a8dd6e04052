# SPDX-License-Identifier: Apache-2.0
"""Each kind of pool on its own, against each way of taking the node oak out of service. The only Pod runs on fir.

The tests share one cluster, with the controller, kube-proxy and a BGP router."""
import contextlib
import pathlib
import socket
import subprocess
import time

import pytest

from lab import routed
from lab.cluster import NAMESPACE
from lab.controllers import Controllers
from lab.folder import NODES, ask, binary
from lab.forwarding import broken
from lab.netns import ENV, InNamespace, until
from lab.objects import endpoints, l2_advertisement, pool, service
from lab.programs import PATIENCE
from lab.speakers import Speakers, natural_owner

IPS = {"layer2": next(ip for i in range(200, 250) if natural_owner(ip := f"203.0.113.{i}", NODES) == "oak"),
       "bgp": "198.51.100.1", "nodes": routed.AT["oak"]}


def configuration(kind):
    def made(name, version, **spec):
        return {"apiVersion": "metallb.io/" + version, "kind": name, "metadata": {"name": kind, "namespace": NAMESPACE}, "spec": spec}
    if kind == "nodes":
        nodes = pool(kind)
        nodes["metadata"]["annotations"] = {"steellb.io/from-nodes": ""}
        return [nodes]
    if kind == "layer2":
        return [pool(kind, IPS[kind] + "/32"), l2_advertisement(interfaces=["eth0"])]
    return [pool(kind, IPS[kind] + "/32"), made("BGPAdvertisement", "v1beta1"),
            made("BGPPeer", "v1beta2", myASN=routed.MY_AS, peerASN=routed.ROUTER_AS, peerAddress=routed.ROUTER,
                 enableGracefulRestart=True)]


class Lab:
    def __init__(self, net, plane, router, speakers):
        self.net, self.plane, self.admin, self.router, self.speakers = net, plane, plane.admin, router, speakers
        self.control, self.kind, self.flags = Controllers(plane), None, ()

    def status(self, name):
        with contextlib.suppress(OSError, ValueError):  # it is starting
            return ask(f"{self.net.folder}/{name}.sock")
        return {}

    def set_ready(self, name, status):
        self.admin.set_status(self.admin.get("Node", name), {"conditions": [{"type": "Ready", "status": status}]})

    def cordon(self, value):
        self.admin.patch("Node", "oak", {"spec": {"unschedulable": value}})

    def serving(self):
        """The nodes to which clients are sent."""
        ip = IPS[self.kind]
        if self.kind == "layer2":
            return {name for name in NODES if self.status(name).get("announcing")}
        ips = self.control.ips("web") if self.kind == "nodes" else self.router.kernel_routes().get(ip + "/32", ())
        return {name for name in NODES if routed.AT[name] in ips}

    def is_ready(self, name):
        status = self.status(name)
        links = status.get("connectionForwarding", {}).get("links", ())
        return (sum(m["alive"] for m in status.get("members", ())) == len(NODES)
                and (self.kind == "nodes" or sum(p["verified"] for link in links for p in link["peers"]) >= len(NODES) - 1)
                and (self.kind != "nodes" or not links)
                and f"{IPS[self.kind]} . tcp . 80 : goto" in self.net.run(name, "nft", "list", "table", "ip", "kube-proxy", check=False))

    def start(self, *flags):
        for name in list(self.speakers.programs) if flags != self.flags else ():
            self.speakers.stop(name)
        self.flags = flags
        for name in set(NODES) - set(self.speakers.programs):
            self.set_ready(name, "True")
            self.speakers.start(name, "--forward-connections", "--avoid-dead-nodes", "--drain-delay=1s", *flags,
                                f"--ml-secret-key-path={self.net.folder}", f"--control-socket={self.net.folder}/{name}.sock")
        wanted = {"oak"} if self.kind == "layer2" else set(NODES)
        until(lambda: all(map(self.is_ready, NODES)) and self.serving() == wanted, PATIENCE, "all nodes are in service", 0.3)

    def connect(self, stack):
        """Enough connections for ECMP to send some through oak."""
        with InNamespace(self.net._name("fir")):
            listener = socket.create_server((routed.ENDPOINTS["fir"], 8080))
        with listener, InNamespace(self.net._name("client")):
            return [(stack.enter_context(socket.create_connection((IPS[self.kind], 80), PATIENCE)),
                     stack.enter_context(listener.accept()[0])) for _ in range(30)]

    def steellb(self, *words):
        env = {**ENV, "PATH": f"{self.net.folder}:{ENV['PATH']}"}
        command = self.net.command("plane", binary(), *words, "--kubeconfig=" + self.plane.kubeconfig("admin"))
        return subprocess.run(command, env=env, text=True, capture_output=True, check=False)

    def dependents(self):
        found = self.status("oak").get("drain", {}).get("dependents")
        return found and [d["kind"] for d in found]


@pytest.fixture(scope="module")
def cluster():
    with routed.built() as (net, plane, router), Speakers(net, plane, NODES) as speakers:
        pathlib.Path(net.folder, "secretkey").write_text("0123456789abcdef", encoding="ascii")
        kubectl = pathlib.Path(net.folder, "kubectl")
        kubectl.write_text(f"#!/bin/sh\nexec {binary()} status -o json --control-socket {net.folder}/oak.sock\n", encoding="utf-8")
        kubectl.chmod(0o755)
        made = Lab(net, plane, router, speakers)
        made.control.start()
        yield made


@pytest.fixture(scope="module", params=IPS)
def lab(cluster, request):
    cluster.kind = request.param
    pods = dict(endpoints("web", ["fir"]), ports=[{"port": 8080, "protocol": "TCP", "name": ""}])
    pods["endpoints"][0]["addresses"] = [routed.ENDPOINTS["fir"]]
    objects = [*configuration(cluster.kind), pods, service("web", ports=[{"port": 80, "targetPort": 8080}])]
    for o in objects:
        cluster.admin.apply(o)
    yield cluster
    for name in list(cluster.speakers.programs):
        cluster.speakers.stop(name)
    for o in reversed(objects):
        cluster.control.remove(o["kind"], o["metadata"])


@pytest.fixture
def stack(lab):
    with contextlib.ExitStack() as made:
        yield made
    routed.mend(lab.net, "oak")
    lab.admin.patch("Node", "oak", {"metadata": {"annotations": {"steellb.io/drain": None}}, "spec": {"unschedulable": False}})


def until_oak_has_left(lab, patience=PATIENCE):
    until(lambda: "oak" not in (lab.serving() or {"oak"}), patience, "only other nodes serve clients", 0.2)


def test_a_cordon_alone_moves_nothing(lab, stack):
    lab.start()
    connections = lab.connect(stack)
    lab.cordon(True)
    time.sleep(1.5)  # longer than the drain delay
    assert "oak" in lab.serving() and lab.dependents() is None and broken(connections) == 0
    said = lab.steellb("status").stdout
    assert said and "drained" not in said


def test_a_shutdown(lab, stack):
    """Kubernetes learns of it too late for the speaker. With graceful restart, the router would keep using the node for 120 s."""
    lab.start()
    connections = lab.connect(stack)
    assert lab.speakers.stop("oak") == 0
    routed.cut(lab.net, "oak")
    lab.set_ready("oak", "False")
    until_oak_has_left(lab, 60)
    assert lab.kind == "nodes" or broken(connections) == 0


@pytest.mark.parametrize("way", ["command", "cordon"])
def test_a_drain(lab, stack, way):
    lab.start(*["--drain-on-cordon"] * (way == "cordon"))
    connections = lab.connect(stack)
    if way == "cordon":
        lab.cordon(True)
    else:
        assert lab.steellb("drain", "oak").returncode == 0
    until_oak_has_left(lab)
    assert "oak is drained" in lab.steellb("status").stdout
    if lab.kind == "nodes":  # its connections cannot leave the node's own IP
        until(lambda: lab.dependents() == ["connections"], PATIENCE, "the drain waits for the connections", 0.2)
        assert broken(connections) == 0
        stack.close()
        connections = []
    until(lambda: lab.dependents() == [], PATIENCE, "nothing depends on oak", 0.2)
    r = lab.steellb("drain", "oak", "--wait", "--timeout=10s")
    assert r.returncode == 0, r
    routed.cut(lab.net, "oak")
    assert broken(connections) == 0

# SPDX-License-Identifier: Apache-2.0
"""Which node gets the traffic of a Local Service, for every combination of endpoint conditions, beside the real kube-proxy."""
import contextlib
import itertools

import pytest

from lab import netns
from lab.cluster import ControlPlane
from lab.folder import ask, binary
from lab.forwarding import Wires
from lab.netns import until
from lab.objects import l2_advertisement, node_at, pool, service
from lab.plane import MANAGEMENT, PLANE, build_lab
from lab.programs import PATIENCE
from lab.speakers import Speakers, natural_owner

NODES = ("oak", "elm", "fir")


class Case:
    """A Service whose endpoint on the first node of the election has these conditions. Another node may have a ready endpoint."""

    def __init__(self, number, ready, serving, terminating, has_other):
        self.name, self.ip = f"web-{number}", f"198.18.2.{number}"
        self.conditions = {"ready": ready, "serving": serving, "terminating": terminating}
        self.first = natural_owner(self.ip, NODES)
        self.other = next(n for n in NODES if n != self.first) if has_other else None
        self.counts = ready is not False or serving is True
        self.stays = ready is not False and not terminating
        self.still_serves = terminating and (ready is not False if serving is None else serving)
        # Kubernetes never writes a serving endpoint that is neither ready nor terminating, and kube-proxy does not use one.
        self.is_proxied = ready is not False or terminating

    def create(self, admin, wires):
        made = admin.create(service(self.name, ports=[{"port": 80, "targetPort": 8080}], externalTrafficPolicy="Local",
                                    publishNotReadyAddresses=True))
        admin.set_status(made, {"loadBalancer": {"ingress": [{"ip": self.ip}]}})
        pods = {self.first: self.conditions, self.other: {"ready": True, "serving": False}}
        admin.create({"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4",
                      "metadata": {"name": self.name, "namespace": "default", "labels": {"kubernetes.io/service-name": self.name}},
                      "ports": [{"name": "", "port": 8080}],
                      "endpoints": [{"addresses": [wires.pods[n][0]], "nodeName": n, "conditions": c} for n, c in pods.items() if n]})

    def check(self, wires, speakers, is_early):
        def reaches_the_pod():
            with contextlib.suppress(OSError):
                return wires.connect(self.ip, timeout=0.5)[1].getsockname()[0] == "::ffff:" + wires.pods[node][0]
        yields = is_early and self.other and not self.stays and not self.still_serves  # the other Pod does not serve
        node = self.first if self.counts and not yields else self.other
        if node and (node == self.other or self.is_proxied):
            until(reaches_the_pod, PATIENCE, f"the Pod on {node} for {vars(self)}")
        else:
            speakers.until_owned(self.ip, *([node] if node else []))


def test_yield_and_timeout_follow_forwarding(net):
    if reason := netns.missing(("ip", "nft")):
        pytest.skip(reason)
    build_lab(net)
    cases = [Case(i, *row) for i, row in enumerate(itertools.product(*[(None, True, False)] * 3, (True, False)), 1)]
    with Wires(net, NODES) as wires, ControlPlane(net=net, ns="plane", address=PLANE) as plane, Speakers(net, plane, NODES) as speakers:
        def start(name, *flags):
            speakers.start(name, "--probe-interval=0", "--control-socket=" + wires.socket_path(name), *flags)

        def timeout_ms(name):
            return next((m.get("timeoutMs", 0) for m in ask(wires.socket_path("oak"))["members"] if m["node"] == name), 0)
        plane.install()
        plane.admin.create(pool("home", "198.18.2.0/24"))
        plane.admin.create(l2_advertisement(interfaces=["eth0"]))
        for case in cases:
            case.create(plane.admin, wires)
        for name in NODES:
            plane.admin.create(node_at(name, MANAGEMENT[name]))
            plane.run_proxy(name, net, name, "nftables")
        for name in NODES:
            start(name, "--forward-connections")
        for name in NODES:
            wires.until_status(name, lambda s: s["active"])
        for case in cases:
            case.check(wires, speakers, is_early=True)
        until(lambda: 0 < timeout_ms("elm") < 2900, PATIENCE, "the short timeout")

        assert speakers.stop("fir") == 0
        start("fir", "--fast-detect-min-timeout=4s")
        until(lambda: timeout_ms("elm") > 2900 and timeout_ms("fir") > 3900, PATIENCE, "the long timeouts")
        for case in cases:
            case.check(wires, speakers, is_early=False)
        name = next(case.name for case in cases if case.counts and case.first != "fir")
        explain = (binary(), "explain", name, "-v", "--kubeconfig", plane.kubeconfig("admin"))
        until(lambda: "fir no longer forwards connections" in " ".join(net.run("plane", *explain, check=False).split()), PATIENCE,
              "explain names the node", step=0.5)

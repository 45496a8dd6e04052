# SPDX-License-Identifier: Apache-2.0
"""--forward-connections beside the real kube-proxy. The speakers gossip on another link than the one that the client uses."""
import contextlib
import socket

import pytest

from lab import lan, netns
from lab.cluster import ControlPlane
from lab.forwarding import SYN, VIPS, Counter, Wires, broken, segment
from lab.netns import until
from lab.objects import l2_advertisement, node_at, pool, service
from lab.plane import MANAGEMENT, PLANE, build_lab
from lab.programs import PATIENCE
from lab.speakers import Speakers

MODES = {"oak": "nftables", "elm": "iptables", "fir": "nftables"}
NODES, STRANGER = tuple(MODES), "198.18.4.1"


def add_objects(admin, wires, policy):
    admin.create(pool("home", VIPS[0] + "/32", VIPS[1] + "/128"))
    admin.create(l2_advertisement(interfaces=["eth0"]))
    made = admin.create(service("web", ports=[{"port": 80, "targetPort": 8080}], ipFamilyPolicy="RequireDualStack",
                                externalTrafficPolicy=policy, loadBalancerSourceRanges=[lan.CLIENT4 + "/32", lan.CLIENT6 + "/128"]))
    admin.set_status(made, {"loadBalancer": {"ingress": [{"ip": ip} for ip in VIPS]}})
    for i, family in enumerate(("IPv4", "IPv6")):
        admin.create({"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": family,
                      "metadata": {"name": f"web-{i}", "namespace": "default", "labels": {"kubernetes.io/service-name": "web"}},
                      "ports": [{"name": "", "port": 8080}],
                      "endpoints": [{"addresses": [wires.pods[n][i]], "nodeName": n} for n in NODES]})
    for name in NODES:
        admin.create(node_at(name, MANAGEMENT[name]))


def serves(wires, name):
    wires.steer(name)
    with contextlib.suppress(OSError):
        return [wires.connect(ip, timeout=0.5) for ip in VIPS]
    return None


@pytest.mark.parametrize("policy", ["Cluster", "Local"])
def test_connections_survive_moves_and_restarts(net, policy):
    if reason := netns.missing(("ip", "nft", "iptables")):
        pytest.skip(reason)
    build_lab(net)
    with Wires(net, NODES) as wires, ControlPlane(net=net, ns="plane", address=PLANE) as plane, Speakers(net, plane, NODES) as speakers:
        def start(name):
            speakers.start(name, "--forward-connections", "--probe-interval=0", "--control-socket=" + wires.socket_path(name))
        plane.install()
        add_objects(plane.admin, wires, policy)
        for name, mode in MODES.items():
            plane.run_proxy(name, net, name, mode)
        for name in NODES:
            until(lambda name=name: serves(wires, name), PATIENCE, f"kube-proxy on {name}")
        for name in NODES:
            start(name)
        wires.until_active()

        connections = [c for name in NODES for c in wires.open_through(name)]
        for name, successor in zip(NODES, NODES[1:] + NODES[:1], strict=True):
            assert speakers.stop(name) == 0
            wires.steer(successor)
            assert broken(connections, 10000) == 0
            start(name)
            wires.until_active(name)

        intruders = Counter(net, [f"pod-{n}" for n in NODES], "tcp dport 8080 tcp sequence 1")
        for name in NODES:
            until(lambda name=name: "{ tcp timeout" not in net.run(name, "nft", "list", "ruleset"), PATIENCE, "the end of the hold", 0.2)
            for ttl in (14, 16, 18, 20, 22, 64):
                wires.send(name, socket.IPPROTO_TCP, [segment(ttl, source=STRANGER), segment(ttl, SYN, source=STRANGER)], ttl, STRANGER)
        assert broken(connections) == 0
        assert intruders() == 0, "loadBalancerSourceRanges"
        wires.send("oak", socket.IPPROTO_TCP, [segment(1000, SYN)])
        until(intruders, PATIENCE, "the same packet from a permitted source")

# SPDX-License-Identifier: Apache-2.0
"""Routers share connections by the number of Pods on each node."""
import collections
import contextlib
import math
import socket
import struct
import threading
import time

import pytest

from lab.bgp import (MY_AS, PEER_AS, ROUTER, SPEAKER, announced, bgp_advertisement, bridge, cable, frr, peer, reread, speaker, start,
                     to_speaker)
from lab.folder import node
from lab.lan import address, forward, namespaces
from lab.netns import InNamespace, until
from lab.peers import PATIENCE, Bird, ExaBgp, Frr, GoBgp, OpenBgpd

ADDRESS, ADDRESS6 = "198.18.0.10", "2001:db8:ff00::10"
ROUTE, ROUTE6 = ADDRESS + "/32", ADDRESS6 + "/128"
PODS = {"oak": 1, "elm": 2, "fir": 7}
RATIOS = sorted(count / max(PODS.values()) for count in PODS.values())
ROUNDING = 1 / 254  # FRR 10 scales the largest weight to 254 or 255, and rounds the others down
AT = {"oak": "192.0.2.11", "elm": "192.0.2.12", "fir": "192.0.2.13"}
CONNECTIONS = 1000
CHANCE = 4.5  # standard deviations: routers choose by a hash
RATE = 125000  # bytes a second for a weight of 1


def weighed(value="endpoints"):
    made = bgp_advertisement()
    made["metadata"]["annotations"] = {"steellb.io/weight": value}
    return made


def pods(counts):
    """A list with the node name of each endpoint."""
    return [name for name, count in counts.items() for _ in range(count)]


def local(*addresses, counts, advertisement=None):
    return announced(*addresses, nodes=pods(counts), advertisement=advertisement or weighed(), externalTrafficPolicy="Local")


# --- routers ---


def bird_filter(kind):
    """BIRD has no arithmetic on extended communities, so its filter lists the weights."""
    lines = [f"if (generic, {kind << 16 | MY_AS:#x}, 0x{struct.pack('>f', RATE * n).hex()}) ~ bgp_ext_community then weight = {n};"
             for n in range(1, 11)]
    return "filter { " + " ".join(lines) + " accept; }"


def neighbors(**options):
    return [to_speaker(a, families=("ipv4", "ipv6"), **options) for a in AT.values()]


def frr_router(net):
    return frr(net, *neighbors())


def bird_router(net, kind=0x4004):
    return Bird(net, "router", PEER_AS, ROUTER, neighbors(accepts=bird_filter(kind))).start()


def transitive_router(net):
    """Knows only the transitive type, as Junos and some releases of FRR."""
    return bird_router(net, 0x0004)


def build(net):
    """A client behind the router; each node has the addresses, as kube-proxy would."""
    bridge(net, PODS)
    namespaces(net, "client")
    forward(net, "router")
    net.veth("router", "eth1", "client", "eth0")
    address(net, "router", "eth1", "203.0.113.1/24", "2001:db8:1::1/64")
    address(net, "client", "eth0", "203.0.113.2/24", "2001:db8:1::2/64")
    for family in ("ipv4", "ipv6"):
        net.run("router", "sh", "-c", f"echo 1 >/proc/sys/net/{family}/fib_multipath_hash_policy")  # by ports, too
    for ns, v4, v6 in [("client", "203.0.113.1", "2001:db8:1::1")] + [(name, ROUTER, "2001:db8::1") for name in PODS]:
        net.run(ns, "ip", "route", "add", "default", "via", v4)
        net.run(ns, "ip", "-6", "route", "add", "default", "via", v6)
    for name in PODS:
        address(net, name, "lo", ROUTE, ROUTE6)


@contextlib.contextmanager
def counted(net, to):
    """Servers on all nodes. Yields {node: how many connections it has had}."""
    seen = collections.Counter()
    listeners = []

    def serve(name, listener):
        with contextlib.suppress(OSError):
            while True:
                taken, _ = listener.accept()
                seen[name] += 1
                taken.close()
    for name in PODS:
        with InNamespace(net._name(name)):
            listeners.append(socket.create_server((to, 80), family=socket.AF_INET6 if ":" in to else socket.AF_INET, backlog=128))
        threading.Thread(target=serve, args=(name, listeners[-1]), daemon=True).start()
    try:
        yield seen
    finally:
        for listener in listeners:
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()


def share(net, to):
    """{node: its connections, of 1,000}"""
    with counted(net, to) as seen:
        with InNamespace(net._name("client")):
            for _ in range(CONNECTIONS):
                with socket.create_connection((to, 80), timeout=PATIENCE) as s:
                    s.recv(1)  # it was accepted
        until(lambda: sum(seen.values()) == CONNECTIONS, what="all are counted")
        return dict(seen)


@pytest.mark.parametrize("daemon, make", [(Frr, frr_router), (Bird, bird_router), (Bird, transitive_router)],
                         ids=["FRR", "BIRD", "transitive"])
def test_connections_are_shared_by_pods(net, daemon, make):
    if daemon.missing():
        pytest.skip(daemon.missing())
    build(net)
    router = make(net)
    objects = [peer(dualStackAddressFamily=True), *local(ADDRESS, ADDRESS6, counts=PODS)]
    with contextlib.ExitStack() as stack:
        for ns in PODS:
            stack.enter_context(speaker(net, *objects, ns=ns, nodes=PODS))
        for to, route in ((ADDRESS, ROUTE), (ADDRESS6, ROUTE6)):
            def is_weighed(route=route):  # next hops of IPv6 are link-local
                weights = sorted(router.kernel_weights(route).values())
                return [w / weights[-1] for w in weights] == pytest.approx(RATIOS, abs=ROUNDING)
            try:
                until(is_weighed, PATIENCE, "the weights in the kernel", step=0.1)
            except AssertionError:
                raise AssertionError(f"{route}: {router.kernel_weights(route)}") from None
            seen = share(net, to)
            for name, count in PODS.items():
                p = count / sum(PODS.values())
                assert abs(seen[name] - CONNECTIONS * p) < CHANCE * math.sqrt(CONNECTIONS * p * (1 - p)), seen


@pytest.mark.skipif(Frr.missing() is not None, reason=str(Frr.missing()))
def test_a_rolling_update_sends_one_update_a_second(net):
    cable(net)
    router = frr(net, to_speaker())

    def received():
        return router.neighbor(SPEAKER)["messageStats"]["updatesRecv"]

    def weight():
        return router.prefix("ipv4", ROUTE)["paths"][0].get("extendedCommunity", {}).get("string", "")
    with speaker(net, peer(), *local(ADDRESS, counts={"speaker": 5})) as s:
        router.until_routes("ipv4", [ROUTE])
        until(lambda: weight().startswith(f"LB:{MY_AS}:{5 * RATE}"), PATIENCE, "the first weight")
        before, began = received(), time.monotonic()
        for i in range(12):
            reread(s, peer(), *local(ADDRESS, counts={"speaker": 4 + i % 5}))
            time.sleep(0.3)
        sent, passed = received() - before, time.monotonic() - began
        assert 2 <= sent <= passed + 1, (sent, passed)
        s.put(peer(), *local(ADDRESS, counts={"speaker": 9}))
        until(lambda: weight().startswith(f"LB:{MY_AS}:{9 * RATE}"), PATIENCE, "the last weight")
        s.until_status(lambda x: [r.get("weight") for r in x["bgp"]["routes"]] == [9])

        numbered = node("speaker")
        numbered["metadata"]["annotations"] = {"steellb.io/weight": "20"}
        s.folder.put("nodes.yaml", numbered)
        s.put(peer(), *announced(ADDRESS))
        until(lambda: weight().startswith(f"LB:{MY_AS}:{20 * RATE}"), PATIENCE, "the number of the Node")
        s.folder.put("nodes.yaml", node("speaker"))
        until(lambda: weight() == "", PATIENCE, "no weight")


@pytest.mark.parametrize("daemon", [Bird, GoBgp, ExaBgp, OpenBgpd], ids=lambda d: d.__name__)
def test_routers_that_ignore_weights_have_the_route(net, daemon):
    router = start(net, daemon)
    with speaker(net, peer(), *local(ADDRESS, counts={"speaker": 3})) as s:
        router.until_routes("ipv4", [ROUTE])
        s.until_peer("router", lambda p: p["state"] == "Established" and p["established"] == 1)

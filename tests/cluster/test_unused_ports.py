# SPDX-License-Identifier: Apache-2.0
"""Services that list ports on which nothing listens, with real kube-proxies and a real router. The probes and the hop tests must call
such a Service broken only while none of its ports is open."""
import contextlib
import socket

import pytest

from lab import netns, routed
from lab.bgp import bgp_advertisement, bgp_peer
from lab.folder import NODES, ask, binary
from lab.netns import InNamespace, until
from lab.objects import endpoints, l2_advertisement, pool, service
from lab.programs import PATIENCE
from lab.speakers import Speakers, events

PORTS = (22, 80, 9000)  # only 80 is ever open
LATE_PORT = 8080  # the Pods listen on it only in the end
ALL, ONLY_80 = (), ("dport", 80)

# The IP, and the probes that the router returns to their senders. An ECMP router does that with some source ports, or with all of them
# if it hashes only the addresses.
WORKING = {"open-port-returns": ("198.18.0.1", ONLY_80), "all-return": ("198.18.0.2", ALL)}
CLOSED = {"closed": ("203.0.113.202", None), "closed-bgp": ("198.18.0.3", None), "closed-all-return": ("198.18.0.4", ALL)}


class Lab:
    def __init__(self, net, plane):
        self.net, self.plane = net, plane

    def socket_of(self, node):
        return f"{self.net.folder}/{node}.sock"

    def publish(self, name, ip, returned, target):
        for table, at in enumerate(routed.AT.values(), 100) if returned is not None else ():
            self.net.run("router", "ip", "route", "replace", "default", "via", at, "table", table)
            self.net.run("router", "ip", "rule", "add", "from", at, "to", ip, "ipproto", "tcp", *returned, "table", table)
        made = self.plane.admin.create(service(name, ports=[{"name": f"p{port}", "port": port} for port in PORTS]))
        pods = dict(endpoints(name, NODES), ports=[{"name": f"p{port}", "port": target if port == 80 else port} for port in PORTS])
        for endpoint in pods["endpoints"]:
            endpoint["addresses"] = [routed.ENDPOINTS[endpoint["nodeName"]]]
        self.plane.admin.apply(pods)
        self.plane.admin.set_status(made, {"loadBalancer": {"ingress": [{"ip": ip}]}})

    def findings(self, name):
        """By the node that probes the Service."""
        return {node: found for node in NODES for found in ask(self.socket_of(node))["asking"] if found["service"] == "default/" + name}

    def causes(self, name):
        """What the speakers have found. "refused" sets steellb_address_answers to 0, which raises SteelLBAddressSilent."""
        return {found["cause"] for found in self.findings(name).values()}

    def until_cause(self, name, cause):
        until(lambda: cause in self.causes(name), PATIENCE, f"{name} is {cause}", step=0.5)

    def open_late_port(self, stack):
        for node in NODES:
            with InNamespace(self.net._name(node)):
                stack.enter_context(socket.create_server((routed.ENDPOINTS[node], LATE_PORT)))


@pytest.fixture(scope="module")
def lab():
    """The Services of CLOSED have failed, so those of WORKING have had the time to fail too."""
    if reason := netns.missing(("ip", "nft")) or routed.Frr.missing():
        pytest.skip(reason)
    with routed.built() as (net, plane, router), Speakers(net, plane, NODES) as speakers:
        made = Lab(net, plane)
        for node in NODES:
            speakers.start(node, "--probe-interval=1s", f"--control-socket={made.socket_of(node)}")
        for o in (pool("lan", "203.0.113.200/29"), pool("bgp", "198.18.0.0/24"), l2_advertisement(ipAddressPools=["lan"]),
                  bgp_advertisement(ipAddressPools=["bgp"]), bgp_peer("router", routed.ROUTER, connectTime="1s")):
            plane.admin.apply(o)
        for at in routed.AT.values():
            router.until_established(at)
        for name, (ip, returned) in WORKING.items():
            made.publish(name, ip, returned, routed.PORT)
        for name in WORKING:
            until(lambda name=name: made.causes(name) - {"not-probed"}, PATIENCE, f"{name} is probed", step=0.5)
        for name, (ip, returned) in CLOSED.items():
            made.publish(name, ip, returned, LATE_PORT)
        for name in CLOSED:
            made.until_cause(name, "refused")
        yield made


@pytest.mark.parametrize("name", WORKING)
def test_one_open_port_is_enough(lab, name):
    assert lab.causes(name) == {"returned"}
    assert [event["message"] for event in events(lab.plane, "addressSilent", name)] == []


def test_a_hop_test_of_an_unused_port_is_no_failure_of_the_service(lab):
    """A speaker keeps the results of the tests that a user asks for, and two failures in a row would count."""
    def probers():
        return [node for node, found in lab.findings("all-return").items() if found.get("port") == 80]

    node = until(probers, PATIENCE, "a speaker has found the open port", step=0.5)[0]
    for _ in range(2):
        assert "refused" in lab.net.run(node, binary(), "probe", "--hops", WORKING["all-return"][0] + ":9000",
                                        f"--control-socket={lab.socket_of(node)}", check=False)
    assert lab.causes("all-return") == {"returned"}


def test_a_service_recovers_when_its_first_port_opens(lab):
    with contextlib.ExitStack() as stack:
        lab.open_late_port(stack)
        until(lambda: not [name for name in CLOSED if "refused" in lab.causes(name)], PATIENCE, "no Service fails", step=0.5)
        lab.until_cause("closed", "accepted")
        lab.until_cause("closed-bgp", "accepted")

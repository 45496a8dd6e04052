# SPDX-License-Identifier: Apache-2.0
"""Events for published Pods that refuse connections, with real kube-proxies and the default probe interval. The test writes the slices."""
import contextlib
import time

import pytest

from lab import netns, routed
from lab.cluster import NAMESPACE
from lab.folder import NODES, ask
from lab.netns import until
from lab.objects import endpoints, l2_advertisement, pool, service
from lab.programs import PATIENCE
from lab.speakers import Speakers, until_event
from test_hops import HOOKS, PODS, add_pods, serve

pytestmark = pytest.mark.full

NUMBERS = {name: 200 + i for i, name in enumerate(("all", "one", "replaced", "terminating"))}  # the end of the IP, and the targetPort


def put_slice(plane, name, unready=(), generation=1, terminating=False, port=None):
    made = dict(endpoints(name, NODES), ports=[{"port": port or NUMBERS[name], "protocol": "TCP", "name": "p"}])
    for e in made["endpoints"]:
        node = e["nodeName"]
        e.update(addresses=[PODS[4][node]], targetRef={"kind": "Pod", "name": "web-" + node, "uid": f"{node}-{generation}"},
                 conditions={"ready": True, "serving": node not in unready, "terminating": terminating})
    plane.admin.apply(made)


@pytest.fixture
def site():
    if reason := netns.missing(("ip", "nft")) or routed.Frr.missing():
        pytest.skip(reason)
    with routed.built() as (net, plane, _), Speakers(net, plane, NODES) as speakers, contextlib.ExitStack() as stack:
        add_pods(net, plane)
        plane.admin.apply(pool("lan", "203.0.113.192/26"))
        plane.admin.apply(l2_advertisement())
        for name, number in NUMBERS.items():
            for node in NODES:
                stack.enter_context(serve(net, "pod-" + node, number))
            made = plane.admin.create(service(name, ports=[{"name": "p", "port": 80, "targetPort": number}], selector={"app": "web"},
                                              publishNotReadyAddresses=True))
            put_slice(plane, name)
            plane.admin.set_status(made, {"loadBalancer": {"ingress": [{"ip": f"203.0.113.{number}"}]}})
        yield net, plane, speakers


def until_causes(net, **wanted):
    def match():
        with contextlib.suppress(OSError, ValueError):  # a speaker is starting
            found = {a["address"]: a["cause"] for node in NODES for a in ask(f"{net.folder}/{node}.sock")["asking"]}
            return all(found.get(f"203.0.113.{NUMBERS[name]}") == cause for name, cause in wanted.items())
    until(match, 2 * PATIENCE, str(wanted), step=0.5)


def close_port(net, name, nodes):
    for node in nodes:
        net.run("pod-" + node, "nft",
                f"table inet t {{ {HOOKS} }}; add rule inet t arrives tcp dport {NUMBERS[name]} reject with tcp reset")


def test_a_new_target_port_is_probed_before_the_interval_ends(site):
    """The Pods refuse both ports, so that the result does not depend on when kube-proxy follows."""
    net, plane, speakers = site
    for node in NODES:
        speakers.start(node, f"--control-socket={net.folder}/{node}.sock", "--probe-interval=10m")
    until_causes(net, **dict.fromkeys(NUMBERS, "accepted"))
    close_port(net, "all", NODES)
    put_slice(plane, "all", port=4321)
    until_causes(net, all="refused")


def test_only_a_pod_that_has_been_ready_causes_a_warning(site):
    net, plane, speakers = site

    def start():
        for node in NODES:
            speakers.start(node, f"--control-socket={net.folder}/{node}.sock")

    def refuse(name, nodes, **more):
        close_port(net, name, nodes)
        put_slice(plane, name, nodes, **more)

    def remembered():
        return plane.admin.find("ConfigurationState", "steellb-probes", NAMESPACE)["metadata"]["annotations"]["steellb.io/responded"]

    start()
    until_causes(net, **dict.fromkeys(NUMBERS, "accepted"))
    refuse("replaced", NODES, generation=2)
    refuse("terminating", NODES, terminating=True)
    began = time.monotonic()
    refuse("all", NODES)
    refuse("one", ["elm"])
    until_event(plane, "addressSilent", "why a Pod is not ready", "all")
    print(f"all: {time.monotonic() - began:.1f} s")
    until_event(plane, "addressDegraded", "why a Pod is not ready", "one")
    print(f"one: {time.monotonic() - began:.1f} s")
    until_causes(net, replaced="starting", terminating="starting")

    until(lambda: len(remembered().split()) == len(NUMBERS) + len(NODES) + 1, PATIENCE, "the ports and the failed Pods are saved")
    for node in NODES:
        speakers.stop(node)
    start()
    until_causes(net, all="refused", one="degraded", replaced="starting", terminating="starting")
    assert {e["involvedObject"]["name"] for e in plane.admin.list("Event") if e["type"] == "Warning"} & set(NUMBERS) == {"all", "one"}

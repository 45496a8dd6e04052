# SPDX-License-Identifier: Apache-2.0
"""Which node answers ARP for a Service with publishNotReadyAddresses and the policy Local. The API server is a mock."""
import time

import pytest

from lab import lan, netns
from lab.folder import endpoints, service
from lab.speakers import Speakers, natural_owner
from lab.spread import Spread

NODES = ["oak", "elm"]
# The hash prefers oak for all three. Two are shared by a TCP and a UDP Service, in either order.
ALONE, *SHARED = [ip for i in range(1, 255) if natural_owner(ip := f"198.18.65.{i}", NODES) == "oak"][:3]
SERVICES = {"db": (ALONE, "TCP"), "a1": (SHARED[0], "TCP"), "a2": (SHARED[0], "UDP"), "b1": (SHARED[1], "UDP"), "b2": (SHARED[1], "TCP")}


def put_pods(site, **serving):
    """Each node has one value for each of its Pods."""
    pods = [(name, serves) for name, values in serving.items() for serves in values]
    for name in SERVICES:
        made = endpoints(name, [node for node, _ in pods])
        for endpoint, (_, serves) in zip(made["endpoints"], pods, strict=True):
            endpoint["conditions"]["serving"] = serves
        site.api.put("endpointslices", made)


@pytest.fixture
def site(net):
    if reason := netns.missing(("ip", "nft")):
        pytest.skip(reason)
    with Spread(net, NODES, NODES) as made, Speakers(net, None, NODES) as made.wire:
        for name, (ip, protocol) in SERVICES.items():
            published = service(name, annotations={"metallb.io/allow-shared-ip": "k"} if ip in SHARED else {},
                                ports=[{"port": 53, "protocol": protocol}], externalTrafficPolicy="Local", publishNotReadyAddresses=True)
            made.api.put("services", {**published, "status": {"loadBalancer": {"ingress": [{"ip": ip}]}}})
        put_pods(made, oak=[True], elm=[True])
        made.start()
        made.until_active()
        for ip in ALONE, *SHARED:
            made.wire.until_owned(ip, "oak")
        yield made


@pytest.mark.quick("Serving Pods get the clients of a Service that publishes unready ones")
def test_udp_flows_leave_only_a_pod_that_does_not_serve(site):
    put_pods(site, oak=[True, False], elm=[True])
    site.wire.until_owned(ALONE, "elm")
    assert site.wire.owners_of_all(SHARED) == {ip: {"oak"} for ip in SHARED}
    put_pods(site, oak=[False], elm=[True, False])
    for ip in SHARED:
        site.wire.until_owned(ip, "elm")


def test_a_drained_node_does_not_take_its_ip_back_from_a_serving_pod(site):
    site.drain("oak")
    site.wire.until_owned(ALONE, "elm")
    put_pods(site, oak=[True], elm=[True, False])
    time.sleep(1)  # the IP gets the time to move
    assert site.wire.owners(ALONE) == {"elm"}


def test_a_drain_names_the_only_serving_pod(site):
    put_pods(site, oak=[True], elm=[False])
    site.drain("oak")
    netns.until(lambda: any(each["kind"] == "lastPods" and "default/db" in each["services"]
                            for each in site.whole_status("oak").get("drain", {}).get("dependents", [])), 20, "the drain names the Pod")
    assert site.wire.owners(ALONE) == {"oak"}


def test_an_unready_pod_waits_for_the_speaker_of_the_serving_one(site):
    for serving in "elm", "oak":  # the moves show that both speakers have seen the conditions
        put_pods(site, **{name: [name == serving] for name in NODES})
        for ip in ALONE, *SHARED:
            site.wire.until_owned(ip, serving)
    site.stop("oak", deletes_pod=True)
    time.sleep(3)  # a backup would step in after 2 s
    assert not any(site.wire.owners_of_all([ALONE, *SHARED]).values())
    site.start("oak")
    site.wire.until_owned(ALONE, "oak")
    site.stop("oak", deletes_pod=True)
    site.cut("oak")
    site.wire.until_owned(ALONE, "elm", timeout=20)


def test_no_probe_blames_the_node_that_waits(net):
    if reason := netns.missing(("ip", "nft")):
        pytest.skip(reason)
    names = [*NODES, "fir"]
    with Spread(net, names, names) as site, Speakers(net, None, names) as wire:
        site.api.put("services", {**service("db", externalTrafficPolicy="Local", publishNotReadyAddresses=True),
                                  "status": {"loadBalancer": {"ingress": [{"ip": ALONE}]}}})
        put_pods(site, oak=[True], elm=[False], fir=[False])
        site.start(flags=["--probe-interval=1s"])
        site.until_active()
        wire.until_owned(ALONE, "oak")
        site.stop("oak", deletes_pod=True)
        time.sleep(2)  # a probe that began before ends
        wire.ear.frames()
        time.sleep(3)
        askers = {wire.names[source] for _, source, _, _, target in map(lan.arp_fields, wire.ear.frames()) if target == ALONE}
        assert askers <= {"oak"}  # its kernel may still be routing an earlier probe

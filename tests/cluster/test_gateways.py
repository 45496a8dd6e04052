# SPDX-License-Identifier: Apache-2.0
"""Services that implementations of Gateway API make get the addresses that their Gateway asks for."""
import pytest

from lab import programs
from lab.client import ApiError
from lab.netns import until
from lab.objects import gateway, pool
from lab.programs import PATIENCE

# What each implementation writes on the Service, from its source, and where the Service is.
LABELS = {
    "gateway api": ({"gateway.networking.k8s.io/gateway-name": "edge"}, "default"),
    "envoy gateway": ({"gateway.envoyproxy.io/owning-gateway-name": "edge",
                       "gateway.envoyproxy.io/owning-gateway-namespace": "default"}, "first"),
    "cilium": ({"io.cilium.gateway/owning-gateway": "edge"}, "default"),
    "contour": ({"projectcontour.io/owning-gateway-name": "edge"}, "default"),
}
NAMED = LABELS["gateway api"][0]


@pytest.fixture
def gateways(lab):
    """Installs the Gateway CRD, which is not removed afterwards."""
    lab.plane.apply(programs.folder_of("gateway-api") / "crds" / "gateway.networking.k8s.io_gateways.yaml")

    def is_served():
        try:
            return lab.admin.list("Gateway") is not None
        except ApiError:
            return False
    until(is_served, PATIENCE, "Gateways are served")
    yield lab
    lab.admin.remove_all("Gateway")


def test_without_gateway_api(lab):
    """Nothing about Gateways is logged. Must run first, since the CRD stays once installed."""
    controller = lab.start()
    lab.pools(pool("home", "198.18.0.0/28"))
    lab.create("web", labels=NAMED)
    lab.until_ips("web", "198.18.0.0")
    assert "Gateway" not in controller.log()


@pytest.mark.parametrize("who", LABELS)
def test_the_address_of_the_gateway(gateways, who):
    labels, namespace = LABELS[who]
    gateways.start()
    gateways.pools(pool("home", "198.18.0.0/28"))
    gateways.admin.create(gateway("198.18.0.7"))
    if namespace != "default":
        gateways.create("envoy-gateway", namespace=namespace, type="ClusterIP")
    gateways.create("made-for-edge", namespace=namespace, labels=labels)
    gateways.until_ips("made-for-edge", "198.18.0.7", namespace=namespace)


def test_labels_in_the_namespace_of_a_tenant(gateways):
    gateways.start()
    gateways.pools(pool("home", "198.18.0.0/28"))
    gateways.admin.create(gateway("198.18.0.7"))
    gateways.create("forged", namespace="first", labels=LABELS["envoy gateway"][0])
    gateways.until_ips("forged", "198.18.0.0", namespace="first")
    gateways.until_event("forged", "GatewayAddressNotAssigned", "it is neither in the namespace of the Gateway")
    assert not [e for e in gateways.admin.list("Event") if "first/forged" in e["message"] and e["involvedObject"]["kind"] == "Gateway"]


def test_a_request_of_the_service_counts(gateways):
    gateways.start()
    gateways.pools(pool("home", "198.18.0.0/28"))
    gateways.admin.create(gateway("198.18.0.7"))
    gateways.create("made", labels=NAMED, loadBalancerIP="198.18.0.3")
    gateways.until_ips("made", "198.18.0.3")


def test_an_address_that_cannot_be_had(gateways):
    """The Service gets another address, as if the Gateway had requested none."""
    gateways.start()
    gateways.pools(pool("home", "198.18.0.0/28"))
    gateways.admin.create(gateway("203.0.113.1"))
    gateways.create("made", labels=NAMED)
    gateways.until_ips("made", "198.18.0.0")
    gateways.until_event("edge", "GatewayAddressNotAssigned", '["203.0.113.1"] is not allowed in config')
    gateways.annotate("made", "example.com/edited", "yes")
    gateways.until_quiet()
    assert not [text for _, text in gateways.events("edge") if "delete the Service" in text], "that would not help"


def test_a_service_keeps_its_address(gateways):
    gateways.start()
    gateways.pools(pool("home", "198.18.0.0/28"))
    gateways.create("made", labels=NAMED)
    gateways.until_ips("made", "198.18.0.0")
    gateways.admin.create(gateway("198.18.0.7"))
    gateways.until_event("edge", "GatewayAddressNotAssigned", "it keeps the address that it has, 198.18.0.0")
    gateways.stays("made", "198.18.0.0", seconds=0.5)
    gateways.delete("made")
    gateways.create("made", labels=NAMED)
    gateways.until_ips("made", "198.18.0.7")

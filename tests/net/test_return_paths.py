# SPDX-License-Identifier: Apache-2.0
"""Connections whose replies need steellb.io/gateway or steellb.io/return survive like any others."""
import pytest

from lab import netns
from lab.folder import NODES, PATIENCE
from lab.forwarding import broken, readable
from lab.second_link import DESK, FAR, NEAR, SecondLink, unheard


@pytest.fixture(name="site", params=["gateway", "return"])
def site_fixture(net, request):
    if reason := netns.missing(("ip", "nft")):
        pytest.skip(reason)
    with SecondLink(net, NODES, ["fir"]) as site:
        site.flags = ["--return-path"] if request.param == "return" else []
        site.sources = FAR, NEAR if site.flags else DESK
        (site.use_bgp if site.flags else site.use_gateways)()
        site.start(flags=site.flags)
        site.until_active()
        site.until_rules()
        yield site


def open_through(site, name):
    """Connections that talk, among them some on the link itself, and connections whose clients only receive."""
    talking, listening = ([c for sources in site.sources for c in site.open_from(sources, name)] for _ in range(2))
    return talking + site.open_through(name, 1), listening


def test_a_restart_and_a_drain(site):
    talking, listening = open_through(site, "oak")
    site.stop("oak", deletes_pod=True)
    assert (unheard(listening), broken(talking)) == (0, 0)
    site.start("oak", flags=site.flags)
    site.until_active()
    assert (unheard(listening), broken(talking)) == (0, 0)
    site.steer("elm")
    assert broken(talking) == 0
    site.drain("oak")
    site.until_status("oak", lambda s: s.get("connections") == 0)
    site.cut("oak")
    assert (unheard(listening), broken(talking, 20000)) == (0, 0)


@pytest.mark.quick("Replies keep their return path through a power loss")
def test_a_power_loss(site):
    talking, listening = open_through(site, "oak")
    count = len(talking + listening)
    site.until_status("oak", lambda s: s.get("protection", {}).get("protected") == count)
    site.cut("oak")
    site.steer("elm")
    site.until_status("fir", lambda s: s["protection"]["adopted"] == count)
    assert (unheard(listening), broken(talking, 20000)) == (0, 0)
    site.mend("oak")
    site.until_status("fir", lambda s: s["protection"]["givenBack"] == count)
    assert (unheard(listening), broken(talking)) == (0, 0)
    assert all(" mark=0 " in line for line in site.net.run("fir", "cat", "/proc/net/nf_conntrack").splitlines() if "dport=8080 " in line)


@pytest.mark.parametrize("site", ["gateway"], indirect=True)
def test_a_silent_client_learns_that_its_pod_has_died(site):
    """The nudge must take the gateway."""
    site.pod_nodes = ["oak"]
    site.add_proxy("oak")
    connections = site.open_from(FAR, "oak", 1)
    site.steer("elm")
    assert broken(connections) == 0
    site.cut("oak")
    for client, _ in connections:
        assert readable([client], PATIENCE)
        with pytest.raises(ConnectionResetError):
            client.recv(1)

# SPDX-License-Identifier: Apache-2.0
"""nftables.service runs `nft flush ruleset` early in a shutdown. The node must go on translating its open connections."""
import re

import pytest

from lab import netns
from lab.folder import PATIENCE
from lab.forwarding import broken
from lab.netns import until
from lab.saved_rules import check_reload
from lab.spread import Spread


@pytest.fixture
def site(net):
    if reason := netns.missing(("ip", "nft")):
        pytest.skip(reason)
    with Spread(net, ("oak", "elm"), ["elm"]) as made:
        yield made


def anchors(site):
    """The families in which oak has the table."""
    return sorted(re.findall(r"table (\w+) steellb_nat_", site.net.run("oak", "nft", "list", "tables")))


@pytest.mark.parametrize("restarts", [False, True])
def test_open_connections_survive_a_flush(site, restarts):
    site.start()
    site.until_active()
    connections = site.open_through("oak", 2)
    if restarts:
        site.kill("oak")
        site.start("oak")
        site.until_active()
    site.net.run("oak", "nft", "flush", "ruleset")
    for _, server in connections:  # without NAT, the node resets what the Pod sends
        server.sendall(b"x")
    for client, _ in connections:
        assert client.recv(1) == b"x"
    assert broken(connections) == 0


def test_the_table_exists_only_beside_the_proxy_and_ends_with_the_speaker(site):
    """It would otherwise turn conntrack on for packets that do not need it."""
    site.net.run("oak", "nft", "delete", "table", "ip6", "kube-proxy")
    site.start()
    until(lambda: anchors(site), PATIENCE, "the table")
    site.until_members("oak")
    assert anchors(site) == ["ip"]
    site.add_proxy("oak")
    until(lambda: anchors(site) == ["ip", "ip6"], 2 * PATIENCE, "both tables")
    check_reload(site.net, "oak")
    site.stop("oak", deletes_pod=True)
    assert anchors(site) == []


def test_the_table_exists_only_with_protection(site):
    """Some versions of nft cannot print an owned table as JSON."""
    site.start(flags=["--protect-connections=false"])
    site.until_active()
    assert anchors(site) == []

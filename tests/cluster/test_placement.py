# SPDX-License-Identifier: Apache-2.0
"""Addresses that stay on their node (steellb.io/placement), with real speakers."""
import collections

import pytest

from lab.cluster import NAMESPACE
from lab.folder import binary
from lab.netns import until
from lab.objects import endpoints, ips, l2_advertisement, pool, service
from lab.programs import PATIENCE
from lab.speakers import natural_owner

pytestmark = pytest.mark.plain

HOME = "steellb.io/home"
NODES = ("oak", "elm")
SERVICES = [f"s{i}" for i in range(6)]


def steady():
    made = l2_advertisement()
    made["metadata"]["annotations"] = {"steellb.io/placement": "steady"}
    return made


@pytest.fixture
def cluster(announcing):
    announcing.start(NODES, pool("home", "198.18.0.0/27"), steady())
    return announcing.admin


def create(admin, *names):
    for name in names:
        admin.create(endpoints(name, NODES))
        admin.create(service(name))


def homes(admin):
    """{Service: (address, home node)}, once every Service has both."""
    def found():
        made = {s["metadata"]["name"]: (*ips(s), s["metadata"].get("annotations", {}).get(HOME)) for s in admin.list("Service", "default")
                if s["spec"]["type"] == "LoadBalancer"}
        return made if all(len(m) == 2 and m[1] for m in made.values()) else None
    return until(found, PATIENCE, "every address has a home")


def residents(placed):
    return collections.Counter(home for _, home in placed.values())


def test_addresses_spread_and_stay(cluster, speakers):
    create(cluster, *SERVICES)
    placed = homes(cluster)
    assert residents(placed) == {"oak": 3, "elm": 3}
    for ip, home in placed.values():
        speakers.until_owned(ip, home)
    speakers.stop("oak")
    for ip, _ in placed.values():
        speakers.until_owned(ip, "elm")
    until(lambda: {home for _, home in homes(cluster).values()} == {"elm"}, PATIENCE, "all live on elm")
    speakers.start("oak")
    until(lambda: speakers.programs["elm"].log().count('"node event":"NodeJoin","node name":"oak"') == 2, PATIENCE, "oak is back")
    create(cluster, "late")
    ip, home = homes(cluster)["late"]
    assert home == "oak"
    speakers.until_owned(ip, "oak")
    for ip, _ in placed.values():
        assert speakers.owners(ip) == {"elm"}


def test_a_home_that_is_down_is_set_back(cluster, speakers):
    """Also for the second time that the node stands in for it."""
    for name in NODES:
        cluster.until(lambda _: True, "ConfigurationState", f"speaker-{name}", NAMESPACE)
    create(cluster, "web")
    [(ip, first)] = homes(cluster).values()
    speakers.until_owned(ip, first)
    speakers.stop(first)
    for _ in range(2):
        until(lambda: homes(cluster)["web"][1] != first, PATIENCE, "the other node is the home")
        cluster.patch("Service", "web", {"metadata": {"annotations": {HOME: first}}}, "default")
    until(lambda: homes(cluster)["web"][1] != first, PATIENCE, "the other node is the home")


def test_a_service_that_comes_before_a_speaker(cluster, speakers):
    """Until it reports, the speaker could be one of MetalLB, which knows no homes."""
    cluster.until(lambda _: True, "ConfigurationState", "speaker-oak", NAMESPACE)
    cluster.until(lambda _: True, "ConfigurationState", "speaker-elm", NAMESPACE)
    speakers.stop("oak")
    cluster.delete("ConfigurationState", "speaker-oak", NAMESPACE)
    create(cluster, *SERVICES)
    assert HOME not in cluster.until(ips, "Service", SERVICES[-1])["metadata"]["annotations"]
    speakers.start("oak")
    assert sum(residents(homes(cluster)).values()) == len(SERVICES)


def test_rebalance(cluster, speakers):
    """After a node has returned, `rebalance` lists the moves; only --apply makes them."""
    speakers.stop("oak")
    create(cluster, *SERVICES)
    for s in SERVICES:
        cluster.patch("Service", s, {"metadata": {"annotations": {HOME: "elm"}}}, "default")
    speakers.start("oak")
    for ip, _ in homes(cluster).values():
        speakers.until_owned(ip, "elm")

    def rebalance(*options):
        return speakers.net.run("plane", binary(), "rebalance", "--kubeconfig", speakers.plane.kubeconfig("admin"), *options).splitlines()
    shown = rebalance()
    assert len(shown) == 3 and all(line.endswith("elm -> oak") for line in shown)
    assert residents(homes(cluster)) == {"elm": 6}
    cluster_line, *applied = rebalance("--apply")
    assert cluster_line.startswith("steellb rebalance: ") and applied == shown
    placed = homes(cluster)
    assert residents(placed) == {"oak": 3, "elm": 3}
    for ip, home in placed.values():
        speakers.until_owned(ip, home)
    assert rebalance() == ["nothing to move"]


def test_without_the_annotation(cluster, speakers):
    """The usual rules, and no home is written any more."""
    create(cluster, "web")
    [(ip, _)] = homes(cluster).values()
    cluster.patch("L2Advertisement", "lan", {"metadata": {"annotations": {"steellb.io/placement": None}}}, NAMESPACE)
    speakers.until_owned(ip, natural_owner(ip, NODES))
    create(cluster, "other")
    got = cluster.until(ips, "Service", "other")
    assert HOME not in got["metadata"].get("annotations", {})
    speakers.until_owned(*ips(got), natural_owner(*ips(got), NODES))

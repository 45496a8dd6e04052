# SPDX-License-Identifier: Apache-2.0
"""Services with several addresses, each announced by another node (steellb.io/addresses)."""
import pytest

from lab.cluster import NAMESPACE
from lab.folder import binary
from lab.netns import until
from lab.objects import endpoints, ips, l2_advertisement, pool, service
from lab.programs import PATIENCE

pytestmark = [pytest.mark.full, pytest.mark.plain]

KEY = "steellb.io/addresses"
NODES = ("oak", "elm")


@pytest.fixture
def cluster(announcing):
    announcing.start(NODES, pool("home", "198.18.0.0/28"), l2_advertisement())
    announcing.admin.create(endpoints("web", NODES))
    return announcing.admin, announcing.controllers


def until_count(admin, count):
    return ips(admin.until(lambda s: len(ips(s)) == count, "Service", "web"))


def reported(admin):
    return sorted(s.get("status", {}).get("node", "") for s in admin.list("ServiceL2Status", NAMESPACE))


def until_apart(speakers, addresses):
    """Waits until each address is on a different node; returns the nodes."""
    def found():
        owners = [speakers.owners(ip) for ip in addresses]
        return owners if all(len(o) == 1 for o in owners) and len(set.union(*owners)) == len(addresses) else None
    return [o.pop() for o in until(found, PATIENCE, f"{addresses} are on different nodes")]


def test_each_on_another_node(cluster, speakers):
    admin, controllers = cluster
    admin.create(service("web", annotations={KEY: "2"}))
    had = until_count(admin, 2)
    homes = until_apart(speakers, had)
    until(lambda: reported(admin) == ["elm", "oak"], PATIENCE, "both report it")

    def ask(*question):
        return speakers.net.run("plane", binary(), *question, "--kubeconfig", speakers.plane.kubeconfig("admin"), check=False)

    def is_explained():
        """As soon as both speakers have reported their interfaces, on which the election depends."""
        explained = ask("explain", "default/web", "-v")
        return "default/web is announced" in explained and "should" not in explained
    until(is_explained, PATIENCE, "explain expects what the speakers report")
    assert "Several nodes announce" not in ask("status")
    for name in (had[1], "default/web#2"):
        assert "is announced" in ask("explain", name) and "should" not in ask("explain", name, "-v")
    assert all(f"{ip} by " in ask("explain", "default/web").splitlines()[0] for ip in had)
    until(lambda: had[1] in ask("status", "history", "default/web"), PATIENCE, "the history has the further address")
    speakers.stop("oak")
    for ip in had:
        speakers.until_owned(ip, "elm")
    speakers.start("oak")
    assert until_apart(speakers, had) == homes
    controllers.controllers[-1].stop()
    controllers.start(pod_name="")
    admin.patch("Service", "web", {"metadata": {"annotations": {KEY: "3"}}}, "default")
    assert until_count(admin, 3)[:2] == had


def test_of_an_existing_service(cluster, speakers):
    """The Service keeps its address when the count goes up or down, even if no controller ran during the change."""
    admin, controllers = cluster
    admin.create(service("web"))
    first = until_count(admin, 1)
    admin.patch("Service", "web", {"metadata": {"annotations": {KEY: "2"}}}, "default")
    both = until_count(admin, 2)
    assert both[:1] == first
    until_apart(speakers, both)
    admin.patch("Service", "web", {"metadata": {"annotations": {KEY: None}}}, "default")
    assert until_count(admin, 1) == first
    until(lambda: speakers.owners(both[1]) == set(), PATIENCE, "no node answers for the other")
    admin.patch("Service", "web", {"metadata": {"annotations": {KEY: "four"}}}, "default")
    controllers.until_event("web", "InvalidAnnotation", f'{KEY} is "four", which has no effect; use 1, 2 or 3')
    admin.patch("Service", "web", {"metadata": {"annotations": {KEY: "2"}}}, "default")
    until_count(admin, 2)
    controllers.controllers[-1].stop()
    admin.patch("Service", "web", {"metadata": {"annotations": {KEY: None}}}, "default")
    controllers.start(pod_name="")
    assert until_count(admin, 1) == first

# SPDX-License-Identifier: Apache-2.0
"""From MetalLB with FRR to SteelLB and back, while a router has the routes and a client asks. All of MetalLB and frr-k8s runs in Pods.

Each test needs a cluster of its own for some minutes, so all but the first run only with EVERY_WAY=1. `pytest -s` shows the gaps.
"""
import contextlib
import os
import signal

import pytest

from adoption import OURS
from lab import frr_images
from lab.cluster import NAMESPACE
from lab.helm import THEIRS
from lab.kubelets import CLIENT, Lab
from lab.netns import until
from lab.pages import ROOT, blocks
from lab.peers import Frr
from lab.programs import PATIENCE, folder_or_skip
from routed_adoption import FRR_API, MY_AS, ROUTER_AS, SHARED, SINGLE, RoutedAdoption, peer, traffic

pytestmark = pytest.mark.portability

NODES = ["elm", "oak"]  # with two, the router depends on each step
APPLY = ("--apply", "--image", OURS)
WAY_BACK = {"apiVersion": FRR_API, "kind": "FRRConfiguration", "metadata": {"name": "way-back", "namespace": NAMESPACE},
            "spec": {"bgp": {"routers": [{"asn": MY_AS, "neighbors": [
                {"address": CLIENT, "asn": ROUTER_AS, "port": 179, "connectTime": "1s", "bfdProfile": "usual",
                 "toReceive": {"allowed": {"mode": "all"}}}]}], "bfdProfiles": [{"name": "usual", "detectMultiplier": 10}]}}}
slow = pytest.mark.skipif(not os.environ.get("EVERY_WAY"), reason="not applicable: takes minutes; set EVERY_WAY=1")


@pytest.fixture
def cluster(request):
    for module in "frr-k8s", "metallb-frr":
        folder_or_skip(module)
    if Frr.missing():
        pytest.skip(Frr.missing())
    failed = request.session.testsfailed
    with Lab(frr_images.pack, NODES) as lab:
        made = RoutedAdoption(lab)
        yield made
        if request.session.testsfailed > failed:
            made.print_pods()


@contextlib.contextmanager
def always_routed(cluster, what, address=SHARED):
    with traffic(cluster.lab, address, what) as routes:
        yield
    assert not routes.misses, (sorted(set(routes.misses)), cluster.router.log()[-6000:])


def uids(pods):
    return {node: pod["metadata"]["uid"] for node, pod in pods.items()}


def there(cluster, *flags):
    with always_routed(cluster, "--apply"):
        cluster.run(*APPLY, *flags)
        assert cluster.routed() == NODES
    assert cluster.images() == dict.fromkeys(NODES, OURS) and not cluster.with_container("frr")


def back(cluster):
    with always_routed(cluster, "--undo"):
        cluster.run("--undo")
        assert cluster.routed() == NODES
    assert OURS not in cluster.images().values() and sorted(cluster.with_container("frr")) == NODES


def test_frr_k8s_there_and_back(cluster):
    """With BFD, whose port FRR must have given up, and with a peer that is down all the time."""
    cluster.apply_manifests("metallb-frr-k8s.yaml", with_webhooks=False)
    cluster.configure(bfdProfile="usual")
    # The router can have the routes before the Pods are ready and frr-k8s reports its sessions. Until then, `adopt --apply` refuses.
    until(lambda: "obstacle" not in cluster.run(), PATIENCE, "the dry run finds no obstacle", 1)

    def daemon_set():
        return cluster.admin.get("DaemonSet", "frr-k8s-daemon", NAMESPACE, "apps/v1")
    before, untouched = daemon_set(), uids(cluster.with_container("frr"))["elm"]
    with always_routed(cluster, "--node"):
        cluster.run(*APPLY, "--node=oak")
        assert cluster.routed() == NODES and uids(cluster.with_container("frr")) == {"elm": untouched}
    there(cluster)
    cluster.until_bfd()
    assert cluster.frr_configurations() == []

    back(cluster)
    pods = uids(cluster.with_container("frr"))
    cluster.until_bfd()
    assert daemon_set()["spec"] == before["spec"] and "steellb.io/adopted" not in daemon_set()["metadata"]["annotations"]
    until(lambda: daemon_set()["status"].get("updatedNumberScheduled") == len(NODES), PATIENCE, "frr-k8s is up to date")
    assert uids(cluster.with_container("frr")) == pods


@slow
def test_frr_k8s_stops_before_a_loss(cluster):
    cluster.apply_manifests("metallb-frr-k8s.yaml")
    cluster.configure(bfdProfile="usual", sourceAddress="192.0.2.200")  # no node has it, and frr-k8s ignores the field
    pods = uids(cluster.with_container("frr"))

    cluster.put(WAY_BACK)
    cluster.add_single()
    said = " ".join(cluster.run(*APPLY, status=1).split())
    assert "obstacle FRRConfiguration metallb-system/way-back" in said and "steellb.io/return=same-way" in said
    assert "obstacle Service default/single: only" in said and "nothing is changed" in said
    assert uids(cluster.with_container("frr")) == pods
    cluster.admin.delete("Service", "single", "default")
    cluster.lab.kubectl("annotate", "-n", NAMESPACE, "bgppeer", "router", "steellb.io/return=same-way")

    with always_routed(cluster, "a speaker without a session"):
        for _ in range(2):
            said = cluster.run(*APPLY, "--timeout=20s", status=1)
            assert "the BGP session with peer router is not established on elm" in said
            assert uids(cluster.with_container("frr")) == {"oak": pods["oak"]}
        cluster.run("--undo")
        assert cluster.routed() == NODES and uids(cluster.with_container("frr"))["oak"] == pods["oak"]

        cluster.put(peer("router", CLIENT, bfdProfile="usual"))
        process = cluster.start(*APPLY)
        cluster.until(lambda: "elm" not in cluster.with_container("frr"), "frr-k8s leaves elm")
        process.send_signal(signal.SIGKILL)
        process.communicate()
        there(cluster)
    assert cluster.frr_configurations() == ["way-back"]
    status = cluster.lab.kubectl("steellb", "status", "bgp", "--node", "oak")
    assert "--return-path" not in status and "NET_ADMIN" not in status
    assert "fwmark" in cluster.lab.run("oak", "ip", "rule")


@slow
@pytest.mark.parametrize("manifests", ["metallb-frr-k8s.yaml", "metallb-frr.yaml"])
def test_one_node_announces(cluster, manifests):
    """Graceful restart keeps its route."""
    cluster.apply_manifests(manifests)
    cluster.configure(enableGracefulRestart=True)
    cluster.add_single()
    with always_routed(cluster, "--apply", SINGLE):
        there(cluster)
    with traffic(cluster.lab, SINGLE, "--undo"):
        back(cluster)


@slow
@pytest.mark.parametrize("manifests", ["metallb-frr-k8s.yaml", "metallb-frr.yaml"])
def test_one_node_announces_with_bfd(cluster, manifests):
    cluster.apply_manifests(manifests)
    cluster.configure(bfdProfile="usual")
    cluster.add_single()
    assert "Service default/single: only" in cluster.run(*APPLY, status=1)
    with traffic(cluster.lab, SINGLE, "--apply --force"):
        there(cluster, "--force")
    cluster.until_bfd()
    with traffic(cluster.lab, SINGLE, "--undo"):
        back(cluster)
    cluster.until_bfd()


@slow
@pytest.mark.parametrize("values", ["frrk8s.enabled=true", "frrk8s.enabled=false,speaker.frr.enabled=true"])
def test_the_chart_alone(cluster, values, tmp_path):
    lab = cluster.lab
    upgrade, rollback, back_to_frr_k8s = (
        b.text.replace("values.yaml", str(tmp_path / "values.yaml")).replace("metallb/metallb --version 0.16.2", str(THEIRS))
        for b in blocks(ROOT / "docs" / "upgrade-from-metallb.md") if "chart" in b.section and b.language == "sh")
    has_frr_k8s = values == "frrk8s.enabled=true"

    def follow(commands, what):
        with always_routed(cluster, what):
            print(lab.run("plane", "sh", "-ec", commands, timeout=5 * PATIENCE))
            lab.kubectl("rollout", "status", "-n", NAMESPACE, "daemonset/metallb-speaker")
            cluster.until_routed(2 * PATIENCE)
        cluster.until_bfd()

    lab.run("plane", "helm", "install", "metallb", THEIRS, "--namespace", NAMESPACE, "--create-namespace", "--set", values)
    cluster.configure(bfdProfile="usual")
    lab.kubectl("rollout", "status", "-n", NAMESPACE, "daemonset/metallb-speaker")
    if has_frr_k8s:  # the hook learns from them that one peer is down
        until(lambda: len(cluster.admin.request("GET", f"/apis/{FRR_API}/bgpsessionstates")["items"]) == 2 * len(NODES), 3 * PATIENCE,
              "frr-k8s reports its sessions", 1)
    follow(upgrade, "helm upgrade")
    assert cluster.images() == dict.fromkeys(NODES, OURS) and not cluster.with_container("frr")
    assert not [o for kind in ("ClusterRole", "Role") for o in cluster.admin.list(kind) if o["metadata"]["name"] == "metallb-adopt"]
    if has_frr_k8s:
        assert "whose DaemonSet is gone" in cluster.run("--undo", status=1)
    follow(back_to_frr_k8s if has_frr_k8s else rollback, "back")
    assert OURS not in cluster.images().values()

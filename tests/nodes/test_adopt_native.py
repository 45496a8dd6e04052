# SPDX-License-Identifier: Apache-2.0
"""From MetalLB's native BGP mode to SteelLB, with a router that is two hops away and a BGPPeer that has only defaults."""
import pytest
import yaml

from adoption import OURS, pack_all
from lab import images, lan
from lab.cluster import METALLB, NAMESPACE
from lab.helm import kustomize
from lab.kubelets import ADDRESSES, CLIENT, Lab
from lab.metallb_installed import RELEASES, WORKLOADS, quickly_probed, until_rolled_out
from lab.netns import until
from lab.objects import pool
from lab.peers import Frr, Neighbor
from lab.programs import PATIENCE
from lab.web import of_pods
from routed_adoption import MY_AS, ROUTER_AS, SHARED, RoutedAdoption, RouteProber, metallb

pytestmark = [pytest.mark.portability, pytest.mark.skipif(Frr.missing() is not None, reason=str(Frr.missing()))]

NODES = ["elm", "oak"]  # with two, the router depends on each step
APPLY = ("--apply", "--image", OURS)
FAR, BETWEEN = "203.0.113.1", "203.0.113.254"


def start_far_router(net):
    """The client forwards between it and the nodes."""
    net.add_ns("far")
    net.veth("client", "eth1", "far", "eth0")
    lan.forward(net, "client")
    lan.address(net, "client", "eth1", BETWEEN + "/24")
    lan.address(net, "far", "eth0", FAR + "/24")
    net.run("far", "ip", "route", "add", "192.0.2.0/24", "via", BETWEEN)
    for name in NODES:
        net.run(name, "ip", "route", "add", FAR, "via", CLIENT)
    neighbors = [Neighbor(ADDRESSES[n], asn=MY_AS, passive=True, multihop=2, hold=180, keepalive=60) for n in NODES]
    return Frr(net, "far", ROUTER_AS, FAR, neighbors).start()


def until_routed(cluster):
    until(lambda: cluster.routed() == NODES and SHARED in str(cluster.router.kernel_routes()), PATIENCE, "all nodes announce", 0.5)


@pytest.fixture
def cluster():
    """The client is a second peer, which refuses all connections."""
    with Lab(lambda folder: pack_all(folder, [METALLB]), NODES) as lab:
        made = RoutedAdoption(lab)
        made.router = start_far_router(lab.net)
        peers = [metallb("BGPPeer", name, "v1beta2", myASN=MY_AS, peerASN=ROUTER_AS, peerAddress=address)
                 for name, address in (("far", FAR), ("down", CLIENT))]
        RELEASES[METALLB].install(lab.plane, pool("routed", SHARED + "/32"), metallb("BGPAdvertisement", "all"))
        until_rolled_out(lab)
        for obj in *peers, of_pods("shared"):
            made.put(obj)
        until_routed(made)
        yield made


def stop_at_a_lost_session(cluster):
    """The router keeps its sessions, but accepts no new ones."""
    cluster.lab.run("far", "nft", "table ip closed { chain input { type filter hook input priority 0; "
                                  "tcp dport 179 tcp flags syn reject with tcp reset; }; }")
    said = cluster.run(*APPLY, "--timeout=40s", status=1)
    assert "session with peer far is not established on elm" in said and f"elm: the speaker has no session with {CLIENT}" in said
    assert cluster.images()["oak"] != OURS and cluster.routed() == ["oak"]
    cluster.lab.run("far", "nft", "delete table ip closed")


def apply_our_manifests(cluster):
    text = yaml.safe_dump_all(quickly_probed(o) if o["kind"] in WORKLOADS else o for o in kustomize("full"))
    path = cluster.lab.folder / "steellb.yaml"
    path.write_text(text.replace("image: steellb:" + images.VERSION, "image: " + OURS))
    cluster.lab.kubectl("apply", "-n", NAMESPACE, "-f", path)
    until_rolled_out(cluster.lab)


def test_a_distant_peer_keeps_its_route(cluster):
    with RouteProber(cluster.lab.net, "far", SHARED, every=0.01) as routes:
        stop_at_a_lost_session(cluster)
        cluster.run("--undo")
        until_routed(cluster)

        for flags, migrated in (["--node=oak"], ["oak"]), ([], NODES):
            cluster.run(*APPLY, *flags)
            assert cluster.routed() == NODES and [n for n in NODES if cluster.images()[n] == OURS] == migrated
        apply_our_manifests(cluster)
        until_routed(cluster)
    print(f"no route in {len(routes.misses)} of {len(routes.misses + routes.answers)} lookups")
    assert routes.answers and not routes.misses
    assert {cluster.router.neighbor(ADDRESSES[n])["bgpTimerHoldTimeMsecs"] for n in NODES} == {11000}

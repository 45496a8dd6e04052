# SPDX-License-Identifier: Apache-2.0
"""`steellb adopt --undo` changes nothing while MetalLB would move an address, or not announce it. tests/nodes has the change itself."""
import json
import subprocess

import pytest

from lab.bgp import bgp_advertisement, bgp_peer
from lab.cluster import NAMESPACE, ControlPlane
from lab.folder import binary
from lab.objects import deployment, node, pool, service

pytestmark = pytest.mark.full

KINDS = ("Service", "IPAddressPool", "BGPPeer", "BGPAdvertisement", "Community", "BFDProfile")


@pytest.fixture(scope="module")
def server():
    with ControlPlane() as plane:
        plane.install()
        yield plane


def adopt(plane, mode):
    """The workloads as --apply leaves them."""
    for kind, role in (("DaemonSet", "speaker"), ("Deployment", "controller")):
        theirs = {"name": role, "image": f"registry.example/metallb/{role}:v0.16.2", "env": [{"name": "METALLB_BGP_TYPE", "value": mode}]}
        made = dict(deployment(role), kind=kind)
        made["spec"]["template"]["spec"]["containers"] = [dict(theirs, image="registry.example/steellb:1")]
        made["metadata"]["annotations"] = {"steellb.io/adopted": json.dumps({"containers": [theirs]})}
        plane.admin.apply(made)


def undo(plane, objects, *flags, mode="native"):
    """(exit status, stderr, whether MetalLB's image is back)"""
    for kind in KINDS:
        plane.admin.remove_all(kind)
    adopt(plane, mode)
    for obj in (pool("home", "198.18.0.0/28"), *objects):
        plane.admin.apply(obj)
        if "status" in obj:
            plane.admin.set_status(obj, obj["status"])
    done = subprocess.run([binary(), "adopt", "--undo", "--timeout=100ms", "--kubeconfig", plane.kubeconfig("admin"), *flags],
                          text=True, capture_output=True, timeout=60)
    speaker = plane.admin.get("DaemonSet", "speaker", NAMESPACE, "apps/v1")
    return done.returncode, done.stderr, "metallb" in speaker["spec"]["template"]["spec"]["containers"][0]["image"]


def annotated(obj, key, value):
    obj["metadata"].setdefault("annotations", {})[key] = value
    return obj


def peer(**spec):
    return bgp_peer("tor", "192.0.2.1", 64513, 64512, **spec)


def holding(*addresses, **annotations):
    return dict(service("dns", annotations=annotations), status={"loadBalancer": {"ingress": [{"ip": a} for a in addresses]}})


SEVERAL = holding("198.18.0.1", "198.18.0.2", **{"steellb.io/addresses": "2"})
OBSTACLES = {
    "Service default/dns: it has several addresses": [SEVERAL],
    "wait until the controller has released": [holding("198.18.0.1", "198.18.0.2")],
    "it requests several addresses": [holding("198.18.0.1", **{"steellb.io/addresses": "2",
                                                               "metallb.io/loadBalancerIPs": "198.18.0.1,198.18.0.2"})],
    "and then remove steellb.io/share": [holding("198.18.0.1", **{"steellb.io/share": "any-backends", "metallb.io/allow-shared-ip": "k"})],
    "remove steellb.io/prefix-from": [annotated(pool("six", "::f000:0-::f000:ff"), "steellb.io/prefix-from", "eth0")],
    "does not know steellb.io/from-nodes": [annotated(pool("nodes"), "steellb.io/from-nodes", "")],
    "ignores spec.ttlSecurityHops": [peer(ttlSecurityHops=1)],
    "ignores steellb.io/return": [annotated(peer(), "steellb.io/return", "same-way")],
    "ignores steellb.io/source-from": [annotated(peer(), "steellb.io/source-from", "eth0")],
    "ignores steellb.io/peer-from": [annotated(bgp_peer("tor", {}), "steellb.io/peer-from", "gateway")],
    "rt:64512:1 is an extended community": [bgp_advertisement(communities=["rt:64512:1"])],
    "more than 63 communities": [bgp_advertisement(communities=[f"64512:{n}" for n in range(64)])],
    "spec.asPathPrepend needs frr-k8s": [bgp_advertisement(asPathPrepend=2)],
    "spec.enableGracefulRestart needs FRR": [peer(enableGracefulRestart=True)],
    "IPv6 in a pool with a BGPAdvertisement needs FRR": [pool("six", "2001:db8::/120"), bgp_advertisement()],
    "MetalLB would reject the whole configuration": [pool("overlaps", "198.18.0.0/29")],
}


@pytest.mark.parametrize("text", OBSTACLES)
def test_refuses(server, text):
    status, said, has_changed = undo(server, OBSTACLES[text])
    assert (status, has_changed) == (3, False), said
    assert text in said and "--force" in said


def test_peers_that_one_frr_cannot_have(server):
    server.admin.apply(node("oak"))
    frr_k8s = dict(deployment("frr-k8s"), kind="DaemonSet")
    frr_k8s["spec"]["template"]["spec"]["containers"] = [{"name": name, "image": "none.invalid/none"} for name in ("controller", "frr")]
    server.admin.apply(frr_k8s)
    peers = [peer(), bgp_peer("two", "192.0.2.2", 64513, 64520)]
    status, said, has_changed = undo(server, peers, mode="frr-k8s")
    assert (status, has_changed) == (3, False) and "another myASN than tor" in said
    assert undo(server, peers)[2]


def test_the_asn_of_a_node(server):
    try:
        status, said, has_changed = undo(server, [peer(), annotated(node("yew"), "steellb.io/asn", "64601")])
    finally:
        server.admin.delete("Node", "yew")
    assert (status, has_changed) == (3, False) and "Node yew: MetalLB ignores steellb.io/asn" in said


def test_force(server):
    _, said, has_changed = undo(server, [SEVERAL], "--force")
    assert has_changed and "it has several addresses" in said


def test_goes_on_if_no_address_is_affected(server):
    objects = [peer(enableGracefulRestart=True), holding("198.18.0.1"),
               annotated(pool("more", "198.18.1.0/28"), "steellb.io/reserve", "198.18.1.1=default/web")]
    _, said, has_changed = undo(server, objects, mode="frr")
    assert has_changed and "warning: IPAddressPool metallb-system/more: MetalLB ignores steellb.io/reserve" in said

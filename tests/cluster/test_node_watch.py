# SPDX-License-Identifier: Apache-2.0
"""In a large cluster, a speaker gets the changes of Nodes as metadata, and still sees those of their status (kube/kube_nodes_fsm.h)."""
import json
import time

import pytest

from lab.client import PATCHES
from lab.netns import until
from lab.objects import l2_advertisement, node, pod, pool
from lab.programs import PATIENCE
from lab.speakers import VIP, assign

pytestmark = [pytest.mark.full, pytest.mark.plain]

V4, V6 = ({"type": "InternalIP", "address": a} for a in ("192.0.2.11", "2001:db8::11"))
WHOLE = "watching whole objects"


def write(plane, manager, status, how="strategic"):
    path = plane.admin.path("Node", name="oak", sub="status", query={"fieldManager": manager})
    plane.admin.request("PATCH", path, {"status": status}, PATCHES[how])


def network(status):
    return {"conditions": [{"type": "NetworkUnavailable", "status": status}]}


def heartbeat():
    return {"conditions": [{"type": "Ready", "status": "True", "lastHeartbeatTime": time.strftime("%FT%TZ", time.gmtime())}]}


def next_second():
    """managedFields has whole seconds."""
    time.sleep(1.01 - time.time() % 1)


def start(plane, speakers, addresses, others=99):
    for i in range(others):  # these speakers do not run
        plane.create_pod(pod(f"speaker-{i}", f"node-{i}"), f"203.0.113.{i + 1}")
    made = node("oak")
    made["status"]["addresses"] = addresses
    made["metadata"]["labels"] = {"rack": "1"}
    for obj in made, pool("home", "198.18.0.10-198.18.0.99"), l2_advertisement():
        plane.admin.create(obj)
    write(plane, "network", network("Unknown"))
    assign(plane, nodes=["oak"])
    program = speakers.start("oak", gossip=others > 0)
    speakers.until_owned(VIP, "oak")
    next_second()
    return program


def until_warned(program, address):
    """Of a pool that contains the address of a node."""
    until(lambda: any(address in json.loads(x)["msg"] for x in program.log().splitlines() if "IPAddressPool" in x), PATIENCE, address)


def test_heartbeats_are_metadata_and_keep_the_status(lab_plane, speakers):
    program = start(lab_plane, speakers, [V4])
    write(lab_plane, "kubelet", heartbeat())
    next_second()
    lab_plane.admin.patch("Node", "oak", {"metadata": {"labels": {"node.kubernetes.io/exclude-from-external-load-balancers": ""}}})
    speakers.until_owned(VIP)
    lab_plane.admin.apply(pool("nodes", "192.0.2.0/24"))
    until_warned(program, V4["address"])
    assert WHOLE not in program.log()


@pytest.mark.parametrize("writes", [
    [("network", network("True"))],
    [("kubelet", heartbeat()), ("network", network("True"))],  # in one second
    [("kubelet", {"conditions": heartbeat()["conditions"] + network("True")["conditions"]})]])
def test_the_condition_is_seen(lab_plane, speakers, writes):
    start(lab_plane, speakers, [V4])
    for manager, status in writes:
        write(lab_plane, manager, status)
    speakers.until_owned(VIP)


@pytest.mark.parametrize("before, after", [([V4], [dict(V4, address="192.0.2.12")]), ([V4], [V4, V6]), ([V4, V6], [V6])])
def test_other_addresses_in_a_heartbeat_are_read(lab_plane, speakers, before, after):
    program = start(lab_plane, speakers, before)
    write(lab_plane, "kubelet", {**heartbeat(), "addresses": after}, how="merge")
    program.until_log(WHOLE)


def test_a_small_cluster_watches_whole_nodes(lab_plane, speakers):
    """The watch never has to start again to see a condition."""
    program = start(lab_plane, speakers, [V4], others=0)
    write(lab_plane, "network", network("True"))
    speakers.until_owned(VIP)
    assert WHOLE not in program.log()

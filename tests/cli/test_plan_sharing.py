# SPDX-License-Identifier: Apache-2.0
"""Which Services get one IP with steellb.io/share, and which node announces it."""
import itertools
import json
import subprocess

import pytest

from lab.bgp import bgp_advertisement, bgp_peer
from lab.folder import NODES, documents, endpoints, l2_advertisement, node, pool, service

IP = "192.0.2.10"
serial = itertools.count(1)


def sharer(name, policy, share="any-backends", has_ip=False, key="front"):
    """Each is younger than the one before."""
    n = next(serial)
    annotations = {"metallb.io/allow-shared-ip": key, **({"steellb.io/share": share} if share else {})}
    made = service(name, annotations=annotations, externalTrafficPolicy=policy, selector={"app": name}, ports=[{"port": n}])
    made["metadata"]["creationTimestamp"] = f"{2000 + n}-01-01T00:00:00Z"
    return {**made, "status": {"loadBalancer": {"ingress": [{"ip": IP}] * has_ip}}}


def run(binary, command, *objects):
    manifest = documents(pool("one", IP + "/32"), l2_advertisement(), *map(node, NODES), *objects)
    return subprocess.run([binary, *command.split(), "-f", "-"], input=manifest, capture_output=True, text=True, check=False)


def planned(binary, *objects):
    return {s["name"]: s for s in json.loads(run(binary, "plan -o json", *objects).stdout)["services"]}


@pytest.mark.parametrize(("services", "assigned"), [
    ([sharer("a", "Local"), sharer("b", "Local"), sharer("c", "Cluster")], "abc"),
    ([sharer("a", "Local"), sharer("b", "Local", None)], "a"),
    ([sharer("a", "Local", None), sharer("b", "Local")], "a"),
    ([sharer("a", "Local"), sharer("b", "Local", key="back")], "a"),
    ([sharer("a", "Local"), sharer("b", "Local", "true")], "a"),
    # Services that already share the IP can get the annotation one at a time. Others must wait for the last one.
    ([sharer("a", "Cluster", has_ip=True), sharer("b", "Cluster", None, True), sharer("c", "Local")], "ab"),
    ([sharer("a", "Cluster", has_ip=True), sharer("b", "Local", has_ip=True), sharer("c", "Cluster", None)], "ab"),
])
def test_every_service_must_opt_in(binary, services, assigned):
    assert "".join(name for name, s in planned(binary, *services).items() if s.get("addresses") == [IP]) == assigned


@pytest.mark.parametrize(("older", "younger", "owner"), [
    (("oak", "elm"), ("elm", "fir"), "elm"), (("oak", "fir"), ("elm", "fir"), "fir"),
    (("oak",), ("elm",), "oak"), (("elm",), ("oak",), "elm"), ((), ("fir",), "fir"),
])
def test_the_election(binary, older, younger, owner):
    found = planned(binary, sharer("z", "Local"), sharer("a", "Local"), sharer("c", "Cluster"),
                    endpoints("z", older), endpoints("a", younger), endpoints("c", ["oak"]))
    assert {name: [x["node"] for x in s["layer2"] if "node" in x] for name, s in found.items()} == {
        "z": [owner] if older else [], "a": [owner], "c": [owner]}


def test_all_nodes_with_a_pod_announce_by_bgp(binary):
    found = planned(binary, bgp_advertisement(), bgp_peer("router", "198.51.100.1", 64500, 64501), sharer("web", "Local"),
                    sharer("mail", "Local"), endpoints("web", ["oak", "elm"]), endpoints("mail", ["elm"]))
    assert [{route["node"] for route in s["bgp"]} for s in found.values()] == 2 * [{"oak", "elm"}]


@pytest.mark.parametrize(("made", "words"), [
    (sharer("a", "Local", "yes"), 'steellb.io/share is "yes", which has no effect; use any-backends'),
    (sharer("a", "Local", key=""), "steellb.io/share has no effect without a sharing key"),
])
def test_check_names_a_useless_annotation(binary, made, words):
    done = run(binary, "check", made)
    assert words in " ".join((done.stdout + done.stderr).split())


@pytest.mark.parametrize(("protocol", "more"), [("TCP", {}), ("UDP", {}), ("UDP", {"steellb.io/share": "any-backends"}),
                                                ("TCP", {"steellb.io/yield": "late"})])
def test_a_probe_moves_a_shared_ip_unless_a_service_yields_late(binary, protocol, more):
    def owner(serving):
        objects = []
        for port, (name, each) in enumerate({"a": "TCP", "b": protocol}.items(), 1):
            pods = endpoints(name, NODES)
            for pod in pods["endpoints"]:
                pod["conditions"] = {"ready": True, "serving": pod["nodeName"] == serving}
            annotations = {"metallb.io/allow-shared-ip": "k", **(more if name == "b" or "steellb.io/share" in more else {})}
            objects += [pods, service(name, annotations=annotations, externalTrafficPolicy="Local",
                                      publishNotReadyAddresses=True, selector={"app": "db"}, ports=[{"port": port, "protocol": each}])]
        [found] = {s["layer2"][0]["node"] for s in planned(binary, *objects).values()}
        return found
    assert [owner(name) for name in NODES] == ([owner(None)] * len(NODES) if "steellb.io/yield" in more else list(NODES))

# SPDX-License-Identifier: Apache-2.0
"""What `status` and `explain` say about a Service that no node announces."""
import pytest

from lab.bgp import bgp_advertisement, bgp_peer
from lab.folder import l2_advertisement, node, service
from test_causes import IPS, cluster, printed, remove, server  # noqa: F401 - fixtures

# ruff: noqa: F811


def test_a_class_that_nobody_serves_is_a_note(cluster):
    cluster.api.put("services", service("cloud", loadBalancerClass="service.k8s.aws/nlb"), service("inner", type="ClusterIP"),
                    {**service("served", loadBalancerClass="example.com/lb"),
                     "status": {"loadBalancer": {"ingress": [{"ip": "198.51.100.1"}]}}})
    status = cluster.ask("status")
    assert status.status == 0 and "default/cloud: it has no address" in status.out and "service.k8s.aws/nlb" in status.out
    assert cluster.ask("status", "-o", "json").json["notes"] == [cluster.ask("explain", "cloud", "-o", "json").json["verdict"]]


def run_pods_on(cluster, *nodes):
    cluster.service(nodes=nodes, externalTrafficPolicy="Local")
    cluster.api.put("nodes", *(node(name, labels={"name": name}) for name in IPS))
    remove(cluster, "servicel2statuses")


@pytest.mark.parametrize("kind", ["L2Advertisement", "BGPAdvertisement"])
def test_the_node_of_the_pod_is_not_selected(cluster, kind):
    run_pods_on(cluster, "oak")
    remove(cluster, "l2advertisements")
    made = l2_advertisement() if kind == "L2Advertisement" else bgp_advertisement()
    cluster.api.put(kind.lower() + "s", {**made, "spec": {"nodeSelectors": [{"matchLabels": {"name": "elm"}}]}})
    cluster.api.put("bgppeers", bgp_peer("tor", "192.0.2.254"))
    lines = printed(cluster)
    assert f"a Pod runs on node oak, which is not selected by nodeSelectors of {kind} {made['metadata']['name']}." in lines[1]
    assert "Widen nodeSelectors" in lines[2]


def test_the_nodes_of_the_pods_have_different_reasons(cluster):
    run_pods_on(cluster, "fir", "oak")
    cluster.api.put("nodes", node("fir", unavailable=True),
                    node("oak", labels={"node.kubernetes.io/exclude-from-external-load-balancers": ""}))
    cluster.expect("broken", "node fir, which has the condition NetworkUnavailable", "node oak, which carries the label")


def test_the_speaker_on_the_node_of_the_pod_is_not_ready(cluster):
    run_pods_on(cluster, "oak")
    cluster.speaker("oak", "False")
    cluster.api.delete("configurationstates", "speaker-oak", "metallb-system")
    lines = printed(cluster)
    assert "ode oak has a speaker that is not ready" in lines[1] and "kubectl logs" in lines[2] and "gossip" not in lines[2]

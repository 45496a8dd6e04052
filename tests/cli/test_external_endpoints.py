# SPDX-License-Identifier: Apache-2.0
"""The verdict for a Service without a selector whose endpoints are hosts outside the cluster."""
# ruff: noqa: F811
import pytest

from lab.folder import endpoints
from test_causes import VIP, cluster, server  # noqa: F401 - fixtures

DEAD, ALIVE = "192.0.2.77", "192.0.2.78"


def point_to(cluster, *more):
    del cluster.api.objects["services", "default", "web"]["spec"]["selector"]
    cluster.api.put("endpointslices", {**endpoints("web", []), "ports": [{"port": 80}], "endpoints": [{"addresses": [DEAD]}, *more]})


@pytest.mark.parametrize(("cause", "code", "state"), [
    ("silent", "node-drops", "broken"), ("rejected", "node-rejects", "broken"), ("silent", "pod-silent", "broken"),
    ("never-answered", "node-drops", "untested")])
def test_a_dead_host_is_named(cluster, cause, code, state):
    point_to(cluster)
    cluster.report(cluster.prober, cause, finding={"problem": [code, cluster.owner, VIP, ""]})
    assert f"its endpoint {DEAD}" in cluster.expect(state)
    assert DEAD in cluster.ask("status").out


def test_a_host_that_replies_is_not_named(cluster):
    point_to(cluster, {"addresses": [ALIVE]})
    edges = [{"hop": "proxy", "node": cluster.owner, "tried": 16, "passed": 8},
             {"hop": "endpoint", "node": cluster.owner, "endpoint": ALIVE, "port": 80, "tried": 8, "passed": 8}]
    finding = {"problem": ["node-drops-some", cluster.owner], "edges": edges, "tried": 16, "passed": 8}
    cluster.report(cluster.prober, "degraded", finding=finding)
    assert f"its endpoint {DEAD}," in cluster.expect("degraded")


@pytest.mark.parametrize(("cause", "code", "more"), [
    ("rejected", "node-firewall", []), ("refused", "node-refuses", []), ("silent", "node-without-rules", []),
    ("silent", "node-drops", [{"addresses": [ALIVE], "nodeName": "oak"}])])
def test_the_host_explains_no_other_failure(cluster, cause, code, more):
    point_to(cluster, *more)
    cluster.report(cluster.prober, cause, finding={"problem": [code, cluster.owner, VIP, ""]})
    assert DEAD not in cluster.expect("broken")

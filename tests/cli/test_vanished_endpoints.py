# SPDX-License-Identifier: Apache-2.0
"""An endpoint that is gone from the announcing node is named without -v."""
# ruff: noqa: F811
import pytest

from lab.folder import endpoints
from test_causes import cluster, printed, server  # noqa: F401

ALIVE, GONE = "198.18.254.1", "198.18.254.2"


def local_service(cluster, nodes, has_selector=False):
    cluster.service(externalTrafficPolicy="Local")
    if not has_selector:
        del cluster.api.objects["services", "default", "web"]["spec"]["selector"]
    cluster.api.put("endpointslices", endpoints("web", nodes))


def hop_test(cluster, problem, passed):
    edges = [{"hop": "proxy", "node": cluster.owner, "tried": 64, "passed": passed}]
    if passed:
        edges.append({"hop": "endpoint", "node": cluster.owner, "endpoint": ALIVE, "port": 80, "tried": passed, "passed": passed})
    cluster.report(cluster.prober, "degraded" if passed else "silent",
                   finding={"problem": [problem, cluster.owner], "tried": 64, "passed": passed, "edges": edges})


@pytest.mark.parametrize(("passed", "is_named"), [(30, True), (3, False), (60, False)],
                         ids=["its share is lost", "a rate limit", "the proxy does not choose it"])
def test_one_of_two_endpoints_gets_nothing(cluster, passed, is_named):
    local_service(cluster, [cluster.owner] * 2)
    hop_test(cluster, "node-drops-some", passed)
    _, cause, step = printed(cluster)
    assert (GONE in cause, "still exists" in step, ALIVE in cause) == (is_named, is_named, False)


@pytest.mark.parametrize(("problem", "has_remote", "has_selector", "is_named"), [
    ("node-drops", False, False, True), ("node-rejects", False, False, True), ("node-drops", False, True, False),
    ("forwarding-blocked", True, False, True), ("forwarding-blocked", False, False, False), ("forwarding-off", False, False, False)])
def test_the_only_endpoint_of_the_node_gets_nothing(cluster, problem, has_remote, has_selector, is_named):
    local_service(cluster, [cluster.owner, *[cluster.third] * has_remote], has_selector)
    hop_test(cluster, problem, 0)
    assert (f"none leaves it for endpoint {ALIVE}" in printed(cluster)[1]) == is_named

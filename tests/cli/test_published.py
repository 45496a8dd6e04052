# SPDX-License-Identifier: Apache-2.0
"""The verdict names publishNotReadyAddresses if, and only if, the field has an effect."""
# ruff: noqa: F811
import pytest

from lab.folder import endpoints
from test_causes import IPS, ago, cluster, publish_before_serving, server, unready_for  # noqa: F401

FIELD = "publishNotReadyAddresses"
ONLY_REASON, SOME_PODS = "It is announced only because the Service sets " + FIELD, "Its unready Pods get connections, because"


def put_endpoints(cluster, unready, **conditions):
    made = endpoints("web", IPS)
    for e in made["endpoints"]:
        e["targetRef"] = {"kind": "Pod", "name": "web-1"}
        if e["nodeName"] in unready:
            e["conditions"] = {"ready": True, "serving": False, **conditions}
    cluster.api.put("endpointslices", made)


@pytest.mark.parametrize("policy", ["Cluster", "Local"])
def test_it_is_the_reason_for_the_announcement(cluster, policy):
    cluster.service(publishNotReadyAddresses=True, externalTrafficPolicy=policy)
    put_endpoints(cluster, IPS)
    assert ONLY_REASON in cluster.expect("healthy")
    assert ONLY_REASON in cluster.ask("explain", "web").out and FIELD in cluster.ask("status").out
    cluster.api.forbidden = ["/namespaces/default/pods"]
    assert ONLY_REASON in cluster.expect("healthy")


def test_it_keeps_a_service_announced_whose_pod_stays_unready(cluster):
    publish_before_serving(cluster, "resolved")
    cluster.pod(unready_for(660), readinessProbe={})
    assert ONLY_REASON in cluster.expect("untested", "a Pod stays unready")


def test_it_keeps_a_service_announced_whose_pod_terminates(cluster):
    cluster.service(publishNotReadyAddresses=True)
    put_endpoints(cluster, IPS, terminating=True)
    cluster.pod(unready_for(5))
    cluster.api.objects["pods", "default", "web-1"]["metadata"]["deletionTimestamp"] = ago(0)
    cluster.report(cluster.prober, "refused")
    assert ONLY_REASON in cluster.expect("broken", "is terminating")


@pytest.mark.parametrize(("policy", "has_effect"), [("Cluster", True), ("Local", False)])
def test_beside_a_ready_pod_it_only_adds_endpoints(cluster, policy, has_effect):
    cluster.service(publishNotReadyAddresses=True, externalTrafficPolicy=policy)
    put_endpoints(cluster, [cluster.third])
    verdict = cluster.expect("healthy")
    assert (SOME_PODS in verdict, FIELD in verdict, ONLY_REASON in verdict) == (has_effect, has_effect, False)


@pytest.mark.parametrize(("is_set", "has_selector", "unready"), [(True, True, []), (False, True, IPS), (True, False, IPS)],
                         ids=["all are ready", "not set", "no selector"])
def test_without_an_effect_it_is_not_named(cluster, is_set, has_selector, unready):
    cluster.service(publishNotReadyAddresses=is_set)
    if not has_selector:
        del cluster.api.objects["services", "default", "web"]["spec"]["selector"]
    put_endpoints(cluster, unready)
    cluster.expect("healthy")
    assert FIELD not in cluster.ask("explain", "web").out + cluster.ask("status").out

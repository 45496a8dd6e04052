# SPDX-License-Identifier: Apache-2.0
"""EndpointSlices that disagree with the Pods point to kube-controller-manager, and those that rightly omit a Pod do not."""
# ruff: noqa: F811
import contextlib
import json
import subprocess
import urllib.error
import urllib.request

import pytest

from lab.folder import endpoints
from lab.netns import until
from lab.objects import pod
from test_causes import APP, ago, cluster, printed, remove, server  # noqa: F401

MANAGER, IP = "kube-controller-manager", "198.18.254.1"
DUAL = {"clusterIPs": ["198.18.255.1", "2001:db8:ff::1"], "ipFamilies": ["IPv4", "IPv6"], "ipFamilyPolicy": "PreferDualStack"}


def put_pod(cluster, name="web-1", is_ready=True, age=300, ips=(IP,), node="elm", phase="Running", **metadata):
    made = pod(name, node, labels=APP, namespace="default")
    made["metadata"].update(metadata)
    conditions = [{"type": "Ready", "status": str(is_ready), "lastTransitionTime": ago(age)},
                  {"type": "ContainersReady", "status": "True", "lastTransitionTime": ago(300)}]
    cluster.api.put("pods", {**made, "status": {"phase": phase, "podIPs": [{"ip": ip} for ip in ips], "conditions": conditions}})


def put_slice(cluster, manager="endpointslice-controller.k8s.io", **conditions):
    made = endpoints("web", ["elm"], **conditions)
    made["metadata"]["labels"]["endpointslice.kubernetes.io/managed-by"] = manager
    made["endpoints"][0]["targetRef"] = {"kind": "Pod", "name": "web-1"}
    cluster.api.put("endpointslices", made)


def fail_with(cluster, problem):
    cluster.report(cluster.prober, "silent", finding={"problem": [problem, cluster.owner, "x"]})


@pytest.mark.parametrize("has_slice", [True, False])
def test_a_ready_pod_that_is_no_endpoint(cluster, has_slice):
    put_pod(cluster)
    put_slice(cluster, ready=False)
    remove(cluster, "servicel2statuses", *([] if has_slice else ["endpointslices"]))
    _, cause, step = printed(cluster)
    assert "disagree with the Pods: Pod web-1 is ready" in cause and MANAGER in step
    cluster.api.forbidden = ["/namespaces/default/pods"]
    assert MANAGER not in cluster.expect("broken")


@pytest.mark.parametrize("options", [
    {"age": 5}, {"is_ready": False}, {"deletionTimestamp": "2020-01-01T00:00:00Z"}, {"phase": "Succeeded"}, {"ips": []},
    {"ips": ["2001:db8:f::1"]}, {"node": "deleted"}],
    ids=["just ready", "readiness gate", "terminating", "ended", "no IP", "other family", "no Node"])
def test_a_pod_that_is_rightly_no_endpoint(cluster, options):
    put_pod(cluster, **options)
    remove(cluster, "servicel2statuses", "endpointslices")
    assert MANAGER not in cluster.expect("broken")


def test_a_service_without_a_selector(cluster):
    put_pod(cluster)
    del cluster.api.objects["services", "default", "web"]["spec"]["selector"]
    put_slice(cluster, ready=False)
    assert MANAGER not in cluster.expect("broken")


@pytest.mark.parametrize(("ips", "is_stale"), [([IP], False), ([IP, "2001:db8:f::1"], True)])
def test_each_family_of_the_pod_needs_an_endpoint(cluster, ips, is_stale):
    cluster.service(**DUAL)
    put_pod(cluster, ips=ips)
    put_slice(cluster)
    assert (MANAGER in cluster.ask("explain", "web").out) == is_stale


@pytest.mark.parametrize("problem", ["node-drops", "pod-silent", "forwarding-blocked"])
@pytest.mark.parametrize(("successor", "words"), [
    ({"name": "web-2", "ips": ["198.18.254.9"]}, f"they list Pod web-1 at {IP}"),
    ({"ips": ["198.18.254.9"]}, f"they list Pod web-1 at {IP}"),
    ({"is_ready": False}, "Pod web-1 is not ready, but they list it")], ids=["replaced", "same name", "unready"])
def test_an_outdated_endpoint_explains_a_failure(cluster, problem, successor, words):
    put_pod(cluster, **successor)
    put_slice(cluster)
    fail_with(cluster, problem)
    _, cause, step = printed(cluster)
    assert words in cause and MANAGER in step


def test_a_missing_pod_does_not_explain_a_failure_of_the_others(cluster):
    put_pod(cluster)
    put_pod(cluster, "web-2", ips=["198.18.254.9"])
    put_slice(cluster)
    healthy = cluster.ask("explain", "web")
    assert healthy.status == 0 and MANAGER in healthy.out
    fail_with(cluster, "node-drops")
    _, cause, _, note = printed(cluster)
    assert "does not forward them" in cause and "Pod web-2 is ready" in note


def test_a_pod_that_has_just_vanished_is_no_alarm(cluster):
    put_slice(cluster)
    assert MANAGER not in cluster.expect("healthy")


@pytest.mark.parametrize(("options", "conditions", "is_published"), [
    (None, {"manager": "operator.example"}, False), (None, {"ready": False, "serving": True, "terminating": True}, False),
    ({"is_ready": False, "age": 5}, {}, False), ({"is_ready": False}, {}, True)],
    ids=["written by another controller", "terminating", "just unready", "published"])
def test_an_endpoint_that_is_not_outdated(cluster, options, conditions, is_published):
    cluster.service(publishNotReadyAddresses=is_published)
    if options:
        put_pod(cluster, **options)
    put_slice(cluster, **conditions)
    fail_with(cluster, "node-drops")
    assert MANAGER not in cluster.expect("broken")


def test_the_web_ui_does_not_compare_new_slices_with_old_pods(cluster, binary, tmp_path):
    put_pod(cluster)
    put_pod(cluster, "web-2", ips=["198.18.254.9"])
    put_slice(cluster)
    fail_with(cluster, "node-drops")
    with subprocess.Popen([binary, "web", "--no-open", "--kubeconfig", tmp_path / "kubeconfig"], stdout=subprocess.PIPE, text=True) as web:
        def shown(words):
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with contextlib.suppress(urllib.error.HTTPError), opener.open(link + "service?key=default/web", timeout=30) as reply:
                document = json.load(reply)
                text = json.dumps([document["summary"], document["notes"]])
                return text if words in text else None
        try:
            link = web.stdout.readline().strip()
            until(lambda: shown(MANAGER), 30, "the Pods are read")
            put_pod(cluster, is_ready=False, age=0)
            put_pod(cluster, "web-2", is_ready=False, age=0)
            put_slice(cluster, ready=False)
            assert MANAGER not in until(lambda: shown("no node announces it"), 30, "the new slice")
        finally:
            web.kill()

# SPDX-License-Identifier: Apache-2.0
"""`explain` and `status` pass on what Events, the Lease and the controller say, and name what was tested."""
# ruff: noqa: F811
import json

import pytest

from lab.folder import endpoints
from lab.objects import pod
from test_causes import APP, NAMESPACE, VIP, ago, cluster, printed, ready, remove, server, sessions_down, without_address  # noqa: F401
from test_own_pods import crashing

LIVENESS = "Liveness probe failed: connection refused"


def failing_pod(cluster, **status):
    made = crashing(pod("web-1", "elm", labels=APP, namespace="default"), "")
    made["metadata"]["uid"], made["status"]["startTime"] = "new", ago(600)
    made["status"]["containerStatuses"][0].update(status)
    cluster.api.put("pods", made)
    cluster.service(nodes=[])
    remove(cluster, "servicel2statuses")


def event(cluster, message, age_s, reason="Unhealthy", about=(), **more):
    cluster.api.put("events", {
        "apiVersion": "v1", "kind": "Event", "metadata": {"name": f"event-{age_s}", "namespace": "default"}, "type": "Warning",
        "reason": reason, "message": message, "lastTimestamp": ago(age_s),
        "involvedObject": {"kind": "Pod", "namespace": "default", "name": "web-1", "uid": "new", **dict(about)}, **more})


def test_the_latest_relevant_warning_of_the_pod_is_quoted(cluster):
    failing_pod(cluster)
    plain = printed(cluster)
    event(cluster, "before it was scheduled", 700, "FailedScheduling")
    event(cluster, "of its predecessor", 4, about={"uid": "old"})
    event(cluster, "of another Pod", 3, about={"name": "db-1", "uid": ""})
    event(cluster, "no warning", 2, type="Normal")
    assert printed(cluster) == plain
    event(cluster, "Back-off restarting failed container", 5, "BackOff")
    assert "Back-off" in printed(cluster)[3]
    event(cluster, "Readiness probe failed: connection refused", 10)
    event(cluster, LIVENESS, 20)
    event(cluster, "Nameserver limits were exceeded", 6, "DNSConfigForming")
    event(cluster, "an earlier one", 90, "FailedMount")
    assert printed(cluster) == [*plain, f'Note:  Pod web-1 has the Warning Event "Unhealthy: {LIVENESS}".']
    assert LIVENESS in cluster.ask("status", "-v").out
    event(cluster, "in a series", 500, lastTimestamp=None, eventTime=ago(500), series={"lastObservedTime": ago(1)})
    assert "in a series" in printed(cluster)[3]
    cluster.api.forbidden = ["events"]
    assert printed(cluster) == plain


def test_the_event_is_that_of_the_failing_pod_whatever_its_message_names(cluster):
    cluster.pod(name="web-0")
    cluster.api.objects["pods", "default", "web-0"]["metadata"]["deletionTimestamp"] = ago(1)
    failing_pod(cluster, state={"waiting": {"reason": "RunContainerError", "message": "Pod web-0 has the volume"}})
    event(cluster, LIVENESS, 5)
    assert printed(cluster)[3] == f'Note:  Pod web-1 has the Warning Event "Unhealthy: {LIVENESS}".'


@pytest.mark.parametrize("reason", ["DNSConfigForming", "MissingClusterDNS"])
def test_a_warning_about_dns_does_not_explain_an_unreachable_pod(cluster, reason):
    cluster.pod()
    made = endpoints("web", ["elm"])
    made["endpoints"][0]["targetRef"] = {"kind": "Pod", "name": "web-1"}
    cluster.api.put("endpointslices", made)
    edge = {"hop": "endpoint", "node": cluster.owner, "endpoint": "198.18.254.1", "port": 80, "tried": 8, "passed": 0}
    cluster.report(cluster.prober, "silent", finding={"problem": ["pod-silent", cluster.owner, "an endpoint"], "edges": [edge]})
    event(cluster, "Nameserver limits were exceeded", 0, reason, about={"uid": ""})
    assert "Event" not in cluster.expect("broken", "no reply from Pod web-1")
    event(cluster, LIVENESS, 5, about={"uid": ""})
    assert LIVENESS in cluster.expect("broken")


def test_an_event_is_short_and_has_no_control_characters(cluster):
    failing_pod(cluster)
    event(cluster, "one\ntwo\x1b[2J\x9b\u202e" + "\u00e9" * 5000, 5)
    quote = cluster.expect("broken").partition("Warning Event ")[2]
    assert quote.startswith('"Unhealthy: one two [2J') and "\u00e9...\u00e9" in quote and quote.isprintable() and len(quote) < 270


def test_a_long_event_keeps_its_cause(cluster):
    failing_pod(cluster)
    cause = 'plugin type="flannel" failed (add): loadFlannelSubnetEnv failed: open /run/flannel/subnet.env: no such file or directory'
    event(cluster, "(combined from similar events): Failed to create pod sandbox: rpc error: code = Unknown desc = failed to setup network "
          f'for sandbox "{"0f" * 32}": {cause}', 5, "FailedCreatePodSandBox")
    assert "FailedCreatePodSandBox: Failed to create pod sandbox" in printed(cluster)[3] and cause in printed(cluster)[3]


@pytest.mark.parametrize(("reason", "message", "status"), [
    ("Unhealthy", "Startup probe failed", lambda: {"started": True}),
    ("FailedMount", "secret not found", lambda: {"lastState": {"terminated": {"exitCode": 1, "startedAt": ago(200)}}})])
def test_a_step_that_has_succeeded_since_is_not_quoted(cluster, reason, message, status):
    failing_pod(cluster, **status())  # its times must not date from the collection of the tests
    event(cluster, message, 500, reason)
    event(cluster, "Back-off restarting failed container", 5, "BackOff")
    assert "Back-off" in printed(cluster)[3]


def test_an_event_does_not_change_a_healthy_verdict(cluster):
    cluster.pod()
    before = cluster.expect("healthy")
    event(cluster, LIVENESS, 5, about={"uid": ""})
    assert cluster.expect("healthy") == before


@pytest.mark.parametrize(("holder", "age_s", "is_stalled"), [
    ("controller_1", 120, True), ("controller_1", 20, False), ("earlier_1", 120, False), ("", 120, False)])
def test_a_ready_controller_with_a_stale_lease(cluster, holder, age_s, is_stalled):
    cluster.api.put("leases", {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
                               "metadata": {"name": "steellb-controller", "namespace": NAMESPACE},
                               "spec": {"holderIdentity": holder, "renewTime": ago(age_s).replace("Z", ".123456Z")}})
    status = cluster.ask("status")
    assert (status.status, "has not renewed its Lease" in status.out, "1 ready" in status.out) == (is_stalled, is_stalled, not is_stalled)
    without_address(cluster)
    assert ("has not renewed its Lease" in cluster.expect("broken")) == is_stalled
    cluster.api.forbidden = ["leases"]
    cluster.expect("broken", "has not assigned an address yet")


def test_a_ready_controller_that_cannot_write_a_status(cluster):
    cluster.api.put("configurationstates", {
        "apiVersion": "metallb.io/v1beta1", "kind": "ConfigurationState", "metadata": {"name": "controller", "namespace": NAMESPACE},
        "status": {"result": "Valid", "conditions": [{"type": "steellb.io/Report", "status": "True",
                                                      "message": json.dumps({"pod": "", "writeError": "default/web: WHY"})}]}})
    without_address(cluster)
    cluster.expect("broken", "the controller cannot write the status of default/web: WHY")
    assert "1 ready" not in cluster.ask("status").out


@pytest.mark.parametrize(("ports", "words"), [
    ([(8080, "TCP")], "8080/TCP"), ([(53, "UDP"), (53, "TCP")], "53/TCP; not tested: 53/UDP"),
    ([(80, "TCP"), (443, "TCP")], "80/TCP, 443/TCP, of which at least one responds"),
    ([(port, "TCP") for port in range(1, 66)], "64/TCP, of which at least one responds; not tested: 65/TCP")])
def test_a_healthy_verdict_names_what_was_tested(cluster, ports, words):
    cluster.service(ports=[{"name": f"p{i}", "port": port, "protocol": protocol} for i, (port, protocol) in enumerate(ports)])
    assert cluster.expect("healthy", f"(tested: {VIP} on ").endswith(f" {words})")


def test_both_the_pod_network_and_a_policy_are_named(cluster):
    cluster.pod()
    cluster.report(cluster.prober, "silent", finding={"problem": ["pod-network", "oak", "Pod web-1", "elm"]})
    assert "Another possible cause" not in cluster.expect("broken", "check the Pod network")
    cluster.put("networkpolicies", "deny", podSelector={}, policyTypes=["Ingress"])
    lines = printed(cluster)
    assert "NetworkPolicy deny" in lines[1] and "Another possible cause: node oak cannot connect" in lines[3]


def test_the_dead_node_of_an_evicted_pod_is_named(cluster):
    made = {**pod("web-1", "elm", labels=APP, namespace="default"), "status": ready("False")}
    made["metadata"]["deletionTimestamp"] = ago(60)
    cluster.api.put("pods", made)
    cluster.service(nodes=[])
    remove(cluster, "servicel2statuses")
    cluster.expect("broken", "Pod web-1 is terminating")
    cluster.silence("elm")
    cluster.expect("broken", "node elm is ")


@pytest.mark.parametrize("nodes", [["fir"], ["elm", "fir", "oak"]])
def test_another_bgp_daemon_may_have_the_session(cluster, nodes):
    end = {"kind": "received", "code": 0x0607}  # a connection collision
    sessions_down(cluster, nodes, "192.0.2.254", "")
    for name in nodes:
        cluster.report(name, format=2, sessionsDown=[{"peer": "tor", "why": "TEXT", "end": end}])
    assert "another BGP daemon" in printed(cluster)[2]

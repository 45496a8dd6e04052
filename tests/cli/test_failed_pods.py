# SPDX-License-Identifier: Apache-2.0
"""With publishNotReadyAddresses, the status of a Pod tells a failure from a start, even if the speakers have not seen it ready."""
# ruff: noqa: F811
import pytest

from lab.folder import endpoints
from test_causes import APP, IPS, ago, cluster, publish_before_serving, publish_one_of_three, server, unready_for  # noqa: F401 - fixtures

DAY = 86400


def container(running_s, earlier_s=None, reason="Error"):
    """It runs for `running_s`. An earlier run began `earlier_s` ago."""
    made = {"name": "main", "state": {"running": {"startedAt": ago(running_s)}}}
    if earlier_s is not None:
        made.update(restartCount=1, lastState={"terminated": {"startedAt": ago(earlier_s), "reason": reason}})
    return made


def status(age_s, *containers, sandbox_s=None):
    """The Pod has been unready for two minutes."""
    made = unready_for(120, startTime=ago(age_s), containerStatuses=[container(*c) for c in containers])
    made["conditions"].append({"type": "PodReadyToStartContainers", "status": "True", "lastTransitionTime": ago(sandbox_s or age_s)})
    return made


CASES = {
    "stops listening": (lambda: status(DAY, [DAY]), "broken"),
    "fails soon after its start": (lambda: status(150, [145]), "broken"),
    "liveness restart": (lambda: status(DAY, [5, DAY]), "broken"),
    "further restart": (lambda: status(DAY, [5, 60]), "broken"),
    "sidecar restarts": (lambda: status(DAY, [DAY], [5, DAY]), "broken"),
    "fails long after a reboot": (lambda: status(DAY, [3600, DAY, "Unknown"], sandbox_s=3600), "broken"),
    "start": (lambda: status(120, [110]), "untested"),
    "restart during the start": (lambda: status(120, [5, 110]), "untested"),
    "only its sidecar ran": (lambda: status(130, [125], [20]), "untested"),
    "power loss": (lambda: status(DAY, [20, DAY, "Unknown"]), "untested"),
    "power loss that removes the container": (lambda: status(DAY, [20, DAY, "ContainerStatusUnknown"]), "untested"),
    "before the restart after a power loss": (lambda: status(DAY) | {"containerStatuses": [
        {"name": "main", "state": {"terminated": {"startedAt": ago(DAY), "exitCode": 255, "reason": "Unknown"}}}]}, "untested"),
    "reboot": (lambda: status(DAY, [20, DAY, "Completed"], sandbox_s=25), "untested"),
}


@pytest.mark.parametrize("cause", ["starting", "resolved"])
@pytest.mark.parametrize("case", CASES)
def test_a_pod_that_has_been_ready_is_not_starting(cluster, case, cause):
    make, state = CASES[case]
    publish_before_serving(cluster, None)
    cluster.report(cluster.prober, cause)
    cluster.pod(make())
    cluster.expect(state, "Pod web-1 has been unready for 2m" if state == "broken" else "its Pods are starting")


@pytest.mark.parametrize(("cause", "state"), [("starting", "degraded"), ("accepted", "healthy")])
def test_one_of_three_fails(cluster, cause, state):
    publish_one_of_three(cluster)
    cluster.pod(status(DAY, [DAY]))
    cluster.report(cluster.prober, cause)
    cluster.expect(state)


def test_a_start_does_not_hide_a_failure(cluster):
    publish_before_serving(cluster, "resolved")
    cluster.pod(unready_for(5), "web-0")
    cluster.pod(status(DAY, [DAY]))
    cluster.expect("broken", "Pod web-1 has been unready")
    publish_one_of_three(cluster)
    cluster.expect("untested", "one of its Pods is failing", "Pod web-1 has been unready")


def test_new_standbys_whose_primary_is_scaled_to_zero(cluster):
    publish_before_serving(cluster, "starting")
    cluster.pod(status(120, [110]))
    cluster.put("deployments", "primary", replicas=0, template={"metadata": {"labels": APP}})
    cluster.expect("untested", "its Pods are starting", "Deployment primary is scaled to zero")
    publish_one_of_three(cluster)
    assert "scaled to zero" not in cluster.expect("untested")


def publish_primary(cluster, primary):
    """A UDP Service with the policy Local, and speakers of this release. Only the Pod on `primary` serves."""
    for name in IPS:
        cluster.report(name, annotations={"steellb.io/interfaces": f"speaker-{name}\neth0 192.0.2.0/24\n! serving-always"})
    cluster.service(publishNotReadyAddresses=True, externalTrafficPolicy="Local", ports=[{"port": 53, "protocol": "UDP"}])
    made = endpoints("web", IPS)
    for endpoint in made["endpoints"]:
        endpoint["conditions"]["serving"] = endpoint["nodeName"] == primary
        endpoint["targetRef"] = {"kind": "Pod", "name": "web-" + endpoint["nodeName"]}
    cluster.api.put("endpointslices", made)


@pytest.mark.parametrize("is_elected", [True, False])
def test_unready_pods_are_blamed_only_if_they_get_clients(cluster, is_elected):
    publish_primary(cluster, cluster.owner if is_elected else cluster.third)
    verdict = cluster.ask("explain", "web", "-o", "json").json["verdict"]
    assert ("gets connections" in verdict) != is_elected, verdict


@pytest.mark.parametrize("spared", [0, 1, 2])
def test_the_named_pod_is_on_the_announcing_node(cluster, spared):
    publish_primary(cluster, None)
    cluster.speaker(list(IPS)[spared], "False")
    [owner] = (each["node"] for each in cluster.ask("plan", "-o", "json").json["services"][0]["layer2"])
    cluster.api.delete("servicel2statuses", cluster.owner + "web", "metallb-system")
    cluster.announce(owner)
    assert f"Pod web-{owner} gets connections" in cluster.ask("explain", "web", "-o", "json").json["verdict"]


def test_a_standby_that_waits_is_not_blamed(cluster):
    publish_primary(cluster, cluster.owner)
    cluster.api.delete("pods", f"speaker-{cluster.owner}", "metallb-system")
    cluster.api.delete("servicel2statuses", cluster.owner + "web", "metallb-system")
    cluster.expect("broken", f"not ready on {cluster.owner}, which has the serving Pod")
    assert "stuck" not in cluster.ask("explain", "web", "-v").out

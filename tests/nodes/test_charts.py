# SPDX-License-Identifier: Apache-2.0
"""The image in real Pods, as our chart, our kustomizations and MetalLB's own charts make them."""
import re

import pytest
import yaml

from installation import Installation
from lab.folder import NODES
from lab.helm import OURS, THEIRS, VALUES, chart, kustomize, merged
from lab.netns import until
from lab.objects import NAMESPACE
from lab.pages import ROOT, blocks
from lab.programs import PATIENCE, folder_or_skip

pytestmark = pytest.mark.portability

ADDRESS = "192.0.2.240"
[WITH_OURS] = [yaml.safe_load(block.text) for block in blocks(ROOT / "docs" / "upgrade-from-metallb.md")
               if block.section == "Keep using MetalLB's chart"]
# Before 0.16 the chart's probes do not speak TLS, and FRR runs beside the speaker: docs/upgrade-from-metallb.md says what to set.
OLDER = ("0.13.12", "0.14.9", "0.15.2")
NO_PROBES = {"livenessProbe": {"enabled": False}, "readinessProbe": {"enabled": False}}
WITH_OURS_BEFORE = merged(WITH_OURS, {"controller": NO_PROBES, "speaker": {**NO_PROBES, "frr": {"enabled": False}}})
# MetalLB's roles have no permission for Leases, and the controller does without.
LACKING = re.compile("forbidden|not permitted|(?<!no )permission|no permission (?!for Leases)|read-only|is missing", re.IGNORECASE)
SOURCES = {
    "theirs": lambda: chart(THEIRS, WITH_OURS),
    "theirs-frr-k8s": lambda: chart(THEIRS, merged(WITH_OURS, {"frrk8s": {"enabled": True}})),
    "theirs-native-tls": lambda: chart(THEIRS, merged(merged(VALUES["native"], VALUES["tls"]), WITH_OURS)),
    "theirs-alone": lambda: chart(THEIRS, merged(VALUES["no-membership"], WITH_OURS)),
    **{"theirs-" + version: lambda v=version: chart(folder_or_skip("metallb-" + v) / "chart", WITH_OURS_BEFORE) for version in OLDER},
    "ours": lambda: chart(OURS, {}),
    "ours-more": lambda: chart(OURS, VALUES["ours"]),
    "layer2": lambda: kustomize("layer2"),
    "full": lambda: kustomize("full"),
}


@pytest.mark.parametrize("source", SOURCES)
def test_an_address_is_given_and_answered(lab, source):
    """And `steellb status` answers in every Pod, though MetalLB's charts have no folder for its control socket."""
    with Installation(lab, SOURCES[source]()) as installation:
        installation.announce(ADDRESS)
        pods = installation.pods()
        assert {pod["spec"]["nodeName"] for pod in pods if is_speaker(pod)} == set(NODES)
        for pod in pods:
            check_status(lab, pod)
            check_log(lab, pod, source)
        if source.startswith("theirs"):
            [controller] = (pod["metadata"]["name"] for pod in pods if not is_speaker(pod))
            assert "ends the hold of an IP" in lab.kubectl("logs", "-n", NAMESPACE, controller)
            assert {pod["spec"]["containers"][0]["resources"]["requests"]["cpu"] for pod in pods if is_speaker(pod)} == {"100m"}
        if source in ("ours", "full"):
            texts = ("open TCP connections survive", "new connections avoid dead nodes", "ping gets no answer")
            until(lambda: all(text in lab.kubectl("steellb", "explain", "web", "-v") for text in texts), PATIENCE, "the defaults", step=0.5)


def test_the_values_for_their_chart_leave_no_frr_k8s():
    """It would keep the BGP sessions, with routes that nothing updates."""
    assert not [made["metadata"]["name"] for made in SOURCES["theirs"]() if "frr-k8s" in made["metadata"]["name"]]


def test_speakers_are_replaced_at_once(lab):
    """MetalLB's chart gives a Pod no time to end, so that the next speaker finds the ports of its node in use."""
    with Installation(lab, SOURCES["theirs"]()) as installation:
        before = {pod["metadata"]["name"] for pod in installation.pods()}
        lab.kubectl("rollout", "restart", "-n", NAMESPACE, "daemonset/metallb-speaker")
        lab.kubectl("rollout", "status", "-n", NAMESPACE, "daemonset/metallb-speaker", f"--timeout={PATIENCE}s")
        speakers = [pod for pod in installation.pods() if is_speaker(pod)]
        assert len(speakers) == len(NODES) and not before & {pod["metadata"]["name"] for pod in speakers}
        for pod in speakers:
            check_log(lab, pod, "theirs")


def is_speaker(pod):
    return pod["spec"].get("hostNetwork", False)


def check_status(lab, pod):
    command = ("exec", "-n", NAMESPACE, pod["metadata"]["name"], "--", "/steellb", "status")
    if is_speaker(pod):
        assert re.search(rf"^node +{pod['spec']['nodeName']}\b", lab.kubectl(*command), re.MULTILINE)
    else:
        with pytest.raises(AssertionError, match="exit status 1\n(.*\n)*.*no speaker answers in this Pod"):
            lab.kubectl(*command)


def check_log(lab, pod, source):
    """The container has not restarted, and logs no missing permission or file, except with the roles of older releases."""
    if [c["restartCount"] for c in pod["status"]["containerStatuses"]] != [0]:
        pytest.fail("it was started again after\n" + lab.kubectl("logs", "-n", NAMESPACE, "--previous", pod["metadata"]["name"]))
    admin = lab.plane.admin
    log = admin.request("GET", admin.path("Pod", NAMESPACE, pod["metadata"]["name"], sub="log")).decode()
    assert source.endswith(OLDER) or not LACKING.search(log), log

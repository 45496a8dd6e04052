# SPDX-License-Identifier: Apache-2.0
"""Our controller and speaker with the CRDs and RBAC rules of releases of MetalLB, as their manifests have them.

Older releases do not have all of ServiceL2Status, ServiceBGPStatus and ConfigurationState, none grants a Lease, and up to 0.15.2
the controller may not read its own Pod, nor the ConfigMap with the addresses that it keeps.
"""
import json

import pytest

from lab.cluster import METALLB, NAMESPACE, ControlPlane
from lab.objects import endpoints, ips, l2_advertisement, node, pool, service
from lab.plane import PLANE, build_lab
from lab.programs import PATIENCE, Cannot
from lab.roles import STEELLB
from lab.speakers import Speakers

# What each of them does not have or does not grant.
RELEASES = {"0.13.12": {"ServiceL2Status", "ServiceBGPStatus", "ConfigurationState", "IPAddressPool/status"},
            "0.14.9": {"ServiceBGPStatus", "ConfigurationState", "IPAddressPool/status"},
            "0.15.2": {"ConfigurationState"},
            METALLB: set()}
# No release lets the controller read a ServiceL2Status. It says what that costs, instead of the warning that told() looks for.
COST_FOR_HOLDS = "a restart of the speakers ends the hold of an IP"


def install(plane, release):
    try:
        plane.install_release(release)
    except Cannot as reason:
        pytest.skip(str(reason))


def told(program):
    """The kinds that the program logs as unavailable."""
    lines = [json.loads(x) for x in program.log().splitlines() if "everything else works without it" in x]
    kinds = [line["kind"] for line in lines]
    assert len(kinds) == len(set(kinds)), f"said twice: {kinds}"
    assert all(line["remedy"] and line["error"] for line in lines)
    return set(kinds)


@pytest.mark.parametrize("release", RELEASES)
def test_works_with_the_types_and_rights_of(release, net):
    build_lab(net, ["oak"])
    with ControlPlane(net=net, ns="plane", address=PLANE) as plane:
        install(plane, release)
        plane.admin.create(node("oak"))
        for made in (pool("home", "198.18.0.10-198.18.0.19"), l2_advertisement(interfaces=["eth0"]), service("web"),
                     endpoints("web", ["oak"])):
            plane.admin.create(made)
        controller = STEELLB.controller(plane)
        assert ips(plane.admin.until(ips, "Service", "web", timeout=PATIENCE)) == ["198.18.0.10"]
        assert ("no permission to read our own Pod" in controller.log()) == (release != METALLB)
        with Speakers(net, plane, ["oak"]) as speakers:
            speaker = speakers.start("oak")
            speakers.until_owned("198.18.0.10", "oak")
            missing = RELEASES[release]
            speaker.until(lambda: told(speaker) == missing - {"IPAddressPool/status"}, "what the speaker does without")
            for_controller = missing - {"ServiceL2Status", "ServiceBGPStatus"} | ({"ConfigMap"} if release != METALLB else set())
            controller.until(lambda: told(controller) == for_controller, "what the controller does without")
            controller.until_log(COST_FOR_HOLDS)
            if "ServiceL2Status" not in missing:
                with plane.admin.watch("ServiceL2Status", NAMESPACE) as statuses:
                    statuses.until(lambda _, o: o.get("status", {}).get("node") == "oak")
            assert controller.log().count(COST_FOR_HOLDS) == 1


def test_works_without_the_right_to_write_events(net):
    build_lab(net, ["oak"])
    with ControlPlane(net=net, ns="plane", address=PLANE) as plane:
        install(plane, METALLB)
        for role in plane.admin.list("ClusterRole"):
            if role["metadata"]["name"].startswith("metallb-system:"):
                rules = [r for r in role["rules"] if "events" not in r["resources"]]
                assert len(rules) < len(role["rules"])
                plane.admin.patch("ClusterRole", role["metadata"]["name"], {"rules": rules}, api="rbac.authorization.k8s.io/v1")
        for made in (node("oak"), pool("home", "198.18.0.10-198.18.0.19"), l2_advertisement(interfaces=["eth0"]), service("web"),
                     endpoints("web", ["oak"])):
            plane.admin.create(made)
        controller = STEELLB.controller(plane)
        with Speakers(net, plane, ["oak"]) as speakers:
            speaker = speakers.start("oak")
            speakers.until_owned("198.18.0.10", "oak")
            controller.until(lambda: told(controller) == {"Event"}, "it says what it does without")
            speaker.until(lambda: told(speaker) == {"Event"}, "it says what it does without")


def test_takes_what_is_installed_later(net):
    """Our CRDs and RBAC rules are installed while the speaker runs: it starts to write statuses, and keeps announcing."""
    build_lab(net, ["oak"])
    with ControlPlane(net=net, ns="plane", address=PLANE) as plane:
        install(plane, "0.13.12")
        plane.admin.create(node("oak"))
        for made in (pool("home", "198.18.0.10-198.18.0.19"), l2_advertisement(interfaces=["eth0"]), endpoints("web", ["oak"])):
            plane.admin.create(made)
        plane.admin.set_status(plane.admin.create(service("web")), {"loadBalancer": {"ingress": [{"ip": "198.18.0.10"}]}})
        with Speakers(net, plane, ["oak"]) as speakers:
            speakers.start("oak")
            speakers.until_owned("198.18.0.10", "oak")
            plane.install()
            with plane.admin.watch("ServiceL2Status", NAMESPACE) as statuses:
                statuses.until(lambda _, o: o.get("status", {}).get("node") == "oak")
            plane.admin.until(lambda o: o.get("status", {}).get("result") == "Valid", "ConfigurationState", "speaker-oak", NAMESPACE,
                              timeout=PATIENCE)
            assert speakers.owners("198.18.0.10") == {"oak"}

# SPDX-License-Identifier: Apache-2.0
"""MetalLB 0.16.2 works with our CRDs and RBAC rules, so other tests can use it as a peer."""
import pytest

from lab import roles
from lab.cluster import NAMESPACE, ControlPlane
from lab.objects import deployment, endpoints, ips, l2_advertisement, node, pool, service
from lab.plane import MANAGEMENT, PLANE, Asker, build_lab
from lab.programs import PATIENCE

pytestmark = pytest.mark.full


def configure(plane):
    plane.admin.apply(pool("home", "198.18.0.10-198.18.0.19"))
    plane.admin.apply(l2_advertisement(interfaces=["eth0"]))


@pytest.mark.parametrize("types", ["ours", "theirs"])
def test_controller_assigns(types):
    with ControlPlane() as plane:
        plane.install(**({"crds": roles.crds()} if types == "theirs" else {}))
        plane.admin.create(deployment())
        configure(plane)
        roles.METALLB.controller(plane, secret=True)
        plane.admin.create(service("web"))
        got = plane.admin.until(ips, "Service", "web", timeout=PATIENCE)
        assert ips(got) == ["198.18.0.10"]
        assert got["metadata"]["annotations"]["metallb.io/ip-allocated-from-pool"] == "home"
        secret = plane.admin.get("Secret", "memberlist", NAMESPACE)
        assert list(secret["data"]) == ["secretkey"]
        plane.admin.patch("Service", "web", {"spec": {"type": "ClusterIP"}})
        plane.admin.until(lambda o: not ips(o), "Service", "web")


def test_speaker_answers(net):
    """On a node of its own, over ARP, for a Service whose address was written by hand."""
    build_lab(net)
    with ControlPlane(net=net, ns="plane", address=PLANE) as plane:
        plane.install()
        configure(plane)
        for name in ("oak", "elm"):
            plane.admin.create(node(name))
        made = plane.admin.create(service("web"))
        plane.admin.create(endpoints("web", ["elm"]))
        plane.admin.patch("Service", "web", {"spec": {"externalTrafficPolicy": "Local"}})
        plane.admin.set_status(made, {"loadBalancer": {"ingress": [{"ip": "198.18.0.10"}]}})
        for name in ("oak", "elm"):
            roles.METALLB.speaker(plane, net, name, MANAGEMENT[name], gossip=True)
        with Asker(net) as client:
            assert client.until_answered("198.18.0.10") == "elm"
        with plane.admin.watch("ServiceL2Status", NAMESPACE) as statuses:
            statuses.until(lambda _, o: o.get("status", {}).get("node") == "elm")

# SPDX-License-Identifier: Apache-2.0
"""Tests on a real API server."""
import itertools
import os

import pytest

from lab import cluster, netns, programs, tiers
from lab.controllers import Controllers
from lab.objects import deployment, node, pod
from lab.plane import LAB, PLANE, build_lab
from lab.speakers import Speakers


def pytest_itemcollected(item):
    tiers.default(item, pytest.mark.ci)


@pytest.fixture(scope="module", autouse=True)
def kubernetes():
    """The prebuilt version is the default here, because KUBERNETES=newest takes a quarter of an hour to compile."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("KUBERNETES", os.environ.get("KUBERNETES", "prebuilt"))
        for name in ("etcd", "kube-apiserver"):
            programs.kube_command(name)
        yield


@pytest.fixture
def streaming_lists():
    if programs.is_prebuilt():
        pytest.skip("the prebuilt etcd is too old for streaming lists; set KUBERNETES=newest")


@pytest.fixture(scope="module")
def shared_plane():
    """A control plane on loopback, with our CRDs and RBAC rules."""
    with cluster.ControlPlane() as p:
        p.install()
        yield p


@pytest.fixture
def plane(shared_plane):
    """The control plane shared by the tests of a file that do not stop it. Each test uses its own namespace."""
    yield shared_plane
    shared_plane.print_logs()


_serial = itertools.count(1)


@pytest.fixture
def namespace(plane):
    name = f"test-{next(_serial)}"
    plane.create_namespace(name)
    return name


# --- controllers only ---


@pytest.fixture(scope="module")
def lab_of_module():
    with cluster.ControlPlane() as plane:
        plane.install()
        plane.admin.create(deployment())
        for i in range(2):
            plane.create_pod(pod(f"controller-{i}", "oak", "controller", {"component": "controller"}), f"198.18.250.{i + 1}")
        yield Controllers(plane)


@pytest.fixture
def lab(lab_of_module):
    lab_of_module.reset()
    yield lab_of_module
    programs.finish(lab_of_module.controllers)
    for c in lab_of_module.controllers:
        if c.process:
            print(c.tail())
            assert "ERROR: " not in c.log() and "runtime error" not in c.log()


# --- speakers on the nodes of a lab ---


@pytest.fixture(scope="module")
def wires():
    reason = netns.missing()
    if reason:
        pytest.skip(reason)
    with netns.Net() as n:
        build_lab(n, LAB)
        yield n


@pytest.fixture(scope="module")
def shared_lab_plane(wires):
    with cluster.ControlPlane(net=wires, ns="plane", address=PLANE) as p:
        p.install()
        yield p


@pytest.fixture
def lab_plane(shared_lab_plane):
    """A control plane that contains only our CRDs and RBAC rules."""
    yield shared_lab_plane
    shared_lab_plane.print_logs()
    for kind in ("Service", "EndpointSlice", "Node", "Pod", "ServiceL2Status", "ConfigurationState", "IPAddressPool",
                 "L2Advertisement", "BGPAdvertisement", "BGPPeer", "BFDProfile", "Community", "Event"):
        shared_lab_plane.admin.remove_all(kind)


@pytest.fixture
def speakers(wires, lab_plane):
    with Speakers(wires, lab_plane, LAB) as s:
        yield s


# --- network only ---


@pytest.fixture
def net():
    reason = netns.missing()
    if reason:
        pytest.skip(reason)
    with netns.Net() as n:
        yield n


class Announcing:
    """A controller, and speakers on some nodes."""

    def __init__(self, plane, speakers):
        self.admin, self.speakers, self.controllers = plane.admin, speakers, Controllers(plane)

    def start(self, nodes, *configuration):
        for obj in (*map(node, nodes), *configuration):
            self.admin.apply(obj)
        self.controllers.start(pod_name="")
        for name in nodes:
            self.speakers.start(name)


@pytest.fixture
def announcing(lab_plane, speakers):
    made = Announcing(lab_plane, speakers)
    yield made
    for c in made.controllers.controllers:
        print(c.tail())
        c.stop()

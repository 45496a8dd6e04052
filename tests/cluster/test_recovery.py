# SPDX-License-Identifier: Apache-2.0
"""IPs survive a reinstallation, a deleted gossip Secret, and a restore or compaction of the datastore."""
import contextlib
import pathlib
import shutil
import time

import pytest

from lab.client import ApiError
from lab.cluster import NAMESPACE, ControlPlane
from lab.controllers import Controllers
from lab.netns import until
from lab.objects import endpoints, pool
from lab.plane import LAB, PLANE
from lab.programs import PATIENCE
from lab.speakers import Speakers, configure

pytestmark = pytest.mark.kine

POOL_CRD = "ipaddresspools.metallb.io"


def test_reinstallation(lab):
    """`kubectl delete -k` removes the CRDs while the controller still runs. The pools then return one by one."""
    pools = pool("one", "198.18.1.0/31"), pool("two", "198.18.2.0/31")
    first = lab.start()
    lab.pools(*pools)
    had = {}
    for name in "abcd":
        lab.create(name)
        had[name] = lab.until_some(name)
    for name in "ac":
        lab.delete(name)
    lab.admin.delete("CustomResourceDefinition", POOL_CRD)
    try:
        until(lambda: not lab.admin.find("CustomResourceDefinition", POOL_CRD), PATIENCE, "the CRD is gone")
        lab.stays("b", *had["b"], seconds=0.5)
        first.stop()
    finally:
        lab.plane.install()
    lab.start().until_log("waitingForPools")
    for p, name in zip(pools, "ac", strict=True):
        lab.pools(p)
        lab.create(name)
        lab.until_some(name)
    assert {name: lab.ips(name) for name in had} == had
    lab.drop_pool("two")
    lab.until_ips("d")


def test_deleted_gossip_secret_returns_with_its_key(lab):
    lab.start("--ml-secret-name=memberlist", "--deployment=controller", "--log-level=debug").until_log("watching the gossip Secret")
    rotated = lab.admin.patch("Secret", "memberlist", {"stringData": {"secretkey": "a rotated key"}}, NAMESPACE)
    lab.admin.delete("Secret", "memberlist", NAMESPACE)
    restored = until(lambda: lab.admin.find("Secret", "memberlist", NAMESPACE), PATIENCE, "the Secret is back")
    assert restored["data"] == rotated["data"]
    assert restored["metadata"]["ownerReferences"] == rotated["metadata"]["ownerReferences"]

    sealed = {"apiVersion": "bitnami.com/v1alpha1", "kind": "SealedSecret", "name": "memberlist", "uid": "1"}
    lab.admin.patch("Secret", "memberlist", {"metadata": {"ownerReferences": [sealed]}}, NAMESPACE)
    lab.admin.delete("Secret", "memberlist", NAMESPACE)
    time.sleep(3)
    assert lab.admin.find("Secret", "memberlist", NAMESPACE) is None, "its own operator restores it"


@contextlib.contextmanager
def paused(*programs):
    for program in programs:
        program.pause()
    yield
    for program in programs:
        program.resume()


def test_restore_and_compaction(wires):
    """Neither process is restarted, and the speaker stays Ready."""
    def add(name):
        lab.create(name)
        plane.admin.create(endpoints(name, ["oak"]))

    def until_served(name, ip):
        lab.until_ips(name, ip)
        speakers.until_owned(ip, "oak")

    def is_compacted(version):
        lab.annotate("old", "example.com/edit", plane.admin.get("Service", "old", "default")["metadata"]["resourceVersion"])
        try:
            plane.admin.list("Service", resourceVersion=version, resourceVersionMatch="Exact")
        except ApiError as e:
            return e.code == 410
        return False

    args = ["--etcd-compaction-interval=1s", "--watch-cache=false"]
    with ControlPlane(net=wires, ns="plane", address=PLANE, args=args) as plane, Speakers(wires, plane, LAB) as speakers:
        plane.install()
        lab, data, backup = Controllers(plane), pathlib.Path(plane.folder, "etcd"), pathlib.Path(plane.folder, "backup")
        configure(plane, ["oak"])
        controller, oak = lab.start(pod_name=""), speakers.start("oak")
        add("old")
        until_served("old", "198.18.0.10")
        plane.etcd.pause()
        shutil.copytree(data, backup)
        plane.etcd.resume()
        for i in range(400):
            lab.annotate("old", "example.com/edit", str(i))
        add("lost")
        until_served("lost", "198.18.0.11")
        plane.kill()
        shutil.rmtree(data)
        backup.rename(data)
        assert wires.run("oak", "curl", "-s", "http://127.0.0.1:17472/readyz") == "ok"
        with paused(controller, oak):  # a server that is starting refuses requests, which would add a long backoff
            plane.start()
        speakers.until_owned("198.18.0.11")
        add("new")
        until_served("new", "198.18.0.11")

        # The watches break, and cannot resume because their versions are compacted.
        with paused(controller, oak):
            plane.kill()
            plane.start()
            add("late")
            version = plane.admin.get("Service", "late", "default")["metadata"]["resourceVersion"]
            until(lambda: is_compacted(version), PATIENCE, "a compaction", step=0.3)
        until_served("late", "198.18.0.12")
        until_served("old", "198.18.0.10")

# SPDX-License-Identifier: Apache-2.0
"""No object that the API server accepts affects another Service. ODD_SEEDS="2 3" tries other objects, and ODD_SCALE=20 larger ones."""
import os
import random
import subprocess

import pytest
from lab.folder import binary
from lab.objects import endpoints, ips, l2_advertisement, node, pool
from lab.speakers import assign, configure, natural_owner
from odd_objects import OddObjects

pytestmark = pytest.mark.full

NODES = ("oak", "elm")


def addresses(admin):
    return {o["metadata"]["name"]: ips(o) for o in admin.list("Service", "default") if "loadBalancerClass" not in o["spec"]}


def check_served(announcing, name):
    ip, = announcing.controllers.until_some(name)
    announcing.speakers.until_owned(ip, natural_owner(ip, NODES))


def check_new_service(announcing, name):
    announcing.controllers.create(name)
    announcing.admin.create(endpoints(name, NODES))
    check_served(announcing, name)


def stop_all(announcing):
    for program in (announcing.controllers.controllers.pop(), *map(announcing.speakers.programs.pop, NODES)):
        assert program.stop() == 0
        assert "cannot decode" not in program.log()


@pytest.mark.parametrize("seed", os.environ.get("ODD_SEEDS", "1").split())
def test_a_bystander_is_unaffected(announcing, lab_plane, seed):
    admin, controllers, rng = announcing.admin, announcing.controllers, random.Random(int(seed))
    announcing.start(NODES, pool("home", "198.18.0.10-198.18.0.99"), l2_advertisement())
    check_new_service(announcing, "bystander")
    bystander = admin.until(lambda o: "conditions" not in o["status"], "Service", "bystander")  # its IP is no longer new

    odd = OddObjects(admin, rng, int(os.environ.get("ODD_SCALE", "1")))
    odd.odd_node_status(natural_owner(ips(bystander)[0], NODES))
    for kind in rng.sample(odd.KINDS, len(odd.KINDS)):
        getattr(odd, kind)(kind.replace("_", "-"))
    check_new_service(announcing, "before-restart")
    for name in ("bystander", "annotations", "invalid-utf8", "many-ports", "many-keys", "many-addresses", "odd-slices", "large-slices"):
        check_served(announcing, name)
    controllers.until_event("annotations", "InvalidObject", "holds a NUL character")
    before = {name: found for name, found in addresses(admin).items() if len(found) == 1}

    stop_all(announcing)
    controllers.start(pod_name="")
    for name in NODES:
        announcing.speakers.start(name)
    check_new_service(announcing, "after-restart")
    for name in ("bystander", "annotations", "large-field"):
        check_served(announcing, name)
    after = addresses(admin)
    taken = [ip for found in after.values() for ip in found]
    assert len(taken) == len(set(taken))
    assert {name: after[name] for name in before} == before
    assert admin.get("Service", "bystander", "default") == bystander

    status = subprocess.run(["ip", "netns", "exec", lab_plane.net._name("plane"), binary(), "status", "--kubeconfig",
                             lab_plane.kubeconfig("admin")], capture_output=True, text=True, check=False, timeout=120)
    assert status.returncode in (0, 1) and "home" in status.stdout, status.stderr
    assert len(status.stdout + status.stderr) < 30000
    stop_all(announcing)


def test_a_service_without_room_for_the_pool_annotation_gets_an_event(announcing):
    announcing.start((), pool("home", "198.18.0.10-198.18.0.99"))
    announcing.controllers.create("full", annotations={"a": "x" * (256 * 1024 - 1)})
    announcing.controllers.until_event("full", "InvalidObject", "The status cannot be updated")
    announcing.controllers.create("bystander")
    announcing.controllers.until_some("bystander")


def test_only_the_service_beyond_the_limit_does_not_avoid_dead_nodes(lab_plane, speakers):
    """The limit for ports times endpoints is 20,000."""
    configure(lab_plane, ["oak"])
    lab_plane.admin.create({**node("elm"), "status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}})
    services = (("fits", "198.18.0.10", 1000), ("exceeds", "198.18.0.11", 1001))
    for name, ip, count in services:
        ports = [{"name": f"p{i}", "port": i + 1} for i in range(count)]
        assign(lab_plane, name, ip, NODES * 10, ports=ports, allocateLoadBalancerNodePorts=False)
    speaker = speakers.start("oak", "--avoid-dead-nodes")
    for _, ip, _ in services:
        speakers.until_owned(ip, "oak")
    speaker.until_log("too many ports and endpoints", "default/exceeds")
    assert not any("too many ports" in line and "default/fits" in line for line in speaker.log().splitlines())

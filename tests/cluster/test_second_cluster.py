# SPDX-License-Identifier: Apache-2.0
"""Dual-stack Services are restored in a new cluster, while the real MetalLB of the old one announces their IPs on the same LAN."""
import time

import pytest

from lab import lan
from lab.cluster import NAMESPACE, ControlPlane
from lab.netns import until
from lab.objects import endpoints, ips, l2_advertisement, node_at, pool, service
from lab.plane import MANAGEMENT, PLANE, build_lab
from lab.programs import PATIENCE
from lab.roles import METALLB, STEELLB
from lab.speakers import events

pytestmark = pytest.mark.full

OLD, NEW = ("ash", "yew"), ("oak", "elm", "fir")
SERVICES = {f"web-{i}": [f"198.18.0.{50 + i}", f"2001:db8::{50 + i}"] for i in range(6)}
IPS = [ip for pair in SERVICES.values() for ip in pair]
RESTORES = 10
QUIET = 5  # seconds, which is longer than a hold needs to end


class Cluster:
    def __init__(self, net, plane, kind, nodes, key):
        self.net, self.plane, self.admin, self.kind, self.nodes, self.key = net, plane, plane.admin, kind, nodes, key
        plane.install()
        for obj in (*(node_at(name, MANAGEMENT[name]) for name in nodes), pool("home", "198.18.0.50-198.18.0.55", "2001:db8::50/125")):
            self.admin.apply(obj)
        self.controller = kind.controller(plane, *(["--health-probe-port=0"] if kind is STEELLB else []))
        self.speakers, self.all_speakers = {}, []
        for name in nodes:
            self.start(name)

    def start(self, name):
        self.speakers[name] = self.kind.speaker(self.plane, self.net, name, MANAGEMENT[name], gossip=True, key_folder=self.key)
        self.all_speakers.append(self.speakers[name])

    def restart(self, name):
        self.speakers[name].stop()
        self.admin.delete("Pod", "speaker-" + name, NAMESPACE, gracePeriodSeconds="0")
        self.start(name)

    def restore(self):
        for name, pair in SERVICES.items():
            self.admin.create(endpoints(name, self.nodes))
            self.admin.create(service(name, annotations={"metallb.io/loadBalancerIPs": ",".join(pair)},
                                      ipFamilyPolicy="RequireDualStack", ipFamilies=["IPv4", "IPv6"]))
        self.controller.until(lambda: all(ips(self.admin.get("Service", name, "default")) == pair for name, pair in SERVICES.items()),
                              "the Services have their IPs")

    def held(self):
        found = [e["message"] for name in SERVICES for e in events(self.plane, "addressInUse", name)]
        return {ip for ip in IPS if any(f"has {ip}, which is therefore" in message for message in found)}

    def has_announced(self):
        return any("serviceAnnounced" in speaker.log() for speaker in self.all_speakers)

    def serves_alone(self):
        return all(len(names) == 1 and names <= set(self.nodes) for names in lan.answering(self.net, IPS, OLD + NEW).values())


@pytest.fixture
def clusters(net, tmp_path):
    build_lab(net, OLD + NEW)
    for i, name in enumerate(OLD + NEW, 1):
        lan.address(net, name, "eth0", f"198.18.0.{10 + i}/24", f"2001:db8::2:{i}/64")
    (tmp_path / "secretkey").write_text("MDEyMzQ1Njc4OWFiY2RlZg")
    with ControlPlane(net=net, ns="plane", address=PLANE) as first, ControlPlane(net=net, ns="plane", address=PLANE) as second:
        old, new = Cluster(net, first, METALLB, OLD, tmp_path), Cluster(net, second, STEELLB, NEW, tmp_path)
        old.admin.apply(l2_advertisement())
        old.restore()
        until(old.serves_alone, 2 * PATIENCE, "MetalLB announces all IPs")
        yield old, new


def test_a_restore_takes_no_ip(clusters):
    old, new = clusters
    new.admin.apply(l2_advertisement())
    for turn in range(RESTORES):
        for kind in ("Service", "EndpointSlice", "Event"):
            new.admin.remove_all(kind)
        new.restore()
        new.restart(NEW[turn % len(NEW)])
        time.sleep(QUIET)
        assert not new.has_announced(), f"restore {turn + 1}"
        until(old.serves_alone, PATIENCE, "only MetalLB answers")
        assert turn > 0 or until(lambda: new.held() == set(IPS), PATIENCE, "an Event for each IP")
    old.admin.delete("L2Advertisement", "lan", NAMESPACE)
    until(new.serves_alone, PATIENCE, "the holds end")


def test_the_recipe_of_the_manual(clusters):
    """docs/layer2.md, "Move to a new cluster". Without an L2Advertisement, not even an outage of the old cluster moves an IP."""
    old, new = clusters
    new.restore()
    for name in OLD:
        old.speakers[name].pause()
    time.sleep(QUIET)
    for name in OLD:
        old.speakers[name].resume()
    until(old.serves_alone, 2 * PATIENCE, "MetalLB answers again")
    assert not new.has_announced()
    old.admin.delete("L2Advertisement", "lan", NAMESPACE)
    new.admin.apply(l2_advertisement())
    until(new.serves_alone, PATIENCE, "only the new cluster answers")

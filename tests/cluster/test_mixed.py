# SPDX-License-Identifier: Apache-2.0
"""Two real MetalLB speakers and two of ours on one LAN: all elect the same owner for every address, whatever happens to them.

The expected owner of an address is computed from its text and the names of the live nodes, and compared with the node that answers.
"""
import hashlib
import time

import pytest

from lab import lan
from lab.client import ApiError
from lab.cluster import DEPLOY, NAMESPACE, ControlPlane
from lab.netns import mac_bytes, until
from lab.objects import endpoints, l2_advertisement, node, pod, pool, service
from lab.plane import MANAGEMENT, PLANE, build_lab
from lab.prober import PROBE_S, Prober
from lab.programs import PATIENCE
from lab.roles import METALLB, STEELLB

pytestmark = pytest.mark.full

NODES = ("oak", "elm", "fir", "yew")
SECRET = "MDEyMzQ1Njc4OWFiY2RlZg"
ADDRESSES = [f"198.18.1.{i}" for i in range(1, 201)]
WATCHED = ADDRESSES[::20]  # by the prober, all the time
SETTLED = 60  # seconds for suspicion, confirmation and what a busy machine adds


def owner(address, live):
    """MetalLB's Layer 2 election, among nodes that are all eligible."""
    return min(live, key=lambda name: hashlib.sha256(f"{name}#{address}".encode()).digest())


class Cluster:
    def __init__(self, net, plane, folder):
        self.net, self.plane = net, plane
        self.key = folder / "key"
        self.key.mkdir()
        (self.key / "secretkey").write_text(SECRET)
        self.names = {mac_bytes(net.mac(n, "eth0")): n for n in NODES}
        self.speakers = {}
        self.ear = lan.Ear(net)
        self.mac = mac_bytes(net.mac("client", "eth0"))

    def fill(self):
        admin = self.plane.admin
        admin.apply(pool("home", "198.18.1.0/24"))
        admin.apply(l2_advertisement(interfaces=["eth0"]))
        for name in NODES:
            admin.create(node(name))
            self.plane.create_pod(pod("speaker-" + name, name), MANAGEMENT[name])
        for i, address in enumerate(ADDRESSES):
            made = admin.create(service(f"web-{i}"))
            admin.create(endpoints(f"web-{i}", NODES))
            admin.set_status(made, {"loadBalancer": {"ingress": [{"ip": address}]}})

    def start(self, name, kind):
        self.speakers[name] = kind.speaker(self.plane, self.net, name, MANAGEMENT[name], gossip=True,
                                           key_folder=self.key)

    def stop(self, name):
        self.speakers.pop(name).stop()

    def kill(self, name):
        self.speakers.pop(name).kill()

    def answering(self):
        """{address: set of nodes that answer one request}"""
        self.ear.frames()
        for address in ADDRESSES:
            self.ear.socket.send(lan.request(self.mac, address))
        time.sleep(0.3)  # collect all replies, not only the first
        found = {a: set() for a in ADDRESSES}
        for _, source, operation, of, _ in map(lan.arp_fields, self.ear.frames()):
            if operation == 2 and of in found:
                found[of].add(self.names[source])
        return found

    def until_agreed(self, what):
        """Every address is answered by the one owner that the election gives."""
        wanted = {a: {owner(a, self.speakers)} for a in ADDRESSES}
        try:
            until(lambda: self.answering() == wanted, SETTLED, what, step=0.2)
        except AssertionError:
            wrong = {a: (sorted(n), sorted(wanted[a])) for a, n in self.answering().items() if n != wanted[a]}
            raise AssertionError(f"{what}: {len(wrong)} of {len(ADDRESSES)}: (answers, should) {dict(list(wrong.items())[:5])}"
                                 + "".join("\n" + s.tail() for s in self.speakers.values())) from None


@pytest.fixture
def mixed(net, tmp_path):
    build_lab(net, NODES)
    with ControlPlane(net=net, ns="plane", address=PLANE) as plane:
        plane.install()
        c = Cluster(net, plane, tmp_path)
        c.fill()
        for name, kind in zip(NODES, (METALLB, METALLB, STEELLB, STEELLB), strict=True):
            c.start(name, kind)
        c.until_agreed("at the start")
        yield c


def test_kill_leave_rejoin(mixed):
    for name, kind in (("oak", METALLB), ("fir", STEELLB)):
        mixed.kill(name)
        mixed.until_agreed(f"{name} was killed")
        mixed.start(name, kind)
        mixed.until_agreed(f"{name} is back after it was killed")
    for name, kind in (("yew", STEELLB), ("elm", METALLB)):
        mixed.stop(name)
        mixed.until_agreed(f"{name} has left")
        mixed.start(name, kind)
        mixed.until_agreed(f"{name} is back after it had left")


def is_unknown(client, kind):
    try:
        client.list(kind, NAMESPACE)
        return False
    except ApiError as e:
        return e.code == 404


def test_joins_when_it_can_answer(mixed):
    """A speaker joins only after its initial sync; until then the others keep answering for its addresses."""
    crd = DEPLOY / "crds" / "metallb.io_communities.yaml"
    mixed.stop("fir")
    mixed.until_agreed("fir has left")
    before = {a: {owner(a, mixed.speakers)} for a in ADDRESSES}
    mixed.plane.admin.delete("CustomResourceDefinition", "communities.metallb.io")
    until(lambda: is_unknown(mixed.plane.admin, "Community"), PATIENCE, "the type is served no more")
    mixed.start("fir", STEELLB)
    mixed.speakers["fir"].until_log("watch failed", "Community")
    for _ in range(5):
        answering = mixed.answering()
        assert {a: n for a, n in answering.items() if n != before[a]} == {}
    mixed.plane.apply(crd)
    mixed.until_agreed("fir has read everything")


def replace_all(c, kind):
    """Replaces the two MetalLB speakers in turn. Returns the longest time that an address had no owner."""
    silences = []
    for name in ("oak", "elm"):
        with Prober(c.net, WATCHED) as prober:
            c.stop(name)
            c.start(name, kind)
            c.until_agreed(f"{name} was replaced")
        silences.append(prober.longest_silence())
    return max(silences)


def test_full_replacement(mixed):
    """A rollout from MetalLB to ours leaves no address unanswered for longer than MetalLB's own restart does."""
    theirs = replace_all(mixed, METALLB)
    ours = replace_all(mixed, STEELLB)
    print(f"longest silence: {ours * 1000:.0f} ms, {theirs * 1000:.0f} ms when MetalLB is restarted")
    assert ours <= max(theirs, 10 * PROBE_S)
    mixed.until_agreed("all four are ours")
    statuses = mixed.plane.admin.list("ServiceL2Status", NAMESPACE)
    wanted = {f"web-{i}": owner(a, NODES) for i, a in enumerate(ADDRESSES)}
    until(lambda: {s["status"].get("serviceName"): s["status"].get("node")
                   for s in mixed.plane.admin.list("ServiceL2Status", NAMESPACE) if s.get("status")} == wanted,
          PATIENCE, f"the statuses say so ({len(statuses)})")

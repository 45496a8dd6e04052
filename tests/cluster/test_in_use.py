# SPDX-License-Identifier: Apache-2.0
"""A pool contains the IP of another host. A controller and speakers run with the default settings, and with the roles of deploy/rbac."""
import json
import time

import pytest

from lab import lan
from lab.cluster import NAMESPACE
from lab.folder import ask, binary
from lab.netns import until
from lab.objects import endpoints, ips, l2_advertisement, node_at, pool, service
from lab.plane import LAB, MANAGEMENT
from lab.programs import PATIENCE
from lab.speakers import VIP, assign, events, natural_owner, until_event

VIP6 = "2001:db8::10"
HOST = "ash"  # no node, unless a test makes it one
NODES = ("oak", "elm")
FAMILIES = {"IPv4": VIP, "IPv6": VIP6}
QUIET = 2  # seconds in which a speaker that does not hold an IP would announce it


class Site:
    def __init__(self, net, announcing):
        self.net, self.admin, self.speakers, self.controllers = net, announcing.admin, announcing.speakers, announcing.controllers
        self.plane, self.mac = self.controllers.plane, net.mac(HOST, "eth0")
        for obj in (*(node_at(n, MANAGEMENT[n]) for n in NODES), pool("home", f"{VIP}-198.18.0.19", VIP6 + "/124"), l2_advertisement()):
            self.admin.apply(obj)

    def start(self, *nodes):
        for name in nodes:
            self.speakers.start(name, f"--control-socket={self.net.folder}/{name}.sock")

    def members(self, name):
        path = f"{self.net.folder}/{name}.sock"
        return ask(path).get("members", []) if self.speakers.programs[name].log().count("config reloaded") else []

    def give(self, ip, ns=HOST):
        lan.address(self.net, ns, "eth0", ip + ("/128" if ":" in ip else "/32"))

    def take(self, ip):
        self.net.run(HOST, "ip", "addr", "del", ip + ("/128" if ":" in ip else "/32"), "dev", "eth0")

    def create(self, *families):
        policy = "RequireDualStack" if len(families) > 1 else "SingleStack"
        self.admin.create(service("web", ipFamilies=list(families), ipFamilyPolicy=policy))
        self.admin.create(endpoints("web", NODES))
        self.controllers.until_ips("web", *(FAMILIES[family] for family in families))

    def new_ips(self):
        conditions = self.admin.get("Service", "web", "default")["status"].get("conditions", [])
        return [ip for c in conditions if c["type"] == "steellb.io/NewIPs" for ip in c["message"].split()]

    def answering(self, ip):
        """The namespaces that answer one ARP request or Neighbor Solicitation."""
        return lan.answering(self.net, [ip], LAB)[ip]

    def until_announced(self, ip):
        until(lambda: self.answering(ip) - {HOST}, PATIENCE, f"a node answers for {ip}")

    def until_held_by(self, name, ip):
        until(lambda: "therefore not announced" in self.speakers.programs[name].log(), PATIENCE, f"{name} holds {ip}")
        deadline = time.monotonic() + QUIET
        while time.monotonic() < deadline:
            assert self.answering(ip) == {HOST}

    def explain(self):
        return self.net.run("plane", binary(), "explain", "default/web", "--cluster", "-ojson", "--kubeconfig",
                            self.plane.kubeconfig("admin"), check=False)

    def status(self):
        said = self.net.run("plane", binary(), "status", "--cluster", "-ojson", "--kubeconfig", self.plane.kubeconfig("admin"), check=False)
        return json.loads(said)

    def listed_by_status(self):
        return [ip for node in self.status()["nodes"] for ip in node["layer2Addresses"]]


@pytest.fixture
def site(wires, announcing):
    for i, name in enumerate(LAB):
        lan.address(wires, name, "eth0", f"198.18.2.{i + 1}/15", f"2001:db8::2:{i + 1}/64")
    yield Site(wires, announcing)
    for name in LAB:
        wires.run(name, "ip", "addr", "flush", "dev", "eth0", "scope", "global")


def other_than(name):
    return next(n for n in NODES if n != name)


@pytest.mark.parametrize("family", FAMILIES)
def test_a_hold_survives_restarts_and_failovers(site, family):
    ip = FAMILIES[family]
    first = natural_owner(ip, NODES)
    site.give(ip)
    site.controllers.start(pod_name="")
    site.create(family)  # while no speaker runs
    assert site.new_ips() == [ip]
    site.start(first)
    site.until_held_by(first, ip)
    site.start(other_than(first))
    until(lambda: site.mac in site.explain(), PATIENCE, "explain names the host")
    summary = json.loads(site.explain())["summary"]
    assert site.mac in summary["cause"] and "another address" in summary["next"] and "steellb.io/in-use=warn" in summary["next"]

    site.controllers.controllers[-1].stop()
    site.controllers.start(pod_name="")
    site.admin.patch("Service", "web", {"metadata": {"annotations": None}}, "default")  # as `kubectl replace` does
    site.speakers.stop(first)
    site.until_held_by(other_than(first), ip)
    site.speakers.stop(other_than(first))
    site.start(first)
    site.until_held_by(first, ip)
    assert not events(site.plane, "nodeAssigned")

    site.take(ip)
    site.until_announced(ip)
    until(lambda: not site.new_ips(), PATIENCE, "the IP is no longer new")
    assert ips(site.admin.get("Service", "web", "default")) == [ip]


def test_warn_ends_a_hold(site):
    site.give(VIP)
    site.controllers.start(pod_name="")
    site.start("oak")
    site.create("IPv4")
    site.until_held_by("oak", VIP)
    site.admin.patch("IPAddressPool", "home", {"metadata": {"annotations": {"steellb.io/in-use": "warn"}}}, NAMESPACE)
    site.until_announced(VIP)


@pytest.mark.parametrize("has_controller", [True, False], ids=["condition removed", "condition outdated"])
def test_an_announced_ip_is_never_held(site, has_controller):
    first = natural_owner(VIP, NODES)
    controller = site.controllers.start(pod_name="")
    site.create("IPv4")
    if not has_controller:
        controller.stop()
    site.start(*NODES)
    site.speakers.until_owned(VIP, first)
    until(lambda: site.new_ips() == ([] if has_controller else [VIP]), PATIENCE, "the condition")
    site.give(VIP)
    site.speakers.programs.pop(first).kill()
    site.speakers.until_owned(VIP, other_than(first), HOST)
    site.speakers.programs.pop(other_than(first)).kill()
    # While a speaker is listed but cannot be reached, an owner check takes the host for its node.
    site.admin.delete("Pod", "speaker-" + other_than(first), NAMESPACE, gracePeriodSeconds="0")
    site.start(first)
    site.speakers.until_owned(VIP, first, HOST)
    assert not events(site.plane, "addressInUse")


def test_an_ip_from_another_controller_is_not_new(site):
    site.give(VIP)
    assign(site.plane)
    site.controllers.start(pod_name="")
    site.admin.until(lambda s: s["metadata"].get("annotations"), "Service", "web")
    assert not site.new_ips()
    site.start("oak")
    site.speakers.until_owned(VIP, "oak", HOST)
    assert not events(site.plane, "addressInUse")


def test_a_second_ip_is_held_without_the_first(site):
    first = natural_owner(VIP, NODES)
    site.give(VIP6)
    site.controllers.start(pod_name="")
    site.start(first)
    site.create("IPv4")
    site.speakers.until_owned(VIP, first)
    site.controllers.change("web", ipFamilyPolicy="RequireDualStack", ipFamilies=["IPv4", "IPv6"])
    site.until_held_by(first, VIP6)
    assert site.new_ips() == [VIP6]
    site.speakers.stop(first)
    site.start(other_than(first))
    site.speakers.until_owned(VIP, other_than(first))
    site.until_held_by(other_than(first), VIP6)
    site.take(VIP6)
    site.until_announced(VIP6)
    until(lambda: not site.new_ips(), PATIENCE, "no IP is new")


@pytest.mark.parametrize("taken, free", [(VIP, VIP6), (VIP6, VIP)])
def test_a_held_ip_does_not_keep_the_other_family_waiting(site, taken, free):
    first = natural_owner(VIP, NODES)
    site.give(taken)
    site.controllers.start(pod_name="")
    site.start(first)
    site.create("IPv4", "IPv6")
    site.until_announced(free)
    site.until_held_by(first, taken)
    until(lambda: site.new_ips() == [taken], PATIENCE, "only the held IP is new")
    until(lambda: site.listed_by_status() == [free], PATIENCE, "status lists only the free IP")
    site.take(taken)
    site.until_announced(taken)
    until(lambda: site.listed_by_status() == [VIP, VIP6], PATIENCE, "status lists both IPs")


def test_a_held_ip_does_not_count_as_moved(site):
    first = natural_owner(VIP, NODES)
    site.give(VIP6)
    site.controllers.start(pod_name="")
    site.start(*NODES)
    until(lambda: all(sum(m["alive"] for m in site.members(name)) == 2 for name in NODES), PATIENCE, "the speakers have met")
    site.create("IPv4", "IPv6")
    site.speakers.until_owned(VIP, first)
    site.until_held_by(first, VIP6)
    site.speakers.programs.pop(first).kill()
    site.speakers.until_owned(VIP, other_than(first))
    assert until(lambda: site.status()["lastFailover"], PATIENCE, "the report of the failover")["addressesMoved"] == 1


def test_a_changed_ip_is_new(site):
    taken = "198.18.0.12"
    site.give(taken)
    site.controllers.start(pod_name="")
    site.start("oak")
    site.create("IPv4")
    site.speakers.until_owned(VIP, "oak")
    for ip, new_ips in (("198.18.0.11", []), (taken, [taken])):
        site.controllers.change("web", loadBalancerIP=ip)
        site.controllers.until_ips("web", ip)
        until(lambda new_ips=new_ips: site.new_ips() == new_ips, PATIENCE, f"the new IPs are {new_ips}")
    site.until_held_by("oak", taken)
    site.speakers.stop("oak")
    site.start("oak")
    site.until_held_by("oak", taken)


@pytest.mark.parametrize("has_speaker", [True, False], ids=["speaker", "no speaker"])
def test_a_node_causes_no_hold(site, has_speaker):
    """In IPVS mode without strictARP, each node answers for all IPs."""
    site.admin.apply(node_at(HOST, MANAGEMENT[HOST]))
    site.admin.apply(l2_advertisement(nodeSelectors=[{"matchLabels": {"announces": "yes"}}]))
    site.admin.patch("Node", "oak", {"metadata": {"labels": {"announces": "yes"}}})
    site.give(VIP)
    site.controllers.start(pod_name="")
    site.start("oak", *([HOST] if has_speaker else []))
    if has_speaker:
        until(lambda: sum(m["alive"] for m in site.members("oak")) == 2, PATIENCE, "the speakers have met")
    site.create("IPv4")
    site.speakers.until_owned(VIP, "oak", HOST)
    if has_speaker:
        assert not events(site.plane, "addressInUse")
    else:
        until_event(site.plane, "addressInUse", f"({site.mac}) has {VIP}, which is new here")


def test_a_host_with_most_of_the_pool_is_no_proxy(site):
    """The pool consists of three prefixes. The host lacks only the highest address."""
    first = natural_owner(VIP, NODES)
    for last in range(10, 19):
        site.give(f"198.18.0.{last}")
    site.controllers.start(pod_name="")
    site.start(first)
    site.create("IPv4")
    site.until_held_by(first, VIP)

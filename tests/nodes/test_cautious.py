# SPDX-License-Identifier: Apache-2.0
"""The cautious values of docs/differences.md, installed by Helm on real kubelets."""
import contextlib
import pathlib
import re
import time

import pytest

from installation import clean
from lab import cgroups, web
from lab.client import ApiError
from lab.helm import OURS
from lab.kubelets import CLIENT
from lab.metallb_installed import until_rolled_out
from lab.netns import until
from lab.objects import NAMESPACE, ips, l2_advertisement, pool
from lab.pages import ROOT, blocks
from lab.prober import Prober
from lab.programs import PATIENCE

[CAUTIOUS] = [block.text for block in blocks(ROOT / "docs" / "differences.md") if block.section == "A cautious start"]
[CLEAN_UP] = [block.text for block in blocks(ROOT / "docs" / "install.md") if block.section == "What stays behind"]
# The client never connects to the IP of the Service `quiet`, so only a speaker has a reason to send packets to it.
WEB, QUIET = "192.0.2.240", "192.0.2.241"
TESTER = "203.0.113.253"  # the source of the test packets of connection forwarding
# tcpdump's filters for what SteelLB adds to the network. A gratuitous ARP frame has the IP as its source too, and is no probe.
EXTRA_TRAFFIC = {"probes": f"dst host {QUIET} and not src host {QUIET} and not src host {CLIENT} and not src host {TESTER}",
                 "heartbeats": "udp port 7947", "test packets": f"src host {TESTER}"}
DEFAULT_PROBE_INTERVAL_S = 30
GOSSIP_TIMEOUT_S = 5
CAP_NET_ADMIN = 12
READY_SOONER = "--set=speaker.readinessProbe.initialDelaySeconds=0,speaker.readinessProbe.periodSeconds=1"


def upgrade(lab, values):
    path = lab.folder / "values.yaml"
    path.write_text(values)
    lab.run("plane", "helm", "upgrade", "--install", "metallb", OURS, "--namespace", NAMESPACE, "--create-namespace", "--values", path,
            "--reset-values", "--set=image.repository=registry.example/steellb", READY_SOONER)
    until_rolled_out(lab, "metallb-")


@pytest.fixture(scope="module")
def traffic(lab):
    """Captures of each kind of extra traffic on the switch, which begin before the installation."""
    captures = {kind: lab.net.capture("lan", "br0", expression, snaplen=128) for kind, expression in EXTRA_TRAFFIC.items()}
    yield captures
    for capture in captures.values():
        capture.stop()


def kinds_seen(traffic):
    return {kind for kind, capture in traffic.items() if capture.bytes()}


@pytest.fixture(scope="module")
def cautious(lab, traffic):
    """With the Services `web` and `quiet`. The tests share it, and the one that changes the values comes last."""
    def is_accepted(obj):
        """kube-proxy may not know the Pod of the webhook yet."""
        with contextlib.suppress(ApiError):
            return admin.apply(obj)

    admin = lab.plane.admin
    for node in lab.names:  # Earlier tests have left tables there.
        lab.net.run(node, "sh", "-ec", CLEAN_UP)
    upgrade(lab, CAUTIOUS)
    for obj in pool("home", f"{WEB}-{QUIET}"), l2_advertisement():
        until(lambda obj=obj: is_accepted(obj), PATIENCE, f"the webhook accepts the {obj['kind']}")
    assert web.start(lab) == WEB
    admin.create(web.of_pods("quiet"))
    assert ips(admin.until(ips, "Service", "quiet", "default")) == [QUIET]
    yield lab
    lab.run("plane", "helm", "uninstall", "metallb", "--namespace", NAMESPACE)
    clean(lab)


def nodes_with_net_admin(lab):
    """The nodes on which a process of the speaker's container has the capability, or could gain it."""
    def bounding_set(pid):
        return int(re.search(r"^CapBnd:\s+(\w+)", pathlib.Path(f"/proc/{pid}/status").read_text(), re.MULTILINE)[1], 16)

    found = {}
    for pod in lab.plane.admin.list("Pod", NAMESPACE):
        if pod["spec"].get("hostNetwork"):
            container = pod["status"]["containerStatuses"][0]["containerID"].removeprefix("containerd://")
            found[pod["spec"]["nodeName"]] = [bounding_set(pid) for pid in cgroups.processes(lab.net.tag, container)]
    assert set(found) == set(lab.names) and all(found.values()), found
    return {node for node, sets in found.items() if any(bits >> CAP_NET_ADMIN & 1 for bits in sets)}


def nodes_with_tables(lab):
    return {node for node in lab.names if "steellb" in lab.net.run(node, "nft", "list", "tables")}


def owner(lab):
    """The node to which the client sends the traffic of `web`."""
    said = lab.net.run("client", "ip", "neighbour", "show", WEB)
    return next((name for name in lab.names if lab.net.mac(name, "eth0") in said), None)


def test_the_speakers_leave_the_nodes_and_the_network_alone(cautious, traffic):
    time.sleep(DEFAULT_PROBE_INTERVAL_S + 5)  # No condition shows that a probe will not come.
    assert (nodes_with_net_admin(cautious), nodes_with_tables(cautious), kinds_seen(traffic)) == (set(), set(), set())


def test_status_names_the_value_that_turned_forwarding_off(cautious):
    until(lambda: "speaker.netAdmin" in cautious.kubectl("steellb", "status"), PATIENCE, "the speakers have reported")


def test_the_ip_fails_over(cautious):
    lab = cautious
    until(lambda: web.ask(lab, WEB), PATIENCE, "an answer")
    dead = owner(lab)
    lab.net.run("lan", "ip", "link", "set", dead, "nomaster")
    try:
        until(lambda: web.ask(lab, WEB) and owner(lab) != dead, PATIENCE, "an answer through another node")
        assert nodes_with_tables(lab) == set()  # Dead-node avoidance has a table only while a node is dead.
    finally:
        lab.net.run("lan", "ip", "link", "set", dead, "master", "br0")
    until(lambda: web.ask(lab, WEB) and owner(lab) == dead, PATIENCE, "the IP has returned")


def test_a_change_to_the_defaults_and_back_keeps_every_ip(cautious, traffic):
    """The defaults also show that this file's checks can see the capability, the tables and the traffic."""
    def services():
        return {o["metadata"]["name"]: (ips(o), o["metadata"]["resourceVersion"]) for o in lab.plane.admin.list("Service", "default")}

    lab = cautious
    before = services()
    with Prober(lab.net, [WEB, QUIET]) as prober:
        upgrade(lab, "{}")
        assert nodes_with_net_admin(lab) == set(lab.names)
        until(lambda: nodes_with_tables(lab) == set(lab.names), PATIENCE, "the tables of connection forwarding", step=0.5)
        until(lambda: kinds_seen(traffic) == set(EXTRA_TRAFFIC), PATIENCE, "each kind of extra traffic", step=0.5)
        until(lambda: web.ask(lab, WEB), PATIENCE, "an answer with the defaults")
        upgrade(lab, CAUTIOUS)
        assert nodes_with_net_admin(lab) == set()
        until(lambda: web.ask(lab, WEB), PATIENCE, "an answer with the cautious values")
    assert services() == before
    assert prober.longest_silence() < GOSSIP_TIMEOUT_S, "an IP was dropped instead of handed over"

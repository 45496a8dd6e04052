# SPDX-License-Identifier: Apache-2.0
"""Pools that follow the IPv6 prefix of the LAN, with a real router advertisement daemon (radvd)."""
import os
import signal
import subprocess

import pytest

from lab import lan
from lab.cluster import NAMESPACE
from lab.controllers import Controllers
from lab.netns import ENV, until
from lab.objects import endpoints, ips, l2_advertisement, node, pool, service
from lab.programs import PATIENCE

NODES = ("oak", "elm")
FIRST, SECOND = "2001:db8:1::", "2001:db8:2::"


class Router:
    """radvd on the client's side of the LAN."""

    def __init__(self, net, folder):
        self.net, self.config = net, os.path.join(folder, "radvd.conf")
        self.daemon = None

    def tell(self, *prefixes):
        """Advertises the prefixes: the first is preferred for an hour, the others are deprecated."""
        told = "".join(f"prefix {p}/64 {{ AdvValidLifetime 7200; AdvPreferredLifetime {0 if i else 3600}; }};\n"
                       for i, p in enumerate(prefixes))
        with open(self.config, "w", encoding="ascii") as f:
            f.write(f"interface eth0 {{ AdvSendAdvert on; MinRtrAdvInterval 3; MaxRtrAdvInterval 4;\n{told}}};\n")
        if self.daemon is None:
            self.daemon = self.net.popen("client", "radvd", "--nodaemon", "--config", self.config, "--pidfile", self.config + ".pid",
                                         "--logmethod", "stderr", "--username", "root", env=ENV, stderr=subprocess.DEVNULL)
        else:
            self.daemon.send_signal(signal.SIGHUP)


@pytest.fixture
def router(wires, tmp_path):
    wires.run("client", "sh", "-c", "echo 1 >/proc/sys/net/ipv6/conf/all/forwarding")
    made = Router(wires, tmp_path)
    yield made
    made.daemon.terminate()
    made.daemon.wait(PATIENCE)
    wires.run("client", "sh", "-c", "echo 0 >/proc/sys/net/ipv6/conf/all/forwarding")
    for name in NODES:
        wires.run(name, "ip", "-6", "addr", "flush", "dev", "eth0", "scope", "global")


def answers(net, address):
    """The client asks by Neighbor Discovery."""
    net.run("client", "ip", "-6", "neigh", "flush", "dev", "eth0")
    net.run("client", "ping", "-6", "-c1", "-W1", address, check=False)
    return "lladdr" in net.run("client", "ip", "-6", "neigh", "show", address)


def test_the_prefix_changes(lab_plane, speakers, wires, router):
    admin = lab_plane.admin
    made = pool("home", "::f000:0-::f000:ff")
    made["metadata"]["annotations"] = {"steellb.io/prefix-from": "eth0"}
    for obj in (*map(node, NODES), made, l2_advertisement()):
        admin.apply(obj)
    lan.address(wires, "client", "eth0", FIRST + "1/64", SECOND + "1/64")
    router.tell(FIRST)
    controllers = Controllers(lab_plane)
    controllers.start(pod_name="")
    for name in NODES:
        speakers.start(name)
    for name, wanted in (("web", None), ("db", "::f000:10")):
        admin.create(endpoints(name, NODES))
        admin.create(service(name, annotations={"metallb.io/loadBalancerIPs": wanted} if wanted else None, ipFamilies=["IPv6"]))
    admin.until(lambda o: ips(o) == [FIRST + "f000:0"], "Service", "web")
    admin.until(lambda o: ips(o) == [FIRST + "f000:10"], "Service", "db")
    until(lambda: answers(wires, FIRST + "f000:0"), PATIENCE, "the address answers")

    router.tell(SECOND, FIRST)
    admin.until(lambda o: ips(o) == [SECOND + "f000:0"], "Service", "web")
    admin.until(lambda o: ips(o) == [SECOND + "f000:10"], "Service", "db")
    until(lambda: answers(wires, SECOND + "f000:0"), PATIENCE, "the new address answers")
    assert answers(wires, FIRST + "f000:0"), "the old address does no longer"
    events = [e["message"] for e in admin.list("Event", "default") if e["reason"] == "Renumbered"]
    assert f"The prefix has changed: {FIRST}f000:0 becomes {SECOND}f000:0" in events

    # An hour later, as far as the controller knows.
    admin.patch("IPAddressPool", "home", {"metadata": {"annotations": {
        "steellb.io/prefix": f"{SECOND}/64 {FIRST}/64@2026-01-01T00:00:00Z"}}}, NAMESPACE)
    until(lambda: not answers(wires, FIRST + "f000:0"), PATIENCE, "the old address ends")
    assert answers(wires, SECOND + "f000:0")
    for c in controllers.controllers:
        c.stop()

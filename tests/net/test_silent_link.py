# SPDX-License-Identifier: Apache-2.0
"""One of two nodes hears neither its peer nor its gateway. Either both have died, or the node receives nothing."""
import pathlib
import socket
import time

import pytest

from lab import netns
from lab.folder import NODES, PATIENCE, Folder, Process, endpoints, l2_advertisement, node, pool, service
from lab.lan import ETH_P_IPV6, Ear, address, arp_fields, build_lan
from lab.netns import mac_bytes, until
from lab.speakers import natural_owner

PAIR = NODES[:2]
VIP = {"IPv4": "198.18.0.10", "IPv6": "2001:db8::10"}
GATEWAY = {"IPv4": "198.18.0.254", "IPv6": "2001:db8::fe"}
FAMILY = {"IPv4": socket.AF_INET, "IPv6": socket.AF_INET6}
DROP = "table netdev deaf { chain in { type filter hook ingress device eth0 priority 0; policy drop; }; }"
DROP_AT_SWITCH = "table bridge deaf {{ chain out {{ type filter hook postrouting priority 0; oifname {} drop; }}; }}"

pytestmark = [pytest.mark.plain,
              pytest.mark.skipif(bool(netns.missing(tools=("ip", "nft"))), reason=str(netns.missing(tools=("ip", "nft"))))]


class Site:
    """The client is no neighbor of the nodes, and sends nothing. So the link is silent without the owner and the router."""

    def __init__(self, net, family, *, on_bridge=False, has_gateway=True):
        self.net, self.family = net, family
        build_lan(net, (*PAIR, "router"))
        address(net, "router", "eth0", GATEWAY["IPv4"] + "/15", GATEWAY["IPv6"] + "/64")
        self.link = "br0" if on_bridge else "eth0"
        at = {n: f"198.18.0.{101 + i}" for i, n in enumerate(PAIR)}
        for i, n in enumerate(PAIR):
            if on_bridge:
                net.bridge(n, "br0", "eth0")
            address(net, n, self.link, at[n] + "/15", f"2001:db8::10{i}/64")
            if has_gateway:
                net.run(n, "ip", "route", "add", "default", "via", GATEWAY[family])
        web, cluster_ip = service("web"), "203.0.113.1" if family == "IPv4" else "2001:db8:1::1"
        web["spec"].update(ipFamilies=[family], clusterIP=cluster_ip, clusterIPs=[cluster_ip])
        folder = Folder(net.folder + "/cluster")
        folder.put("cluster.yaml", pool("home", f"{VIP[family]}-{VIP[family]}"), l2_advertisement(), *map(node, PAIR), web,
                   endpoints("web", PAIR))
        pathlib.Path(net.folder, "secret").write_text("MDEyMzQ1Njc4OWFiY2RlZg", encoding="utf-8")
        self.processes = {n: Process(net, n, folder.path, "--peers", ",".join(at.values()), "--bind", at[n], "--probe-interval=0",
                                     "--secret-file", net.folder + "/secret", "--fast-detect=100msx3") for n in PAIR}
        for process in self.processes.values():
            process.ready().until_status(lambda s: sum(m["alive"] for m in s["members"]) == 2 and s["fastDetection"] == "on")
        self.owner = natural_owner(VIP[family], PAIR)
        [self.other] = set(PAIR) - {self.owner}
        until(lambda: self.has(self.owner) and not self.has(self.other), PATIENCE, "one owner")
        self.ear = Ear(net) if family == "IPv4" else Ear(net, protocol=ETH_P_IPV6)
        self.macs, self.heard = {mac_bytes(net.mac(n, self.link)): n for n in PAIR}, []

    def has(self, name, key="announcing"):
        return bool(self.processes[name].status().get(key))

    def claims(self):
        """The senders of all gratuitous ARP replies or Neighbor Advertisements so far. A round has one."""
        for f in self.ear.frames():
            is_claim = arp_fields(f)[2:] == (2, VIP["IPv4"], VIP["IPv4"]) if self.family == "IPv4" else f[54] == 136 and f[0] == 0x33
            if is_claim and f[6:12] in self.macs:
                self.heard.append(self.macs[f[6:12]])
        return self.heard

    def client_resolves(self):
        with netns.InNamespace(self.net._name("client")), socket.socket(FAMILY[self.family], socket.SOCK_DGRAM) as s:
            s.sendto(b"", (VIP[self.family], 9))
        return self.net.mac(self.other, self.link) in self.net.run("client", "ip", "neigh", "show", VIP[self.family])


@pytest.mark.parametrize(("family", "on_bridge"), [("IPv4", False), ("IPv6", False), ("IPv4", True)])
def test_the_gateway_dies_with_the_owner(family, on_bridge):
    with netns.Net() as net:
        site = Site(net, family, on_bridge=on_bridge)
        for name in ("router", site.owner):
            net.run("lan", "ip", "link", "set", name, "nomaster")
        until(lambda: site.other in site.claims(), PATIENCE, "a gratuitous frame of the survivor")
        until(site.client_resolves, PATIENCE, "a reply of the survivor")


@pytest.mark.parametrize("has_gateway", [True, False])
def test_a_node_that_drops_all_frames_leaves_the_ip(has_gateway):
    with netns.Net() as net:
        site = Site(net, "IPv4", has_gateway=has_gateway)
        net.run(site.other, "nft", DROP)
        until(lambda: site.has(site.other, "answeredElsewhere"), 3 * PATIENCE, "the answer of the owner")
        assert site.other not in site.claims()


def test_the_owner_undoes_the_only_claim_of_a_node_that_gets_no_frames():
    with netns.Net() as net:
        site = Site(net, "IPv4")
        net.run("lan", "nft", DROP_AT_SWITCH.format(site.other))
        until(lambda: site.other in site.claims(), 3 * PATIENCE, "the claim")
        time.sleep(2.5)  # for two more rounds, which must not come
        until(lambda: site.claims()[-1] == site.owner, PATIENCE, "the defense")
        assert site.claims().count(site.other) == 1

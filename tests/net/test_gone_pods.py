# SPDX-License-Identifier: Apache-2.0
"""A node stops claiming the connections to a Pod that has gone without closing them, and keeps those to a Pod that lives."""
import contextlib
import socket
import time

import pytest

from lab import lan, netns
from lab.folder import PATIENCE, endpoints, node
from lab.forwarding import Site, broken, readable
from lab.netns import InNamespace, until
from lab.spread import Spread, drop, entries, pass_again

NODES = ("oak", "elm", "fir")
EXCLUDED = {"node.kubernetes.io/exclude-from-external-load-balancers": ""}
READY, UNREADY = {"ready": True}, {"ready": False, "serving": False}
TERMINATING = {**UNREADY, "terminating": True}


class LocalSite(Site):
    """The Service has the traffic policy Local. Its only Pod is on oak at first."""

    def __init__(self, net):
        super().__init__(net, NODES[:2])
        [web] = self.api.list("services")["items"]
        self.api.put("services", {**web, "spec": {**web["spec"], "externalTrafficPolicy": "Local"}})
        self.place(("oak", self.pods["oak"], READY))

    def place(self, *pods):
        """Each Pod is its node, its two IPs and its conditions."""
        for k, family in enumerate(("IPv4", "IPv6")):
            made = endpoints("web", [])
            made["metadata"]["name"] += "-v6" * k
            self.api.put("endpointslices", {**made, "addressType": family, "endpoints": [
                {"nodeName": name, "addresses": [ips[k]], "conditions": conditions} for name, ips, conditions in pods]})

    def unplug_pod(self):
        self.net.run("oak", "ip", "link", "del", "veth0")

    def migrate(self, keeps_ip):
        """Moves oak's Pod with its sockets to elm, in place of the Pod there. Returns its IPs."""
        old, new = self.pods["oak"], self.pods["elm"]
        gateways = [self.net.run("pod-elm", "ip", family, "route", "show", "default").split()[2] for family in ("-4", "-6")]
        self.unplug_pod()
        self.net.run("pod-elm", "ip", "link", "set", "eth0", "netns", self.net._name("pod-oak"))
        self.net.run("pod-oak", "ip", "link", "set", "eth0", "up")
        lan.address(self.net, "pod-oak", "eth0", new[0] + "/30", new[1] + "/64", old[0] + "/32", old[1] + "/128")
        for k, ip in enumerate(("ip", "ip6")):
            self.net.run("pod-oak", "ip", "route", "add", "default", "via", gateways[k])
            if keeps_ip:
                self.net.run("elm", "ip", "route", "replace", old[k], "dev", "veth0")
                self.net.run("oak", "ip", "route", "replace", old[k], "via", self.at["elm"][k])
                self.net.run("elm", "nft", "delete", "table", ip, "kube-proxy")
            else:
                self.net.run("pod-oak", "nft", f"table {ip} vm {{ chain c {{ type nat hook prerouting priority dstnat; "
                                               f"tcp dport 8080 dnat to {old[k]}; }}; }}")
        if keeps_ip:
            self.pods["elm"] = old
            self.add_proxy("elm")
        return self.pods["elm"]


@pytest.fixture
def site(net):
    if reason := netns.missing(("ip", "nft")):
        pytest.skip(reason)
    with LocalSite(net) as made:
        made.start()
        made.until_active()
        yield made


def all_are_reset(connections):
    """The clients send nothing by themselves."""
    for client, _ in connections:
        assert readable([client], 3 * PATIENCE), "it hangs"
        with pytest.raises(ConnectionResetError):
            client.recv(1)


@pytest.mark.parametrize("how", ["new IP", "same IP", "old Pod stays listed", "during a restart"])
def test_connections_survive_the_migration_of_a_vm(site, how):
    connections = site.open_through("oak", 3)
    old = site.pods["oak"]
    if how == "during a restart":
        site.kill("oak")
    new = site.migrate(keeps_ip=how == "same IP")
    site.steer("elm")
    site.place(("elm", new, READY), *([("oak", old, UNREADY)] if "listed" in how else []))
    if how == "during a restart":
        site.start("oak")
    if how == "same IP":  # elm announces the IP a moment later; one packet through oak would end a connection
        until(lambda: entries(site, "oak") == 0, PATIENCE, "the release")
    assert broken(connections) == 0


def test_a_pod_that_vanishes_long_after_the_move(site):
    connections = site.open_through("oak", 3)
    site.steer("elm")
    site.place(("elm", site.pods["elm"], READY))
    assert broken(connections) == 0
    time.sleep(5)  # both sweeps of the move
    site.unplug_pod()
    all_are_reset(connections)


def test_keepalives_do_not_make_a_vanished_pod_seem_alive(site):
    """They renew the entries, and here one of them comes every 0.25 s."""
    connections = site.open_through("oak", 4)
    for client, server in connections:
        client.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for option, value in (socket.TCP_KEEPCNT, 100), (socket.TCP_KEEPINTVL, 1), (socket.TCP_KEEPIDLE, 1):
            client.setsockopt(socket.IPPROTO_TCP, option, value)
        assert broken([(client, server)]) == 0
        time.sleep(0.25)
    site.unplug_pod()
    site.steer("elm")
    site.place(("elm", site.pods["elm"], READY))
    until(lambda: entries(site, "oak") == 0, 15, "the release")
    all_are_reset(connections)


def fill_accept_queue(site):
    site.listeners[0].listen(0)
    with InNamespace(site.net._name("oak")), contextlib.suppress(TimeoutError):
        while True:
            site.stack.enter_context(socket.create_connection((site.pods["oak"][0], 8080), 0.3))


@pytest.mark.parametrize("how", ["terminating", "overloaded", "behind a firewall", "open only to its clients"])
def test_a_pod_that_lives_keeps_its_connections(site, how):
    connections = site.open_through("oak", 3)
    if how == "overloaded":
        fill_accept_queue(site)
    else:
        drop(site, "pod-oak", {"terminating": "tcp flags syn", "behind a firewall": "tcp dport != 8080"}.get(how) or
             f"ip saddr {lan.CLIENT4} accept; ip6 saddr {lan.CLIENT6} accept; meta l4proto tcp")
    site.steer("elm")
    site.place(("elm", site.pods["elm"], READY), *([("oak", site.pods["oak"], TERMINATING)] if how == "terminating" else []))
    for _ in range(2):
        time.sleep(4)
        assert broken(connections) == 0


@pytest.fixture
def spread(net):
    if reason := netns.missing(("ip", "nft")):
        pytest.skip(reason)
    with Spread(net, NODES, ["fir"]) as made:
        yield made


def move_and_replace_pod(site, excluded):
    """Returns connections that have entered through oak, and whose Pod on fir has left the Service."""
    site.api.put("nodes", *(node(name, labels=EXCLUDED) for name in excluded))
    site.start()
    site.until_active()
    connections = site.open_through("oak", 2)
    site.steer("elm")
    assert broken(connections) == 0
    site.pod_nodes = ["elm"]
    site.put_endpoints()
    site.add_proxy("elm")
    return connections


def test_a_pod_on_another_node_is_gone_only_while_that_node_lives(spread):
    site, connections = spread, move_and_replace_pod(spread, ["oak"])
    drop(site, "fir", "", "prerouting")
    until(lambda: not all(m["alive"] for m in site.whole_status("oak")["members"]), 2 * PATIENCE, "the loss of fir", step=0.2)
    time.sleep(10)
    assert entries(site, "oak") == len(connections)
    pass_again(site, "fir")
    assert broken(connections) == 0
    site.net.run("fir", "ip", "link", "del", "veth0")
    all_are_reset(connections)


def test_the_announcing_node_keeps_the_connections_to_a_pod_that_a_policy_hides(spread):
    connections = move_and_replace_pod(spread, ["elm", "fir"])
    drop(spread, "pod-fir", "tcp flags syn")
    time.sleep(14)
    assert broken(connections) == 0


def test_a_pod_that_a_policy_hides_keeps_its_forwarded_connections(spread):
    drop(spread, "fir", "ct state established accept; tcp dport != 8080", "forward")
    connections = move_and_replace_pod(spread, ["oak"])
    drop(spread, "fir", "ct state new", "forward")
    time.sleep(14)
    assert broken(connections) == 0

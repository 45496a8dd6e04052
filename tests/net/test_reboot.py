# SPDX-License-Identifier: Apache-2.0
"""A node shuts down and boots without `steellb drain`. bench/clients.py measures the same on real kubelets."""
import signal
import socket
import time

import pytest

from lab import netns
from lab.folder import NODES, PATIENCE, node
from lab.forwarding import VIPS, Counter, broken, readable, verified
from lab.netns import until
from lab.speakers import natural_owner
from lab.spread import Spread, busy, drop, entries


@pytest.fixture
def idle(net):
    if reason := netns.missing(("ip", "nft")):
        pytest.skip(reason)
    with Spread(net, NODES, ["elm", "fir"]) as made:
        yield made


@pytest.fixture
def site(idle):
    idle.start()
    idle.until_active()
    return idle


@pytest.mark.parametrize("case", ["plain", "no API server", "cordoned, and its Pod is deleted", "two signals", "Pods left the Service"])
def test_a_shutdown_breaks_no_connection(site, case):
    if "cordoned" in case:
        site.api.put("nodes", {**node("oak"), "spec": {"unschedulable": True}})
    active, quiet = site.open_through("oak", 20), site.open_through("oak", 10)
    if "left" in case:
        site.pod_nodes = ["oak"]
        site.put_endpoints()
        time.sleep(0.5)
    if "API" in case:
        drop(site, "oak", "tcp sport 8001")
    with busy(active):
        if "signals" in case:
            site.processes["oak"].send_signal(signal.SIGINT)
        site.stop("oak", deletes_pod="deleted" in case)
        site.steer("elm")
        site.cut("oak")
    assert broken(active + quiet) == 0


def test_a_speaker_whose_pod_was_deleted_by_force_keeps_its_connections(site, monkeypatch):
    """The token of a Pod ends with the Pod."""
    connections = site.open_through("oak")
    monkeypatch.setattr(site.api.RequestHandlerClass, "do_GET", lambda request: request.refuse(401, "Unauthorized"))
    site.stop("oak")
    assert [entries(site, name) for name in ("oak", "elm", "fir")] == [len(connections), 0, 0]


def test_half_closed_connections_survive(site):
    connections = site.open_through("oak", 2)
    pairs = connections[::2] + [c[::-1] for c in connections[1::2]]
    for closer, sender in pairs:
        closer.shutdown(socket.SHUT_WR)
        assert sender.recv(1) == b""
    site.stop("oak")
    site.steer("elm")
    site.cut("oak")
    for closer, sender in pairs:
        sender.sendall(bytes(50000))
        sender.close()
        assert closer.makefile("rb").read() == bytes(50000)


def test_connections_that_enter_during_the_shutdown_are_handed_off_too(site):
    connections = site.open_through("oak", 2)
    site.processes["oak"].terminate()
    for _ in range(10):
        connections.append(site.connect(VIPS[0]))
        time.sleep(0.03)
    assert site.processes["oak"].wait(PATIENCE) == 0
    site.steer("elm")
    site.cut("oak")
    assert broken(connections) == 0


def test_no_packet_of_a_handed_off_connection_goes_to_the_old_node(site):
    """After the power-off, it would be lost until the others have noticed that."""
    learned, unknown = site.open_through("oak"), site.open_through("oak")
    site.steer("elm")
    assert broken(learned) == 0
    site.stop("oak")
    until(lambda: " . 80 . " not in site.net.run("elm", "nft", "list", "ruleset"), PATIENCE, "elm has forgotten the flows")
    at_oak = Counter(site.net, ["oak"], "tcp dport 80")
    assert (broken(unknown + learned), at_oak()) == (0, 0)


@pytest.mark.timed
def test_a_stalled_peer_does_not_hold_up_the_others(site):
    site.open_through("oak", 600)  # more than four windows of offers
    site.processes["fir"].send_signal(signal.SIGSTOP)
    site.stop("oak")
    assert (entries(site, "elm"), entries(site, "fir")) == (600, 0) and entries(site, "oak") >= 600


def test_clients_of_a_local_pod_are_served_until_the_power_off_and_then_reset(idle):
    site = idle
    site.pod_nodes = ["oak"]
    site.add_proxy("oak")
    site.start()
    site.until_active()
    connections = site.open_through("oak")
    site.stop("oak")
    site.steer("elm")
    for _ in range(5):
        assert broken(connections) == 0
        time.sleep(0.2)
    site.cut("oak")
    for client, _ in connections:
        assert readable([client], PATIENCE)
        with pytest.raises(ConnectionResetError):
            client.recv(1)


@pytest.mark.parametrize("obstacle", ["the Pod is on the node", "no key"])
def test_silent_clients_get_a_reset_if_their_connections_remain(idle, obstacle):
    site = idle
    if "Pod" in obstacle:
        site.pod_nodes = ["oak"]
        site.add_proxy("oak")
    site.start(has_key=obstacle != "no key")
    site.until_active()
    connections = site.open_through("oak", 20)
    site.stop("oak")
    site.steer("elm")
    site.cut("oak")
    for client, _ in connections:
        assert readable([client], PATIENCE)
        with pytest.raises(ConnectionResetError):
            client.recv(1)


@pytest.mark.parametrize("missing", ["all rules", "IPv6", "the contents of its iptables chains", "the rules in iptables-legacy"])
def test_a_booting_node_waits_for_the_rules_of_kube_proxy(idle, missing):
    site, name = idle, natural_owner(VIPS[0], NODES)
    others = [n for n in NODES if n != name]
    site.net.run(name, "nft", "delete table ip6 kube-proxy" if missing == "IPv6" else "flush ruleset")
    legacy = ("iptables-legacy", "ip6tables-legacy") * ("legacy" in missing)
    for program in legacy:
        site.net.run(name, program, "-N", "KUBE-EXTERNAL-SERVICES")
    for ip in ("ip", "ip6") * ("chains" in missing):
        site.net.run(name, "nft", f"table {ip} filter {{ chain KUBE-EXTERNAL-SERVICES {{ }}; }}; "
                                  f"table {ip} nat {{ chain KUBE-SERVICES {{ }}; chain OTHER {{ counter; }}; }}")
    site.start(*others)
    site.until_status(others[0], lambda s: verified(s) == 2)
    until(lambda: any(site.whole_status(n)["announcing"] for n in others), PATIENCE, "another node has the IPs")
    site.start(name)
    until(lambda: any(m.get("waitsForProxy") for m in site.whole_status(others[0])["members"]), PATIENCE, "the status shows the wait")
    assert not site.whole_status(name)["announcing"]
    for program in legacy:
        site.net.run(name, program, "-A", "FORWARD", "-m", "comment", "--comment", "kubernetes forwarding conntrack rule", "-j", "ACCEPT")
    if "chains" in missing:
        site.net.run(name, "nft", "add rule ip nat KUBE-SERVICES counter; add rule ip6 nat KUBE-SERVICES counter")
    elif not legacy:
        site.add_proxy(name)
    until(lambda: site.whole_status(name)["announcing"], PATIENCE, "the IPs return")
    assert verified(site.status(name)) == 4


def test_packets_that_arrive_before_the_rules_leave_no_trace(idle):
    """A router can still have a route to the booting node. Its firewall already uses conntrack."""
    def write_rules():
        until(lambda: site.net.run("oak", "cat", "/proc/net/nf_conntrack").count("dport=80 ") == len(connections), PATIENCE, "the entries")
        site.add_proxy("oak")
    site = idle
    site.net.run("oak", "nft", "flush ruleset")
    drop(site, "oak", "ct state invalid")
    site.net.run("oak", "ip", "-batch", "-", stdin="".join(f"neigh add {ip} lladdr 02:00:00:00:00:99 dev eth0\n" for ip in VIPS))
    site.net.run("oak", "nft", "table inet quiet { chain c { type filter hook output priority 0; "
                               "icmp type redirect drop; icmpv6 type nd-redirect drop; }; }")
    site.start()
    site.until_members("oak")
    connections = site.open_through("elm")
    site.steer("oak")
    assert broken(connections, meanwhile=write_rules) == 0

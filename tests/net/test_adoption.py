# SPDX-License-Identifier: Apache-2.0
"""The node of a Pod adopts the TCP connections whose entry node has died, or only seems dead."""
import os
import re
import signal
import socket
import sys
import time

import pytest

from lab import netns, without_unix_sockets
from lab.folder import NODES, PATIENCE, binary
from lab.forwarding import VIPS, Counter, abandon, broken, readable
from lab.netns import until
from lab.programs import rules_process
from lab.spread import Spread, block_gossip, busy, die, drop, entries, flush_conntrack, pass_again, protected, until_counts


@pytest.fixture
def idle(net):
    if reason := netns.missing(("ip", "nft")):
        pytest.skip(reason)
    with Spread(net, NODES, ["fir"]) as made:
        yield made


@pytest.fixture
def site(idle):
    idle.start()
    idle.until_active()
    return idle


@pytest.mark.quick("Connections survive a power loss")
def test_connections_survive_two_deaths(site):
    active, quiet = protected(site, 100), site.open_through("oak", 3)
    half_closed = site.open_through("oak", 1)
    for client, _ in half_closed:
        client.shutdown(socket.SHUT_WR)
    until_counts(site, protected=208)
    text = site.net.run("oak", binary(), "status", "--control-socket", site.socket_path("oak"))
    assert "would survive this node's death: 208; others: 0\n" in text
    with busy(active):
        die(site)
        until_counts(site, "fir", adopted=208)
    for client, server in half_closed:
        server.sendall(b"!")
        assert client.recv(1) == b"!"
    assert broken(quiet) == 0
    later = site.open_through("elm")
    until_counts(site, "elm", protected=len(later))
    site.mend("oak")
    site.until_active()
    site.cut("elm")
    site.steer("oak")
    assert broken(active + quiet + later, 20000) == 0


def test_connections_that_have_just_closed_do_not_prevent_the_adoption(site):
    closed, connections = protected(site, 100), site.open_through("oak", 1)
    until_counts(site, protected=len(closed + connections))
    for client, server in closed:
        client.close()
        server.close()
    die(site)
    assert broken(connections) == 0


def test_shadows_return_after_each_restart(site):
    connections = protected(site)
    for name in "fir", "oak", "fir":
        site.kill(name)
        site.start(name)
        site.until_active()
        until_counts(site, "fir", shadows=len(connections))
        until_counts(site, protected=len(connections))
    die(site)
    assert broken(connections) == 0


@pytest.mark.parametrize("restarted", ["oak", "fir"])
def test_an_unlisted_pod_stays_protected_after_a_restart(site, restarted):
    connections = protected(site)
    site.pod_nodes = ["elm"]
    site.put_endpoints()
    site.stop(restarted, deletes_pod=True)
    site.start(restarted)
    until_counts(site, "fir", shadows=len(connections))
    site.until_active()
    until_counts(site, protected=len(connections))
    die(site)
    assert broken(connections) == 0


def test_a_speaker_without_unix_sockets_protects(idle):
    site = idle
    site.start("oak", "elm")
    site.start("fir", prefix=[sys.executable, without_unix_sockets.__file__], flags=["--control-socket="])
    site.until_active("oak", "elm")
    connections = protected(site)
    die(site)
    assert broken(connections) == 0


def test_a_node_that_loses_its_entries_long_before_its_power(site):
    """Linux deletes masqueraded entries with their tunnel interface. The kernel still answers, so the node is not dead."""
    connections = protected(site)
    flush_conntrack(site, "oak")
    site.stop("oak")
    until(lambda: not next(m for m in site.whole_status("elm")["members"] if m["node"] == "oak")["alive"], 3 * PATIENCE, step=0.02)
    site.steer("elm")
    assert broken(connections) == 0


def test_a_node_without_its_proxy_causes_no_reset_on_another_one(site):
    """After k3s-killall.sh, oak routes the clients' packets. Its neighbor cache can still have an earlier owner of the IP."""
    connections = protected(site)
    for vip, via in zip(VIPS, site.at["elm"], strict=True):
        site.net.run("oak", "ip", "route", "add", vip, "via", via)
    site.net.run("oak", "nft", "flush table ip kube-proxy; flush table ip6 kube-proxy")
    flush_conntrack(site, "oak")
    drop(site, "client", "icmp type redirect drop; icmpv6 type nd-redirect")
    routed = Counter(site.net, ["elm"], "tcp dport 80 ip ttl 11")

    def die_later():
        until(lambda: routed() >= len(connections), PATIENCE, "oak routes the packets and their retransmissions")
        die(site)
    assert broken(connections, meanwhile=die_later) == 0


def test_flows_that_were_learned_at_the_dead_node_are_searched_again(site):
    connections = protected(site)
    site.steer("elm")
    assert broken(connections) == 0
    site.cut("oak")
    until_counts(site, "fir", adopted=len(connections))
    time.sleep(1)
    dead = Counter(site.net, ["fir"], "tcp dport 80")
    for client, _ in connections:
        client.sendall(b"?")
    until(lambda: dead() >= len(connections), 2, "the packets reach fir")


@pytest.mark.parametrize("through, is_liberal", [("oak", False), ("oak", True), ("elm", False)])
def test_a_node_that_only_seems_dead(site, through, is_liberal):
    """Behind a liberal entry node, the adopted entries see no ACKs."""
    site.net.run("fir", "sysctl", "-qw", "net.netfilter.nf_conntrack_tcp_timeout_unacknowledged=8")
    site.net.run("oak", "sysctl", "-qw", f"net.netfilter.nf_conntrack_tcp_be_liberal={int(is_liberal)}")
    connections = protected(site)
    site.steer(through)
    assert broken(connections) == 0
    block_gossip(site, "oak")
    until_counts(site, "fir", adopted=len(connections))
    time.sleep(4)
    for _ in range(3):
        for client, server in connections:
            server.sendall(b"!")
            assert client.recv(1) == b"!"
    time.sleep(11 * is_liberal)
    assert broken(connections) == 0
    assert entries(site, "fir") == len(connections)
    pass_again(site, "oak")
    until(lambda: entries(site, "fir") == 0, 2 * PATIENCE, "fir gives the connections back")
    assert broken(connections, 20000) == 0


def test_a_connection_that_closes_during_the_adoption_does_not_hide_the_next_one(site):
    """Behind a liberal entry node, the client's FIN takes the bypass. The adopted entry therefore sees only one FIN."""
    site.net.run("oak", "sysctl", "-qw", "net.netfilter.nf_conntrack_tcp_be_liberal=1")
    site.net.run("fir", "sysctl", "-qw", "net.netfilter.nf_conntrack_tcp_timeout_close_wait=3600",  # as kube-proxy sets it
                 "net.netfilter.nf_conntrack_tcp_timeout_unacknowledged=16")  # for quick renewals
    site.steer("oak")
    client, server = site.connect(VIPS[0], port=5001)
    until_counts(site, protected=1)
    block_gossip(site, "oak")
    until_counts(site, "fir", adopted=1)
    time.sleep(2)
    for _ in range(2):  # the second connection gets another source port
        server.close()
        assert client.recv(1) == b""
        client.close()
        time.sleep(0.3)
        client, server = site.connect(VIPS[0], port=5001)
    until(lambda: "CLOSE_WAIT" not in site.net.run("fir", "cat", "/proc/net/nf_conntrack"), PATIENCE, "fir deletes its entry")
    pass_again(site, "oak")
    site.until_active()
    site.steer("fir")
    assert broken([(client, server)]) == 0


def test_an_unanswered_syn_does_not_hide_a_later_connection(site):
    """The node oak has served a connection with these ports, so it drops their packets if they are invalid for its conntrack."""
    site.steer("oak")
    first = site.connect(VIPS[0], port=5001)
    site.steer("elm")
    assert broken([first]) == 0
    abandon(first)
    flush_conntrack(site, "oak")
    site.steer("oak")
    drop(site, "fir", "tcp dport 8080", "prerouting")
    with pytest.raises(TimeoutError):
        site.connect(VIPS[0], timeout=0.5, port=5001)
    pass_again(site, "fir")
    site.steer("fir")
    second = site.connect(VIPS[0], port=5001)
    site.steer("elm")
    second[0].sendall(b"?")
    assert readable([second[1]], PATIENCE) and second[1].recv(1) == b"?"


def test_a_dying_node_that_denies_its_connections_causes_no_reset(site):
    """Linux deletes masqueraded entries with their address, while the node still answers searches. Here the adoption is slow, too."""
    connections = protected(site)
    rules = rules_process(site.processes["fir"].pid)
    os.kill(rules, signal.SIGSTOP)
    site.stack.callback(os.kill, rules, signal.SIGCONT)
    block_gossip(site, "oak")
    flush_conntrack(site, "oak")
    until(lambda: not next(m for m in site.whole_status("elm")["members"] if m["node"] == "oak")["alive"], PATIENCE, step=0.02)
    site.steer("elm")

    def resume():
        time.sleep(3.5)
        os.kill(rules, signal.SIGCONT)
    assert broken(connections, meanwhile=resume) == 0


@pytest.mark.parametrize("how", ["closed", "picked up again"])
def test_a_stale_shadow_does_not_lead_another_clients_data_astray(idle, how):
    """Conntrack makes an entry liberal when it picks a connection up, so that flag would be no evidence."""
    site = idle
    site.add_proxy("oak", "meta l4proto tcp masquerade to :40000")
    for name in NODES:
        site.net.run(name, "sysctl", "-qw", "net.netfilter.nf_conntrack_tcp_timeout_close=1")
    site.start()
    site.until_active()
    site.steer("oak")
    first, _ = site.connect(VIPS[0], port=5001)
    until_counts(site, protected=1)
    drop(site, "oak", "udp dport 7946 udp length > 90", "output")
    first.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, bytes([1, 0, 0, 0, 0, 0, 0, 0]))
    first.close()
    time.sleep(1.5)
    second = site.connect(VIPS[0], port=5002)
    if how == "picked up again":
        flush_conntrack(site, "fir")
    for _ in range(3):
        assert broken([second]) == 0
    until_counts(site, "fir", shadows=1)
    leaked = Counter(site.net, ["client"], "tcp dport 5001")
    die(site)
    until(lambda: not all(m["alive"] for m in site.whole_status("fir")["members"]), PATIENCE)
    time.sleep(1)
    second[1].sendall(b"secret")
    time.sleep(1)
    assert leaked() == 0


def test_an_entry_without_a_reply_does_not_hide_a_connection(idle):
    """While the node of a connection is silent, conntrack on another node picks its packets up. They may not get a reset."""
    site = idle
    connections = site.open_through("oak")
    drop(site, "fir", "tcp dport 8080", "prerouting")
    site.steer("elm")
    for client, _ in connections:
        client.sendall(b"?")
    until(lambda: site.net.run("elm", "cat", "/proc/net/nf_conntrack").count("[UNREPLIED] src=") >= len(connections), PATIENCE)
    site.start()
    site.until_active()
    pass_again(site, "fir")
    for client, server in connections:
        assert client not in readable([client, server], PATIENCE) and server.recv(1) == b"?"


def test_short_connections_leave_nothing_to_look_up(site):
    site.steer("oak")
    for ip in VIPS:
        for i in range(20):
            for end in site.connect(ip)[::1 if i % 2 else -1]:
                end.close()
    kept = protected(site, 1)
    ports = re.findall(r" \. (\d+) \. 80 ", site.net.run("oak", "nft", "list", "ruleset"))
    assert set(map(int, ports)) <= {client.getsockname()[1] for client, _ in kept}
    assert "table " not in site.net.run("oak", "sh", "-c", "nft list ruleset >$0; nft flush ruleset; nft -f $0", f"{site.net.folder}/saved")


def test_the_status_counts_what_is_not_protected(idle):
    site = idle
    site.pod_nodes = list(NODES)
    site.put_endpoints()
    site.add_proxy("oak")
    site.start("oak", "fir")
    site.start("elm", flags=["--protect-connections=false"])
    site.until_active()
    connections = site.open_through("oak", 3)
    site.until_status("oak", lambda s: sorted(r["reason"][:18] for r in s["protection"]["reasons"]) ==
                      ["their Pod's node i", "their Pods run on "])
    until_counts(site, protected=2, unprotected=4)
    assert "protection" not in site.status("elm") and "opened" not in site.net.run("elm", "nft", "list", "ruleset")
    metrics = site.net.run("oak", "curl", "-sk", "-H", "Authorization: Bearer any", "https://127.0.0.1:9120/metrics")
    for state in "protected", "unprotected", "local":
        assert f'steellb_forwarding_connections{{state="{state}"}} 2\n' in metrics
    die(site)
    assert broken(connections) == 4
    history = ("fir", binary(), "status", "history", "default/web", "--control-socket", site.socket_path("fir"))
    until(lambda: site.net.run(*history).count("oak is silent; 1 connection was kept") == len(VIPS), PATIENCE, "the history has them")
    metrics = site.net.run("fir", "curl", "-sk", "-H", "Authorization: Bearer any", "https://127.0.0.1:9120/metrics")
    assert 'steellb_forwarding_adoptions_total{result="adopted"} 2\n' in metrics

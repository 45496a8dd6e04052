# SPDX-License-Identifier: Apache-2.0
"""The rules C2 to C5 of guarantees.md on the real kernel. test_every_order.c checks them in a model, which has no nftables."""
import socket
import struct
import time

import pytest

from lab import lan, netns
from lab.folder import NODES, PATIENCE, pool, service
from lab.forwarding import VIPS, Counter, broken, readable, verified
from lab.netns import until
from lab.spread import Spread, die, drop, entries, flush_conntrack, pass_again, protected, until_counts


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


def states(site, name):
    """Of the node's entries for the Service."""
    return [line.split()[5] for line in site.net.run(name, "cat", "/proc/net/nf_conntrack").splitlines() if "dport=80 " in line]


def close(connection, how="by the Pod"):
    """Returns the IP and the client's port."""
    client, server = connection
    at = client.getpeername()[0], client.getsockname()[1]
    if how == "with a reset":
        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    else:
        server.close()
        assert client.recv(1) == b""
    client.close()
    return at


def test_connections_that_close_while_adopted_leave_no_open_entry(site):
    """Only the kernel of the Pod's node remembers them."""
    connections = protected(site, 2)
    die(site)
    assert broken(connections) == 0
    for connection, how in zip(connections, ["by the Pod", "with a reset"] * 2, strict=True):
        close(connection, how)
    time.sleep(5)
    site.kill("fir")
    site.start("fir")
    site.mend("oak")
    until(lambda: not states(site, "oak"), PATIENCE, "oak deletes its entries", step=0.2)


@pytest.mark.quick("A client can reuse its port after a failover")
def test_a_closed_entry_does_not_capture_the_next_connection(site):
    connections = protected(site, 2)
    die(site)
    assert broken(connections) == 0
    ports = [close(connection, how) for connection, how in zip(connections, ["by the Pod", "with a reset"] * 2, strict=True)]
    time.sleep(0.2)
    syns = Counter(site.net, ["fir"], "tcp dport 8080 tcp flags syn")
    later = [site.connect(ip, port=port) for ip, port in ports]
    assert (states(site, "fir"), syns()) == ([], len(later))
    site.steer("fir")
    assert broken(later) == 0


def test_a_returned_entry_does_not_capture_the_next_connection_some_seconds_later(site):
    """The close is not forwarded, so no sweep follows it."""
    connections = protected(site, 2)
    die(site)
    assert broken(connections) == 0
    site.mend("oak")
    until_counts(site, "fir", givenBack=len(connections))
    site.steer("oak")
    assert broken(connections) == 0
    time.sleep(9)  # until the sweeps for the forwarded packets have ended
    ports = [close(connection, how) for connection, how in zip(connections, ["by the Pod", "with a reset"] * 2, strict=True)]
    time.sleep(6.5)
    site.steer("elm")
    later = [site.connect(ip, port=port) for ip, port in ports]
    site.steer("oak")
    assert broken(later) == 0


def test_an_earlier_connection_does_not_swallow_the_close_of_a_later_one(site):
    """The node that has served the earlier connection is asked first, and its conntrack finds a lone FIN invalid."""
    for k, (earlier, later) in enumerate([("oak", "fir"), ("fir", "oak")]):
        site.steer(earlier)
        first = site.connect(VIPS[0], port=5001 + k)
        site.steer("elm")
        assert broken([first]) == 0
        close(first)
        time.sleep(0.2)
        flush_conntrack(site, earlier)
        site.steer(later)
        client, server = site.connect(VIPS[0], port=5001 + k)
        site.steer("elm")
        client.shutdown(socket.SHUT_WR)
        assert server.recv(1) == b""


def test_a_closed_entry_does_not_swallow_the_reset_of_a_later_connection(site):
    """The traffic moves away and back within seconds, as in a rollout of the speakers."""
    ports = [close(connection, "with a reset") for connection in site.open_through("oak", 2)]
    time.sleep(0.2)
    site.steer("elm")
    later = [site.connect(ip, port=port) for ip, port in ports]
    site.steer("oak")
    assert broken(later[::2]) == 0  # the others send nothing before their reset
    for connection in later:
        close(connection, "with a reset")
    for _, server in later:
        with pytest.raises(ConnectionResetError):
            server.recv(1)


@pytest.mark.parametrize("was_protected", [False, True])
def test_a_lost_connection_does_not_stay_caught_by_a_socket_in_time_wait(site, was_protected):
    """Its packets get the source port of a closed connection, whose socket answers them with an ACK instead of a reset. Here the
    proxy keeps the client's port and fir checks no windows, because both would otherwise depend on chance."""
    site.net.run("fir", "sysctl", "-qw", "net.netfilter.nf_conntrack_tcp_be_liberal=1")
    site.add_proxy("oak", "masquerade")
    site.steer("oak")
    earlier = site.connect(VIPS[0], port=5001)
    until_counts(site, protected=int(was_protected))
    close(earlier)
    time.sleep(0.2)
    flush_conntrack(site, "oak")
    site.steer("elm")
    lost = site.connect(VIPS[0], port=5001)
    flush_conntrack(site, "elm")
    site.steer("oak")
    lost[0].sendall(b"?")
    until(lambda: entries(site, "oak") == 1, PATIENCE, "the socket answers", step=0.1)
    site.add_proxy("oak")
    until(lambda: "ASSURED" in site.net.run("oak", "sh", "-c", "grep 'dport=80 ' /proc/net/nf_conntrack || true") or readable(lost, 0),
          PATIENCE, "the client's next packet, after which the entry counts as open", step=0.1)
    site.kill("elm")
    site.start("elm")  # when a peer returns, oak checks all its connections
    assert broken([lost]) == 1


def test_connections_return_although_the_tests_fail(site):
    connections = protected(site)
    die(site)
    assert broken(connections, 20000) == 0
    site.net.run("fir", "nft", "table inet wall { chain c { type filter hook prerouting priority raw; tcp dport 9 drop; }; }")
    until(lambda: not any(peer["verified"] for link in site.status("fir")["links"] for peer in link["peers"] if peer["node"] == "oak")
          or broken(connections), PATIENCE, "fir gives oak up", step=0.5)
    site.mend("oak")
    until(lambda: entries(site, "fir") == 0, PATIENCE, "fir gives the connections back", step=0.2)
    site.steer("oak")
    assert broken(connections, 20000) == 0
    until_counts(site, protected=0, unprotected=len(connections))


def test_a_false_shutdown_is_undone(site):
    connections = protected(site)
    site.stop("oak")
    site.steer("elm")
    assert broken(connections[::2], 20000) == 0
    assert entries(site, "fir") == len(connections)
    site.start("oak")
    until_counts(site, "fir", givenBack=len(connections))
    site.steer("oak")
    assert broken(connections, 20000) == 0


def test_two_false_shutdowns_in_a_row(idle):
    """elm asks both nodes last, and oak before fir. The entries of oak are outdated."""
    site = idle
    site.start("oak", "elm")
    site.until_status("elm", lambda status: verified(status) == 2)
    site.start("fir")
    site.until_active()
    connections = protected(site)
    site.steer("elm")
    for name in "oak", "fir":
        assert broken(connections, 20000) == 0
        site.stop(name)
    time.sleep(1)
    assert broken(connections, 20000) == 0


def test_a_crash_causes_no_adoption_but_a_later_power_loss_does(site):
    connections = protected(site)
    site.kill("oak")
    until(lambda: not all(m["alive"] for m in site.whole_status("fir")["members"]), 3 * PATIENCE, "fir misses the speaker", step=0.2)
    site.steer("elm")
    time.sleep(1)
    assert (broken(connections), entries(site, "fir")) == (0, 0)
    site.cut("oak")
    assert broken(connections) == 0


def test_a_deleted_node_loses_its_power(site):
    connections = protected(site)
    site.api.delete("nodes", "oak")
    time.sleep(2)
    die(site)
    assert broken(connections) == 0


def test_a_retransmitted_fin_leaves_a_connection_half_open(site):
    connections = site.open_through("oak", 2)
    pairs = connections[::2] + [c[::-1] for c in connections[1::2]]
    drop(site, "client", "tcp sport 80")
    for closer, _ in pairs:
        closer.shutdown(socket.SHUT_WR)
    until(lambda: set(states(site, "oak")) <= {"LAST_ACK", "TIME_WAIT"}, PATIENCE, "conntrack counts two FINs")
    pass_again(site, "client")
    for _, sender in pairs:
        assert sender.recv(1) == b""
    until_counts(site, protected=len(pairs))
    time.sleep(4)
    site.kill("oak")
    site.start("oak")  # it sweeps the closed entries
    site.until_active()
    until_counts(site, protected=len(pairs))
    die(site)
    for closer, sender in pairs:
        sender.sendall(b"!")
        assert closer.recv(1) == b"!"


def test_a_node_without_the_pools_link_gets_no_connection(idle):
    """The replies take the first link, which all nodes have."""
    site, ip = idle, "192.0.2.200"
    for i, ns in enumerate(("client", "oak", "elm"), 1):
        site.net.veth(ns, "eth1", "lan", ns + "1")
        lan.address(site.net, ns, "eth1", f"192.0.2.{i}/24")
        site.net.run(ns, "sysctl", "-qw", "net.ipv4.conf.all.rp_filter=2")
    site.net.bridge("lan", "br1", "client1", "oak1", "elm1")
    site.net.run("client", "ip", "route", "add", ip, "via", "192.0.2.2", "src", lan.CLIENT4)
    site.net.run("oak", "nft", f"add rule ip kube-proxy services ip daddr {ip} tcp dport 80 meta mark set 0x4000 "
                               f"dnat to {site.pods['fir'][0]}:8080")
    site.api.put("ipaddresspools", pool("dmz", ip + "/32"))
    site.api.put("services", {**service("dmz"), "status": {"loadBalancer": {"ingress": [{"ip": ip}]}}})
    site.start()
    site.until_members("oak")
    site.steer("oak")
    connections = [site.connect(ip), site.connect(VIPS[0])]
    until_counts(site, protected=1, unprotected=1)
    site.stop("oak")
    assert (broken(connections, 20000), entries(site, "fir")) == (0, 1)

# SPDX-License-Identifier: Apache-2.0
"""What idle speakers cost their nodes and their switch, in events."""
import ipaddress
import pathlib
import socket

import pytest

from lab import forwarding, lan, netns
from lab.folder import PATIENCE, endpoints, pool, service
from lab.netns import mac_bytes, until

NODES = ("n0", "n1", "n2")
ETH_P_ALL, ETH_P_IP, ETH_P_IPV6 = 3, 0x0800, 0x86DD


@pytest.fixture(scope="module")
def site():
    """One dual-stack Service, whose IPs have answered their probes."""
    with netns.Net() as net, forwarding.Site(net, NODES) as made:
        made.start(flags=("--probe-interval=1s",))
        for name in NODES:
            made.until_members(name)
        until(lambda: sum(a["answers"] is True for n in NODES for a in made.whole_status(n)["asking"]) == 2, PATIENCE, "both IPs answer")
        yield made


def test_no_socket_makes_the_kernel_copy_packets(site):
    """The kernel clones every packet for a socket that is bound to its EtherType, before it runs the filter."""
    sockets = [line.split() for name in NODES for line in site.net.run(name, "cat", "/proc/net/packet").splitlines()[1:]]
    assert sockets and not {int(fields[3], 16) for fields in sockets} & {ETH_P_IP, ETH_P_IPV6}


def taps(site, name):
    index = site.net.run(name, "cat", "/sys/class/net/eth0/ifindex").strip()
    sockets = [line.split() for line in site.net.run(name, "cat", "/proc/net/packet").splitlines()[1:]]
    return sum(int(fields[3], 16) == ETH_P_ALL and fields[4] == index for fields in sockets)


def test_heartbeats_probes_and_ndp_share_one_tap(site):
    """Each tap slows all packets of its link."""
    until(lambda: [taps(site, name) for name in NODES] == [1] * len(NODES), PATIENCE, "one tap on each node")


def test_probes_do_not_make_the_kernel_resolve_the_ips(site):
    """It would do that to reset the answer."""
    assert not [name for name in NODES for ip in forwarding.VIPS if site.net.run(name, "ip", "neigh", "show", "to", ip)]


def wakeups(process):
    return int(pathlib.Path(f"/proc/{process.pid}/status").read_text().split("\nvoluntary_ctxt_switches:")[1].split()[0])


def test_heartbeats_wake_nobody(site):
    """A node gets two heartbeats for each round of its own. Load can make a peer late, and the node then stays awake."""
    received = forwarding.Counter(site.net, NODES, "udp dport 7947")

    def is_calm():
        before, first = sum(map(wakeups, site.processes.values())), received()
        until(lambda: received() - first >= 120, PATIENCE, "20 rounds", step=0.5)
        return sum(map(wakeups, site.processes.values())) - before < received() - first
    until(is_calm, PATIENCE, "fewer wake-ups than heartbeats")


def test_gossip_is_slower_while_heartbeats_work(site):
    """At the usual pace, there are a ping and an answer for every 20 heartbeats. The hellos of forwarding count, too."""
    heartbeats, gossip = (forwarding.Counter(site.net, NODES, f"udp dport {port}", f"port{port}") for port in (7947, 7946))

    def is_slow():
        first, before = heartbeats(), gossip()
        until(lambda: heartbeats() - first >= 360, PATIENCE, "60 rounds", step=0.5)
        return (gossip() - before) * 15 < heartbeats() - first
    until(is_slow, PATIENCE, "less than a datagram of gossip for 15 heartbeats")


def solicitation(site, source, address, to_mac=None):
    """With `to_mac`, it is a unicast, as a client sends it to confirm a neighbor."""
    mac, target = mac_bytes(site.net.mac("client", "eth0")), ipaddress.IPv6Address(address).packed
    body, group = b"\x87" + bytes(7) + target + b"\1\1" + mac, b"\xff" + target[13:]
    to = socket.inet_ntop(socket.AF_INET6, ipaddress.IPv6Address("ff02::1:0:0").packed[:12] + group)
    return lan.icmp6(to_mac or b"\x33\x33" + group, mac, source, address if to_mac else to, body)


def solicited(site, address, tags, to_mac=None):
    """Sends a solicitation with each VLAN tag in turn, the last of which must be answered. Returns the indexes of the answered ones."""
    target = ipaddress.IPv6Address(address).packed
    answered = set()

    def has_last():
        answered.update(f[53] for f in ear.frames() if f[54] == 136 and f[62:78] == target and f[38:40] == b"\xfe\x80")
        return len(tags) in answered
    with lan.Ear(site.net, protocol=ETH_P_IPV6) as ear:
        for i, tag in enumerate(tags, 1):
            frame = solicitation(site, f"fe80::{i}", address, to_mac)
            ear.socket.send(frame[:12] + tag + frame[12:])
        until(has_last, PATIENCE, "an advertisement")
    return {i - 1 for i in answered}


def owner_of(site, ip):
    return next(n for n in NODES if any(a["address"] == ip for a in site.whole_status(n)["announcing"]))


def test_a_unicast_solicitation_is_answered(site):
    """The IP stack does not get it, so it waits in the shared tap until the next round of heartbeats."""
    ip = forwarding.VIPS[1]
    assert solicited(site, ip, [b""], mac_bytes(site.net.mac(owner_of(site, ip), "eth0"))) == {0}


@pytest.mark.parametrize("more", [0, 120])
def test_solicitations_of_a_vlan_are_not_answered_on_its_parent(site, more):
    """A tap gets these frames. With more than 32 IPs, a node uses another filter. A tag with the ID 0 only sets a priority."""
    ips = {f"more-{i}": f"2001:db8::65:{i:x}" for i in range(1, more + 1)}
    site.api.put("ipaddresspools", pool("more", "2001:db8::65:0/112"))
    for name, ip in ips.items():
        site.api.put("endpointslices", endpoints(name, list(NODES)))
        site.api.put("services", {**service(name, "IPv6", annotations={"steellb.io/monitor": "off"}),
                                  "status": {"loadBalancer": {"ingress": [{"ip": ip}]}}})
    until(lambda: sum(len(site.whole_status(n)["announcing"]) for n in NODES) > more, PATIENCE, "all IPs are announced")
    for ip in forwarding.VIPS[1], *list(ips.values())[:6]:
        assert solicited(site, ip, [b"\x81\x00\x00\x05", b"\x81\x00\xa0\x00", b""]) == {1, 2}


def test_a_flood_ends_the_sharing_of_the_tap(site):
    """The frames for one reader must not displace those for another."""
    ip = forwarding.VIPS[1]
    name = owner_of(site, ip)
    frame = solicitation(site, "fe80::99", "2001:db8::99:99", mac_bytes(site.net.mac(name, "eth0")))

    with lan.Ear(site.net, protocol=ETH_P_IPV6) as ear:
        def is_apart():
            for _ in range(2000):
                ear.socket.send(frame)
            return taps(site, name) > 1
        until(is_apart, PATIENCE, "separate taps")
    assert solicited(site, ip, [b""]) == {0}

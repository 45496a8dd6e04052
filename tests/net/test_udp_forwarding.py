# SPDX-License-Identifier: Apache-2.0
"""A UDP flow that lasts keeps its Pod, and the source that the Pod sees, when its traffic moves to another node."""
import re
import socket
import time

import pytest

from lab import netns
from lab.folder import NODES, PATIENCE, service
from lab.forwarding import VIPS, Counter, readable, verified
from lab.netns import InNamespace, until
from lab.spread import Spread

ASSURED_S = 2.1  # conntrack assures a flow at its first packet after two seconds
IP_MTU_DISCOVER = 10
FLOWS_MAX = 132096
BETWEEN_NODES = f"ip daddr {VIPS[0]} meta l4proto udp ip ttl < 23"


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


def new_flows(site, count=5, port=443):
    with InNamespace(site.net._name("client")):
        flows = [site.stack.enter_context(socket.socket(family, socket.SOCK_DGRAM)) for family in (socket.AF_INET, socket.AF_INET6) * count]
    for i, flow in enumerate(flows):
        flow.connect((VIPS[i % 2], port))
    return flows


def exchange(site, flows, size=1, patience=PATIENCE):
    """For each flow, the Pod that got its datagram and the source that it saw, or None. The reply must arrive too."""
    seen = []
    for flow in flows:
        assert not readable(site.receivers, 0), "a Pod got a datagram twice"
        flow.send(bytes(size))
        seen.append(None)
        for pod in readable(site.receivers, patience):
            data, source = pod.recvfrom(65536)
            pod.sendto(b"!", source)
            assert len(data) == size and readable([flow], PATIENCE) and flow.recv(2) == b"!"
            seen[-1] = site.receivers[pod], source
    return seen


def long_flows(site, port=443, size=1):
    site.steer("oak")
    flows = new_flows(site, port=port)
    first = exchange(site, flows)
    time.sleep(ASSURED_S)
    assert all(first) and exchange(site, flows, size) == first
    return flows, first


def flush_conntrack(site, name):
    with InNamespace(site.net._name(name)), socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, 12) as s:
        s.send(b"\x14\0\0\0\x02\x01\x05\0" + bytes(12))  # IPCTNL_MSG_CT_DELETE without a tuple deletes all
        s.recv(4096)


def test_flows_survive_moves_and_restarts(site):
    flows, first = long_flows(site)
    for name in "elm", "fir", "oak", "elm":
        site.steer(name)
        assert exchange(site, flows, 4000) == first
    site.kill()
    assert exchange(site, flows) == first
    site.start()
    site.until_active()
    assert exchange(site, flows) == first


def test_steered_flows_stay_when_the_target_changes(idle):
    def targets():
        sets = re.findall(r"set targets {.*?}", site.net.run("oak", "nft", "list", "ruleset"), re.DOTALL)
        return re.findall(r"443 \. (\w+)", " ".join(sets))
    site = idle
    for name, port in ("old", 81), ("web", 443):
        made = service(name, annotations={"metallb.io/allow-shared-ip": "k", "steellb.io/share": "any-backends"},
                       ports=[{"port": port, "protocol": "UDP"}], externalTrafficPolicy="Local")
        site.api.put("services", {**made, "status": {"loadBalancer": {"ingress": [{"ip": ip} for ip in VIPS]}}})
    site.pod_nodes = ["elm"]
    site.put_endpoints()
    site.start()
    site.until_active()
    until(lambda: len(targets()) == 2, PATIENCE, "oak steers")
    flows, first = long_flows(site)
    for name in "fir", "oak":
        before, site.pod_nodes = targets(), [name]
        site.put_endpoints()
        until(lambda before=before: not set(before) & set(targets()), PATIENCE, "a new target")
        assert exchange(site, flows) == first


def test_a_datagram_that_an_overlay_must_fragment_is_not_lost(idle):
    site = idle
    for name in NODES:
        for ns, link in (name, "veth0"), (f"pod-{name}", "eth0"):
            site.net.run(ns, "ip", "link", "set", link, "mtu", "1450")
    site.start()
    site.until_active()
    flows, first = long_flows(site)
    flows, first = flows[::2], first[::2]
    for flow in flows:
        flow.setsockopt(socket.IPPROTO_IP, IP_MTU_DISCOVER, 0)  # as WireGuard does
    site.steer("elm")
    assert exchange(site, flows, 1422) == exchange(site, flows, 4000) == first
    assert all(exchange(site, flows, 1423, patience=1))


def test_a_flow_above_the_limit_is_delivered_locally(site):
    table = re.search(r"steellb_relay_\w+", site.net.run("elm", "nft", "list", "tables"))[0]
    others = (f"192.0.2.{i >> 15} . {VIPS[0]} . {i % 32768 + 1} . 443 . 1" for i in range(FLOWS_MAX - 2))
    site.net.run("elm", "nft", "-f", "-", stdin=f"add element ip {table} udp_flows {{ {', '.join(others)} }}\n")
    flows, first = long_flows(site)
    site.steer("elm")
    again = exchange(site, flows[::2])
    assert all(again) and len(set(again) & set(first)) == 2


def test_dns_and_short_flows_cost_no_packet(site):
    copies = Counter(site.net, NODES, BETWEEN_NODES)
    long_flows(site, port=53)
    assert all(exchange(site, new_flows(site)))
    assert copies() == 0
    flows, _ = long_flows(site)
    exchange(site, flows)
    assert copies() == 5 * (len(NODES) - 1)


def test_flows_wait_for_a_silent_node_but_not_for_a_dead_one(site):
    flows, first = long_flows(site)
    site.steer("elm")
    site.cut("oak")
    assert all(exchange(site, new_flows(site)))
    assert not any(exchange(site, flows, patience=0.05))
    site.mend("oak")
    assert exchange(site, flows) == first
    site.cut("oak")
    until(lambda: all(exchange(site, flows, patience=0.05)), 2 * PATIENCE, "the flows have new Pods")


def test_flows_do_not_wait_for_a_drained_node(site):
    flows, _ = long_flows(site)
    site.drain("oak")
    site.steer("elm")
    time.sleep(1.5)
    site.cut("oak")
    until(lambda: all(exchange(site, flows, patience=0.02)), PATIENCE, "the flows have new Pods")
    assert verified(site.status("elm")) == 2 * (len(NODES) - 1), "they have waited until oak was no longer asked"


def test_flows_stay_during_an_upgrade_and_leave_a_node_that_shuts_down(site):
    flows, first = long_flows(site)
    site.steer("elm")
    site.stop("oak", deletes_pod=True)
    time.sleep(5)  # the new image is pulled
    assert exchange(site, flows) == first
    site.start("oak")
    site.until_active()
    site.stop("oak")
    until(lambda: not set(exchange(site, flows)) & set(first), PATIENCE, "the flows have new Pods", step=0.2)


def test_network_cards_may_discard_wrong_checksums(site):
    """The sender computes real checksums for fragmented datagrams, and conntrack verifies them."""
    for name in NODES:
        site.net.run(name, "nft", "table inet card { chain c { type filter hook prerouting priority -199; "
                                  "meta l4proto udp ct state invalid drop; }; }")
    flows, first = long_flows(site, size=2000)
    site.steer("elm")
    assert exchange(site, flows) == first


def test_a_forced_drain_frees_the_flows(site):
    flows, first = long_flows(site)
    site.steer("elm")
    site.drain("oak", "force")
    until(lambda: not set(exchange(site, flows)) & set(first), PATIENCE, "the flows have new Pods", step=0.2)


def test_a_flow_that_its_entry_node_has_forgotten_loses_no_datagram(site):
    """kube-proxy deletes the conntrack entries of a Pod that is gone."""
    flows, first = long_flows(site)
    site.steer("elm")
    assert exchange(site, flows) == first
    flush_conntrack(site, "oak")
    again = exchange(site, flows)
    assert all(again) and not set(again) & set(first)


def test_a_node_that_starts_later_learns_the_flows(idle):
    def are_learned():
        assert exchange(idle, flows) == first
        sets = re.findall(r"set udp_flows {.*?}", idle.net.run("fir", "nft", "list", "ruleset"), re.DOTALL)
        return " ".join(sets).count(" expires ") == len(flows)

    idle.start("oak", "elm")
    idle.until_status("oak", lambda s: verified(s) == 2)
    flows, first = long_flows(idle)
    idle.start("fir")
    idle.until_active()
    until(are_learned, 3, "fir knows the flows")  # a peer is verified just before the rules change; the regular copy takes 30 s
    idle.steer("fir")
    assert exchange(idle, flows) == first


def test_a_node_without_udp_forwarding_gets_no_copies(idle):
    idle.start("oak", "elm")
    idle.start("fir", flags=["--forward-udp=false"])
    idle.until_active()
    copies = Counter(idle.net, ["fir"], BETWEEN_NODES)
    flows, first = long_flows(idle)
    idle.steer("fir")
    assert copies() == 0 and not set(exchange(idle, flows)) & set(first)

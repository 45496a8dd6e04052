# SPDX-License-Identifier: Apache-2.0
"""--forward-connections, with a few rules in place of kube-proxy. tests/cluster/test_open_connections.py has the real one."""
import json
import re
import socket
import struct
import subprocess
import time

import pytest

from lab import lan, netns
from lab.folder import NODES, PATIENCE, ask, binary, node, steellb, without_expressions
from lab.forwarding import RST, SYN, VIPS, Counter, Site, abandon, broken, ip_packet, segment, verified, with_checksum
from lab.netns import InNamespace, until
from lab.saved_rules import tables_after_boot

TCP = socket.IPPROTO_TCP
SEARCH = 2 * (len(NODES) - 1)  # packets between nodes, if none has the connection
TO_SERVICE = f"ip daddr {VIPS[0]}"


@pytest.fixture
def idle(net):
    if reason := netns.missing(("ip", "nft", "curl")):
        pytest.skip(reason)
    with Site(net, NODES) as made:
        yield made


@pytest.fixture
def site(idle):
    idle.start()
    idle.until_active()
    return idle


def ruleset(site, name):
    return site.net.run(name, "nft", "list", "ruleset")


@pytest.fixture(scope="module")
def without_speakers():
    if reason := netns.missing(("ip", "nft")):
        pytest.skip(reason)
    with netns.Net() as net, Site(net, NODES) as made:
        made.start()
        made.until_active()
        made.kill()
        yield made, {name: re.sub(r"elements = { tcp .*", "", ruleset(made, name)) for name in NODES}


@pytest.fixture
def rules(without_speakers):
    """A shared site that has only the rules of its speakers, without a hold."""
    made, saved = without_speakers
    for name in NODES:
        made.net.run(name, "nft", "-f", "-", stdin="flush ruleset\n" + saved[name])
    return made


def test_a_move_resets_connections_without_the_flag(idle):
    idle.start(flags=())
    connections = idle.open_through("oak")
    idle.steer("elm")
    assert broken(connections) == len(connections)
    until(lambda: steellb("status", "--control-socket", idle.socket_path("elm")).returncode == 0, PATIENCE, "the speaker")
    assert "connectionForwarding" not in ask(idle.socket_path("elm"))
    until(lambda: any(f["name"] == "connection-forwarding" and not f["active"] for f in ask(idle.socket_path("elm"))["features"]),
          PATIENCE, "the feature is inactive")
    assert "steellb" not in ruleset(idle, "elm")


def test_status_while_another_node_blocks_forwarding(idle):
    """The rules of fir's previous speaker still answer the test packets."""
    idle.start()
    idle.until_active()
    idle.kill("fir")
    idle.start("fir", flags=())

    def status():
        text = steellb("status", "--control-socket", idle.socket_path("elm")).stdout
        return "connection forwarding: inactive, blocked by fir" in text and "forwarding is not active" not in text and text

    assert "connection forwarding: active" not in until(status, PATIENCE, "elm can forward, and knows that fir cannot")


@pytest.mark.threads
@pytest.mark.quick("Connections survive a move")
def test_connections_survive_several_moves(idle):
    site = idle
    for name, loose in zip(NODES, (0, 1, 0), strict=True):
        site.net.run(name, "sysctl", "-qw", f"net.netfilter.nf_conntrack_tcp_loose={loose}", "net.ipv4.conf.all.rp_filter=1")
    site.start()
    site.until_active()
    quiet = site.open_through("oak")
    busy = [c for name in NODES for c in site.open_through(name)]
    for name in (*NODES, "oak", "elm"):
        site.steer(name)
        assert broken(busy, 10000) == 0
    assert broken(quiet) == 0
    questions = Counter(site.net, NODES, TO_SERVICE + " tcp dport 80 ip ttl 15-22")
    assert broken(busy) == 0
    assert questions() == 0, "a learned flow takes one hop"
    site.until_status("elm", lambda s: all(link["packets"]["forwarded"] > 0 for link in s["links"]))
    metrics = site.net.run("elm", "curl", "-sk", "-H", "Authorization: Bearer any", "https://127.0.0.1:9120/metrics")
    assert "\nsteellb_forwarding_active 1\n" in metrics
    assert re.search(r'steellb_forwarding_packets_total{family="IPv6",interface="eth0",result="forwarded"} [1-9]', metrics)


def test_forwarding_outlives_the_speakers(site):
    first, second = site.open_through("oak"), site.open_through("oak")
    site.kill()
    site.steer("elm")
    assert broken(first) == 0
    site.start("elm")
    site.until_status("elm", lambda s: verified(s) == 4)
    assert broken(first + second) == 0


def test_a_new_node_resets_nothing_when_it_takes_traffic(idle):
    idle.start("oak", "fir")
    idle.until_status("oak", lambda s: verified(s) == 2)
    connections = idle.open_through("oak")
    idle.start("elm")
    until(lambda: ruleset(idle, "elm").count("steellb_relay") == 2, PATIENCE, "the tables")
    idle.steer("elm")
    assert broken(connections) == 0


def test_the_entry_node_may_change_its_mac_address(site):
    connections = site.open_through("oak")
    site.steer("elm")
    assert broken(connections) == 0
    site.net.run("oak", "sysctl", "-qw", "net.ipv6.conf.eth0.ndisc_notify=1")  # or its neighbors keep the old address
    site.net.run("oak", "ip", "link", "set", "eth0", "address", "02:00:00:00:00:77")

    def is_known():
        assert broken(connections) == 0
        return ruleset(site, "elm").count("02:00:00:00:00:77 . ") == 2
    until(is_known, PATIENCE, "a test with the new address")
    assert broken(connections) == 0


@pytest.mark.threads
def test_a_silent_node_keeps_its_connections_and_a_dead_one_does_not(site):
    def plug_in():
        time.sleep(1)  # the length of the outage
        site.net.run("lan", "ip", "link", "set", "oak", "master", "br0")
    at_oak, at_fir = site.open_through("oak"), site.open_through("fir")
    site.steer("elm")
    site.net.run("lan", "ip", "link", "set", "oak", "nomaster")
    assert broken(at_oak, meanwhile=plug_in) == 0
    site.net.run("lan", "ip", "link", "set", "oak", "nomaster")
    assert broken(site.open_through("elm")) == 0
    assert broken(at_oak) == len(at_oak)
    assert broken(at_fir) == 0


def test_lost_test_packets_reset_nothing_while_the_speakers_live(site):
    """A full link loses them."""
    def has_noticed(status):
        assert broken(connections) == 0
        return "does not return test packets" in status.get("reason", "")
    connections = site.open_through("oak")
    site.steer("elm")
    site.net.run("elm", "nft", "table inet loss { chain c { type filter hook prerouting priority raw; tcp dport 9 drop; }; }")
    site.until_status("elm", has_noticed)


def test_a_node_that_was_cut_off_resets_nothing_on_its_return(site):
    connections = site.open_through("oak")
    site.steer("elm")
    assert broken(connections) == 0
    site.net.run("lan", "ip", "link", "set", "elm", "nomaster")
    site.until_status("oak", lambda s: verified(s) == 2)
    time.sleep(1.5)  # the rounds of elm may be a second behind
    site.kill("elm")  # so that the client is faster than the next test
    site.net.run("lan", "ip", "link", "set", "elm", "master", "br0")
    assert broken(connections) == 0


def test_the_route_to_a_peer_may_use_another_link(rules):
    connections = rules.open_through("oak")
    rules.net.run("elm", "ip", "-batch", "-", stdin="link add vpn0 up type veth peer vpn1\nlink set vpn1 up\n" +
                  "".join(f"route add {ip} dev vpn0\n" for ip in rules.at["oak"]))
    try:
        rules.steer("elm")
        assert broken(connections) == 0
    finally:
        rules.net.run("elm", "ip", "link", "del", "vpn0")


def test_delivered_packets_keep_their_mark(rules):
    for name in NODES:
        rules.net.run(name, "nft", "table inet marks { chain a { type filter hook prerouting priority raw; meta mark set 7; }; "
                      "chain b { type filter hook forward priority 0; meta mark != 7 drop; }; }")
    connections = rules.open_through("oak")
    rules.steer("elm")
    assert broken(connections) == broken(connections) == 0
    resets = Counter(rules.net, ["client"], "tcp dport 1000 tcp flags rst")
    rules.send("elm", TCP, [segment(1000)])
    until(resets, PATIENCE, "the Pod's reset for an unknown connection")


def test_a_connection_that_its_node_has_lost_is_reset(rules):
    connections = rules.open_through("oak")
    rules.steer("elm")
    assert broken(connections[::2]) == 0
    # In another zone, conntrack finds none of its entries.
    rules.net.run("oak", "nft", "add table inet z; add chain inet z c { type filter hook prerouting priority raw; }; "
                 "add rule inet z c tcp dport 80 ct zone set 1")
    assert broken(connections) == len(connections)


def test_an_entry_without_a_reply_claims_nothing(rules):
    """A stray packet of each connection reaches the other node, whose proxy sends it to a Pod that is gone."""
    for entry, other in ("oak", "fir"), ("fir", "oak"):
        connections = rules.open_through(entry, 1)[:1]
        rules.net.run(other, "nft", "table netdev gone { chain c { type filter hook ingress device veth0 priority 0; drop; }; }")
        rules.send(other, TCP, [segment(connections[0][0].getsockname()[1])], ttl=5)
        rules.steer("elm")
        assert broken(connections) == 0
        rules.net.run(other, "nft", "delete table netdev gone")


def test_an_invalid_packet_does_not_end_a_forwarded_connection(rules):
    connections = rules.open_through("oak", 1)
    rules.steer("elm")
    assert broken(connections) == 0
    denials = Counter(rules.net, ["elm"], TO_SERVICE + " ip ttl 18-20")
    rules.send("elm", TCP, [segment(connections[0][0].getsockname()[1], flags=0)])
    assert broken(connections) == 0
    assert denials() == 0


def test_a_valid_packet_restarts_the_patience_with_invalid_ones(rules):
    connections = rules.open_through("oak", 1)[:1]
    invalid = [segment(connections[0][0].getsockname()[1], flags=0)]
    rules.steer("elm")
    assert broken(connections) == 0
    denials = Counter(rules.net, ["elm"], TO_SERVICE + " ip ttl 18-20")
    rules.send("elm", TCP, invalid)
    time.sleep(1.7)  # the patience lasts for 2 s
    assert broken(connections) == 0
    rules.send("elm", TCP, invalid)
    time.sleep(0.5)
    rules.send("elm", TCP, invalid)
    assert (broken(connections), denials()) == (0, 0)


def test_a_node_that_has_served_a_flow_lets_the_search_go_on_if_it_stays_invalid(rules):
    """Its entry is outdated, as is that of an entry node whose speaker has not taken an adopted connection back."""
    connections = rules.open_through("oak", 1)
    rules.steer("elm")
    assert broken(connections) == 0
    ports = [abandon(c) for c in connections]
    time.sleep(0.1)  # the sequence numbers follow the clock, and must leave the old window
    rules.steer("fir")
    connections = [rules.connect(ip, port=port) for ip, port in ports]
    rules.steer("elm")
    assert broken(connections) == 0


def test_the_first_packet_after_a_move_may_be_outside_the_window(rules):
    """Only a sequence number above the window is invalid on every kernel. That is true for about half of these."""
    connections = [c for c in rules.open_through("oak", 16) if c[0].family == socket.AF_INET]
    assert broken(connections) == 0
    denials = Counter(rules.net, ["elm"], f"{TO_SERVICE} ether saddr {rules.net.mac('oak', 'eth0')} ip ttl 18-20")
    rules.send("elm", TCP, [segment(client.getsockname()[1]) for client, _ in connections])
    rules.steer("elm")
    assert (broken(connections), denials()) == (0, 0)


def test_an_abandoned_connection_does_not_hide_one_with_the_same_ports(rules):
    for old, new in ("oak", "fir"), ("fir", "oak"):
        ports = [abandon(c) for c in rules.open_through(old, 2)]
        time.sleep(0.1)  # the sequence numbers follow the clock, and must leave the old window
        rules.steer(new)
        connections = [rules.connect(ip, port=port) for ip, port in ports]
        rules.steer("elm")
        assert broken(connections) == 0


def test_no_ttl_causes_more_than_one_search(rules):
    between = Counter(rules.net, NODES, f"{TO_SERVICE} ether saddr != {rules.net.mac('client', 'eth0')}")
    resets = Counter(rules.net, ["client"], "tcp sport 80 tcp flags rst")
    ttls = (*range(10, 26), 64, 128, 255)
    for ttl in ttls:
        rules.send("elm", TCP, [segment(1000 + ttl), segment(2000 + ttl, SYN)], ttl)
    until(lambda: resets() == len(ttls), PATIENCE, "a reset for each stray packet")
    assert between() == SEARCH * sum(ttl > 22 for ttl in ttls)


def test_a_client_may_have_the_source_ip_of_the_tests(rules):
    asked = Counter(rules.net, ["oak", "fir"], TO_SERVICE + " ip ttl 16")
    rules.send("elm", TCP, [segment(1000, RST, source="203.0.113.253")], source="203.0.113.253")
    until(lambda: asked() == 2, PATIENCE, "a search")


def test_a_routing_loop_ends(rules):
    """The proxy does not translate an invalid packet, so the node sends it back to the router."""
    lan.forward(rules.net, "client")
    rules.steer("elm")
    rules.net.run("elm", "ip", "route", "add", VIPS[0], "via", lan.CLIENT4)
    others, last = Counter(rules.net, ["oak", "fir"], TO_SERVICE), Counter(rules.net, ["client", "elm"], TO_SERVICE + " ip ttl 1")
    rules.send("elm", TCP, [segment(1000, RST, source="198.18.9.9")], 255, "198.18.9.9")
    until(last, PATIENCE, "the end of the TTL")
    assert others() == 2


def test_a_flood_is_limited_and_spares_learned_flows(rules):
    learned = rules.open_through("oak")
    # With a low limit, the result does not depend on the speed of this machine.
    saved, changes = re.subn(r"over 10000/second burst 10000(?= packets goto)", "over 1/hour burst 100", ruleset(rules, "elm"))
    assert changes == 2
    rules.net.run("elm", "nft", "-f", "-", stdin="flush ruleset\n" + saved)
    rules.steer("elm")
    assert broken(learned) == 0
    asked = Counter(rules.net, ["fir"], TO_SERVICE)
    rules.send("elm", TCP, [segment(port) for port in range(3000, 3500)])
    assert broken(learned + rules.open_through("elm")) == 0
    assert 0 < asked() < 100


def test_icmp_errors_reach_the_pod(rules):
    v4, v6 = (client.getsockname()[1] for client, _ in rules.open_through("oak", 1))
    errors = Counter(rules.net, ["pod-oak"], "meta l4proto { icmp, ipv6-icmp } @th,0,8 { 2, 3 }")
    quoted = ip_packet(VIPS[0], lan.CLIENT4, TCP, segment(80, to_port=v4))
    rules.send("elm", socket.IPPROTO_ICMP, [with_checksum(struct.pack("!BBHI", 3, 4, 0, 1300) + quoted, 2)])
    quoted = struct.pack("!IHBB", 6 << 28, 20, TCP, 64) + b"".join(socket.inet_pton(socket.AF_INET6, ip) for ip in (VIPS[1], lan.CLIENT6))
    rules.steer("elm")
    with netns.InNamespace(rules.net._name("client")), socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as s:
        s.sendto(struct.pack("!BBHI", 2, 0, 0, 1300) + quoted + segment(80, to_port=v6), (VIPS[1], 0))
    until(lambda: errors() == 2, PATIENCE, "both errors")


def test_an_entry_without_a_reply_does_not_hide_an_icmp_error(rules):
    port = rules.open_through("oak", 1)[0][0].getsockname()[1]
    rules.net.run("elm", "nft", "table netdev gone { chain c { type filter hook ingress device veth0 priority 0; drop; }; }")
    rules.send("elm", TCP, [segment(port)], ttl=5)
    until(lambda: f"sport={port} dport=80 [UNREPLIED]" in rules.net.run("elm", "cat", "/proc/net/nf_conntrack"), PATIENCE, "the entry")
    errors = Counter(rules.net, ["pod-oak"], "icmp type destination-unreachable")
    quoted = ip_packet(VIPS[0], lan.CLIENT4, TCP, segment(80, to_port=port))
    rules.send("elm", socket.IPPROTO_ICMP, [with_checksum(struct.pack("!BBHI", 3, 4, 0, 1300) + quoted, 2)])
    until(lambda: errors() == 1, PATIENCE, "the error")
    rules.net.run("elm", "nft", "delete table netdev gone")


def test_a_saved_ruleset_loads_and_expires(site):
    connections, later = site.open_through("oak"), site.open_through("oak")
    site.steer("elm")
    assert broken(connections) == 0
    for name in NODES:
        saved = ruleset(site, name)
        assert "kube-proxy" in tables_after_boot(saved)
        site.net.run(name, "nft", "-f", "-", stdin="flush ruleset\n" + saved)
        site.net.run(name, "nft", "-f", "-", stdin=saved)
    assert broken(connections + later) == 0
    site.net.run("elm", "nft", "flush", "ruleset")
    site.add_proxy("elm")
    until(lambda: ruleset(site, "elm").count("steellb_relay") == 2, PATIENCE, "new tables")
    assert broken(connections) == 0

    site.kill("elm")
    saved = re.sub(r"expires \w+", "expires 10ms", ruleset(site, "elm"))
    site.net.run("elm", "nft", "-f", "-", stdin="flush ruleset\n" + saved)
    site.until_status("oak", lambda s: verified(s) == 2)
    assert broken(connections) == len(connections)


def test_an_outdated_ruleset_is_replaced(site):
    """It was saved before the Service existed. The tests of the peers still pass with it."""
    connections = site.open_through("oak")
    outdated = ruleset(site, "elm").replace(f"{VIPS[0]} timeout", "198.18.9.9 timeout")
    assert "198.18.9.9" in outdated
    for _ in range(2):  # one periodic renewal must not pass for a reaction
        site.net.run("elm", "nft", "-f", "-", stdin="flush ruleset\n" + outdated)
        until(lambda: "198.18.9.9" not in ruleset(site, "elm"), 15, "the current rules", step=0.2)
    site.steer("elm")
    assert broken(connections) == 0


def test_a_filter_of_source_ips_keeps_it_off(idle):
    """The switch filters IPv4, and the node's own firewall filters IPv6."""
    for i, (where, family, hook, match) in enumerate((("lan", "bridge", "prerouting", "iifname elm ip"),
                                                      ("elm", "inet", "output", "oifname eth0 ip6"))):
        idle.net.run(where, "nft", "-f", "-", stdin=f"""table {family} guard {{
            chain c {{
                type filter hook {hook} priority 0
                {match} saddr != {{ {idle.at["elm"][i]}, {VIPS[i]} }} meta l4proto tcp drop
            }}
        }}""")
    idle.start()
    idle.until_status("oak", lambda s: "elm does not return test packets" in s.get("reason", "") and verified(s) == 2)
    assert verified(idle.status("elm")) == 0
    connections = idle.open_through("oak")
    idle.steer("fir")
    assert broken(connections) == 0
    idle.steer("elm")
    assert broken(connections) == len(connections)


@pytest.mark.parametrize(("small", "large"), [("1400", "1500"), ("1499", "1500"), ("1500", "9000")])
def test_a_node_with_a_smaller_mtu_is_not_asked(idle, small, large):
    """Like many network cards, a veth receives a little more than its MTU."""
    for name in NODES:
        idle.net.run("lan", "ip", "link", "set", name, "mtu", large)
        idle.net.run(name, "ip", "link", "set", "eth0", "mtu", small if name == "elm" else large)
    idle.start()
    idle.until_active("elm")
    idle.until_status("fir", lambda s: "elm does not return test packets" in s.get("reason", "") and verified(s) == 2)


def test_a_switch_with_a_smaller_mtu_fails_the_test(idle):
    idle.net.run("lan", "ip", "link", "set", "elm", "mtu", "1400")
    idle.start()
    idle.until_status("fir", lambda s: "elm does not return test packets" in s.get("reason", "") and verified(s) == 2)


def cache_path_mtu(site, name, peer):
    """The node is told that its echo replies to the peer were too big. A hostNetwork Pod hears that about a masqueraded client."""
    ends = [socket.inet_pton(family, site.at[n][k]) for k, family in enumerate((socket.AF_INET, socket.AF_INET6)) for n in (name, peer)]
    errors = ((socket.AF_INET, 1, with_checksum(struct.pack("!BB2xI BxH4xBB2x4s4s 8x", 3, 4, 1420, 0x45, 1500, 64, 1, *ends[:2]), 2)),
              (socket.AF_INET6, 58, struct.pack("!B3xI B3xHBB16s16s B7x", 2, 1420, 0x60, 1460, 58, 64, *ends[2:], 129)))
    for to, (family, protocol, error) in zip(site.at[name], errors, strict=True):
        with InNamespace(site.net._name(peer)), socket.socket(family, socket.SOCK_RAW, protocol) as s:
            s.sendto(error, (to, 0))
    until(lambda: all("mtu 1420" in site.net.run(name, "ip", "route", "get", ip) for ip in site.at[peer]), PATIENCE, "the cached MTUs")


def test_a_cached_path_mtu_fails_no_test_and_stops_no_search(idle):
    """fir's peers cannot return full-size packets to it. Each connection starts its search with such a packet."""
    for name in "oak", "elm":
        cache_path_mtu(idle, name, "fir")
    idle.start()
    idle.until_active()
    for entry, then in ("oak", "fir"), ("elm", "fir"), ("fir", "elm"):
        for family in "-4", "-6":
            idle.net.run("client", "ip", family, "route", "flush", "cache")
        connections = idle.open_through(entry, 2)
        sizes = [client.getsockopt(TCP, socket.TCP_MAXSEG) for client, _ in connections]
        assert min(sizes) > 1420
        idle.steer(then)
        for connection, size, segments in zip(connections, sizes, (1, 8, 1, 8), strict=True):
            assert broken([connection], size * segments) == 0


def test_a_kernel_without_dup(idle, tmp_path):
    idle.start("oak", "elm", program=without_expressions(tmp_path, "dup"))
    idle.start("fir")
    idle.until_active()
    assert ["device iif" in ruleset(idle, name) for name in NODES] == [False, False, True]
    connections = [c for name in NODES for c in idle.open_through(name)]
    for name in NODES:
        idle.steer(name)
        assert broken(connections, 10000) == 0


@pytest.mark.parametrize(("missing", "module"), [(["objref"], "nft_objref"), (["dup", "TEE"], "nft_dup_ipv4")])
def test_a_node_without_peers_names_its_missing_module(idle, tmp_path, missing, module):
    idle.start("oak", program=without_expressions(tmp_path, *missing))
    idle.until_status("oak", lambda s: module in s.get("reason", ""))


def test_status_says_why_it_is_off(idle):
    idle.net.run("oak", "nft", "flush", "ruleset")
    idle.net.run("elm", "ip", "link", "add", "kube-dummy-if", "type", "bridge")
    idle.start("oak", "elm")
    idle.start("fir", prefix=("setpriv", "--bounding-set=-net_admin"))
    for name, reason in ("oak", "kube-proxy does not run here"), ("elm", "IPVS is not supported"), ("fir", "lacks the NET_ADMIN"):
        idle.until_status(name, lambda s, reason=reason: reason in s.get("reason", ""))
        assert reason in steellb("status", "--control-socket", idle.socket_path(name)).stdout
        assert "steellb" not in ruleset(idle, name)
    idle.add_proxy("oak")
    idle.until_status("oak", lambda s: "does not forward connections in this subnet" in s.get("reason", ""))


def test_the_first_service_brings_no_advice(idle):
    """elm finds kube-proxy's rules later than oak."""
    [web] = idle.api.list("services")["items"]
    idle.api.delete("services", "web", "default")
    idle.net.run("elm", "nft", "flush", "ruleset")
    idle.start("oak", "elm")
    until(lambda: "no Service has an IP yet" in idle.status("oak").get("reason", ""), 2 * PATIENCE, "the reason", step=0.1)
    until(lambda: sum(m["alive"] for m in idle.whole_status("oak")["members"]) == 2, 2 * PATIENCE, "elm", step=0.1)
    idle.api.put("services", web)
    first = until(lambda: re.search("elm .*", idle.status("oak")["reason"]), 2 * PATIENCE, "oak misses elm", step=0.1)
    assert first[0] == "elm has not replied yet"


@pytest.mark.parametrize("interface", ["cilium_host", "bpfin.cali"])
def test_rules_of_kube_proxy_do_not_count_beside_an_ebpf_proxy(idle, interface):
    idle.net.run("oak", "ip", "link", "add", interface, "type", "bridge")
    idle.start("oak")
    idle.until_status("oak", lambda s: interface in s.get("reason", ""))
    assert "steellb" not in ruleset(idle, "oak")


def drop_short_packets(site, interface):
    """What Cilium's programs do with the speaker's test. tests/plugins has the real ones."""
    site.net.run("oak", "nft", f"table netdev {interface} {{ chain c {{ type filter hook egress device {interface} priority 0; "
                               "meta protocol ip6 meta length < 34 drop; }; }")


def test_a_change_of_ciliums_mode_is_noticed(idle):
    """The bridge without a carrier must not look like a drop, and the Pod's link and the bridge's port must not be tested."""
    idle.net.run("oak", "ip", "-batch", "-", stdin=(
        "link add cilium_host up type veth peer name cilium_net\nlink set cilium_net up\n"
        "link add docker0 up type bridge\naddr add 203.0.113.1/28 dev docker0\n"
        "link add port up master docker0 type veth peer name unplugged\n"
        f"link add lxc1 up type veth peer name eth1 netns {idle.net._name('pod-oak')}\n"))
    idle.net.run("pod-oak", "ip", "link", "set", "eth1", "up")
    for interface in "cilium_host", "port", "lxc1":
        drop_short_packets(idle, interface)
    idle.start()
    idle.until_active()
    drop_short_packets(idle, "eth0")
    idle.until_status("oak", lambda s: "Cilium replaces kube-proxy or filters the traffic of eth0" in s.get("reason", ""))
    idle.net.run("oak", "nft", "delete table netdev eth0")
    idle.until_active()


@pytest.mark.threads
def test_drain_waits_for_the_connections_of_the_node(site, tmp_path):
    def drain(*flags):
        return site.net.popen("client", binary(), "drain", "oak", "--kubeconfig", f"{site.net.folder}/kubeconfig", *flags,
                              env={**netns.ENV, "PATH": f"{tmp_path}:{netns.ENV['PATH']}"}, stdout=subprocess.PIPE, text=True)
    (tmp_path / "kubectl").write_text(f"#!/bin/sh\nexec {binary()} status -o json --control-socket {site.socket_path('oak')}\n")
    (tmp_path / "kubectl").chmod(0o755)
    connections = site.open_through("oak", 2)
    site.open_through("elm")
    drained = node("oak")
    drained["metadata"]["annotations"] = {"steellb.io/drain": "true"}
    site.api.put("nodes", drained)
    for flags, status in ((), 0), (("--wait", "--timeout=1ms"), 1):
        with drain("-o", "json", *flags) as command:
            assert (json.load(command.stdout)["connections"], command.wait()) == (4, status)
    with drain("--wait", "--timeout=30s") as command:
        assert "is being drained" in command.stdout.readline()
        assert command.stdout.readline() == "open connections through node oak: 4\n"
        for client, pod in connections:
            client.close()
            pod.close()
        assert command.stdout.read().endswith(": 0\nnode oak can be switched off\n") and command.wait() == 0

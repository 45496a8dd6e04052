# SPDX-License-Identifier: Apache-2.0
"""The real program loads each nftables table into the kernel, at the limits of the manual and just above them."""
import ipaddress
import re
import socket
import struct

import pytest

from lab import bgp, lan, netns
from lab.folder import PATIENCE, Folder, Process, endpoints, l2_advertisement, node, pool, service
from lab.forwarding import VIPS, Site, broken, ip_packet
from lab.netns import InNamespace, mac_bytes, until

pytestmark = [pytest.mark.full,
              pytest.mark.skipif(bool(netns.missing(tools=("ip", "nft"))), reason=str(netns.missing(tools=("ip", "nft"))))]

FAMILIES = ("ip", "ip6")
PEERS_MAX, FLOWS_MAX, CLIENTS_MAX, SLOTS_MAX, RETURN_INTERFACES_MAX = 127, 263168, 65535, 32, 3


def addresses(family, first, count):
    """They start at 198.18.0.0 or 2001:db8::, plus `first`."""
    base = ipaddress.ip_address("198.18.0.0" if family == "ip" else "2001:db8::")
    return [str(base + first + i) for i in range(count)]


def relay_table(site):
    return re.search(r"steellb_relay_\w+", site.net.run("oak", "nft", "list", "tables"))[0]


def listing(net, family, kind, table, name):
    """A table that has an owner can only be listed as a part of the ruleset."""
    if table:
        return net.run("oak", "nft", "list", kind, family, table, name, check=False)
    found = re.search(rf"\t{kind} {name} {{.*?\n\t}}", net.run("oak", "nft", "list", "ruleset", family, check=False), re.DOTALL)
    return found[0] if found else ""


def with_ips(made, ips):
    return {**made, "status": {"loadBalancer": {"ingress": [{"ip": ip} for ip in ips]}}}


def slice_of(name, family, pods, ports):
    """`pods`: the node of each IP."""
    made = endpoints(name, list(pods.values()))
    made["metadata"]["name"] = f"{name}-{family}"
    for entry, ip in zip(made["endpoints"], pods, strict=True):
        entry["addresses"] = [ip]
    return {**made, "addressType": "IPv4" if family == "ip" else "IPv6", "ports": ports}


@pytest.fixture
def site(net):
    with Site(net, ("oak", "elm")) as made:
        yield made


# --- connection forwarding ---


@pytest.mark.parametrize("peers, services", [(PEERS_MAX, 0), (PEERS_MAX + 1, 0), (PEERS_MAX, 3000)])
def test_peers_of_the_relay_table(site, peers, services):
    """A restarted speaker adopts the peers that it finds in the kernel, so they need not exist."""
    site.start("oak")
    until(lambda: site.net.run("oak", "nft", "list", "tables").count("steellb_relay") == 2, PATIENCE, "the tables")
    site.kill("oak")
    table, ips = relay_table(site), {family: addresses(family, 0x4100, services) for family in FAMILIES}
    for family in FAMILIES:
        site.net.run("oak", "nft", "-f", "-", stdin="".join(f"add element {family} {table} verified {{ 02:00:00:00:01:{i:02x} . {ip} }}\n"
                                                            for i, ip in enumerate(addresses(family, 0x200, peers))))
    site.api.put("ipaddresspools", pool("home", "198.18.64.0/18", VIPS[1] + "/128", "2001:db8::4000/114"))
    site.api.put("services", *(with_ips(service(f"s{i}", "IPv4", "IPv6"), pair) for i, pair in enumerate(zip(*ips.values(), strict=True))))
    site.start("oak", flags=("--forward-connections", "--log-level=error"))  # the Services have no endpoints
    for family in FAMILIES:
        until(lambda family=family: listing(site.net, family, "chain", table, "stray").count("dup to") == PEERS_MAX, 2 * PATIENCE,
              "a rule for each peer")
        assert set(ips[family]) <= set(re.findall(r"([\w.:]+) timeout", listing(site.net, family, "set", table, "addresses")))
    site.until_status("oak", lambda s: [len(link["peers"]) for link in s["links"]] == [PEERS_MAX] * 2)
    site.start("elm")
    site.until_status("oak", lambda s: "elm is beyond the limit of 127 peers" in s.get("reason", ""))
    site.processes["oak"].terminate()
    assert site.processes["oak"].wait(PATIENCE) == 0


@pytest.mark.parametrize("family", FAMILIES)
def test_connections_survive_full_sets_of_flows(site, family):
    site.start()
    site.until_active()
    table, clients = relay_table(site), addresses(family, 0x10000, FLOWS_MAX // 1028)
    vip = VIPS[FAMILIES.index(family)]

    def add(name, set_name, keys):
        site.net.run(name, "nft", "-f", "-", stdin=f"add element {family} {table} {set_name} {{ {','.join(keys)} }}\n", timeout=120)

    for name, set_name, mark in ("elm", "flows", " . 1"), ("oak", "served", ""):
        for at in range(0, len(clients), 32):
            add(name, set_name, (f"{client} . {vip} . {port} . 80{mark}" for client in clients[at:at + 32] for port in range(1, 1029)))
        with pytest.raises(Exception, match="Too many open files|No space"):  # the kernel's error is ENFILE
            add(name, set_name, [f"{clients[0]} . {vip} . 2000 . 80{mark}"])
    connections = site.open_through("oak")
    site.steer("elm")
    assert broken(connections, 10000) == 0


# --- dead-node avoidance ---


def divert(site, live, ports, **spec):
    """Starts the speakers, and kills elm, which has one endpoint of each family."""
    site.api.put("services", with_ips(service("web", "IPv4", "IPv6", ports=ports, **spec), VIPS))
    site.api.put("endpointslices", {**endpoints("web", []), "ports": ports})
    for family, dead in zip(FAMILIES, site.pods["elm"], strict=True):
        pods = dict.fromkeys(addresses(family, 0xfe00, live), "oak") | {dead: "elm"}
        site.api.put("endpointslices", slice_of("web", family, pods, ports))
    site.start(flags=("--avoid-dead-nodes", "--answer-ping"))
    site.until_members("oak")
    site.net.run("lan", "ip", "link", "set", "elm", "down")
    site.kill("elm")
    until(lambda: site.whole_status("oak")["rules"]["divertedPorts"] == 2 * len(ports), 2 * PATIENCE, "the diversion")
    until(lambda: all(listing(site.net, "inet", "set", None, f"dead{n}").count(ip) == len(ports)
                      for n, ip in zip((4, 6), site.pods["elm"], strict=True)), 2 * PATIENCE, "the dead endpoints", step=0.3)


@pytest.mark.parametrize("live", [SLOTS_MAX, SLOTS_MAX + 1])
def test_endpoints_of_the_address_table(site, live):
    ports = [{"name": f"p{k}", "port": 10000 + k, "protocol": "UDP"} for k in range(100)]
    divert(site, live, ports)
    for n, vip in zip((4, 6), VIPS, strict=True):
        assert listing(site.net, "inet", "map", None, f"live{n}_{SLOTS_MAX - 1}").count(vip + " . ") == len(ports)


def datagram(source, to):
    """An IP packet for UDP port 53."""
    if "." in to:
        return b"\x08\x00" + ip_packet(source, to, socket.IPPROTO_UDP, struct.pack("!HHHH", 1024, 53, 8, 0))
    ends = socket.inet_pton(socket.AF_INET6, source) + socket.inet_pton(socket.AF_INET6, to)
    checksum = lan.checksum(ends + struct.pack("!IIHHH", 8, socket.IPPROTO_UDP, 1024, 53, 8)) or 0xffff
    return b"\x86\xdd" + struct.pack("!IHBB", 6 << 28, 8, socket.IPPROTO_UDP, 64) + ends + struct.pack("!HHHH", 1024, 53, 8, checksum)


def test_clients_of_the_address_table(site):
    """The proxy sends every client to the dead endpoint. The table holds such a packet back, as long as it can remember the client."""
    site.net.run("oak", "nft", "-f", "-", stdin="".join(
        f"add rule {family} kube-proxy services udp dport 53 dnat to {dead}\n"
        f"add chain {family} kube-proxy late {{ type filter hook postrouting priority 200; }}\n"
        f"add rule {family} kube-proxy late {family} daddr {dead} counter drop\n"
        for family, dead in zip(FAMILIES, site.pods["elm"], strict=True)))
    divert(site, 1, [{"port": 53, "protocol": "UDP"}], sessionAffinity="ClientIP")
    ethernet = mac_bytes(site.net.mac("oak", "eth0")) + mac_bytes(site.net.mac("client", "eth0"))
    with InNamespace(site.net._name("client")), socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as s:
        s.bind(("eth0", 0))
        for family, vip in zip(FAMILIES, VIPS, strict=True):
            for client in addresses(family, 0xff00, CLIENTS_MAX + 3):
                s.send(ethernet + datagram(client, vip))
            assert "packets 3 " in site.net.run("oak", "nft", "list", "chain", family, "kube-proxy", "late")


# --- steellb run --forward ---


def test_a_large_dnat_table(net):
    """The ports are not consecutive, so each has its own rules."""
    ports, pods = [{"name": f"p{k}", "port": 10000 + 2 * k, "protocol": "UDP"} for k in range(500)], 4
    lan.build_lan(net, ["oak"])
    lan.forward(net, "oak")
    folder = Folder(f"{net.folder}/cluster")
    folder.put("all.yaml", node("oak"), pool("home", VIPS[0] + "/32", VIPS[1] + "/128"), l2_advertisement(),
               service("web", "IPv4", "IPv6", ports=ports),
               *(slice_of("web", family, dict.fromkeys(addresses(family, 0xfe00, pods), "oak"), ports) for family in FAMILIES))
    process = Process(net, "oak", folder.path, "--forward=all")
    try:
        until(lambda: listing(net, "inet", "chain", None, "arriving").count(" dnat ") == 2 * pods * len(ports), 2 * PATIENCE, "all rules",
              step=0.3)
    finally:
        process.stop()


# --- the return path ---


@pytest.mark.parametrize("links", [RETURN_INTERFACES_MAX, RETURN_INTERFACES_MAX + 1])
def test_interfaces_of_the_return_table(net, links):
    """A peer without a session is used if no other peer on its interface has one."""
    lan.namespaces(net, "oak", "routers")
    peers, ips = [], {family: addresses(family, 0x10000, 4000)[::2] for family in FAMILIES}
    for i in range(1, links + 1):
        net.veth("oak", f"eth{i}", "routers", f"eth{i}")
        lan.address(net, "oak", f"eth{i}", f"198.18.{i}.2/24", f"2001:db8:{i}::2/64")
        peers += [bgp.bgp_peer(f"r{i}-{k}", ip) for k, ip in enumerate((f"198.18.{i}.1", f"2001:db8:{i}::1"))]
    for peer in peers:
        peer["metadata"]["annotations"] = {"steellb.io/return": "same-way"}
    folder = Folder(f"{net.folder}/cluster")
    folder.put("all.yaml", node("oak"), bgp.bgp_advertisement(), *peers,
               pool("home", *(ip + "/32" for ip in ips["ip"]), *(ip + "/128" for ip in ips["ip6"])))
    process = Process(net, "oak", folder.path, "--return-path")
    try:
        for family, option in zip(FAMILIES, ("-4", "-6"), strict=True):
            until(lambda family=family: listing(net, family, "chain", None, "requests").count("iifname") == 2 * RETURN_INTERFACES_MAX,
                  PATIENCE, "a rule for each interface, and one for its subnet")
            assert set(ips[family]) <= set(re.findall(r"[\w.:]+", listing(net, family, "set", None, "addresses")))
            assert net.run("oak", "ip", option, "rule").count("fwmark") == 3 * RETURN_INTERFACES_MAX
        assert process.status() and ("3 other interfaces, which is the limit" in process.log()) == (links > RETURN_INTERFACES_MAX)
    finally:
        process.stop()
    assert "fwmark" not in net.run("oak", "ip", "rule")

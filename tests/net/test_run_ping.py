# SPDX-License-Identifier: Apache-2.0
"""`steellb run --answer-ping`: an address answers while it is announced, and nothing else changes."""
import subprocess

import pytest

from lab import lan, netns
from lab.folder import PATIENCE, Process, endpoints, l2_advertisement, pool, service, steellb
from lab.netns import until

VIP, VIP6 = "198.18.0.10", "2001:db8::10"
WEB = (service("web", "IPv4", "IPv6"), endpoints("web", ["oak"]))


@pytest.fixture
def host():
    """The client has the hardware address of the node for good, so its packets arrive also while nothing is announced."""
    reason = netns.missing(("ip", "nft", "ping"))
    if reason:
        pytest.skip(reason)
    with netns.Net() as net:
        lan.build_lan(net)
        lan.address(net, "oak", "eth0", "198.18.2.1/15", "2001:db8::2:1/64")
        for ip in (VIP, VIP6):
            net.run("client", "ip", "neighbour", "add", ip, "lladdr", net.mac("oak", "eth0"), "dev", "eth0")
        c = lan.Cluster(net)
        for name in ("elm", "fir"):
            c.folder.remove(f"node-{name}.yaml")
        c.folder.put("cluster.yaml", pool("home", VIP + "/32", VIP6 + "/128"), l2_advertisement())
        try:
            yield c
        finally:
            c.print_logs()
            c.close()


def answers(host, ip):
    """Always with one identifier, as a ping that runs all the time: connection tracking knows it."""
    return f"from {ip}:" in host.net.run("client", "ping", "-n", "-c1", "-W0.3", "-e7", ip, check=False)


def test_only_while_it_is_announced(host):
    host.start("oak", args=["--answer-ping"])
    for is_announced in (False, True, False, True):
        host.folder.put("web.yaml", *(WEB if is_announced else ()))
        for ip in (VIP, VIP6):
            until(lambda ip=ip, wanted=is_announced: answers(host, ip) == wanted, PATIENCE, f"{ip} answers: {is_announced}")


def test_other_ports_are_left_alone(host):
    """The host forwards the address to another machine."""
    net = host.net
    lan.forward(net, "oak")
    net.veth("oak", "eth1", "elm", "eth1")
    lan.address(net, "oak", "eth1", "192.0.2.1/24")
    lan.address(net, "elm", "eth1", "192.0.2.2/24")
    lan.address(net, "elm", "lo", VIP + "/32")
    net.run("elm", "ip", "route", "add", "default", "via", "192.0.2.1")
    net.run("oak", "ip", "route", "add", VIP, "via", "192.0.2.2")
    server = net.popen("elm", "python3", "-c", "import socket; socket.create_server(('', 81)).accept()[0].send(b'elm')")
    host.folder.put("web.yaml", *WEB)
    host.start("oak", args=["--answer-ping"])
    until(lambda: VIP in net.run("oak", "nft", "list", "ruleset"), PATIENCE, "the rules")
    client = net.command("client", "python3", "-c", f"import socket; print(socket.create_connection(('{VIP}', 81), 1).recv(9))")
    until(lambda: b"elm" in subprocess.run(client, capture_output=True, check=False).stdout, PATIENCE, "an answer")
    net.stop(server)


def test_it_announces_without_the_capability(host):
    host.folder.put("web.yaml", *WEB)
    path = f"{host.net.folder}/oak.sock"
    host.processes["oak"] = Process(host.net, "oak", host.folder.path, "--answer-ping", socket_path=path,
                                    prefix=("setpriv", "--bounding-set=-net_admin", "--inh-caps=-net_admin"))
    host.processes["oak"].ready()
    host.until_answered(VIP, "oak")
    assert "NO RULES IN NFTABLES: the capability NET_ADMIN is missing" in steellb("status", "--control-socket", path).stdout


def test_the_table_of_another_process_is_waited_for(host):
    host.folder.put("web.yaml", *WEB)
    host.start("oak", args=["--answer-ping"])
    table = host.net.run("oak", "nft", "list", "tables").split()[-1]
    host.processes.pop("oak").stop()
    other = host.net.popen("oak", "nft", "-i", stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
    other.stdin.write(f"add table inet {table} {{ flags owner; }}\n".encode())
    other.stdin.flush()
    until(lambda: table in host.net.run("oak", "nft", "list", "tables"), PATIENCE, "the other table")
    host.start("oak", args=["--answer-ping"])
    host.processes["oak"].until_status(lambda s: s["announcing"] and "another process" in s["rules"].get("obstacle", ""))
    other.communicate()
    until(lambda: answers(host, VIP), PATIENCE, "an answer")

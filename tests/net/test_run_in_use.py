# SPDX-License-Identifier: Apache-2.0
"""An address that is new in the folder, and that a host of the network has already."""
import ipaddress
import json
import pathlib

import pytest

from lab import lan, netns
from lab.folder import GOSSIP_KEY, NODES, Process, binary, endpoints, l2_advertisement, node, pool, service

VIP, VIP6 = "198.18.0.10", "2001:db8::10"
NODE = "oak"
SIX = {"IPv4": (VIP, "198.18.2.1/15", ()), "IPv6": (VIP6, "2001:db8::2/64", ("IPv6",))}


@pytest.fixture
def cluster():
    with netns.Net() as net:
        lan.build_lan(net)
        c = lan.Cluster(net)
        for other in set(NODES) - {NODE}:  # several nodes without gossip cannot identify a foreign host
            c.folder.remove(f"node-{other}.yaml")
        try:
            yield c
        finally:
            c.print_logs()
            c.close()


def start(cluster, family="IPv4", in_use=None):
    """Starts one node."""
    address, own, _ = SIX[family]
    lan.address(cluster.net, NODE, "eth0", own)
    made = pool("home", address + ("/29" if family == "IPv4" else "/125"))
    if in_use:
        made["metadata"]["annotations"] = {"steellb.io/in-use": in_use}
    cluster.folder.put("cluster.yaml", made, l2_advertisement())
    cluster.start(NODE)
    return cluster.processes[NODE]


def add_service(cluster, family="IPv4"):
    address, _, families = SIX[family]
    cluster.folder.put("web.yaml", service("web", *families, loadBalancerIP=address), endpoints("web", [NODE]))


def is_announced(status):
    return bool(status["announcing"])


@pytest.mark.parametrize("family", SIX)
def test_a_warning(cluster, family):
    process = start(cluster, family, in_use="warn")
    lan.address(cluster.net, "client", "eth0", SIX[family][0] + ("/32" if family == "IPv4" else "/128"))
    add_service(cluster, family)
    process.until_log("warn", "another host has the address", "event=addressInUse", f"ip={SIX[family][0]}",
                      f"an unknown host ({cluster.net.mac('client', 'eth0')}) has {SIX[family][0]}, which is new here")
    process.until_status(is_announced, "it is announced nevertheless")


def test_held_back(cluster):
    process = start(cluster, in_use="hold")
    lan.address(cluster.net, "client", "eth0", VIP + "/32")
    add_service(cluster)
    process.until_log("another host has the address", "which is therefore not announced (see steellb.io/in-use)")
    assert not is_announced(process.status())
    cluster.net.run("client", "ip", "addr", "del", VIP + "/32", "dev", "eth0")
    process.until_status(is_announced, "the host has given it up")


def host_address(cluster, verb, family="IPv4"):
    cluster.net.run("client", "ip", "addr", verb, SIX[family][0] + ("/32" if family == "IPv4" else "/128"), "dev", "eth0")


def until_held(process):
    process.until_status(lambda status: any(a["cause"] == "held" for a in status["asking"]), "it is held")
    assert "serviceAnnounced" not in process.log()


def restart(cluster, *names, args=()):
    for name in names:
        cluster.processes.pop(name).stop()
    cluster.start(*names, args=args)
    return cluster.processes[names[0]]


@pytest.mark.parametrize("family", SIX)
def test_held_by_default_until_it_was_announced_once(cluster, family):
    process = start(cluster, family)
    host_address(cluster, "add", family)
    add_service(cluster, family)
    until_held(process)
    process.kill()
    cluster.start(NODE)
    process = cluster.processes[NODE]
    until_held(process)
    told = json.loads(cluster.net.run(NODE, binary(), "explain", "web", "-ojson", "--control-socket", process.socket_path, check=False))
    assert "is not announced" in told["verdict"] and cluster.net.mac("client", "eth0") in told["summary"]["cause"]
    assert "that host another address" in told["summary"]["next"] and "steellb.io/in-use=warn" in told["summary"]["next"]
    host_address(cluster, "del", family)
    process.until_status(is_announced, "the host has given it up")
    process.stop()
    host_address(cluster, "add", family)
    process = restart(cluster, NODE)
    process.until_status(is_announced, "it is announced again")
    assert "addressInUse" not in process.log()


def test_a_service_that_is_added_between_two_runs_is_held(cluster):
    start(cluster).stop()
    host_address(cluster, "add")
    add_service(cluster)
    until_held(restart(cluster, NODE))


@pytest.mark.parametrize("restarts", [False, True])
def test_a_removed_service_is_checked_when_it_returns(cluster, restarts):
    process = start(cluster)
    add_service(cluster)
    process.until_status(is_announced, "it is announced")
    cluster.folder.remove("web.yaml")
    process.until_status(lambda status: not status["services"], "it is removed")
    if restarts:
        process = restart(cluster, NODE)
    host_address(cluster, "add")
    add_service(cluster)
    process.until_status(lambda status: any(a["cause"] == "held" for a in status["asking"]), "it is held")


def test_the_removal_of_one_service_holds_no_shared_ip(cluster):
    def put(name, port, nodes):
        shared = service(name, loadBalancerIP=VIP, ports=[{"port": port}], annotations={"metallb.io/allow-shared-ip": "both"})
        cluster.folder.put(f"{name}.yaml", shared, endpoints(name, nodes))

    process = start(cluster)
    put("web", 80, [])
    put("mail", 25, [NODE])
    process.until_status(lambda status: is_announced(status) and len(status["services"]) == 2, "the IP is announced")
    put("mail", 25, [])
    process.until_status(lambda status: not is_announced(status), "no Service has an endpoint")
    cluster.folder.remove("mail.yaml")
    process.until_status(lambda status: len(status["services"]) == 1, "one is removed")
    host_address(cluster, "add")
    put("web", 80, [NODE])
    process.until_status(is_announced, "it is announced again")


def test_a_hold_survives_a_start_without_the_service(cluster):
    process = start(cluster)
    host_address(cluster, "add")
    add_service(cluster)
    until_held(process)
    shown = cluster.net.run(NODE, binary(), "status", "--control-socket", process.socket_path)
    assert f"default/web {VIP} waits until node {NODE} finds no other host with the IP\n" in shown
    cluster.processes.pop(NODE).stop()
    cluster.folder.remove("web.yaml")
    cluster.start(NODE)
    add_service(cluster)
    until_held(cluster.processes[NODE])


def test_a_hold_survives_a_read_only_state(cluster):
    process = start(cluster)
    host_address(cluster, "add")
    add_service(cluster)
    until_held(process)
    process.stop()
    read_only = ("sh", "-ec", 'mount --bind "$0" "$0"; mount -o remount,bind,ro "$0"; exec "$@"', netns.STATE_DIRECTORY)
    process = cluster.processes[NODE] = Process(cluster.net, NODE, cluster.folder.path, prefix=read_only).ready()
    until_held(process)
    process.until_log("warn", "the state cannot be updated")


@pytest.mark.parametrize("family", SIX)
def test_the_first_start_holds_a_requested_ip(cluster, family):
    host_address(cluster, "add", family)
    add_service(cluster, family)
    until_held(start(cluster, family))


def test_the_vip_of_the_control_plane_is_never_held(cluster):
    host_address(cluster, "add")
    objects = service("control-plane", loadBalancerIP=VIP), endpoints("control-plane", [NODE])
    for each in objects:
        each["metadata"]["namespace"] = "kube-system"
    cluster.folder.put("vip.yaml", *objects)
    process = start(cluster)
    process.until_status(is_announced, "it is announced")
    assert "addressInUse" not in process.log()


@pytest.mark.parametrize("family", SIX)
@pytest.mark.parametrize("end", ["address", "warn"])
def test_a_hold_survives_a_start_without_an_address(cluster, family, end):
    """As in a boot with DHCP. A second Service shows when the first one would have been announced."""
    process = start(cluster, family)
    host_address(cluster, "add", family)
    add_service(cluster, family)
    until_held(process)
    cluster.processes.pop(NODE).stop()
    cluster.net.run(NODE, "ip", "addr", "flush", "dev", "eth0", "scope", "global")
    cluster.folder.put("zzz.yaml", service("zzz", *SIX[family][2]), endpoints("zzz", [NODE]))
    cluster.start(NODE)
    process = cluster.processes[NODE]
    process.until_log("serviceAnnounced", "default/zzz")
    assert SIX[family][0] not in [a["address"] for a in process.status()["announcing"]]
    if end == "address":
        lan.address(cluster.net, NODE, "eth0", SIX[family][1])
        process.until_log("event=addressInUse", f"ip={SIX[family][0]}", "not announced")
    else:
        made = pool("home", SIX[family][0] + ("/29" if family == "IPv4" else "/125"))
        made["metadata"]["annotations"] = {"steellb.io/in-use": "warn"}
        cluster.folder.put("cluster.yaml", made, l2_advertisement())
        process.until_log("serviceAnnounced", "default/web")


@pytest.mark.parametrize("family, router", [("IPv4", "198.18.0.1"), ("IPv6", "fe80::1")])
def test_the_default_router_causes_no_hold(cluster, family, router):
    """It has a virtual IPv4 address, or proxy NDP for one IPv6 address."""
    process = start(cluster, family)
    if family == "IPv4":
        host_address(cluster, "add")
    else:
        lan.address(cluster.net, "client", "eth0", router + "/64")
        cluster.net.run("client", "sysctl", "-qw", "net.ipv6.conf.all.forwarding=1", "net.ipv6.conf.eth0.proxy_ndp=1",
                        "net.ipv6.neigh.eth0.proxy_delay=0")
        cluster.net.run("client", "ip", "neighbour", "add", "proxy", VIP6, "dev", "eth0")
    cluster.net.run(NODE, "ip", "route", "add", "default", "via", router, "dev", "eth0")
    add_service(cluster, family)
    process.until_log("event=addressInUse", "which is new here")
    process.until_status(is_announced, "it is announced")


AT = {name: f"198.18.2.{i}" for i, name in enumerate(NODES, 1)}
GOSSIP = ("--peers=" + ",".join(AT.values()), GOSSIP_KEY)


def start_group(cluster):
    cluster.folder.put("cluster.yaml", pool("home", VIP + "/29"), l2_advertisement())
    for name in NODES:
        cluster.folder.put(f"node-{name}.yaml", node(name))
        lan.address(cluster.net, name, "eth0", AT[name] + "/15")
    cluster.start(args=GOSSIP)
    cluster.until_adopted(lambda status: sum(member["alive"] for member in status["members"]) == len(NODES))


def until_elected(cluster):
    return netns.until(lambda: [n for n, p in cluster.processes.items() for s in p.status()["services"] if s.get("node") == n])[0]


def test_a_hold_survives_failovers_and_a_restart_of_all_nodes(cluster):
    start_group(cluster)
    host_address(cluster, "add")
    add_service(cluster)
    until_held(cluster.processes[until_elected(cluster)])
    restart(cluster, *NODES, args=GOSSIP)
    cluster.until_adopted(lambda status: sum(member["alive"] for member in status["members"]) == len(NODES))
    while cluster.processes:
        process = cluster.processes.pop(until_elected(cluster))
        until_held(process)
        process.stop()


def test_a_hold_survives_the_reinstallation_of_each_node(cluster):
    start_group(cluster)
    host_address(cluster, "add")
    add_service(cluster)
    until_held(cluster.processes[until_elected(cluster)])
    for name in NODES:
        process = cluster.processes.pop(name)
        process.stop()
        assert "serviceAnnounced" not in process.log()
        files = pathlib.Path(netns.STATE_DIRECTORY).glob(f"*-{name}/ips.json")
        (saved,) = (path for path in files if cluster.folder.path in path.read_text())
        saved.unlink()
        cluster.start(name, args=GOSSIP)
        cluster.until_adopted(lambda status: sum(member["alive"] for member in status["members"]) == len(NODES))
    while cluster.processes:
        process = cluster.processes.pop(until_elected(cluster))
        until_held(process)
        process.stop()


def test_only_the_elected_node_reports_a_held_ip(cluster):
    def probed():
        return [a["cause"] for p in cluster.processes.values() for a in p.status()["asking"]]
    start_group(cluster)
    host_address(cluster, "add")
    add_service(cluster)
    netns.until(lambda: probed() == ["held"], 30, "no other node probes it")
    host_address(cluster, "del")
    netns.until(lambda: probed() not in ([], ["held"]), 30, "it is probed again")
    assert not any("addressConflict" in process.log() for process in cluster.processes.values())


def test_a_node_that_is_cut_off_ends_no_hold(cluster):
    """Its link keeps the carrier, but it hears neither the host nor the other nodes."""
    start_group(cluster)
    host_address(cluster, "add")
    add_service(cluster)
    elected = until_elected(cluster)
    process = cluster.processes[elected]
    until_held(process)
    cluster.net.run("lan", "ip", "link", "set", elected, "nomaster")
    process.until_status(lambda status: not any(a["cause"] == "held" for a in status["asking"]), "the host is silent")
    cluster.net.run("lan", "ip", "link", "set", elected, "master", "br0")
    until_held(process)
    assert not any("serviceAnnounced" in p.log() for p in cluster.processes.values())


def test_no_node_holds_what_another_has_announced(cluster):
    start_group(cluster)
    add_service(cluster)
    cluster.processes[until_elected(cluster)].until_status(is_announced, "it is announced")
    saved = [path for path in pathlib.Path(netns.STATE_DIRECTORY).glob("*/ips.json") if cluster.folder.path in path.read_text()]
    assert len(saved) == len(NODES)
    netns.until(lambda: all(VIP in path.read_text() and '"new"' not in path.read_text() for path in saved), what="all nodes know it")
    host_address(cluster, "add")
    while cluster.processes:
        process = cluster.processes.pop(until_elected(cluster))
        process.until_status(is_announced, "it is announced")
        process.stop()
        assert "addressInUse" not in process.log()


def test_not_asked(cluster):
    process = start(cluster, in_use="ignore")
    lan.address(cluster.net, "client", "eth0", VIP + "/32")
    add_service(cluster)
    process.until_status(is_announced, "it is announced")
    assert "addressInUse" not in process.log()


@pytest.mark.parametrize("family", SIX)
def test_a_host_with_the_end_of_the_pool_is_no_proxy(cluster, family):
    process = start(cluster, family)
    first = ipaddress.ip_address(SIX[family][0])
    addresses = list(ipaddress.ip_network((first, first.max_prefixlen - 3), strict=False))
    for address in (first, *addresses[-4:]):
        lan.address(cluster.net, "client", "eth0", f"{address}/{first.max_prefixlen}")
    add_service(cluster, family)
    until_held(process)


def add_gateway(cluster, family="IPv4", nodes=(NODE,)):
    address = SIX[family][0]
    lan.address(cluster.net, "client", "eth0", address + ("/32" if family == "IPv4" else "/128"))
    for name in nodes:
        cluster.net.run(name, "ip", "route", "replace", "default", "via", address, "dev", "eth0", "onlink")


@pytest.mark.parametrize("family", SIX)
def test_the_default_gateway_is_held_also_after_a_restart(cluster, family):
    add_gateway(cluster, family)
    start(cluster, family)
    add_service(cluster, family)
    for is_last in (False, True):
        process = cluster.processes[NODE]
        process.until_log("event=addressInUse", "the default gateway", "not announced")
        assert not is_announced(process.status())
        if not is_last:
            process.stop()
            cluster.start(NODE)


@pytest.mark.parametrize("family, routes", [
    ("IPv4", ["nexthop via 198.18.0.253 nexthop via {0} nexthop via 198.18.0.254"]),
    ("IPv6", ["via 2001:db8::fe metric 10", "metric 20 nexthop via 2001:db8::fd nexthop via {0}"]),
    ("IPv4", ["via 198.18.0.253 metric 10", "via {0} metric 20"])], ids=["multipath", "IPv6", "backup"])
def test_a_default_route_that_is_added_later(cluster, family, routes):
    address = SIX[family][0]
    add_service(cluster, family)
    process = start(cluster, family)
    process.until_status(is_announced, "it is announced")
    lan.address(cluster.net, "client", "eth0", address + ("/32" if family == "IPv4" else "/128"))
    for route in routes:
        cluster.net.run(NODE, "ip", "-" + family[-1], "route", "add", "default", *route.format(address).split())
    process.until_log("event=addressInUse", "the default gateway", "not announced")
    process.until_status(lambda status: not is_announced(status), "it is held")


def start_without_router(cluster, family):
    cluster.net.run(NODE, "ip", "route", "replace", "default", "via", SIX[family][0], "dev", "eth0", "onlink")
    process = start(cluster, family)
    add_service(cluster, family)
    process.until_status(is_announced, "it is announced")
    return process


def test_a_router_that_starts_later(cluster):
    process = start_without_router(cluster, "IPv4")
    add_gateway(cluster)
    cluster.ear.socket.send(lan.request(cluster.mac, VIP, VIP))
    process.until_log("event=addressInUse", "the default gateway", "not announced")
    cluster.until_answered(VIP)
    assert "addressConflict" not in process.log()


def test_an_ipv6_router_that_starts_later(cluster):
    """It does not announce its IP, so only a probe finds it. Neither an answer nor a probe may fail its duplicate address detection."""
    def is_held():
        if "dadfailed" in cluster.net.run("client", "ip", "addr"):  # because of the node's first announcements
            cluster.net.run("client", "ip", "addr", "del", VIP6 + "/128", "dev", "eth0")
            cluster.net.run("client", "ip", "addr", "add", VIP6, "dev", "eth0")
        return not is_announced(process.status())

    ear = lan.Ear(cluster.net, protocol=0x86dd)
    process = start_without_router(cluster, "IPv6")
    sources = [f[22:38] for f in ear.frames() if f[6:12] == cluster.mac_of(NODE) and f[20] == 58 and f[54] == 135]
    assert sources and bytes(16) not in sources
    cluster.net.run("client", "sysctl", "net.ipv6.conf.eth0.accept_dad=1", "net.ipv6.conf.eth0.dad_transmits=1")
    cluster.net.run("client", "ip", "addr", "add", VIP6, "dev", "eth0")
    netns.until(is_held, 60, "it is held", step=0.5)
    process.until_log("event=addressInUse", "the default gateway", "not announced")


def test_a_gateway_that_no_other_host_has_is_announced(cluster):
    add_gateway(cluster)
    cluster.net.run("client", "ip", "addr", "del", VIP + "/32", "dev", "eth0")
    add_service(cluster)
    start(cluster).until_status(is_announced, "it is announced")


def test_an_explicit_warn_announces_the_gateway(cluster):
    add_gateway(cluster)
    process = start(cluster, in_use="warn")
    add_service(cluster)
    process.until_status(is_announced, "it is announced")


def test_no_other_node_takes_the_gateway(cluster, tmp_path):
    at = {name: f"198.18.2.{i}" for i, name in enumerate(NODES, 1)}
    (tmp_path / "secret").write_text("MDEyMzQ1Njc4OWFiY2RlZg")
    add_gateway(cluster, nodes=NODES)
    cluster.folder.put("cluster.yaml", pool("home", VIP + "/29"), l2_advertisement())
    for name in NODES:
        cluster.folder.put(f"node-{name}.yaml", node(name))
        lan.address(cluster.net, name, "eth0", at[name] + "/15")
    add_service(cluster)
    for name in NODES:
        cluster.start(name, args=("--peers=" + ",".join(at.values()), "--bind=" + at[name], f"--secret-file={tmp_path}/secret"))
    cluster.until_adopted(lambda status: sum(member["alive"] for member in status["members"]) == len(NODES))
    while cluster.processes:
        elected = netns.until(lambda: [n for n, p in cluster.processes.items() if p.status()["services"][0].get("node") == n])[0]
        process = cluster.processes[elected]
        process.until_log("event=addressInUse", "the default gateway")
        process.stop()
        assert "serviceAnnounced" not in process.log()
        del cluster.processes[elected]

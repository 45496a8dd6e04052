# SPDX-License-Identifier: Apache-2.0
"""The network limits of the man pages, at the limit and just beyond it."""
import contextlib
import socket

import pytest
from test_run_members import Nodes

from lab import lan, netns
from lab.bgp import bgp_advertisement, bgp_peer
from lab.folder import PATIENCE, Folder, Process, endpoints, l2_advertisement, node, pool, service
from lab.netns import until
from lab.speaker_pair import AT, SpeakerPair

pytestmark = [pytest.mark.full,
              pytest.mark.skipif(bool(netns.missing(tools=("ip", "nft"))), reason=str(netns.missing(tools=("ip", "nft"))))]


def make_folder(net, name):
    made = Folder(f"{net.folder}/{name}")
    made.put("base.yaml", node("oak"), pool("home", "198.18.64.0/24"), bgp_advertisement())
    return made


@pytest.fixture
def folder(net):
    lan.build_lan(net, ("oak",))
    return make_folder(net, "manifests")


def add_subnets(net, count):
    """Connects oak to 198.18.N.0/24, each on an interface of its own, for N from 64."""
    for n in range(64, 64 + count):
        net.veth("oak", f"vlan{n}", "client", f"vlan{n}")
        lan.address(net, "oak", f"vlan{n}", f"198.18.{n}.254/24")


def test_diversions_of_one_node(net):
    def put(number, port_count, pairs):
        ports = [{"name": f"p{k}", "port": 10000 + k, "protocol": "UDP"} for k in range(port_count)]
        status = {"loadBalancer": {"ingress": [{"ip": f"198.18.64.{number}"}]}}
        pair.api.put("endpointslices", {**endpoints(f"media{number}", list(AT) * pairs), "ports": ports})
        pair.api.put("services", {**service(f"media{number}", ports=ports), "status": status})

    def until_diverted(services, ports):
        pair.until_status(lambda s: (len(s["announcing"]), s["rules"]["divertedPorts"]) == (services, ports), f"{ports} diverted ports")

    with SpeakerPair(net) as pair:
        for number in range(1, 21):
            put(number, 100, 100)
        pair.start("--avoid-dead-nodes")
        pair.kill_elm()
        until_diverted(20, 2000)
        put(21, 1, 1)
        until_diverted(21, 2000)
        for name in "media21", "media1":  # media21 would get the free room at its next evaluation
            pair.api.delete("services", name, "default")
        until_diverted(19, 1900)
        put(22, 2, 1)
        until_diverted(20, 1902)


def test_connection_forwarding_has_no_limit_of_interfaces(net):
    with SpeakerPair(net) as pair:
        add_subnets(net, 17)
        pair.put({f"web{n}": f"198.18.{n}.1" for n in range(64, 81)})
        pair.start("--forward-connections")
        pair.until_status(lambda s: len(s["connectionForwarding"]["links"]) == 17, "all interfaces")


def test_bgp_peers_of_one_node(net, folder):
    peers = [bgp_peer(f"tor{i:04}", f"2001:db8:1::{i + 1:x}", routerID="192.0.2.1") for i in range(1025)]
    folder.put("peers.yaml", *peers[:1024])
    oak = Process(net, "oak", folder.path).ready()
    oak.until_status(lambda s: len(s["bgp"]["peers"]) == 1024)
    assert "too many peers" not in oak.log()
    folder.put("peers.yaml", *peers)
    oak.until_log("too many peers for one node", "tor1024")
    assert len(oak.status()["bgp"]["peers"]) == 1024
    oak.stop()


def test_routes_in_a_shared_session(net, folder):
    lan.address(net, "oak", "eth0", "198.18.0.21/24")
    other = make_folder(net, "other")
    for one in (folder, other):
        one.put("peer.yaml", bgp_peer("tor", "198.18.0.22"))
    services = [make(f"web{i}") for i in range(65) for make in (service, endpoints)]
    folder.put("services.yaml", *services[:-2])
    owner = Process(net, "oak", other.path).ready()
    lender = Process(net, "oak", folder.path, "--forward=local").ready()
    owner.until_status(lambda s: s["bgp"]["prefixes"] == 64)
    assert "more than 64 routes" not in lender.log()
    folder.put("services.yaml", *services)
    lender.until_log("more than 64 routes")
    lender.until_status(lambda s: s["bgp"]["prefixes"] == 65)
    lender.stop()
    owner.stop()


def test_interfaces_with_a_return_path(net, folder):
    add_subnets(net, 4)
    peers = [bgp_peer(f"tor{n}", f"198.18.{n}.253") for n in range(64, 68)]
    for peer in peers:
        peer["metadata"]["annotations"] = {"steellb.io/return": "same-way"}
    folder.put("peers.yaml", *peers)
    oak = Process(net, "oak", folder.path, "--return-path").ready()
    oak.until_status(lambda s: sum("which is the limit" in p.get("returnObstacle", "") for p in s["bgp"]["peers"]) == 1)
    oak.stop()


def test_processes_that_share_a_session(net, folder):
    lan.address(net, "oak", "eth0", "198.18.0.21/24")
    peer = bgp_peer("tor", "198.18.0.22")
    folder.put("peer.yaml", peer)
    owner = Process(net, "oak", folder.path).ready()

    def lend(number):
        own = make_folder(net, f"lender{number}")
        own.put("all.yaml", peer, service("web", loadBalancerIP=f"198.18.64.{number}"), endpoints("web"))
        return Process(net, "oak", own.path, "--forward=local").ready()

    lenders = [lend(number) for number in range(1, 9)]
    owner.until_status(lambda s: s["bgp"]["prefixes"] == 8)
    assert "cannot accept connections" not in owner.log()
    lenders.append(lend(9))
    owner.until_log("cannot accept connections")
    assert owner.status()["bgp"]["prefixes"] == 8
    for lender in lenders[:8]:
        lender.stop()
    owner.until_status(lambda s: s["bgp"]["prefixes"] == 1)
    lenders[8].stop()
    owner.stop()


@pytest.fixture
def hosts(net):
    """Two hosts of `steellb run --peers` that have not started yet."""
    made = Nodes(net, ["oak", "elm"])
    made.folder.remove("web.yaml")
    made.folder.put("cluster.yaml", pool("home", "198.18.0.128/25"), l2_advertisement())
    yield made
    for process in made.processes.values():
        process.stop()


def announced(process):
    return len(process.status()["announcing"])


@pytest.mark.parametrize("length", [255, 256])
def test_length_of_a_node_name(net, hosts, length):
    name = "n" * length
    hosts.folder.put("node-long.yaml", node(name))
    oak = Process(net, "oak", hosts.folder.path, "--peers", hosts.address("elm"), "--bind", hosts.address("oak"),
                  "--secret-file", hosts.secret, name=name)
    if length == 255:
        oak.ready().stop()
    else:
        assert oak.process.wait(PATIENCE) == 1 and "the node name is longer than 255 bytes" in oak.log()


def test_addresses_that_a_host_cannot_serve(net, hosts):
    """oak cannot serve an IP that is also on one of its interfaces."""
    def put(count):
        hosts.folder.put("web.yaml", *(make(f"web{i:02}") for i in range(count) for make in (service, endpoints)))

    lan.address(net, "oak", "lo", *(f"198.18.0.{128 + i}/32" for i in range(25)))
    net.run("oak", "sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=1")
    put(24)
    oak, elm = hosts.start_all("--forward=local").processes.values()
    until(lambda: (announced(oak), announced(elm)) == (0, 24), PATIENCE, "all IPs on elm")
    assert "too many IPs that this host cannot serve" not in oak.log()
    put(25)
    oak.until_log("too many IPs that this host cannot serve", "count=25")
    until(lambda: announced(oak) + announced(elm) == 25 and announced(elm) >= 24, PATIENCE, "24 IPs on elm")


def test_failing_probes_of_one_host(net, hosts):
    """Port 8080 is open on both hosts, and port 8081 only on elm."""
    def probed(name, port, nodes):
        annotations = {"steellb.io/probe": f"tcp:{port}", "steellb.io/probe-interval": "1s"}
        made = endpoints(name, nodes)
        for i, endpoint in enumerate(made["endpoints"]):
            endpoint["addresses"] = [f"198.18.0.{100 + hosts.names.index(nodes[i])}"]
        return service(name, annotations=annotations, externalTrafficPolicy="Local"), made

    def put(failing, only_on_elm=0):
        kinds = [(8080, hosts.names)] * 8 + [(8081, hosts.names)] * failing + [(8081, ["elm"])] * only_on_elm
        hosts.folder.put("web.yaml", *(o for i, kind in enumerate(kinds) for o in probed(f"web{i:02}", *kind)))

    def is_settled(total=24):
        on_oak = {entry["address"] for entry in oak.status()["announcing"]}
        return on_oak and on_oak <= {f"198.18.0.{128 + i}" for i in range(8)} and len(on_oak) + announced(elm) == total

    with contextlib.ExitStack() as servers:
        for place, port in (("oak", 8080), ("elm", 8080), ("elm", 8081)):
            s = servers.enter_context(net.socket(place, None, socket.AF_INET, socket.SOCK_STREAM))
            s.bind(("", port))
            s.listen(4096)
        put(16)
        oak, elm = hosts.start_all().processes.values()
        until(lambda: oak.log().count("is not ready") >= 16 and is_settled(), PATIENCE, "only working Services on oak")
        for only_on_elm in (0, 1):  # the 17th Service is deleted, or loses its endpoint on oak
            put(17)
            until(lambda: (announced(oak), announced(elm)) == (0, 25), PATIENCE, "all Services on elm")
            put(16, only_on_elm)
            until(lambda: is_settled(24 + only_on_elm), PATIENCE, "working Services back on oak")


@pytest.mark.unsanitized
@pytest.mark.parametrize("count, namespace, length", [(65536, "default", 7), (32768, "n" * 44, 63)], ids=["count", "size"])
def test_services_without_pins(hosts, count, namespace, length):
    """A Service takes 21 bytes besides its namespace and name. The first 20 names are shorter, for the header and the revision."""
    def write(file, names):
        spec = {"type": "LoadBalancer", "ports": [{"port": 80}]}
        hosts.folder.put(file, *({"apiVersion": "v1", "kind": "Service", "metadata": {"namespace": namespace, "name": name}, "spec": spec}
                                 for name in names))

    hosts.folder.put("cluster.yaml", pool("home", "2001:db8::/64"))
    write("many.yaml", (f"s{i:05}".ljust(length - (i < 20), "x") for i in range(count)))
    hosts.start("oak")
    oak = hosts.processes["oak"].ready()
    assert "too many addresses without pins" not in oak.log()
    write("more.yaml", ["z"])
    oak.until_log("too many addresses without pins", f"services={count + 1}")

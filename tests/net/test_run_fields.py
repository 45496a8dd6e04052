# SPDX-License-Identifier: Apache-2.0
"""The fields that decide who may connect with `steellb run --forward`, and where to. cluster/test_run_like_kube_proxy.py compares the
rules for fixed files with kube-proxy. These tests cover edits, invalid input, and what the process reports."""
import errno
import socket
import struct

import pytest

from lab import netns
from lab.folder import PATIENCE, Folder, Process, binary, l2_advertisement, node, pool, service, steellb
from lab.netns import InNamespace, until
from lab.proxied import BACKENDS, HOST, OWN, Attempt, Proxied, slice_of
from lab.saved_rules import check_reload

pytestmark = pytest.mark.skipif(bool(netns.missing(tools=("nft",))), reason=str(netns.missing(tools=("nft",))))

VIP, VIP6, SERVER = "198.18.64.1", "2001:db8:a::1", BACKENDS[4][0]
RANGE, INSIDE, OUTSIDE, CLIENT6 = "198.18.130.0/24", "198.18.130.7", "198.18.131.7", "2001:db8:c::7"
ANNOTATION = "service.beta.kubernetes.io/load-balancer-source-ranges"
BOTH = [{"name": "t", "port": 22}, {"name": "u", "port": 22, "protocol": "UDP"}]
SERVED = f"{SERVER} 22"


def backend(ports=None, address=SERVER, **more):
    return slice_of("web", "v6" if ":" in address else "v4", [address], ports, **{"nodeName": "oak", **more})


def web(*families, **spec):
    return service("web", *families, **{"ports": BOTH, **spec})


class Site(Proxied):
    def __init__(self, net):
        super().__init__(net, "oak")
        self.folder, self.run = Folder(f"{net.folder}/manifests"), None
        self.folder.put("pool.yaml", node("oak"), pool("home", VIP + "/32", VIP6 + "/128"), l2_advertisement())

    def start(self, *objects, args=("--forward=all",)):
        self.folder.put("web.yaml", *objects)
        self.run = Process(self.net, "oak", self.folder.path, *args).ready()
        self.callback(self.run.stop)
        self.run.until_log("service has an address")

    def expect(self, want):
        """`want` has the answer for each attempt."""
        until(lambda: self.ask(list(want)) == list(want.values()), PATIENCE, str(want))

    def explain(self, *args):
        return self.net.run("oak", "env", "STEELLB_NO_CONNECT=1", binary(), "explain", "web", "--control-socket", self.run.socket_path,
                            *args, check=False)


@pytest.fixture(name="site")
def make_site(net):
    with Site(net) as site:
        yield site


def both(source, answer):
    return {Attempt(source, VIP, 22, protocol): answer for protocol in ("TCP", "UDP")}


def test_a_new_range_ends_udp_flows_but_no_tcp_connection(site):
    site.start(web(), backend())
    site.expect(both(OUTSIDE, SERVED))
    with InNamespace(site.net._name("oak-s")):
        listener = site.enter_context(socket.create_server((SERVER, 7)))
    site.folder.put("web.yaml", web(ports=[*BOTH, {"name": "echo", "port": 7}]), backend())
    until(lambda: "dport 7 " in site.net.run("oak", "nft", "list", "ruleset"), PATIENCE, "the rule")
    tcp, *flows = (site.enter_context(site.open(a))
                   for a in (Attempt(OUTSIDE, VIP, 7), Attempt(INSIDE, VIP, 22, "UDP"), Attempt(OUTSIDE, VIP, 22, "UDP")))
    listener.settimeout(PATIENCE)
    accepted = site.enter_context(listener.accept()[0])
    accepted.settimeout(PATIENCE)
    assert site.answers(flows, PATIENCE) == [SERVED, SERVED]

    site.folder.put("web.yaml", web(ports=[*BOTH, {"name": "echo", "port": 7}], loadBalancerSourceRanges=[RANGE]), backend())
    site.expect(both(INSIDE, SERVED) | both(OUTSIDE, None) | both(OWN[4], None))
    assert site.answers(flows, 1) == [SERVED, None]
    tcp.send(b"still")
    assert accepted.recv(8) == b"still"
    assert f"only clients in {RANGE} may connect" in site.explain("-v")
    check_reload(site.net, "oak")
    site.folder.put("web.yaml", web(), backend())
    site.expect(both(OUTSIDE, SERVED))


@pytest.mark.parametrize("bad", [{"loadBalancerSourceRanges": [RANGE, "198.18.131.0/33"]}, {"loadBalancerSourceRanges": [""]},
                                 {"annotations": {ANNOTATION: f"{RANGE} 198.18.131.0/24"}}], ids=["length", "empty", "no comma"])
def test_an_invalid_range_admits_nobody(site, bad):
    others = backend(), backend(address=BACKENDS[6][0])
    site.start(web("IPv4", "IPv6"), *others)
    site.expect(both(INSIDE, SERVED) | {Attempt(CLIENT6, VIP6, 22): f"{BACKENDS[6][0]} 22"})
    site.folder.put("web.yaml", web("IPv4", "IPv6", **bad), *others)
    site.run.until_log("default/web", "is not a CIDR, so no client may connect")
    site.expect(both(INSIDE, None) | both(OUTSIDE, None) | {Attempt(CLIENT6, VIP6, 22): None})
    said = site.explain("-v")
    assert "default/web does not answer" in said and "is not a CIDR" in said and "nly clients in" not in said
    checked = steellb("check", "-f", site.folder.path)
    assert checked.returncode == 1 and "default/web" in checked.stdout and "is not a CIDR" in checked.stdout


def test_the_ranges_guard_the_listeners_of_the_host(site):
    """This node has no endpoint, so it translates nothing."""
    site.assign(VIP)
    site.start(web(annotations={ANNOTATION: RANGE}), backend(nodeName="elm"), args=["--forward=local"])
    site.expect(both(OUTSIDE, None) | both(INSIDE, HOST) | {Attempt(OUTSIDE, VIP, 80): HOST})


def test_the_ranges_guard_an_sctp_port(site):
    site.assign(VIP)
    site.start(web(ports=[*BOTH, {"name": "s", "port": 9, "protocol": "SCTP"}], loadBalancerSourceRanges=[RANGE]), backend())
    site.expect(both(INSIDE, SERVED))
    with site.net.socket("oak", "eth0", socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_SCTP) as server:
        for source in (OUTSIDE, INSIDE):
            with site.net.socket(site.clients, "eth0", socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_SCTP) as s:
                s.bind((source, 0))
                s.sendto(struct.pack("!HHII", 1024, 9, 0, 0), (VIP, 0))
        server.settimeout(PATIENCE)
        assert server.recvfrom(64)[1][0] == INSIDE


def test_thousands_of_ranges(site):
    ranges = [f"198.18.{128 + i // 128}.{i % 128 * 2}/32" for i in range(5000)]
    site.start(web(loadBalancerSourceRanges=ranges), backend())
    site.expect(both("198.18.160.2", SERVED) | both("198.18.160.3", None))


def test_a_udp_flow_follows_the_port_of_the_slice(site):
    site.start(web(), backend(BOTH))
    site.expect(both(INSIDE, SERVED))
    flow = site.enter_context(site.open(Attempt(INSIDE, VIP, 22, "UDP")))
    assert site.answers([flow], PATIENCE) == [SERVED]
    site.folder.put("web.yaml", web(), backend([{**port, "port": 2222} for port in BOTH]))
    until(lambda: site.answers([flow]) == [f"{SERVER} 2222"], PATIENCE, "the new port")


@pytest.mark.parametrize("offered, listed", [([2222, 22], [2222, 22]), ([22], [2222, 22]), ([2222, 22], [2222])])
def test_ports_without_names_keep_their_numbers(site, offered, listed):
    site.start(service("web", ports=[{"port": port} for port in offered]), backend([{"port": port} for port in listed]))
    site.expect({Attempt(INSIDE, VIP, port): f"{SERVER} {port}" for port in offered})


def test_a_port_that_the_slice_lacks(site):
    site.assign(VIP)
    site.start(web(), backend([{**BOTH[0], "name": "other"}, BOTH[1]]))
    site.expect({Attempt(INSIDE, VIP, 22): None, Attempt(INSIDE, VIP, 22, "UDP"): SERVED})
    with site.open(Attempt(INSIDE, VIP, 22)) as client:  # a client must not hang
        until(lambda: client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == errno.ECONNREFUSED or
              client.connect_ex((VIP, 22)) == errno.ECONNREFUSED, PATIENCE, "a reset")
    words = 'lists no TCP port with the name "t"'
    site.run.until_log("port 22 lacks endpoints")
    assert words in steellb("check", "-f", site.folder.path).stdout
    assert "is degraded" in site.explain() and words in site.explain()


def test_fields_without_their_usual_effect_are_named(site):
    site.start(web(), backend())
    assert " warning " not in site.run.log() and "Warning" not in site.explain()
    odd = web(ports=[{"name": "t", "port": 22, "nodePort": 30022, "targetPort": "ssh"}, {"name": "s", "port": 9, "protocol": "SCTP"}],
              externalIPs=["198.51.100.1"], trafficDistribution="PreferSameNode", sessionAffinity="ClientIP", externalTrafficPolicy="Local")
    odd["metadata"]["labels"] = {"service.kubernetes.io/service-proxy-name": "other"}
    named = {**slice_of("web", "names", ["db.example"]), "addressType": "FQDN"}
    site.folder.put("web.yaml", odd, backend(hints={"forNodes": [{"name": "oak"}]}), named)
    for words in ("nodePort", "9/SCTP", "spec.externalIPs is not forwarded", "trafficDistribution", "sessionAffinity", "service-proxy-name",
                  "externalTrafficPolicy: Local", "hints of EndpointSlice web-v4", "web-names is not used", "targetPort that is a name"):
        site.run.until_log("default/web", words)
        assert words in site.explain()


@pytest.mark.parametrize("ranges", [{"loadBalancerSourceRanges": [RANGE]}, {"annotations": {ANNOTATION: RANGE}}],
                         ids=["field", "annotation"])
def test_nothing_claims_a_restriction_without_forward(site, ranges):
    site.start(web(**ranges), backend(), args=())
    site.run.until_log("default/web", "has no effect without --forward")
    assert "any client may connect" in site.explain()
    for said in (site.explain("-v"), site.explain("-o", "json"), steellb("explain", "web", "-v", "-f", site.folder.path).stdout):
        assert "only clients" not in said.lower()

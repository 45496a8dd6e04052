# SPDX-License-Identifier: Apache-2.0
"""`steellb run --forward` and the annotation steellb.io/probe: connections reach an endpoint that is ready, on whichever node."""
import collections
import http.server
import pathlib
import re
import select
import signal
import socket
import threading
import time

import pytest
from test_run_members import VIP, Nodes

from lab import netns
from lab.folder import NODES, PATIENCE, binary, endpoints, is_sanitizer_build, l2_advertisement, pool, service
from lab.netns import InNamespace, until
from lab.saved_rules import check_reload, tables_after_boot
from lab.site import Site, http_get

pytestmark = pytest.mark.skipif(bool(netns.missing(tools=("ip", "nft"))), reason=str(netns.missing(tools=("ip", "nft"))))

VIP6 = "2001:db8::10"
SOON = 3  # seconds until an endpoint that is not ready has lost the address: an interval, the time limit, and gossip


class Server(http.server.ThreadingHTTPServer):
    """Replies with the name of its node, or not at all if `status` is 0."""
    daemon_threads = True
    address_family = socket.AF_INET6  # also accepts IPv4

    def __init__(self, net, name):
        self.name, self.status = name, 200
        self.requests = []  # (path, Host header)
        with InNamespace(net._name(name)):
            super().__init__(("::", 8080), Handler)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def end(self):
        self.shutdown()
        self.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_GET(self):
        self.server.requests.append((self.path, self.headers["Host"]))
        while self.server.status == 0:
            time.sleep(0.05)
        self.send_response(self.server.status)
        self.end_headers()
        self.wfile.write(self.server.name.encode())


class Web(Nodes):
    def __init__(self, net, *args, families=("IPv4",)):
        super().__init__(net, list(NODES))
        if "IPv6" in families:
            self.folder.put("cluster.yaml", pool("home", VIP + "/32", VIP6 + "/128"), l2_advertisement())
            for name, address in {"client": "2001:db8::1", **{n: self.lan_address(n, "IPv6") for n in self.names}}.items():
                net.run(name, "ip", "address", "add", address + "/64", "dev", "eth0", "nodad")
        self.folder.put("web.yaml", *map(self.endpoint_slice, families), service(
            "web", *families, annotations={"steellb.io/probe": "http:8080/ready", "steellb.io/probe-interval": "200ms"},
            externalTrafficPolicy="Local", ports=[{"port": 80, "protocol": "TCP", "targetPort": 8080}]))
        self.servers = {n: Server(net, n) for n in self.names}
        self.start_all(*args)

    def lan_address(self, name, family):
        return {"IPv4": "198.18.0.", "IPv6": "2001:db8::"}[family] + str(100 + self.names.index(name))

    def endpoint_slice(self, family):
        made = endpoints("web", self.names)
        made["metadata"]["name"], made["addressType"] = "web-" + family.lower(), family
        for endpoint in made["endpoints"]:
            endpoint["addresses"] = [self.lan_address(endpoint["nodeName"], family)]
        return made

    def ask(self, place="client", source=None, address=VIP):
        """The node that answers, or None."""
        return http_get(self.net, place, (address, 80), 1, source)

    def end(self):
        for s in self.servers.values():
            s.end()


@pytest.fixture(name="web")
def make_web(net):
    web = Web(net, "--forward", "local")
    until(web.ask, PATIENCE, "an answer")
    yield web
    web.end()


@pytest.mark.threads
def test_address_leaves_an_endpoint_that_is_not_ready(web):
    owner = web.owner()
    assert web.ask() == owner
    for status in (503, 0):
        web.servers[owner].status = status
        until(lambda gone=owner: web.ask() not in (None, gone), SOON, f"another node after status {status}")
        next_owner = web.owner()
        assert next_owner != owner and web.ask() == next_owner
        for node, answers in ((owner, "not ready"), (next_owner, "ready")):
            shown = web.net.run(node, binary(), "status", "--control-socket", web.processes[node].socket_path)
            assert f" from node {next_owner}; the endpoint on this node is {answers}\n" in shown
        web.servers[owner].status = 200
        until(lambda back=owner: web.ask() == back, PATIENCE, "the first owner again")
    assert "the endpoint on this node is not ready" in web.processes[owner].log()


def test_last_endpoint_keeps_the_address(web):
    order = [web.owner()]
    for _ in range(2):
        web.servers[order[-1]].status = 503
        order.append(until(lambda: (found := web.ask()) not in (None, *order) and found, PATIENCE, "the next owner"))
    web.servers[order[-1]].status = 503
    time.sleep(2)  # nothing must happen
    assert web.owner() == order[-1]
    web.servers[order[0]].status = 200
    until(lambda: web.ask() == order[0], PATIENCE, "the only one that is ready")


def test_local_processes_reach_their_own_endpoint(web):
    """The address is on no interface, and each node has a rule, owner or not."""
    for name in web.names:
        until(lambda n=name: web.ask(n) == n, PATIENCE, f"the endpoint on {name}")
        assert f" {VIP}/" not in web.net.run(name, "ip", "address")
    web.servers["oak"].status = 503
    until(lambda: web.ask("oak") in ("elm", "fir"), PATIENCE, "that of another node")


def test_probe_of_an_ipv6_endpoint_has_a_valid_host_header(net):
    """A server may answer 400 to an IPv6 address without brackets (RFC 9110 section 7.2)."""
    web = Web(net, "--forward", "local", families=["IPv6"])
    requests = until(lambda: web.servers["oak"].requests, PATIENCE, "a probe")
    assert requests[0] == ("/ready", f"[{web.lan_address('oak', 'IPv6')}]")
    web.end()


@pytest.mark.parametrize("addresses", [{"IPv4": VIP}, {"IPv4": VIP, "IPv6": VIP6}], ids=["ipv4", "dual-stack"])
def test_no_request_fails_when_the_owner_ends(net, addresses):
    """A connection that is open when the address moves still reaches the server that accepted it."""
    web = Web(net, "--forward", "local", families=list(addresses))
    owner = web.owner()
    until(lambda: all(web.ask(address=a) == owner for a in addresses.values()), PATIENCE, "answers of the owner")
    with InNamespace(net._name("client")):
        connections = [socket.create_connection((a, 80), timeout=PATIENCE) for a in addresses.values()]
    web.processes[owner].process.send_signal(signal.SIGTERM)
    until(lambda: all(web.ask(address=a) not in (None, owner) for a in addresses.values()), PATIENCE, "answers of the next owner")
    for connection in connections:
        with connection:
            connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
            assert connection.makefile().read().endswith(owner)
    web.end()


def test_all_endpoints_share_the_connections(net):
    web = Web(net, "--forward", "all")
    for name in web.names:
        net.run(name, "sysctl", "-qw", "net.ipv4.ip_forward=1")
    sources = [f"198.18.0.{i}" for i in [*range(20, 100), *range(110, 250)]]
    for source in sources:
        net.run("client", "ip", "address", "add", source + "/24", "dev", "eth0")
    until(web.ask, PATIENCE, "an answer")
    first = {s: web.ask(source=s) for s in sources}
    shares = collections.Counter(first.values())
    assert set(shares) == set(web.names)
    assert all(0.25 < count / len(sources) < 0.42 for count in shares.values()), shares
    assert {s: web.ask(source=s) for s in sources} == first  # a client keeps its endpoint
    gone = next(n for n in web.names if n != web.owner())
    web.servers[gone].status = 503
    until(lambda: {web.ask(source=s) for s in sources} == set(web.names) - {gone}, PATIENCE, "the other two")
    web.end()


def test_a_saved_ruleset_loads(net):
    web = Web(net, "--forward", "all", "--answer-ping", families=("IPv4", "IPv6"))
    for name in web.names:
        net.run(name, "sysctl", "-qw", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1")
    until(web.ask, PATIENCE, "an answer")
    web.processes[web.owner()].signal(signal.SIGTERM)
    saved = until(lambda: [rules for n in web.names if "ip6 steellb_stray" in (rules := net.run(n, "nft", "list", "ruleset", check=False))],
                  PATIENCE, "the table for open connections")
    assert "steellb_forward" in saved[0] and tables_after_boot(saved[0]) == []
    web.end()


@pytest.mark.threads
def test_a_udp_flow_follows_the_endpoints(net):
    """It begins before its port has a rule."""
    def receivers():
        flow.sendto(b"?", (VIP, 53))
        return [servers[s] for s in select.select(list(servers), [], [], 0.1)[0] if s.recv(1)]

    web = Web(net, "--forward", "all")
    servers = {net.socket(n, "eth0", socket.AF_INET, socket.SOCK_DGRAM, 0): n for n in web.names}
    for server, name in servers.items():
        net.run(name, "sysctl", "-qw", "net.ipv4.ip_forward=1")
        server.bind(("", 53))
    flow = net.socket("client", "eth0", socket.AF_INET, socket.SOCK_DGRAM, 0)
    until(web.ask, PATIENCE, "an answer")
    assert not receivers()
    for name in web.names[:2]:
        only = web.endpoint_slice("IPv4")
        only["endpoints"] = [e for e in only["endpoints"] if e["nodeName"] == name]
        web.folder.put("web.yaml", only, service("web", ports=[{"port": 53, "protocol": "UDP"}]))
        until(lambda name=name: receivers() == [name], PATIENCE, f"a datagram on {name}")
    web.end()


@pytest.mark.plain
def test_refused_probes_use_no_memory(net):
    """A sanitizer keeps freed memory, and reports a leak at the exit instead."""
    def anonymous_kib():
        return int(re.search(r"RssAnon:\s+(\d+)", pathlib.Path(f"/proc/{process.pid()}/status").read_text())[1])

    with Site(net) as hosts:
        process = hosts.write("--probe=https:1/readyz", "--probe-interval=100ms").start("cp1").processes["cp1"]
        process.until_log("it refuses the connection")
        time.sleep(1)
        before = anonymous_kib()
        time.sleep(5)  # 50 probes
        assert is_sanitizer_build() or anonymous_kib() - before < 200
        process.stop()


def test_a_port_range_shares_its_rules(net):
    def ask(port):
        return http_get(net, "client", (VIP, port), 1)

    web = Web(net, "--forward", "local")
    ports = [{"name": f"{protocol.lower()}{n}", "port": n, "protocol": protocol} for n in range(8000, 8100) for protocol in ("TCP", "UDP")]
    web.folder.put("web.yaml", web.endpoint_slice("IPv4"), service("web", ports=[*ports, {"name": "x", "port": 8100, "targetPort": 8080}]))
    until(lambda: ask(8080) and ask(8100), PATIENCE, "answers inside and after the range")
    assert ask(8081) is None
    saved = net.run(web.owner(), "nft", "list", "ruleset")
    assert saved.count(" dnat ") == 2 * 3 and tables_after_boot(saved) == []
    check_reload(net, web.owner())
    until(lambda: ask(8100), PATIENCE, "an answer after the reload")
    web.end()

# SPDX-License-Identifier: Apache-2.0
"""`steellb run --forward` and the annotation steellb.io/probe: connections reach an endpoint that is ready, on whichever node."""
import collections
import http.client
import http.server
import signal
import threading
import time

import pytest
from test_run_members import VIP, Nodes

from lab import netns
from lab.folder import NODES, PATIENCE, binary, endpoints, service
from lab.netns import InNamespace, until

pytestmark = pytest.mark.skipif(bool(netns.missing(tools=("ip", "nft"))), reason=str(netns.missing(tools=("ip", "nft"))))

SOON = 3  # seconds until an endpoint that is not ready has lost the address: an interval, the time limit, and gossip


class Server(http.server.ThreadingHTTPServer):
    """Replies with the name of its node, or not at all if `status` is 0."""
    daemon_threads = True

    def __init__(self, net, name):
        self.name, self.status, self.delay = name, 200, 0
        with InNamespace(net._name(name)):
            super().__init__(("0.0.0.0", 8080), Handler)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def end(self):
        self.shutdown()
        self.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_GET(self):
        while self.server.status == 0:
            time.sleep(0.05)
        if self.path == "/":
            time.sleep(self.server.delay)
        self.send_response(self.server.status)
        self.end_headers()
        self.wfile.write(self.server.name.encode())


class Web(Nodes):
    def __init__(self, net, *args):
        super().__init__(net, list(NODES))
        slices = endpoints("web", self.names)
        for endpoint in slices["endpoints"]:
            endpoint["addresses"] = [self.lan_address(endpoint["nodeName"])]
        self.folder.put("web.yaml", slices, service(
            "web", annotations={"steellb.io/probe": "http:8080/ready", "steellb.io/probe-interval": "200ms"},
            externalTrafficPolicy="Local", ports=[{"port": 80, "protocol": "TCP", "targetPort": 8080}]))
        self.servers = {n: Server(net, n) for n in self.names}
        self.start_all(*args)

    def lan_address(self, name):
        return f"198.18.0.{100 + self.names.index(name)}"

    def ask(self, place="client", source=None):
        """The node that answers, or None."""
        connection = http.client.HTTPConnection(VIP, 80, timeout=1, source_address=source and (source, 0))
        try:
            with InNamespace(self.net._name(place)):
                connection.connect()
            connection.request("GET", "/")
            return connection.getresponse().read().decode()
        except OSError:
            return None
        finally:
            connection.close()

    def end(self):
        for s in self.servers.values():
            s.end()


@pytest.fixture(name="web")
def make_web(net):
    web = Web(net, "--forward", "local")
    until(web.ask, PATIENCE, "an answer")
    yield web
    web.end()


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


def test_no_request_fails_when_the_owner_ends(web):
    """A request that is under way is answered by the server that got it, though the address has moved."""
    owner = web.owner()
    answers = []
    web.servers[owner].delay = 0.8
    asking = threading.Thread(target=lambda: answers.append(web.ask()))
    asking.start()
    time.sleep(0.2)  # it must have arrived
    web.processes[owner].process.send_signal(signal.SIGTERM)
    until(lambda: web.owners(*(n for n in web.names if n != owner)), PATIENCE, "the next owner")
    asking.join()
    assert answers == [owner]
    assert web.ask() != owner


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

# SPDX-License-Identifier: Apache-2.0
"""A routed cluster: nodes with kube-proxy behind a router that speaks BGP, and a client behind that.

    client 198.18.1.2 --- .1 router .1 --- 203.0.113.0/24 --- .11 oak, .12 elm, .13 fir
                                           192.0.2.0/24: the nodes reach the API server

    with built() as (net, plane, router): ...
    ask(net, VIP)       # ("oak", "203.0.113.12"): the server, and the client address that it saw

Each node has a server at an address of its own, which the others reach through it: what a Pod network would do.
"""
import contextlib
import itertools
import socket
import threading
import time

from lab.cluster import ControlPlane
from lab.folder import NODES
from lab.lan import address, forward, namespaces
from lab.netns import InNamespace, Net, until
from lab.objects import node_at
from lab.peers import Frr, Neighbor
from lab.plane import MANAGEMENT, PLANE
from lab.programs import PATIENCE

MY_AS, ROUTER_AS = 64512, 64513
ROUTER, CLIENT = "203.0.113.1", "198.18.1.2"
AT = {name: f"203.0.113.{11 + i}" for i, name in enumerate(NODES)}
AT6 = {name: f"2001:db8::{11 + i}" for i, name in enumerate(NODES)}
ENDPOINTS = {name: f"198.18.254.{1 + i}" for i, name in enumerate(NODES)}
PORT = 80
ANSWER_S = 3  # a missing route is reported at once; a SYN lost on a busy machine is retransmitted after a second
# A SYN that arrives before kube-proxy's rules leaves a conntrack entry without DNAT. For two minutes, that entry also breaks every new
# connection from the same port. So the client takes its ports in turn, from below the ephemeral range.
SOURCE_PORTS = itertools.cycle(range(10000, 32000))


# --- wires ---


def build_wires(net):
    namespaces(net, "plane", "lan", "router", "client", *NODES)
    forward(net, "router", *NODES)
    for ns in ("router", *NODES):
        net.run(ns, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/fib_multipath_hash_policy")
        net.veth(ns, "eth0", "lan", ns)
    net.bridge("lan", "br0", "router", *NODES)
    net.veth("router", "eth1", "client", "eth0")
    address(net, "router", "eth0", ROUTER + "/24", "2001:db8::1/64")
    address(net, "router", "eth1", "198.18.1.1/24")
    address(net, "client", "eth0", CLIENT + "/24")
    net.run("client", "ip", "route", "add", "default", "via", "198.18.1.1")
    for name in NODES:
        net.veth(name, "eth1", "plane", name)
        address(net, name, "eth0", AT[name] + "/24", AT6[name] + "/64")
        address(net, name, "eth1", MANAGEMENT[name] + "/24")
        address(net, name, "lo", ENDPOINTS[name] + "/32")
        net.run(name, "ip", "route", "add", "default", "via", ROUTER)
        for other in set(NODES) - {name}:
            net.run(name, "ip", "route", "add", ENDPOINTS[other], "via", AT[other])
    net.bridge("plane", "mgmt", *NODES)
    address(net, "plane", "mgmt", PLANE + "/24")


def cut(net, node):
    """Disconnects the node from the router's network without loss of carrier."""
    net.run("lan", "ip", "link", "set", node, "nomaster")


def mend(net, node):
    net.run("lan", "ip", "link", "set", node, "master", "br0")


# --- servers and clients ---


def serve(net, name):
    """Starts a server that replies with its name and the client's address. Ends when its socket is closed.

    The client closes first: TIME_WAIT sockets here would collide with new connections, whose ports kube-proxy picks at random."""
    with InNamespace(net._name(name)):
        listener = socket.create_server((ENDPOINTS[name], PORT))

    def answer(peer, address):
        with contextlib.suppress(OSError), peer:
            peer.settimeout(ANSWER_S)
            peer.sendall(f"{name} {address}".encode())
            peer.recv(1)

    def accept():
        """Each connection has a thread: if the router moves a connection to another node, its end never arrives here."""
        while True:
            try:
                peer, (address, _) = listener.accept()
            except OSError:
                return
            threading.Thread(target=answer, args=(peer, address), daemon=True).start()
    threading.Thread(target=accept, daemon=True).start()
    return listener


def _ask(address):
    with socket.socket() as s:
        s.settimeout(ANSWER_S)
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        s.bind(("", next(SOURCE_PORTS)))
        try:
            s.connect((address, PORT))
            return tuple(s.recv(64).decode().split())
        except OSError:
            return ()


def ask(net, address):
    """(name of the server, address it sees), or ()."""
    with InNamespace(net._name("client")):
        return _ask(address)


class Asking:
    """A client that sends requests in the background. `unanswered` are the times of requests without an answer.

    With `again`, a request without an answer is repeated once: a router that gets another set of next hops moves connections to
    nodes that do not know them, and FRR is without a route for a moment."""

    EVERY_S = 0.03

    def __init__(self, net, address, again=False):
        self.namespace, self.address, self.again = net._name("client"), address, again
        self.count, self.unanswered = 0, []
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self._run)

    def __enter__(self):
        self.began = time.monotonic()
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.stopped.set()
        self.thread.join()

    def until_count(self, count):
        until(lambda: self.count >= count, PATIENCE, f"{count} requests")

    def _run(self):
        with InNamespace(self.namespace):
            while not self.stopped.wait(self.EVERY_S):
                self.count += 1
                answer = _ask(self.address)
                if not answer and self.again:
                    time.sleep(self.EVERY_S)
                    answer = _ask(self.address)
                if not answer:
                    self.unanswered.append(time.monotonic() - self.began)


# --- the router and the cluster ---


def neighbors():
    """One neighbor for each node. BFD is enabled, but a node need not use it; see expect_bfd()."""
    return [Neighbor(address, asn=MY_AS, passive=True, graceful=True, bfd=True, families=("ipv4", "ipv6")) for address in AT.values()]


def expect_bfd(router, is_expected):
    """FRR 10 has no BGP session while BFD is down, so it gets BFD only for nodes that use it."""
    if Frr.release() >= (10, 0):
        router.configure(f"router bgp {ROUTER_AS}", *(f"{'' if is_expected else 'no '}neighbor {at} bfd" for at in AT.values()))


@contextlib.contextmanager
def built(proxy_mode="nftables"):
    """(net, plane, router), with nodes, kube-proxies (plane.proxies) and servers; no speaker.

    kube-proxy exits when the addresses of its Node change. A test that changes them passes None, and starts kube-proxy afterwards."""
    with Net() as net, contextlib.ExitStack() as closing:
        build_wires(net)
        for name in NODES:
            closing.enter_context(serve(net, name))
        router = Frr(net, "router", ROUTER_AS, ROUTER, neighbors()).start()
        expect_bfd(router, False)
        plane = closing.enter_context(ControlPlane(net=net, ns="plane", address=PLANE))
        plane.install()
        for name in NODES:
            plane.admin.create(node_at(name, AT[name]))
            if proxy_mode:
                plane.proxies[name] = plane.run_proxy(name, net, name, proxy_mode)
        yield net, plane, router

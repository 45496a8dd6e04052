# SPDX-License-Identifier: Apache-2.0
"""No client gets another client's data, while source ports are reused and the entry node dies, seems dead or restarts its speaker."""
import contextlib
import heapq
import itertools
import random
import resource
import selectors
import signal
import socket
import struct
import threading
import time

import pytest

from lab import netns
from lab.folder import NODES
from lab.forwarding import VIPS, Counter
from lab.netns import InNamespace
from lab.spread import Spread, block_gossip, flush_conntrack, pass_again

PORTS, OPEN = 2000, 700
RESET = struct.pack("ii", 1, 0)


class Traffic(threading.Thread):
    """A client sends the low byte of its port, and the Pod repeats it twice a second. Most connections are short, and a few
    last long enough to be given back."""

    def __init__(self, site):
        super().__init__(daemon=True)
        self.site, self.opened, self.is_over, self.random = site, 0, False, random.Random(1)
        self.selector, self.ends, self.served = selectors.DefaultSelector(), [], {}
        self.ports = itertools.cycle(range(10000, 32000))
        self.listener = site.listeners[NODES.index("fir")]
        self.listener.listen(4096)
        self.listener.setblocking(False)
        self.selector.register(self.listener, selectors.EVENT_READ)

    def connect(self):
        s, port = socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK), next(self.ports)
        s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET)
        s.bind(("", port))
        s.connect_ex((VIPS[0], 80))
        self.selector.register(s, selectors.EVENT_WRITE, port)
        life = self.random.choices([0.2, 4 * self.random.random(), 15 * self.random.random()], [84, 14, 2])[0]
        heapq.heappush(self.ends, (time.monotonic() + life, port, s))

    def on_ready(self, s, port):
        if s is self.listener:
            with contextlib.suppress(BlockingIOError):
                while peer := s.accept()[0]:
                    peer.setblocking(False)
                    self.selector.register(peer, selectors.EVENT_READ)
            return
        self.selector.unregister(s)
        with contextlib.suppress(OSError):
            if port:
                s.send(bytes([port % 256]))
                return
            if name := s.recv(1):
                self.opened += 1
                self.served[s] = name
                s.send(name)
                return
        if not port:
            s.close()

    def push(self):
        for s, name in list(self.served.items()):
            try:
                s.send(name)
            except OSError:
                del self.served[s]
                s.close()

    def run(self):
        due = 0
        with InNamespace(self.site.net._name("client")):
            while not self.is_over:
                for key, _ in self.selector.select(0.01):
                    self.on_ready(key.fileobj, key.data)
                while self.ends and self.ends[0][0] < time.monotonic():
                    s = heapq.heappop(self.ends)[2]
                    with contextlib.suppress(KeyError):
                        self.selector.unregister(s)
                    s.close()
                for _ in range(min(20, OPEN - len(self.ends))):
                    self.connect()
                if time.monotonic() > due:
                    due = time.monotonic() + 0.5
                    self.push()
        for s in *self.served, *(end[2] for end in self.ends):
            s.close()


def die(site):
    site.cut("oak")
    site.steer("elm")
    time.sleep(2)
    flush_conntrack(site, "oak")
    site.mend("oak")
    site.steer("oak")


def stall_and_die(site):
    site.processes["oak"].send_signal(signal.SIGSTOP)
    time.sleep(1.5)
    die(site)
    site.processes["oak"].send_signal(signal.SIGCONT)


def seem_dead(site):
    block_gossip(site, "oak")
    time.sleep(2)
    pass_again(site, "oak")


def restart(site, name):
    site.kill(name)
    site.start(name)


@pytest.mark.parametrize("reuses", [10000, pytest.param(100000, marks=pytest.mark.portability)])
def test_no_client_gets_another_clients_data(net, reuses):
    if reason := netns.missing(("ip", "nft")):
        pytest.skip(reason)
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with Spread(net, NODES, ["fir"]) as site:
        site.add_proxy("oak", f"meta l4proto tcp masquerade to :40000-{40000 + PORTS - 1} random")
        for name in NODES:
            net.run(name, "sysctl", "-qw", *(f"net.netfilter.nf_conntrack_tcp_timeout_{state}=1" for state in ("close", "syn_sent")))
        # After a reboot, conntrack can pick a connection up with the source port of another one. That leaks data without any speaker.
        for name in "oak", "elm":
            net.run(name, "sysctl", "-qw", "net.netfilter.nf_conntrack_tcp_loose=0")
        # So does a new entry, which passes the data of the port's earlier connection until its handshake ends. Speakers write only
        # assured entries, so this rule hides nothing of theirs.
        net.run("oak", "nft", "-f", "-", stdin="""table ip handshakes { chain c { type filter hook forward priority 5
            ct direction reply ct status & assured == 0 tcp flags & psh != 0 drop; }; }\n""")
        site.start()
        site.until_active()
        site.steer("oak")
        rules = "\n".join(f"tcp dport & 255 == {i} @ih,0,8 != {i} goto leak" for i in range(256))
        senders = "\n".join(f"ether saddr {net.mac(name, 'eth0')} counter comment {name}" for name in NODES)
        net.run("client", "nft", "-f", "-", stdin=f"""table ip leaks {{ chain leak {{ counter\n{senders}\n}}
            chain check {{\n{rules}\n}}
            chain c {{ type filter hook prerouting priority raw; ip saddr {VIPS[0]} tcp flags & psh != 0 goto check; }}\n}}\n""")
        named = Counter(net, ["client"], f"ip saddr {VIPS[0]} tcp flags & psh != 0 tcp dport & 255 == 7 @ih,0,8 == 7")
        traffic, adopted, given_back = Traffic(site), 0, 0
        traffic.start()
        events = itertools.cycle([stall_and_die, seem_dead, die, lambda s: restart(s, "oak"), stall_and_die, lambda s: restart(s, "fir")])
        try:
            for turn, event in enumerate(events):
                time.sleep(5)
                adopted = max(adopted, site.status("fir").get("protection", {}).get("adopted", 0))
                given_back = max(given_back, site.status("fir").get("protection", {}).get("givenBack", 0))
                if turn >= 3 and traffic.opened >= reuses + PORTS:
                    break
                assert traffic.is_alive() and turn < 300
                event(site)
        finally:
            traffic.is_over = True
            traffic.join()
        assert adopted > 0 and given_back > 0 and named() > 0
        assert [line for line in net.run("client", "nft", "list", "table", "ip", "leaks").splitlines()
                if "counter" in line and "packets 0 " not in line] == []

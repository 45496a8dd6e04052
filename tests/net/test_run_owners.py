# SPDX-License-Identifier: Apache-2.0
"""One owner for each address, as a client on the LAN sees it, after the network or a node was away.

Gossip, heartbeats and the addresses share one interface, as on most machines.
"""
import signal
import time

import pytest

from lab import netns
from lab.folder import NODES, PATIENCE, Folder, Process, endpoints, l2_advertisement, node, pool, service
from lab.lan import Ear, address, arp_fields, build_lan, request
from lab.netns import mac_bytes, until

ADDRESSES = [f"198.18.0.{i}" for i in range(10, 14)]
BOUND = 2  # seconds until there is one owner
STEADY = 1  # minimum seconds of observation after that

pytestmark = pytest.mark.skipif(bool(netns.missing(tools=("ip", "bridge"))), reason=str(netns.missing(tools=("ip", "bridge"))))


class Nodes:
    def __init__(self, net, *args):
        self.net, self.args, self.processes = net, args, {}
        build_lan(net)
        for i, n in enumerate(NODES):
            address(net, n, "eth0", f"198.18.0.{101 + i}/15")
        self.macs = {mac_bytes(net.mac(n, "eth0")): n for n in NODES}
        self.own = mac_bytes(net.mac("client", "eth0"))
        self.ear = Ear(net)
        self.folder = Folder(net.folder + "/cluster")
        self.rest = [l2_advertisement(), *map(node, NODES)]
        self.folder.put("cluster.yaml", pool("home", "198.18.0.10-198.18.0.19"), *self.rest)
        for i in range(len(ADDRESSES)):
            self.folder.put(f"s{i}.yaml", service(f"s{i}"), endpoints(f"s{i}"))
        self.secret = net.folder + "/secret"
        with open(self.secret, "w", encoding="utf-8") as f:
            f.write("MDEyMzQ1Njc4OWFiY2RlZg")

    def start(self, name):
        peers = ",".join(f"198.18.0.{101 + i}" for i in range(len(NODES)))
        self.processes[name] = Process(self.net, name, self.folder.path, "--peers", peers, "--bind",
                                       f"198.18.0.{101 + NODES.index(name)}", "--secret-file", self.secret, *self.args)

    def start_all(self):
        for n in NODES:
            self.start(n)
        self.until_alive(len(NODES))
        self.one_owner_each()
        return self

    def until_alive(self, count):
        """Waits until each node sees `count` live members."""
        for p in self.processes.values():
            p.ready()
        until(lambda: all(sum(m["alive"] for m in p.status()["members"]) == count for p in self.processes.values()),
              PATIENCE, f"{count} members")

    def ask(self, wait=0.1):
        """{address: nodes that reply to one request}"""
        self.ear.frames()
        for ip in ADDRESSES:
            self.ear.socket.send(request(self.own, ip))
        time.sleep(wait)  # collect all replies, not only the first
        found = {ip: set() for ip in ADDRESSES}
        for frame in self.ear.frames():
            _, sender, operation, ip, _ = arp_fields(frame)
            if operation == 2 and ip in found:
                found[ip].add(self.macs[sender])
        return found

    def one_owner_each(self):
        """Returns {address: owner}. No address may have two owners, or none, for more than two seconds. A node that fast detection excluded
        gets its addresses back some seconds later, which counts as a separate change."""
        end = time.monotonic() + BOUND + STEADY
        last_well = time.monotonic()
        while True:
            owners = self.ask()
            now = time.monotonic()
            if all(len(o) == 1 for o in owners.values()):
                last_well = now
                if now > end:
                    return {ip: next(iter(o)) for ip, o in owners.items()}
            assert now < last_well + BOUND, f"{owners}\n{self.logs()}"

    def addresses(self):
        """{Service: addresses}; asserts that all nodes agree."""
        found = {n: {s["name"]: s["addresses"] for s in p.status()["services"]} for n, p in self.processes.items()}
        first, *others = found.values()
        assert all(o == first for o in others), found
        return first

    def logs(self):
        return "\n".join(f"--- {n}\n{p.log()}" for n, p in self.processes.items())

    def ports(self, *what):
        for n in NODES:
            self.net.run("lan", *[w.replace("PORT", n) for w in what])


@pytest.fixture(name="nodes", params=[pytest.param(("--fast-detect=off",), marks=pytest.mark.full), ()], ids=["gossip", "fast"])
def make_nodes(request):  # pylint: disable=redefined-outer-name
    with netns.Net() as net:
        nodes = Nodes(net, *request.param).start_all()
        yield nodes
        for p in nodes.processes.values():
            p.stop()


def test_partition(nodes):
    """The nodes cannot hear each other, the client hears all."""
    before = nodes.one_owner_each()
    nodes.ports("bridge", "link", "set", "dev", "PORT", "isolated", "on")
    nodes.until_alive(1)
    until(lambda: all(len(o) == len(NODES) for o in nodes.ask().values()), PATIENCE, "the end of the owner checks")
    nodes.ports("bridge", "link", "set", "dev", "PORT", "isolated", "off")
    after = nodes.one_owner_each()
    if nodes.args:  # with fast detection, failed nodes may need a stable period first
        assert after == before


def test_dark_switch(nodes):
    """Every port loses its carrier until each node considers the others failed."""
    nodes.ports("ip", "link", "set", "PORT", "down")
    until(lambda: all(sum(m["alive"] for m in p.status()["members"]) == 1 for p in nodes.processes.values()),
          PATIENCE, "all are alone")
    nodes.ports("ip", "link", "set", "PORT", "up")
    nodes.one_owner_each()


def test_restart(nodes):
    """A node is killed, and restarts before the others detect the failure."""
    owner = nodes.one_owner_each()[ADDRESSES[0]]
    nodes.processes.pop(owner).kill()
    nodes.start(owner)
    nodes.processes[owner].ready()
    nodes.one_owner_each()


def test_edits_and_a_restart(nodes):
    """An address stays when the pool grows below it, or a Service comes before the others, and a node that starts later
    gives the same addresses."""
    before = nodes.addresses()
    nodes.folder.put("cluster.yaml", pool("home", "198.18.0.5-198.18.0.19"), *nodes.rest)
    nodes.folder.put("admin.yaml", service("admin"), endpoints("admin"))
    for p in nodes.processes.values():
        p.until_status(lambda s: len(s["services"]) == len(before) + 1)
    now = nodes.addresses()
    assert now == {**now, **before}
    nodes.processes.pop("elm").stop()
    nodes.start("elm")
    nodes.until_alive(len(NODES))
    nodes.one_owner_each()
    assert nodes.addresses() == now


def test_firewall_that_drops_tcp(nodes):
    """A starting node finds the others over UDP alone, and logs the TCP problem."""
    if netns.missing(tools=("nft",)):
        pytest.skip("nft is not installed")
    rules = """table inet firewall {
        chain in { type filter hook input priority 0; tcp dport 7946 drop; }
        chain out { type filter hook output priority 0; tcp dport 7946 drop; }
    }
    """
    nodes.net.run("oak", "nft", "-f", "-", stdin=rules)
    nodes.processes.pop("oak").kill()
    nodes.start("oak")
    nodes.until_alive(len(NODES))
    nodes.one_owner_each()
    nodes.processes["oak"].until_log("node answers over UDP, but not over TCP", "port=7946")


@pytest.mark.skipif(bool(netns.missing(tools=("nft",))), reason="nft is not installed")
def test_conflict_names_another_key():
    with netns.Net() as net:
        nodes = Nodes(net)
        # The switch drops ARP probes. Otherwise the owner check would prevent the conflict.
        net.run("lan", "nft", "-f", "-",
                stdin="table bridge t { chain c { type filter hook forward priority 0; arp saddr ip 0.0.0.0 drop; }; }\n")
        nodes.start("oak")
        nodes.processes["oak"].ready().until_status(lambda s: s["announcing"])
        with open(nodes.secret, "w", encoding="utf-8") as f:
            f.write("another secret of this test")
        nodes.start("elm")
        nodes.processes["oak"].until_log("not made with our secret")
        until(lambda: "their gossip keys differ" in nodes.logs(), PATIENCE, "a conflict that names the key")
        assert "open port" not in nodes.logs()


def test_frozen_node(nodes):
    """The node resumes without knowing that it was considered failed."""
    frozen = nodes.processes["oak"]
    frozen.signal(signal.SIGSTOP)
    others = [nodes.processes[n] for n in NODES if n != "oak"]
    until(lambda: all(sum(m["alive"] for m in p.status()["members"]) == 2 for p in others), PATIENCE, "it is missed")
    frozen.signal(signal.SIGCONT)
    nodes.one_owner_each()

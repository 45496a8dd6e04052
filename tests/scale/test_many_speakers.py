# SPDX-License-Identifier: Apache-2.0
"""Up to 130 real speakers with the chart's default features in one subnet. Connection forwarding is limited to 128 of them.

All speakers share this machine. If they saturate it, their rules processes starve, and a node can seem to die while its speaker restarts,
which resets its connections. So the restarts have few speakers, and the other events have as many as the machine carries.
SCALE_SPEAKERS overrides that number.
"""
import contextlib
import itertools
import math
import os
import resource
import socket
import time

import pytest

from lab import netns
from lab.api_server import ApiServer
from lab.crowd import PATIENCE, PLANE, Crowd
from lab.folder import ask, node
from lab.forwarding import broken, readable, verified
from lab.netns import InNamespace, until
from lab.programs import only_child

pytestmark = [pytest.mark.release,
              pytest.mark.skipif(bool(netns.missing(tools=("ip", "nft"))), reason=str(netns.missing(tools=("ip", "nft"))))]

FEW, IDLE, LIMIT, NODES, SERVICES = 12, 100, 128, 130, 130
CORES_FOR_ALL = 8  # Each speaker tests every other one, so the load grows with the square of their number.
CARRIED = int(os.environ.get("SCALE_SPEAKERS") or NODES * min(1, math.sqrt(len(os.sched_getaffinity(0)) / CORES_FOR_ALL)))
PROXY = "table ip kube-proxy { chain services { type nat hook prerouting priority dstnat; tcp dport 80 dnat to %s:8080; }; }"


class Cluster(Crowd):
    """Each node is its own endpoint."""

    def __init__(self, net, stack, nodes, services=SERVICES):
        super().__init__(net, nodes)
        os.nice(-10)  # the API server runs in this process, and must keep up with all speakers
        stack.callback(os.nice, 10)
        self.stack, self.listeners, self.began = stack, [], time.monotonic()
        self.ports = itertools.count(10000)
        net.run("lan", "sysctl", "-qew", "net.bridge.bridge-nf-call-iptables=0")
        with InNamespace(net._name("plane")):
            self.api = ApiServer((str(PLANE), 8001))
        stack.callback(self.api.shutdown)
        self.api.write_kubeconfig(f"{net.folder}/kubeconfig")
        for kind, items in self.objects(services).items():
            self.api.put(kind, *items)
        # All namespaces share one limit for learned neighbors.
        neighbors = {name: f"neigh replace {self.nodes[name]} lladdr {mac.hex(':')} dev eth0 nud permanent\n"
                     for mac, name in self.names.items() if name in self.nodes}
        for name, address in self.nodes.items():
            net.run(name, "ip", "-batch", "-", stdin="".join(line for other, line in neighbors.items() if other != name))
            net.run(name, "sh", "-ec", f"sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.eth0.disable_ipv6=1; nft '{PROXY % address}'")
            with InNamespace(net._name(name)):
                self.listeners.append(stack.enter_context(socket.create_server((address, 8080))))

    def tell(self, what):
        print(f"{time.monotonic() - self.began:4.0f} s: {what}", flush=True)

    def status(self, name):
        assert self.programs[name].poll() is None, self.log(name)[-3:]
        with contextlib.suppress(OSError, ValueError):  # it is starting
            return ask(self.path(name, "sock"))

    def members(self, name):
        exited = {other: self.log(other)[-1:] for other, process in self.programs.items() if process.poll() is not None}
        assert not exited, "these speakers have exited"
        return super().members(name)

    def put_gossip_first(self, pid):
        """Gives a speaker's rules process only spare CPU time. On real nodes, it cannot take that of the other speakers."""
        child = only_child(pid, PATIENCE)
        os.sched_setscheduler(child, os.SCHED_IDLE, os.sched_param(0))  # new threads inherit this
        for thread in os.listdir(f"/proc/{child}/task"):
            os.sched_setscheduler(int(thread), os.SCHED_IDLE, os.sched_param(0))

    def add(self, *names):
        for name in names:
            self.start(name, "--kubeconfig", f"{self.net.folder}/kubeconfig", "--forward-connections", "--avoid-dead-nodes",
                       nice=20, process_group=0)  # after setsid(), Linux would give each speaker an equal share despite `nice`
        for name in names:
            self.put_gossip_first(self.programs[name].pid)
        for name in names:
            until(lambda name=name: self.members(name) >= set(self.programs), PATIENCE, f"{name} has joined", step=0.1)

    def grow_to(self, count):
        self.add(*list(self.nodes)[len(self.programs):count])
        self.until_met()
        self.tell(f"{count} speakers")

    def restart(self, *names):
        for name in names:
            self.programs[name].terminate()
        assert [self.programs.pop(name).wait(PATIENCE) for name in names] == [0] * len(names)
        self.add(*names)

    def until_forwarding(self):
        for name in self.programs:
            until(lambda name=name: (s := self.status(name)) and s["connectionForwarding"]["active"] and
                  verified(s["connectionForwarding"]) == len(self.programs) - 1, PATIENCE, f"{name} forwards to all others", step=0.5)
        self.tell("all forward")

    def until_rules_answer(self):
        """A speaker exits if its rules process gets no CPU time for two minutes."""
        for name in self.programs:
            until(lambda name=name: (s := self.status(name)) and "rules process" not in s["connectionForwarding"].get("reason", ""),
                  PATIENCE, f"the rules process of {name}", step=0.5)

    def until_served(self):
        """Returns the owner of each IP. On a busy machine, it need not be the first choice."""
        owners = until(lambda: (found := self.owners(1)) and all(len(names) == 1 for names in found.values()) and found, PATIENCE,
                       "one owner for each IP")
        return {ip: name for ip, (name,) in owners.items()}

    def connect(self, ip):
        """Each client has its own port. If two used one port for different IPs, a node's NAT could change the second one's."""
        with InNamespace(self.net._name("client")):
            client = socket.create_connection((ip, 80), PATIENCE, ("", next(self.ports)))
        while True:  # an earlier client may have left a connection behind
            ready = readable([client, *self.listeners], PATIENCE)
            assert ready and client not in ready, f"the connection to {ip} was {'closed' if ready else 'not accepted'}: {client}"
            server, source = ready[0].accept()
            if source == client.getsockname():
                server.settimeout(PATIENCE)
                return client, server
            server.close()

    def sent(self):
        """The number of packets that each node has sent."""
        def of(pid):
            with open(f"/proc/{pid}/net/dev", encoding="ascii") as devices:
                return int(next(line for line in devices if "eth0:" in line).split()[10])
        return {name: of(process.pid) for name, process in self.programs.items()}

    def check_new_connections(self, ips):
        for ip in ips:
            client, server = self.connect(ip)
            with client, server:
                assert broken([(client, server)]) == 0


def test_restarts_break_no_connection():
    with netns.Net() as net, contextlib.ExitStack() as stack:
        cluster = Cluster(net, stack, FEW)
        cluster.grow_to(FEW)
        cluster.until_forwarding()
        owners = cluster.until_served()
        connections = [tuple(map(stack.enter_context, cluster.connect(ip))) for ip in cluster.addresses]
        for name in sorted(set(owners.values()))[:5]:
            cluster.restart(name)
            assert broken(connections) == 0
            cluster.until_rules_answer()


def test_a_speaker_beyond_the_limit_says_so():
    if CARRIED < NODES:  # the summary of the run prints this
        pytest.skip(f"not applicable: this machine carries {CARRIED} speakers, and the limit of connection forwarding is {LIMIT}")
    with netns.Net() as net, contextlib.ExitStack() as stack:
        cluster = Cluster(net, stack, NODES)
        cluster.grow_to(LIMIT)
        cluster.until_forwarding()
        cluster.grow_to(NODES)
        cluster.until_served()
        cluster.check_new_connections(cluster.addresses)
        until(lambda: "beyond the limit" in cluster.status("node-000")["connectionForwarding"].get("reason", ""), PATIENCE, "the reason")


def test_scale_up_failover_and_rolling_restart(capsys):
    with capsys.disabled():
        print(f"\nThis test runs {CARRIED} speakers.")
    with netns.Net() as net, contextlib.ExitStack() as stack:
        cluster = Cluster(net, stack, CARRIED)
        cluster.grow_to(CARRIED * 3 // 4)
        cluster.until_forwarding()
        before = cluster.until_served()
        connections = [tuple(map(stack.enter_context, cluster.connect(ip))) for ip in cluster.addresses]

        cluster.grow_to(min(CARRIED, LIMIT))
        cluster.until_forwarding()
        owners = cluster.until_served()
        moved = sum(owners[ip] != before[ip] for ip in owners)
        cluster.tell(f"{moved} IPs have moved")
        assert moved > 0 and broken(connections) == 0

        cluster.grow_to(CARRIED)
        owners = cluster.until_served()
        cluster.check_new_connections(cluster.addresses)

        victim = owners[cluster.addresses[0]]
        port = f"p{list(cluster.names.values()).index(victim)}"
        net.run("lan", "ip", "link", "set", port, "down")
        cluster.kill(victim)
        cluster.tell(f"{victim} has failed")
        cluster.until_served()
        cluster.tell("its IPs have moved")
        cluster.check_new_connections(cluster.addresses)
        net.run("lan", "ip", "link", "set", port, "up")
        cluster.add(victim)
        cluster.until_rules_answer()

        for names in itertools.batched(list(cluster.nodes), math.ceil(CARRIED / 10), strict=False):
            cluster.restart(*names)
            cluster.check_new_connections(cluster.addresses)
            cluster.tell(f"all up to {names[-1]} have restarted")
            cluster.until_rules_answer()
        cluster.until_met()
        cluster.until_served()
        cluster.check_new_connections(cluster.addresses)


def test_an_idle_cluster_is_quiet_and_a_large_move_is_cheap():
    count, idle_s = 9000, 45
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with netns.Net() as net, contextlib.ExitStack() as stack:
        cluster = Cluster(net, stack, IDLE, 1)
        cluster.grow_to(IDLE)
        cluster.until_forwarding()
        [(ip, entry)] = cluster.until_served().items()
        time.sleep(30)  # until the routine tests have begun
        before = cluster.sent()
        time.sleep(idle_s)
        rates = sorted((sent - before[name]) / idle_s for name, sent in cluster.sent().items())
        cluster.tell(f"packets per second: {rates[0]:.0f} to {rates[-1]:.0f}, median {rates[len(rates) // 2]:.0f}")
        assert rates[-1] <= 60

        connections = [tuple(map(stack.enter_context, cluster.connect(ip))) for _ in range(count)]
        cluster.api.put("nodes", node(entry, labels={"node.kubernetes.io/exclude-from-external-load-balancers": ""}))
        until(lambda: cluster.until_served()[ip] != entry, PATIENCE, "the move")
        owner, began = cluster.until_served()[ip], time.monotonic()
        assert broken(connections) == 0
        cluster.tell(f"{count} connections have answered in {time.monotonic() - began:.1f} s")
        packets = until(lambda: (p := cluster.status(owner)["connectionForwarding"]["links"][0]["packets"])["forwarded"] >= count / 2 and p,
                        PATIENCE, "the counters")
        assert packets["dropped"] < count / 10

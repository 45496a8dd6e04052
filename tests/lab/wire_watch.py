# SPDX-License-Identifier: Apache-2.0
"""A client that asks for addresses by ARP and Neighbor Discovery ten times a second, and records which nodes answer.

    with WireWatch(net, NODES, ["198.18.0.10", "2001:db8::10"]) as watch:
        ...
        watch.rounds[-1].owners["198.18.0.10"]       # {"oak"}
"""
import collections
import dataclasses
import ipaddress
import socket
import threading
import time

from lab import lan
from lab.netns import mac_bytes

ETH_P_ALL = 3
ROUND_S = 0.1
ICMP6, ADVERTISEMENT = 58, 136


@dataclasses.dataclass
class Round:
    time: float  # monotonic, when the requests were sent
    owners: dict  # address: the nodes that answered
    routed: set  # addresses for which the router had a route
    announcers: dict = dataclasses.field(default_factory=lambda: collections.defaultdict(set))  # address: who sent gratuitous frames


def solicitation(mac, address):
    target = ipaddress.IPv6Address(address).packed
    group = ipaddress.IPv6Address(ipaddress.IPv6Address("ff02::1:ff00:0").packed[:13] + target[13:])
    return lan.icmp6(b"\x33\x33\xff" + target[13:], mac, lan.CLIENT6, str(group), b"\x87" + bytes(7) + target + b"\1\1" + mac)


def claimed(frame):
    """The address of which an ARP reply, a gratuitous ARP request or a Neighbor Advertisement says that its sender has it; or None."""
    protocol = int.from_bytes(frame[12:14], "big")
    if protocol == lan.ETH_P_ARP:
        _, _, operation, sender, target = lan.arp_fields(frame)
        return sender if operation == 2 or sender == target else None
    if protocol == lan.ETH_P_IPV6 and frame[20] == ICMP6 and frame[54] == ADVERTISEMENT:
        return socket.inet_ntop(socket.AF_INET6, frame[62:78])
    return None


def destinations(pid):
    """The destinations of the routes in the network namespace of a process. Starts no program, so it is cheap enough for each round."""
    with open(f"/proc/{pid}/net/route", encoding="ascii") as v4, open(f"/proc/{pid}/net/ipv6_route", encoding="ascii") as v6:
        return ({socket.inet_ntoa(socket.ntohl(int(line.split()[1], 16)).to_bytes(4, "big")) for line in list(v4)[1:]} |
                {socket.inet_ntop(socket.AF_INET6, bytes.fromhex(line.split()[0])) for line in v6})


class WireWatch:
    """`router_pid` is a process in the namespace of a router whose routes are recorded, too."""

    def __init__(self, net, nodes, addresses, router_pid=None):
        self.rounds = []
        self.gratuitous = {}  # address: the node that announced it last
        self._mac = mac_bytes(net.mac("client", "eth0"))
        self._names = {mac_bytes(net.mac(n, "eth0")): n for n in nodes}
        self._requests = {a: solicitation(self._mac, a) if ":" in a else lan.request(self._mac, a) for a in addresses}
        self._router_pid = router_pid
        self._ear = lan.Ear(net, protocol=ETH_P_ALL)
        self._ending = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._ending.set()
        self._thread.join()
        self._ear.socket.close()

    def since(self, moment):
        assert self._thread.is_alive()
        return [r for r in self.rounds if r.time >= moment]

    def _run(self):
        while not self._ending.is_set():
            now = Round(time.monotonic(), {a: set() for a in self._requests}, destinations(self._router_pid) if self._router_pid else set())
            for request in self._requests.values():
                self._ear.socket.send(request)
            self._ending.wait(ROUND_S)
            for frame in self._ear.frames():
                address, node = claimed(frame), self._names.get(frame[6:12])
                if node and address in now.owners and frame[:6] == self._mac:
                    now.owners[address].add(node)
                elif node and address in now.owners and frame[0] & 1:
                    self.gratuitous[address] = node
                    now.announcers[address].add(node)
            self.rounds.append(now)

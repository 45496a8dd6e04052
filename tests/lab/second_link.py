# SPDX-License-Identifier: Apache-2.0
"""The lab of spread.py, in which the default routes of the nodes lead to a network that reaches no client.

    far --- client, a stateful firewall --- eth0 of the nodes, with the pool
                                   void --- eth1 of the nodes: 192.0.2.0/24, with the default route
"""
import contextlib
import socket

from lab import lan
from lab.bgp import bgp_advertisement, bgp_peer
from lab.folder import PATIENCE, l2_advertisement
from lab.forwarding import VIPS, readable
from lab.netns import InNamespace, until
from lab.spread import Spread

FAR = "203.0.113.9", "2001:db8:9::9"
DESK = "192.0.2.99", "2001:db8:3::99"  # `far` has these too, which are in the subnet of eth1
NEAR = "198.18.0.99", "2001:db8::99"  # and these, in the subnet of eth0
GATEWAYS = lan.CLIENT4, lan.CLIENT6
FIREWALL = "table inet firewall { chain c { type filter hook forward priority 0; ct state invalid drop; }; }"


def annotated(made, **annotations):
    made["metadata"]["annotations"] = {"steellb.io/" + key: value for key, value in annotations.items()}
    return made


class SecondLink(Spread):
    def __init__(self, net, names, pod_nodes, **options):
        super().__init__(net, names, pod_nodes, **options)
        lan.namespaces(net, "far", "void")
        lan.forward(net, "client")
        net.veth("client", "eth1", "far", "eth0")
        lan.address(net, "client", "eth1", "203.0.113.1/24", "2001:db8:9::1/64")
        lan.address(net, "far", "eth0", FAR[0] + "/24", FAR[1] + "/64", *DESK, *NEAR)
        self.ip("far", "route add default via 203.0.113.1", "route add default via 2001:db8:9::1")
        self.ip("client", *(f"route add {ip} via {far}" for ip, far in zip(DESK + NEAR, 2 * FAR, strict=True)))
        net.run("client", "nft", FIREWALL)
        for i, name in enumerate(names, 11):
            net.veth(name, "eth1", "void", name)
            lan.address(net, name, "eth1", f"192.0.2.{i}/24", f"2001:db8:3::{i}/64")
            self.ip(name, "route add default via 192.0.2.1", "route add default via 2001:db8:3::1")
            net.run(name, "sysctl", "-qw", "net.ipv4.conf.all.rp_filter=0", "net.ipv4.conf.eth0.rp_filter=2")

    def ip(self, ns, *commands):
        return self.net.run(ns, "ip", "-batch", "-", stdin="\n".join(commands) + "\n")

    def use_gateways(self, value=f"{lan.CLIENT4},{lan.CLIENT6}"):
        self.api.put("l2advertisements", annotated(l2_advertisement(), gateway=value))

    def use_bgp(self):
        """The peers never answer. A peer without a session is used if no other one has a session."""
        self.api.put("bgpadvertisements", bgp_advertisement())
        self.api.put("bgppeers", *(annotated(bgp_peer(f"router-{k}", ip), **{"return": "same-way"}) for k, ip in enumerate(GATEWAYS)))

    def rules(self, name):
        return "".join(self.net.run(name, "ip", family, "rule") for family in ("-4", "-6"))

    def until_rules(self, *names):
        for name in names or self.names:
            until(lambda name=name: self.net.run(name, "nft", "list", "tables").count("steellb_return") == 2, PATIENCE, "the tables")

    def connect_from(self, source, ip, timeout=PATIENCE):
        """Both ends of a new connection."""
        with InNamespace(self.net._name("far")):
            client = self.stack.enter_context(socket.create_connection((ip, 80), timeout, (source, 0)))
        return client, self.accept_client()

    def open_from(self, sources, name, count=3):
        self.steer(name)
        return [self.connect_from(source, ip) for source, ip in zip(sources, VIPS, strict=True) for _ in range(count)]

    def serves_far(self):
        """For each family."""
        served = [False, False]
        for k in 0, 1:
            with contextlib.suppress(TimeoutError):
                served[k] = bool(self.connect_from(FAR[k], VIPS[k], 0.5))
        return served


def unheard(connections):
    """Sends a byte to clients that send nothing themselves, and returns how many do not get it."""
    for _, server in connections:
        server.sendall(b"!")
    for index, (client, _) in enumerate(connections):
        if not readable([client], PATIENCE) or client.recv(1) != b"!":
            return len(connections) - index
    return 0

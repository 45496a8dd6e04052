# SPDX-License-Identifier: Apache-2.0
"""A rollout of a balanced Service with the real kube-proxy. It has mock API servers, so that it can be ahead of the speakers or behind."""
import socket
import struct

import pytest

from lab import lan, netns
from lab.api_server import ApiServer
from lab.balanced import Balanced, example
from lab.folder import NODES, PATIENCE, node
from lab.forwarding import VIPS, Counter, broken
from lab.netns import ENV, InNamespace, until
from lab.programs import kube_command
from lab.speakers import natural_owner

OWNER = natural_owner(VIPS[0], NODES)
TARGET, THIRD = (n for n in NODES if n != OWNER)


class WithProxies(Balanced):
    def __init__(self, net, mode):
        self.mode, self.proxy_apis = mode, {}
        super().__init__(net, NODES)

    def add_proxy(self, name):
        """The mock ignores selectors, and kube-proxy must see only its own Node."""
        with InNamespace(self.net._name("client")):
            self.proxy_apis[name] = api = ApiServer((lan.CLIENT4, 8002 + len(self.proxy_apis)))
        self.stack.callback(api.shutdown)
        api.write_kubeconfig(f"{self.net.folder}/kubeconfig-{name}")
        api.put("nodes", {**node(name), "status": {"addresses": [{"type": "InternalIP", "address": ip} for ip in self.at[name]]}})
        api.put("services", example())
        api.put("endpointslices", *self.slices(dict.fromkeys(NODES, 1)))
        self.stack.callback(self.net.popen(
            name, *kube_command("kube-proxy"), f"--kubeconfig={self.net.folder}/kubeconfig-{name}", "--hostname-override=" + name,
            "--proxy-mode=" + self.mode, "--conntrack-max-per-core=0", env=ENV).kill)

    def tell_proxies(self, *nodes):
        """Returns when each node serves the Service if, and only if, it is one of them."""
        def serves(name, ip):
            command = ["nft", "list", "ruleset"] if self.mode == "nftables" else ["ip6tables-save" if ":" in ip else "iptables-save"]
            # kube-proxy 1.34 keeps the empty chain of a removed endpoint until a later change. Its name has the IP.
            return any(ip in line and line.split()[0] != "chain" for line in self.net.run(name, *command).splitlines())
        for api in self.proxy_apis.values():
            api.put("endpointslices", *self.slices(dict.fromkeys(nodes, 1)))
        until(lambda: all(serves(n, ip) == (n in nodes) for n in NODES for ip in self.pods[n]), 3 * PATIENCE, "the proxies", step=0.3)


def retransmissions(connection):
    return struct.unpack_from("I", connection[0].getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 104), 100)[0]


@pytest.mark.parametrize("mode", ["nftables", pytest.param("iptables", marks=pytest.mark.portability)])
def test_a_rollout_loses_no_syn_and_no_connection(mode):
    def stream(*nodes):
        made = site.open(30)
        assert (sum(map(retransmissions, made)), set(map(site.node_of, made))) == (0, set(nodes))
        connections.extend(made)
        assert broken(connections, 3000) == 0

    if reason := netns.missing(("ip", "nft", "iptables")):
        pytest.skip(reason)
    with netns.Net() as net, WithProxies(net, mode) as site:
        connections = []
        site.tell_proxies(*NODES)
        site.start(flags=["--forward-connections"])
        site.until_active()
        site.until_used(*NODES)
        stream(*NODES)
        site.tell_proxies(OWNER, THIRD)  # they remove a Pod first
        stream(OWNER, THIRD)
        site.place({OWNER: 1, THIRD: 1})
        stream(OWNER, THIRD)
        site.place(dict.fromkeys(NODES, 1))  # the speakers add a Pod first
        syns = Counter(net, [TARGET], "tcp dport 80 tcp flags syn")
        until(lambda: stream(OWNER, THIRD) or syns() > 10, PATIENCE, "SYNs reach the new node")
        site.tell_proxies(*NODES)
        stream(*NODES)
        site.place({TARGET: 1, THIRD: 1})  # the announcing node loses its Pod
        until(lambda: site.owner() != OWNER, PATIENCE, "the IP moves")
        site.until_used(TARGET, THIRD)
        site.tell_proxies(TARGET, THIRD)
        stream(TARGET, THIRD)

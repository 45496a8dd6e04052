# SPDX-License-Identifier: Apache-2.0
"""Speakers with --forward-connections on one LAN. Each node has a namespace for its Pod. Routes of the client choose the node that gets
its packets, as a router's would."""
import contextlib
import select
import socket
import struct
import subprocess
import time
import unittest

from lab import lan
from lab.api_server import ApiServer
from lab.folder import NAMESPACE, PATIENCE, ask, binary, endpoints, l2_advertisement, node, pool, service
from lab.netns import ENV, InNamespace, mac_bytes, until

VIPS = ("198.18.64.1", "2001:db8::64:1")
SYN, RST, ACK = 2, 4, 16
TCP_REPAIR = 19


class Wires:
    """Adds addresses and Pods to the nodes of lan.build_lan. Pairs hold the IPv4 and the IPv6 value."""

    def __init__(self, net, names):
        self.net, self.names, self.stack = net, names, contextlib.ExitStack()
        self.at = {n: (f"198.18.1.{i}", f"2001:db8::1:{i}") for i, n in enumerate(names, 1)}
        self.pods = {n: (f"198.51.100.{4 * i + 2}", f"2001:db8:2:{i}::2") for i, n in enumerate(names, 1)}
        self.listeners = []
        net.run("lan", "sysctl", "-qew", "net.bridge.bridge-nf-call-iptables=0", "net.bridge.bridge-nf-call-ip6tables=0")
        for i, name in enumerate(names, 1):
            pod, gateways = f"pod-{name}", (f"198.51.100.{4 * i + 1}", f"2001:db8:2:{i}::1")
            lan.namespaces(net, pod)
            net.veth(name, "veth0", pod, "eth0")
            lan.address(net, name, "eth0", self.at[name][0] + "/15", self.at[name][1] + "/64")
            lan.address(net, name, "veth0", gateways[0] + "/30", gateways[1] + "/64")
            lan.address(net, pod, "eth0", self.pods[name][0] + "/30", self.pods[name][1] + "/64")
            net.run(pod, "ip", "-batch", "-", stdin="".join(f"route add default via {ip}\n" for ip in gateways))
            lan.forward(net, name)
            net.run(name, "ip", "-batch", "-", stdin="".join(f"route add {self.pods[other][k]} via {self.at[other][k]}\n"
                                                             for other in names if other != name for k in (0, 1)))
            with InNamespace(net._name(pod)):
                self.listeners.append(self.stack.enter_context(
                    socket.create_server(("::", 8080), family=socket.AF_INET6, dualstack_ipv6=True)))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stack.close()

    def steer(self, name):
        for vip, via in zip(VIPS, self.at[name], strict=True):
            self.net.run("client", "ip", "route", "replace", vip, "via", via)

    def cut(self, name):
        self.net.run("lan", "ip", "link", "set", name, "nomaster")

    def mend(self, name):
        self.net.run("lan", "ip", "link", "set", name, "master", "br0")

    def connect(self, ip, timeout=PATIENCE, port=0):
        """Both ends of a new connection."""
        with InNamespace(self.net._name("client")):
            client = self.stack.enter_context(socket.create_connection((ip, 80), timeout, ("", port)))
        return client, self.accept_client()

    def accept_client(self):
        """Returns the Pod's end of a connection whose client has sent nothing yet.

        Speakers probe these Pods, because they are in no EndpointSlice. A probe closes its connection, which makes it readable."""
        while True:
            server = self.stack.enter_context(select.select(self.listeners, [], [], PATIENCE)[0][0].accept()[0])
            server.settimeout(PATIENCE)
            if not readable([server], 0):
                return server

    def open_through(self, name, count=5):
        self.steer(name)
        return [self.connect(ip) for ip in VIPS for _ in range(count)]

    def socket_path(self, name):
        return f"{self.net.folder}/{name}.sock"

    def whole_status(self, name):
        return ask(self.socket_path(name))

    def until_members(self, name):
        def knows_all():
            with contextlib.suppress(OSError, ValueError):  # it is starting
                return sum(member["alive"] for member in self.whole_status(name)["members"]) == len(self.names)
        until(knows_all, 2 * PATIENCE, f"all members on {name}", step=0.1)

    def status(self, name):
        try:
            return self.whole_status(name)["connectionForwarding"]
        except (OSError, ValueError):  # it is starting
            return {"active": False, "links": []}

    def until_status(self, name, check):
        try:
            until(lambda: check(self.status(name)), 2 * PATIENCE, f"the status of {name}", step=0.1)
        except AssertionError as e:
            raise AssertionError(f"{e}: {self.status(name)}") from None

    def until_active(self, *names):
        """Until each has verified all other nodes in both families."""
        for name in names or self.names:
            self.until_status(name, lambda s: s["active"] and verified(s) == 2 * (len(self.names) - 1))

    def send(self, name, protocol, payloads, ttl=64, source=lan.CLIENT4):
        """IPv4 packets from the client to the Service, through that node."""
        ethernet = mac_bytes(self.net.mac(name, "eth0")) + mac_bytes(self.net.mac("client", "eth0")) + b"\x08\x00"
        with InNamespace(self.net._name("client")), socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as s:
            s.bind(("eth0", 0))
            for payload in payloads:
                s.send(ethernet + ip_packet(source, VIPS[0], protocol, payload, ttl))


class Site(Wires):
    """With the API server of api_server.py, and a few rules in place of kube-proxy."""

    def __init__(self, net, names, build_lan=lan.build_lan):
        build_lan(net, names)
        super().__init__(net, names)
        self.processes = {}
        with InNamespace(net._name("client")):
            self.api = api = ApiServer((lan.CLIENT4, 8001))
        self.stack.callback(api.shutdown)
        api.write_kubeconfig(f"{net.folder}/kubeconfig")
        api.put("nodes", *map(node, names))
        api.put("ipaddresspools", pool("home", "198.18.64.0/18", VIPS[1] + "/128"))
        api.put("l2advertisements", l2_advertisement())
        api.put("pods", *({"apiVersion": "v1", "kind": "Pod", "status": {"podIP": at[0], "phase": "Running"},
                           "spec": {"nodeName": name, "containers": [{"name": "speaker", "args": ["--forward-connections"]}]},
                           "metadata": {"name": f"speaker-{name}", "namespace": NAMESPACE,
                                        "labels": {"app": "metallb", "component": "speaker"}}} for name, at in self.at.items()))
        api.put("services", {**service("web", ports=[{"port": 80}]), "status": {"loadBalancer": {"ingress": [{"ip": ip} for ip in VIPS]}}})
        api.put("endpointslices", endpoints("web", list(names)))
        for name in names:
            self.add_proxy(name)

    def add_proxy(self, name):
        self.net.run(name, "nft", "-f", "-", stdin="".join(
            f"table {ip} kube-proxy {{\nchain services {{\ntype nat hook prerouting priority dstnat\n"
            f"{ip} daddr {vip} tcp dport 80 dnat to {pod}:8080\n}}\n}}\n"
            for ip, vip, pod in (("ip", VIPS[0], self.pods[name][0]), ("ip6", VIPS[1], f"[{self.pods[name][1]}]"))))

    def start(self, *names, flags=("--forward-connections",), prefix=(), program=None):
        if "--forward-connections" in flags and (reason := why_forwarding_needs_root(self.net, "lan")):
            raise unittest.SkipTest(reason)  # the demo runs without pytest
        for name in names or self.names:
            self.processes[name] = self.net.popen(
                name, *prefix, program or binary(), "speaker", f"--kubeconfig={self.net.folder}/kubeconfig", "--namespace", NAMESPACE,
                "--node-name", name, "--control-socket=" + self.socket_path(name), "--ml-bindaddr", self.at[name][0], "--ml-labels",
                "component=speaker", "--port=9120", "--probe-interval=0", "--log-level=warn", *flags, stdin=subprocess.DEVNULL, env=ENV)
            self.stack.callback(self.processes[name].kill)

    def kill(self, *names):
        for name in names or self.names:
            self.processes[name].kill()
        for name in names or self.names:
            self.processes[name].wait()


def why_forwarding_needs_root(net, ns):
    if "not permitted" in net.run(ns, "nft", "--check", "table ip t { chain c { ip ttl set 1; }; }", check=False):
        return "this kernel lets no rule change a packet in a user namespace, so connection forwarding needs root"
    return ""


def verified(status):
    return sum(peer["verified"] for link in status["links"] for peer in link["peers"])


def readable(sockets, timeout):
    """Like select(), which cannot take descriptors above 1023."""
    poll = select.poll()
    for s in sockets:
        poll.register(s, select.POLLIN)
    ready = dict(poll.poll(timeout * 1000))
    return [s for s in sockets if s.fileno() in ready]


def broken(connections, size=1, meanwhile=None):
    """Sends a message in each direction, and returns the number of connections that were reset. Silence is an error."""
    for client, _ in connections:
        client.sendall(b"?" * size)
    if meanwhile:
        meanwhile()
    resets, deadline = 0, time.monotonic() + 2 * PATIENCE
    for client, server in connections:
        ready = readable([client, server], max(0, deadline - time.monotonic()))
        assert ready, f"no data and no reset: {client}"
        try:
            if client not in ready:
                with server.makefile("rb") as stream:
                    assert len(stream.read(size)) == size
                server.sendall(b"!")
            assert client.recv(1) == b"!"
        except ConnectionResetError:
            resets += 1
    return resets


def abandon(connection):
    """The client forgets the connection without a packet, as a NAT gateway does. Returns its IP and port for the next one."""
    client, _ = connection
    at = client.getpeername()[0], client.getsockname()[1]
    client.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR, 1)
    client.close()
    return at


def with_checksum(data, at, pseudo=b""):
    return data[:at] + struct.pack("!H", lan.checksum(pseudo + data)) + data[at + 2:]


def ip_packet(source, to, protocol, payload, ttl=64):
    head = struct.pack("!HHIBBH", 0x4500, 20 + len(payload), 0, ttl, protocol, 0) + socket.inet_aton(source) + socket.inet_aton(to)
    return with_checksum(head, 10) + payload


def segment(port, flags=ACK, to_port=80, source=lan.CLIENT4):
    pseudo = socket.inet_aton(source) + socket.inet_aton(VIPS[0]) + struct.pack("!HH", socket.IPPROTO_TCP, 20)
    return with_checksum(struct.pack("!HHIIBBHI", port, to_port, 1, 1, 5 << 4, flags, 1000, 0), 16, pseudo)


class Counter:
    """Counts the packets that arrive in namespaces and match an nftables expression."""

    def __init__(self, net, names, match, table="count"):
        self.net, self.names, self.table = net, names, table
        for name in names:
            net.run(name, "nft", "-f", "-", stdin=f"table inet {table}\ndelete table inet {table}\ntable inet {table} {{\nchain c {{\n"
                    f"type filter hook prerouting priority raw\n{match} counter\n}}\n}}\n")

    def __call__(self):
        return sum(int(self.net.run(n, "nft", "list", "table", "inet", self.table).split("packets ")[1].split()[0]) for n in self.names)

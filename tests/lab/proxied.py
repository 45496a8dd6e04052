# SPDX-License-Identifier: Apache-2.0
"""A host between many clients and many servers, to see whom a proxy on it admits, and where it sends them.

The clients route VIPS to the host, and have all IPs of CLIENTS. The servers have the IPs of BACKENDS, and answer with their IP and port.
The host's own listeners answer with HOST. Nothing runs in the background: the servers answer while ask() waits.
"""
import contextlib
import ipaddress
import resource
import selectors
import socket
import struct
from typing import NamedTuple

from lab import lan
from lab.netns import InNamespace

VIPS = {4: ipaddress.ip_network("198.18.64.0/20"), 6: ipaddress.ip_network("2001:db8:a::/112")}
CLIENTS = {4: ipaddress.ip_network("198.18.128.0/17"), 6: ipaddress.ip_network("2001:db8:c::/48")}
BACKENDS = {4: [f"203.0.113.{i}" for i in range(2, 6)], 6: [f"2001:db8:b::{i}" for i in range(2, 6)]}
OWN = {4: "198.18.0.2", 6: "2001:db8::2"}  # of the host
PORTS = (22, 23, 24, 80, 2222, 8080)
HOST = "the host"
KINDS = {"TCP": socket.SOCK_STREAM, "UDP": socket.SOCK_DGRAM}


class Attempt(NamedTuple):
    source: str  # a client, or an IP of OWN
    ip: str
    port: int
    protocol: str = "TCP"


def family_of(ip):
    return socket.AF_INET6 if ":" in ip else socket.AF_INET


def slice_of(service, name, addresses, ports=None, **endpoint):
    made = {"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv6" if ":" in addresses[0] else "IPv4",
            "metadata": {"name": f"{service}-{name}", "namespace": "default", "labels": {"kubernetes.io/service-name": service}},
            "endpoints": [{"addresses": [a], **endpoint} for a in addresses]}
    return made if ports is None else {**made, "ports": ports}


class Proxied(contextlib.ExitStack):
    def __init__(self, net, host):
        super().__init__()
        self.net, self.host, self.clients, servers = net, host, host + "-c", host + "-s"
        self.selector = self.enter_context(selectors.DefaultSelector())
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        lan.namespaces(net, host, self.clients, servers)
        lan.forward(net, host)
        net.veth(host, "eth0", self.clients, "eth0")
        net.veth(host, "eth2", servers, "eth0")
        lan.address(net, self.clients, "eth0", "198.18.0.1/24", "2001:db8::1/64")
        lan.address(net, host, "eth0", OWN[4] + "/24", OWN[6] + "/64")
        lan.address(net, host, "eth2", "203.0.113.1/24", "2001:db8:b::1/64")
        lan.address(net, servers, "eth0", *(ip + "/24" for ip in BACKENDS[4]), *(ip + "/64" for ip in BACKENDS[6]))
        for v, client, inside in ((4, "198.18.0.1", "203.0.113.1"), (6, "2001:db8::1", "2001:db8:b::1")):
            net.run(self.clients, "ip", f"-{v}", "route", "add", "local", str(CLIENTS[v]), "dev", "lo")
            net.run(self.clients, "ip", f"-{v}", "route", "add", str(VIPS[v]), "via", OWN[v])
            net.run(host, "ip", f"-{v}", "route", "add", "default", "via", client)
            net.run(servers, "ip", f"-{v}", "route", "add", "default", "via", inside)
        for ip in BACKENDS[4] + BACKENDS[6]:
            self._listen(servers, ip, "{ip} {port}")

    def assign(self, ip):
        """Gives the host one of the VIPS, with its own listeners on all ports."""
        lan.address(self.net, self.host, "lo", ip)
        self._listen(self.host, ip, HOST)

    def _listen(self, ns, ip, text):
        with InNamespace(self.net._name(ns)):
            for port in PORTS:
                for kind in KINDS.values():
                    s = self.enter_context(socket.socket(family_of(ip), kind))
                    s.bind((ip, port))
                    if kind == socket.SOCK_STREAM:
                        s.listen(1024)
                    self.selector.register(s, selectors.EVENT_READ, text.format(ip=ip, port=port).encode())

    def _answer(self, s, text):
        with contextlib.suppress(OSError):
            if s.type == socket.SOCK_DGRAM:
                s.sendto(text, s.recvfrom(64)[1])
                return
            with s.accept()[0] as connection:
                connection.sendall(text)

    def open(self, attempt):
        """A socket that has begun to connect."""
        with InNamespace(self.net._name(self.host if attempt.source in OWN.values() else self.clients)):
            s = socket.socket(family_of(attempt.ip), KINDS[attempt.protocol] | socket.SOCK_NONBLOCK)
        s.setsockopt(socket.SOL_IP, socket.IP_FREEBIND, 1)
        s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        s.bind((attempt.source, 0))
        s.connect_ex((attempt.ip, attempt.port))
        return s

    def answers(self, sockets, quiet=0.3):
        """What each socket receives, or None. It waits until all have a result, or nothing has happened for `quiet` seconds."""
        got = {}
        for s in sockets:
            self.selector.register(s, selectors.EVENT_READ)
            if s.type == socket.SOCK_DGRAM:
                with contextlib.suppress(OSError):
                    s.send(b"?")
        while len(got) < len(sockets) and (events := self.selector.select(quiet)):
            for key, _ in events:
                if key.data is not None:
                    self._answer(key.fileobj, key.data)
                    continue
                self.selector.unregister(key.fileobj)
                got[key.fileobj] = None
                with contextlib.suppress(OSError):
                    got[key.fileobj] = key.fileobj.recv(64).decode()
        for s in set(sockets) - set(got):
            self.selector.unregister(s)
        return [got.get(s) for s in sockets]

    def ask(self, attempts, quiet=0.3):
        with contextlib.ExitStack() as stack:
            return self.answers([stack.enter_context(self.open(a)) for a in attempts], quiet)

# SPDX-License-Identifier: Apache-2.0
"""Two nodes whose links a test builds itself, a switch, and a client in each VLAN. The nodes gossip over a cable of their own.

    for name in NODES:
        lab.cable(name, "eth0")
        lab.ip(name, "link add eth0.10 link eth0 type vlan id 10")
        lab.address(name, "eth0.10")
    lab.start(vlan=10)
    owner = lab.until_served()

Commands go to `ip` in batches, since a process takes long to start in an emulated machine.
"""
import contextlib
import fcntl
import os
import socket
import struct
import subprocess
import time

from lab.folder import PATIENCE, Folder, Process, endpoints, l2_advertisement, node, pool, service
from lab.lan import Ear, arp_fields, request
from lab.netns import ENV, InNamespace, until

V4, V6 = "192.0.2.240", "2001:db8::240"
CLIENT4 = "192.0.2.100"
NODES = {"oak": 1, "elm": 2}
STEP = 0.2
QUIET = 2.5  # seconds; the rounds of a series of gratuitous frames are 1.1 s apart
TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454ca, 0x0002, 0x1000


def batch(net, ns, *lines, tool="ip"):
    """A line may hold several commands, with "; " between them."""
    text = "".join(line.replace("; ", "\n") + "\n" for line in lines)
    r = subprocess.run([tool, "-n", f"{net.tag}-{ns}", "-batch", "-"], input=text, env=ENV, text=True, capture_output=True)
    assert r.returncode == 0, f"{ns}: {text}{r.stderr}"


def sysctl(net, ns, settings):
    """Names are paths below /proc/sys/net."""
    with InNamespace(f"{net.tag}-{ns}"):
        for name, value in settings.items():
            with open("/proc/sys/net/" + name, "w", encoding="ascii") as f:
                f.write(str(value))


def namespaces(net, *names):
    for ns in names:
        net.add_ns(ns)
        sysctl(net, ns, {"ipv6/conf/default/accept_dad": 0})


def open_tap(net, ns, name):
    """A tap with a carrier, as a virtual machine has it. It ends with the file that is returned."""
    with InNamespace(f"{net.tag}-{ns}"):
        tap = open("/dev/net/tun", "r+b", buffering=0)
    fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP | IFF_NO_PI))
    return tap


def objects(**advertisement):
    return [*map(node, NODES), pool("home", V4 + "/32", V6 + "/128"), l2_advertisement(**advertisement), service("web", "IPv4", "IPv6"),
            endpoints("web", NODES)]


class Switched:
    """With `has_vlans`, VLAN 1 is untagged and VLAN 10 is tagged on the cables of the nodes."""

    def __init__(self, net, has_vlans=True):
        self.net, self.has_vlans, self.vlans = net, has_vlans, (1, 10) if has_vlans else (1,)
        self.ports = {name: [] for name in NODES}
        self.processes, self.servers, self.files, self.client = {}, {}, [], None
        namespaces(net, "switch", *NODES, *(f"client{vlan}" for vlan in self.vlans))
        self.ip("switch", "link add br0 up type bridge" + (" vlan_filtering 1" if has_vlans else ""),
                *(f"link add c{vlan} up master br0 type veth peer eth0 netns {net.tag}-client{vlan}" for vlan in self.vlans))
        if has_vlans:
            self.bridge("switch", "vlan del dev c10 vid 1; vlan add dev c10 vid 10 pvid untagged")
        for vlan in self.vlans:
            self.ip(f"client{vlan}", f"link set eth0 up; addr add {CLIENT4}/24 dev eth0; addr add 2001:db8::100/64 dev eth0")
        self.ears = {f"client{vlan}": Ear(net, ns=f"client{vlan}") for vlan in self.vlans}
        self.ip("oak", f"link add gossip type veth peer gossip netns {net.tag}-elm")

    def close(self):
        for name, p in self.processes.items():
            print(f"--- {name}\n{p.log()}")
        for thing in (*self.servers.values(), *self.files, *(ear.socket for ear in self.ears.values())):
            thing.close()
        for p in self.processes.values():
            p.stop()

    # --- building ---

    def ip(self, ns, *lines):
        batch(self.net, ns, *lines)

    def bridge(self, ns, *lines):
        batch(self.net, ns, *lines, tool="bridge")

    def plug(self, *ports):
        self.ip("switch", *(f"link set {port} up master br0" for port in ports))
        if self.has_vlans:
            self.bridge("switch", *(f"vlan add dev {port} vid 10" for port in ports))

    def cable(self, name, *interfaces, plugged=True):
        """The port of the switch for eth0 of oak is oak-eth0. The end at the node is down."""
        ports = [f"{name}-{interface}" for interface in interfaces]
        self.ip("switch", *(f"link add {name}-{interface} type veth peer {interface} netns {self.net.tag}-{name}"
                            for interface in interfaces))
        self.ports[name] += ports
        if plugged:
            self.plug(*ports)

    def bond(self, name, options):
        """bond0, of eth0 and eth1."""
        has_lacp = "802.3ad" in options
        self.cable(name, "eth0", "eth1", plugged=not has_lacp)
        if has_lacp:
            self.ip("switch", f"link add {name}-lag type bond {options}",
                    *(f"link set {port} master {name}-lag" for port in self.ports[name]))
            self.plug(f"{name}-lag")
        self.ip(name, f"link add bond0 type bond {options}; link set eth0 master bond0; link set eth1 master bond0; link set bond0 up")

    def tap(self, name, tap, bridge):
        self.files.append(open_tap(self.net, name, tap))
        self.ip(name, f"link set {tap} up master {bridge}")

    def address(self, name, interface):
        self.ip(name, f"link set {interface} up; addr add 192.0.2.{NODES[name]}/24 dev {interface}",
                f"addr add 2001:db8::{NODES[name]}/64 dev {interface}")

    def start(self, vlan=1, holder="lo", arp_ignore=1, probes="0", **advertisement):
        """Each node has a server, and the addresses of the Service on `holder`. Probes are off, so that they move nothing."""
        self.client = f"client{vlan}"
        folder = Folder(os.path.join(self.net.folder, "cluster"))
        folder.put("all.yaml", *objects(**advertisement))
        folder.write(".secret", "0123456789abcdef")
        for name, number in NODES.items():
            sysctl(self.net, name, {"ipv4/conf/all/arp_ignore": arp_ignore, "ipv4/conf/all/arp_announce": 2})
            self.ip(name, f"link set gossip up; addr add 198.51.100.{number}/24 dev gossip",
                    f"addr add {V4}/32 dev {holder}; addr add {V6}/128 dev {holder}")
            server = self.servers[name] = self.net.socket(name, None, socket.AF_INET6, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
            server.bind(("::", 80))
            server.listen()
            self.processes[name] = Process(self.net, name, folder.path, "--peers=198.51.100.1,198.51.100.2", f"--bind=198.51.100.{number}",
                                           "--secret-file", folder.of(".secret"), "--fast-detect=1000msx10", "--probe-interval", probes,
                                           "--exclude-interface=^gossip$")
        for p in self.processes.values():
            until(lambda: "service has an address" in p.log() or p.process.poll() is not None, PATIENCE, "the folder is read", STEP)
            p.until_status(lambda status: sum(m["alive"] for m in status["members"]) == len(NODES), "both know each other")

    # --- what a client sees ---

    def server_of(self, address):
        """The node that accepts a connection, or None."""
        with self.net.socket(self.client, None, socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_STREAM) as s:
            s.settimeout(1)
            if s.connect_ex((address, 80)) != 0:
                return None
            for name, server in self.servers.items():
                with contextlib.suppress(BlockingIOError):
                    while True:
                        connection, peer = server.accept()
                        connection.close()
                        if peer[1] == s.getsockname()[1]:
                            return name
        return None

    def until_served(self, *names, addresses=(V4, V6)):
        """Waits until one of these nodes, or any, serves all the addresses, and returns it."""
        def server():
            found = {self.server_of(address) for address in addresses}
            return len(found) == 1 and found <= set(names or NODES) and found.pop()
        return until(server, PATIENCE, f"connections to {' or '.join(names or NODES)}", STEP)

    def gratuitous(self):
        return self.ears[self.client].gratuitous(V4)

    def until_quiet(self):
        """Waits for the end of a series of gratuitous frames."""
        def is_quiet():
            self.gratuitous()
            time.sleep(QUIET)
            return not self.gratuitous()
        until(is_quiet, PATIENCE, "no more gratuitous frames")

    def until_gratuitous(self):
        until(self.gratuitous, PATIENCE, "a new series of gratuitous frames", STEP)

    def replies(self):
        """{client: the hardware addresses in the replies that it sees}, for one ARP request of the Service's client."""
        asker = self.ears[self.client].socket
        mac, sender = asker.getsockname()[4], "192.0.2.101"  # not the client's address, for which its kernel gets replies
        for ear in self.ears.values():
            ear.frames()
        asker.send(request(mac, V4, sender))
        for p in self.processes.values():
            p.status()  # it has handled all earlier requests
        return {client: [f[22:28] for f in ear.frames() if arp_fields(f)[2:] == (2, V4, sender)] for client, ear in self.ears.items()}

    def at_rest(self):
        """Returns the owner, after checking that it alone answers, once, in the VLAN in which it is asked."""
        self.until_served()
        self.until_quiet()
        owner = self.until_served()
        assert {client: len(macs) for client, macs in self.replies().items()} == {c: int(c == self.client) for c in self.ears}
        assert not [text for p in self.processes.values() for text in p.status().get("linkWarnings", [])]
        return owner

    def set_ports(self, name, state):
        self.ip("switch", *(f"link set {port} {state}" for port in self.ports[name]))

    def fails_over(self, owner):
        """Cuts all cables of the owner."""
        self.set_ports(owner, "down")
        self.until_served(other(owner))


def other(name):
    return next(n for n in NODES if n != name)

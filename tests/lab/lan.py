# SPDX-License-Identifier: Apache-2.0
"""Three nodes and a client on one bridge. The nodes read separate folders, or a shared one.

    cluster.folder.put("cluster.yaml", pool("home", "198.18.0.10-198.18.0.19"), l2_advertisement())
    cluster.folder.put("web.yaml", service("web"), endpoints("web"))
    cluster.start()
    cluster.until_answered("198.18.0.10", "oak")
"""
import errno
import ipaddress
import os
import socket
import struct
import time

from lab.folder import NODES, PATIENCE, Folder, Process, node
from lab.netns import mac_bytes, until

ETH_P_ARP = 0x0806
ETH_P_IPV6 = 0x86dd
PACKET_OUTGOING = 4
BROADCAST = b"\xff" * 6
CLIENT4 = "198.18.0.1"
CLIENT6 = "2001:db8::1"


def without_dad(net, ns):
    """Disables duplicate address detection, so that new links have a link-local address at once."""
    net.run(ns, "sh", "-c", "for i in all default; do echo 0 >/proc/sys/net/ipv6/conf/$i/accept_dad; "
            "echo 0 >/proc/sys/net/ipv6/conf/$i/dad_transmits; done")


def namespaces(net, *names):
    for ns in names:
        net.add_ns(ns)
        without_dad(net, ns)


def forward(net, *names):
    for ns in names:
        net.run(ns, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward; echo 1 >/proc/sys/net/ipv6/conf/all/forwarding")


def address(net, ns, interface, *addresses):
    for a in addresses:
        net.run(ns, "ip", "addr", "add", a, "dev", interface, *(["nodad"] if ":" in a else []))


def add_client_addresses(net, interface="eth0", v4=CLIENT4, v6=CLIENT6):
    address(net, "client", interface, v4 + "/15", v6 + "/64")


def build_lan(net, nodes=NODES):
    """The nodes have no address but their link-local one: the kernel answers for nothing."""
    namespaces(net, "lan", "client", *nodes)
    for ns in ("client", *nodes):
        net.veth(ns, "eth0", "lan", ns)
    net.bridge("lan", "br0", "client", *nodes)
    add_client_addresses(net)


def build_cable(net):
    """One node and a client, without the bridge."""
    namespaces(net, "oak", "client")
    net.veth("oak", "eth0", "client", "eth0")
    add_client_addresses(net)


# --- frames ---


def checksum(data):
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    while total > 0xffff:
        total = (total & 0xffff) + (total >> 16)
    return ~total & 0xffff


def icmp6(eth_to, eth_from, source, to, body, hop_limit=255):
    a, b = ipaddress.IPv6Address(source).packed, ipaddress.IPv6Address(to).packed
    value = checksum(a + b + struct.pack("!II", len(body), 58) + body)
    body = body[:2] + struct.pack("!H", value) + body[4:]
    return (eth_to + eth_from + b"\x86\xdd" + struct.pack("!IHBB", 6 << 28, len(body), 58, hop_limit)
            + a + b + body)


def request(mac, target, sender=CLIENT4):
    return (BROADCAST + mac + struct.pack("!HHHBBH", ETH_P_ARP, 1, 0x0800, 6, 4, 1) + mac +
            ipaddress.IPv4Address(sender).packed + bytes(6) + ipaddress.IPv4Address(target).packed)


def arp_fields(frame):
    """(to, from, operation, sender, target)."""
    sender, target = (str(ipaddress.IPv4Address(frame[at:at + 4])) for at in (28, 38))
    return frame[:6], frame[6:12], frame[21], sender, target


class Ear:
    """Captures the frames of one protocol that arrive at an interface, from now on."""

    def __init__(self, net, interface="eth0", protocol=ETH_P_ARP, ns="client"):
        self.socket = net.socket(ns, interface, socket.AF_PACKET, socket.SOCK_RAW,
                                 socket.htons(protocol))
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 << 20)
        self.socket.setblocking(False)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def frames(self):
        """Frames received since the last call."""
        found = []
        while True:
            try:
                frame, address = self.socket.recvfrom(2048)
            except BlockingIOError:
                return found
            except OSError as e:
                if e.errno != errno.ENETDOWN:
                    raise
                continue  # reported once when the interface goes down
            if address[2] != PACKET_OUTGOING:
                found.append(frame)

    def gratuitous(self, ip):
        """The sources of gratuitous ARP frames for an address that came since the last call."""
        return [f[6:12] for f in self.frames() if arp_fields(f)[3:] == (ip, ip)]

    def until_gratuitous(self, ip, mac):
        until(lambda: mac in self.gratuitous(ip), PATIENCE, f"gratuitous frame for {ip}")


def solicitation(mac, target):
    packed = ipaddress.IPv6Address(target).packed
    group = ipaddress.IPv6Address(bytes.fromhex("ff0200000000000000000001ff") + packed[13:])
    return icmp6(b"\x33\x33" + group.packed[12:], mac, CLIENT6, group, bytes([135]) + bytes(7) + packed + b"\1\1" + mac)


def answering(net, ips, names, seconds=0.3):
    """For each IP of either family, the namespaces among `names` that answer one request of the client within that time."""
    mac, found = mac_bytes(net.mac("client", "eth0")), {ip: set() for ip in ips}
    by_mac = {mac_bytes(net.mac(name, "eth0")): name for name in names}
    with Ear(net) as arp, Ear(net, protocol=ETH_P_IPV6) as ndp:
        for ip in ips:
            arp.socket.send(solicitation(mac, ip) if ":" in ip else request(mac, ip))
        time.sleep(seconds)  # collects all replies
        replies = [(sender, source) for _, source, op, sender, _ in map(arp_fields, arp.frames()) if op == 2]
        replies += [(str(ipaddress.IPv6Address(f[62:78])), f[6:12]) for f in ndp.frames() if f[20] == 58 and f[54] == 136]
    for ip, source in replies:
        if ip in found and source in by_mac:
            found[ip].add(by_mac[source])
    return found


class Wire:
    """The client's end of a cable, and the processes at the other end."""

    def __init__(self, net, interface="eth0"):
        self.net, self.interface, self.processes = net, interface, {}
        self.ear = Ear(net, interface)
        self.mac = mac_bytes(net.mac("client", interface))

    def repliers_of(self, ips):
        """The hardware addresses that answer one ARP request, for each of some addresses. A process that has replied to a status query has
        handled all earlier ARP requests."""
        self.ear.frames()
        for ip in ips:
            self.ear.socket.send(request(self.mac, ip))
        for p in self.processes.values():
            p.status()
        found = {ip: set() for ip in ips}
        for to, source, op, sender, _ in map(arp_fields, self.ear.frames()):
            if op == 2 and to == self.mac and sender in found:
                found[sender].add(source)
        return found

    def repliers(self, ip):
        return self.repliers_of([ip])[ip]

    def poll_replier(self, ip):
        """Sends an ARP request without waiting. Returns the hardware address that has answered it or an earlier request, or None."""
        self.ear.socket.send(request(self.mac, ip))
        return next((source for to, source, op, sender, _ in map(arp_fields, self.ear.frames())
                     if op == 2 and to == self.mac and sender == ip), None)

    def first_replier(self, ip):
        """Asks until a reply comes. For a process without a control socket, of which repliers() cannot tell when it has replied."""
        self.ear.frames()
        return until(lambda: self.poll_replier(ip), PATIENCE, f"a reply for {ip}")

    def until_repliers(self, ip, want):
        try:
            until(lambda: self.repliers(ip) == want, PATIENCE, f"{ip} from {want}")
        except AssertionError as e:
            raise AssertionError(f"{e}, not from {self.repliers(ip)}") from None
        assert self.repliers(ip) == want  # the result must be stable


class Cluster(Wire):
    serial = 0

    def __init__(self, net):
        super().__init__(net)
        Cluster.serial += 1
        self.folder = Folder(os.path.join(net.folder, f"cluster{Cluster.serial}"))
        for n in NODES:
            self.folder.put(f"node-{n}.yaml", node(n))

    def start(self, *names, args=()):
        """All nodes, unless some are named."""
        for n in names or NODES:
            self.processes[n] = Process(self.net, n, self.folder.path, *args)
        for n in names or NODES:
            self.processes[n].ready()

    def mac_of(self, name):
        return mac_bytes(self.net.mac(name, "eth0"))

    def until_answered(self, ip, *names):
        """Waits until exactly these nodes answer for the address."""
        self.until_repliers(ip, {self.mac_of(n) for n in names})

    def until_adopted(self, check):
        """Waits until check(status) is true for all processes."""
        for p in self.processes.values():
            p.until_status(check)

    def close(self):
        """Stops all processes and asserts a clean exit; kills any that remain."""
        self.ear.socket.close()
        try:
            for p in self.processes.values():
                p.stop()
        finally:
            for p in self.processes.values():
                p.kill()

    def print_logs(self):
        for name, p in self.processes.items():
            print(f"--- {name}\n{p.log()}")

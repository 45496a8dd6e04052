# SPDX-License-Identifier: Apache-2.0
"""Three speakers get damaged copies of the frames on their LAN, and damaged BGP messages. Unlike the fuzz targets, this includes the code
for sockets and timers. It is meant for the build with sanitizers, whose reports fail the test.

The speakers have no gossip key, so they also act on damaged messages of their peers. Nodes are cut off and return meanwhile, so that the
messages of failovers and adoptions occur. For a longer run, set DAMAGE_SECONDS and DAMAGE_SEED.
"""
import collections
import contextlib
import os
import random
import select
import socket
import struct
import time

from lab import lan, script_peer
from lab.bgp import MY_AS, PEER_AS, bfd_profile, bgp_advertisement, bgp_peer, peer
from lab.folder import PATIENCE
from lab.forwarding import VIPS
from lab.netns import until
from lab.peers import Bird, Neighbor
from lab.script_peer import KEEPALIVE, NOTIFICATION, REFRESH, message
from lab.speakers import Speakers
from lab.spread import Spread

NODES = ["oak", "elm", "fir"]
SECONDS, SEED = int(os.environ.get("DAMAGE_SECONDS", "20")), int(os.environ.get("DAMAGE_SEED", "1"))
CUT_SECONDS = 5
BAD_ROUTERS = [f"198.18.2.{i}" for i in range(1, 9)]  # several, because a speaker refuses a router for a while after an error
ICMP, UDP, ICMP6, ETH_P_ALL = 1, 17, 58, 3
GOSSIP, HEARTBEAT, BFD = 7946, 7947, 3784


def damage(rng, data):
    data = bytearray(data)
    for _ in range(rng.choice((0, 1, 1, 1, 2, 4)) if data else 0):
        at = rng.randrange(len(data))
        data[at] = rng.choice((0, 1, 0x7f, 0x80, 0xff, data[at] ^ 1 << rng.randrange(8), (data[at] + rng.choice((1, -1))) % 256))
    return bytes(data[:rng.randrange(len(data) + 1)] if rng.random() < 0.05 else data)


class Frame:
    """Only the payload is damaged, and the lengths and checksums are corrected, because the kernel would otherwise drop the frame."""

    def __init__(self, data):
        self.data = data
        self.ip_end = {b"\x08\x00": 34, b"\x86\xdd": 54}.get(data[12:14])
        self.protocol = self.ip_end and data[23 if self.ip_end == 34 else 20]
        self.payload_at = self.ip_end + (8 if self.protocol == UDP else 4) if self.ip_end else 14

    def kind(self):
        """Each kind is damaged equally often, however rare it is. TCP has none."""
        if self.protocol == UDP:
            port = int.from_bytes(self.data[self.ip_end + 2:self.ip_end + 4], "big")
            protocol = port if port in (GOSSIP, HEARTBEAT, BFD) else "udp"
            return protocol, self.data[self.payload_at:self.payload_at + 2], len(self.data) // 16
        if self.protocol in (ICMP, ICMP6):
            return "icmp", self.protocol, self.data[self.ip_end]
        return None if self.ip_end else (self.data[12:14].hex(), self.data[21])

    def damaged(self, rng):
        made, ip_end = bytearray(self.data[:self.payload_at] + damage(rng, self.data[self.payload_at:])), self.ip_end
        if not ip_end:
            return made
        length = len(made) - ip_end
        if ip_end == 34:
            made[16:18], made[24:26] = struct.pack("!H", len(made) - 14), bytes(2)
            made[24:26] = struct.pack("!H", lan.checksum(bytes(made[14:34])))
        else:
            made[18:20] = struct.pack("!H", length)
        if self.protocol == UDP:
            made[ip_end + 4:ip_end + 6] = struct.pack("!H", length)
        at = ip_end + (6 if self.protocol == UDP else 2)
        made[at:at + 2] = bytes(2)
        addresses = made[26:34] if ip_end == 34 else made[22:54]
        pseudo_header = b"" if self.protocol == ICMP else addresses + struct.pack("!HH", self.protocol, length)
        made[at:at + 2] = struct.pack("!H", lan.checksum(bytes(pseudo_header + made[ip_end:] + bytes(length % 2))))
        return made


class BadSwitch:
    """Remembers the frames that the bridge passes to each node, and sends damaged copies the same way."""

    def __init__(self, site, rng):
        self.rng, self.sent = rng, collections.Counter()
        self.seen = collections.defaultdict(lambda: collections.deque(maxlen=20))
        self.ports = [site.stack.enter_context(site.net.socket("lan", name)) for name in NODES]
        for name, port in zip(NODES, self.ports, strict=True):
            port.bind((name, ETH_P_ALL))
            port.setblocking(False)

    def listen(self):
        for port in select.select(self.ports, [], [], 0.002)[0]:
            with contextlib.suppress(BlockingIOError):
                for _ in range(100):
                    data, (_, _, direction, *_) = port.recvfrom(9000)
                    if direction == socket.PACKET_OUTGOING and len(data) > 41 and (kind := Frame(data).kind()):
                        self.seen[kind].append((port, Frame(data)))

    def send(self):
        """The protocol is chosen first, because encoded gossip has far more kinds than the others."""
        protocol = self.rng.choice(list(dict.fromkeys(kind[0] for kind in self.seen)))
        port, frame = self.rng.choice(self.seen[self.rng.choice([kind for kind in self.seen if kind[0] == protocol])])
        with contextlib.suppress(OSError):  # the queue is full
            port.send(frame.damaged(self.rng))
            self.sent[protocol] += 1


class BadRouters:
    """A damaged TCP segment would only break the session with BIRD, so these peers have connections of their own."""

    OPENING = (script_peer.hello(PEER_AS), message(KEEPALIVE))
    ROUTES = script_peer.update(script_peer.hosts(0xcb007101, 2), script_peer.attributes(PEER_AS), script_peer.hosts(0xcb007110, 3))
    LATER = (*[ROUTES] * 10, message(KEEPALIVE), message(REFRESH, b"\0\1\0\1"), message(NOTIFICATION, b"\6\2\4text"))

    def __init__(self, site, rng):
        self.site, self.rng, self.connections = site, rng, {}
        lan.address(site.net, "client", "eth0", *(ip + "/15" for ip in BAD_ROUTERS))
        site.api.put("bgppeers", *(bgp_peer(f"bad-{i}", ip) for i, ip in enumerate(BAD_ROUTERS)))
        site.stack.callback(self.close)

    def damaged(self, data, chance):
        if self.rng.random() > chance:
            return data
        return damage(self.rng, data) if self.rng.random() < 0.1 else message(data[18], damage(self.rng, data[19:]))

    def dial(self, source, name):
        s = self.site.net.socket("client", None, socket.AF_INET, socket.SOCK_STREAM)
        s.setblocking(False)
        s.bind((source, 0))
        s.connect_ex((self.site.at[name][0], 179))
        return s, list(self.OPENING)

    def send(self):
        ends = self.rng.choice(BAD_ROUTERS), self.rng.choice(NODES)
        s, opening = self.connections[ends] = self.connections.get(ends) or self.dial(*ends)
        try:
            s.send(self.damaged(opening[0], 0.3) if opening else self.damaged(self.rng.choice(self.LATER), 1))
            del opening[:1]
            s.recv(65536)
        except BlockingIOError:
            pass
        except OSError:
            self.connections.pop(ends)[0].close()

    def close(self):
        while self.connections:
            self.connections.popitem()[1][0].close()


def open_connections(site):
    """The next cut then has something to adopt. The damage may prevent that."""
    with contextlib.suppress(OSError, IndexError):
        site.steer("oak")
        for ip in VIPS:
            site.connect(ip, 0.5)


def do_damage(site, switch, routers, seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        switch.listen()
        for _ in range(6 if switch.seen else 0):
            switch.send()
        routers.send()
    assert {name: p.poll() for name, p in site.processes.items()} == dict.fromkeys(NODES)


def until_well(site, bird, wire):
    until(lambda: len(bird.routes("ipv4").get(VIPS[0] + "/32", ())) == len(NODES) and bird.bfd_sessions().count(" Up ") == len(NODES),
          3 * PATIENCE, "a route and a BFD session of each node", step=0.5)
    until(lambda: all(len(wire.owners(VIPS[0])) == 1 for _ in range(5)), 3 * PATIENCE, "exactly one node that answers for the IP")


def test_speakers_survive_and_recover(net):
    rng = random.Random(SEED)
    with Spread(net, NODES, ["fir", "elm"]) as site, Speakers(net, None, NODES) as wire:
        switch, routers = BadSwitch(site, rng), BadRouters(site, rng)
        bird = Bird(net, "client", PEER_AS, lan.CLIENT4, [Neighbor(site.at[name][0], asn=MY_AS, bfd=True) for name in NODES]).start()
        site.api.put("bfdprofiles", bfd_profile())
        site.api.put("bgppeers", peer(lan.CLIENT4, bfdProfile="fast"))
        site.api.put("bgpadvertisements", bgp_advertisement())
        site.start(has_key=False, flags=("--probe-interval=2s", "--bgp-listen-port=179", "--log-level=error"))
        site.until_active()
        until_well(site, bird, wire)

        for turn in range(max(1, SECONDS // (2 * CUT_SECONDS))):
            open_connections(site)
            do_damage(site, switch, routers, CUT_SECONDS)
            site.cut(NODES[turn % len(NODES)])
            do_damage(site, switch, routers, CUT_SECONDS)
            site.mend(NODES[turn % len(NODES)])
        routers.close()
        assert {"0806", "icmp", GOSSIP, HEARTBEAT, BFD} <= set(switch.sent)
        assert any(p["updatesReceived"] for p in site.whole_status("fir")["bgp"]["peers"] if p["address"] in BAD_ROUTERS)

        for name in ("client", *NODES):  # the kernels have believed the damaged ARP and NDP frames
            net.run(name, "ip", "neighbour", "flush", "all")
        until_well(site, bird, wire)
        for process in site.processes.values():
            process.terminate()
        assert [process.wait(3 * PATIENCE) for process in site.processes.values()] == [0] * len(NODES)

# SPDX-License-Identifier: Apache-2.0
"""BGP and BFD in VRFs, with BIRD as the routers. All routers have the same addresses, each in a VLAN of a cable of its own."""
import contextlib
import signal
import socket

import pytest

from lab.bgp import MY_AS, PEER_AS, ROUTER, ROUTER6, SPEAKER, SPEAKER6, announced, bfd_profile, bgp_advertisement, bgp_peer, speaker
from lab.folder import PATIENCE, steellb
from lab.netns import until
from lab.peers import Bird, Neighbor
from lab.switched import batch, namespaces, sysctl

ADDRESS, ADDRESS6 = "198.18.0.10", "2001:db8:ff00::10"
FAR_SPEAKER, FAR_ROUTER = "198.51.100.2", "198.51.100.1"
PATIENT = {"receiveInterval": 1000, "transmitInterval": 1000, "detectMultiplier": 10}
ADVERTISES = ('protocol radv { interface "eth0" { max ra interval 4; min ra interval 3; default lifetime 0; '
              'prefix ::/0 { skip; }; }; }')
# kind: the peer's address or interface, and more fields, of the BGPPeer and of BIRD's neighbor
KINDS = {
    "IPv4": (ROUTER, {}, {"address": SPEAKER}),
    "IPv6": (ROUTER6, {}, {"address": SPEAKER6, "families": ("ipv6",)}),
    "multihop": (FAR_ROUTER, {"ebgpMultiHop": True, "sourceAddress": FAR_SPEAKER},
                 {"address": FAR_SPEAKER, "source": FAR_ROUTER, "multihop": 8}),
    "unnumbered": (None, {}, {"address": "fe80::2", "source": "fe80::1", "extended_next_hop": True, "extra": ('interface "eth0";',)}),
}


class Router(Bird):
    def birdc(self, command, check=True):
        """Without a process, which takes long to start in an emulated machine."""
        with socket.socket(socket.AF_UNIX) as s, contextlib.suppress(FileNotFoundError, ConnectionRefusedError):
            s.settimeout(PATIENCE)
            s.connect(self.of("ctl"))
            with s.makefile() as lines:
                lines.readline()
                s.sendall(command.encode() + b"\n")
                said = ""
                for line in lines:
                    said += line
                    if line[:4].isdigit() and line[4] != "-":
                        break
                return said
        assert not check, "BIRD does not answer"
        return ""

    def until_up(self, route):
        until(lambda: route in self.birdc("show route") and " Up " in self.birdc("show bfd sessions"), PATIENCE,
              f"{route} and BFD at {self.ns}", step=1)


def join(net, i, vrf):
    """Gives the speaker its addresses towards router `i`, in that VRF; "" is the default one."""
    link = f"eth{i}.5"
    batch(net, "speaker", *([f"link add {vrf} up type vrf table {10 + i}; link set {link} master {vrf}"] if vrf else []),
          f"link set {link} up", *(f"addr replace {a} dev {link}" for a in (SPEAKER + "/24", SPEAKER6 + "/64", "fe80::2/64")),
          f"addr add {FAR_SPEAKER}/32 dev {vrf or 'lo'}; route add {FAR_ROUTER} via {ROUTER}" + (f" vrf {vrf}" if vrf else ""))


def build(net, vrfs, kind="IPv4", has_password=False, routers_connect=False):
    """Returns the routers, and their BGPPeers. With `routers_connect`, the speaker dials a closed port."""
    where, spec, neighbor = KINDS[kind]
    names = [f"r{i}" for i in range(len(vrfs))]
    namespaces(net, "speaker", *names)
    for ns in "speaker", *names:
        sysctl(net, ns, {"ipv6/conf/default/addr_gen_mode": 1})
    routers, peers = [], []
    for i, (name, vrf) in enumerate(zip(names, vrfs, strict=True)):
        password = f"word{i}" if has_password else ""
        batch(net, "speaker", f"link add eth{i} up type veth peer cable netns {net.tag}-{name}",
              f"link add eth{i}.5 link eth{i} type vlan id 5")
        join(net, i, vrf)
        batch(net, name, "link set cable up; link add eth0 link cable up type vlan id 5",
              *(f"addr add {a} dev eth0" for a in (ROUTER + "/24", ROUTER6 + "/64", "fe80::1/64")),
              f"addr add {FAR_ROUTER}/32 dev lo; route add {FAR_SPEAKER} via {SPEAKER}")
        to_speaker = Neighbor(asn=MY_AS, passive=not routers_connect, password=password, bfd={"interval": "1000 ms", "multiplier": 10},
                              connect=3, **neighbor)
        routers.append(Router(net, name, PEER_AS, ROUTER, [to_speaker], lines=[ADVERTISES] if where is None else []).start())
        peers.append(bgp_peer(name, where or {"interface": f"eth{i}.5"}, vrf=vrf, password=password, bfdProfile="fast", connectTime="2s",
                              peerPort=1790 if routers_connect else 179, **spec))
    return routers, peers


@pytest.mark.parametrize("kind, vrfs", [("IPv4", ["", "red", "blue"]), ("IPv6", ["red", "blue", ""]), ("unnumbered", ["red", "blue"])],
                         ids=["default first", "default last, IPv6", "unnumbered"])
def test_sessions(net, kind, vrfs):
    routers, peers = build(net, vrfs, kind, has_password=kind == "IPv4")
    with speaker(net, *peers, bfd_profile(**PATIENT), *announced(ADDRESS, ADDRESS6)):
        for router in routers:
            router.until_up(ADDRESS6 if kind == "IPv6" else ADDRESS)
        with net.socket("speaker", None, socket.AF_INET6 if kind != "IPv4" else socket.AF_INET, socket.SOCK_DGRAM) as daemon:
            daemon.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            with pytest.raises(OSError, match="in use"):  # or another BFD daemon could take the packets
                daemon.bind(("", 3784))


def test_one_address_in_two_vrfs(net):
    """Each peer has the same address; each gets its own routes alone."""
    (red, blue), peers = build(net, ["red", "blue"])
    with speaker(net, *peers, bfd_profile(**PATIENT), *announced(ADDRESS, advertisement=bgp_advertisement("red", peers=["r0"])),
                 bgp_advertisement("blue", peers=["r1"], aggregationLength=24)):
        red.until_up(ADDRESS + "/32")
        blue.until_up("198.18.0.0/24")
        assert "/24" not in red.birdc("show route") and "/32" not in blue.birdc("show route")


def test_multihop_with_a_low_ttl(net):
    """BIRD sends BFD packets over several hops with a TTL of 64."""
    routers, peers = build(net, ["red", "blue"], "multihop")
    with speaker(net, *peers, bfd_profile(**PATIENT), *announced(ADDRESS)) as s:
        s.until_log("warn", "lower minimumTtl in the BFDProfile", "vrf=red", "ttl=64", "minimum_ttl=254")
        assert "a TTL of 64, so lower minimumTtl" in steellb("status", "bgp", "--control-socket", s.socket_path).stdout
        s.put(*peers, bfd_profile(minimumTtl=60, **PATIENT), *announced(ADDRESS))
        for router in routers:
            router.until_up(ADDRESS)
        assert not any("refusedTtl" in p["bfd"] for p in s.bgp().values())


@pytest.mark.parametrize("routers_connect", [False, True], ids=["the speaker connects", "routers connect"])
def test_vrf_is_created_again(net, routers_connect):
    """First while the speaker looks on, then while it is paused, so that it never sees the VRF missing."""
    (router,), peers = build(net, ["red"], has_password=True, routers_connect=routers_connect)

    def until_new_session():
        router.birdc("restart n0")
        router.until_up(ADDRESS)
        s.until_peer("r0", lambda p: p["state"] == "Established" and p["bfd"]["state"] == "up")

    with speaker(net, *peers, bfd_profile(**PATIENT), *announced(ADDRESS), args=("--bgp-listen-port=179",) * routers_connect) as s:
        router.until_up(ADDRESS)
        batch(net, "speaker", "link del red")
        s.until_peer("r0", lambda p: p["state"] != "Established")
        join(net, 0, "red")
        until_new_session()
        s.signal(signal.SIGSTOP)
        batch(net, "speaker", "link del red")
        join(net, 0, "red")
        s.signal(signal.SIGCONT)
        until_new_session()

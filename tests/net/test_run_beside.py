# SPDX-License-Identifier: Apache-2.0
"""The API servers' address by BGP, beside a speaker that has the same router. `steellb run` without --forward has the speaker's part;
tests/cluster/test_bgp.py has the speaker itself."""
import json
import os
import signal
import socket
import struct
import sys
import time

import pytest

from lab import bgp
from lab.folder import PATIENCE, Folder, Process, endpoints, node, pool, service
from lab.netns import until
from lab.peers import Bird, Frr, Neighbor
from lab.site import NODES, ROUTER, Site

API, WEB = "198.51.100.10", "198.51.100.80"
NOBODY = ("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups")


class Beside:
    def __init__(self, site, daemon=Frr, nodes=("cp1",), neighbor=None):
        if daemon.missing():
            pytest.skip(daemon.missing())
        self.site, self.nodes = site, nodes
        neighbors = [Neighbor(NODES[n], asn=64512, **neighbor or {}) for n in nodes]
        self.router = daemon(site.net, "router", 64513, ROUTER, neighbors).start()
        site.write(f"--bgp-peer=64513@{ROUTER}", "--local-as=64512", address=API, nodes={n: NODES[n] for n in nodes})
        self.cluster = Folder(site.net.folder + "/cluster")
        self.configure()

    def configure(self, *more, my_asn=64512, **spec):
        self.cluster.put("all.yaml", *map(node, self.nodes), pool("routed", WEB + "/32"), bgp.bgp_advertisement(), service("web"),
                         endpoints("web", self.nodes), bgp.bgp_peer("tor", ROUTER, 64513, my_asn, **spec), *more)

    def edit(self, old, new, more=""):
        folder = Folder(self.site.folder)
        text = folder.read("control-plane.yaml")
        assert old in text
        folder.write("control-plane.yaml", text.replace(old, new) + more)

    def add_bfd(self, **spec):
        """To the control plane's BGPPeer."""
        profile = {"apiVersion": "metallb.io/v1beta1", "kind": "BFDProfile", "metadata": {"name": "fast", "namespace": "metallb-system"}}
        self.edit("  myASN:", "  bfdProfile: fast\n  myASN:", f"---\n{json.dumps({**profile, 'spec': spec})}\n")

    def speaker(self, name="cp1"):
        return Process(self.site.net, name, self.cluster.path).ready()

    def routes(self):
        return {prefix.removesuffix("/32"): paths for prefix, paths in self.router.routes("ipv4").items() if paths}

    def until_routes(self, *addresses):
        """Returns the seconds until the router has just these routes, from all nodes."""
        begun = time.monotonic()
        until(lambda: {a: len(p) for a, p in self.routes().items()} == dict.fromkeys(addresses, len(self.nodes)), PATIENCE,
              f"routes of {addresses}", step=0.02)
        return time.monotonic() - begun


@pytest.fixture(name="site")
def make_site(net):
    with Site(net) as s:
        yield s


def sessions_begun(process):
    return process.log().count("event=sessionUp")


@pytest.mark.parametrize("daemon", [Frr, Bird])
def test_both_routes_whichever_restarts(site, daemon):
    b = Beside(site, daemon)
    b.edit("kind: BGPAdvertisement\nmetadata:\n  name: control-plane\n  namespace: metallb-system\nspec:\n",
           "kind: BGPAdvertisement\nmetadata:\n  name: control-plane\n  namespace: metallb-system\nspec:\n  communities: ['64512:7']\n")
    site.start("cp1")
    b.until_routes(API)
    speaker = b.speaker()
    print(f"both routes after the speaker's start: {b.until_routes(API, WEB):.1f} s")
    if daemon is Bird:  # FRR lists routes without their communities
        assert [len(b.routes()[a][0].communities) for a in (API, WEB)] == [1, 0]
    assert "the speaker on this node has the session" in site.processes["cp1"].status()["bgp"]["peers"][0]["lastError"]

    site.processes["cp1"].kill()
    b.until_routes(WEB)
    site.start("cp1")
    b.until_routes(API, WEB)
    assert (sessions_begun(speaker), sessions_begun(site.processes["cp1"])) == (1, 0), speaker.log()

    speaker.kill()
    print(f"the API servers' route after the speaker was killed: {b.until_routes(API):.1f} s")
    b.speaker()
    b.until_routes(API, WEB)
    b.cluster.put("all.yaml", node("cp1"))  # the cluster's BGPPeer is deleted
    b.until_routes(API)


def test_the_source_address_of_kube_vip(site):
    """The router knows the node by an address that the route to it does not select."""
    if Bird.missing():
        pytest.skip(Bird.missing())
    source, path = "192.0.2.51", site.net.folder + "/kube-vip.json"
    site.net.run("cp1", "ip", "address", "add", source, "dev", "lo")
    router = Bird(site.net, "router", 64513, ROUTER, [Neighbor(source, asn=64512)]).start()
    env = {"address": API, "bgp_enable": "true", "bgp_as": "64512", "bgp_peers": f"{ROUTER}:64513", "bgp_sourceip": source}
    with open(path, "w", encoding="utf-8") as f:
        json.dump({"spec": {"containers": [{"name": "kube-vip", "env": [{"name": k, "value": v} for k, v in env.items()]}]}}, f)
    site.write(f"--from={path}", address=API, nodes={"cp1": source, "cp2": NODES["cp2"]}).start("cp1")
    until(lambda: router.routes("ipv4").get(API + "/32"), PATIENCE, "the route")
    assert len(site.processes["cp1"].status()["bgp"]["peers"]) == 1
    cluster = Folder(site.net.folder + "/cluster")
    cluster.put("all.yaml", node("cp1"), pool("routed", WEB + "/32"), bgp.bgp_advertisement(), service("web"), endpoints("web", ["cp1"]),
                bgp.bgp_peer("tor", ROUTER, 64513, 64512, sourceAddress=source))
    Process(site.net, "cp1", cluster.path).ready()
    until(lambda: all(router.routes("ipv4").get(a + "/32") for a in (API, WEB)), PATIENCE, "both routes")


def test_speakers_that_start_at_once_leave_a_route(site):
    b = Beside(site, Bird, tuple(NODES))
    site.start()
    b.until_routes(API)
    for name in NODES:
        b.speaker(name)

    def all_shared():
        routes = b.routes()
        assert API in routes
        return len(routes[API]) == len(routes.get(WEB, ())) == 3
    until(all_shared, PATIENCE, "both routes from all nodes")
    site.servers["cp2"].status = 500
    until(lambda: sorted(p.next_hops[0] for p in b.routes()[API]) == [NODES["cp1"], NODES["cp3"]], PATIENCE, "no route to cp2")
    assert len(b.routes()[WEB]) == 3


def test_a_wrong_peer_in_the_cluster_costs_no_route(site):
    b = Beside(site)
    site.start("cp1")
    b.until_routes(API)
    b.configure(my_asn=64999)
    for process in (b.speaker(), site.processes["cp1"]):
        process.until_log(" warn ", "give both BGPPeers the same myASN")
    assert set(b.routes()) == {API} and "event=sessionDown" not in site.processes["cp1"].log()
    b.configure()
    b.until_routes(API, WEB)


@pytest.mark.parametrize("daemon, speaker_first", [(Frr, True), (Bird, False)])
def test_a_wrong_peer_ends_no_session_with_graceful_restart(site, daemon, speaker_first):
    """The router would take any new connection for a restart of the process that has the session."""
    b = Beside(site, daemon, neighbor={"graceful": True})
    b.configure(my_asn=64512 if speaker_first else 64999, enableGracefulRestart=True)
    b.edit("  myASN: 64512", f"  enableGracefulRestart: true\n  myASN: {64999 if speaker_first else 64512}")
    starts = [b.speaker, lambda: site.start("cp1").processes["cp1"].ready()]
    first = starts.pop(0 if speaker_first else 1)()
    b.until_routes(WEB if speaker_first else API)
    second = starts.pop()()

    def waits():
        return "has the session, with other settings" in str(second.status()["bgp"]["peers"])
    until(lambda: waits() or "event=sessionDown" in first.log(), PATIENCE, "the second process waits")
    second.until_log(" warn ", "give both BGPPeers the same myASN")
    assert "event=sessionDown" not in first.log() and set(b.routes()) == {WEB if speaker_first else API}
    first.stop()
    until(lambda: not waits(), PATIENCE, "the second process connects")


def test_routes_are_carried_only_for_a_process_with_the_password(site):
    b = Beside(site, Bird, neighbor={"password": "s3cr3t"})
    b.configure(password="s3cr3t")
    speaker = b.speaker()
    b.until_routes(WEB)
    site.start("cp1")
    speaker.until_log(" warn ", "give both BGPPeers the same myASN")
    assert set(b.routes()) == {WEB}
    b.edit("  myASN:", "  password: s3cr3t\n  myASN:")
    b.until_routes(API, WEB)


def test_the_session_is_taken_back_from_a_speaker_that_gets_none(site):
    b = Beside(site)
    site.start("cp1")
    b.until_routes(API)
    b.cluster.put("all.yaml", node("cp1"), bgp.bgp_peer("tor", ROUTER, 64999, 64512))
    b.speaker()
    site.processes["cp1"].until_log(" warn ", "got no session")
    b.until_routes(API)


def test_bfd_goes_with_the_session(site):
    b = Beside(site, neighbor={"bfd": True})
    b.add_bfd()
    b.configure(bgp.bfd_profile(), bfdProfile="fast")
    plane = site.start("cp1").processes["cp1"]
    plane.until_log("event=bfdUp")
    speaker = b.speaker()
    speaker.until_log("event=bfdUp")
    b.until_routes(API, WEB)
    speaker.stop()
    until(lambda: plane.log().count("event=bfdUp") == 2, PATIENCE, "BFD again")
    b.until_routes(API)


def test_a_speaker_without_bfd_takes_that_of_the_control_plane(site):
    b = Beside(site, neighbor={"bfd": True})
    b.add_bfd(detectMultiplier=5)
    site.start("cp1").processes["cp1"].until_log("event=bfdUp")
    speaker = b.speaker()
    speaker.until_log("event=bfdUp")
    b.until_routes(API, WEB)
    b.router.until_bfd()
    assert [p["remote-detect-multiplier"] for p in b.router.bfd_peers()] == [5] and speaker.status()["bgp"]["peers"][0]["bfd"]
    begun = sessions_begun(speaker)
    assert begun <= 2, "FRR can reset the first session, which begins before the speaker has the port of BFD"
    site.processes["cp1"].kill()
    b.until_routes(WEB)
    site.start("cp1")
    b.until_routes(API, WEB)
    assert sessions_begun(speaker) == begun, speaker.log()
    site.net.run("cp1", "nft", "table inet cut { chain out { type filter hook output priority 0; policy drop; }; }")
    b.until_routes()


# Drops the packets of BGP for 0.1 s from the first NOTIFICATION on. Its type follows the TCP header, with timestamps, and 18 bytes.
# Counts the packets of BFD with AdminDown or Down that overtake it.
LATE_NOTIFICATION = """table ip late {
    set seen { type ipv4_addr; flags dynamic; }
    set held { type ipv4_addr; flags dynamic, timeout; timeout 100ms; }
    chain in {
        type filter hook input priority 0
        tcp dport 179 @th,400,8 3 ip saddr != @seen add @seen { ip saddr } add @held { ip saddr }
        tcp dport 179 ip saddr @held drop
        udp dport 3784 ip saddr @held @th,72,1 0 counter
    }
}"""


@pytest.mark.parametrize("event", ["handover", "deletion", "end"])
def test_bfd_ends_after_bgp(site, event):
    """BIRD refuses a neighbor for a minute if BFD goes down first, even by AdminDown."""
    b = Beside(site, Bird, neighbor={"bfd": True, "extra": ("error wait time 60, 300;",)})
    b.add_bfd()
    b.configure(bgp.bfd_profile(), bfdProfile="fast")
    first = site.start("cp1").processes["cp1"] if event == "handover" else b.speaker()
    first.until_log("event=bfdUp")
    if event != "handover":
        site.start("cp1")
        b.until_routes(API, WEB)
    until(lambda: " Up " in b.router.birdc("show bfd sessions"), PATIENCE, "BFD at the router")
    site.net.run("router", "nft", LATE_NOTIFICATION)
    {"handover": b.speaker, "deletion": lambda: b.cluster.put("all.yaml", node("cp1")), "end": first.stop}[event]()

    def has_moved():
        assert "BFD session down" not in b.router.birdc("show protocols")
        return set(b.routes()) == ({API, WEB} if event == "handover" else {API})
    until(has_moved, PATIENCE, "the session of the other process")
    table = site.net.run("router", "nft", "list table ip late")
    assert NODES["cp1"] in table and "counter packets 0 " in table, table


def test_the_routes_of_a_process_that_hangs_are_withdrawn(site):
    """It runs as the systemd unit does: not as root, with two capabilities."""
    b = Beside(site)
    speaker = b.speaker()
    b.until_routes(WEB)
    site.net.run("cp1", "chown", "-R", "65534", site.etc)
    os.chmod(site.net.folder, 0o777)
    site.start("cp1", prefix=(*NOBODY, "--inh-caps=+net_raw,+net_admin", "--ambient-caps=+net_raw,+net_admin"))
    b.until_routes(API, WEB)
    site.processes["cp1"].signal(signal.SIGSTOP)
    b.until_routes(WEB)
    site.processes["cp1"].signal(signal.SIGCONT)
    b.until_routes(API, WEB)
    assert sessions_begun(speaker) == 1


@pytest.mark.parametrize("user, message, reason", [(NOBODY, struct.pack("!BH", 1, 0), "has not shown NET_RAW"),
                                                   ((), struct.pack("!BH", 2, 0), "cannot be read")], ids=["user", "version"])
def test_a_client_is_refused(site, user, message, reason):
    folder = Folder(site.net.folder + "/cluster")
    folder.put("all.yaml", node("cp1"), bgp.bgp_peer("tor", ROUTER))
    speaker = Process(site.net, "cp1", folder.path).ready()
    client = (f"import socket; s = socket.socket({int(socket.AF_UNIX)}, {int(socket.SOCK_SEQPACKET)}); s.connect('\\0steellb/bgp'); "
              f"s.send({message!r}); print(s.recv(100))")
    assert site.net.run("cp1", *user, sys.executable, "-c", client).strip() == "b''"
    speaker.until_log(" warn ", reason)

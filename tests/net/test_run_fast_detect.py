# SPDX-License-Identifier: Apache-2.0
"""`steellb run --peers` with the default of --fast-detect: a failure, a port that is closed or taken, a stall, a restart, and heartbeats
from a host without the key. bench/clients.py measures the times."""
import contextlib
import signal
import socket
import struct
import time

import pytest
from test_run_members import VIP, Nodes

from lab import netns
from lab.folder import NODES, PATIENCE, steellb
from lab.netns import mac_bytes, until

PORT = 7947
ETH_P_IP = 0x0800
BLOCKED = "heartbeats do not arrive, so gossip detects failures: open the UDP port after that of the gossip (7947 by default)"

pytestmark = pytest.mark.skipif(bool(netns.missing(tools=("ip", "nft"))), reason=str(netns.missing(tools=("ip", "nft"))))


def until_all_say(nodes, words):
    for p in nodes.processes.values():
        p.until_status(lambda s: s["fastDetection"].startswith(words), words)


def member_line(nodes, at, name):
    text = steellb("status", "--control-socket", nodes.processes[at].socket_path).stdout
    return next(line for line in text.splitlines() if line.startswith(f"  {name} at "))


def started(net, *flags):
    """The nodes, with heartbeats between all, and the owner."""
    nodes = Nodes(net, list(NODES)).start_all(*flags)
    until(nodes.all_fast, PATIENCE, "heartbeats between all")
    until_all_say(nodes, "on")
    owner = nodes.owner()
    nodes.listen()
    return nodes, owner


def assert_stayed(nodes, owner):
    """No other node has sent a frame for the address since `listen`."""
    senders = set()
    try:
        while True:
            frame = nodes.ear.recv(2048)
            if frame[28:32] == socket.inet_aton(VIP):
                senders.add(frame[6:12])
    except BlockingIOError:
        pass
    assert senders <= {mac_bytes(nodes.net.mac(owner, "eth0"))} and nodes.owner() == owner


def close(net, name, hooks):
    chains = "".join(f"chain {hook} {{ type filter hook {hook} priority 0; udp dport {PORT} drop; }};" for hook in hooks)
    net.run(name, "nft", "-f", "-", stdin=f"table inet firewall {{ {chains} }}")


@pytest.mark.timed
def test_failure_is_detected_before_gossip(net):
    nodes, owner = started(net)
    since = time.monotonic()
    nodes.processes.pop(owner).kill()
    assert nodes.seconds_until_announced(owner, since) < 4


@pytest.mark.parametrize("hooks", [["input"], ["output"]], ids=["in", "out"])
def test_port_of_the_owner_is_closed_later(net, hooks):
    nodes, owner = started(net)
    close(net, owner, hooks)
    until_all_say(nodes, BLOCKED)
    assert BLOCKED in steellb("status", "--control-socket", nodes.processes[owner].socket_path).stdout
    net.run(owner, "nft", "delete", "table", "inet", "firewall")
    until_all_say(nodes, "on")
    assert_stayed(nodes, owner)


def test_port_is_closed_everywhere_from_the_start(net):
    nodes = Nodes(net, list(NODES))
    for name in NODES:
        close(net, name, ["input"])
    nodes.start_all()
    until_all_say(nodes, BLOCKED)
    assert nodes.all_alive() and nodes.owner()


def test_port_is_taken(net):
    nodes = Nodes(net, list(NODES))
    with net.socket("oak", None, socket.AF_INET, socket.SOCK_DGRAM) as other_program:
        other_program.bind((nodes.address("oak"), PORT))
        nodes.start_all()
        until_all_say(nodes, "a member cannot open the UDP port")
        for process in nodes.processes.values():
            process.until_status(lambda s: [m["node"] for m in s["members"] if "cannot open" in m.get("fastObstacle", "")] == ["oak"])
        assert "alive, cannot open the UDP port for heartbeats" in member_line(nodes, "oak", "oak")
        nodes.processes["oak"].until_log("fast detection is not in effect", "port 7947: Address already in use")
        assert nodes.owner()


def test_no_feature_is_active_before_a_member_is_alive(net):
    nodes = Nodes(net, list(NODES))
    nodes.start("elm")
    nodes.processes["elm"].ready()
    nodes.processes["elm"].signal(signal.SIGSTOP)  # so that oak waits for its reply
    nodes.start("oak")

    def first_status():
        with contextlib.suppress(OSError):
            return nodes.processes["oak"].status()

    status = until(first_status, PATIENCE, "oak responds", step=0.01)
    nodes.processes["elm"].signal(signal.SIGCONT)
    assert any(m["alive"] for m in status["members"]) == any(f["active"] for f in status["features"])


def test_beside_an_explicit_interval(net):
    nodes = Nodes(net, list(NODES))
    for name in NODES:
        nodes.start(name, *(["--fast-detect=50msx3"] if name == "oak" else []))
        nodes.processes[name].ready()
    until_all_say(nodes, "some members have --fast-detect=auto and others an interval")
    nodes.processes.pop("oak").stop()
    until_all_say(nodes, "on")


def test_stall_moves_nothing_and_each_state_is_logged(net):
    nodes, owner = started(net)
    other = nodes.processes[next(name for name in NODES if name != owner)]
    nodes.processes[owner].signal(signal.SIGSTOP)
    other.until_status(lambda s: any(m["node"] == owner and m["state"] == "speaker-down" and m["heartbeatAgeMs"] > 1000
                                     for m in s["members"]))
    nodes.processes[owner].signal(signal.SIGCONT)
    other.until_log("nodeAnswers", owner, "its kernel answers")
    other.until_log("nodeHealthy", owner)
    assert_stayed(nodes, owner)
    net.run("control", "ip", "link", "set", owner, "nomaster")
    nodes.processes[owner].until_log("ownState", "isolated")
    other.until_log("nodeDead", owner, "silentMs", "timeoutMs")
    other.until_log("NodeLeave", owner)
    assert other.log().count("nodeDead") == 1


def test_status_shows_a_node_that_is_kept_out(net):
    nodes, owner = started(net)
    slow = next(name for name in NODES if name != owner)
    net.run("control", "ip", "link", "set", slow, "nomaster")
    until(lambda: slow not in nodes.alive(owner), PATIENCE, "the verdict", step=0.02)
    assert not any("keptOut" in m for m in nodes.processes[owner].status()["members"])
    net.run("control", "ip", "link", "set", slow, "master", "br0")
    for name in (slow, owner):
        until(lambda name=name: ": kept out after a failure" in member_line(nodes, name, slow), PATIENCE, "the state")
    until(lambda: ": alive" in member_line(nodes, owner, slow), PATIENCE, "its return")


@pytest.mark.parametrize("flags", [(), ("--fast-detect=100msx5",)], ids=["default", "as for the control plane"])
def test_announced_restart_moves_nothing(net, flags):
    """SIGUSR1, as from `systemctl restart`. The restart takes longer than the usual timeout."""
    nodes, owner = started(net, *flags)
    other = next(name for name in NODES if name != owner)
    nodes.processes[owner].signal(signal.SIGUSR1)
    assert nodes.processes[owner].until_exit() == 0
    nodes.processes[other].until_status(lambda s: any(m["node"] == owner and m["heartbeatAgeMs"] > 700 for m in s["members"]))
    nodes.start(owner, *flags)
    nodes.processes[owner].ready()
    until(nodes.all_alive, PATIENCE, "its return")
    assert_stayed(nodes, owner)


def record(net, name, count):
    """[(address, heartbeat)] that the node receives."""
    found = []
    with net.socket(name, "eth1", socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ETH_P_IP)) as ear:
        ear.settimeout(PATIENCE)
        while len(found) < count:
            packet = ear.recv(2048)
            if packet[9] == socket.IPPROTO_UDP and packet[22:24] == struct.pack("!H", PORT):
                found.append((socket.inet_ntoa(packet[16:20]), packet[28:]))
    return found


def forge(heartbeat):
    """A later heartbeat in which the sender misses every node, and has it as out. The tag is that of the real one."""
    forged = bytearray(heartbeat)
    struct.pack_into("!Q", forged, 32, 1 << 40)
    for entry in range(60, len(forged) - 16, 13):
        struct.pack_into("!IB", forged, entry + 8, 101, 3)
    return bytes(forged)


def test_forged_and_replayed_heartbeats(net):
    """They neither move the address, nor keep a dead owner alive."""
    nodes, owner = started(net)
    recorded = [heartbeat for name in NODES for heartbeat in record(net, name, 6)]
    net.run("control", "ip", "addr", "add", "198.19.0.99/24", "dev", "br0")
    with net.socket("control", None, socket.AF_INET, socket.SOCK_DGRAM) as stranger:
        def send_all():
            for address, heartbeat in recorded:
                stranger.sendto(heartbeat, (address, PORT))
                stranger.sendto(forge(heartbeat), (address, PORT))
            return True

        def is_out():
            return any(m["node"] == owner and m["fast"] and not m["alive"] for m in nodes.processes[other].status()["members"])

        other = next(name for name in NODES if name != owner)
        send_all()
        record(net, owner, 10)  # half a second of real ones
        assert nodes.all_alive()
        assert_stayed(nodes, owner)
        nodes.processes.pop(owner).kill()
        until(lambda: send_all() and is_out(), 4, "the verdict of heartbeats")

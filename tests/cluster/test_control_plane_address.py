# SPDX-License-Identifier: Apache-2.0
"""One address for three real API servers: what `steellb control-plane` writes runs on each of their nodes, with the arguments and
the capabilities of its static Pod, and a client asks /readyz through the address every 10 ms.

The bounds are those that docs/control-plane.md promises, or longer where a busy machine needs it; each test prints what it saw.
"""
import os
import shutil
import signal
import time

import pytest
import yaml

from lab import netns
from lab.api_servers import ADDRESSES, NODES, ApiServers
from lab.folder import ask, binary, steellb
from lab.netns import until
from lab.programs import PATIENCE, Program, finish, only_child
from lab.readyz import Readyz

VIP = ADDRESSES[0]
BUSY = 1.0  # seconds of allowance for other load on the machine

MISSING = netns.missing(("ip", "nft", "bridge", "curl"))

pytestmark = pytest.mark.skipif(bool(MISSING), reason=str(MISSING))


@pytest.fixture(name="plane", scope="module")
def make_plane():
    with ApiServers() as p:
        yield p


class Announcers:
    """The static Pod's process on each node. All share one folder instead of identical copies."""

    _serial = 0

    def __init__(self, plane, *options, address=VIP):
        Announcers._serial += 1
        self.plane, self.folder = plane, os.path.join(plane.folder, f"etc-{Announcers._serial}")
        nodes = ",".join(f"{n}={ip}" for n, both in NODES.items() for ip in both[:address.count(",") + 1])
        made = steellb("control-plane", address, f"--nodes={nodes}", f"--write={self.folder}", *options)
        assert made.returncode == 0, made.stderr
        with open(f"{self.folder}/manifests/steellb-control-plane.yaml", encoding="utf-8") as f:
            [self.container] = yaml.safe_load(f)["spec"]["containers"]
        self.programs = {}

    def __enter__(self):
        return self

    def __exit__(self, error, *_):
        for program in self.programs.values():
            if error:
                print(program.tail())
        finish(self.programs.values())

    def socket(self, node):
        return f"{self.folder}/{node}.sock"

    def start(self, *nodes):
        capabilities = ",".join("+" + c.lower() for c in self.container["securityContext"]["capabilities"]["add"])
        for node in nodes or NODES:
            args = [a.replace("$(NODE_NAME)", node).replace("/run/steellb/control-plane.sock", self.socket(node))
                    for a in self.container["args"]]
            self.programs[node] = Program(f"steellb of {node}", ["setpriv", f"--bounding-set=-all,{capabilities}", binary(), *args],
                                          f"{self.folder}/{node}.log", self.plane.net, node).start()
        return self

    def status(self, node):
        try:
            return ask(self.socket(node))
        except (FileNotFoundError, ConnectionRefusedError):
            return {"announcing": [], "members": []}

    def owners(self):
        return [n for n, p in self.programs.items() if p.running() and self.status(n)["announcing"]]

    def owner(self):
        """Returns the single owner, once all running nodes know each other."""
        def found():
            running = {n for n, p in self.programs.items() if p.running()}
            owners = self.owners()
            known = all({m["node"] for m in self.status(n)["members"] if m["alive"]} >= running for n in running)
            return owners[0] if known and len(owners) == 1 else None
        return until(found, PATIENCE, "one owner")

    def settled(self):
        """The owner, when heartbeats are in use and the address answers."""
        until(lambda: all(sum(m["fast"] for m in self.status(n)["members"]) == len(self.programs) - 1 for n in self.programs), PATIENCE,
              "heartbeats")
        self.plane.until_answered()
        return self.owner()


@pytest.fixture(name="ready")
def make_ready(plane):
    """The API servers, all of them ready."""
    plane.until_ready()
    return plane


def client(plane, address=VIP):
    return Readyz(plane.net, "client", address, plane.ca)


def report(what, seconds):
    print(f"{what}: {seconds * 1000:.0f} ms")
    return seconds


# --- failures and restarts ---


@pytest.mark.parametrize("options, bound", [((), 3), (("--probe-interval=200ms",), 1)], ids=["1s", "200ms"])
@pytest.mark.timed
def test_api_server_is_killed(ready, options, bound):
    with Announcers(ready, *options).start() as announcers:
        owner = announcers.settled()
        with client(ready) as readyz:
            until(lambda: len(readyz.answers()) > 20, PATIENCE, "answers")
            killed = time.monotonic()
            ready.servers[owner].kill()
            until(lambda: len(readyz.answers(killed + 0.05)) > 20, PATIENCE, "answers of another API server")
            silence = report(f"API server killed, {options}", readyz.longest_silence(killed - 1))
        assert silence < bound + BUSY
        assert announcers.owner() != owner


@pytest.mark.timed
def test_node_is_silent(ready):
    """No packet from the node reaches the others, as after a power failure."""
    with Announcers(ready, "--fast-detect=50msx3").start() as announcers:
        owner = announcers.settled()
        with client(ready) as readyz:
            until(lambda: len(readyz.answers()) > 20, PATIENCE, "answers")
            cut = time.monotonic()
            ready.silence(owner)
            try:
                until(lambda: len(readyz.answers(cut + 0.05)) > 20, PATIENCE, "answers of another node")
            finally:
                ready.silence(owner, False)
            silence = report("node silent, 50msx3", readyz.longest_silence(cut - 1))
        assert silence < 0.25 + BUSY


@pytest.mark.timed
def test_planned_end(ready):
    """As when the kubelet ends the Pod. Requests that are open when the address moves get their answer, too."""
    with Announcers(ready).start() as announcers:
        owner = announcers.settled()
        with client(ready) as readyz:
            until(lambda: len(readyz.answers()) > 20, PATIENCE, "answers")
            ended = time.monotonic()
            assert announcers.programs[owner].stop() == 0
            until(lambda: len(readyz.answers(ended + 1)) > 20, PATIENCE, "answers of another node")
            silence = report("planned end", readyz.longest_silence(ended - 1))
            failures = readyz.failures()
        assert silence < BUSY
        assert not failures
        assert announcers.owner() != owner


@pytest.mark.parametrize("planned", [False, True], ids=["crash", "planned"])
def test_restart_moves_nothing(ready, planned):
    """Restarts `steellb` on the owner: after a crash (such as an OOM kill), and as `systemctl restart` does."""
    with Announcers(ready).start() as announcers:
        owner = announcers.settled()
        program = announcers.programs[owner]
        before = [ask(announcers.socket(n), "history") for n in NODES if n != owner]
        with client(ready) as readyz:
            until(lambda: len(readyz.answers()) > 20, PATIENCE, "answers")
            ended = time.monotonic()
            if planned:
                program.signal(signal.SIGUSR1)
                until(lambda: not program.running(), PATIENCE, "its end")
                announcers.start(owner)
            else:
                os.kill(only_child(program.pid()), signal.SIGKILL)
            until(lambda: len(readyz.answers(ended + 1)) > 20, PATIENCE, "answers after the restart")
            report("restart, " + ("planned" if planned else "crash"), readyz.longest_silence(ended - 1))
            failures = readyz.failures()
        assert announcers.owner() == owner
        others = [n for n in NODES if n != owner]
        assert [ask(announcers.socket(n), "history") for n in others] == before
        assert not failures


@pytest.mark.timed
def test_cold_start(plane):
    """All nodes get power at once. The address answers as soon as the first API server has been ready for three seconds."""
    plane.stop()
    with Announcers(plane).start() as announcers:
        announcers.owner()
        plane.start()
        with client(plane) as readyz:
            until(lambda: any(plane.is_ready(n) for n in NODES), 2 * PATIENCE, "the first API server")
            ready = time.monotonic()
            until(readyz.answers, PATIENCE, "an answer through the address")
            seconds = report("cold start, after the first API server", max(0, readyz.answers()[0] - ready))
        assert seconds < 5 + BUSY


def test_etcd_member_is_lost(ready):
    """The lost member is not on the owner's node, and is not etcd's leader."""
    with Announcers(ready).start() as announcers:
        owner = announcers.settled()
        leader = ready.etcd_leader()
        lost = next(n for n in NODES if n not in (owner, leader))
        with client(ready) as readyz:
            until(lambda: len(readyz.answers()) > 20, PATIENCE, "answers")
            ready.etcd[lost].kill()
            seen, until_when = set(), time.monotonic() + 10
            while time.monotonic() < until_when:
                seen.update(announcers.owners())
                time.sleep(0.1)
            report("etcd member lost", readyz.longest_silence())
        assert seen == {owner}


def test_etcd_leader_is_lost(ready):
    """While etcd elects another leader, the owner's API server may fail its probe. Nothing else may move the address."""
    with Announcers(ready).start() as announcers:
        owner = announcers.settled()
        if ready.etcd_leader() == owner:
            ready.move_etcd_leader(next(n for n in NODES if n != owner))
        with client(ready) as readyz:
            until(lambda: len(readyz.answers()) > 20, PATIENCE, "answers")
            ready.etcd[ready.etcd_leader()].kill()
            killed = time.monotonic()
            until(lambda: readyz.answers(killed + 10), PATIENCE, "answers after the election")
            report("etcd leader lost", readyz.longest_silence())
        log = announcers.programs[owner].log()
        assert "endpointNotReady" in log or "serviceWithdrawn" not in log
        assert ready.is_ready(announcers.owner())


# --- what else the page promises ---


def test_both_families_and_all_api_servers(ready):
    for node in NODES:
        ready.net.run(node, "sysctl", "-qw", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1")
    with Announcers(ready, "--all", address=",".join(ADDRESSES)).start() as announcers:
        for address in ADDRESSES:
            ready.until_answered(address)
            for node in NODES:  # a node reaches the address too, by its own API server or another one
                until(lambda n=node, a=address: ready.ask(a, n) == "ok", PATIENCE, f"{address} from {node}")
                assert f" {address}/" not in ready.net.run(node, "ip", "address")
        owner = announcers.owner()
        ready.servers[owner].signal(signal.SIGSTOP)
        try:
            until(lambda: announcers.owner() != owner, PATIENCE, "the address leaves an API server that hangs")
            ready.until_answered(ADDRESSES[1])
        finally:
            ready.servers[owner].resume()


KEEPALIVED = """vrrp_instance VI_1 {{
    state BACKUP
    interface eth0
    virtual_router_id 51
    priority {}
    advert_int 1
    virtual_ipaddress {{
        {}/32
    }}
}}
"""


@pytest.fixture(name="keepalived")
def make_keepalived(ready):
    """On each node. cp2 has the highest priority."""
    programs = {}
    for node, priority in (("cp1", 100), ("cp2", 102), ("cp3", 101)):
        path = f"{ready.folder}/keepalived-{node}"
        with open(path + ".conf", "w", encoding="utf-8") as f:
            f.write(KEEPALIVED.format(priority, VIP))
        argv = ["keepalived", "--dont-fork", "--log-console", "--vrrp", f"--use-file={path}.conf", f"--pid={path}.pid",
                f"--vrrp_pid={path}-vrrp.pid"]
        programs[node] = Program(f"keepalived of {node}", argv, path + ".log", ready.net, node)
    yield programs
    for program in programs.values():
        program.stop()


@pytest.mark.skipif(shutil.which("keepalived") is None, reason="keepalived is missing")
@pytest.mark.timed
def test_change_from_keepalived(ready, keepalived):
    """The steps that `steellb control-plane --from` prints. kube-vip has the address on an interface in the same way."""
    for program in keepalived.values():
        program.start()
    ready.until_answered()
    until(lambda: VIP in ready.net.run("cp2", "ip", "address"), PATIENCE, "cp2 has the address")
    made = steellb("control-plane", f"--from={ready.folder}/keepalived-cp2.conf").stdout.split()
    assert made[2] == VIP
    with Announcers(ready) as announcers, client(ready) as readyz:
        until(lambda: len(readyz.answers()) > 20, PATIENCE, "answers")
        begun = time.monotonic()
        keepalived["cp1"].stop()
        keepalived["cp3"].stop()
        announcers.start("cp2")
        until(lambda: announcers.owners() == ["cp2"], PATIENCE, "SteelLB announces it")
        keepalived["cp2"].stop()
        time.sleep(1)
        announcers.start("cp1", "cp3")
        announcers.settled()
        time.sleep(1)
        silence = report("change from keepalived", readyz.longest_silence(begun))
        assert silence < 1 + BUSY

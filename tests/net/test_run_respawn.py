# SPDX-License-Identifier: Apache-2.0
"""`steellb run --respawn` after a crash, and SIGUSR1 before a restart: the address stays, and clients notice nothing.

The process that is started supervises a worker process, which exits with it.
"""
import os
import signal
import socket
import time

import pytest
from test_run_endpoints import Web
from test_run_members import VIP

from lab import netns
from lab.folder import PATIENCE, Process, l2_advertisement, pool, steellb
from lab.netns import mac_bytes, until
from lab.programs import only_child

needs_nft = pytest.mark.skipif(bool(netns.missing(tools=("ip", "nft"))), reason=str(netns.missing(tools=("ip", "nft"))))


def worker(process):
    return only_child(process.pid())


def until_another_worker(process, before):
    until(lambda: worker(process) != before, PATIENCE, "another second process")
    process.ready()


# --- the address ---


@pytest.fixture(name="web")
def make_web(net):
    """Heartbeats are slow, so that a busy machine does not look like a failure."""
    web = Web(net, "--forward", "local", "--respawn", "--fast-detect", "500msx10")
    until(web.ask, PATIENCE, "an answer")
    until(web.all_fast, PATIENCE, "heartbeats between all")
    web.listen()
    yield web
    web.end()


def announcers(web):
    """The MAC addresses that have sent a frame for the address since the last call."""
    found = set()
    while True:
        try:
            frame = web.ear.recv(2048)
        except BlockingIOError:
            return found
        if frame[28:32] == socket.inet_aton(VIP):
            found.add(frame[6:12])


@needs_nft
def test_crash_moves_nothing(web):
    owner = web.owner()
    process = web.processes[owner]
    for _ in range(2):
        before = worker(process)
        os.kill(before, signal.SIGKILL)
        assert web.ask() == owner  # the rules are in force without it
        until_another_worker(process, before)
        assert "; starting again" in process.log()
    assert web.owner() == owner and web.ask() == owner
    assert announcers(web) <= {mac_bytes(web.net.mac(owner, "eth0")), mac_bytes(web.net.mac("client", "eth0"))}


@needs_nft
@pytest.mark.timed
def test_restart_moves_nothing(web):
    owner = web.owner()
    began = time.monotonic()
    web.processes[owner].signal(signal.SIGUSR1)
    assert web.processes[owner].until_exit() == 0
    web.start(owner, "--forward", "local", "--fast-detect", "500msx10")
    web.processes[owner].ready()
    assert time.monotonic() - began < 5, "too slow to tell"
    assert web.owner() == owner
    until(lambda: web.ask() == owner, PATIENCE, "an answer")
    assert announcers(web) <= {mac_bytes(web.net.mac(owner, "eth0")), mac_bytes(web.net.mac("client", "eth0"))}


@needs_nft
def test_reply_during_a_restart(web):
    """No other program on the host uses NAT. An untranslated reply would make the client reset the connection."""
    owner = web.owner()
    server = web.servers[owner]
    with netns.InNamespace(web.net._name("client")):
        client = socket.create_connection((VIP, 80), PATIENCE)
    with client:
        client.sendall(b"GET /open HTTP/1.0\r\n")
        web.processes[owner].signal(signal.SIGUSR1)
        assert web.processes[owner].until_exit() == 0
        client.sendall(b"\r\n")
        assert client.makefile("rb").read().endswith(server.name.encode())
    web.start(owner, "--forward", "local", "--fast-detect", "500msx10")
    until(lambda: web.ask() == owner, PATIENCE, "an answer")
    until(lambda: "steellb_restart" not in web.net.run(owner, "nft", "list", "tables"), PATIENCE, "the removal of the table")


@needs_nft
def test_restart_under_fast_heartbeats(net):
    """Fast detection would consider the restarting node failed, so it hands over the address first, and no request fails."""
    web = Web(net, "--forward", "local", "--fast-detect", "50msx3")
    until(web.all_fast, PATIENCE, "heartbeats between all")
    owner = web.owner()
    web.processes[owner].signal(signal.SIGUSR1)
    assert web.processes[owner].until_exit() == 0
    assert "another node has taken over" in web.processes[owner].log()
    assert web.ask() not in (None, owner)
    web.end()


# --- the processes ---


@pytest.fixture(name="oak")
def make_oak(cluster):
    cluster.folder.put("cluster.yaml", pool("home", "198.18.0.10-198.18.0.19"), l2_advertisement())
    cluster.start("oak", args=("--respawn",))
    return cluster.processes["oak"]


def test_signals_reach_the_second_process(oak):
    oak.signal(signal.SIGHUP)
    oak.until_status(lambda s: s["readings"] == 2)
    os.kill(worker(oak), signal.SIGTERM)  # as from a terminal or systemd, which send it to both
    oak.signal(signal.SIGTERM)
    assert oak.until_exit() == 0
    assert len([line for line in oak.log().splitlines() if "starting shutdown" in line]) == 1


def test_it_ends_with_the_first_process(oak):
    second = worker(oak)
    oak.kill()
    until(lambda: not os.path.exists(f"/proc/{second}") or " Z " in open(f"/proc/{second}/stat").read(), PATIENCE, "its end")


def test_crash_after_each_start(cluster, oak):
    """The third time, it leaves the next attempt to the kubelet or systemd."""
    for left in (2, 1, 0):
        before = worker(oak)
        os.kill(before, signal.SIGKILL)
        if left:
            until_another_worker(oak, before)
    assert cluster.processes.pop("oak").until_exit() == 128 + signal.SIGKILL
    assert "; giving up" in oak.log()


def test_other_ends_are_final(cluster):
    """A wrong folder has exit status 2, for which the systemd unit does not try again."""
    process = Process(cluster.net, "oak", cluster.folder.path + "/none", "--respawn")
    assert process.until_exit() == 2
    assert "starting again" not in process.log()
    assert steellb("run", "-f", "x", "--respawn").returncode == 2

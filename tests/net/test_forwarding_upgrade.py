# SPDX-License-Identifier: Apache-2.0
"""A rolling upgrade from each release with connection forwarding, and its rollback."""
import socket
import time

import pytest

from lab import netns
from lab.earlier import program_of
from lab.folder import NODES, PATIENCE, binary
from lab.forwarding import Site, broken
from lab.netns import until
from lab.spread import Spread, block_gossip, busy, die, entries, pass_again, protected, until_counts

pytestmark = [pytest.mark.portability, pytest.mark.skipif(bool(netns.missing(("ip", "nft"))), reason="needs ip, nft and root")]

FOUR = (*NODES, "ash")


@pytest.mark.parametrize("commit", ["a522f3e0", "5d5c8abd", "6248495e", "3bb6b941", "1a29b0bf", "470165aa", "0ff5d004", "0474ee42"])
def test_no_connection_breaks(net, commit):
    """Each batch is silent until its turn, so no node has learned its flows."""
    def batch():
        return [c for name in FOUR for c in site.open_through(name, 2)]

    def check(connections, name):
        site.steer(name)
        assert broken(connections, 3000) == 0

    earlier = str(program_of(commit))
    with Site(net, FOUR) as site:
        site.start(program=earlier)
        site.until_active()
        active = batch()
        for program in binary(), earlier:
            for name, other in zip(FOUR, FOUR[1:] + FOUR[:1], strict=True):
                while_down, at_start, afterwards = batch(), batch(), batch()
                site.processes[name].terminate()
                assert site.processes[name].wait(PATIENCE) == 0
                check(active + while_down, other)
                site.start(name, program=program)
                check(active + at_start, name)
                site.until_active()
                check(active + afterwards, other)


def test_shadows_come_and_go_with_the_release(net):
    """Some connections are adopted between the upgrade and the rollback. The outage after the rollback must adopt none."""
    def replace(name, program):
        site.stop(name, deletes_pod=True)
        site.start(name, program=program)
        site.until_active()

    def outage():
        block_gossip(site, "oak")
        time.sleep(3)
        pass_again(site, "oak")
        site.until_active()

    def protection(name):
        return site.status(name)["protection"]

    earlier = str(program_of("6248495e"))
    with Spread(net, NODES, ["fir"]) as site:
        site.start(program=earlier)
        site.until_active()
        first = site.open_through("oak")
        with busy(first):
            for name in NODES:
                replace(name, binary())
            site.until_status("oak", lambda status: status["protection"]["protected"] == len(first))
            outage()
        second = site.open_through("oak")
        with busy(first + second):
            site.until_status("oak", lambda status: status["protection"]["protected"] == len(first + second))
            replace("oak", earlier)
            outage()
            assert protection("fir")["adopted"] == len(first)
            replace("elm", earlier)
            replace("fir", earlier)
        assert broken(first + second, 20000) == 0


@pytest.mark.parametrize("old", NODES)
def test_a_release_that_gives_nothing_back(net, old):
    """Its presence prevents an adoption after a mere crash. An outage leaves its own connections adopted."""
    programs = {name: str(program_of("3bb6b941")) if name == old else binary() for name in NODES}
    with Spread(net, NODES, ["fir"]) as site:
        for name in NODES:
            site.start(name, program=programs[name])
        site.until_active()
        connections = protected(site)
        site.steer("elm")
        with busy(connections):
            site.kill("oak")
            until(lambda: not all(m["alive"] for m in site.whole_status("fir")["members"]), 3 * PATIENCE)
            time.sleep(2)
            assert entries(site, "fir") == 0
            site.start("oak", program=programs["oak"])
            until_counts(site, protected=len(connections))
            site.until_active()
            die(site)
            until_counts(site, "fir", adopted=len(connections))
            site.mend("oak")
            until(lambda: entries(site, "fir" if old == "elm" else "oak") == 0, 3 * PATIENCE, "one node has the connections")
            time.sleep(2)
        assert broken(connections, 20000) == 0


@pytest.mark.parametrize("old", NODES)
def test_connections_are_adopted_and_given_back_beside_the_latest_release(net, old):
    earlier = str(program_of("1a29b0bf"))
    with Spread(net, NODES, ["fir"]) as site:
        for name in NODES:
            site.start(name, program=earlier if name == old else binary())
        site.until_active()
        connections = protected(site)
        with busy(connections):
            die(site)
            until_counts(site, "fir", adopted=len(connections))
            site.mend("oak")
            until(lambda: entries(site, "fir") == 0, 3 * PATIENCE, "fir has given the connections back")
        assert broken(connections, 20000) == 0


@pytest.mark.parametrize("old", NODES)
def test_half_closed_connections_survive_a_shutdown_beside_the_latest_release(net, old):
    """That release would reject a message that mentions a FIN."""
    with Spread(net, NODES, ["fir"]) as site:
        for name in NODES:
            site.start(name, program=str(program_of("1a29b0bf")) if name == old else binary())
        site.until_active()
        connections = site.open_through("oak", 2)
        for client, _ in connections:
            client.shutdown(socket.SHUT_WR)
        until_counts(site, protected=len(connections))
        site.stop("oak")
        die(site)
        for client, server in connections:
            server.sendall(bytes(50000))
            server.close()
            assert client.makefile("rb").read() == bytes(50000)


def test_the_earlier_release_finds_all_peers_in_the_kernel(net):
    """It adopts only those that have passed a test in the last seconds, and no other speaker is there to tell it about the rest."""
    earlier = str(program_of("a522f3e0"))
    with Site(net, FOUR) as site:
        site.start()
        site.until_active()
        recent, idle = site.open_through("oak"), site.open_through("ash")
        site.steer("elm")
        for _ in range(6):  # elm now tests oak, and no other peer
            assert broken(recent) == 0
            time.sleep(1)
        site.processes["elm"].terminate()
        assert site.processes["elm"].wait(PATIENCE) == 0
        site.kill("oak", "fir", "ash")
        site.start("elm", program=earlier)
        site.until_status("elm", lambda s: len(s["links"]) == 2 and all(link["peers"] for link in s["links"]))
        assert broken(recent + idle) == 0

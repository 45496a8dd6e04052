# SPDX-License-Identifier: Apache-2.0
"""An entry node loses its tunnel interface while its speaker runs. Only IPv4 uses the tunnel, so it gets the other connections back."""
import signal

import pytest

from lab import netns
from lab.folder import NODES, PATIENCE
from lab.forwarding import broken
from lab.netns import until
from lab.spread import Spread, die, entries, protected, until_counts


def add_tunnel(site):
    site.net.veth("oak", "tunnel", "fir", "tunnel")
    site.net.run("fir", "ip", "addr", "add", "192.0.2.2/30", "dev", "tunnel")
    site.net.run("oak", "ip", "addr", "add", "192.0.2.1/30", "dev", "tunnel")
    site.net.run("oak", "ip", "route", "replace", site.pods["fir"][0], "via", "192.0.2.2")


@pytest.fixture
def site(net):
    if reason := netns.missing(("ip", "nft")):
        pytest.skip(reason)
    with Spread(net, NODES, ["fir"]) as made:
        add_tunnel(made)
        made.start()
        made.until_active()
        yield made


def assert_survival(site, connections, given_back=0):
    half = len(connections) // 2
    site.until_status("fir", lambda status: status["protection"]["givenBack"] >= given_back + half)
    until(lambda: entries(site, "fir") == entries(site, "oak") == half, PATIENCE, "fir keeps the connections of the tunnel", step=0.1)
    assert broken(connections) == 0


@pytest.mark.parametrize("change", ["link del tunnel", "link set tunnel down", "addr flush tunnel"])
def test_the_connections_are_adopted(site, change):
    connections = protected(site)
    site.net.run("oak", "ip", *change.split())
    assert_survival(site, connections)


def test_the_tunnel_is_replaced_before_the_speaker_looks(site):
    connections = protected(site)
    site.processes["oak"].send_signal(signal.SIGSTOP)
    site.net.run("oak", "ip", "link", "del", "tunnel")
    add_tunnel(site)
    site.processes["oak"].send_signal(signal.SIGCONT)
    assert_survival(site, connections)


@pytest.mark.quick("A node that only seemed dead gets its connections back")
def test_an_entry_that_outlives_the_tunnel_is_not_claimed(site):
    """A give-back recreates the entries of busy connections. Linux does not count those as masqueraded."""
    connections = protected(site)
    die(site)
    assert broken(connections) == 0
    site.mend("oak")
    until_counts(site, "fir", givenBack=len(connections))
    until_counts(site, protected=len(connections), unprotected=0)
    site.steer("oak")
    assert broken(connections) == 0
    site.net.run("oak", "ip", "link", "del", "tunnel")
    assert_survival(site, connections, len(connections))

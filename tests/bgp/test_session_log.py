# SPDX-License-Identifier: Apache-2.0
"""A session that the speaker closes on purpose causes no warning."""
import pytest

from lab.bgp import MY_AS, PEER_AS, bgp_peer, cable, peer, speaker
from lab.lan import address, namespaces
from lab.netns import Net
from lab.peers import Frr, Neighbor
from lab.script_peer import IPV4, Ear, graceful, usual


def test_a_stop_with_graceful_restart(net):
    cable(net)
    with Ear(net, "router") as ear, speaker(net, peer(enableGracefulRestart=True)) as s, ear.accept() as wire:
        wire.establish(PEER_AS, usual(PEER_AS) + graceful(120, IPV4))
        s.until_peer("router")
        s.process.terminate()
        s.until_log("sessionDown")
        [line] = [line for line in s.log().splitlines() if "sessionDown" in line]
    assert "stopped" in line and "warn" not in line.lower()


@pytest.mark.skipif(Frr.missing() is not None, reason=str(Frr.missing()))
def test_a_deleted_peer():
    with Net() as net:
        namespaces(net, "node", "router")
        net.veth("node", "eth0", "router", "eth0")
        address(net, "node", "eth0", "198.18.1.2/24")
        address(net, "router", "eth0", "198.18.1.1/24")
        Frr(net, "router", PEER_AS, "198.18.1.1", [Neighbor("198.18.1.2", asn=MY_AS)]).start()
        with speaker(net, bgp_peer("router", "198.18.1.1", connectTime="1s"), ns="node", nodes=("node",)) as s:
            s.until_peer("router", lambda p: p["state"] == "Established")
            s.put()
            s.until_log("sessionDown")
            s.until_log("notificationSent")
            closing = [line for line in s.log().splitlines() if "sessionDown" in line or "notificationSent" in line]
    assert len(closing) == 2 and not any("warn" in line.lower() for line in closing), closing

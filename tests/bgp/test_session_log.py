# SPDX-License-Identifier: Apache-2.0
"""A session that the speaker closes on purpose causes no warning."""
import pytest

from lab.bgp import MY_AS, PEER_AS, bgp_peer, speaker
from lab.lan import address, namespaces
from lab.netns import Net
from lab.peers import Frr, Neighbor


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
            closing = [line for line in s.log().splitlines() if "sessionDown" in line or "notificationSent" in line]
    assert len(closing) == 2 and not any("warn" in line.lower() for line in closing), closing

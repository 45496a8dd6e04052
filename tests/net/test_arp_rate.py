# SPDX-License-Identifier: Apache-2.0
"""With the rate that docs/layer2.md gives for Dynamic ARP Inspection, no node exceeds the usual limit of a switch."""
import collections
import select
import socket
import struct

from lab import forwarding, lan, netns
from lab.folder import PATIENCE, endpoints, service
from lab.netns import until

NODES, SERVICES, LIMIT = ("n0", "n1", "n2"), 40, 15
SO_TIMESTAMPNS = 35


def note_times(ear, found):
    """Adds the time of each new frame to the list of its sender."""
    while select.select([ear.socket], [], [], 0)[0]:
        frame, [(_, _, stamp)], _, _ = ear.socket.recvmsg(64, 64)
        seconds, ns = struct.unpack("qq", stamp)
        found[frame[6:12]].append(seconds * 10 ** 9 + ns)
    return found


def test_a_start_with_probes_and_retries():
    """The proxy drops the probes of most IPs, so they are repeated. It has no rule for three, which the kernel then tries to resolve."""
    with netns.Net() as net, forwarding.Site(net, NODES) as site:
        for i in range(SERVICES):
            site.api.put("endpointslices", endpoints(f"more-{i}", list(NODES)))
            site.api.put("services", {**service(f"more-{i}"), "status": {"loadBalancer": {"ingress": [{"ip": f"198.18.65.{i + 1}"}]}}})
        for name in NODES:
            net.run(name, "nft", "add rule ip kube-proxy services ip daddr 198.18.65.4-198.18.65.255 drop")
        net.run("lan", "ip", "link", "set", "br0", "promisc", "on")
        with lan.Ear(net, "br0", ns="lan") as ear:
            ear.socket.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
            site.start(flags=("--forward-connections", "--gratuitous-arp-rate=6", "--probe-interval=30s"))
            times, macs = collections.defaultdict(list), [netns.mac_bytes(net.mac(name, "eth0")) for name in NODES]
            until(lambda: all(len(note_times(ear, times)[mac]) >= 100 for mac in macs), 3 * PATIENCE, "100 frames of each node", step=0.5)
        for name, sent in zip(NODES, map(times.get, macs), strict=True):
            assert max(sum(first <= at < first + 10 ** 9 for at in sent) for first in sent) <= LIMIT, name

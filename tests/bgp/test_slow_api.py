# SPDX-License-Identifier: Apache-2.0
"""What a router with graceful restart hears from an exiting speaker, if the API server is slow to say whether its Pod was deleted."""
import struct
import time

import pytest

from lab import api_server, lan
from lab.bgp import PEER_AS, bgp_advertisement, peer
from lab.folder import NAMESPACE, PATIENCE, node
from lab.forwarding import broken
from lab.script_peer import END_OF_RIB, IPV4, NOTIFICATION, UPDATE, Ear, graceful, usual
from lab.spread import Spread, entries

GRACEFUL_SHUTDOWN = struct.pack(">HH", 65535, 0)
NEVER, BUSY = 60, "busy"


class Slow(api_server.Handler):
    """`server.replies` lists what the next requests for a Pod get: a delay in seconds, or the status 429."""

    def do_GET(self):
        reply = self.server.replies.pop(0) if "/pods/" in self.path and self.server.replies else 0
        if reply == BUSY:
            self.refuse(429, "TooManyRequests")
        else:
            time.sleep(reply)
            super().do_GET()


def last_words(wire):
    said = set()
    while m := wire.read():
        if m[0] == NOTIFICATION:
            said.add("cease")
        elif m[0] == UPDATE and m[1] != END_OF_RIB:
            said.add("least preferred" if GRACEFUL_SHUTDOWN in m[1] else "update")
    assert wire.closed
    return said


# The replies of the API server, whether the Pod is deleted and the node is cordoned, and what the router hears.
CASES = {
    "replaced": ([1], True, False, set()),
    "replaced, with a busy server": ([BUSY, BUSY], True, False, set()),
    "replaced on a cordoned node": ([1], True, True, set()),
    "shutdown": ([NEVER], False, False, {"least preferred"}),
    "shutdown of a cordoned node": ([1], False, True, {"cease"}),
}


@pytest.mark.parametrize("replies, is_deleted, is_cordoned, wanted", CASES.values(), ids=CASES)
def test_last_words(net, replies, is_deleted, is_cordoned, wanted):
    with Spread(net, ("oak", "elm"), ["elm"]) as site, Ear(net, "client") as ear:
        site.api.RequestHandlerClass, site.api.replies = Slow, []
        site.api.delete("l2advertisements", "lan", NAMESPACE)
        site.api.put("bgpadvertisements", bgp_advertisement())
        site.api.put("bgppeers", peer(lan.CLIENT4, enableGracefulRestart=True, nodeSelectors=[{"matchLabels": {"peers": "yes"}}]))
        site.api.put("nodes", {**node("oak"), "metadata": {"name": "oak", "labels": {"peers": "yes"}},
                               "spec": {"unschedulable": is_cordoned}})
        site.start()
        site.until_active()
        with ear.accept() as wire:
            wire.establish(PEER_AS, usual(PEER_AS) + graceful(120, IPV4))
            wire.until_prefixes(1)
            connections = site.open_through("oak")
            site.api.replies = list(replies)
            pod = site.api.objects["pods", NAMESPACE, "speaker-oak"]
            if is_deleted:
                site.api.put("pods", {**pod, "metadata": {**pod["metadata"], "deletionTimestamp": "2026-01-01T00:00:00Z"}})
            site.processes["oak"].terminate()
            assert last_words(wire) == wanted
        assert site.processes["oak"].wait(PATIENCE) == 0
        if not is_deleted:
            assert entries(site, "elm") == len(connections)
            site.steer("elm")
            site.cut("oak")
        assert broken(connections) == 0

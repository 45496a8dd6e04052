# SPDX-License-Identifier: Apache-2.0
"""A router that refuses the capabilities that it does not know still gets its routes. test_bgp_offer_fsm.c has the other cases."""
import time

import pytest

from lab.bgp import PEER_AS, ROUTER, announced, bgp_peer, cable, speaker
from lab.folder import PATIENCE
from lab.script_peer import IPV4, KEEPALIVE, NOTIFICATION, OPEN, Ear, capability, family, hello, message


def codes(body):
    """The capabilities of an OPEN with one parameter."""
    rest, found = body[12:], set()
    while rest:
        found.add(rest[0])
        rest = rest[2 + rest[1]:]
    return found


@pytest.mark.parametrize("known, refusal", [({1, 2, 64, 65}, b"\2\0"), ({1, 65}, b"\2\7"), ({1, 65}, None)], ids=["usual", "2/7", "close"])
def test_gets_its_routes(net, known, refusal):
    cable(net)
    with Ear(net, "router") as ear, speaker(net, bgp_peer("router", ROUTER), *announced("198.18.0.10")) as s:
        deadline = time.monotonic() + PATIENCE
        while (offered := codes((wire := ear.accept()).until(OPEN))) != known:
            with wire:
                assert time.monotonic() < deadline, offered
                if refusal:
                    wire.send(message(NOTIFICATION, refusal))
        with wire:
            wire.send(hello(PEER_AS, family(*IPV4) + capability(65, PEER_AS.to_bytes(4, "big"))), message(KEEPALIVE))
            assert wire.until_prefixes(1) == 1
        assert ("refuses optional capabilities" in s.log()) == (2 not in known)

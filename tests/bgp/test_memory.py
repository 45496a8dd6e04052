# SPDX-License-Identifier: Apache-2.0
"""What the sanitizers cannot see: memory that libevent uses after it was freed. valgrind looks at libraries, too."""
import shutil

import pytest

from lab.bgp import ROUTER, bfd_profile, bgp_advertisement, bgp_peer, cable, frr, speaker, to_speaker, with_address
from lab.folder import endpoints, is_sanitizer_build, l2_advertisement, pool, service
from lab.peers import Frr

VALGRIND = ("valgrind", "--quiet", "--error-exitcode=99", "--child-silent-after-fork=yes")
TIERS = {"front": 80, "back": 81}  # two Services of each address, and their ports
ADDRESSES = [f"198.18.0.{i}" for i in range(5)]

pytestmark = [pytest.mark.unsanitized, pytest.mark.skipif(Frr.missing() is not None, reason=str(Frr.missing()))]


def shared(address, tier):
    name = f"{tier}-{address.replace('.', '-')}"
    made = with_address(service(name, ports=[{"port": TIERS[tier], "protocol": "TCP"}]), address)
    made["metadata"]["annotations"]["metallb.io/allow-shared-ip"] = address
    made["metadata"]["labels"] = {"tier": tier}
    return [made, endpoints(name, ("speaker",))]


@pytest.mark.skipif(shutil.which("valgrind") is None, reason="valgrind is not installed")
def test_end_with_state_left(net):
    """Sessions, BFD, addresses on the LAN, and routes that each have two Services, whose peers differ."""
    if is_sanitizer_build():
        pytest.skip("not applicable: valgrind cannot run a build with sanitizers")
    cable(net)
    router = frr(net, to_speaker(bfd=True))
    objects = [bgp_peer("front", ROUTER, bfdProfile="fast", connectTime="1s"), bgp_peer("back", "192.0.2.99"), bfd_profile(),
               pool("all", "198.18.0.0/24"), l2_advertisement(),
               *(bgp_advertisement(tier, peers=[tier], serviceSelectors=[{"matchLabels": {"tier": tier}}]) for tier in TIERS),
               *(o for address in ADDRESSES for tier in TIERS for o in shared(address, tier))]
    with speaker(net, *objects, args=("--seccomp=false",), prefix=VALGRIND) as s:  # valgrind writes its own code
        router.until_routes("ipv4", [a + "/32" for a in ADDRESSES])
        s.until_peer("front", lambda p: p["state"] == "Established" and p["bfd"]["state"] == "up")
        s.until_status(lambda x: len(x["announcing"]) == len(ADDRESSES))
        s.stop()

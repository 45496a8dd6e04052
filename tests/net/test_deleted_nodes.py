# SPDX-License-Identifier: Apache-2.0
"""A node that was switched off and deleted does not count as lost, although its speaker's Pod exists for another minute."""
import pytest

from lab import netns
from lab.folder import NODES, PATIENCE, node
from lab.forwarding import Site
from lab.netns import until


def test_the_last_node_is_not_isolated(net):
    def until_state(state, members):
        def has_it():
            status = site.whole_status("oak")
            return (status["nodeState"], len(status["members"])) == (state, members)
        until(has_it, 4 * PATIENCE, f"{state} with {members} members", step=0.2)
    if reason := netns.missing(("ip", "nft")):
        pytest.skip(reason)
    others = [name for name in NODES if name != "oak"]
    with Site(net, NODES) as site:
        site.start()
        site.until_active()
        site.kill(*others)
        until_state("isolated", 3)
        for name in others:
            site.api.delete("nodes", name)
        until_state("connected", 1)
        site.api.put("nodes", *map(node, others))
        until_state("isolated", 3)

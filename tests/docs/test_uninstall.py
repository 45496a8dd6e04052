# SPDX-License-Identifier: Apache-2.0
"""The commands of docs/install.md remove all that a speaker leaves on its node, and nothing else."""
from lab import netns
from lab.pages import ROOT, blocks
from lab.programs import PATIENCE
from lab.second_link import SecondLink

[CLEAN_UP] = [block.text for block in blocks(ROOT / "docs" / "install.md") if block.section == "What stays behind"]
LIST = "nft list tables; for v in -4 -6; do ip $v rule; ip $v route show table all | grep 'table [0-9]'; done; true"


def test_clean_up():
    with netns.Net() as net, SecondLink(net, ["oak", "elm"], ["oak"]) as site:
        def state():
            return net.run("oak", "sh", "-c", LIST)
        site.ip("oak", "rule add priority 1790 fwmark 0x10/0x10 lookup 200")
        before = state()
        site.steer("oak")
        site.use_gateways()
        site.start()
        netns.until(lambda: all(word in state() for word in ("steellb_relay", "steellb_return", "table 17900")), PATIENCE, "the rules")
        site.kill()
        assert state() != before
        net.run("oak", "sh", "-ec", CLEAN_UP)
        netns.until(lambda: state() == before, PATIENCE, "the node is as it was")

# SPDX-License-Identifier: Apache-2.0
"""A firewall that only drops incoming gossip. The node behind it still reaches the others, so they lose it and get it back in turn."""
import json
import subprocess

from lab.folder import binary
from lab.netns import ENV, until
from lab.programs import PATIENCE
from lab.speakers import VIP, assign, configure, natural_owner

NODES = ("oak", "elm")


def test_status_names_the_node_behind_the_firewall(lab_plane, speakers):
    def blocked():
        done = subprocess.run(speakers.net.command("plane", binary(), "status", "--cluster", "-ojson"), capture_output=True, text=True,
                              env={**ENV, "KUBECONFIG": lab_plane.kubeconfig("admin")}, timeout=PATIENCE, check=False)
        return [problem for problem in json.loads(done.stdout)["problems"] if "gets no gossip packets" in problem]

    configure(lab_plane)
    assign(lab_plane)
    for name in NODES:
        speakers.start(name)
    speakers.until_owned(VIP, natural_owner(VIP, NODES))
    assert blocked() == []
    speakers.net.run("oak", "nft", "table inet closed { chain i { type filter hook input priority 0; "
                                   "meta l4proto { tcp, udp } th dport { 7946, 7947 } drop; }; }")
    assert "the speaker on oak" in until(blocked, PATIENCE, "status names the firewall", step=1)[0]
    speakers.net.run("oak", "nft", "delete table inet closed")
    until(lambda: not blocked(), PATIENCE, "the repair is noticed", step=1)

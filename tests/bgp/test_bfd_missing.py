# SPDX-License-Identifier: Apache-2.0
"""A router without BFD for a BGPPeer that has a BFDProfile. test_peering_peers.c has the timing, with a fake clock."""
import json

from lab import api_server, lan
from lab.bgp import PEER_AS, bfd_profile, peer
from lab.folder import NAMESPACE, PATIENCE
from lab.forwarding import Site
from lab.netns import until
from lab.script_peer import Ear

STATE = ("configurationstates", NAMESPACE, "speaker-oak")


class Recorder(api_server.Handler):
    """Stores the speaker's ConfigurationState, and notes what the speaker writes."""

    def do_GET(self):
        if self.path.endswith("/configurationstates/speaker-oak") and STATE in self.server.objects:
            self.answer(200, self.server.objects[STATE])
        else:
            super().do_GET()

    def answer(self, status, document):
        if self.command == "POST" and document.get("kind") == "ConfigurationState":
            self.server.put("configurationstates", document)
        self.server.has_report |= "withoutBFD" in json.dumps(document)
        super().answer(status, document)


def test_the_speaker_reports_it(net):
    with Site(net, ("oak",)) as site, Ear(net, "client") as ear:
        site.api.RequestHandlerClass, site.api.has_report = Recorder, False
        site.api.put("bfdprofiles", bfd_profile())
        site.api.put("bgppeers", peer(lan.CLIENT4, bfdProfile="fast"))
        site.start(flags=("--pod-name=speaker-oak",))
        with ear.accept() as wire:
            wire.establish(PEER_AS, hold=0)
            [event] = until(lambda: [e for e in site.api.posted_events if e["reason"] == "bfdNotUp"], 30 + PATIENCE, "the Event", step=0.5)
            assert (event["type"], event["involvedObject"]["name"]) == ("Warning", "router")
            assert "enable BFD" in event["message"]
            until(lambda: site.api.has_report, PATIENCE, "the report for `status`", step=0.5)

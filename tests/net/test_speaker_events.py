# SPDX-License-Identifier: Apache-2.0
"""`steellb speaker`: a Warning Event means that something has to be corrected, and says what."""
import socket

import pytest

from lab.api_server import ApiServer
from lab.bgp import bgp_advertisement, bgp_peer
from lab.crowd import PLANE, Crowd
from lab.folder import PATIENCE, endpoints, l2_advertisement
from lab.netns import InNamespace, until
from lab.script_peer import NOTIFICATION, hello, message

ROUTER_AS, OUR_AS = 4200000001, 4200000002
BAD_PEER_AS = message(NOTIFICATION, b"\2\2\x5b\xa0")


class Lone(Crowd):
    """One speaker."""

    def __init__(self, net):
        super().__init__(net, 1)
        [self.node] = self.nodes
        with InNamespace(net._name("plane")):
            self.api = ApiServer((str(PLANE), 8001))
        self.api.write_kubeconfig(self.path("api", "kubeconfig"))

    def run(self, objects):
        for resource, items in objects.items():
            self.api.put(resource, *items)
        self.start(self.node, "--kubeconfig", self.path("api", "kubeconfig"), "--probe-interval=0")

    def until_event(self, name, reason):
        def found():
            return [e for e in self.api.posted_events if e["involvedObject"]["name"] == name and e["reason"] == reason]
        return until(found, 2 * PATIENCE, f"{reason} for {name}", step=0.1)[0]


@pytest.fixture(name="lone")
def make_lone(net):
    made = Lone(net)
    yield made
    made.api.shutdown()


def test_missing_endpoints_alone_are_no_warning(lone):
    def only(case):
        return {"serviceSelectors": [{"matchLabels": {"case": case}}]}

    cases = [("l2", 1, "Normal", "neither ready nor serving"), ("l2", 0, "Normal", "scaled to zero"),
             ("bgp", 1, "Normal", "neither ready nor serving"), ("bgp", 0, "Normal", "scaled to zero"),
             ("no-advertisement", 1, "Warning", "serviceSelectors"), ("no-interface", 1, "Warning", "interface"),
             ("no-peer", 1, "Warning", "name no BGPPeer that exists")]
    objects = lone.objects(len(cases))
    names = [s["metadata"]["name"] for s in objects["services"]]
    for s, (case, *_) in zip(objects["services"], cases, strict=True):
        s["metadata"]["labels"] = {"case": case}
    lone.run({**objects,
              "endpointslices": [endpoints(name, [lone.node] * case[1], ready=False, serving=False)
                                 for name, case in zip(names, cases, strict=True)],
              "l2advertisements": [l2_advertisement("l2", **only("l2")),
                                   l2_advertisement("typo", interfaces=["eht0"], **only("no-interface"))],
              "bgppeers": [bgp_peer("router", str(PLANE))],
              "bgpadvertisements": [bgp_advertisement("bgp", **only("bgp")),
                                    bgp_advertisement("typo", peers=["rooter"], **only("no-peer"))]})
    for name, (case, _, kind, text) in zip(names, cases, strict=True):
        event = lone.until_event(name, "notAnnounced")
        assert event["type"] == kind and text in event["message"], (case, event["message"])
        [line] = [line for line in lone.log(lone.node) if line.get("event") == "notAnnounced" and line["service"].endswith(name)]
        assert line["level"] == ("info" if kind == "Normal" else "warn")


@pytest.mark.parametrize(("peer_asn", "sent", "reason", "text"), [
    (65001, hello(ROUTER_AS), "notificationSent", f"peer has AS {ROUTER_AS}, expected 65001"),
    (ROUTER_AS, hello(ROUTER_AS) + BAD_PEER_AS, "notificationReceived", f"peer has AS {ROUTER_AS}, and rejects our AS {OUR_AS}"),
    (ROUTER_AS, BAD_PEER_AS, "notificationReceived", f"peer rejects our AS {OUR_AS} (peerASN is {ROUTER_AS})"),
], ids=["theirs", "ours", "ours-without-open"])
def test_a_wrong_as_number_is_decimal(net, lone, peer_asn, sent, reason, text):
    with InNamespace(net._name("plane")):
        router = socket.create_server((str(PLANE), 179))
    router.settimeout(2 * PATIENCE)
    lone.run({**lone.objects(0), "bgppeers": [bgp_peer("router", str(PLANE), peer_asn, OUR_AS)]})
    with router, router.accept()[0] as connection:
        connection.sendall(sent)
        assert lone.until_event("router", reason)["message"].endswith(text)
        assert any(line.get("error", "").endswith(text) for line in lone.log(lone.node))
        assert lone.status(lone.node)["bgp"]["peers"][0]["lastError"].endswith(text)

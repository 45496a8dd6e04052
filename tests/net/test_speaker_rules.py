# SPDX-License-Identifier: Apache-2.0
"""The speaker's nftables table, without kube-proxy. tests/cluster/test_address_rules.py has the tests with traffic."""
import pytest

from lab import netns
from lab.folder import PATIENCE, endpoints, service
from lab.netns import until
from lab.saved_rules import tables_after_boot
from lab.speaker_pair import AT, RULES, SpeakerPair

pytestmark = pytest.mark.skipif(bool(netns.missing(tools=("ip", "nft"))), reason=str(netns.missing(tools=("ip", "nft"))))


def test_the_firewall_reloads_while_no_node_is_dead(net):
    with SpeakerPair(net) as pair:
        pair.put({"web": "198.18.64.1"})
        pair.start("--avoid-dead-nodes")
        net.run("oak", "nft", "add table inet firewall")
        net.run("oak", "nft", "-f", "-", stdin="flush ruleset\n" + net.run("oak", "nft", "list", "ruleset"))
        pair.kill_elm()
        for _ in range(2):
            pair.put({"web": "198.18.64.1"})
            until(lambda: "198.18.254.1 . 80" in net.run("oak", "nft", "list", "ruleset", check=False), PATIENCE, "the diversion")
            assert tables_after_boot(net.run("oak", "nft", "list", "ruleset")) == ["firewall"]
            pair.put({"web": "198.18.64.1"}, externalTrafficPolicy="Local")
            until(lambda: "steellb" not in net.run("oak", "nft", "list", "tables"), PATIENCE, "the end of the table")


def test_a_service_beyond_the_size_limit_is_left_to_the_proxy(net):
    with SpeakerPair(net) as pair:
        for i, count in enumerate((1000, 1001), 1):
            ports = [{"name": f"p{k}", "port": 10000 + k, "protocol": "UDP"} for k in range(count)]
            status = {"loadBalancer": {"ingress": [{"ip": f"198.18.64.{i}"}]}}
            pair.api.put("services", {**service(f"media{i}", ports=ports), "status": status})
            pair.api.put("endpointslices", {**endpoints(f"media{i}", list(AT) * 10), "ports": ports})
        pair.start(*RULES)
        pair.kill_elm()
        pair.until_status(lambda s: len(s["announcing"]) == 2 and s["rules"]["divertedPorts"] == 1000, "only the smaller Service")

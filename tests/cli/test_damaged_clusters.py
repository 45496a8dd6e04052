# SPDX-License-Identifier: Apache-2.0
"""What the commands say in states that the fuzz target cluster_state has found. That target only checks that they survive."""
# ruff: noqa: F811
from lab.bgp import bgp_peer
from test_causes import cluster, server  # noqa: F401 - fixtures


def test_status_bgp_prints_json_while_the_configuration_is_invalid(cluster):
    cluster.api.put("bgppeers", bgp_peer("tor", "192.0.2.254", bfdProfile="missing"))
    result = cluster.ask("status", "bgp", "-o", "json")
    assert result.status == 1
    assert result.json == {"kind": "BGPStatus", "version": 1, "sessions": [], "error": "the configuration is invalid"}

# SPDX-License-Identifier: Apache-2.0
"""Setups that the objects alone show to be broken for some IPs or some clients."""
import pytest
from manifests import bgp, cluster, endpoints, peer, pool, ready, service, web

DUAL = {"ipFamilyPolicy": "RequireDualStack", "ipFamilies": ["IPv4", "IPv6"], "clusterIPs": ["10.96.0.10", "2001:db8:96::10"]}


@pytest.mark.parametrize("has_both", [False, True])
def test_an_ip_of_a_family_that_no_session_carries(steellb, write, has_both):
    path = write("in.yaml", *cluster("n1"), pool("routed", "198.18.0.0/28", "2001:db8:ff::/120"), bgp(), *web(**DUAL),
                 peer("router", "192.0.2.1", dualStackAddressFamily=has_both))
    explained, checked = steellb("explain", "web", "-v", "-f", path), steellb("check", "-f", path)
    assert explained.status == (0 if has_both else 1)
    for text in explained.out, checked.out + checked.err:
        assert ("announces 2001:db8:ff::" in text and "dualStackAddressFamily" in text) != has_both


@pytest.mark.parametrize("has_host_routes", [False, True])
def test_an_aggregate_that_covers_a_local_service(steellb, write, has_host_routes):
    path = write("in.yaml", *cluster("n1", "n2"), pool("routed", "198.18.0.0/24"), peer("router", "192.0.2.1"), bgp(aggregationLength=24),
                 *[bgp("hosts")] * has_host_routes, *web(externalTrafficPolicy="Local"), service("other"), endpoints("other", ready()))
    explained, checked = steellb("explain", "web", "-f", path), steellb("check", "-f", path)
    assert explained.status == (0 if has_host_routes else 1)
    for text in explained.out, checked.out + checked.err:
        assert ("n2 announces the aggregate 198.18.0.0/24" in text) != has_host_routes
    assert steellb("explain", "other", "-f", path).status == 0

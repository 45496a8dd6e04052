# SPDX-License-Identifier: Apache-2.0
"""Each IP of a dual-stack Service is judged in its own family."""
# ruff: noqa: F811
import pytest

from lab.bgp import bgp_advertisement, bgp_peer
from lab.folder import endpoints, pool, service
from test_causes import APP, IPS, VIP, cluster, printed, remove, server  # noqa: F401 - fixtures

VIP6 = "2001:db8::240"


def dual_stack(cluster, with_ipv6=tuple(IPS), **spec):
    made = service("web", selector=APP, **spec)
    made["spec"].update(clusterIPs=["198.18.0.1", "2001:db8:1::1"], ipFamilies=["IPv4", "IPv6"], ipFamilyPolicy="RequireDualStack")
    cluster.api.put("ipaddresspools", {**pool("home", VIP + "/30"), "spec": {"addresses": [VIP + "/30", VIP6 + "/126"]}})
    cluster.api.put("services", {**made, "status": {"loadBalancer": {"ingress": [{"ip": VIP}, {"ip": VIP6}]}}})
    six = {**endpoints("web", with_ipv6), "addressType": "IPv6"}
    six["metadata"]["name"] = "web-6"
    for i, endpoint in enumerate(six["endpoints"]):
        endpoint["addresses"] = [f"2001:db8:f::{i + 1}"]
    cluster.api.put("endpointslices", six)
    probes(cluster)


def probes(cluster, v4=None, v6=None):
    cluster.report(cluster.prober, format=2, findings=[
        {"service": "default/web", "address": ip, "port": 80, "text": "", **(
            {"cause": "silent", "problem": [code, cluster.owner]} if code else {"cause": "accepted"})}
        for ip, code in ((VIP, v4), (VIP6, v6))])


def routed(cluster, *down):
    remove(cluster, "l2advertisements", "servicel2statuses")
    cluster.api.put("bgppeers", bgp_peer("four", "192.0.2.254"), bgp_peer("six", "2001:db8::1"))
    cluster.api.put("bgpadvertisements", bgp_advertisement())
    for name in IPS:
        cluster.report(name, format=2, sessionsDown=[{"peer": peer, "why": "TEXT"} for peer in down])
        cluster.api.put("servicebgpstatuses", {
            "apiVersion": "metallb.io/v1beta1", "kind": "ServiceBGPStatus", "metadata": {"name": name, "namespace": "metallb-system"},
            "status": {"node": name, "serviceName": "web", "serviceNamespace": "default", "peers": ["four", "six"]}})


def test_the_cause_and_the_remedy_name_the_family_that_fails(cluster):
    dual_stack(cluster)
    cluster.expect("healthy")
    probes(cluster, v6="no-route-back")
    assert printed(cluster) == [f"default/web does not answer at {VIP6}.",
                                f"Cause: For IPv6, node {cluster.owner} receives the packets, but has no route back to the client.",
                                "Next:  For IPv6, add one."]
    probes(cluster, "no-route-back", "no-route-back")
    assert "IPv" not in cluster.expect("broken")
    probes(cluster, "reply-lost", "no-route-back")
    cluster.expect("broken", f"at {VIP}: for IPv4, the replies leave", f"also fail at {VIP6}: for IPv6, node")


def test_both_held_ips_are_named(cluster):
    dual_stack(cluster)
    cluster.report(cluster.prober, format=2, findings=[
        {"service": "default/web", "address": ip, "cause": "held", "text": "", "problem": ["ip-held", host, ip, "REMEDY"]}
        for ip, host in ((VIP, "a printer"), (VIP6, "a camera"))])
    cluster.expect("broken", f"a printer has {VIP},")
    assert f"default/web is not announced at {VIP} or {VIP6}." in cluster.ask("status").out


def test_pods_without_an_address_of_one_family(cluster):
    dual_stack(cluster, [])
    cluster.expect("degraded", f"at {VIP6}", "none of its ready endpoints has an IPv6 address")
    probes(cluster, v6="node-drops")
    assert "firewall" not in cluster.expect("broken", "none of its ready endpoints has an IPv6 address")


def test_a_node_announces_an_ip_for_which_it_has_no_local_pod(cluster):
    dual_stack(cluster, [cluster.owner], externalTrafficPolicy="Local")
    cluster.expect("healthy")
    dual_stack(cluster, [cluster.third], externalTrafficPolicy="Local")
    cluster.expect("degraded", f"does not answer at {VIP6}", f"from {cluster.owner}, where no ready Pod has an IPv6 address")
    dual_stack(cluster, ["fir"], externalTrafficPolicy="Local")
    routed(cluster)
    cluster.expect("degraded", f"is degraded at {VIP6}", "from elm, oak, where no ready Pod has an IPv6 address")


@pytest.mark.parametrize(("peer", "ip"), [("four", VIP), ("six", VIP6)])
def test_the_sessions_of_one_family_are_down(cluster, peer, ip):
    dual_stack(cluster)
    routed(cluster, peer)
    cluster.expect("degraded", f"at {ip}", f"peer {peer} is not established on elm, fir, oak")
    assert [cause["services"] for cause in cluster.ask("status", "-o", "json").json["causes"]] == [["default/web"]]


def test_both_families_have_a_session_that_is_down(cluster):
    dual_stack(cluster)
    routed(cluster, "four", "six")
    cluster.expect("broken", "is not announced", "peer four is not", "For IPv6, the BGP session with peer six is not")


def test_a_node_that_does_not_report_the_route_has_not_sent_it(cluster):
    routed(cluster, "four")
    del cluster.api.objects["bgppeers", "metallb-system", "six"]
    cluster.report("fir")
    cluster.expect("untested")
    del cluster.api.objects["servicebgpstatuses", "metallb-system", "fir"]
    cluster.expect("broken", "peer four is not established")


@pytest.mark.parametrize("ranges", [["203.0.113.0/24"], ["203.0.113.0/24", "2001:db8:1::/48"]])
def test_a_family_without_source_ranges_is_open(cluster, ranges):
    dual_stack(cluster, loadBalancerSourceRanges=ranges)
    assert ("203.0.113.0/24 and all of IPv6 may connect" in cluster.ask("explain", "web", "-v").out) == (len(ranges) == 1)

# SPDX-License-Identifier: Apache-2.0
"""A request that no pool can meet takes no IP away, and `check`, `plan` and `explain` name it."""
# ruff: noqa: F811
import pytest
from manifests import endpoints, l2, node, pool, ready, service
from test_causes import cluster, server  # noqa: F401 - fixtures

IPS, POOL, MARK = "metallb.io/loadBalancerIPs", "metallb.io/address-pool", "metallb.io/ip-allocated-from-pool"
HELD, FREE, TYPO = "192.0.2.242", "192.0.2.243", "192.0.2.24"


def annotated(made, annotations):
    made["metadata"]["annotations"] = annotations
    return made


BASE = [node("n1"), l2(), endpoints("web", ready()),
        annotated(pool("home", "192.0.2.240-192.0.2.249"), {"steellb.io/reserve": "192.0.2.249=default/mail"}),
        pool("spare", "203.0.113.0/29", autoAssign=False), pool("six", "2001:db8::/120", autoAssign=False),
        pool("lab", "198.51.100.0/29", serviceAllocation={"namespaces": ["lab"]})]
FAILURES = pytest.mark.parametrize("request_, reason", [
    ({IPS: TYPO}, "is not allowed in config"), ({POOL: "hme"}, "unknown pool"), ({IPS: HELD, POOL: "hme"}, "unknown pool"),
    ({IPS: HELD + "/24"}, "invalid metallb.io/loadBalancerIPs"), ({IPS: f"{HELD},{FREE}"}, "same address family"),
    ({IPS: "2001:db8::1"}, "does not match the ipFamily"), ({POOL: "six"}, "for ipv4 IPFamily"),
    ({POOL: "lab"}, "pool lab not compatible"), ({IPS: "198.51.100.1"}, "pool lab not compatible"),
    ({IPS: FREE, POOL: "spare"}, "is not compatible with requested address pool"), ({IPS: "192.0.2.249"}, "is reserved for default/mail")])


def web(annotations, *status):
    return annotated(service("web", status=status), annotations)


@pytest.fixture
def addresses(steellb, write):
    def plan(*objects):
        result = steellb("plan", "-o", "json", "-f", write("all.yaml", *objects)).json
        return {s["name"]: s.get("addresses", []) for s in result["services"]}
    return plan


@pytest.fixture
def against(steellb, write):
    return lambda old, new: steellb("plan", "--against", write("old.yaml", *old), "-f", write("new.yaml", *new))


@FAILURES
def test_a_running_service_keeps_its_ip(steellb, write, addresses, request_, reason):
    assert addresses(*BASE, web(request_, HELD)) == {"web": [HELD]}
    result = steellb("explain", "web", "-f", write("all.yaml", *BASE, web(request_, HELD)))
    assert "cannot be met, so it keeps its IP" in result.out and reason in result.out, result.out
    assert all(f'"{value}"' in result.out for value in request_.values())


@FAILURES
def test_check_warns(steellb, write, request_, reason):
    result = steellb("check", "-o", "json", "-f", write("all.yaml", *BASE, web(request_)))
    (text,) = [w["message"] for w in result.json["warnings"] if w["name"] == "web"]
    assert result.status == 0 and "cannot be met, so it would get no IP" in text and reason in text


@FAILURES
def test_plan_does_not_approve(against, request_, reason):
    result = against([*BASE, web({IPS: HELD})], [*BASE, web(request_)])
    assert result.status == 1 and "so it keeps its IP" in result.out and reason in result.out and "->" not in result.out, result.out


def test_status_names_the_request(cluster):
    cluster.service(loadBalancerIP=TYPO)
    for command in (["status"], ["explain", "web"], ["check"]):
        assert f'its request for "{TYPO}" cannot be met, so it keeps its IP' in " ".join(cluster.ask(*command).out.split()), command


def test_an_earlier_failure_blocks_no_other_change(against):
    old = [*BASE, web({IPS: TYPO}, HELD)]
    assert against(old, [*old, pool("more", "203.0.113.8/29")]).status == 0


def test_a_new_service_gets_one_warning(against):
    assert against(BASE, [*BASE, web({IPS: TYPO})]).out.count("it would get no IP") == 1


def test_the_correction_may_move_an_unknown_ip(against):
    assert against([*BASE, web({IPS: TYPO})], [*BASE, web({IPS: FREE})]).status == 4


@pytest.mark.parametrize("objects", [
    [*BASE, web({IPS: FREE, POOL: "home"})], [web({IPS: TYPO, POOL: "elsewhere"})],
    [annotated(pool("delegated", "::f000:0/120"), {"steellb.io/prefix-from": "eth0"}),
     annotated(service("web", clusterIP="2001:db8:ffff::1", clusterIPs=["2001:db8:ffff::1"]), {IPS: "::f000:10", POOL: "delegated"})]],
    ids=["valid", "no pools", "unknown prefix"])
def test_no_false_warning(steellb, write, objects):
    result = steellb("check", "-f", write("all.yaml", *objects))
    assert result.status == 0 and "cannot be met" not in result.out, result.out


def test_an_ip_that_leaves_its_pool_is_lost(against):
    result = against([*BASE, web({IPS: HELD})], [node("n1"), l2(), pool("home", FREE + "/32"), web({IPS: HELD})])
    assert result.status == 3 and f"{HELD} -> no address" in result.out


def test_two_services_can_swap(addresses):
    other = annotated(service("api", status=[FREE]), {IPS: HELD})
    assert addresses(*BASE, web({IPS: FREE}, HELD), other) == {"web": [FREE], "api": [HELD]}


@pytest.mark.parametrize("request_", [{IPS: f"{HELD},{TYPO}"}, {IPS: TYPO}, {POOL: "hme"}])
def test_several_ips_stay(addresses, request_):
    kept = addresses(*BASE, web({"steellb.io/addresses": "2", **request_}, HELD, FREE))
    assert [ip for ips in kept.values() for ip in ips] == [HELD, FREE]


def test_several_ips_stay_in_one_pool(addresses):
    kept = addresses(*BASE, web({"steellb.io/addresses": "2", POOL: "gone"}, HELD, "203.0.113.1"))
    assert [ip for ips in kept.values() for ip in ips] == [HELD]


@pytest.mark.parametrize("request_", [{IPS: TYPO}, {IPS: "x"}, {POOL: "node"}])
def test_node_ips_stay(steellb, write, request_):
    status = {"addresses": [{"type": "InternalIP", "address": "192.0.2.11"}], "conditions": [{"type": "Ready", "status": "True"}]}
    objects = [{**node("n1"), "status": status}, annotated(pool("nodes"), {"steellb.io/from-nodes": ""}),
               web({MARK: "nodes", **request_}, "192.0.2.11")]
    result = steellb("plan", "-f", write("all.yaml", *objects))
    assert "default/web  192.0.2.11" in result.out and "so it keeps its IP" in result.out, result.out


def test_check_warns_of_two_requests_for_one_ip(steellb, write):
    rival = annotated(service("www"), {IPS: HELD})
    result = steellb("check", "-o", "json", "-f", write("all.yaml", *BASE, web({IPS: HELD}), rival))
    (text,) = [w["message"] for w in result.json["warnings"] if w["name"] == "www"]
    assert result.status == 0 and f"{HELD} is in use by default/web" in text


@pytest.mark.parametrize("field, is_named", [("loadBalancerSourceRange", True), ("LoadbalancerSourceRanges", True),
                                             ("loadBalancerSourceRanges", False), ("someFieldOfALaterKubernetes", False)])
def test_check_warns_of_misspelled_source_ranges(steellb, write, field, is_named):
    made = web({})
    made["spec"][field] = ["198.51.100.0/24"]
    assert ("did you mean loadBalancerSourceRanges?" in steellb("check", "-f", write("all.yaml", *BASE, made)).out) == is_named


def test_check_warns_of_source_ranges_outside_the_spec(steellb, write):
    made = {**web({}), "loadBalancerSourceRanges": ["198.51.100.0/24"]}
    assert "it belongs under spec" in steellb("check", "-f", write("all.yaml", *BASE, made)).out

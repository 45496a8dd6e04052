# SPDX-License-Identifier: Apache-2.0
"""Pools that follow an IPv6 prefix, in plans."""
import pytest
from manifests import cluster, l2, pool, service

V6 = {"clusterIP": "2001:db8:ffff::1", "clusterIPs": ["2001:db8:ffff::1"], "ipFamilies": ["IPv6"]}


@pytest.fixture
def plan(steellb, write):
    """plan("PREFIX", Service...): the addresses, and what `check` says."""
    def run(prefix, *services):
        home = pool("home", "::f000:0-::f000:f", "192.0.2.0/28")
        home["metadata"]["annotations"] = {"steellb.io/prefix-from": "eth0", **({"steellb.io/prefix": prefix} if prefix else {})}
        path = write("all.yaml", *cluster(), l2(), home, *services)
        result = steellb("plan", "-o", "json", "-f", path)
        return {s["name"]: s.get("addresses", []) for s in result.json["services"]}, steellb("check", "-f", path).out
    return run


def test_a_service_keeps_its_host_part(plan):
    services = [service("web", status=["2001:db8:1::f000:5"], **V6), service("new", **V6), service("old", status=["192.0.2.3"])]
    addresses, _ = plan("2001:db8:2::/64", *services)
    assert addresses == {"web": ["2001:db8:2::f000:5"], "new": ["2001:db8:2::f000:0"], "old": ["192.0.2.3"]}


def test_a_request_for_a_host_part(plan):
    assert plan("2001:db8:2::/64", service("web", loadBalancerIP="::f000:7", **V6))[0] == {"web": ["2001:db8:2::f000:7"]}


@pytest.mark.parametrize("prefix", [None, "nonsense", "2001:db8::/56"])
def test_before_the_prefix_is_known(plan, prefix):
    addresses, said = plan(prefix, service("web", **V6))
    assert addresses == {"web": []}
    assert "::f000:0-::f000:f waits for the prefix of interface eth0" in said and "MetalLB would take these addresses literally" in said


MARK = "metallb.io/ip-allocated-from-pool"
CHANGED = "2001:db8:11::/64 2001:db8:1::/64@2099-01-01T00:00:00Z"


def follower(name, prefix, annotations=(), **spec):
    made = pool(name, "::f000:0-::f000:ff", **spec)
    made["metadata"]["annotations"] = {"steellb.io/prefix-from": name, "steellb.io/prefix": prefix, **dict(annotations)}
    return made


def annotated(name, annotations, **spec):
    made = service(name, **V6, **spec)
    made["metadata"]["annotations"] = annotations
    return made


@pytest.fixture
def addresses(steellb, write):
    def run(*objects):
        result = steellb("plan", "-o", "json", "-f", write("all.yaml", *cluster(), l2(), *objects))
        return {s["name"]: s.get("addresses", []) for s in result.json["services"]}
    return run


@pytest.mark.parametrize("inside, public, annotations", [
    (CHANGED, "2001:db8:2::/64", {}), ("2001:db8:11::/64", "2001:db8:2::/64", {MARK: "inside"}),
    (CHANGED, "2001:db8:1::/64", {MARK: "inside"})], ids=["former prefix", "its pool", "another pool has the former prefix"])
def test_a_service_stays_in_its_pool(addresses, inside, public, annotations):
    got = addresses(follower("inside", inside), follower("public", public, autoAssign=False),
                    annotated("db", annotations, status=["2001:db8:1::f000:5"]))
    assert got == {"db": ["2001:db8:11::f000:5"]}


@pytest.mark.parametrize("annotations", [{}, {MARK: "inside"}])
def test_a_deleted_pool_is_not_a_new_prefix(addresses, annotations):
    got = addresses(follower("public", "2001:db8:2::/64", autoAssign=False), annotated("db", annotations, status=["2001:db8:1::f000:5"]))
    assert got == {"db": []}


@pytest.mark.parametrize("annotations, status, want", [
    ({}, None, "2001:db8:1::f000:7"), ({"metallb.io/address-pool": "inside"}, None, "2001:db8:1::f000:7"),
    ({"metallb.io/address-pool": "public"}, None, "2001:db8:2::f000:7"), ({}, ["2001:db8:2::f000:7"], "2001:db8:2::f000:7")])
def test_the_pool_of_a_requested_host_part(addresses, annotations, status, want):
    got = addresses(follower("inside", "2001:db8:1::/64"), follower("public", "2001:db8:2::/64", autoAssign=False),
                    annotated("web", annotations, status=status, loadBalancerIP="::f000:7"))
    assert got == {"web": [want]}


def test_reserved_and_kept_host_parts(addresses):
    home = follower("home", CHANGED, {"steellb.io/keep": "720h",
                                      "steellb.io/reserve": "::f000:1=default/web, 2001:db8:9::f000:2=default/db"})
    kept = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "steellb-kept-addresses", "namespace": "metallb-system"},
            "data": {"addresses": "default/shop 2001:db8:1::f000:0 2026-12-01T10:00:00Z\n"}}
    got = addresses(home, kept, *(service(name, **V6) for name in ("another", "db", "shop", "web")))
    assert got == {name: [f"2001:db8:11::f000:{i}"] for i, name in enumerate(("shop", "web", "db", "another"))}

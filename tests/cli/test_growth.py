# SPDX-License-Identifier: Apache-2.0
"""The time for a plan grows linearly with its input."""
import ipaddress
import resource

import pytest
from manifests import SYSTEM, pool, service

pytestmark = [pytest.mark.unsanitized, pytest.mark.ci]

FIRST = ipaddress.ip_address("198.18.0.0")


def annotated(made, annotations):
    made["metadata"]["annotations"] = annotations
    return made


def services(count, **spec):
    return [service(f"s{i}", **spec) for i in range(count)]


def ports(first, count):
    return [{"port": first + i, "protocol": "UDP"} for i in range(count)]


def kept(hosts):
    lines = "".join(f"default/old{i} {FIRST + i} 2026-12-01T10:00:00Z\n" for i in hosts)
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "steellb-kept-addresses", "namespace": SYSTEM},
            "data": {"addresses": lines}}


def many_ports(n):
    return [pool("home", "198.18.0.0/24"), annotated(service("rtp", ports=ports(1, 3 * n)), {"steellb.io/addresses": "3"})]


def many_shared_ports(n):
    return [pool("home", "198.18.0.0/24"),
            *(annotated(service(f"rtp{i}", ports=ports(1 + i * 3 * n, 3 * n)), {"metallb.io/allow-shared-ip": "k"}) for i in range(2))]


def a_pool_full_of_kept_addresses(n):
    return [annotated(pool("home", f"{FIRST}-{FIRST + n - 1}"), {"steellb.io/keep": "720h"}), kept(range(n)), *services(n)]


def every_other_address_kept(n):
    return [annotated(pool("home", "198.18.0.0/16"), {"steellb.io/keep": "720h"}), kept(range(0, 2 * n, 2)), *services(n)]


def full_pools(n):
    return [*(pool(f"p{i}", f"{FIRST + 2 * i}/32") for i in range(n // 2)), *services(n)]


def single_addresses_in_one_pool(n):
    return [pool("home", *(f"{FIRST + 2 * i}/32" for i in range(n))), *services(n)]


def sharing(count, key):
    return [annotated(service(f"s{i:05}", ports=ports(1, 1)), {"metallb.io/allow-shared-ip": key(i)}) for i in range(count)]


def one_sharing_key_in_full_pools(n):
    return [*(pool(f"p{i}", f"{FIRST + 2 * i}/32") for i in range(n)), *sharing(n, lambda _: "k")]


def many_sharing_keys_in_full_pools(n):
    return [*(pool(f"p{i}", f"{FIRST + 2 * i}/32") for i in range(n)), *sharing(n, lambda i: f"k{i // 4}")]


def tenants(n, allocation, metadata):
    made = []
    for i in range(n):
        made += [pool(f"p{i}", f"{FIRST + 2 * i}/31"), service(f"s{i}")]
        made[-2]["spec"]["serviceAllocation"] = allocation(f"t{i}")
        made[-1]["metadata"].update(metadata(f"t{i}"))
    return made


def a_pool_for_each_namespace(n):
    return tenants(n, lambda name: {"namespaces": [name]}, lambda name: {"namespace": name})


def a_pool_for_each_label(n):
    return tenants(n, lambda name: {"serviceSelectors": [{"matchLabels": {"team": name}}]}, lambda name: {"labels": {"team": name}})


def a_pool_for_each_value_of_an_expression(n):
    def allocation(name):
        return {"serviceSelectors": [{"matchExpressions": [{"key": "team", "operator": "In", "values": ["all", name]}]}]}

    return tenants(n, allocation, lambda name: {"labels": {"team": name}})


def a_pool_for_each_key_of_an_expression(n):
    def allocation(name):
        return {"serviceSelectors": [{"matchExpressions": [{"key": name, "operator": "Exists"}]}]}

    return tenants(n, allocation, lambda name: {"labels": {name: "yes"}})


def pools_without_auto_assign(n):
    made = [pool(f"p{i}", f"{FIRST + 2 * i}/32") for i in range(n)]
    for one in made[1:]:
        one["spec"]["autoAssign"] = False
    return [*made, *services(n)]


@pytest.mark.parametrize("objects", [many_ports, many_shared_ports, a_pool_full_of_kept_addresses, every_other_address_kept, full_pools,
                                     single_addresses_in_one_pool, one_sharing_key_in_full_pools, many_sharing_keys_in_full_pools,
                                     a_pool_for_each_namespace, a_pool_for_each_label, a_pool_for_each_value_of_an_expression,
                                     a_pool_for_each_key_of_an_expression, pools_without_auto_assign])
def test_ten_times_the_input(steellb, write, objects):
    def cpu_seconds(n):
        path = write("all.yaml", *objects(n))
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        result = steellb("plan", "-o", "json", "-f", path)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        assert any(s.get("addresses") for s in result.json["services"])
        return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    small, large = cpu_seconds(1000), cpu_seconds(10000)
    assert large < 0.3 + 25 * small


@pytest.mark.parametrize("objects", [a_pool_for_each_namespace, a_pool_for_each_label, a_pool_for_each_value_of_an_expression,
                                     a_pool_for_each_key_of_an_expression])
def test_the_index_of_pools_skips_no_pool_that_serves(steellb, write, objects):
    result = steellb("plan", "-o", "json", "-f", write("all.yaml", *objects(20)))
    assert {s["name"]: s["pool"] for s in result.json["services"]} == {f"s{i}": f"p{i}" for i in range(20)}

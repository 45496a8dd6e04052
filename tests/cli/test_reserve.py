# SPDX-License-Identifier: Apache-2.0
"""`steellb reserve`, and what the annotations that it prints do."""
import yaml
from manifests import cluster, l2, pool, service

KEY = "steellb.io/reserve"


def annotated(*addresses, **annotations):
    made = pool("home", *addresses)
    made["metadata"]["annotations"] = {f"steellb.io/{k}": v for k, v in annotations.items()}
    return made


def reserved(result):
    """By pool, the lines of the annotation."""
    assert result.status == 0, result.err
    return {p["metadata"]["name"]: p["metadata"]["annotations"][KEY].splitlines() for p in yaml.safe_load_all(result.out)}


def test_addresses_in_use(steellb, write):
    home = annotated("192.0.2.0/28", "2001:db8::/124", reserve="192.0.2.9=shop/old,192.0.2.2=shop/gone")
    objects = write("all.yaml", *cluster(), l2(), home, pool("unused", "198.51.100.0/24"),
                    service("web", status=["192.0.2.3"]), service("db", status=["192.0.2.2"]))
    got = reserved(steellb("reserve", "--all", "-f", objects))
    assert got == {"home": ["192.0.2.2=default/db", "192.0.2.3=default/web", "192.0.2.9=shop/old"]}


def test_the_output_does_what_it_says(steellb, write):
    """Applied to the pool, it gives each Service its address again, in whatever order they are created."""
    objects = [*cluster(), l2(), service("a", status=["192.0.2.7"]), service("b", status=["192.0.2.4"])]
    before = write("before.yaml", annotated("192.0.2.0/28"), *objects)
    lines = reserved(steellb("reserve", "-f", before))["home"]
    after = write("after.yaml", annotated("192.0.2.0/28", reserve="\n".join(lines)), *cluster(), l2(), *map(service, ("a", "b", "c")))
    plan = steellb("plan", "-o", "json", "-f", after).json
    assert {s["name"]: s["addresses"] for s in plan["services"]} == {
        "a": ["192.0.2.7"], "b": ["192.0.2.4"], "c": ["192.0.2.0"]}


def test_kept_addresses_are_part_of_a_plan(steellb, write):
    """The controller keeps them for Services that are gone."""
    kept = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "steellb-kept-addresses", "namespace": "metallb-system"},
            "data": {"addresses": "default/old 192.0.2.0 2026-12-01T10:00:00Z\nnonsense\ndefault/web 192.0.2.5 2026-12-01T10:00:00Z\n"}}
    objects = write("all.yaml", *cluster(), l2(), annotated("192.0.2.0/28", keep="720h"), kept, service("new"), service("web"))
    plan = steellb("plan", "-o", "json", "-f", objects).json
    assert {s["name"]: s["addresses"] for s in plan["services"]} == {"new": ["192.0.2.1"], "web": ["192.0.2.5"]}


def test_a_pool_that_keeps_nothing(steellb, write):
    """The controller drops such lines."""
    kept = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "steellb-kept-addresses", "namespace": "metallb-system"},
            "data": {"addresses": "default/old 192.0.2.0 2026-12-01T10:00:00Z\n"}}
    objects = write("all.yaml", *cluster(), l2(), pool("home", "192.0.2.0/28"), kept, service("new"))
    assert steellb("plan", "-o", "json", "-f", objects).json["services"][0]["addresses"] == ["192.0.2.0"]


def test_faults_and_bad_usage(steellb, write):
    broken = write("broken.yaml", pool("home", "192.0.2.0/33"))
    assert steellb("reserve", "-f", broken).status == 1
    result = steellb("reserve", "--apply", "-f", broken)
    assert result.status == 2 and "not of files" in result.err


def test_json(steellb, write):
    path = write("all.yaml", annotated("192.0.2.0/28", reserve="192.0.2.9=shop/old"), service("web"))
    assert steellb("reserve", "-o", "json", "-f", path).json["items"] == list(yaml.safe_load_all(steellb("reserve", "-f", path).out))


def test_a_plan_shows_reservations(steellb, write):
    out = steellb("plan", "-f", write("all.yaml", annotated("192.0.2.0/28", reserve="192.0.2.9=shop/old"))).out
    assert "    of the free ones, 1 reserved and 0 kept\n    192.0.2.9 is reserved for shop/old\n" in out

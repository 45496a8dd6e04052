# SPDX-License-Identifier: Apache-2.0
"""`check` and `plan` read the pools in the value `config` of SteelLB's chart."""
import pytest
import yaml

from lab.objects import service


def values(addresses):
    return {"config": {"ipAddressPools": {"home": {"spec": {"addresses": [addresses]}}, "gone": None}, "l2Advertisements": {"lan": {}}}}


def release(api, kind, spec):
    return {"apiVersion": api, "kind": kind, "metadata": {"name": "metallb", "namespace": "metallb-system"}, "spec": spec}


PLACES = {
    "values file": lambda v: v,
    "wrapper chart": lambda v: {"steellb": v},
    "Flux": lambda v: release("helm.toolkit.fluxcd.io/v2", "HelmRelease", {"values": v}),
    "Argo CD": lambda v: release("argoproj.io/v1alpha1", "Application", {"source": {"helm": {"values": yaml.safe_dump(v)}}}),
    "k3s": lambda v: release("helm.cattle.io/v1", "HelmChart", {"valuesContent": yaml.safe_dump(v)}),
}


@pytest.mark.parametrize("place", PLACES.values(), ids=PLACES)
def test_an_edit_is_evaluated(steellb, write, tmp_path, place):
    def checkout(name, addresses):
        (tmp_path / name).mkdir()
        write(f"{name}/web.yaml", service("web", "shop", selector={"app": "web"}))
        return write(f"{name}/values.yaml", place(values(addresses))).parent

    old = checkout("old", "192.0.2.0/29")
    assert steellb("plan", "--against", old, "-f", checkout("larger", "192.0.2.0/28")).status == 0
    moved = steellb("plan", "--against", old, "-f", checkout("moved", "198.51.100.0/29"))
    assert moved.status == 3 and "shop/web  192.0.2.0 -> 198.51.100.0" in moved.out
    invalid = steellb("check", "-f", checkout("invalid", "192.0.2.0/33"))
    assert invalid.status == 1 and "IPAddressPool metallb-system/home" in invalid.out + invalid.err


@pytest.fixture
def override(steellb, write, tmp_path):
    """Runs `plan --against` for a change of a second values file."""
    def run(base, path, old, new):
        for name, second in ("old", old), ("new", new):
            for file, content in ("lb/values.yaml", base), (path, second):
                (tmp_path / name / file).parent.mkdir(parents=True, exist_ok=True)
                write(f"{name}/{file}", content)
        return steellb("plan", "-R", "--against", tmp_path / "old", "-f", tmp_path / "new")
    return run


@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize("path", ["lb/values-prod.yaml", "lb/prod/values.yaml", "prod/steellb.yaml"])
@pytest.mark.parametrize("config", [None, {"l2Advertisements": None}, {"ipAddressPools": {"home": None}}], ids=["all", "kind", "entry"])
def test_null_in_other_values_is_not_approved(override, place, path, config):
    base = PLACES[place if place == "wrapper chart" else "values file"](values("192.0.2.0/29"))
    old, new = PLACES[place]({"config": {}}), PLACES[place]({"config": config})
    result = override(base, path, old, new)
    assert result.status == 4 and "to null, and lb/values.yaml defines it" in result.out
    assert override(base, path, new, new).status == 0


def test_null_for_a_subchart_or_a_field(override):
    def lan(**entry):
        return {"config": {"l2Advertisements": {"lan": entry}}}
    assert override({"lb": values("192.0.2.0/29")}, "lb/prod.yaml", {"lb": {}}, {"lb": None}).status == 4
    assert override(lan(spec={"interfaces": ["eth1"]}), "lb/prod.yaml", lan(), lan(spec=None)).status == 4


@pytest.mark.parametrize(("path", "new"), [
    ("shop/values.yaml", {"config": None}), ("lb/prod.yaml", {"speaker": {"config": None}}),
    ("lb/prod.yaml", {"config": {"bgpPeers": None, "ipAddressPools": {"gone": None}}})])
def test_null_that_removes_nothing(override, path, new):
    assert override(values("192.0.2.0/29"), path, {"a": 1}, new).status == 0

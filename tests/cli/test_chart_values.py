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

# SPDX-License-Identifier: Apache-2.0
"""Pools, advertisements and peers as chart values, with the real Helm 3 and 4 and a real API server."""
import copy
import subprocess

import pytest
import yaml

from lab.cluster import ControlPlane
from lab.folder import binary
from lab.helm import NAMESPACE, OURS, Refused, chart, helm, run
from lab.netns import until
from lab.one_peer import example
from lab.programs import PATIENCE

KINDS = ("IPAddressPool", "L2Advertisement", "BGPAdvertisement", "BGPPeer", "BFDProfile", "Community")
CONFIG = {
    "ipAddressPools": {"home": {"spec": {"addresses": ["192.0.2.240-192.0.2.249"]}, "labels": {"tier": 1}},
                       "spare": {"spec": {"addresses": ["198.18.0.0/24"]}}},
    "l2Advertisements": {"lan": {}},
    "bgpAdvertisements": {"routed": {"spec": {"communities": ["local"]}}},
    "bgpPeers": {"router": {"spec": {"myASN": 4200000000, "peerASN": 64513, "peerAddress": "192.0.2.1", "bfdProfile": "fast"},
                            "annotations": {"steellb.io/return": "same-way"}},
                 "tor": {"spec": example()["spec"], "annotations": example()["metadata"]["annotations"]}},
    "bfdProfiles": {"fast": {"spec": {"receiveInterval": 300}}},
    "communities": {"names": {"spec": {"communities": [{"name": "local", "value": "65535:65281"}]}}},
}


def edited(**pools):
    config = copy.deepcopy(CONFIG)
    config["ipAddressPools"].update({name: ranges and {"spec": {"addresses": ranges}} for name, ranges in pools.items()})
    return {"config": config}


@pytest.mark.parametrize("module", ["helm-3", pytest.param("helm-4", marks=pytest.mark.portability)], ids=["helm 3", "helm 4"])
def test_no_step_of_a_release_recreates_an_object(module):
    with ControlPlane() as plane:
        where = {"config": plane.kubeconfig("admin"), "module": module}

        def uids():
            return {o["metadata"]["name"]: o["metadata"]["uid"] for kind in KINDS for o in plane.admin.list(kind, NAMESPACE)}

        def addresses():
            return plane.admin.get("IPAddressPool", "home", NAMESPACE)["spec"]["addresses"]

        def upgrade(values):
            helm("upgrade", OURS, values, "--install", "--create-namespace", **where)

        def roll_back(revision):
            run("helm", "rollback", "metallb", revision, "--namespace", NAMESPACE, **where)

        def install():
            """`--wait` needs kubelets. Without it, the hooks can run before the API server serves the CRDs."""
            try:
                upgrade(edited())
            except Refused as e:
                assert "no matches for kind" in str(e)
                run("helm", "uninstall", "metallb", "--namespace", NAMESPACE, **where)
                plane.admin.remove_all("CustomResourceDefinition")
                return False
            return True

        until(install, PATIENCE, "the installation")
        first = uids()
        assert set(first) == {"home", "spare", "lan", "routed", "router", "tor", "fast", "names"}
        assert plane.admin.get("BGPPeer", "router", NAMESPACE)["spec"]["myASN"] == 4200000000
        if module != "helm-4":
            with pytest.raises(Refused, match="config.ipAddressPools.home: .* Upgrade once with its current spec"):
                upgrade(edited(home=["192.0.2.240-192.0.2.250"]))
        upgrade(edited() if module != "helm-4" else edited(home=["192.0.2.240-192.0.2.247"]))
        assert (addresses() == ["192.0.2.240-192.0.2.247"]) == (module == "helm-4")
        upgrade(edited(home=["192.0.2.240-192.0.2.250"]))
        assert (uids(), addresses()) == (first, ["192.0.2.240-192.0.2.250"])
        upgrade(edited(home=["192.0.2.240-192.0.2.251"], later=["198.18.1.0/24"]))
        assert set(uids()) == {*first, "later"}
        roll_back(3)
        assert (uids(), addresses()) == (first, ["192.0.2.240-192.0.2.250"])
        roll_back(1)
        assert uids() == first
        upgrade(edited(home=addresses()))
        upgrade(edited())
        assert (uids(), addresses()) == (first, ["192.0.2.240-192.0.2.249"])
        upgrade(edited(spare=None))
        assert uids() == {name: uid for name, uid in first.items() if name != "spare"}


def test_an_offline_render_has_no_hooks():
    """Argo CD would delete and create a hook in every sync."""
    made = [o for o in chart(OURS, edited()) if o["kind"] in KINDS]
    assert len(made) == 8
    assert {key for o in made for key in o["metadata"].get("annotations", {})} == {
        "steellb.io/return", *CONFIG["bgpPeers"]["tor"]["annotations"]}


def test_a_kept_pool_keeps_its_definition():
    keep = {"helm.sh/resource-policy": "keep"}
    made = chart(OURS, {"config": {"ipAddressPools": {"home": {**CONFIG["ipAddressPools"]["home"], "annotations": keep}}}})
    assert {o["metadata"]["name"] for o in made if keep.items() <= o["metadata"].get("annotations", {}).items()} == {
        "home", *(o["metadata"]["name"] for o in made if o["kind"] == "CustomResourceDefinition")}


def test_a_misspelled_key_is_refused():
    with pytest.raises(Refused, match="addresses"):
        chart(OURS, {"config": {"ipAddressPools": {"home": {"addresses": ["192.0.2.0/24"]}}}})


def test_plan_reads_the_values_as_helm_renders_them(tmp_path):
    (tmp_path / "values.yaml").write_text(yaml.safe_dump(edited()))
    (tmp_path / "rendered.yaml").write_text(yaml.safe_dump_all(o for o in chart(OURS, edited()) if o["kind"] in KINDS))
    done = subprocess.run([binary(), "plan", "--against", "rendered.yaml", "-f", "values.yaml"], cwd=tmp_path, text=True,
                          capture_output=True)
    assert done.returncode == 0 and "No address or route" in done.stdout and "configuration\n" not in done.stdout, done.stdout + done.stderr

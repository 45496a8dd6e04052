# SPDX-License-Identifier: Apache-2.0
"""`helm uninstall` keeps the CRDs and the objects that the user has created, and they do not get in the way afterwards."""
import base64
import json

import pytest

from lab.cluster import ControlPlane
from lab.earlier import PREVIOUS, deploy_of
from lab.helm import NAMESPACE, OURS, ROOT, THEIRS, Refused, helm, objects, run
from lab.netns import until
from lab.objects import l2_advertisement, pool
from lab.pages import blocks
from lab.programs import PATIENCE, folder_or_skip

CRD, PEERS = "CustomResourceDefinition", "bgppeers.metallb.io"
KINDS = ("IPAddressPool", "L2Advertisement", "BGPAdvertisement", "BGPPeer", "BFDProfile", "Community")
PEER = {"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer", "metadata": {"name": "router", "namespace": NAMESPACE},
        "spec": {"myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.1"}}
# No controller serves the webhooks.
OF_METALLB = {"frrk8s": {"enabled": False}, "crds": {"validationFailurePolicy": "Ignore"}}
# Without Pods, `--wait` waits only for the CRDs.
NO_PODS = {"controller": {"enabled": False}, "speaker": {"enabled": False}}


class Site:
    def __init__(self, plane, module):
        self.plane, self.admin = plane, plane.admin
        self.where = {"config": plane.kubeconfig("admin"), "module": module}

    def install(self, chart=OURS, values=(), *flags, name="metallb"):
        helm("install", chart, dict(values), "--create-namespace", *flags, name=name, **self.where)
        for crd in self.admin.list(CRD):
            self.plane.until_established(crd)

    def upgrade(self, chart=OURS, values=(), *flags):
        helm("upgrade", chart, dict(values), *flags, **self.where)

    def helm(self, *args):
        return run("helm", *args, "--namespace", NAMESPACE, **self.where)

    def follow(self, section):
        """Runs the commands of a section of the manual."""
        [block] = [b for b in blocks(ROOT / "docs" / "install.md") if b.section == section]
        run("sh", "-ec", block.text, folder=ROOT, **self.where)

    def configure(self):
        for made in pool("home", "192.0.2.240-192.0.2.249"), l2_advertisement(), PEER:
            self.admin.create(made)
        return self.objects()

    def objects(self):
        """With their UIDs. The objects of a CRD that is being deleted are still listed for a moment."""
        assert not [crd["metadata"]["name"] for crd in self.admin.list(CRD) if "deletionTimestamp" in crd["metadata"]]
        return {(kind, o["metadata"]["name"]): (o["metadata"]["uid"], o.get("spec")) for kind in KINDS
                for o in self.admin.list(kind, NAMESPACE, "metallb.io/v1beta2" if kind == "BGPPeer" else None)}

    def lists_peer(self, resource):
        return "router" in run("kubectl", "get", resource, "--namespace", NAMESPACE, **self.where)

    def conversion(self):
        return self.admin.get(CRD, PEERS)["spec"]["conversion"]

    def set_certificate(self):
        """As a controller does, which then owns that field."""
        bundle = base64.b64encode(self.plane.authority.read("ca.crt")).decode()
        self.admin.patch(CRD, PEERS, {"spec": {"conversion": {"webhook": {"clientConfig": {"caBundle": bundle}}}}})

    def delete_namespace(self):
        self.admin.delete("Namespace", NAMESPACE)
        self.admin.until_gone("Namespace", NAMESPACE, timeout=3 * PATIENCE)


@pytest.fixture(params=["helm-3", "helm-4"], ids=["helm 3", "helm 4"])
def site(request):
    folder_or_skip(request.param)
    with ControlPlane(manager=["namespace-controller"]) as plane:
        yield Site(plane, request.param)


def test_new_installations_find_the_objects(site):
    site.install()
    made = site.configure()
    site.follow("Uninstall")
    assert site.objects() == made
    assert site.lists_peer("bgppeers") and site.lists_peer("bgppeers.v1beta1.metallb.io")

    site.install()
    site.follow("Uninstall")
    with pytest.raises(Refused, match="invalid ownership metadata"):
        site.install(name="other")
    site.install(OURS, {}, "--take-ownership", name="other")
    helm("upgrade", OURS, {}, name="other", **site.where)
    site.helm("uninstall", "other")
    assert site.objects() == made

    site.delete_namespace()
    site.follow("Delete the CRDs")
    assert site.admin.list(CRD) == []


def test_a_change_to_metallb_and_back(site):
    def is_ours():
        return "ttlSecurityHops" in json.dumps(site.admin.get(CRD, PEERS)["spec"])

    site.install()
    made = site.configure()
    site.follow("Uninstall")
    site.install(THEIRS, OF_METALLB)
    assert site.objects() == made and not is_ours()
    site.set_certificate()
    site.upgrade()
    site.follow("Uninstall")
    assert site.objects() == made and is_ours() and site.lists_peer("bgppeers")
    site.install()
    site.upgrade(THEIRS, OF_METALLB)
    assert site.objects() == made and not is_ours()


def test_a_conversion_webhook_that_is_gone(site):
    site.install(OURS, {"crds": {"conversionWebhook": True}})
    made = site.configure()
    site.set_certificate()
    site.follow("Uninstall")
    assert site.lists_peer("bgppeers") and site.lists_peer("bgppeers.v1beta2.metallb.io")
    site.install()
    site.follow("Uninstall")
    assert site.objects() == made

    run("helm", "install", "metallb", OURS, "--namespace=elsewhere", "--create-namespace", "--take-ownership", **site.where)
    assert site.conversion()["webhook"]["clientConfig"]["service"]["namespace"] == "elsewhere"
    run("helm", "uninstall", "metallb", "--namespace=elsewhere", **site.where)
    site.delete_namespace()

    site.plane.create_namespace(NAMESPACE)
    site.configure()
    site.follow("If the CRD has a conversion webhook")
    until(lambda: site.admin.request("GET", "/apis/metallb.io/v1beta1/bgppeers")["items"], PATIENCE, "v1beta1 is served")
    assert site.lists_peer("bgppeers.v1beta1.metallb.io")
    site.install(OURS, {}, "--take-ownership")
    assert site.conversion() == {"strategy": "None"}
    site.follow("Uninstall")
    site.install(THEIRS, OF_METALLB, *(["--force-conflicts"] if site.where["module"] == "helm-4" else []))


def test_the_crds_of_frr_k8s_stay(site):
    site.install(THEIRS)
    before = {crd["metadata"]["uid"] for crd in site.admin.list(CRD)}
    site.upgrade()
    site.follow("Uninstall")
    assert site.objects() == {} and {crd["metadata"]["uid"] for crd in site.admin.list(CRD)} == before


def test_an_upgrade_from_the_previous_release_and_a_rollback(site):
    site.install(deploy_of(PREVIOUS) / "chart" / "steellb")
    made = site.configure()
    site.upgrade(OURS, {}, "--reuse-values")
    site.helm("rollback", "metallb")
    assert site.objects() == made
    site.upgrade(OURS, {}, "--reuse-values")
    site.follow("Uninstall")
    assert site.objects() == made
    site.install(deploy_of(PREVIOUS) / "chart" / "steellb")
    assert site.objects() == made


def config(addresses, **more):
    return {**NO_PODS, "config": {
        "ipAddressPools": {"listed": {"spec": {"addresses": [addresses]}},
                           "kept": {"spec": {"addresses": ["198.18.9.0/24"]}, "annotations": {"helm.sh/resource-policy": "keep"}}},
        "l2Advertisements": {"listed": {}}, "bgpAdvertisements": {"listed": {}}, "bfdProfiles": {"listed": {}},
        "communities": {"listed": {}}, "bgpPeers": {"listed": {"spec": {**PEER["spec"], "peerAddress": "192.0.2.2"}}}, **more}}


@pytest.mark.parametrize("is_upgraded", [False, True], ids=["hooks", "taken over"])
def test_the_objects_of_the_values_go_with_the_release(site, is_upgraded):
    """They would ignore or contradict the next values, and so would the notice of a failed upgrade."""
    site.install(OURS, config("198.18.0.0/24"), "--wait")
    stays = {key: value for key, value in site.configure().items() if key[1] != "listed"}
    if is_upgraded:
        site.upgrade(OURS, config("198.18.0.0/24"))
        with pytest.raises(Refused, match="detectMultiplier"):
            site.upgrade(OURS, config("198.18.0.0/24", bfdProfiles={"listed": {"spec": {"detectMultiplier": 1}}}))
        assert ("Community", "metallb-config-upgrade") in site.objects()
    site.follow("Uninstall")
    assert site.objects() == stays and ("IPAddressPool", "kept") in stays
    site.install(OURS, config("198.18.1.0/24"))
    assert site.objects()["IPAddressPool", "listed"][1]["addresses"] == ["198.18.1.0/24"]


def test_the_values_wait_for_a_webhook_that_fails_closed(site):
    """As in the first installation, they are hooks, which run after `--wait`."""
    values = {"config": config("198.18.0.0/24")["config"], "crds": {"validationFailurePolicy": "Fail"}}
    site.install()
    site.follow("Uninstall")
    site.install(OURS, values, "--no-hooks")
    hooks = objects(site.helm("get", "hooks", "metallb"))
    assert {o["kind"] for o in hooks if "post-install" in o["metadata"]["annotations"]["helm.sh/hook"]} == set(KINDS)

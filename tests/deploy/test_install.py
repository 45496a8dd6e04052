# SPDX-License-Identifier: Apache-2.0
"""A real API server accepts all our manifests, on an empty cluster and over MetalLB, using the commands in docs/."""
import base64
import contextlib
import json
import re
import shutil

import pytest
import yaml

from lab.client import ApiError
from lab.cluster import ControlPlane, plane_or_skip
from lab.controllers import Controllers
from lab.helm import DEPLOY, MANIFESTS, NAMESPACE, OURS, ROOT, THEIRS, VALUES, VERSION, Refused, chart, helm, kustomize, notes, run
from lab.netns import until
from lab.objects import pool, service
from lab.programs import PATIENCE, folder_or_skip

UPGRADE = "upgrade-from-metallb.md"
IMAGE = "registry.example/steellb:" + VERSION
SETS = {**{f"chart-{name}": lambda name=name: chart(OURS, VALUES[name]) for name in VALUES},
        **{name: lambda name=name: kustomize(name) for name in ("layer2", "full", "monitoring", "network-policies")}}


@pytest.fixture
def plane(shared_plane):
    """Without an installation, before and after."""
    yield shared_plane
    admin = shared_plane.admin
    for kind in ("Deployment", "DaemonSet", "Role", "RoleBinding", "Service", "ConfigMap", "Secret", "ServiceAccount"):
        for obj in admin.list(kind, NAMESPACE):
            admin.delete(kind, obj["metadata"]["name"], NAMESPACE)

    def gone():
        """Deletes cluster-scoped objects; true once none is left. Deleting a CRD with its objects takes a moment."""
        left = [(kind, o["metadata"]["name"]) for kind in ("ValidatingWebhookConfiguration", "ClusterRole", "ClusterRoleBinding",
                                                           "CustomResourceDefinition")
                for o in admin.list(kind) if re.search("metallb|frr-k8s", o["metadata"]["name"])]
        for kind, name in left:
            with contextlib.suppress(ApiError):  # already deleted
                admin.delete(kind, name)
        return not left
    until(gone, PATIENCE, "nothing of MetalLB is left", step=0.5)


def kubectl(plane, *args, **more):
    return run("kubectl", *args, config=plane.kubeconfig("admin"), **more)


def drift(wanted, live, path):
    """The paths of the fields that the server has dropped or changed. Like Argo CD, it ignores added fields and empty collections."""
    if isinstance(wanted, dict):
        return [found for key in wanted for found in drift(wanted[key], (live or {}).get(key), f"{path}.{key}")]
    if isinstance(wanted, list) and len(wanted) == len(live or []):
        return [found for pair in zip(wanted, live or [], strict=True) for found in drift(*pair, path + "[]")]
    return [] if wanted in (None, live) else [path]


@pytest.mark.parametrize("name", SETS)
def test_accepted_without_drift(shared_plane, name):
    """The server knows every field, and returns it as it was applied."""
    made = SETS[name]()
    live = json.loads(kubectl(shared_plane, "apply", "--dry-run=server", "--server-side", "--force-conflicts", "--validate=strict",
                              "--output=json", "--filename=-", stdin=yaml.safe_dump_all(made)))["items"]
    changed = [found for a, b in zip(made, live, strict=True) for found in drift(a, b, f"{a['kind']}/{a['metadata']['name']}")]
    # These values set a threshold of 0, which the server replaces with its default.
    assert [path for path in changed if not (name == "chart-loose" and path.endswith(".failureThreshold"))] == []


def test_notes(shared_plane):
    """The chart's notes list the ignored values, and no others."""
    config = shared_plane.kubeconfig("admin")
    assert "no effect" not in notes({}, config)
    for name, said in {"frr": ("speaker.frr:", "speaker.startupProbe:", "speaker.bgpDebounceTimeout:", "deprecated"),
                       "external": ("frrk8s.external",),
                       "old-images": ("controller.image (mirror.example/metallb/controller)", "speaker.image.tag (v0.15.2)")}.items():
        text = notes(VALUES[name], config)
        assert "no effect" in text and all(words in text for words in said), text
    assert "controller.tlsMinVersion: use tls.minVersion" in notes({"controller": {"tlsMinVersion": "VersionTLS12"}}, config)


def test_an_upgrade_with_bgp_tells_of_the_hold_time():
    with ControlPlane() as plane:
        where = {"config": plane.kubeconfig("admin")}
        assert "holdTime: 90s" not in helm("install", OURS, {}, "--create-namespace", **where)
        assert "holdTime: 90s" not in helm("upgrade", OURS, {}, **where)
        plane.admin.create({"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer", "metadata": {"name": "router", "namespace": NAMESPACE},
                            "spec": {"myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.1"}})
        assert "holdTime: 90s" in helm("upgrade", OURS, {}, **where)


# --- over MetalLB ---

def block(page, heading, language):
    """The first one of that language below the heading."""
    text = (ROOT / "docs" / page).read_text()
    return re.search(rf"^## {heading}$.*?^```{language}$\n(.*?)^```$", text, re.MULTILINE | re.DOTALL).group(1)


def create_pool(plane):
    """Removes MetalLB's webhooks first, since no controller serves them."""
    plane.admin.delete("ValidatingWebhookConfiguration", "metallb-webhook-configuration")
    plane.until_established(plane.admin.get("CustomResourceDefinition", "ipaddresspools.metallb.io"))
    return plane.admin.create(pool("home", "198.18.0.0/24"))


def workloads(plane):
    """{name: (uid, images)}"""
    return {o["metadata"]["name"]: (o["metadata"]["uid"], [c["image"] for c in o["spec"]["template"]["spec"]["containers"]])
            for kind in ("Deployment", "DaemonSet") for o in plane.admin.list(kind, NAMESPACE)}


def check_replaced(plane, before, names, made):
    """The same objects with our image, and nothing of MetalLB beside it; what a user made or put there is still there."""
    after = workloads(plane)

    def ours(images):
        return [IMAGE, *(image for image in images if not image.startswith(("quay.io/metallb/", "quay.io/frrouting/")))]
    assert {name: after[name] for name in names} == {name: (before[name][0], ours(before[name][1])) for name in names}
    assert plane.admin.get("IPAddressPool", "home", NAMESPACE)["metadata"]["uid"] == made["metadata"]["uid"]


def set_certificate(plane):
    """Injects a CA into the BGPPeer CRD, as MetalLB's controller does."""
    peers = plane.admin.get("CustomResourceDefinition", "bgppeers.metallb.io")
    peers["spec"]["conversion"]["webhook"]["clientConfig"]["caBundle"] = base64.b64encode(plane.authority.read("ca.crt")).decode()
    plane.admin.replace(peers)


@pytest.mark.parametrize("manifest", ["metallb-native.yaml", "metallb-frr.yaml", "metallb-frr-k8s.yaml"])
def test_over_manifests(plane, manifest, tmp_path):
    kubectl(plane, "apply", "-f", MANIFESTS / manifest)
    before, made = workloads(plane), create_pool(plane)
    shutil.copytree(DEPLOY, tmp_path / "deploy", symlinks=True)
    (tmp_path / "kustomization.yaml").write_text(block(UPGRADE, "The manifests", "yaml"))
    kubectl(plane, "apply", "-k", ".", folder=tmp_path)
    check_replaced(plane, before, ("controller", "speaker"), made)


@pytest.mark.parametrize("values", ["default", "native", "frr", "speaker"])
def test_over_the_chart(plane, values, tmp_path):
    config = plane.kubeconfig("admin")
    helm("install", THEIRS, VALUES[values], "--create-namespace", config=config)
    before, made = workloads(plane), create_pool(plane)
    commands = block(UPGRADE, "The chart", "sh").replace("values.yaml", str(tmp_path / "values.yaml"))
    run("sh", "-ec", commands, config=config, folder=ROOT)
    check_replaced(plane, before, ("metallb-controller", "metallb-speaker"), made)


@pytest.mark.portability
@pytest.mark.parametrize("theirs, flags", [("metallb-chart", ""), ("metallb-0.14.9", " --force-conflicts")])
def test_over_the_chart_by_helm_4(plane, tmp_path, theirs, flags):
    """Helm 4 uses server-side apply, where each field has a manager. That of the certificate is MetalLB's controller, and ours after the
    upgrade."""
    folder_or_skip("helm-4")
    config = plane.kubeconfig("admin")
    helm("install", folder_or_skip(theirs) / "chart", {}, "--create-namespace", config=config, module="helm-4")
    before, made = workloads(plane), create_pool(plane)
    set_certificate(plane)
    upgrade = block(UPGRADE, "The chart", "sh").replace("values.yaml", str(tmp_path / "values.yaml"))
    for step in (upgrade, upgrade, "helm rollback metallb 1 --namespace metallb-system" + flags, upgrade):
        run("sh", "-ec", step, config=config, folder=ROOT, module="helm-4")
    check_replaced(plane, before, ("metallb-controller", "metallb-speaker"), made)


def test_objects_of_bitnamis_extra_deploy(plane):
    """The release stands in for Bitnami's: it owns a pool, and its controller has Bitnami's container name."""
    config, values = plane.kubeconfig("admin"), {"crds": {"enabled": False}, "controller": {"webhookMode": "disabled"}}
    with_pool = {**values, "config": {"ipAddressPools": {"home": {"spec": {"addresses": ["198.18.0.0/24"]}}}}}
    plane.apply_objects([o for o in chart(OURS, {}) if o["kind"] == "CustomResourceDefinition"])
    helm("install", OURS, with_pool, "--create-namespace", config=config)
    kubectl(plane, "patch", "-n", NAMESPACE, "deployment/metallb-controller", "--type=json", "-p",
            json.dumps([{"op": "replace", "path": "/spec/template/spec/containers/0/name", "value": "metallb-controller"}]))
    with pytest.raises(Refused, match="would delete IPAddressPool/home, from .*resource-policy=keep"):
        helm("upgrade", OURS, values, config=config)
    helm("upgrade", OURS, with_pool, "--dry-run=server", config=config)
    kubectl(plane, "annotate", "-n", NAMESPACE, "IPAddressPool/home", "helm.sh/resource-policy=keep")
    kubectl(plane, "create", "-n", "default", "service", "loadbalancer", "api", "--tcp=443")
    kubectl(plane, "annotate", "-n", "default", "Service/api", "meta.helm.sh/release-name=metallb",
            "meta.helm.sh/release-namespace=" + NAMESPACE)
    with pytest.raises(Refused, match="would delete Service/api in the namespace default, from"):
        helm("upgrade", OURS, values, config=config)
    kubectl(plane, "annotate", "-n", "default", "Service/api", "helm.sh/resource-policy=keep")
    helm("upgrade", OURS, values, config=config)
    assert plane.admin.get("IPAddressPool", "home", NAMESPACE)


@pytest.mark.portability
def test_address_pools_of_metallb_0_13(plane):
    config, old = plane.kubeconfig("admin"), folder_or_skip("metallb-0.13.12") / "chart"
    helm("install", old, {"crds": {"validationFailurePolicy": "Ignore"}}, config=config)
    kubectl(plane, "wait", "--for=condition=Established", "crd/addresspools.metallb.io")
    kubectl(plane, "create", "-n", NAMESPACE, "-f", "-", stdin=json.dumps({
        "apiVersion": "metallb.io/v1beta1", "kind": "AddressPool", "metadata": {"name": "home"},
        "spec": {"protocol": "layer2", "addresses": ["198.18.0.0/24"]}}))
    with pytest.raises(Refused, match="would lose AddressPool/home, .*IPAddressPool"):
        helm("upgrade", OURS, {}, config=config)
    kubectl(plane, "annotate", "crd/addresspools.metallb.io", "meta.helm.sh/release-name-")  # as with crds.enabled=false
    with pytest.raises(Refused, match="would lose AddressPool/home"):
        helm("upgrade", OURS, {}, config=config)
    kubectl(plane, "delete", "-n", NAMESPACE, "addresspools.metallb.io/home")
    helm("upgrade", OURS, {}, "--dry-run=server", config=config)


@pytest.mark.portability
def test_selected_nodes_without_gossip(plane):
    config = plane.kubeconfig("admin")
    speaker = {"nodeSelector": {"rack": "a"}, "memberlist": {"enabled": False}}
    helm("install", folder_or_skip("metallb-0.14.9") / "chart", {"speaker": speaker}, "--create-namespace", config=config)
    helm("upgrade", OURS, {"speaker": speaker}, config=config)
    with pytest.raises(Refused, match="nodeSelector must be empty"):
        helm("upgrade", OURS, {"speaker": {**speaker, "nodeSelector": {"rack": "b"}}}, config=config)


def test_over_the_chart_by_argo_cd(plane):
    """It renders the chart without access to the cluster, and applies it on the server."""
    def apply(made):
        kubectl(plane, "apply", "--server-side", "--force-conflicts", "--field-manager=argocd-controller", "--filename=-",
                stdin=yaml.safe_dump_all(made))
    plane.create_namespace(NAMESPACE)
    apply(chart(THEIRS, {}))
    set_certificate(plane)
    before, made = workloads(plane), create_pool(plane)
    with pytest.raises(Refused, match="bgppeers.metallb.io.* is invalid"):
        apply(o for o in chart(OURS, {}) if o["kind"] == "CustomResourceDefinition")
    apply(chart(OURS, {"crds": {"conversionWebhook": True}, "image": {"repository": IMAGE.split(":")[0]}}))
    check_replaced(plane, before, ("metallb-controller", "metallb-speaker"), made)


def test_what_frr_k8s_was_told_stays(plane, tmp_path):
    """The CRDs of frr-k8s stay in the release, so no object is lost and a rollback works at once. The notes name those
    of the user."""
    config = plane.kubeconfig("admin")
    helm("install", THEIRS, {}, "--create-namespace", config=config)
    admin, api = plane.admin, "frrk8s.metallb.io/v1beta1"
    admin.delete("ValidatingWebhookConfiguration", "frr-k8s-validating-webhook-configuration")  # it does not run
    plane.until_established(admin.get("CustomResourceDefinition", "frrconfigurations.frrk8s.metallb.io"))
    made = admin.create({"apiVersion": api, "kind": "FRRConfiguration",
                         "metadata": {"name": "mine", "namespace": NAMESPACE}, "spec": {"bgp": {"routers": [{"asn": 64512}]}}})
    upgrade = block(UPGRADE, "The chart", "sh").replace("values.yaml", str(tmp_path / "values.yaml"))
    admin.create({"apiVersion": api, "kind": "FRRConfiguration", "metadata": {"name": "metallb-oak", "namespace": NAMESPACE},
                  "spec": {"nodeSelector": {"matchLabels": {"kubernetes.io/hostname": "oak"}}}})
    admin.create({"apiVersion": api, "kind": "FRRConfiguration", "metadata": {"name": "unread", "namespace": "default"}, "spec": {}})
    for step in (upgrade, upgrade, "helm rollback metallb 1 --namespace metallb-system"):
        said = run("sh", "-ec", step, config=config, folder=ROOT)
        assert step != upgrade or ("  metallb-system/mine\n" in said and "steellb.io/return" in said and "metallb-oak" not in said), said
        assert admin.get("FRRConfiguration", "mine", NAMESPACE, api)["metadata"]["uid"] == made["metadata"]["uid"]
        assert "default/unread" not in said
    older = [{"name": "controller", "image": "quay.io/metallb/frr-k8s:v0.0.18"}]
    admin.patch("DaemonSet", "metallb-frr-k8s", {"spec": {"template": {"spec": {"containers": older}}}}, NAMESPACE, "apps/v1")
    assert "  default/unread\n" in run("sh", "-ec", upgrade, config=config, folder=ROOT)


def test_hook_while_frr_k8s_has_sessions(plane):
    """tests/nodes runs it."""
    config, admin = plane.kubeconfig("admin"), plane.admin
    helm("install", THEIRS, {}, "--create-namespace", config=config)
    create_pool(plane)

    def jobs(values):
        said = helm("upgrade", OURS, values, "--dry-run=server", config=config)
        return [o for o in yaml.safe_load_all(said.split("\nHOOKS:\n")[1].split("MANIFEST:\n")[0]) if o and o["kind"] == "Job"]
    frr_k8s = admin.get("DaemonSet", "metallb-frr-k8s", NAMESPACE, "apps/v1")
    admin.set_status(frr_k8s, {**frr_k8s["status"], "numberReady": 1})
    assert jobs({}) == []
    admin.create({"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer",
                  "metadata": {"name": "router", "namespace": NAMESPACE, "annotations": {"steellb.io/return": "same-way"}},
                  "spec": {"myASN": 64512, "peerASN": 64513, "peerAddress": "203.0.113.1"}})
    with pytest.raises(Refused, match="BGPPeer router has steellb.io/return, which needs speaker.returnPath"):
        jobs({})
    with pytest.raises(Refused, match="run `steellb adopt --apply` first"):
        jobs({"rbac": {"create": False}})
    [job] = jobs({"speaker": {"returnPath": True}, "image": {"repository": IMAGE.split(":")[0]}})
    [container] = job["spec"]["template"]["spec"]["containers"]
    assert container["command"] == ["/steellb", "adopt", "--apply", "--image=" + IMAGE, "--namespace=" + NAMESPACE]

    admin.set_status(frr_k8s, {"numberReady": 0})
    assert jobs({"speaker": {"returnPath": True}}) == []
    admin.patch("DaemonSet", "metallb-frr-k8s", {"metadata": {"annotations": {"steellb.io/adopted": "{}"}}}, NAMESPACE)
    assert jobs({"speaker": {"returnPath": True}}), "it was interrupted at the last node"
    stopped = {"nodeSelector": {"kubernetes.io/os": "stopped-by-steellb-adopt"}}
    admin.patch("DaemonSet", "metallb-frr-k8s", {"spec": {"template": {"spec": stopped}}}, NAMESPACE)
    assert jobs({"speaker": {"returnPath": True}}) == []


def test_fresh(plane):
    told = run("sh", "-ec", block("install.md", "With helm", "sh"), config=plane.kubeconfig("admin"), folder=ROOT)
    assert "STATUS: deployed" in told
    made = {name: images for name, (_, images) in workloads(plane).items()}
    assert made == {"metallb-controller": [IMAGE], "metallb-speaker": [IMAGE]}


@pytest.mark.portability
def test_oldest_kubernetes():
    """The chart's minimum kubeVersion. Helm validates against that server's schemas, which have fewer fields."""
    oldest = re.search(r"^kubeVersion: .>= (1\.\d+)\.", (OURS / "Chart.yaml").read_text(), re.MULTILINE).group(1)
    with plane_or_skip("kube-" + oldest) as plane:
        helm("install", OURS, {"controller": {"serviceAccount": {"name": "controller"}}}, "--create-namespace",
             config=plane.kubeconfig("admin"))
        plane.until_established(plane.admin.get("CustomResourceDefinition", "ipaddresspools.metallb.io"))
        plane.admin.create(pool("home", "198.18.0.0/24"))
        controllers = Controllers(plane)
        controllers.start(pod_name="")
        plane.admin.create(service("web"))
        controllers.until_ips("web", "198.18.0.0")


def test_a_viewer_role_that_was_applied_by_hand(plane):
    """Helm refuses to take over an object that is not of the release."""
    def manifest():
        return helm("install", OURS, {}, "--dry-run=server", config=plane.kubeconfig("admin"))
    with contextlib.suppress(ApiError):
        plane.admin.delete("ClusterRole", "steellb-viewer")
    assert "name: steellb-viewer" in manifest()
    plane.apply(DEPLOY / "rbac" / "viewer.yaml")
    assert "name: steellb-viewer" not in manifest()
    plane.admin.delete("ClusterRole", "steellb-viewer")

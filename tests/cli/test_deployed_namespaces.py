# SPDX-License-Identifier: Apache-2.0
"""`plan --against` does not approve the loss of a Namespace, because Kubernetes deletes the objects in it."""
# ruff: noqa: F811
import pytest
import yaml

from manifests import SYSTEM
from test_deployers import VALUES, annotated, argo, compare, flux, release, web  # noqa: F401 - compare is a fixture


def namespace(name="shop"):
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}


def inside(o, name="shop"):
    return o | {"metadata": o["metadata"] | {"namespace": name}}


def argo_in(name):
    app = argo("apps", "apps")
    app["spec"]["destination"]["namespace"] = name
    return app


def deployed(name):
    return {"clusters/spaces.yaml": flux("spaces", "./spaces"), "spaces/o.yaml": namespace(name), "spaces/z.yaml": namespace("idle"),
            "spaces/kustomization.yaml": {"resources": ["o.yaml", "z.yaml"]}}


CONTENTS = {
    "a Service": ("shop", {"apps/web.yaml": inside(web())}, 4),
    "a Service with a variable": ("shop", {"apps/web.yaml": inside(web(loadBalancerIP="${IP}"))}, 4),
    "the pools": (SYSTEM, {}, 4),
    "a chart": ("shop", {"apps/a.yaml": inside(release(VALUES))}, 4),
    "a chart with unknown values": ("shop", {"apps/a.yaml": inside(release({}, valuesFrom=[{"name": "a"}]))}, 4),
    "the target of a chart": ("shop", {"apps/a.yaml": release(VALUES, targetNamespace="shop")}, 4),
    "Kustomize": ("shop", {"apps/kustomization.yaml": {"resources": ["web.yaml"], "namespace": "shop"}}, 4),
    "Kustomize and a variable": ("shop", {"apps/web.yaml": web(loadBalancerIP="${IP}"),
                                          "apps/kustomization.yaml": {"resources": ["web.yaml"], "namespace": "shop"}}, 4),
    "Flux": ("shop", {"clusters/apps.yaml": flux("apps", "./apps", targetNamespace="shop")}, 4),
    "Argo CD": ("shop", {"clusters/apps.yaml": argo_in("shop")}, 4),
    "nothing": ("shop", {}, 0),
    "a ClusterIP Service": ("shop", {"apps/db.yaml": inside(web("db", type="ClusterIP"))}, 0),
}
LOSSES = {
    "deleted": lambda _: {"spaces/o.yaml": None, "spaces/kustomization.yaml": {"resources": ["z.yaml"]}},
    "left out": lambda _: {"spaces/kustomization.yaml": {"resources": ["z.yaml"]}},
    "no deployer": lambda _: {"clusters/spaces.yaml": None},
    "hook": lambda name: {"spaces/o.yaml": annotated(namespace(name), "argocd.argoproj.io/hook", "PreSync")},
}


@pytest.mark.parametrize("loss", LOSSES.values(), ids=LOSSES)
@pytest.mark.parametrize(("name", "base", "status"), CONTENTS.values(), ids=CONTENTS)
def test_a_namespace_counts_if_it_has_one_of_our_objects(compare, loss, name, base, status):
    result = compare(base | deployed(name), loss(name))
    assert result.status == status and (status == 0 or f"Namespace {name}" in result.out)


@pytest.mark.parametrize("base", [
    {"apps/a.yaml": inside(release({}, valuesFrom=[{"kind": "Secret", "name": "a"}]))},
    {"clusters/db.yaml": flux("db", "./db", targetNamespace="shop"), "db/a.yaml": release({})},
    {"db/kustomization.yaml": {"namespace": "shop", "resources": ["https://example.com/db.yaml"]}}], ids=["chart", "Flux", "Kustomize"])
def test_a_namespace_must_remain_while_its_contents_are_unknown(compare, base):
    assert "Namespace shop is still in use" in compare(base | deployed("shop"), LOSSES["deleted"]("shop")).out


@pytest.mark.parametrize("loss", ["deleted", "no deployer"])
def test_flux_never_deletes_a_protected_namespace(compare, loss):
    protected = {"spaces/o.yaml": annotated(namespace(), "kustomize.toolkit.fluxcd.io/prune", "disabled")}
    assert compare(BASE | protected, LOSSES[loss]("shop"), "removed").status == 0
    assert compare(BASE, protected, "protected").status == 0
    assert compare(BASE | protected | {"clusters/spaces.yaml": argo("spaces", "spaces")}, LOSSES[loss]("shop"), "Argo CD").status == 4


BASE = {"apps/web.yaml": inside(web())} | deployed("shop")


def built(**fields):
    return {"spaces/kustomization.yaml": {"resources": ["o.yaml"], **fields}}


@pytest.mark.parametrize(("base", "change", "status"), [
    ({"spaces/o.yaml": namespace("unused")} | built(namespace="shop"), {"spaces/kustomization.yaml": {"resources": []}}, 4),
    (built(), built(namespace="other"), 4), (built(), built(namespace="shop"), 0), (built(), built(namePrefix="a-"), 0),
    (built() | {"spaces/o.yaml": namespace("unused"), "clusters/spaces.yaml": flux("spaces", "./spaces", targetNamespace="shop")},
     {"spaces/kustomization.yaml": {"resources": []}}, 4),
    (built(), {"clusters/spaces.yaml": flux("spaces", "./spaces", targetNamespace="other")}, 4)])
def test_kustomize_renames_a_namespace(compare, base, change, status):
    assert compare(BASE | base, change).status == status


DELETION = {"patch": yaml.safe_dump(namespace() | {"$patch": "delete"})}


def setting(path):
    return {"target": {"kind": "Namespace"}, "patch": f"[{{op: add, path: {path}, value: other}}]"}


@pytest.mark.parametrize(("change", "status"), [
    (built(patches=[DELETION]), 4), (built(patches=[setting("/metadata/name")]), 4), (built(patches=[setting("/metadata/labels/a")]), 0),
    ({"clusters/spaces.yaml": flux("spaces", "./spaces", patches=[DELETION])}, 4)], ids=["deletion", "name", "label", "Flux"])
def test_a_patch_removes_a_namespace(compare, change, status):
    assert compare(BASE | built(), change, "added").status == status
    assert compare(BASE | built() | change, {"apps/blog.yaml": web("blog")}, "unchanged").status == 0


def test_one_of_two_clusters_deletes_its_copy_of_an_application(compare):
    base = {f"{cluster}/{name}.yaml": o for cluster in ("prod", "stage") for name, o in (
        ("space", namespace()), ("web", inside(web("shop"))), ("kustomization", {"resources": ["space.yaml", "web.yaml"]}))}
    change = {"stage/space.yaml": None, "stage/kustomization.yaml": {"resources": ["web.yaml"]}}
    assert compare(base, change, "only the Namespace").status == 4
    assert compare(base, change | {"stage/web.yaml": None, "stage/kustomization.yaml": {"resources": []}}, "both").status == 0


SHOP = {"apps/web.yaml": inside(web()), "apps/namespace.yaml": namespace()}


@pytest.mark.parametrize("change", [
    dict.fromkeys(SHOP), {"apps/namespace.yaml": None, "apps/more/a.yaml": namespace()},
    {"apps/namespace.yaml": annotated(namespace(), "a", "b")}, {"apps/system.yaml": namespace(SYSTEM)}],
    ids=["deleted with its Service", "moved", "annotated", "added"])
def test_a_harmless_change_of_a_namespace(compare, change):
    assert compare(SHOP, change).status == 0


@pytest.mark.parametrize(("resources", "status"), [("other", 0), ("../web", 4), ("../space", 0)])
def test_an_overlay_may_drop_a_namespace_only_with_its_service(compare, resources, status):
    base = {"prod/other/kustomization.yaml": {"resources": []}, "prod/kustomization.yaml": {"resources": ["other", "../web", "../space"]}}
    for name, o in ("web", inside(web("shop"))), ("space", namespace()):
        base |= {f"{name}/o.yaml": o, f"{name}/kustomization.yaml": {"resources": ["o.yaml"]}}
    assert compare(base, {"prod/kustomization.yaml": {"resources": [resources]}}).status == status

# SPDX-License-Identifier: Apache-2.0
"""`plan --against` does not approve the loss of a Namespace, because Kubernetes deletes the objects in it."""
# ruff: noqa: F811
import pytest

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
    "the target of a chart": ("shop", {"apps/a.yaml": release(VALUES, targetNamespace="shop")}, 4),
    "Kustomize": ("shop", {"apps/kustomization.yaml": {"resources": ["web.yaml"], "namespace": "shop"}}, 4),
    "Flux": ("shop", {"clusters/apps.yaml": flux("apps", "./apps", targetNamespace="shop")}, 4),
    "Argo CD": ("shop", {"clusters/apps.yaml": argo_in("shop")}, 4),
    "nothing": ("shop", {}, 0),
    "a ClusterIP Service": ("shop", {"apps/db.yaml": inside(web("db", type="ClusterIP"))}, 0),
    "an unrelated chart": ("shop", {"apps/a.yaml": inside(release({"a": 1}))}, 0),
    "an unrelated deployer": ("shop", {"clusters/db.yaml": flux("db", "./db", targetNamespace="shop"),
                                       "db/a.yaml": web("db", type="ClusterIP")}, 0),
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


BASE = {"apps/web.yaml": inside(web())} | deployed("shop")


def built(**fields):
    return {"spaces/kustomization.yaml": {"resources": ["o.yaml"], **fields}}


@pytest.mark.parametrize(("base", "change", "status"), [
    ({"spaces/o.yaml": namespace("unused")} | built(namespace="shop"), {"spaces/kustomization.yaml": {"resources": []}}, 4),
    (built(), built(namespace="other"), 4), (built(), built(namespace="shop"), 0), (built(), built(namePrefix="a-"), 0),
    (built(), {"clusters/spaces.yaml": flux("spaces", "./spaces", targetNamespace="other")}, 4)])
def test_kustomize_renames_a_namespace(compare, base, change, status):
    assert compare(BASE | base, change).status == status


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

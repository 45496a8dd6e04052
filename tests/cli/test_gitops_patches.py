# SPDX-License-Identifier: Apache-2.0
"""`plan --against` does not approve a change of a patch that Flux or Argo CD applies to a pool or a Service."""
import json

import pytest
import yaml

from manifests import l2, pool, service

A, B = "192.0.2.0/28", "198.51.100.0/28"
FLUX = "kustomize.toolkit.fluxcd.io/v1"


def made(version, kind, spec, name="base"):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": "gitops"}, "spec": spec}


def flux(**spec):
    return made(FLUX, "Kustomization", {"path": "./base", **spec})


def source(patches, path="base"):
    return {"repoURL": "https://git.example/a", "path": path, "kustomize": {"patches": patches}}


def application_set(patches, generators=(), **spec):
    return made("argoproj.io/v1alpha1", "ApplicationSet",
                {"generators": list(generators), "template": {"spec": {"source": source(patches)}}, **spec})


def operations(path, value):
    return [{"op": "replace", "path": path, "value": value}]


def targeted(value, path="/spec/addresses/0", **target):
    return {"target": target, "patch": yaml.safe_dump(operations(path, value))}


def of_pool(value):
    return targeted(value, kind="IPAddressPool", name="home")


def merging(version, kind, value):
    return {"patch": yaml.safe_dump(made(version, kind, {"field": value}))}


OWNERS = {
    "Flux": lambda patches: flux(patches=patches),
    "HelmRelease": lambda patches: made("helm.toolkit.fluxcd.io/v2", "HelmRelease",
                                        {"postRenderers": [{"kustomize": {"patches": patches}}]}),
    "Application": lambda patches: made("argoproj.io/v1alpha1", "Application", {"source": source(patches)}),
    "sources": lambda patches: made("argoproj.io/v1alpha1", "Application", {"sources": [source([], "other"), source(patches)]}),
    "ApplicationSet": application_set,
}
RELATED = {
    "pool": of_pool,
    "Service": lambda value: targeted(value, "/spec/externalTrafficPolicy", kind="Service"),
    "peer": lambda value: targeted(value, "/spec/peerAddress", kind="BGPPeer"),
    "group": lambda value: targeted(value, group="metallb.io"),
    "alternatives": lambda value: targeted(value, kind="(L2|BGP)Advertisement"),
    "name": lambda value: targeted(value, name="home"),
    "labels": lambda value: targeted(value, labelSelector="a=b"),
    "no target": lambda value: merging("metallb.io/v1beta1", "Community", value),
    "Service without target": lambda value: merging("v1", "Service", value),
    "second document": lambda value: {
        "patch": merging("apps/v1", "Deployment", 1)["patch"] + "---\n" + merging("v1", "Service", value)["patch"]},
    "invalid": lambda value: {"patch": f"kind: Service\nspec: [{value}"},
    "nested": lambda value: {"target": {"kind": "Kustomization"}, "patch": yaml.safe_dump(flux(patches=[of_pool(value)]))},
}
UNRELATED = {
    "Deployment": lambda value: targeted(value, kind="Deployment"),
    "ServiceMonitor": lambda value: targeted(value, kind="ServiceMonitor"),
    "alternatives": lambda value: targeted(value, kind="(Deployment|StatefulSet|ServiceAccount)"),
    "Knative": lambda value: targeted(value, group="serving.knative.dev", kind="Service"),
    "Calico": lambda value: merging("projectcalico.org/v3", "BGPPeer", value),
    "name": lambda value: targeted(value, "/spec/template/spec/priorityClassName", name="web"),
    "no target": lambda value: merging("apps/v1", "Deployment", value),
    "nested": lambda value: {"target": {"kind": "Kustomization"}, "patch": yaml.safe_dump(flux(interval=value))},
}


@pytest.fixture
def compare(steellb, tmp_path_factory):
    """Each side is an object, or {file: object or text}."""
    def run(old, new):
        folders = []
        for files in old, new:
            folders.append(tmp_path_factory.mktemp("checkout"))
            base = {"base/pool.yaml": pool("home", "203.0.113.0/28"), "base/lan.yaml": l2(), "base/web.yaml": service("web")}
            for name, content in (base | ({"clusters/home.yaml": files} if "kind" in files else files)).items():
                (folders[-1] / name).parent.mkdir(parents=True, exist_ok=True)
                (folders[-1] / name).write_text(content if isinstance(content, str) else json.dumps(content))
        return steellb("plan", "-R", "--against", folders[0], "-f", folders[1])
    return run


@pytest.mark.parametrize("owner", OWNERS.values(), ids=OWNERS)
def test_a_patch_is_changed_added_or_removed(compare, owner):
    a, b, none = owner([of_pool(A)]), owner([of_pool(B)]), owner([])
    for old, new in (a, b), (none, a), (a, none), ({}, a), (a, {}):
        result = compare(old, new)
        assert result.status == 4 and f"not evaluated: {a['kind']} gitops/base patches a Service or" in result.out
        assert B not in result.out
    other = UNRELATED["Deployment"]
    assert compare(owner([of_pool(A), other(A)]), owner([other(B), of_pool(A)])).status == 0


@pytest.mark.parametrize("patch", RELATED.values(), ids=RELATED)
def test_patches_that_count(compare, patch):
    assert [compare(flux(patches=[patch(A)]), flux(patches=[patch(value)])).status for value in (A, B)] == [0, 4]


@pytest.mark.parametrize("patch", UNRELATED.values(), ids=UNRELATED)
def test_patches_that_do_not_count(compare, patch):
    assert compare(flux(patches=[patch(A)]), flux(patches=[patch(B)])).status == 0


@pytest.mark.parametrize("fields", [
    lambda value: {"patchesStrategicMerge": [pool("home", value)]},
    lambda value: {"patchesJson6902": [{"target": {"kind": "IPAddressPool"}, "patch": operations("/spec/addresses/0", value)}]},
    lambda value: {"patches": [of_pool("${RANGE}")], "postBuild": {"substitute": {"RANGE": value}}},
], ids=["strategic merge", "JSON 6902", "variable"])
def test_other_fields_of_flux(compare, fields):
    assert [compare(flux(**fields(A)), flux(**fields(value))).status for value in (A, B)] == [0, 4]


def test_only_the_meaning_and_order_of_patches_count(compare):
    old = flux(patches=[of_pool(A), of_pool(B)])
    reformatted = of_pool(A) | {"patch": "# home\n" + json.dumps(operations("/spec/addresses/0", A))}
    assert compare(old, flux(patches=[reformatted, of_pool(B)], interval="1h")).status == 0
    assert compare(old, {"elsewhere/renamed.yaml": old}).status == 0
    assert compare(old, flux(patches=[of_pool(B), of_pool(A)])).status == 4


def test_an_unchanged_patch_blocks_nothing(compare, steellb, write):
    owner = flux(patches=[of_pool(A)])
    assert compare({"a.yaml": owner}, {"a.yaml": owner, "base/more.yaml": pool("more", B)}).status == 0
    assert steellb("plan", "-f", write("all.yaml", owner, pool("home", A))).status == 0


def test_each_cluster_counts(compare):
    def clusters(one, two):
        return {"one/base.yaml": one, "two/base.yaml": two}
    a, b = flux(patches=[of_pool(A)]), flux(patches=[of_pool(B)])
    assert compare(clusters(a, a), clusters(a, b)).status == 4
    assert compare(clusters(a, b), clusters(b, a)).status == 4
    assert compare(clusters(a, flux()), clusters(flux(), a)).status == 4
    assert compare(clusters(a, b), clusters(a, b)).status == 0


def test_the_parameters_of_an_application_set(compare):
    def owner(addresses, replicas):
        element = {"values": {"range": addresses, "n": replicas}}
        return application_set([of_pool("{{ .values.range }}")], [{"list": {"elements": [element]}}])
    assert [compare(owner(A, 1), new).status for new in (owner(A, 2), owner(B, 1))] == [0, 4]


@pytest.mark.parametrize("files", [
    lambda value: {"app.yaml": OWNERS["Application"]([{"target": {"kind": "IPAddressPool"}, "path": "range.yaml"}]),
                   "base/range.yaml": operations("/spec/addresses/0", value)},
    lambda value: {"app.yaml": application_set([], templatePatch=yaml.safe_dump({"spec": {"source": source([of_pool(value)])}}))},
    lambda value: {"chart/templates/app.yaml": "{{- if .Values.on }}\n" + yaml.safe_dump(OWNERS["Application"]([of_pool(value)]))},
    lambda value: {"flux/base.yaml": flux(), "flux/kustomization.yaml": {"resources": ["base.yaml"], "patches": [
        {"patch": yaml.safe_dump(flux(patches=[of_pool(value)]))}]}},
    lambda value: {"flux/base.yaml": flux(), "flux/kustomization.yaml": {"resources": ["base.yaml"], "patches": [
        targeted([of_pool(value)], "/spec/patches", kind="Kustomization")]}},
], ids=["file", "templatePatch", "Helm template", "overlay", "overlay with JSON patch"])
def test_a_patch_from_elsewhere(compare, files):
    assert [compare(files(A), files(value)).status for value in (A, B)] == [0, 4]


def argo(path="base", **settings):
    return {"repoURL": "https://git.example/a", "path": path} | ({"kustomize": settings} if settings else {})


OVERRIDES = {
    "targetNamespace": lambda path, value: flux(path=path, **{"targetNamespace": value} if value else {}),
    "commonMetadata": lambda path, value: flux(path=path, **{"commonMetadata": {"labels": {"a": value}}} if value else {}),
    "beside a patch": lambda path, value: flux(path=path, patches=[of_pool(A)], **{"namePrefix": value} if value else {}),
    "Application": lambda path, value: made("argoproj.io/v1alpha1", "Application",
                                            {"source": argo(path, **{"namespace": value} if value else {})}),
    "ApplicationSet": lambda path, value: made("argoproj.io/v1alpha1", "ApplicationSet", {"template": {"spec": {
        "sources": [argo(path, **{"commonAnnotations": {"a": value}} if value else {})]}}}),
}


@pytest.mark.parametrize("owner", OVERRIDES.values(), ids=OVERRIDES)
def test_a_setting_that_patches_every_object(compare, owner):
    for old, new in ("a", "b"), (None, "a"), ("a", None):
        result = compare(owner("./base", old), owner("./base", new))
        assert result.status == 4 and "gitops/base sets another namespace" in result.out
    assert compare(owner("./base", "a"), owner("./base", "a")).status == 0


@pytest.mark.parametrize("path, status", [("./", 4), ("base/", 4), ("./overlay", 4), ("./apps", 4), ("./apps/db", 0), ("./bas", 0)])
def test_such_a_setting_counts_only_for_our_objects(compare, path, status):
    def files(namespace):
        return {"clusters/home.yaml": flux(path=path, targetNamespace=namespace),
                "overlay/kustomization.yaml": {"resources": ["../apps/mail"]},
                "apps/mail/kustomization.yaml": {"resources": ["service.yaml"]}, "apps/mail/service.yaml": service("mail"),
                "apps/db/service.yaml": made("v1", "Service", {"ports": [{"port": 5432}]}, "db")}
    assert compare(files("a"), files("b")).status == status


def test_a_new_application_may_have_such_a_setting(compare):
    added = {"clusters/mail.yaml": flux(path="./mail", targetNamespace="mail"), "mail/service.yaml": service("mail")}
    assert compare({}, added).status == 0

# SPDX-License-Identifier: Apache-2.0
"""`plan --against` notices what an overlay no longer includes, even if no Flux or Argo CD object in the files deploys it."""
import pytest
import yaml

from manifests import endpoints, l2, pool, ready, service

BASES = {"pools": pool("home", "192.0.2.240-192.0.2.249"), "l2": l2(), "web": service("web", selector={"app": "web"}),
         "nas": service("nas"), "slice": endpoints("nas", ready()), "db": service("db", kind="ClusterIP")}
ALL = " ".join(BASES)


def without(*names):
    return " ".join(name for name in BASES if name not in names)


def write(root, overlays):
    """`overlays` has the names of the directories that each one includes. None deletes a base."""
    for name, content in (BASES | overlays).items():
        if content is None:
            continue
        (root / name).mkdir(parents=True)
        if isinstance(content, str):
            resources = [f"../{base}" for base in content.split()]
        else:
            resources = ["o.yaml"]
            (root / name / "o.yaml").write_text(yaml.safe_dump(content))
        (root / name / "kustomization.yaml").write_text(yaml.safe_dump({"resources": resources}))
    return root


@pytest.fixture
def compare(steellb, tmp_path):
    return lambda old, new: steellb("plan", "-R", "--against", write(tmp_path / "old", old), "-f", write(tmp_path / "new", new))


def flux(path):
    return {"apiVersion": "kustomize.toolkit.fluxcd.io/v1", "kind": "Kustomization", "metadata": {"name": path}, "spec": {"path": path}}


LOST = {
    "pools": ({"prod": ALL}, {"prod": without("pools")}),
    "advertisements": ({"prod": ALL}, {"prod": without("l2")}),
    "endpoints": ({"prod": ALL}, {"prod": without("slice")}),
    "in one of two clusters": ({"prod": ALL, "stage": ALL}, {"prod": without("pools"), "stage": ALL}),
    "a nested base": ({"prod": "lb web", "lb": "pools l2"}, {"prod": "web", "lb": "pools l2"}),
    "in a nested base": ({"prod": "lb web", "lb": "pools l2"}, {"prod": "lb web", "lb": "pools"}),
    "the last base": ({"prod": "pools"}, {"prod": ""}),
    "moved to another cluster": ({"prod": ALL, "stage": without("l2")}, {"prod": without("l2"), "stage": ALL}),
    "moved to a new overlay": ({"prod": ALL}, {"prod": without("l2"), "unused": "l2"}),
    "renamed": ({"prod": ALL, "stage": ALL}, {"live": without("l2"), "stage": ALL}),
    "the overlay is deleted": ({"prod": "pools l2", "apps": "web"}, {"apps": "web"}),
}


@pytest.mark.parametrize(("old", "new"), LOST.values(), ids=LOST)
def test_an_overlay_loses_an_object(compare, old, new):
    result = compare(old, new)
    assert result.status == 4 and "prod/kustomization.yaml no longer includes" in result.out


HARMLESS = {
    "an unrelated base": ({"prod": ALL}, {"prod": without("db")}),
    "a Service with its endpoints": ({"prod": ALL}, {"prod": without("nas", "slice")}),
    "a deleted application": ({"prod": ALL}, {"prod": without("web"), "web": None}),
    "moved between bases": ({"prod": "a b", "a": "pools l2", "b": "web"}, {"prod": "a b", "a": "pools", "b": "web l2"}),
    "moved between overlays": ({"infra": "pools l2", "apps": "web"}, {"infra": "pools", "apps": "web l2"}),
    "moved in two clusters": ({"a": "pools l2", "b": "pools l2", "c": "web", "d": "web"},
                              {"a": "pools", "b": "pools", "c": "web l2", "d": "web l2"}),
    "moved to a deployer": ({"prod": ALL}, {"prod": without("l2"), "sync": flux("l2")}),
    "a renamed base": ({"prod": ALL}, {"prod": without("l2") + " lan", "l2": None, "lan": l2()}),
    "a renamed overlay": ({"prod": ALL}, {"live": ALL}),
    "an overlay around it": ({"prod": ALL}, {"prod": ALL, "top": "prod"}),
    "a first overlay": ({}, {"prod": ALL}),
    "a new cluster": ({"prod": ALL}, {"prod": ALL, "stage": "pools l2"}),
    "a deleted cluster": ({"prod": ALL, "stage": ALL}, {"prod": ALL}),
}


@pytest.mark.parametrize(("old", "new"), HARMLESS.values(), ids=HARMLESS)
def test_a_harmless_change_of_overlays_is_approved(compare, old, new):
    assert compare(old, new).status == 0


@pytest.mark.parametrize(("shared", "status"), [
    (lambda n: {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "checks"}, "data": {"a": str(n)}}, 0),
    (lambda n: {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "common"},
                "spec": {"type": "LoadBalancer", "ports": [{"port": 80}], "loadBalancerIP": f"192.0.2.24{n}"}}, 3)])
def test_two_overlays_list_the_same_file(steellb, tmp_path, shared, status):
    for n in 5, 6:
        root = write(tmp_path / str(n), {})
        (root / "shared.yaml").write_text(yaml.safe_dump(shared(n)))
        for app in "films", "music":
            (root / app).mkdir()
            (root / app / "o.yaml").write_text(yaml.safe_dump(service(app, labels={"release": str(n)})))
            (root / app / "kustomization.yaml").write_text(yaml.safe_dump({
                "namespace": app, "resources": ["o.yaml", "../shared.yaml"], "images": [{"name": app, "newTag": str(n)}]}))
    result = steellb("plan", "-R", "--against", tmp_path / "5", "-f", tmp_path / "6")
    assert result.status == status and "not evaluated" not in result.out, result.out

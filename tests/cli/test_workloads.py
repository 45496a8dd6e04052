# SPDX-License-Identifier: Apache-2.0
"""A workload in the input stands for the ready Pods of each Service that selects its Pod template."""
import pytest
import yaml
from manifests import l2, pool
from test_plan_endpoints import BASE, api, db, on_cluster, on_files, plan, pod, published, written  # noqa: F401

WEB, OTHER = {"app": "web"}, {"app": "other"}
LOST = "Service shop/web loses the workload"
KINDS = {"Deployment": "apps/v1", "StatefulSet": "apps/v1", "DaemonSet": "apps/v1", "ReplicaSet": "apps/v1", "ReplicationController": "v1",
         "Rollout": "argoproj.io/v1alpha1", "Job": "batch/v1", "CronJob": "batch/v1", "Pod": "v1"}


def made(version, kind, name, spec, namespace):
    metadata = {"name": name, **({"namespace": namespace} if namespace else {})}
    return {"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec}


def workload(labels=WEB, kind="Deployment", name="web", namespace="shop", image="web:1", port="http", selector=None, **more):
    template = {"metadata": {"labels": labels},
                "spec": {"containers": [{"name": "a", "image": image, "ports": [{"name": port, "containerPort": 80}]}]}}
    if kind == "Pod":
        o = made("v1", kind, name, template["spec"], namespace)
        return o | {"metadata": o["metadata"] | {"labels": labels}}
    spec = {"selector": {"matchLabels": selector or labels}, "template": template, **more}
    return made(KINDS[kind], kind, name, {"jobTemplate": {"spec": spec}} if kind == "CronJob" else spec, namespace)


def web(selector=WEB, namespace="shop", target=80, **spec):
    ports = [{"port": 80, "targetPort": target}]
    return made("v1", "Service", "web", {"type": "LoadBalancer", "selector": selector, "ports": ports, **spec}, namespace)


def built(*resources, **fields):
    return {"app/kustomization.yaml": {"resources": list(resources or ("web.yaml", "pods.yaml")), **fields}}


def patched(patch):
    return built(patches=[{"target": {"kind": "Deployment"}, "patch": yaml.safe_dump(patch)}])


def container(**fields):
    return patched({"kind": "Deployment", "metadata": {"name": "web"}, "spec": {"template": {"spec": {"containers": [fields]}}}})


def pods(o):
    return {"app/pods.yaml": o}


def overlay(name, *bases):
    return {f"{name}/kustomization.yaml": {"resources": [f"../{base}" for base in bases]}}


def flux(path):
    return {f"flux/{path}.yaml": made("kustomize.toolkit.fluxcd.io/v1", "Kustomization", path, {"path": path, "prune": True}, "flux")}


FILES = {"lb/pool.yaml": pool("home", "192.0.2.240/29"), "lb/l2.yaml": l2(), "app/web.yaml": web(), "app/pods.yaml": workload()}
UNPLACED = {"app/web.yaml": web(namespace=None), "app/pods.yaml": workload(namespace=None)}
APART = pods(None) | built("web.yaml") | {"pods/o.yaml": workload(), "pods/kustomization.yaml": {"resources": ["o.yaml"]}}
GREEN = {"app/green.yaml": workload(OTHER, name="green")}
POD_NAME, POD_INDEX = {"statefulset.kubernetes.io/pod-name": "web-0"}, {"apps.kubernetes.io/pod-index": "0"}
STATEFUL = pods(workload(kind="StatefulSet"))
NAMED = {"app/web.yaml": web(target="http")}


@pytest.fixture
def compare(steellb, tmp_path):
    """`base` changes FILES, and `change` changes the result. None removes a file."""
    def run(base, change):
        for side, files in ("old", FILES | base), ("new", FILES | base | change):
            for name, content in files.items():
                (tmp_path / side / name).parent.mkdir(parents=True, exist_ok=True)
                if content is not None:
                    (tmp_path / side / name).write_text(content if isinstance(content, str) else yaml.safe_dump(content))
        return steellb("plan", "-R", "--against", tmp_path / "old", "-f", tmp_path / "new")
    return run


# --- two versions of the files ---

@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("edit", [None, {"labels": OTHER}, {"namespace": "store"}], ids=str)
def test_a_service_loses_its_workload(compare, kind, edit):
    result = compare(pods(workload(kind=kind)), pods(edit and workload(kind=kind, **edit)))
    assert result.status == 4 and LOST in result.out, result.out


@pytest.mark.parametrize("selector", [POD_NAME, WEB | POD_NAME, WEB | POD_INDEX], ids=str)
@pytest.mark.parametrize("edit", [None, {}, {"kind": "StatefulSet", "name": "we"}, {"kind": "StatefulSet", "image": "web:2"}], ids=str)
def test_a_service_for_one_replica(compare, selector, edit):
    result = compare(STATEFUL | {"app/web.yaml": web(selector)}, pods(None if edit is None else workload(**edit)))
    is_lost = not edit or ("name" in edit and selector != WEB | POD_INDEX)
    assert (result.status, LOST in result.out) == ((4, True) if is_lost else (0, False)), result.out


HARMFUL = {
    "a replica that it lacks": (STATEFUL, {"app/web.yaml": web({"apps.kubernetes.io/pod-index": "1"})}, "its selector changes"),
    "one of two labels": ({"app/web.yaml": web(WEB | {"v": "1"})} | pods(workload(WEB | {"v": "1"})),
                          pods(workload(WEB | {"v": "2"})), LOST),
    "a CronJob remains": ({"app/backup.yaml": workload(kind="CronJob")}, pods(None), LOST),
    "a SealedSecret remains": ({"app/a.yaml": workload() | {"apiVersion": "bitnami.com/v1alpha1", "kind": "SealedSecret"}},
                               pods(None), LOST),
    "it loses its namespace": ({}, pods(workload(namespace=None)), LOST),
    "a deployer sets its namespace": (pods(workload(namespace=None)), pods(None), LOST),
    "the Service has a variable": (UNPLACED | {"app/web.yaml": web(namespace=None, loadBalancerIP="${IP}")} | built(namespace="shop"),
                                   pods(workload(OTHER, namespace=None)), LOST),
    "no longer a resource": (UNPLACED | built(namespace="shop"), built("web.yaml", namespace="shop"), LOST),
    "common labels": (UNPLACED | built(namespace="shop", commonLabels={"a": "b"}), pods(workload(OTHER)), LOST),
    "common labels skip a Rollout": (built(commonLabels={"a": "b"}), pods(workload(kind="Rollout")), LOST),
    "template labels": (pods(workload({"a": "b"})) | built(labels=[{"pairs": WEB, "includeTemplates": True}]),
                        built(labels=[{"pairs": WEB}]), LOST),
    "a patch relabels it": (built(), patched([{"op": "replace", "path": "/spec/template/metadata/labels/app", "value": "b"}]), LOST),
    "a patch deletes it": (built(), patched({"$patch": "delete", "kind": "Deployment", "metadata": {"name": "web"}}), LOST),
    "in one of two clusters": (APART | overlay("prod", "app", "pods") | overlay("stage", "app", "pods"), overlay("prod", "app"), LOST),
    "its base is dropped": (APART | overlay("prod", "app", "pods"), overlay("prod", "app"), "no longer includes Deployment shop/web"),
    "its deployer is removed": (APART | flux("app") | flux("pods"), {"flux/pods.yaml": None}, "may no longer deploy Deployment shop/web"),
    "a selector without a workload": ({}, {"app/web.yaml": web(OTHER)}, LOST),
    "an immutable selector": ({}, {"app/web.yaml": web(OTHER)} | pods(workload(OTHER)), "its selector changes"),
    "the same by common labels": (built(), built(commonLabels={"a": "b"}), "its selector changes"),
    "a port name that it lacks": ({}, {"app/web.yaml": web(target="https")}, "has the port https/TCP"),
    "its port is renamed": (NAMED, pods(workload(port="www")), "no longer has the port http/TCP"),
    "the same below a patch": (NAMED | container(name="a", image="web:2"), pods(workload(port="www")), "no longer has the port http/TCP"),
    "it may be unready": ({"app/web.yaml": web(publishNotReadyAddresses=True)} | GREEN,
                          {"app/web.yaml": web(OTHER)}, "its selector changes"),
}


@pytest.mark.parametrize(("base", "change", "words"), HARMFUL.values(), ids=HARMFUL)
def test_a_service_may_lose_its_pods(compare, base, change, words):
    result = compare(base, change)
    assert result.status == 4 and words in result.out, result.out


HARMLESS = {
    "an image": ({}, pods(workload(image="web:2"))),
    "replicas": ({}, pods(workload(replicas=3))),
    "a further label": ({}, pods(workload(WEB | {"a": "b"}))),
    "another name and kind": ({}, pods(workload(kind="StatefulSet", name="b"))),
    "a built-in kind with common labels": (built(commonLabels={"a": "b"}), STATEFUL),
    "another directory": ({}, pods(None) | {"pods/o.yaml": workload()}),
    "one of two": ({"app/canary.yaml": workload(name="canary")}, pods(None)),
    "with its Service": ({}, pods(None) | {"app/web.yaml": None}),
    "an unrelated one": (GREEN, {"app/green.yaml": None}),
    "one that was no resource": (built("web.yaml"), pods(None)),
    "the first one": (pods(None), pods(workload())),
    "no load balancer": ({"app/web.yaml": web(type="ClusterIP")}, pods(None)),
    "another class": ({"app/web.yaml": web(loadBalancerClass="example.com/other")}, pods(None)),
    "a patch for replicas": (built(), patched([{"op": "add", "path": "/spec/replicas", "value": 2}])),
    "an unsupported patch": (built(), patched([{"op": "copy", "from": "/spec/a", "path": "/spec/b"}])),
    "a switch to another one": (GREEN, {"app/web.yaml": web(OTHER)}),
    "a port name that it has": ({}, {"app/web.yaml": web(target="http")}),
    "a port name that it never had": ({"app/web.yaml": web(target="https")}, pods(workload(port="www"))),
    "a port name that is not used": ({}, pods(workload(port="www"))),
    "a port is renamed in both": (NAMED, {"app/web.yaml": web(target="www")} | pods(workload(port="www"))),
    "another one keeps the port": (NAMED | {"app/canary.yaml": workload(name="canary")}, pods(workload(port="www"))),
    "a patch for its container": (NAMED | built(), container(name="a", image="web:2")),
    "a patch for a further port": (NAMED | built(), container(name="a", ports=[{"name": "metrics", "containerPort": 9090}])),
    "its port moves to a patch": (NAMED | built(),
                                  pods(workload(port="www")) | container(name="a", ports=[{"name": "http", "containerPort": 80}])),
    "a patch for a sidecar": (NAMED | built(), container(name="b", image="proxy:1")),
}


@pytest.mark.parametrize(("base", "change"), HARMLESS.values(), ids=HARMLESS)
def test_a_service_keeps_its_pods(compare, base, change):
    result = compare(base, change)
    assert result.status == 0 and "(Deployment)" not in result.out, result.out


def test_an_immutable_selector_is_named(compare):
    result = compare({}, {"app/web.yaml": web(OTHER)} | pods(workload(OTHER)))
    assert result.status == 4 and "Deployment web has a new selector" in result.out and "do not show" not in result.out, result.out


@pytest.mark.parametrize("folder", ["app", "prod"])
@pytest.mark.parametrize("field", ["commonLabels", "nameReference"])
def test_configurations_can_label_a_rollout(compare, folder, field):
    labels = [{"kind": "Rollout", "path": "spec/template/metadata/labels", "create": True}]
    base = built(configurations=["c.yaml"]) | overlay("prod", "app") | {"app/c.yaml": {field: labels if field == "commonLabels" else []}}
    base[f"{folder}/kustomization.yaml"]["commonLabels"] = {"a": "b"}
    result = compare(base, pods(workload(kind="Rollout")))
    assert (LOST in result.out) == (field == "nameReference"), result.out


# --- known Pods ---

@pytest.mark.parametrize("kind", KINDS)
def test_a_new_application_would_work(plan, kind):  # noqa: F811
    result = plan([*BASE, db(), published(), pod()], written("web", "web"), workload(kind=kind, namespace="default"))
    assert result.status == 0 and "default/web  gets" in result.out and "warning" not in result.out, result.out
    assert "assumed: 1 Service has the ready Pods of its workload" in result.out


@pytest.mark.parametrize("other", [workload(OTHER, namespace="default"), workload()], ids=["labels", "namespace"])
def test_a_new_application_with_a_mistake(plan, other):  # noqa: F811
    assert "1 new Service would not work" in plan([*BASE, db(), published(), pod()], written("web", "web"), other).out


@pytest.mark.parametrize("label", [POD_NAME, POD_INDEX], ids=str)
def test_a_new_service_for_one_replica_would_work(plan, label):  # noqa: F811
    new = web(WEB | label, namespace="default")
    result = plan([*BASE, db(), published(), pod()], new, workload(kind="StatefulSet", namespace="default"))
    assert result.status == 0 and "default/web  gets" in result.out and "warning" not in result.out, result.out


def test_an_ip_in_use_does_not_wait_for_new_pods(plan):  # noqa: F811
    result = plan([*BASE, db(), published(), pod()], db("web"), workload(namespace="default"))
    assert result.status == 4 and "Apply the workload first" in result.out, result.out


@pytest.mark.parametrize(("labels", "others", "status"), [
    ({"app": "db"}, [], 0), ({"app": "db2"}, [], 4), ({"app": "db2"}, [pod("db-1")], 0)])
def test_a_workload_relabels_the_pods_of_a_cluster(on_cluster, labels, others, status):  # noqa: F811
    own, selector = pod(), {"set": "db"}
    own["metadata"]["labels"] |= selector
    result = on_cluster([*BASE, db(), published(), own, *others], workload(labels | selector, namespace=None, selector=selector))
    assert result.status == status and "nothing changes" not in result.out, result.out


@pytest.mark.parametrize("label", [POD_NAME, POD_INDEX, {"role": "primary"}], ids=str)
@pytest.mark.parametrize(("app", "status"), [("db", 0), ("db2", 4)])
def test_pods_have_labels_that_their_template_lacks(on_cluster, label, app, status):  # noqa: F811
    own, served, selector = pod(), db(), {"set": "db"}
    own["metadata"]["labels"] |= selector | label
    served["spec"]["selector"] |= label
    edit = workload({"app": app} | selector, "StatefulSet", namespace=None, selector=selector)
    result = on_cluster([*BASE, served, published(), own], edit, workload(OTHER, name="unrelated", namespace=None))
    assert result.status == status, result.out


def test_the_pods_of_a_workload_cannot_be_read(on_cluster, api):  # noqa: F811
    api.forbidden = "default/pods"
    relabeled = workload({"set": "db", "app": "db2"}, namespace=None, selector={"set": "db"})
    assert on_cluster([*BASE, db(), published()], relabeled).status == 4
    assert on_cluster([*BASE, db(), published()], workload(namespace=None)).status == 0

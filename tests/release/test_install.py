# SPDX-License-Identifier: Apache-2.0
"""`make install` in a fresh clone, on nodes with real kubelets. The tests follow each other."""
import json
import os
import re
import shutil

import pytest
from installing import image_of_all, shared_registry, write_wrappers

from lab import web
from lab.admission import enforcing
from lab.helm import NAMESPACE
from lab.kubelets import Lab, first_process
from lab.netns import until
from lab.programs import PATIENCE, ROOT
from lab.registry import Registry
from lab.releases import clone, git, make, run

pytestmark = pytest.mark.install


@pytest.fixture(scope="module")
def tree(tmp_path_factory):
    """With a commit of its own, so that the nodes do not have its image."""
    made = clone(ROOT, tmp_path_factory.mktemp("install") / "steellb")
    git(made, "commit", "--allow-empty", "-m", "next")
    yield made
    shutil.rmtree(made)


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    with Lab(server_args=enforcing("restricted", tmp_path_factory.mktemp("admission"))) as started:
        yield started


@pytest.fixture(scope="module")
def install(tree, lab):
    """make runs outside the lab, where it can get packages; kubectl and helm run inside."""
    wrappers = tree.with_name("bin")
    wrappers.mkdir()
    write_wrappers(lab, wrappers)

    def run_make(**variables):
        usual = {"PATH": f"{wrappers}:{os.environ['PATH']}", "KUBECONFIG": lab.plane.kubeconfig("admin")}
        return make(tree, "install", **usual | variables)
    return run_make


@pytest.fixture(scope="module")
def registry(lab, tmp_path_factory):
    with shared_registry(lab, tmp_path_factory.mktemp("storage")) as shared:
        yield shared


def version(tree):
    return run(tree, "tools/version").stdout.strip()


@pytest.mark.parametrize("variables, said", [
    ({}, "set either REGISTRY"), ({"REGISTRY": "127.0.0.1:1"}, "cannot be reached"),
    ({"REGISTRY": "127.0.0.1:1", "KUBECONFIG": os.devnull}, "set KUBECONFIG"),
    ({"REGISTRY": "127.0.0.1:1", "HELM_FLAGS": "--kube-context=other"}, "kubectl config use-context")])
def test_bad_input(install, tree, variables, said):
    done = install(**variables)
    assert done.returncode != 0 and said in done.stdout and not (tree / "build" / "image").exists(), done.stdout


def daemon_set(name, labels):
    return {"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": name, "namespace": "default", "labels": labels},
            "spec": {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": {
                "nodeSelector": {"no": "node"}, "containers": [{"name": "other", "image": "registry.example/other"}]}}}}


def test_other_load_balancers(install, lab, registry):
    lab.plane.admin.create(daemon_set("k3s", {"svccontroller.k3s.cattle.io/svcname": "traefik"}))
    lab.plane.admin.create(daemon_set("speaker", {"app": "metallb", "component": "speaker"}))
    done = install(REGISTRY=registry.host)
    lab.kubectl("delete", "daemonset", "k3s", "speaker")
    assert "--disable=servicelb" in done.stdout
    assert done.returncode != 0 and "default/speaker" in done.stdout and "upgrade-from-metallb.md" in done.stdout and not registry.blobs()


def test_registry_that_the_nodes_cannot_reach(install, tmp_path):
    """Pod Security refuses the speakers meanwhile, since no controller labels the namespace."""
    with Registry(tmp_path) as other:
        done = install(REGISTRY=other.host)
    assert done.returncode != 0 and "deployment/metallb-controller has made no progress" in done.stdout, done.stdout
    assert "Failed to pull image" in done.stdout


def test_with_a_registry(install, lab, registry, tree):
    done = install(REGISTRY=registry.host, POOL="192.0.2.240/32", HELM_FLAGS="--set speaker.logLevel=debug")
    image = image_of_all(lab, done)
    assert "default (192.0.2.240/32)\nConnection forwarding: it will be tested with the first Service" in done.stdout, done.stdout
    assert re.search(r"\nStatus: +no problems\n", done.stdout) and not re.search("Error|statically linked", done.stdout), done.stdout
    assert re.search(r"sudo install build/image/\w+/root/steellb /usr/local/bin/kubectl-steellb", done.stdout), done.stdout
    assert re.fullmatch(f"{registry.host}/steellb:{version(tree)}-[0-9a-f]{{7}}", image)
    pods = lab.kubectl("get", "pods", "-n", NAMESPACE, "-o", "name")
    assert image_of_all(lab, install(REGISTRY=registry.host)) == image and lab.kubectl("get", "pods", "-n", NAMESPACE, "-o", "name") == pods
    assert run(tree, "tools/release", "--check", "--registry", registry.host).returncode == 0
    lab.kubectl("label", "namespace", "default", "pod-security.kubernetes.io/enforce=baseline")
    assert web.start(lab) == "192.0.2.240"
    done = install(REGISTRY=registry.host, POOL="192.0.2.240-192.0.2.249")
    assert "default (192.0.2.240-192.0.2.249)\nConnection forwarding: active" in done.stdout, done.stdout


def test_upgrade_by_import_keeps_the_values(install, lab, tree):
    (tree / "README.md").write_text("changed\n")
    ctr = "; ".join(f"nsenter --target={first_process(node)} --mount {lab.runtime}/usr/bin/ctr -n k8s.io images import $1"
                    for node in lab.nodes.values())
    tree.with_name("import").write_text(ctr + "\n")
    assert image_of_all(lab, install(IMPORT=f"sh -e {tree.with_name('import')}")) == f"steellb:{version(tree)}"
    assert json.loads(lab.run("plane", "helm", "get", "values", "metallb", "-n", NAMESPACE, "-o", "json"))["speaker"]["logLevel"] == "debug"
    until(lambda: web.ask(lab, "192.0.2.240"), PATIENCE, "an answer")

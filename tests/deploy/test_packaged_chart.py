# SPDX-License-Identifier: Apache-2.0
"""The README and the metadata of the packaged chart, as Helm and Artifact Hub read them from a registry."""
import re

import pytest
import yaml

import bundles
from lab import helm
from lab.cluster import ControlPlane
from lab.programs import ROOT
from lab.registry import Registry
from lab.releases import SOURCE_URL


@pytest.fixture
def show(tmp_path, monkeypatch):
    """Runs `helm show` for version 1.2.3 of the chart in a registry on loopback."""
    monkeypatch.setenv("SOURCE_URL", SOURCE_URL)
    with Registry(tmp_path / "storage") as registry:
        charts = f"oci://{registry.host}/team/charts"
        helm.run("helm", "push", "--plain-http", bundles.chart(tmp_path, f"{registry.host}/team/steellb", "1.2.3"), charts)
        yield lambda part: helm.run("helm", "show", part, "--plain-http", charts + "/steellb")


def test_the_command_of_the_readme_installs_the_chart(show):
    """This cluster has no kubelets, so nothing waits for the Pods or their webhooks."""
    command, manifest = re.findall(r"```\w+\n(.*?)\n```", show("readme"), re.DOTALL)
    with ControlPlane() as plane:
        helm.run(*command.split(), "--plain-http", "--wait=false", "--set=crds.validationFailurePolicy=Ignore",
                 config=plane.kubeconfig("admin"))
        [speakers] = plane.admin.list("DaemonSet", helm.NAMESPACE)
        assert speakers["spec"]["template"]["spec"]["containers"][0]["image"].endswith("/team/steellb:1.2.3")
        helm.run("kubectl", "wait", "--for=condition=Established", "crd", "--all", config=plane.kubeconfig("admin"))
        helm.run("kubectl", "apply", "-f", "-", stdin=manifest, config=plane.kubeconfig("admin"))


def test_links_lead_to_the_files_of_the_tag(show):
    chart = yaml.safe_load(show("chart"))
    assert (chart["home"], chart["sources"]) == (SOURCE_URL, [SOURCE_URL])
    links = {link["url"] for name in ("links", "screenshots") for link in yaml.safe_load(chart["annotations"]["artifacthub.io/" + name])}
    for link in links.union(re.findall(r"\]\((.*?)\)", show("readme"))) - {SOURCE_URL + "/issues"}:
        found = re.fullmatch(re.escape(SOURCE_URL) + r"/(?:blob|raw)/v1\.2\.3/(.*)", link)
        assert found and (ROOT / found[1]).is_file(), link


def test_the_listed_resources_exist(show):
    defined = {(crd["metadata"]["name"], crd["spec"]["names"]["kind"], version["name"])
               for crd in helm.kustomize("crds") for version in crd["spec"]["versions"] if version["storage"]}
    listed = yaml.safe_load(yaml.safe_load(show("chart"))["annotations"]["artifacthub.io/crds"])
    assert listed and {(crd["name"], crd["kind"], crd["version"]) for crd in listed} <= defined


def test_without_a_registry_or_a_repository(tmp_path, monkeypatch):
    monkeypatch.delenv("SOURCE_URL", raising=False)
    chart = bundles.chart(tmp_path, "steellb", "1.2.3")
    readme = helm.run("helm", "show", "readme", chart)
    assert f"helm install metallb ./{chart.name} " in readme and "](" not in readme
    helm.run("helm", "lint", "--strict", "--kube-version=1.36.0", chart)

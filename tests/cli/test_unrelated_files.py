# SPDX-License-Identifier: Apache-2.0
"""An invalid file in a repository stops `check` and `plan` only if it concerns load balancing."""
import base64
import json
import os
import shutil

import pytest

from manifests import l2, peer, pool, service

CIPHERTEXT = "ENC[AES256_GCM,data:c2VjcmV0,iv:aXY=,tag:dGFn,type:str]"
SKIPPED = "it was skipped, because it does not seem to concern load balancing"
KINDS = {"Kustomization": "kustomize.toolkit.fluxcd.io/v1", "HelmRelease": "helm.toolkit.fluxcd.io/v2",
         "Namespace": "v1", "Service": "v1", "Secret": "v1", "Pod": "v1", "Endpoints": "v1", "EndpointSlice": "discovery.k8s.io/v1",
         "Gateway": "gateway.networking.k8s.io/v1", "Application": "argoproj.io/v1alpha1"}


def document(kind, name="a", rest="", version=None):
    return f"apiVersion: {version or KINDS.get(kind, 'v1')}\nkind: {kind}\nmetadata:\n  name: {name}\n{rest}"


@pytest.fixture
def repository(tmp_path):
    def make(files, **of_pool):
        good = {"lb/a.yaml": pool("home", "192.0.2.0/29", **of_pool), "lb/b.yaml": l2(), "lb/c.yaml": service("web", "shop")}
        for name, content in (good | files).items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(content if isinstance(content, str) else json.dumps(content))
        (tmp_path / ".git").mkdir(exist_ok=True)
        return tmp_path
    return make


def assert_skipped(steellb, root, *names):
    for command in ["plan"], ["plan", "--against", root], ["check"]:
        result = steellb(*command, "-f", root)
        assert result.status == 0, result.out + result.err
    assert all(any(name in line and SKIPPED in line for line in result.out.splitlines()) for name in names), result.out


@pytest.mark.parametrize("name", ["**NAME**", "`name`", "a: b", "[a", "!name! x", "'a"])
def test_any_syntax_error(steellb, repository, name):
    files = {f"new/{kind}.yaml": document(kind, name) for kind in KINDS}
    assert_skipped(steellb, repository(files), *files)


@pytest.mark.parametrize("name", ["AppName", "fill me in", "=name=", "[name]"])
def test_any_invalid_name(steellb, repository, name):
    files = {f"new/{kind}.yaml": document(kind, name) for kind in ("Namespace", "Service", "Pod", "Node", "Gateway")}
    assert_skipped(steellb, repository(files), *files)


@pytest.mark.parametrize("text", [
    "# Behind the LoadBalancer, see metallb.io/usage\n" + document("Service", "**NAME**"),
    document("Kustomization", "**NAME**", "spec: {dependsOn: [{name: metallb}, {name: steellb}]}"),
    document("DestinationRule", "**NAME**", "spec: {loadBalancer: {simple: RANDOM}}", "networking.istio.io/v1"),
    document("ConfigMap", "**NAME**", "data: {link: 'https://metallb.io/usage'}"),
    document("BGPPeer", "**NAME**", version="projectcalico.org/v3"),
    document("ConfigMap", rest="data: {a: b, a: c}"),
    document("Secret", rest="stringData: {a: \0}"),
    "kind: Secret\nmetadata: {name: a}\n",
    "apiVersion: v1\nkind: List\nitems: ITEMS\n",
    '{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "a"',
], ids=range(10))
def test_other_unrelated_files(steellb, repository, text):
    assert_skipped(steellb, repository({"other.yaml": text}), "other.yaml")


@pytest.mark.parametrize("text", [
    document("IPAddressPool", "**NAME**", version="metallb.io/v1beta1"),
    document("Community", "[a", version="metallb.io/v1beta1"),
    document("Service", rest="spec:\n  type LoadBalancer\n  ports: []\n"),
    document("Service", rest="  annotations: {metallb.universe.tf/address-pool: home\n"),
    document("HelmRelease", rest="spec: {values: {loadBalancerIP: 192.0.2.1}\n"),
    document("HelmRelease", rest="spec: {values: {config: {ipAddressPools: {}}}\n"),
    document("Gateway", rest="spec: {addresses: [\n"),
    document("Node", rest=" labels: {}\n"),
    document("EndpointSlice", rest="  labels: {kubernetes.io/service-name: web\n"),
    json.dumps(pool("other", "198.51.100.0/29")) + "\n---\n# {{ a }}\n" + document("Pod", "**NAME**"),
    document("ConfigMap", "config", "data:\n  config: |\n    address-pools: []\n a: b\n"),
], ids=range(11))
def test_a_related_file_is_an_error(steellb, repository, text):
    result = steellb("check", "-f", repository({"other.yaml": text}))
    assert result.status == 2 and "other.yaml:" in result.err


@pytest.mark.parametrize("label, status", [("true", 1), ("[", 2)])
def test_a_namespace_matters_if_a_pool_may_select_it(steellb, repository, label, status):
    def files(name):
        return {"namespace.yaml": document("Namespace", name, f"  labels:\n    public: {label}\n")}
    selecting = {"serviceAllocation": {"namespaceSelectors": [{"matchLabels": {"public": "true"}}]}}
    assert_skipped(steellb, repository(files("shop")), "namespace.yaml")
    assert_skipped(steellb, repository(files("shop-2"), **selecting), "namespace.yaml")
    assert steellb("check", "-f", repository(files("shop"), **selecting)).status == status


def test_a_service_that_an_overlay_makes_a_load_balancer(steellb, repository):
    overlay = {"resources": ["../base"], "patches": [{"patch": document("Service", rest="spec: {type: LoadBalancer}")}]}
    files = {"base/kustomization.yaml": {"resources": ["a.yaml"]}, "top/kustomization.yaml": overlay}
    assert steellb("check", "-f", repository(files | {"base/a.yaml": document("Service", rest="spec: {ports: [{port: x}]}")})).status == 1
    assert steellb("plan", "-f", repository(files | {"base/a.yaml": document("Service", rest="spec: {ports: [")})).status == 4


@pytest.mark.parametrize("head, status", [("apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\n", 2), ("", 4)])
def test_a_kustomization_matters_if_its_resources_do(steellb, repository, head, status):
    def files(resource):
        return {"new/kustomization.yaml": f"{head}namespace: **NAME**\nresources: [a.yaml, {resource}]\n",
                "new/a.yaml": document("HelmRelease"), "common/a.yaml": document("Secret"), "mid/kustomization.yaml": "resources: [../lb]"}
    assert_skipped(steellb, repository(files("../common")))
    assert steellb("plan", "-f", repository(files("../mid"))).status == status


@pytest.mark.parametrize("patch", [{"patch": "- op: [add"}, {"path": "patch.yaml"}], ids=["inline", "file"])
def test_a_patch_matters_if_its_target_does(steellb, repository, patch):
    def files(kind):
        return {"top/kustomization.yaml": {"resources": ["../lb"], "patches": [{"target": {"kind": kind}, **patch}]},
                "top/patch.yaml": "- op: [add"}
    assert_skipped(steellb, repository(files("Deployment")), "top/")
    assert steellb("check", "-f", repository(files("IPAddressPool"))).status == 2


VALUES = "kind: DaemonSet\nreplicas: 1\nservice:\n  type: LoadBalancer\n  loadBalancerIP: 192.0.2.5\n"
OURS = "speaker: {}\nconfig:\n  ipAddressPools:\n    dmz: {spec: {addresses: [198.51.100.0/29]}}\n"
PLACES = {
    "file": lambda text: text,
    "Application": lambda text: {"apiVersion": KINDS["Application"], "kind": "Application", "metadata": {"name": "a"},
                                 "spec": {"source": {"helm": {"values": text}}}},
    "HelmChart": lambda text: {"apiVersion": "helm.cattle.io/v1", "kind": "HelmChart", "metadata": {"name": "a"},
                               "spec": {"valuesContent": text}},
    "valuesFrom": lambda text: document("HelmRelease", rest="spec: {valuesFrom: [{kind: ConfigMap, name: b, valuesKey: prod}]}\n---\n")
    + document("ConfigMap", "b", f"data: {{prod: {json.dumps(text)}}}"),
    "base64": lambda text: document("HelmRelease", rest="spec: {valuesFrom: [{kind: Secret, name: b}]}\n---\n")
    + document("Secret", "b", f"data: {{values.yaml: {base64.b64encode(text.encode()).decode()}, binary: /w==}}"),
}


@pytest.fixture
def edit(steellb, repository, tmp_path_factory):
    """Returns the results of `plan --against` and `check` for a change of one file."""
    def run(old, new):
        before = shutil.copytree(repository({"app/prod.yaml": old}), tmp_path_factory.mktemp("before") / "root")
        after = repository({"app/prod.yaml": new})
        return steellb("plan", "--against", before, "-f", after), steellb("check", "-f", after)
    return run


@pytest.mark.parametrize("place", PLACES)
def test_the_last_of_repeated_keys_in_values_counts(edit, place):
    def status(old, new):
        return edit(PLACES[place](old), PLACES[place](new))[0].status
    assert status(VALUES, VALUES + "replicas: 2\n") == 0
    assert status(VALUES, VALUES.replace("2.5", "2.6") + "replicas: 2\n") == 3
    assert status(VALUES, VALUES + "  loadBalancerIP: 192.0.2.6\n") == 3
    assert status(OURS, OURS.replace("198.51.100", "192.0.2") + "speaker: {}\n") == 1


@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize("values", [VALUES, OURS, VALUES + "url: '{{ .Values.host }}'\n"], ids=["request", "pool", "quoted"])
def test_invalid_values_are_an_error(edit, place, values):
    for result in edit(PLACES[place](values), PLACES[place](values + "image: [a\n")):
        assert result.status == 2 and "prod.yaml:" in result.err and "template" not in result.err


@pytest.mark.parametrize("place", PLACES)
def test_a_later_document_of_the_values_is_read_too(edit, place):
    """Helm merges them."""
    first = "replicas: 1\n---\n"
    for result in edit(PLACES[place](first + VALUES), PLACES[place](first + VALUES + "image: [a\n")):
        assert result.status == 2
    assert edit(PLACES[place](first + VALUES), PLACES[place](first + VALUES.replace("2.5", "2.6")))[0].status == 3


@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize("values", ["replicas: 1\n", "Type: AWS::ElasticLoadBalancingV2::LoadBalancer\n"], ids=["plain", "word"])
def test_invalid_values_without_a_load_balancer_stop_nothing(edit, place, values):
    assert [result.status for result in edit(PLACES[place](values), PLACES[place](values + "image: [a\n"))] == [0, 0]


@pytest.mark.parametrize("value, status", [
    (' ""', 0), (" ''  # a", 0), (" []", 0), (" ~", 0), ("", 0), ("\n  port: 1", 0),
    (' "192.0.2.5"', 2), (' ""192.0.2.5"', 2), ("\n    192.0.2.5", 2), ("\n  - 192.0.2.5", 2), (" ~\n  loadBalancerIP: 192.0.2.5", 2)])
def test_an_empty_value_requests_nothing(steellb, repository, value, status):
    values = f"service:\n  type: ClusterIP\n  loadBalancerIP:{value}\nimage: [a\n"
    assert steellb("check", "-f", repository({"app/values.yaml": values})).status == status


@pytest.mark.parametrize("config, status", [
    ("|\n    address-pools: [{name: a}]", 0), ("|\n    address-pools: [{name: a}", 2), ("\n    address-pools: [{name: a}]", 2),
    ("|\n    peers:\n    - peer-address: 192.0.2.1\n     a: [", 2), ("|\n    other: [", 0), ("\n    other: []", 0)], ids=range(6))
def test_an_unreadable_legacy_configuration(edit, config, status):
    for result in edit("", document("ConfigMap", "config", f"data:\n  config: {config}\n")):
        assert result.status == status and ("data.config" in result.err) == (status == 2)


@pytest.mark.parametrize("place", ["file", "Application"])
@pytest.mark.parametrize("line", ["{{- toYaml .Values.more }}\n", "hosts: [${HOST}]\n"], ids=["action", "variable"])
def test_values_that_are_a_template_must_not_change_unnoticed(edit, place, line):
    old, new = PLACES[place](VALUES + line), PLACES[place](VALUES.replace("2.5", "2.99") + line)
    assert [result.status for result in edit(old, old)] == [0, 0]
    assert [result.status for result in edit(old, new)] == [4, 0]


@pytest.mark.parametrize("line, status", [
    ('host: "{{ .Release.Name }}"\n     port: 1', 2), ("text: |\n      {{ range .Alerts }}\n   port: 1", 2),
    ('host: "{{ include "name" . }}"', 0), ("{{- if .Values.a }}\n     port: 1", 0), ('host: "{{ a }}"\n{% endif %}', 0)], ids=range(5))
def test_braces_in_a_string_do_not_hide_a_mistake(steellb, repository, line, status):
    release = document("HelmRelease", rest=f"spec:\n  values:\n    loadBalancerIP: 192.0.2.5\n    {line}\n")
    assert steellb("check", "-f", repository({"release.yaml": release})).status == status


@pytest.mark.parametrize("name, namespace, status", [
    ("tor-key", "", 2), ("tor-key", "  namespace: metallb-system\n", 2), ("tor-key", "  namespace: shop\n", 0), ("tor-key-2", "", 0)])
def test_a_secret_matters_if_a_peer_names_it(steellb, repository, name, namespace, status):
    files = {"lb/peer.yaml": peer("tor", "198.18.0.1", passwordSecret={"name": "tor-key"}),
             "lb/secret.yaml": document("Secret", name, namespace + "stringData: {password: a\n")}
    assert steellb("check", "-f", repository(files)).status == status


def test_a_link_without_a_file(steellb, repository):
    root = repository({})
    (root / "inventory.yaml").symlink_to("absent.yaml")
    (root / "loop.yaml").symlink_to("loop.yaml")
    assert_skipped(steellb, root, "inventory.yaml", "loop.yaml")
    (root / "pools.yaml").symlink_to("absent.yaml")
    assert steellb("check", "-f", root).status == 2


def test_a_directory_without_permission(steellb, repository):
    root = repository({})
    (root / "database").mkdir(mode=0)
    if os.access(root / "database", os.R_OK):
        pytest.skip("not applicable: this user can read everything")
    assert_skipped(steellb, root, "database")


def test_ciphertext_is_not_printed(steellb, repository):
    release = {"apiVersion": KINDS["HelmRelease"], "kind": "HelmRelease", "metadata": {"name": "a"},
               "spec": {"values": {"loadBalancerIP": CIPHERTEXT}}}
    hidden = {"metadata": {"name": CIPHERTEXT, "namespace": CIPHERTEXT}, "sops": {}}
    files = {"all.sops.yaml": {"apiVersion": CIPHERTEXT, "kind": CIPHERTEXT, **hidden},
             "pool.sops.yaml": pool("a", "192.0.2.8/29") | hidden,
             "release.sops.yaml": release | hidden, "values.sops.yaml": release,
             "namespace.sops.yaml": {"apiVersion": "v1", "kind": "Namespace", **hidden}}
    root = repository(files)
    named = ["check", "-f", *root.glob("*.yaml")]
    for arguments in ["check", "-f", root], ["plan", "-f", root], ["plan", "-o", "json", "-f", root], named:
        result = steellb(*arguments)
        assert "AES256" not in result.out + result.err
    assert result.status == 1
    assert steellb("plan", "-o", "json", "-f", root).json["unseen"] == [
        "HelmRelease a", "HelmRelease in release.sops.yaml", "IPAddressPool in pool.sops.yaml", "all.sops.yaml"]


TEMPLATES = [
    "%{ if local ~}\n  a: b\n%{ endif ~}", "hosts:\n  %{~ for h in hosts ~}\n  - ${h}\n  %{~ endfor ~}", "a: %{if b}1%{else}2%{endif}",
    'a: "%{ if b == "c" }d%{ endif }"', "a: |\n  b\n%{ if c }\n  d\n%{ endif }", "${yamlencode({\n  a = 1\n})}", "  ${extra}\na: b",
    'a: ${b ? "c" : "d"}', "  ${ if .ClusterValues.local }\n  a: b\n  ${ end }", "${- range .A }\na: b\n${- end }", "$EXTRA", "$(extra)",
    "<% if a %>\nb: c\n<% end %>", 'a: "<%= ENV["B"] %>"', "a: @IP@", "a: @b.c@", "a: %%IP%%", "{# a comment #}", "[% if a %]",
    "[[ if .a ]]\nb: c\n[[ end ]]"]


@pytest.mark.parametrize("place", ["file", "Application"])
@pytest.mark.parametrize("lines", TEMPLATES, ids=range(len(TEMPLATES)))
def test_other_template_languages(edit, place, lines):
    old, new = (PLACES[place](values + lines + "\n") for values in (VALUES, VALUES.replace("2.5", "2.99")))
    assert [result.status for result in edit(old, old)] == [0, 0]
    assert [result.status for result in edit(old, new)] == [4, 0]


@pytest.mark.parametrize("line", [
    "a: ${B}", "a: ${B:=c d}", "${A}: b", "a: b@example.com", "a: b %{Referer}i $host", "a: |\n  ${B}", "a: '<%'"])
def test_a_placeholder_does_not_hide_a_mistake_in_values(edit, line):
    assert [result.status for result in edit(VALUES, f"{VALUES}{line}\nimage: [a\n")] == [2, 2]

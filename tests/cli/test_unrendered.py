# SPDX-License-Identifier: Apache-2.0
"""check and plan with Services that come from charts: the addresses in values are read, and what is not seen is said."""
import json

import pytest

from manifests import bgp, l2, peer, pool

IPS = "metallb.io/loadBalancerIPs"
HOME, SMALLER, OTHER = (pool("home", addresses) for addresses in ("192.0.2.240-192.0.2.249", "192.0.2.244-192.0.2.249", "192.0.2.0/29"))


def of_kind(api_version, kind, spec):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": "ingress", "namespace": "network"}, "spec": spec}


def release(values=None, **spec):
    return of_kind("helm.toolkit.fluxcd.io/v2", "HelmRelease", {"values": values, **spec})


def application(**helm):
    return of_kind("argoproj.io/v1alpha1", "Application", {"sources": [{"chart": "ingress", "helm": helm}]})


def asking(address, **more):
    return {"controller": {"service": {"annotations": {IPS: address}, **more}}}


def config_map(data, namespace="network"):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "settings", "namespace": namespace}, "data": data}


def values_from(text, **more):
    return [release(valuesFrom=[{"kind": "ConfigMap", "name": "settings", **more}]),
            config_map({more.get("valuesKey", "values.yaml"): text}),
            config_map({"values.yaml": json.dumps(asking("192.0.2.243"))}, "elsewhere")]


def with_variables(value):
    return [of_kind("kustomize.toolkit.fluxcd.io/v1", "Kustomization",
                    {"postBuild": {"substituteFrom": [{"kind": "ConfigMap", "name": "settings"}]}}),
            config_map({"INGRESS_IP": f"192.0.2.24{value}"}), release(asking("${INGRESS_IP}"))]


SOURCES = {
    "HelmRelease": lambda ip: {"app.yaml": [release(asking(ip))]},
    "loadBalancerIP": lambda ip: {"app.yaml": [release({"services": [{"name": "main", "loadBalancerIP": ip}]})]},
    "old prefix": lambda ip: {"app.yaml": [release({"annotations": f"metallb.universe.tf/loadBalancerIPs: {ip}\n"})]},
    "valuesFrom": lambda ip: {"app.yaml": values_from(json.dumps(asking(ip)))},
    "valuesObject": lambda ip: {"app.yaml": [application(valuesObject=asking(ip))]},
    "values as text": lambda ip: {"app.yaml": [application(values=f"service:\n  loadBalancerIP: {ip}\n")]},
    "parameters": lambda ip: {"app.yaml": [application(parameters=[{"name": r"service.annotations.metallb\.io/loadBalancerIPs",
                                                                     "value": ip}])]},
    "k3s": lambda ip: {"app.yaml": [of_kind("helm.cattle.io/v1", "HelmChart", {"set": {"service.spec.loadBalancerIP": ip}})]},
    "file of values": lambda ip: {"ingress-values.yaml": [asking(ip)]},
    "file of any name": lambda ip: {"prod.yaml": [asking(ip)]},
    "targetPath": lambda ip: {"app.yaml": values_from(ip, valuesKey="ip", targetPath="service.spec.loadBalancerIP")},
    "second Service": lambda ip: {"app.yaml": [release({"type": "ClusterIP", "internal": {"type": "LoadBalancer", "loadBalancerIP": ip}})]},
    "EnvoyProxy": lambda ip: {"app.yaml": [of_kind("gateway.envoyproxy.io/v1alpha1", "EnvoyProxy", {"envoyService": asking(ip)})]},
    "operator": lambda ip: {"app.yaml": [of_kind("db.example/v1", "Cluster", {"serviceTemplate": {"loadBalancerIP": ip}})]},
    "helmCharts": lambda ip: {"kustomization.yaml": [{"helmCharts": [{"name": "ingress", "valuesInline": asking(ip)}]}]},
    "patch": lambda ip: {"app.yaml": [release(asking("192.0.2.249"))], "patch.yaml": [release(asking(ip))],
                         "kustomization.yaml": [{"resources": ["app.yaml", "config.yaml"], "patches": [{"path": "patch.yaml"}]}]},
}


@pytest.fixture
def compare(steellb, write, tmp_path):
    """compare(old, new): each is the objects of the configuration, and {file: documents}."""

    def run(old, new, *args):
        for folder, (config, files) in (("old", old), ("new", new)):
            (tmp_path / folder).mkdir(exist_ok=True)
            for name, documents in {"config.yaml": config, **files}.items():
                write(f"{folder}/{name}", *documents)
        return steellb("plan", "--against", tmp_path / "old", "-f", f"{tmp_path}/new/", *args)

    return run


def outcome(compare, old, new):
    result = compare(old, new, "-o", "json")
    return result.status, [(r["change"], r["from"], r["to"]) for r in result.json.get("requests", ())]


@pytest.mark.parametrize("source", SOURCES.values(), ids=SOURCES)
def test_requests_in_values(compare, source):
    files = source("192.0.2.240")
    old = [HOME, l2()], files
    assert compare(old, old).out.endswith("nothing changes\n")
    assert outcome(compare, old, ([SMALLER, l2()], files)) == (3, [("loses", "192.0.2.240", None)])
    assert outcome(compare, old, ([HOME], files)) == (3, [("unannounced", "192.0.2.240", None)])
    assert outcome(compare, old, ([HOME, l2()], source("192.0.2.241"))) == (3, [("moves", "192.0.2.240", "192.0.2.241")])
    assert outcome(compare, old, ([HOME, l2()], source("198.51.100.1"))) == (1, [])
    assert outcome(compare, ([SMALLER, l2()], files), old) == (0, [("gets", None, "192.0.2.240")])


@pytest.mark.parametrize("more", [{"enabled": False}, {"type": "ClusterIP"}])
def test_values_that_are_not_in_use_request_nothing(compare, more):
    files = {"app.yaml": [release(asking("192.0.2.240", **more))]}
    assert outcome(compare, ([HOME, l2()], files), ([OTHER, l2()], files)) == (4, [])


def test_values_of_our_class(compare):
    files = {"app.yaml": [release(asking("192.0.2.240", loadBalancerClass="metallb"))]}
    assert compare(([HOME, l2()], files), ([SMALLER, l2()], files), "--lb-class=metallb").status == 3


@pytest.mark.parametrize("values", [None, {"service": {"type": "NodePort"}}, {"service": {"enabled": False}}])
def test_a_chart_that_has_a_load_balancer_by_default(compare, values):
    files = {"app.yaml": [release(values, chart={"spec": {"chart": "traefik"}})]}
    assert compare(([HOME, l2()], files), ([OTHER, l2()], files)).status == 4


def test_a_load_balancer_without_a_request(compare):
    files = {"app.yaml": [release({"service": {"type": "LoadBalancer"}})]}
    old = [HOME, l2()], files
    assert outcome(compare, old, ([OTHER, l2()], files)) == (4, [])
    result = compare(old, ([SMALLER, l2()], files))
    assert result.status == 4
    assert "not seen: the effect on the Services of HelmRelease network/ingress, which was not rendered" in result.out
    assert "nothing changes" not in result.out


UNPINNED = {"app.yaml": [release({"service": {"type": "LoadBalancer"}})]}
EDGE, STATIC = pool("edge", "198.51.100.0/29"), pool("edge", "198.51.100.0/29", autoAssign=False)
ROUTER = peer("router", "192.0.2.254")


@pytest.mark.parametrize(("old", "new"), [
    ([HOME, l2()], [HOME]),
    ([HOME, bgp(), ROUTER], [HOME, ROUTER]),
    ([HOME, bgp(), ROUTER], [HOME, bgp()]),
    ([HOME, l2(ipAddressPools=["home"])], [pool("new", "192.0.2.240-192.0.2.249"), l2(ipAddressPools=["home"])]),
    ([HOME, STATIC, l2()], [HOME, STATIC, l2(ipAddressPools=["edge"])]),
    ([STATIC, l2()], [STATIC]),
    ([HOME, STATIC, l2()], [OTHER, STATIC, l2()]),
    ([HOME, EDGE, l2()], [HOME, EDGE, l2(ipAddressPools=["edge"])]),
    ([HOME, pool("six", "2001:db8::/120"), l2()], [OTHER, pool("six", "2001:db8::/120"), l2()]),
    ([HOME, STATIC, l2()], [HOME, l2()]),
    ([HOME, STATIC, l2()], [HOME, STATIC, l2(ipAddressPools=["home"])]),
    ([HOME, l2(), ROUTER], [HOME, bgp(), ROUTER]),
    ([HOME, bgp()], [HOME, bgp("renamed")]),
    ([HOME], [SMALLER]),
])
def test_the_pools_of_a_chart_without_a_request(compare, old, new):
    assert outcome(compare, (old, UNPINNED), (new, UNPINNED)) == (4, [])


@pytest.mark.parametrize(("values", "remaining", "status"), [
    ({"annotations": {"metallb.io/address-pool": "edge"}}, "home", 4), ({"annotations": {"metallb.io/address-pool": "edge"}}, "edge", 4),
    (asking("${IP}"), "home", 4), (asking("192.0.2.240"), "home", 4), (asking("192.0.2.240"), "edge", 3)])
def test_one_of_two_pools_is_no_longer_announced(compare, values, remaining, status):
    files = {"app.yaml": [release(values)]}
    assert compare(([HOME, STATIC, l2()], files), ([HOME, STATIC, l2(ipAddressPools=[remaining])], files)).status == status


@pytest.mark.parametrize(("green", "status"), [(asking("192.0.2.242"), 4), (asking("203.0.113.4"), 4), (asking("${IP}"), 4), ({}, 4),
                                               (asking("192.0.2.241", port=80), 0)])
def test_a_release_takes_its_request_from_another_config_map(compare, green, status):
    def files(name):
        maps = [config_map({"values.yaml": json.dumps(values)}) | {"metadata": {"name": color}}
                for color, values in (("blue", asking("192.0.2.241")), ("green", green))]
        return [HOME, l2()], {"app.yaml": [release(valuesFrom=[{"kind": "ConfigMap", "name": name}]), *maps]}
    result = compare(files("blue"), files("green"))
    assert result.status == status and ("HelmRelease network/ingress has other requests" in result.out) == (status == 4)


def test_a_requested_pool_is_renamed(compare):
    def files(name):
        return {"app.yaml": [release({"annotations": {"metallb.io/address-pool": name}})]}
    old, renamed = ([HOME, l2()], files("home")), [pool("new", "192.0.2.240-192.0.2.249"), l2()]
    assert outcome(compare, old, (renamed, files("home"))) == (4, [])
    assert outcome(compare, old, ([OTHER, *renamed], files("home"))) == (4, [])
    assert outcome(compare, old, (renamed, files("new"))) == (4, [])


@pytest.mark.parametrize("files", [UNPINNED, {"app.yaml": [release(asking("192.0.2.240"))]}], ids=["any IP", "requested IP"])
@pytest.mark.parametrize("advertisement", [l2, bgp])
def test_an_advertisement_starts_to_select_services(compare, files, advertisement):
    plain, selective = advertisement(), advertisement("some", serviceSelectors=[{"matchLabels": {"a": "b"}}])
    assert compare(([HOME, plain], files), ([HOME, selective], files)).status == 4
    assert compare(([HOME, plain], files), ([HOME, plain, selective], files)).status == 4
    assert compare(([HOME, selective], files), ([HOME, selective], files)).status == 0


def test_a_requested_ip_loses_the_last_router(compare):
    files = {"app.yaml": [release(asking("192.0.2.240"))]}
    assert outcome(compare, ([HOME, bgp(), ROUTER], files), ([HOME, bgp()], files)) == (3, [("unannounced", "192.0.2.240", None)])


def test_a_requested_pool_goes(compare):
    files = {"app.yaml": [release({"annotations": {"metallb.io/address-pool": "edge"}})]}
    old, new = ([HOME, pool("edge", "198.51.100.0/29"), l2()], files), ([HOME, l2()], files)
    assert outcome(compare, old, new) == (4, [])
    assert 'names "edge", and there is no such IPAddressPool' in compare(old, new).out


def service_with(address):
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}, "spec": {"type": "LoadBalancer", "loadBalancerIP": address}}


@pytest.mark.parametrize(("name", "files"), [
    ("HelmRelease network/ingress", lambda v: {"app.yaml": [release(chart={"spec": {"version": v}})]}),
    ("HelmRelease network/ingress", lambda v: {"app.yaml": values_from(f"replicas: {v}")}),
    ("values.yaml", lambda v: {"values.yaml": [{"replicas": v}]}),
    ("prod.yaml", lambda v: {"app.yaml": [application(valueFiles=["$values/prod.yaml"])], "prod.yaml": [{"replicas": v}]}),
    ("Kustomization network/ingress", lambda v: {"app.yaml": with_variables(v)}),
    ("Gateway network/ingress", lambda v: {"app.yaml": [of_kind("gateway.networking.k8s.io/v1", "Gateway",
                                                                {"addresses": [{"value": f"192.0.2.24{v}"}]})]}),
    ("Service web", lambda v: {"web.yaml": [service_with(f"${{IP_{v}}}")]}),
    ("https://git.example/app?ref=2", lambda v: {"kustomization.yaml": [{"resources": [f"https://git.example/app?ref={v}"]}]}),
])
def test_a_change_that_is_not_seen_is_named(compare, name, files):
    old, new = ([HOME, l2()], files("1")), ([HOME, l2()], files("2"))
    assert compare(old, old).out.endswith("nothing changes\n")
    result = compare(old, new)
    assert result.status == (3 if name.startswith("Gateway") else 4 if name.startswith(("https:", "Kustomization", "Service")) else 0)
    assert f"not seen: the effect of the change in {name}" in result.out
    assert "nothing changes" not in result.out
    assert name in compare(old, new, "-o", "json").json["unseen"]


@pytest.mark.parametrize(("address", "words"), [
    ("198.51.100.1", "requests 198.51.100.1, which is in no IPAddressPool"),
    ("192.0.2.241, 2001:db8::1", "requests 2001:db8::1, which is in no IPAddressPool"),
    ("192.0.2.", "which is no list of addresses"),
    ("${INGRESS_IP}", "which was not checked"),
])
def test_check_warns_about_a_request(steellb, write, address, words):
    result = steellb("check", "-o", "json", "-f", write("all.yaml", HOME, l2(), release(asking(address))))
    assert (result.status, result.json["unseen"]) == (0, ["HelmRelease network/ingress"])
    (warning,) = result.json["warnings"]
    assert warning["message"].startswith(f"HelmRelease network/ingress: spec.values.controller.service.annotations.{IPS} ")
    assert words in warning["message"]


def test_plan_lists_the_requests(steellb, write):
    result = steellb("plan", "-f", write("all.yaml", HOME, l2(), release(asking("192.0.2.240"))))
    assert "\nHelmRelease network/ingress  requests 192.0.2.240\nnot seen: the Services of HelmRelease" in result.out
    assert "warning" not in result.out


def test_a_file_of_another_program_changes_no_address(compare):
    old, new = (([HOME, l2()], {"app.yaml": [release()], "mkdocs.yml": [{"site_name": name}]}) for name in "ab")
    out = compare(old, new).out
    assert "No address or route of a Service in these files changes.\n" in out and "not seen" not in out


def test_a_pool_with_a_variable_is_not_missing(steellb, write, tmp_path):
    write("pool.yaml", pool("edge", "${RANGE}"))
    write("rest.yaml", HOME, l2(ipAddressPools=["home", "edge"]), release(asking("198.51.100.1")))
    out = steellb("check", "-f", tmp_path).out
    assert "has a ${VARIABLE} without its value" in out and "no such IPAddressPool" not in out and "in no IPAddressPool" not in out


def test_pools_of_two_clusters(steellb, write, tmp_path):
    for name in ("staging", "production"):
        (tmp_path / name).mkdir()
        write(f"{name}/pool.yaml", pool(name, "192.0.2.240/29"))
    assert "if these are for different clusters, name the folder of one" in steellb("check", "-f", tmp_path).out


def test_two_releases_request_one_address(steellb, write):
    def warnings(**more):
        first, second = (release({"annotations": {IPS: "192.0.2.240", **more}}) for _ in range(2))
        second["metadata"]["name"] = "other"
        return steellb("check", "-f", write("all.yaml", HOME, l2(), first, second)).out
    assert "requests 192.0.2.240, and so does HelmRelease network/ingress" in warnings()
    assert "so does" not in warnings(**{"metallb.io/allow-shared-ip": "key"})


def against(steellb, tmp_path, files, edits):
    """Both are {path: text}."""
    for folder, texts in (("old", files), ("new", files | edits)):
        for name, text in texts.items():
            (tmp_path / folder / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / folder / name).write_text(text)
    return steellb("plan", "-R", "--against", tmp_path / "old", "-f", tmp_path / "new").out


BASE = {"base/pool.yaml": json.dumps(HOME), "base/lan.yaml": json.dumps(l2()),
        "base/kustomization.yaml": "resources: [pool.yaml, lan.yaml]"}


def overlay(addresses):
    return json.dumps({"resources": ["../base"], "patches": [{"patch": json.dumps(pool("home", addresses))}]})


def test_a_file_that_kustomize_leaves_out(steellb, tmp_path):
    out = against(steellb, tmp_path, BASE, {"base/kustomization.yaml": "resources: [lan.yaml]"})
    assert "removed  IPAddressPool home" in out and "pool.yaml was skipped: no kustomization.yaml has it" in out


def test_a_folder_that_kustomize_leaves_out(steellb, tmp_path):
    out = against(steellb, tmp_path, BASE | {"kustomization.yaml": "resources: [base]"}, {"kustomization.yaml": "resources: []"})
    assert "not seen: the effect of the change in base (left out by its kustomization.yaml)" in out and "nothing changes" not in out


def test_replacements(steellb, tmp_path):
    files = BASE | {"range.env": "RANGE=192.0.2.0/29", "kustomization.yaml": json.dumps({
        "resources": ["base"], "configMapGenerator": [{"name": "lb", "envs": ["range.env"]}],
        "replacements": [{"source": {"name": "lb"}}]})}
    assert against(steellb, tmp_path, files, {}).endswith("nothing changes\n")
    assert "not seen: the effect of the change in kustomization.yaml" in against(steellb, tmp_path, files, {"range.env": "RANGE=::/64"})


def test_a_change_in_the_second_overlay(steellb, tmp_path):
    files = BASE | {"a/kustomization.yaml": overlay("192.0.2.0/28"), "b/kustomization.yaml": overlay("198.51.100.0/28")}
    edits = {"b/kustomization.yaml": overlay("198.51.100.0/29")}
    assert "[198.51.100.0/28] -> [198.51.100.0/29]" in against(steellb, tmp_path, files, edits)
    assert "concerns 2 overlays" in against(steellb, tmp_path, files, edits | {"a/kustomization.yaml": overlay("192.0.2.0/29")})


@pytest.mark.parametrize("more", [{"patches": [{"patch": json.dumps({**l2(), "$patch": "delete"})}]}, {"components": ["../c"]}])
def test_what_only_one_overlay_does(steellb, tmp_path, more):
    files = BASE | {f"{name}/kustomization.yaml": "resources: [../base]" for name in "ab"} | {"c/kustomization.yaml": "kind: Component"}
    out = against(steellb, tmp_path, files, {"a/kustomization.yaml": json.dumps({"resources": ["../base"], **more})})
    assert "not seen: the effect of the change in a/kustomization.yaml" in out and "nothing changes" not in out

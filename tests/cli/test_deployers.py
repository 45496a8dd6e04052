# SPDX-License-Identifier: Apache-2.0
"""`plan --against` does not approve a change that takes an object out of the cluster, although the files still have it."""
import json

import pytest
import yaml

from manifests import SYSTEM, bgp, endpoints, l2, peer, pool, ready

HOME, LAN = pool("home", "192.0.2.240-192.0.2.249"), l2()
VALUES = {"service": {"type": "LoadBalancer"}}


def made(version, kind, name, spec, **metadata):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, **metadata}, "spec": spec}


def web(name="web", version="v1", **spec):
    return made(version, "Service", name, {"type": "LoadBalancer", "selector": {"app": "web"}, "ports": [{"port": 80}], **spec})


def flux(name="infra", path="./infra", **spec):
    return made("kustomize.toolkit.fluxcd.io/v1", "Kustomization", name, {"path": path, "prune": True, **spec})


def argo(name="infra", path="infra", server="https://here.example", **directory):
    return made("argoproj.io/v1alpha1", "Application", name,
                {"destination": {"server": server}, "source": {"path": path, "directory": directory}})


def sourced(**reference):
    deployer = flux(sourceRef={"name": "home", **reference})
    deployer["metadata"]["namespace"] = "flux"
    return {"clusters/infra.yaml": deployer}


def plugged(**plugin):
    app = argo()
    app["spec"]["source"]["plugin"] = plugin
    return ARGO | {"clusters/infra.yaml": app}


def generated(*generators, **directory):
    template = {"metadata": {"name": "{{ app }}"}, "spec": argo(path="{{ app }}", **directory)["spec"]}
    spec = {"generators": list(generators), "template": template}
    return {"clusters/apps.yaml": None, "clusters/infra.yaml": made("argoproj.io/v1alpha1", "ApplicationSet", "all", spec)}


def listed(*apps, wave="1", **directory):
    return generated({"list": {"elements": [{"app": app, "wave": wave} for app in apps]}}, **directory)


def directories(*entries):
    return generated({"git": {"directories": list(entries)}})


def release(values, **spec):
    return made("helm.toolkit.fluxcd.io/v2", "HelmRelease", "proxy", {"chart": {"spec": {"chart": "proxy"}}, "values": values, **spec})


def overlays(*names):
    return {"base/a.yaml": release({"a": 1}), "base/kustomization.yaml": {"resources": ["a.yaml"]},
            **{f"{name}/kustomization.yaml": {"resources": ["../base"]} for name in names}}


def annotated(o, key, value):
    return o | {"metadata": o["metadata"] | {"annotations": {key: value}}}


FILES = {"clusters/infra.yaml": flux(), "clusters/apps.yaml": flux("apps", "./apps"),
         "infra/pool.yaml": HOME, "infra/l2.yaml": LAN, "apps/web.yaml": web()}
ARGO = {"clusters/infra.yaml": argo(), "clusters/apps.yaml": argo("apps", "apps")}


@pytest.fixture
def compare(steellb, tmp_path):
    """`base` changes FILES, and `change` changes the result. None removes a file."""
    def run(base, change, above=".", named=(".",)):
        for side, files in ("old", FILES | base), ("new", FILES | base | change):
            for name, content in files.items():
                path = tmp_path / above / side / name
                path.parent.mkdir(parents=True, exist_ok=True)
                if content is not None:
                    path.write_text(content if isinstance(content, str) else yaml.safe_dump(content))
        old, new = ([tmp_path / above / side / name for name in named] for side in ("old", "new"))
        return steellb("plan", "-R", "--against", *old, "-f", *new)
    return run


@pytest.mark.parametrize("above", ["neutral", "apps", "infra/apps/repo", "metallb"])
@pytest.mark.parametrize("base", [{}, ARGO, {".git/HEAD": ""}], ids=["Flux", "Argo CD", "checkout"])
def test_the_directories_above_have_no_effect(compare, base, above):
    assert compare(base, {"clusters/apps.yaml": (FILES | base)["clusters/apps.yaml"] | {"status": {"a": 1}}}, f"a/{above}").status == 0
    result = compare(base, {"clusters/infra.yaml": None}, f"b/{above}")
    assert result.status == 4 and "infra may no longer deploy" in result.out


def test_several_directories_of_a_repository(compare):
    assert compare({}, {"clusters/infra.yaml": None}, named=("clusters", "infra", "apps")).status == 4


def test_a_directory_inside_a_repository(compare):
    base = dict.fromkeys(FILES) | {"k8s/sync/infra.yaml": flux(path="./k8s/infra"), "k8s/infra/pool.yaml": HOME}
    assert compare(base, {"k8s/sync/infra.yaml": None}, named=("k8s",)).status == 4


def moved(to):
    return {"infra/l2.yaml": None, to: LAN}


LOST = {
    "moved out": ({}, moved("archive/l2.yaml")),
    "moved to another deployer": ({}, moved("apps/l2.yaml")),
    "moved below": (ARGO, moved("infra/more/l2.yaml")),
    "moved to an excluded name": ({"clusters/infra.yaml": argo(exclude="old-*")}, moved("infra/old-l2.yaml")),
    "no recursion": ({"clusters/infra.yaml": argo(recurse=True)} | moved("infra/more/l2.yaml"), {"clusters/infra.yaml": argo()}),
    "renamed": ({}, {"clusters/infra.yaml": flux("net")}),
    "ignored": ({}, {".sourceignore": "infra/\n"}),
    "kubeConfig": ({}, {"clusters/infra.yaml": flux(kubeConfig={"secretRef": {"name": "other"}})}),
    "destination": (ARGO, {"clusters/infra.yaml": argo(server="https://there.example")}),
    "another kind of source": (sourced(kind="GitRepository"), sourced(kind="OCIRepository")),
    "a source in another namespace": (sourced(), sourced(namespace="other")),
    "JSON for Flux": ({}, {"infra/l2.yaml": None, "infra/l2.json": json.dumps(LAN)}),
    "a directory instead of Kustomize": (ARGO | {"infra/kustomization.yaml": {"resources": ["pool.yaml", "l2.yaml"]}},
                                         {"clusters/infra.yaml": argo(recurse=True)}),
    "a hydrator": ({"clusters/infra.yaml": argo() | {"spec": {"sourceHydrator": {"drySource": {"path": "infra"}}}}},
                   {"clusters/infra.yaml": None}),
    "a first plugin": (ARGO, plugged(name="a")),
    "another plugin": (plugged(name="a"), plugged(name="b")),
    "beside a generated path": (ARGO | {"clusters/all.yaml": argo("all", "{{ path }}")}, {"clusters/infra.yaml": None}),
    "the deployer's deployer": ({"root.yaml": flux("root", "./clusters")}, {"root.yaml": None}),
    "a new Chart.yaml": (ARGO, {"infra/Chart.yaml": {"apiVersion": "v2", "name": "infra", "version": "1.0.0"}}),
    "an element of a list": (listed("infra", "apps"), listed("apps")),
    "moved out of a generated path": (listed("infra", "apps"), moved("archive/l2.yaml")),
    "a Chart.yaml in a generated path": (listed("infra"), {"infra/Chart.yaml": {"apiVersion": "v2", "name": "a", "version": "1.0.0"}}),
    "a parameter of a filter": (listed("infra", include="{{ wave }}"), listed("infra", wave="2", include="{{ wave }}")),
    "the last element": (listed("infra"), listed()),
    "an excluded directory": (directories({"path": "*"}), directories({"path": "*"}, {"path": "infra", "exclude": True})),
    "a chart": ({"apps/web.yaml": release(VALUES)}, {"clusters/apps.yaml": None}),
    "a variable": ({"apps/web.yaml": web(loadBalancerIP="${IP}")}, {"clusters/apps.yaml": None}),
}


@pytest.mark.parametrize(("base", "change"), LOST.values(), ids=LOST)
def test_an_object_is_no_longer_deployed(compare, base, change):
    result = compare(base, change)
    assert result.status == 4 and "may no longer deploy" in result.out


def charted(**helm):
    source = {"chart": "a", "helm": {"valuesObject": VALUES, **helm}}
    return {"apps/a.yaml": made("argoproj.io/v1alpha1", "Application", "a", {"source": source})}


SELECTING = {"pairs": {"a": "b"}, "includeSelectors": True}
DOUBTFUL = {
    "local-config": ({}, {"infra/pool.yaml": annotated(HOME, "config.kubernetes.io/local-config", "true")}, "home is now marked"),
    "empty local-config": ({}, {"infra/pool.yaml": annotated(HOME, "config.kubernetes.io/local-config", "")}, "home is now marked"),
    "local deployer": ({}, {"clusters/infra.yaml": annotated(flux(), "config.kubernetes.io/local-config", "true")}, "infra is now marked"),
    "hook": ({}, {"infra/pool.yaml": annotated(HOME, "argocd.argoproj.io/hook", "PreSync")}, "home is now marked"),
    "Force": ({}, {"apps/web.yaml": annotated(web(), "argocd.argoproj.io/sync-options", "Force=true,Replace=true")}, "web is now marked"),
    "skipped file": ({}, {"infra/pool.yaml": "# +argocd:skip-file-rendering\n" + yaml.safe_dump(HOME)}, "home is now marked"),
    "commonLabels": ({}, {"apps/kustomization.yaml": {"resources": ["web.yaml"], "commonLabels": {"a": "b"}}}, "its selector changes"),
    "includeSelectors": ({}, {"apps/kustomization.yaml": {"resources": ["web.yaml"], "labels": [SELECTING]}}, "its selector changes"),
    "releaseName": ({"apps/a.yaml": release(VALUES)}, {"apps/a.yaml": release(VALUES, releaseName="b")}, "/spec/releaseName was added"),
    "a chart's default type": ({"apps/a.yaml": release({})}, {"apps/a.yaml": release({}, releaseName="b")}, "/spec/releaseName was added"),
    "the same in a values file": ({"a/values.yaml": {"a": 1}}, {"a/values.yaml": {"a": 1, "nameOverride": "b"}}, "/nameOverride"),
    "storageNamespace": ({"apps/a.yaml": release(VALUES)}, {"apps/a.yaml": release(VALUES, storageNamespace="b")}, "storageNamespace"),
    "another chart": ({"apps/a.yaml": release(VALUES)}, {"apps/a.yaml": release(VALUES, chart={"spec": {"chart": "b"}})}, "/spec/chart"),
    "the namespace for Helm": (charted(), charted(namespace="b"), "/helm/namespace was added"),
    ".argocd-source.yaml": (ARGO, {"apps/.argocd-source.yaml": {"kustomize": {"nameSuffix": "-v2"}}}, ".argocd-source.yaml:2"),
    "unknown values": ({"apps/a.yaml": release({}, valuesFrom=[{"name": "a"}])},
                       {"apps/a.yaml": release({}, valuesFrom=[{"name": "a"}], releaseName="b")}, "/spec/releaseName was added"),
    "valuesFrom": ({"apps/a.yaml": release(VALUES, valuesFrom=[{"name": "a"}])}, {"apps/a.yaml": release(VALUES)}, "a valuesFrom"),
    "fullnameOverride": ({"a/values.yaml": VALUES}, {"a/values.yaml": VALUES | {"fullnameOverride": "b"}}, "/fullnameOverride"),
    "a removed release": ({"apps/a.yaml": release(VALUES)}, {"apps/a.yaml": None}, "HelmRelease proxy was removed"),
    "apiVersion": ({}, {"apps/web.yaml": web(version="v2")}, "apps/web.yaml"),
    "a renamed Service": ({}, {"apps/web.yaml": web("shop")}, "only assumed to get the same IP"),
    "the router's address": ({"infra/peer.yaml": peer("tor", "192.0.2.1")}, {"infra/pool.yaml": pool("home", "192.0.2.0/24")},
                             "192.0.2.1, which is the address of BGPPeer tor"),
}


@pytest.mark.parametrize(("base", "change", "words"), DOUBTFUL.values(), ids=DOUBTFUL)
def test_a_doubtful_change_is_named(compare, base, change, words):
    result = compare(base, change)
    assert result.status == 4 and words in result.out


HARMLESS = {
    "moved below": ({}, moved("infra/more/l2.yaml")),
    "moved below with recursion": ({"clusters/infra.yaml": argo(recurse=True)}, moved("infra/more/l2.yaml")),
    "renamed without prune": ({"clusters/infra.yaml": flux(prune=False)}, {"clusters/infra.yaml": flux("net")}),
    "the default namespace of a source": (sourced(), sourced(namespace="flux")),
    "JSON for Argo CD": (ARGO, {"infra/l2.yaml": None, "infra/l2.json": json.dumps(LAN)}),
    "an image in .argocd-source-apps.yaml": (ARGO, {"apps/.argocd-source-apps.yaml": {"kustomize": {"images": ["web:2"]}}}),
    "a parameter of a plugin": (plugged(env=[{"name": "TAG", "value": "a"}]), plugged(env=[{"name": "TAG", "value": "b"}])),
    "interval and prune": ({}, {"clusters/infra.yaml": flux(interval="1h", prune=False)}),
    "an unrelated deployer": ({"clusters/db.yaml": flux("db", "./db"), "db/a.yaml": web("db", type="ClusterIP")},
                              {"clusters/db.yaml": None}),
    "a comment": ({".sourceignore": "*.md\n"}, {".sourceignore": "# manuals\r\n*.md\r\n"}),
    "labels": ({}, {"apps/kustomization.yaml": {"resources": ["web.yaml"], "labels": [{"pairs": {"a": "b"}}]}}),
    "a Chart.yaml beside Kustomize": (ARGO | {"infra/kustomization.yaml": {"resources": ["pool.yaml", "l2.yaml"]}},
                                      {"infra/Chart.yaml": {"apiVersion": "v2", "name": "infra", "version": "1.0.0"}}),
    "an unrelated set": (ARGO | {"clusters/root.yaml": argo("root", "clusters"), "set.yaml": listed("db")["clusters/infra.yaml"]},
                         {"set.yaml": None}),
    "a further element": (listed("infra", "apps"), listed("db", "apps", "infra")),
    "another parameter": (listed("infra", "apps"), listed("infra", "apps", wave="2")),
    "an image": ({"apps/a.yaml": release(VALUES | {"tag": "1"})}, {"apps/a.yaml": release(VALUES | {"tag": "2"})}),
    "a further cluster": (overlays("prod"), overlays("prod", "stage")),
}


@pytest.mark.parametrize(("base", "change"), HARMLESS.values(), ids=HARMLESS)
def test_a_harmless_change_is_approved(compare, base, change):
    assert compare(base, change).status == 0


RELEASES = {"inline": (release(VALUES), 4), "valuesFrom": (release({}, valuesFrom=[{"name": "a"}]), 4), "no type": (release({"a": 1}), 0)}


def release_patch(path):
    return [{"target": {"kind": "HelmRelease"}, "patch": f"[{{op: add, path: {path}, value: b}}]"}]


@pytest.mark.parametrize(("o", "status"), RELEASES.values(), ids=RELEASES)
def test_a_release_is_installed_anew(compare, o, status):
    """`status` is for the changes of the deployer that `plan` follows only if the values ask for a load balancer."""
    def built(**fields):
        return {"apps/kustomization.yaml": {"resources": ["web.yaml"], **fields}}

    def deployed(**spec):
        return {"clusters/apps.yaml": flux("apps", "./apps", **spec)}

    base = {"apps/web.yaml": o} | built()
    changes = {"namespace": built(namespace="b"), "prefix": built(namePrefix="b"), "target": deployed(targetNamespace="b"),
               "patch": built(patches=release_patch("/spec/releaseName")), "Flux": deployed(patches=release_patch("/spec/releaseName")),
               "no deployer": {"clusters/apps.yaml": None}}
    assert {name: compare(base, change, name).status for name, change in changes.items()} == \
        dict.fromkeys(changes, 4) | {"target": status, "no deployer": status}
    for change in built(patches=release_patch("/spec/interval")), deployed(patches=release_patch("/spec/interval")):
        assert compare(base, change, "interval").status == 0


def test_a_variable_names_a_release(compare):
    assert compare({"apps/a.yaml": release(VALUES, releaseName="${VALUE}")} | substituting("a"), substituting("b")).status == 4


def password_secret(name="password", namespace=SYSTEM, password="a"):
    return {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "namespace": namespace},
            "type": "kubernetes.io/basic-auth", "stringData": {"password": password}}


def needing(o):
    """A deployer of its own applies `o`, beside a Service without a selector, one of type ClusterIP, and a BGPPeer with a password."""
    return {"apps/nas.yaml": web("nas", selector=None), "apps/db.yaml": web("db", selector=None, type="ClusterIP"),
            "infra/peer.yaml": peer("tor", "192.0.2.1", passwordSecret={"name": "password"}), "infra/bgp.yaml": bgp(),
            "clusters/extra.yaml": flux("extra", "./extra"), "extra/o.yaml": o}


SLICE = endpoints("nas", ready())
NEEDED = {
    "EndpointSlice": SLICE,
    "Endpoints": {"apiVersion": "v1", "kind": "Endpoints", "metadata": {"name": "nas"}, "subsets": [{"addresses": [{"ip": "10.0.0.5"}]}]},
    "Secret": password_secret(),
    "encrypted Secret": password_secret(password="ENC[AES256_GCM,data:YQ==]") | {"sops": {"version": "3"}},
    "SealedSecret": made("bitnami.com/v1alpha1", "SealedSecret", "password", {}),
    "ExternalSecret": made("external-secrets.io/v1", "ExternalSecret", "vault", {"target": {"name": "password"}}),
}
UNNEEDED = {
    "slice of a ClusterIP Service": endpoints("db", ready()),
    "another Secret": password_secret("other"),
    "Secret of another namespace": password_secret(namespace="shop"),
    "another ExternalSecret": made("external-secrets.io/v1", "ExternalSecret", "password", {"target": {"name": "other"}}),
}
OWN_SECRET = {"infra/secret.yaml": password_secret()}
LOSSES = {
    "no deployer": lambda _: {"clusters/extra.yaml": None},
    "moved out": lambda o: {"extra/o.yaml": None, "archive/o.yaml": o},
    "hook": lambda o: {"extra/o.yaml": annotated(o, "argocd.argoproj.io/hook", "PreSync")},
    "namespace": lambda _: {"clusters/extra.yaml": flux("extra", "./extra", targetNamespace="other")},
}


@pytest.mark.parametrize("loss", LOSSES.values(), ids=LOSSES)
@pytest.mark.parametrize("o", NEEDED.values(), ids=NEEDED)
def test_a_needed_object_is_no_longer_deployed(compare, o, loss):
    assert compare(needing(o), loss(o)).status == 4


@pytest.mark.parametrize("loss", LOSSES.values(), ids=LOSSES)
@pytest.mark.parametrize("o", UNNEEDED.values(), ids=UNNEEDED)
def test_an_object_that_nothing_needs_may_vanish(compare, o, loss):
    assert compare(needing(o) | OWN_SECRET, loss(o)).status == 0


def flux_patching(*patches, **spec):
    return {"clusters/extra.yaml": flux("extra", "./extra", patches=list(patches), **spec)}


def argo_patching(*patches):
    app = argo("extra", "extra")
    app["spec"]["source"]["kustomize"] = {"patches": list(patches)}
    return {"clusters/extra.yaml": app}


def emptying(value="[]", **target):
    return {"target": target, "patch": f"- {{op: replace, path: /endpoints, value: {value}}}"}


PATCHES = {
    "kind": (SLICE, emptying(kind="EndpointSlice"), 4),
    "name": (SLICE, emptying(kind="EndpointSlice", name="nas-1"), 4),
    "pattern": (SLICE, emptying(kind="Endpoint.*", name="nas-[0-9]"), 4),
    "no target": (SLICE, {"patch": yaml.safe_dump(endpoints("nas"))}, 4),
    "password": (password_secret(), {"patch": yaml.safe_dump(password_secret(password="b"))}, 4),
    "another slice": (SLICE, emptying(kind="EndpointSlice", name="db-1"), 0),
    "another kind": (SLICE, emptying(kind="ConfigMap"), 0),
    "another Secret": (password_secret(), {"patch": yaml.safe_dump(password_secret("other"))}, 0),
    "only slices of a ClusterIP Service": (endpoints("db", ready()), emptying(kind="EndpointSlice"), 0),
}


@pytest.mark.parametrize("patching", [flux_patching, argo_patching])
@pytest.mark.parametrize(("o", "patch", "status"), PATCHES.values(), ids=PATCHES)
def test_a_patch_counts_if_it_may_select_a_needed_object(compare, patching, o, patch, status):
    assert compare(needing(o) | patching(), patching(patch)).status == status


def test_a_variable_in_a_patch_for_a_needed_object(compare):
    def with_value(value):
        return flux_patching(emptying("'${HOSTS}'", kind="EndpointSlice"), postBuild={"substitute": {"HOSTS": value}})
    assert compare(needing(SLICE) | with_value("a"), {}, "same").status == 0
    assert compare(needing(SLICE) | with_value("a"), with_value("b"), "changed").status == 4


def test_a_service_may_be_deleted_with_its_deployer_and_its_slice(compare):
    assert compare(needing(SLICE), {"apps/nas.yaml": None, "clusters/extra.yaml": None}).status == 0


def test_a_peer_in_the_values_of_the_chart_needs_its_password(compare):
    values = {"config": {"bgpPeers": {"tor": peer("tor", "192.0.2.1", passwordSecret={"name": "password"})["spec"]}}}
    base = needing(password_secret()) | {"infra/peer.yaml": None, "infra/values.yaml": values}
    assert "may no longer deploy Secret" in compare(base, {"clusters/extra.yaml": None}).out


def test_the_name_and_type_of_a_service_count_as_kustomize_builds_them(compare):
    patch = {"target": {"name": "s"}, "patch": "[{op: replace, path: /spec/type, value: LoadBalancer}]"}
    base = needing(SLICE) | {"apps/web.yaml": None, "apps/nas.yaml": web("s", selector=None, type="ClusterIP"),
                             "apps/kustomization.yaml": {"resources": ["nas.yaml"], "namePrefix": "na", "patches": [patch]}}
    assert "may no longer deploy EndpointSlice" in compare(base, {"clusters/extra.yaml": None}, "a").out
    assert "may no longer deploy Service" in compare(base, {"clusters/apps.yaml": None}, "b").out


def substituting(value, name="apps"):
    return {f"clusters/{name}.yaml": flux(name, f"./{name}", postBuild={"substitute": {"VALUE": value}})}


def settings(value):
    return {"clusters/settings.yaml": {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "settings"}, "data": {"VALUE": value}}}


SELECTOR = {"apps/web.yaml": web(selector={"app": "${VALUE}"})}
VARIABLES = {
    "selector": (SELECTOR, 4),
    "publishNotReadyAddresses": ({"apps/web.yaml": web(publishNotReadyAddresses="${VALUE}")}, 4),
    "targetPort": ({"apps/web.yaml": web(ports=[{"port": 80, "targetPort": "${VALUE:=http}"}])}, 4),
    "name": ({"apps/web.yaml": web("${VALUE}")}, 4),
    "chart": ({"apps/a.yaml": release({"service": {"type": "LoadBalancer", "selector": {"app": "${VALUE}"}}})}, 4),
    "password": (needing(password_secret(password="${VALUE}")), 4),
    "ClusterIP Service": ({"apps/db.yaml": web("db", type="ClusterIP", selector={"app": "${VALUE}"})}, 0),
    "another Secret": (needing(password_secret("other", password="${VALUE}")), 0),
    "another part of a chart": ({"apps/a.yaml": release(VALUES | {"tag": "${VALUE}"})}, 0),
    "a foreign annotation": ({"apps/web.yaml": annotated(web(selector={"app": "${APP}"}), "example.com/host", "${VALUE}")}, 0),
}


@pytest.mark.parametrize("define", [substituting, settings])
@pytest.mark.parametrize(("base", "status"), VARIABLES.values(), ids=VARIABLES)
def test_a_variable_counts_if_a_load_balancer_service_depends_on_it(compare, define, base, status):
    assert compare(base | define("a"), define("b")).status == status


def test_the_same_name_elsewhere_does_not_set_the_variable_of_a_service(compare):
    def workload(value):
        return {"apps/job.yaml": made("apps/v1", "Deployment", "job", {"env": [{"name": "VALUE", "value": value}]})}
    assert compare(SELECTOR | substituting("a") | workload("a"), workload("b") | substituting("b", "new")).status == 0


def supplier(kind="ConfigMap", name="vars", key="VALUE", **metadata):
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name, **metadata},
            "stringData" if kind == "Secret" else "data": {key: "a"}}


def supplied(app="apps", kind="ConfigMap", namespace="flux", key="VALUE"):
    deployer = flux(app, f"./{app}", postBuild={"substituteFrom": [{"kind": kind, "name": "vars"}]})
    deployer["metadata"]["namespace"] = namespace
    return {f"clusters/{app}.yaml": deployer, f"clusters/{app}-vars.yaml": supplier(kind, key=key, namespace=namespace)}


@pytest.mark.parametrize("kind", ["ConfigMap", "Secret"])
@pytest.mark.parametrize("metadata", [None, {"name": "other", "namespace": "flux"}, {"namespace": "other"}], ids=str)
def test_the_object_that_supplies_a_variable_disappears(compare, kind, metadata):
    result = compare(SELECTOR | supplied(kind=kind), {"clusters/apps-vars.yaml": metadata and supplier(kind, **metadata)})
    assert result.status == 4 and f"{kind} flux/vars was removed" in result.out


def test_a_supplier_without_a_namespace_disappears_or_appears(compare):
    present, absent = {"clusters/apps-vars.yaml": supplier()}, {"clusters/apps-vars.yaml": None}
    assert compare(SELECTOR | supplied() | present, absent, "a").status == 4
    assert compare(SELECTOR | supplied() | absent, present, "b").status == 4


def test_a_supplier_may_come_and_go_with_another_application(compare):
    base, other = SELECTOR | supplied(), supplied("blog", namespace="blog")
    assert compare(base, other, "added").status == 0
    assert compare(base | other, dict.fromkeys(other), "removed").status == 0
    assert compare(SELECTOR | supplied(key="OTHER"), {"clusters/apps-vars.yaml": None}, "unused").status == 0


@pytest.mark.parametrize("field", ["annotations", "labels"])
@pytest.mark.parametrize(("case", "file"), [("selector", "apps/web.yaml"), ("chart", "apps/a.yaml"), ("password", "extra/o.yaml"),
                                            ("ClusterIP Service", "apps/db.yaml"), ("another Secret", "extra/o.yaml")])
def test_flux_stops_substituting_in_an_object(compare, field, case, file):
    base, status = VARIABLES[case]
    o = base[file] | {"metadata": base[file]["metadata"] | {field: {"kustomize.toolkit.fluxcd.io/substitute": "disabled"}}}
    assert compare(base | substituting("a"), {file: o}).status == status


DISABLED = {"kustomize.toolkit.fluxcd.io/substitute": "disabled"}


@pytest.mark.parametrize(("field", "status"), [
    ({"commonAnnotations": DISABLED}, 4), ({"commonLabels": DISABLED}, 4), ({"labels": [{"pairs": DISABLED}]}, 4),
    ({"generatorOptions": {"annotations": DISABLED}}, 0)], ids=str)
def test_flux_stops_substituting_in_a_directory(compare, field, status):
    resources = {"resources": ["web.yaml"]}
    base = SELECTOR | substituting("a") | {"apps/kustomization.yaml": resources}
    assert compare(base, {"apps/kustomization.yaml": resources | field}).status == status


NAS = {"apps/nas.yaml": web("nas", selector=None)}


def test_a_variable_decides_which_service_has_a_slice(compare):
    def slice_of(service):
        return {"apps/slice.yaml": SLICE | {"metadata": {"name": "s", "labels": {"kubernetes.io/service-name": service}}}}
    assert compare(NAS | slice_of("${VALUE}") | substituting("nas"), substituting("other"), "a").status == 4
    assert compare(NAS | slice_of("${OTHER}") | substituting("nas"), substituting("other"), "b").status == 0


SKIPPED = {"apps/nas.yaml": annotated(NAS["apps/nas.yaml"], "metallb.io/loadBalancerIPs", "${IP}")}
MIRRORED = {"apiVersion": "v1", "kind": "Endpoints", "metadata": {"name": "nas"}, "subsets": [{"addresses": [{"ip": "10.0.0.5"}]}]}


@pytest.mark.parametrize(("o", "field"), [(SLICE, "endpoints"), (MIRRORED, "subsets")], ids=["EndpointSlice", "Endpoints"])
def test_the_endpoints_of_a_skipped_service_must_not_change(compare, o, field):
    base = SKIPPED | {"apps/slice.yaml": o}
    for name, after in ("removed", None), ("emptied", o | {field: []}):
        result = compare(base, {"apps/slice.yaml": after}, name)
        assert result.status == 4 and "its endpoints were added, changed or removed" in result.out
    assert compare(base, {"apps/slice.yaml": None, "apps/a.yaml": o}, "moved").status == 0
    assert compare(base, {"apps/db.yaml": endpoints("db", ready())}, "unrelated").status == 0


def slice_named(name, service):
    return SLICE | {"metadata": {"name": name, "labels": {"kubernetes.io/service-name": service}}}


HIDDEN = {
    "in the label": (web("nas", selector=None), slice_named("s", "${APP}"), 4),
    "in the name of the slice": (web("nas", selector=None), slice_named("${APP}-1", "nas"), 4),
    "in the name of Endpoints": (web("nas", selector=None), MIRRORED | {"metadata": {"name": "${APP}"}}, 4),
    "in the name of the Service": (web("${APP}", selector=None), SLICE, 4),
    "different variables": (web("${APP}", selector=None), slice_named("s", "${NAME}"), 4),
    "a selector": (web("nas"), slice_named("s", "${APP}"), 0),
    "ClusterIP": (web("${APP}", selector=None, type="ClusterIP"), SLICE, 0),
    "another Service": (web("nas", selector=None), slice_named("${APP}-1", "db"), 0),
}


@pytest.mark.parametrize(("service", "o", "status"), HIDDEN.values(), ids=HIDDEN)
def test_a_placeholder_hides_whose_endpoints_change(compare, service, o, status):
    base = {"apps/nas.yaml": service, "clusters/extra.yaml": flux("extra", "./extra"), "extra/o.yaml": o}
    changes = {"removed": {"extra/o.yaml": None}, "emptied": {"extra/o.yaml": o | {"subsets" if "subsets" in o else "endpoints": []}},
               "undeployed": {"clusters/extra.yaml": None}}
    assert {name: compare(base, change, name).status for name, change in changes.items()} == dict.fromkeys(changes, status)
    assert compare(base, {"extra/o.yaml": None, "extra/a.yaml": o}, "moved").status == 0


def test_a_service_may_be_deleted_with_a_slice_that_has_a_variable(compare):
    app = NAS | {"apps/slice.yaml": SLICE | {"metadata": {"name": "s", "labels": {"kubernetes.io/service-name": "${NAME}"}}}}
    assert compare(app, dict.fromkeys(app)).status == 0


def test_the_last_line_tells_of_a_service_that_gives_up_its_ip(compare):
    result = compare({}, {"apps/web.yaml": web(type="ClusterIP")})
    assert result.status == 0 and "no longer of type LoadBalancer loses its IP" in result.out.splitlines()[-1]


def test_a_field_that_steellb_does_not_read_is_a_change(compare):
    result = compare({}, {"apps/web.yaml": web(allocateLoadBalancerNodePorts=False)})
    assert result.status == 0 and "nothing changes" not in result.out


def test_a_message_shows_no_part_of_a_text(compare):
    def secret(text):
        return {"infra/s.yaml": {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "metallb"}, "stringData": {"key": text}}}
    result = compare(secret("c2VjcmV0=a"), secret("c2VjcmV0=b"))
    assert result.status == 4 and "/stringData/key was" in result.out and "c2VjcmV0" not in result.out


OTHER_FILES = ["README.md", "logo.png", ".github/workflows/ci.yaml", "apps/.env", "apps/data.json", "apps/comment.yaml"]


@pytest.mark.parametrize("name", [None, *OTHER_FILES])
def test_nothing_changes_only_if_no_file_differs(compare, name):
    base = dict.fromkeys(OTHER_FILES, '{"a": 1}')
    result = compare(base | {".git/HEAD": "a"}, {".git/HEAD": "b"} | ({name: '{"a": 1} '} if name else {}))
    last = result.out.splitlines()[-1]
    assert result.status == 0
    assert last == "nothing changes" if name is None else last.startswith("Compared the pools") and "cannot see everything" in last


def test_a_file_that_is_renamed_differs(compare):
    assert "nothing changes" not in compare({}, {"apps/web.yaml": None, "apps/shop.yaml": web()}).out

# SPDX-License-Identifier: Apache-2.0
"""check and plan on typical Git repositories, and the comparison of an edited checkout with the original."""
import json
import pathlib
import shutil

import pytest

from lab.empty_state import empty_state
from manifests import bgp, cluster, endpoint, endpoints, l2, metallb, node, peer, pool, ready, service

HERE = pathlib.Path(__file__).parent / "repositories"
ONE_SERVICE = ("1 Service has a cluster IP (%s unless ipFamilies says otherwise)", "1 Service has ready Pods on every node")


@pytest.fixture
def checkouts(tmp_path, monkeypatch):
    """checkouts("flux", {file: (old, new)}): main/ is the repository, branch/ has the edits."""

    def run(name, edits):
        monkeypatch.chdir(tmp_path)
        shutil.copytree(HERE / name, "main")
        shutil.copytree(HERE / name, "branch")
        for file, (old, new) in edits.items():
            path = pathlib.Path("branch", file)
            text = path.read_text()
            assert old in text, file
            path.write_text(text.replace(old, new))

    return run


@pytest.fixture
def compare(steellb, checkouts):
    def run(name, edits):
        checkouts(name, edits)
        return steellb("plan", "--against", "main/", "-f", "branch/", "-o", "json")

    return run


def services(plan):
    """{Service: (addresses, Layer 2 nodes, BGP routes)}"""
    return {
        "%s/%s" % (s["namespace"], s["name"]): (
            s.get("addresses"),
            [e.get("node") for e in s["layer2"]],
            [(r["node"], r["peer"], r["prefix"]) for r in s["bgp"]],
        )
        for s in plan["services"]
    }


def read(steellb, name):
    result = steellb("plan", "-f", HERE / name, "-o", "json")
    assert (result.status, result.json["faults"]) == (0, [])
    return result.json


def warnings(plan):
    return [w["message"].replace(str(HERE) + "/", "") for w in plan["warnings"]]


def test_flux(steellb):
    plan = read(steellb, "flux")
    assert services(plan) == {"shop/web": (["192.0.2.240"], ["some-node"], [])}
    assert plan["assumed"] == [
        "MetalLB is in namespace metallb, as its objects are",
        ONE_SERVICE[0] % "IPv4",
        ONE_SERVICE[1],
        "the only Node is some-node",
    ]
    assert warnings(plan) == [
        "1 file without a Kubernetes object was skipped (flux/infrastructure/metallb/values.yaml)",
        "3 documents of other kinds were ignored (Kustomization, GitRepository)",
        "the files do not contain its password: Secret router is assumed to exist",
    ]


def test_overlays(steellb):
    """Each overlay produces its own object from the base; the base itself produces none."""
    plan = read(steellb, "argocd")
    assert services(plan) == {
        "shop/web": (["203.0.113.10"], ["oak"], []),
        "staging/web": (["203.0.113.11"], ["oak"], []),
    }
    one = steellb("plan", "-f", HERE / "argocd/web/overlays/production", HERE / "argocd/metallb", "-o", "json").json
    assert services(one) == {"shop/web": (["203.0.113.10"], ["oak"], [])}


def test_chart_beside_manifests(steellb):
    """The pool has IPv6 alone, so the cluster must have it, too."""
    plan = read(steellb, "chart")
    assert services(plan) == {"default/mail": (["2001:db8:1::"], ["some-node"], [])}
    assert plan["assumed"][0] == ONE_SERVICE[0] % "IPv6"
    assert warnings(plan) == [
        "3 files without a Kubernetes object were skipped (chart/docker-compose.yml, chart/deploy/web/Chart.yaml, "
        "chart/deploy/web/values.yaml)",
        "2 files are templates that were not rendered, and were skipped: render them first, for example with "
        "`helm template` (chart/deploy/web/templates/pool.yaml, chart/deploy/web/templates/service.yaml)",
    ]


def test_encrypted(steellb):
    plan = read(steellb, "sops")
    assert services(plan) == {
        "default/web": (["198.51.100.64"], [], [("some-node", "router", "198.51.100.64/32")])
    }
    assert warnings(plan) == ["the files do not contain its password: Secret router is assumed to exist"]


def test_check_says_the_same(steellb):
    result = steellb("check", "-f", HERE / "flux")
    *lines, assumed, unseen, summary = result.out.splitlines()
    assert result.status == 0
    assert all(line.startswith("warning: ") for line in lines)
    assert assumed.startswith("assumed: MetalLB is in namespace metallb, as its objects are; 1 Service has a cluster IP")
    assert unseen.startswith("not seen: the Services of HelmRelease metallb/metallb, infrastructure/metallb/values.yaml, which were not")
    assert summary == "no faults, 3 warnings"


# --- edits ---

POOLS = "infrastructure/metallb/pools.yaml"


def test_the_same(compare):
    result = compare("flux", {})
    assert (result.status, result.json["addresses"], result.json["owners"], result.json["routes"]) == (0, [], [], [])
    assert result.json["assumed"][0] == "MetalLB is in namespace metallb, as its objects are"


def test_an_address_moves(compare):
    result = compare("flux", {POOLS: ("192.0.2.240-", "192.0.2.244-")})
    assert result.status == 3
    assert result.json["addresses"] == [
        {"namespace": "shop", "name": "web", "from": ["192.0.2.240"], "to": ["192.0.2.244"]}
    ]


def test_an_overlay_moves_an_address(compare):
    result = compare("argocd", {"web/overlays/staging/kustomization.yaml": ("203.0.113.11", "203.0.113.12")})
    assert result.status == 3
    assert [(a["namespace"], a["to"]) for a in result.json["addresses"]] == [("staging", ["203.0.113.12"])]


def test_an_address_goes_off_the_network(steellb, checkouts):
    """A typo in the name of the pool: the address stays, and no node answers for it."""
    checkouts("flux", {POOLS: ("ipAddressPools: [home]", "ipAddressPools: [hone]")})
    result = steellb("plan", "--against", "main/", "-f", "branch/")
    assert result.status == 3
    assert [line for line in result.out.splitlines() if not line.startswith("not seen: ")][-5:] == [
        "layer 2",
        "  shop/web  192.0.2.240: some-node -> none",
        "no longer announced",
        "  shop/web  192.0.2.240",
        "An address that is in use would move, vanish or not be announced.",
    ]


def test_a_route_goes(compare):
    result = compare("sops", {"router.yaml": ("kind: BGPAdvertisement", "kind: BFDProfile")})
    assert result.status == 3
    assert [(r["change"], r["peer"], r["prefix"]) for r in result.json["routes"]] == [
        ("removed", "router", "198.51.100.64/32")
    ]


def test_a_new_service_disturbs_nobody(compare):
    result = compare("argocd", {"metallb/pool.yaml": ("---", """---
apiVersion: v1
kind: Service
metadata: {name: mail, namespace: shop}
spec: {type: LoadBalancer, selector: {app: mail}, ports: [{port: 25}]}
---""")})
    assert result.status == 0
    assert [(a["name"], a["to"]) for a in result.json["addresses"]] == [("mail", ["203.0.113.0"])]


def test_a_fault_of_the_branch(compare):
    result = compare("flux", {POOLS: ("192.0.2.240-192.0.2.249", "192.0.2.249-192.0.2.240")})
    assert result.status == 1
    assert [(f["namespace"], f["name"]) for f in result.json["faults"]] == [("metallb", "home")]


# --- several clusters ---


@pytest.fixture
def two_clusters(tmp_path, monkeypatch):
    """two_clusters("main", "192.0.2.0/28"): both take the pool of a base, each with addresses of its own."""
    monkeypatch.chdir(tmp_path)

    def run(name, staging):
        for path, text in {
            "base/kustomization.yaml": "resources: [pool.yaml, web.yaml]\n",
            "base/pool.yaml": json.dumps(pool("home", "203.0.113.0/28")) + "\n---\n" + json.dumps(l2()),
            "base/web.yaml": json.dumps(written("web")),
            "clusters/production/kustomization.yaml": "resources: [../../base]\n",
            "clusters/staging/kustomization.yaml": "resources: [../../base]\npatches: [{path: pool.yaml}]\n",
            "clusters/staging/pool.yaml": json.dumps(pool("home", staging)),
        }.items():
            path = pathlib.Path(name, path)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)

    return run


def test_the_first_cluster_counts(steellb, two_clusters):
    two_clusters("main", "192.0.2.0/28")
    plan = steellb("plan", "-f", "main", "-o", "json").json
    assert services(plan)["default/web"][0] == ["203.0.113.0"]
    assert [w["message"] for w in plan["warnings"] if w["name"] == "home"] == [
        "main/base/pool.yaml:1 is used, and main/clusters/staging/pool.yaml:1 defines it differently; if that is for another "
        "cluster, name the folder of one"
    ]
    plan = steellb("plan", "-f", "main/clusters/staging", "-o", "json").json
    assert services(plan)["default/web"][0] == ["192.0.2.0"]


def test_an_edit_for_the_second_cluster(steellb, two_clusters):
    two_clusters("main", "192.0.2.0/28")
    two_clusters("branch", "192.0.2.16/28")
    result = steellb("plan", "--against", "main", "-f", "branch", "-o", "json")
    assert result.status == 3
    assert [(a["from"], a["to"]) for a in result.json["addresses"]] == [(["192.0.2.0"], ["192.0.2.16"])]


def test_a_fault_for_the_second_cluster(steellb, two_clusters):
    two_clusters("main", "192.0.2.0/33")
    assert steellb("check", "-f", "main").status == 1
    assert steellb("check", "-f", "main/clusters/production").status == 0


def kustomized(tmp_path, files):
    for name, text in files.items():
        path = tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text if isinstance(text, str) else json.dumps(text))


def test_names_of_overlays(steellb, tmp_path):
    """Two copies of one Service, in one namespace."""
    kustomized(tmp_path, {
        "base/kustomization.yaml": {"resources": ["web.yaml"]},
        "base/web.yaml": written("web"),
        "one/kustomization.yaml": {"resources": ["../base"], "namePrefix": "one-"},
        "two/kustomization.yaml": {"resources": ["../base"], "nameSuffix": "-two",
                                   "commonAnnotations": {"metallb.io/address-pool": "other"}},
        "pools/all.yaml": json.dumps(pool("home", "192.0.2.0/29")) + "\n---\n" + json.dumps(pool("other", "203.0.113.0/29")),
    })
    plan = steellb("plan", "-f", tmp_path, "-o", "json").json
    assert {name: s[0] for name, s in services(plan).items()} == {
        "default/one-web": ["192.0.2.0"], "default/web-two": ["203.0.113.0"]}


def test_patches(steellb, tmp_path):
    """One that removes an object, and one that kustomize would refuse."""
    kustomized(tmp_path, {
        "base/kustomization.yaml": {"resources": ["all.yaml"]},
        "base/all.yaml": json.dumps(pool("home", "192.0.2.0/29")) + "\n---\n" + json.dumps(pool("lab", "203.0.113.0/29")),
        "top/kustomization.yaml": {"resources": ["../base"], "patches": [
            {"patch": "$patch: delete\napiVersion: metallb.io/v1beta1\nkind: IPAddressPool\nmetadata: {name: lab}\n"},
            {"target": {"name": "home"}, "patch": json.dumps([{"op": "remove", "path": "/spec/priority"}])}]},
    })
    plan = steellb("plan", "-f", tmp_path / "top", "-o", "json").json
    assert [p["name"] for p in plan["pools"]] == ["home"]
    assert f"the patch of {tmp_path}/top/kustomization.yaml:1 does not apply to it, and was ignored" in [
        w["message"] for w in plan["warnings"]]


def test_folders_that_name_each_other(steellb, tmp_path):
    kustomized(tmp_path, {"a/kustomization.yaml": {"resources": ["../b", ".", "absent.yaml", "https://example.com/x"]},
                          "b/kustomization.yaml": {"resources": ["../a"]},
                          "b/all.yaml": pool("home", "192.0.2.0/29")})
    plan = steellb("plan", "-f", tmp_path, "-o", "json").json
    assert [p["name"] for p in plan["pools"]] == ["home"]
    assert f"{tmp_path}/a: No such file or directory; its kustomization.yaml names absent.yaml" in [
        w["message"] for w in plan["warnings"]]


@pytest.mark.parametrize("depth", [10, 11])
def test_deeply_nested_kustomizations(steellb, tmp_path, depth):
    kustomized(tmp_path, {**{f"d{i}/kustomization.yaml": {"resources": [f"../d{i + 1}"]} for i in range(depth)},
                          f"d{depth}/kustomization.yaml": {"resources": ["all.yaml"]},
                          f"d{depth}/all.yaml": pool("deep", "192.0.2.0/29"), "top.yaml": pool("top", "192.0.2.8/29")})
    plan = steellb("plan", "-f", tmp_path / "d0", tmp_path / "top.yaml", "-o", "json").json
    assert [p["name"] for p in plan["pools"]] == (["deep", "top"] if depth == 10 else ["top"])
    assert any("more than 10 deep" in w["message"] for w in plan["warnings"]) == (depth == 11)


@pytest.mark.parametrize("depth, is_evaluated", [(9, True), (10, True), (11, False)])
def test_depth_decides_whether_an_unrelated_feature_matters(steellb, tmp_path, depth, is_evaluated):
    """The kustomization deploys nothing that SteelLB reads, unless a directory that is too deep hides something."""
    files = {f"d{i}/kustomization.yaml": {"resources": [f"../d{i + 1}"]} for i in range(depth)}
    files["d0/kustomization.yaml"]["replacements"] = [{"path": "r"}]
    kustomized(tmp_path, {**files, f"d{depth}/kustomization.yaml": {"resources": []}, "top.yaml": pool("top", "192.0.2.8/29")})
    assert steellb("plan", "-f", tmp_path / "d0", tmp_path / "top.yaml").status == (0 if is_evaluated else 4)


def test_a_base_named_beside_its_overlay(steellb, two_clusters):
    two_clusters("main", "192.0.2.0/28")
    plan = steellb("plan", "-f", "main/clusters/staging", "main/base", "-o", "json").json
    assert services(plan)["default/web"][0] == ["192.0.2.0"]
    assert not any("no file named" in w["message"] for w in plan["warnings"])


# --- what is assumed, and what is not ---


def written(name, namespace="default", **spec):
    """A Service as written by hand, without the fields that a cluster adds."""
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name, "namespace": namespace},
            "spec": {"type": "LoadBalancer", "selector": {"app": name}, "ports": [{"port": 80}], **spec}}


def plan_of(steellb, write, *objects):
    result = steellb("plan", "-f", write("in.yaml", *objects), "-o", "json")
    assert result.status == 0
    return result.json


@pytest.mark.parametrize("spec, want", [
    ({}, ["192.0.2.0"]),
    ({"ipFamilies": ["IPv6"]}, ["2001:db8::"]),
    ({"ipFamilyPolicy": "RequireDualStack"}, ["192.0.2.0", "2001:db8::"]),
    ({"ipFamilyPolicy": "PreferDualStack", "ipFamilies": ["IPv6"]}, ["2001:db8::", "192.0.2.0"]),
    ({"ipFamilies": ["IPv4", "IPv6"], "ipFamilyPolicy": "PreferDualStack"}, ["192.0.2.0", "2001:db8::"]),
], ids=str)
def test_families(steellb, write, spec, want):
    plan = plan_of(steellb, write, pool("home", "192.0.2.0/29", "2001:db8::/125"), l2(), written("web", **spec))
    assert set(services(plan)["default/web"][0]) == set(want)


def test_the_family_of_the_other_services(steellb, write):
    plan = plan_of(steellb, write, pool("home", "192.0.2.0/29", "2001:db8::/125"), l2(), written("web"),
                   service("api", kind="ClusterIP", clusterIP="fd00::1", clusterIPs=["fd00::1"]))
    assert services(plan)["default/web"][0] == ["2001:db8::"]


def test_the_family_that_is_asked_for(steellb, write):
    """If all requested addresses are IPv6, an IPv6 cluster is assumed; if the families differ, one request fails."""
    six = written("six", loadBalancerIP="2001:db8::5")
    rest = [pool("home", "192.0.2.0/29", "2001:db8::/125"), l2(), six, written("any")]
    got = services(plan_of(steellb, write, *rest))
    assert (got["default/six"][0], got["default/any"][0]) == (["2001:db8::5"], ["2001:db8::"])
    got = services(plan_of(steellb, write, *rest, written("four", loadBalancerIP="192.0.2.5")))
    assert (got["default/six"][0], got["default/four"][0]) == (None, ["192.0.2.5"])


def test_the_family_stays(steellb, write):
    """Adding an IPv4 pool to IPv6 pools does not change the assumed family of the cluster."""
    rest = [pool("six", "2001:db8::/125"), l2(), written("web")]
    result = steellb("plan", "--against", write("old.yaml", *rest), "-f", write("new.yaml", *rest, pool("four", "192.0.2.0/29")))
    assert (result.status, result.out.splitlines()[-2]) == (0, "No address or route of a Service in these files changes.")


def test_what_came_from_a_cluster_is_complete(steellb, write):
    """A Service with clusterIPs was exported from a cluster, so no endpoints are assumed for it."""
    plan = plan_of(steellb, write, *cluster("n1"), pool("home", "192.0.2.0/29"), l2(), service("web", selector={"app": "web"}))
    assert "assumed" not in plan
    assert services(plan)["default/web"] == (["192.0.2.0"], [None], [])


def test_what_is_there_counts(steellb, write):
    """One Pod, which is not ready."""
    plan = plan_of(steellb, write, *cluster("n1"), pool("home", "192.0.2.0/29"), l2(), written("web"),
                   endpoints("web", endpoint("10.0.0.5", "n1", ready=False)))
    assert services(plan)["default/web"] == (["192.0.2.0"], [None], [])


@pytest.mark.parametrize("selectors", [[], [{"matchLabels": {"rack": "a"}}]], ids=["all nodes", "by label"])
@pytest.mark.parametrize("make", [written, service])
def test_the_nodes_of_endpoints_exist(steellb, write, make, selectors):
    plan = plan_of(steellb, write, pool("home", "192.0.2.0/29"), l2(nodeSelectors=selectors), make("web", externalTrafficPolicy="Local"),
                   endpoints("web", ready(node_name="oak")))
    assert services(plan)["default/web"] == (["192.0.2.0"], ["oak"], [])
    assert plan["assumed"][-1].startswith("the Nodes are oak, ")


def test_no_selector_no_pods(steellb, write):
    plan = plan_of(steellb, write, *cluster("n1"), pool("home", "192.0.2.0/29"), l2(), written("web", selector=None))
    assert services(plan)["default/web"] == (["192.0.2.0"], [None], [])


def outside(name, *addresses, **subset):
    """A legacy Endpoints object, which a cluster mirrors to EndpointSlices."""
    return {"apiVersion": "v1", "kind": "Endpoints", "metadata": {"name": name},
            "subsets": [{"addresses": [{"ip": a} for a in addresses], "ports": [{"port": 80}], **subset}]}


def test_endpoints_outside_the_cluster(steellb, write):
    rest = [*cluster("n1"), pool("home", "192.0.2.0/29"), l2(), written("nas", selector=None), written("web")]
    plan = plan_of(steellb, write, outside("nas", "203.0.113.9", "2001:db8::9"), outside("web", "203.0.113.7"), *rest)
    assert services(plan)["default/nas"][1] == ["n1"]
    assert [[e["address"] for e in s["endpoints"]] for s in plan["services"]] == [["203.0.113.9", "2001:db8::9"], []]
    assert plan["warnings"] == []
    plan = plan_of(steellb, write, outside("nas", notReadyAddresses=[{"ip": "203.0.113.9"}]), *rest)
    assert services(plan)["default/nas"][1] == [None]


def test_nodes_for_each_selector(steellb, write):
    """A node is assumed for each host name in a selector, and one for any other labels."""
    rack = {"matchExpressions": [{"key": "rack", "operator": "In", "values": ["b", "c"]}]}
    names = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["oak", "elm"]}]}
    plan = plan_of(steellb, write, pool("home", "192.0.2.0/29"), l2(nodeSelectors=[names]), bgp(nodeSelectors=[rack]),
                   peer("tor", "198.18.0.1"), written("web"))
    (entry,) = plan["services"][0]["layer2"]
    assert {n["node"] for n in entry["nodes"] if n["verdict"] != "no"} == {"oak", "elm"}
    assert [r["node"] for r in plan["services"][0]["bgp"]] == ["some-node-2"]


def test_a_node_for_advertisement_and_peer(steellb, write):
    """The advertisement and the peer select by different labels; a node that has both is assumed."""
    plan = plan_of(steellb, write, pool("home", "192.0.2.0/29"), written("web"),
                   bgp(nodeSelectors=[{"matchLabels": {"egress": "yes"}}]),
                   peer("a", "198.18.0.1", nodeSelectors=[{"matchLabels": {"rack": "a"}}]),
                   peer("b", "198.18.0.2", nodeSelectors=[{"matchLabels": {"egress": "no"}}]))
    assert [r["peer"] for r in plan["services"][0]["bgp"]] == ["a"]


def test_a_namespace_has_its_name(steellb, write):
    by_name = {"namespaceSelectors": [{"matchLabels": {"kubernetes.io/metadata.name": "shop"}}]}
    plan = plan_of(steellb, write, pool("home", "192.0.2.0/29", serviceAllocation=by_name), l2(),
                   written("web", "shop"), written("web", "other"))
    assert services(plan)["shop/web"][0] == ["192.0.2.0"]
    assert services(plan)["other/web"][0] is None


def test_slices_that_are_removed(steellb, write):
    """The old set had EndpointSlices, so their absence is a removal, and none are assumed."""
    rest = [*cluster("n1"), pool("home", "192.0.2.0/29"), l2(), written("web")]
    old = write("old.yaml", *rest, endpoints("web", ready()))
    new = write("new.yaml", *rest)
    assert steellb("plan", "--against", old, "-f", new).status == 3


def test_nodes_that_are_removed(steellb, write):
    rest = [pool("home", "192.0.2.0/29"), l2(), written("web")]
    old, new = write("old.yaml", *cluster("n1"), *rest), write("new.yaml", *rest)
    assert steellb("plan", "--against", old, "-f", new).status == 3
    assert steellb("plan", "--against", new, "-f", old).status == 0


def test_nodes_that_are_added(steellb, write):
    """Added Nodes are assumed to have existed before, including one that is excluded from load balancers."""
    rest = [pool("home", "192.0.2.0/29"), l2(), written("web")]
    excluded = node("n1", **{"node.kubernetes.io/exclude-from-external-load-balancers": ""})
    result = steellb("plan", "--against", write("old.yaml", *rest), "-f", write("new.yaml", *rest, excluded))
    assert (result.status, result.out.splitlines()[-2]) == (0, "No address or route of a Service in these files changes.")


# --- the namespace of MetalLB ---


def test_namespace(steellb, write):
    """--metallb-namespace takes precedence, then metallb-system."""
    there = [metallb("IPAddressPool", "home", namespace="lb", addresses=["192.0.2.0/29"]), written("web")]
    path = write("in.yaml", *there)
    assert services(steellb("plan", "-f", path, "-o", "json").json)["default/web"][0] == ["192.0.2.0"]
    result = steellb("plan", "-f", path, "-o", "json", "--metallb-namespace", "metallb-system")
    assert result.status == 2 and "metallb-system has no IPAddressPool, but lb does" in result.err
    path = write("in.yaml", *there, pool("usual", "203.0.113.0/29"))
    assert services(steellb("plan", "-f", path, "-o", "json").json)["default/web"][0] == ["203.0.113.0"]


def test_namespace_on_standard_input(steellb):
    objects = [metallb("IPAddressPool", "home", namespace="lb", addresses=["192.0.2.0/33"])]
    result = steellb("check", "-f", "-", stdin=json.dumps(objects[0]).encode())
    assert (result.status, "IPAddressPool lb/home" in result.out) == (1, True)


# --- folders ---


def test_sub_folders(steellb, write, tmp_path):
    """As with `run`, subfolders of a folder with objects are skipped, except with --recursive or in a Git checkout."""
    write("pool.yaml", pool("home", "192.0.2.0/29"), l2())
    (tmp_path / "apps").mkdir()
    write("apps/web.yaml", written("web"))
    result = steellb("plan", "-f", tmp_path, "-o", "json").json
    assert result["services"] == []
    assert [w["message"] for w in result["warnings"]] == [f"{tmp_path}: 1 of its folders was not read; --recursive reads it"]
    for option in ("-R", "--recursive"):
        assert len(steellb("plan", option, "-f", tmp_path, "-o", "json").json["services"]) == 1
    (tmp_path / ".git").write_text("gitdir: elsewhere\n")
    assert len(steellb("plan", "-f", tmp_path, "-o", "json").json["services"]) == 1


def test_a_slip_in_a_folder(steellb, tmp_path):
    """A file that resembles a Kubernetes object is reported, not skipped."""
    (tmp_path / "pool.yaml").write_text("apiversion: metallb.io/v1beta1\nkind: IPAddressPool\nmetadata: {name: home}\n")
    result = steellb("check", "-f", tmp_path)
    assert (result.status, "pool.yaml:1: not a Kubernetes object: apiVersion is missing" in result.err) == (2, True)
    (tmp_path / "pool.yaml").write_text("apiVersion: metallb.io/v1beta1\nkind: IPAddressPool\nmetadata: {name: home\n")
    assert steellb("check", "-f", tmp_path).status == 2


def test_named_by_itself(steellb, tmp_path):
    (tmp_path / "values.yaml").write_text("speaker: {}\n")
    assert steellb("check", "-f", tmp_path / "values.yaml").status == 2
    lines = steellb("check", "-f", tmp_path).out.splitlines()
    assert lines[0] == f"warning: 1 file without a Kubernetes object was skipped ({tmp_path}/values.yaml)"
    assert lines[-1] == "no faults, 1 warning"


def test_the_same_object_twice(steellb, tmp_path, write):
    """In one folder, differing duplicates are a fault; identical ones count once."""
    write("a.yaml", pool("home", "192.0.2.0/29"))
    write("b.yaml", pool("home", "192.0.2.0/29"), l2())
    assert steellb("check", "-f", tmp_path).status == 0
    write("b.yaml", pool("home", "192.0.2.0/28"), l2())
    assert 'duplicate definition of pool "home"' in steellb("check", "-f", tmp_path).out


@pytest.mark.parametrize("types, status", [
    ((), 0), (("ClusterIP",), 0), (("NodePort",), 0), (("LoadBalancer",), 2), (("LoadBalancer", "ClusterIP"), 2)])
def test_a_duplicate_key_matters_only_in_a_load_balancer(steellb, tmp_path, write, types, status):
    write("pool.yaml", pool("home", "192.0.2.0/29"), l2())
    (tmp_path / "old.yaml").write_text("apiVersion: v1\nkind: Service\nmetadata: {name: old}\nspec:\n  ports: [{port: 80, port: 81}]\n"
                                       + "".join(f"  type: {t}\n" for t in types))
    result = steellb("check", "-f", tmp_path)
    assert result.status == status
    assert ("is given twice" in result.err) == (status == 2)


def test_two_versions_of_an_installation(steellb, tmp_path, write):
    """Both have the Service of the webhooks, on another port."""
    write("v1.yaml", service("webhook", kind="ClusterIP", ports=[{"port": 443}]))
    write("v2.yaml", service("webhook", kind="ClusterIP", ports=[{"port": 9443}]))
    assert steellb("check", "-f", tmp_path).out == "no faults\n"
    write("v2.yaml", service("webhook", ports=[{"port": 9443}]))
    assert "duplicate definition of Service" in steellb("check", "-f", tmp_path).out


@pytest.mark.linux
def test_run_assumes_cluster_ips_alone(steellb, tmp_path, write):
    """`pin` evaluates a folder as `run` does. A cluster IP only determines the family; a file without an object is an error."""
    write("all.yaml", pool("home", "192.0.2.0/29"), l2(), written("web"))
    with empty_state(tmp_path) as state:
        assert steellb("pin", "-f", tmp_path, state).out.startswith("1 Service pinned\n")
    assert '- ip: "192.0.2.0"' in (tmp_path / "pins.yaml").read_text()
    (tmp_path / "values.yaml").write_text("speaker: {}\n")
    assert steellb("pin", "-f", tmp_path).status == 2


# --- files of other programs ---

DEPLOYMENT = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\nspec:\n  replicas: 1\n  replicas: 2\n"


@pytest.mark.parametrize(("text", "note"), [
    ("apiVersion: v1\nbaseDomain: example.org\nmetadata: {name: lab}\n", "1 file without a Kubernetes object was skipped"),
    ("kind: Cluster\nmetadata: {name: lab}\n", "1 file without a Kubernetes object was skipped"),
    (DEPLOYMENT, "1 document of another kind was ignored (Deployment)"),
    ("apiVersion: metal3.io/v1alpha1\nkind: BareMetalHost\nmetadata: {name: n1}\n", "1 document of another kind was ignored"),
])
def test_a_file_of_another_program_is_skipped_with_a_note(steellb, write, tmp_path, text, note):
    write("pool.yaml", pool("home", "192.0.2.0/29"), l2())
    (tmp_path / "other.yaml").write_text(text)
    result = steellb("plan", "-o", "json", "-f", tmp_path)
    assert (result.status, len(result.json["pools"])) == (0, 1)
    (warning,) = result.json["warnings"]
    assert warning["message"].startswith(note)


@pytest.mark.parametrize("text", [
    "apiVersion: metallb.io/v1beta1\nmetadata: {name: home}\nspec: {addresses: [192.0.2.0/29]}\n",
    "kind: IPAddressPool\nmetadata: {name: home}\nspec: {addresses: [192.0.2.0/29]}\n",
    "apiVersion: v1\nmetadata: {name: web}\nspec: {type: LoadBalancer, ports: [{port: 80}]}\n",
    "apiVersion: v1\nkind: Service\nmetadata: {name: web}\nspec: {type: ClusterIP, type: LoadBalancer}\n",
    DEPLOYMENT + "apiVersion: v1\nkind: Service\nspec: {type: LoadBalancer}\n",
])
def test_a_mistake_in_an_object_that_is_read_is_not_skipped(steellb, tmp_path, text):
    (tmp_path / "object.yaml").write_text(text)
    assert steellb("check", "-f", tmp_path).status == 2


@pytest.mark.parametrize("name", ['"{{ .Release.Name }}-a"', "{{ name }}", "@NAME@", "%NAME%", "${NAME}", "$NAME", "<name>", "APP_NAME",
                                  "#@ data.values.name"])
def test_an_unrelated_template_is_skipped(steellb, tmp_path, write, name):
    write("pool.yaml", pool("home", "192.0.2.0/29"), l2())
    for kind, version in {"Pod": "v1", "Namespace": "v1", "Service": "v1", "Secret": "v1", "Job": "batch/v1",
                          "Gateway": "gateway.networking.k8s.io/v1"}.items():
        (tmp_path / f"{kind}.yaml").write_text(f"apiVersion: {version}\nkind: {kind}\nmetadata:\n  name: {name}\n")
    for command in (["check"], ["plan"], ["plan", "--against", tmp_path]):
        result = steellb(*command, "-f", tmp_path)
        assert result.status == 0, result.out + result.err


@pytest.mark.parametrize("text", ["# {{ a comment }}\nPOOL", "POOL---\nRULE", "RULE---\nPOOL"])
def test_braces_elsewhere_do_not_hide_a_syntax_error(steellb, tmp_path, text):
    misindented = "apiVersion: metallb.io/v1beta1\nkind: IPAddressPool\nmetadata:\n  name: home\n namespace: metallb-system\n"
    rule = "apiVersion: monitoring.coreos.com/v1\nkind: PrometheusRule\nmetadata: {name: a}\nspec: {text: '{{ $labels.pool }}'}\n"
    (tmp_path / "pool.yaml").write_text(text.replace("POOL", misindented).replace("RULE", rule))
    result = steellb("check", "-f", tmp_path)
    assert result.status == 2 and "pool.yaml:" in result.err


@pytest.mark.parametrize("name", ["@NAME@", "APP_NAME"])
def test_an_invalid_load_balancer_is_not_unrelated(steellb, tmp_path, name):
    (tmp_path / "web.yaml").write_text(f"apiVersion: v1\nkind: Service\nmetadata:\n  name: {name}\nspec: {{type: LoadBalancer}}\n")
    assert steellb("check", "-f", tmp_path).status != 0


@pytest.mark.parametrize("more", [{"stringData": {"password": "x"}}, {"sops": {}, "data": {"password": "ENC[AES256_GCM,data:x]"}}],
                         ids=["plain", "encrypted"])
def test_a_secret_in_another_namespace_is_a_fault(steellb, write, more):
    def check(*namespaces):
        secrets = [{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "bgp", "namespace": namespace},
                    "type": "kubernetes.io/basic-auth", **more} for namespace in namespaces]
        router = peer("tor", "198.18.0.1", passwordSecret={"name": "bgp", "namespace": "network"})
        return steellb("check", "-f", write("all.yaml", router, *secrets))

    result = check("network")
    assert result.status == 1
    assert "Secret bgp is in namespace network, but is read only from that of MetalLB: put it into metallb-system" in result.out
    assert (check().status, check("network", "metallb-system").status) == (0, 0)


@pytest.mark.linux
def test_a_request_goes_first_except_with_run(steellb, tmp_path, write):
    """`run` computes unpinned IPs at each start, so its order of allocation must not change."""
    dns = written("dns")
    dns["metadata"]["annotations"] = {"metallb.universe.tf/loadBalancerIPs": "192.0.2.0"}
    write("all.yaml", pool("home", "192.0.2.0/29"), l2(), written("any"), dns)
    assert services(steellb("plan", "-f", tmp_path, "-o", "json").json)["default/dns"][0] == ["192.0.2.0"]
    with empty_state(tmp_path, {"default/dns": "192.0.2.0"}) as state:  # a new request would go first
        steellb("pin", "-f", tmp_path, state)
    assert services(steellb("plan", "-f", tmp_path, "-o", "json").json)["default/any"][0] == ["192.0.2.0"]

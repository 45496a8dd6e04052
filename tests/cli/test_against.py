# SPDX-License-Identifier: Apache-2.0
"""plan --against: the effect of an edit on a running system."""
import pytest
from manifests import bgp, cluster, l2, node, peer, pool, service, web

EMPTY = {"addresses": [], "owners": [], "routes": []}


def changes(result):
    diff = result.json
    assert (diff["kind"], diff["version"]) == ("PlanDiff", 1)
    assert set(diff) - {"configuration", "requests", "unseen", "notEvaluated"} == {"kind", "version", "faults", "warnings", *EMPTY}
    return {key: diff[key] for key in EMPTY}


def compare(steellb, old, new):
    return steellb("plan", "--against", old, "-f", new, "-o", "json")


def test_nothing_changes(steellb, write):
    old = write("old.yaml", *cluster(), pool("home", "192.0.2.0/29"), l2(), bgp(), peer("tor", "198.18.0.1"), *web())
    result = compare(steellb, old, old)
    assert result.status == 0
    assert changes(result) == EMPTY
    assert steellb("plan", "-f", old, "--against", old).out.endswith("nothing changes\n")


def test_a_pool_edit_moves_an_address(steellb, write):
    old = write("old.yaml", *cluster(), pool("home", "192.0.2.0/29"), l2(), *web())
    new = write("new.yaml", *cluster(), pool("home", "192.0.2.128/29"), l2(), *web())
    result = compare(steellb, old, new)
    assert result.status == 3
    assert changes(result)["addresses"] == [
        {"namespace": "default", "name": "web", "from": ["192.0.2.0"], "to": ["192.0.2.128"]}
    ]
    text = steellb("plan", "-f", new, "--against", old)
    assert text.status == 3
    assert "default/web  192.0.2.0 -> 192.0.2.128" in text.out


def test_a_pool_that_vanishes(steellb, write):
    old = write("old.yaml", *cluster(), pool("home", "192.0.2.0/29"), l2(), *web())
    new = write("new.yaml", *cluster(), l2(), *web())
    result = compare(steellb, old, new)
    assert result.status == 3
    assert changes(result)["addresses"][0]["to"] == []
    assert "192.0.2.0 -> no address" in steellb("plan", "-f", new, "--against", old).out


def test_what_is_held_stays(steellb, write):
    """The new set alone would give 192.0.2.0 to the other Service; a running system would not."""
    old = write("old.yaml", *cluster(), pool("home", "192.0.2.0/29"), l2(), *web())
    new = write("new.yaml", *cluster(), pool("home", "192.0.2.0/29"), l2(), service("aaa"), *web())
    result = compare(steellb, old, new)
    assert result.status == 0
    assert changes(result)["addresses"] == [
        {"namespace": "default", "name": "aaa", "from": [], "to": ["192.0.2.1"]}
    ]
    assert "default/aaa  gets 192.0.2.1" in steellb("plan", "-f", new, "--against", old).out


def test_a_status_of_the_new_set_counts(steellb, write):
    old = write("old.yaml", *cluster(), pool("home", "192.0.2.0/29"), l2(), *web())
    new = write("new.yaml", *cluster(), pool("home", "192.0.2.0/29"), l2(), *web(status=["192.0.2.5"]))
    result = compare(steellb, old, new)
    assert result.status == 3
    assert changes(result)["addresses"][0]["to"] == ["192.0.2.5"]


def test_a_deleted_service_is_no_disturbance(steellb, write):
    old = write("old.yaml", *cluster(), pool("home", "192.0.2.0/29"), l2(), *web())
    new = write("new.yaml", *cluster(), pool("home", "192.0.2.0/29"), l2())
    result = compare(steellb, old, new)
    assert result.status == 0
    assert changes(result)["addresses"][0]["to"] == []


def test_a_service_that_is_no_load_balancer_any_more(steellb, write):
    old = write("old.yaml", *cluster(), pool("home", "192.0.2.0/29"), l2(), *web())
    new = write("new.yaml", *cluster(), pool("home", "192.0.2.0/29"), l2(), *web(kind="ClusterIP"))
    assert compare(steellb, old, new).status == 0


def test_a_service_that_leaves_for_another_class(steellb, write):
    old = write("old.yaml", *cluster(), pool("home", "192.0.2.0/29"), l2(), *web())
    new = write("new.yaml", *cluster(), pool("home", "192.0.2.0/29"), l2(), *web(loadBalancerClass="other"))
    assert compare(steellb, old, new).status == 3


def test_the_owner_moves(steellb, write):
    rest = [pool("home", "192.0.2.0/29"), l2(), *web()]
    old = write("old.yaml", *cluster("n1"), *rest)
    new = write("new.yaml", *cluster("n2"), *rest)
    result = compare(steellb, old, new)
    assert result.status == 4
    assert changes(result) == {
        **EMPTY,
        "owners": [{"namespace": "default", "name": "web", "address": "192.0.2.0", "from": "n1", "to": "n2"}],
    }
    assert "default/web  192.0.2.0: n1 -> n2" in steellb("plan", "-f", new, "--against", old).out


def test_the_owner_goes(steellb, write):
    """The address stays assigned but becomes unreachable, which is as disruptive as a changed address."""
    old = write("old.yaml", *cluster("n1"), pool("home", "192.0.2.0/29"), l2(), *web())
    new = write("new.yaml", *cluster("n1"), pool("home", "192.0.2.0/29"), *web())
    result = compare(steellb, old, new)
    assert result.status == 3
    assert [(c["from"], c["to"]) for c in changes(result)["owners"]] == [("n1", None)]
    text = steellb("plan", "-f", new, "--against", old)
    assert text.status == 3
    assert "n1 -> none" in text.out
    assert "no longer announced\n  default/web  192.0.2.0\n" in text.out


@pytest.mark.parametrize("drains, withdrawn, status", [
    ({"n1": "true"}, ["n1"], 4),
    ({"n1": "true", "n2": "true"}, [], 4),
    ({"n1": "true", "n2": "force"}, ["n2"], 4),
    ({"n1": "force", "n2": "force"}, ["n1", "n2"], 3),
])
def test_drained_nodes_withdraw_their_routes(steellb, write, drains, withdrawn, status):
    """The last route stays unless the drain is forced."""
    nodes, rest = cluster("n1", "n2"), [pool("home", "192.0.2.0/29"), bgp(), peer("tor", "198.18.0.1"), *web()]
    old = write("old.yaml", *nodes, *rest)
    for o in nodes:
        o["metadata"]["annotations"] = {"steellb.io/drain": drains.get(o["metadata"]["name"], "false")}
    result = compare(steellb, old, write("new.yaml", *nodes, *rest))
    assert [(r["change"], r["node"]) for r in result.json["routes"]] == [("removed", name) for name in withdrawn]
    assert result.status == status


def test_from_layer_2_to_bgp(steellb, write):
    """Announcing the same address by another protocol harms no known IP, but the files do not show whether the router works."""
    rest = [*cluster("n1"), pool("home", "192.0.2.0/29"), peer("tor", "198.18.0.1"), *web()]
    result = compare(steellb, write("old.yaml", *rest, l2()), write("new.yaml", *rest, bgp()))
    assert result.status == 4
    assert [(r["change"], r["prefix"]) for r in changes(result)["routes"]] == [("added", "192.0.2.0/32")]


def test_one_family_goes_off_the_network(steellb, write):
    """The peer takes IPv4 alone."""
    both = web(clusterIPs=["10.96.0.10", "fd00::10"], ipFamilyPolicy="RequireDualStack")
    rest = [*cluster("n1"), pool("home", "192.0.2.0/29", "2001:db8::/125"), *both]
    old = write("old.yaml", *rest, l2())
    new = write("new.yaml", *rest, bgp(), peer("tor", "198.18.0.1"))
    result = steellb("plan", "--against", old, "-f", new)
    assert result.status == 3
    assert "no longer announced\n  default/web  2001:db8::\n" in result.out


def test_route_attributes_change(steellb, write):
    rest = [node("n1"), pool("home", "192.0.2.0/29"), peer("tor", "198.18.0.1"), *web()]
    old = write("old.yaml", *rest, bgp(localPref=100))
    new = write("new.yaml", *rest, bgp(localPref=200, communities=["65000:1"]))
    result = compare(steellb, old, new)
    assert result.status == 4
    assert changes(result) == {
        **EMPTY,
        "routes": [
            {
                "change": "changed",
                "node": "n1",
                "peer": "tor",
                "prefix": "192.0.2.0/32",
                "from": {"localPref": 100, "communities": [], "asPathPrepend": 0},
                "to": {"localPref": 200, "communities": ["65000:1"], "asPathPrepend": 0},
            }
        ],
    }
    want = "changed  n1 to tor: 192.0.2.0/32 localPref 100 -> 192.0.2.0/32 localPref 200 communities 65000:1"
    assert want in steellb("plan", "-f", new, "--against", old).out


def test_routes_come_and_go(steellb, write):
    rest = [node("n1"), pool("home", "192.0.2.0/29"), bgp(), *web()]
    old = write("old.yaml", *rest, peer("left", "198.18.0.1"))
    new = write("new.yaml", *rest, peer("right", "198.18.0.1"))
    got = changes(compare(steellb, old, new))["routes"]
    assert [(r["change"], r["peer"], r["from"] is None, r["to"] is None) for r in got] == [
        ("removed", "left", False, True),
        ("added", "right", True, False),
    ]


def test_a_shared_route_outlives_one_of_its_services(steellb, write):
    """Both Services are inside one aggregate: the router sees no change when one goes."""
    rest = [node("n1"), pool("home", "192.0.2.0/29"), bgp(aggregationLength=29), peer("tor", "198.18.0.1"), *web()]
    other = [service("zzz"), *web()[1:]]
    other[1] = {**other[1], "metadata": {**other[1]["metadata"], "name": "zzz-1"}}
    other[1]["metadata"]["labels"] = {"kubernetes.io/service-name": "zzz"}
    old = write("old.yaml", *rest, *other)
    new = write("new.yaml", *rest)
    result = compare(steellb, old, new)
    assert changes(result)["routes"] == []
    assert len(changes(result)["addresses"]) == 1


def test_faults_replace_nothing(steellb, write):
    good = write("good.yaml", *cluster(), pool("home", "192.0.2.0/29"), l2(), *web())
    bad = write("bad.yaml", *cluster(), pool("home", "192.0.2.0/33"), l2(), *web())
    result = compare(steellb, good, bad)
    assert result.status == 1
    assert changes(result) == EMPTY
    assert result.json["faults"][0]["name"] == "home"
    back = compare(steellb, bad, good)
    assert back.status == 1
    assert back.json["faults"][0]["message"].startswith("in the set to compare against: ")


def test_several_paths_each(steellb, write):
    nodes, service_file = write("nodes.yaml", *cluster()), write("web.yaml", *web())
    old = write("old.yaml", pool("home", "192.0.2.0/29"), l2())
    new = write("new.yaml", pool("home", "192.0.2.128/29"), l2())
    result = steellb("plan", "-f", nodes, service_file, new, "--against", nodes, service_file, old)
    assert result.status == 3


def test_unreadable(steellb, write, tmp_path):
    good = write("good.yaml", *cluster())
    result = steellb("plan", "-f", good, "--against", tmp_path / "absent.yaml")
    assert (result.status, result.out) == (2, "")
    assert "absent.yaml" in result.err


def edits(result):
    return {(e["change"], e["kind"], e["name"]): {f["field"]: (f["from"], f["to"]) for f in e["fields"]}
            for e in result.json.get("configuration", ())}


def test_an_edit_of_the_configuration_is_shown_without_any_service(steellb, write):
    selector = {"matchLabels": {"zone": "a"}, "matchExpressions": [{"key": "rack", "operator": "In", "values": ["1", "2"]}]}
    steady = l2(nodeSelectors=[selector])
    steady["metadata"]["annotations"] = {"steellb.io/placement": "steady", "other.example/note": "ignored"}
    old = write("old.yaml", pool("home", "192.0.2.0/29"), l2(), bgp(), peer("tor", "198.18.0.1", holdTime="90s"))
    new = write("new.yaml", pool("home", "192.0.2.128/29", serviceAllocation={"priority": 5}), steady, peer("tor", "198.18.0.1"),
                pool("more", "192.0.2.64/29", autoAssign=False))
    result = compare(steellb, old, new)
    assert (result.status, changes(result)) == (4, EMPTY)
    assert edits(result) == {
        ("changed", "IPAddressPool", "home"): {"spec.addresses": ("[192.0.2.0/29]", "[192.0.2.128/29]"),
                                               "spec.serviceAllocation": (None, "present"), "spec.serviceAllocation.priority": (None, "5")},
        ("added", "IPAddressPool", "more"): {"spec.addresses": (None, "[192.0.2.64/29]"), "spec.autoAssign": (None, "false")},
        ("changed", "L2Advertisement", "lan"): {
            "annotation steellb.io/placement": (None, "steady"),
            "spec.nodeSelectors": (None, "[{matchLabels: {zone: a}, matchExpressions: [{key: rack, operator: In, values: [1, 2]}]}]")},
        ("removed", "BGPAdvertisement", "routed"): {},
        ("changed", "BGPPeer", "tor"): {"spec.holdTime": ("1m30s", None)}}
    text = steellb("plan", "-f", new, "--against", old).out
    assert "  changed  IPAddressPool home\n    spec.addresses: [192.0.2.0/29] -> [192.0.2.128/29]\n" in text
    assert "nothing changes" not in text


def test_defaults_that_the_api_server_adds_are_no_edit(steellb, write):
    old = write("old.yaml", pool("home", "192.0.2.0/29"), bgp(), peer("tor", "198.18.0.1"))
    new = write("new.yaml", pool("home", "192.0.2.0/29", autoAssign=True, avoidBuggyIPs=False),
                bgp(aggregationLength=32, aggregationLengthV6=128), peer("tor", "198.18.0.1", peerPort=179, passwordSecret={}))
    assert steellb("plan", "-f", new, "--against", old).out.startswith("No address or route of a Service in these files changes.\n")


def test_a_change_of_a_password_is_shown_without_the_password(steellb, write):
    def objects(password):
        return [peer("plain", "198.18.0.1", password=password), peer("safe", "198.18.0.2", passwordSecret={"name": "bgp"}),
                {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "bgp", "namespace": "metallb-system"},
                 "type": "kubernetes.io/basic-auth", "stringData": {"password": password}}]

    result = compare(steellb, write("old.yaml", *objects("sesame")), write("new.yaml", *objects("simsim")))
    assert edits(result) == {("changed", "BGPPeer", "plain"): {"spec.password": ("a password", "another password")},
                             ("changed", "BGPPeer", "safe"): {"spec.passwordSecret": ("a password", "another password")}}
    added = compare(steellb, write("none.yaml", l2()), write("new.yaml", *objects("simsim")))
    assert "sesame" not in result.out and "simsim" not in result.out + added.out

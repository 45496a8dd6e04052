# SPDX-License-Identifier: Apache-2.0
"""Node pools in `check`, `plan` and `explain`."""
import pytest
from manifests import endpoint, endpoints, l2, node, pool, service

FROM_NODES, ALLOW, MARK = "steellb.io/from-nodes", "steellb.io/allow-host-ports", "metallb.io/ip-allocated-from-pool"
OAK, ELM, FIR = "192.0.2.11", "192.0.2.12", "192.0.2.13"
V6 = {"clusterIP": "2001:db8:ffff::1", "clusterIPs": ["2001:db8:ffff::1"]}
DUAL = {"clusterIPs": ["10.96.0.10", "2001:db8:ffff::1"], "ipFamilyPolicy": "RequireDualStack"}


def annotated(obj, annotations):
    obj["metadata"].setdefault("annotations", {}).update(annotations)
    return obj


def node_pool(selector="", name="nodes", allow=None, **spec):
    return annotated(pool(name, **spec), {FROM_NODES: selector, **({ALLOW: allow} if allow else {})})


def host(name, *internal, external=(), ready="True", **labels):
    addresses = [{"type": kind, "address": ip} for kind, ips in (("InternalIP", internal), ("ExternalIP", external)) for ip in ips]
    return {**node(name, **labels), "status": {"addresses": addresses, "conditions": [{"type": "Ready", "status": ready}]}}


def hosts(ready="True"):
    return [host("oak", OAK, ready=ready, role="edge"), host("elm", ELM, ready=ready, role="db"), host("fir", FIR, ready=ready)]


def on_port(name, port, protocol="TCP", year=2020, **spec):
    made = service(name, ports=[{"port": port, "protocol": protocol}], **spec)
    made["metadata"]["creationTimestamp"] = f"{year}-01-01T00:00:00Z"
    return made


def listing(*ips, **spec):
    return annotated(service("web", status=ips, **spec), {MARK: "nodes"})


@pytest.fixture
def plan(steellb, write):
    """The IPs of each Service, or the reason why it is pending."""
    def run(*objects):
        result = steellb("plan", "-o", "json", "-f", write("all.yaml", *objects)).json
        assert result["faults"] == []
        assert all(s["layer2"] == s["bgp"] == [] for s in result["services"] if s.get("pool") == "nodes")
        return {s["name"]: s.get("addresses") or s["pending"]["message"] for s in result["services"]}
    return run


@pytest.mark.parametrize("selector, ips", [
    ("", [ELM, FIR, OAK]), ("role=edge", [OAK]), ("role == edge", [OAK]), ("role!=edge", [ELM, FIR]), ("role", [ELM, OAK]),
    ("!role", [FIR]), ("role in (db, edge),role notin (db)", [OAK])])
def test_the_selector(plan, selector, ips):
    assert plan(node_pool(selector), l2(), *hosts(), service("web")) == {"web": ips}


def test_families_and_external_ips(plan):
    nodes = [host("oak", OAK, "2001:db8::11", external=["198.51.100.1"]), host("elm", ELM, external=["198.51.100.1"])]
    assert plan(node_pool(), *nodes, service("four"), service("six", **V6), on_port("both", 81, **DUAL)) == {
        "four": ["198.51.100.1", ELM, OAK], "six": ["2001:db8::11"], "both": ["198.51.100.1", ELM, OAK, "2001:db8::11"]}
    assert "have no IPs of the Service's families" in plan(node_pool(), *hosts(), service("both", **DUAL))["both"]


def test_nodes_that_are_not_ready_or_drained(plan):
    drained = annotated(host("fir", FIR), {"steellb.io/drain": "true"})
    assert plan(node_pool(), host("oak", OAK), host("elm", ELM, ready="False"), drained, listing(OAK, ELM, FIR)) == {"web": [OAK]}
    assert plan(node_pool(), host("elm", ELM, ready="Unknown"), drained, listing(ELM)) == {"web": [FIR]}
    assert plan(node_pool(), *hosts("Unknown"), listing(OAK, ELM)) == {"web": [ELM, OAK]}
    assert "no node of pool nodes is ready" in plan(node_pool(), *hosts("Unknown"), service("web"))["web"]


def test_policy_local(plan):
    def listed(*items):
        return plan(node_pool(), *hosts(), listing(OAK, externalTrafficPolicy="Local"), endpoints("web", *items))["web"]
    ending = endpoint("198.18.0.1", "oak", ready=False, serving=True, terminating=True)
    assert listed(ending, endpoint("198.18.0.2", "elm", ready=True)) == [ELM]
    assert listed(ending, endpoint("198.18.0.2", "elm", ready=False)) == [OAK]
    assert listed(endpoint("198.18.0.1", "oak", ready=False), endpoint("198.18.0.2", "elm", ready=False)) == [OAK]
    assert listed() == [OAK]
    published, draining = endpoint("198.18.0.2", "elm", ready=True, serving=False), {**ending, "conditions": {"terminating": True}}
    assert listed(draining, published) == [OAK]
    assert listed(published) == [ELM]
    assert sorted(listed(endpoint("198.18.0.1", "oak", ready=True), published)) == sorted([OAK, ELM])
    new = service("web", externalTrafficPolicy="Local")
    assert "no ready node of pool nodes has a ready endpoint" in plan(node_pool(), *hosts(), new, endpoints("web"))["web"]


def test_a_full_list_is_stable(plan):
    nodes = [host(f"n{i:02}", f"192.0.2.{i}") for i in range(1, 31)]
    ips = [f"192.0.2.{i}" for i in range(1, 31)]
    assert plan(node_pool(), *nodes, service("web")) == {"web": ips[:16]}
    assert plan(node_pool(), *nodes, listing(*ips[14:])) == {"web": ips[14:]}
    assert plan(node_pool(), *nodes[:-1], listing(*ips[14:])) == {"web": [ips[0], *ips[14:-1]]}


def test_the_holder_keeps_a_port(plan):
    got = plan(node_pool("role=edge"), *hosts(), on_port("young", 53, year=2022, status=[OAK]), on_port("old", 53, year=2021),
               on_port("udp", 53, "UDP", year=2023))
    assert got["young"] == got["udp"] == [OAK]
    assert "port TCP/53 is already in use on the nodes of pool nodes by default/young" in got["old"]


@pytest.mark.parametrize("version", ["100", ""])
def test_a_port_that_was_added_while_no_controller_ran(plan, version):
    holder, edited = on_port("holder", 443, year=2022, status=[OAK]), on_port("edited", 443, status=[OAK, ELM])
    holder["metadata"]["resourceVersion"], edited["metadata"]["resourceVersion"] = "99", version
    assert "by default/holder" in plan(node_pool(), *hosts(), holder, edited)["edited"]


def on_host(ready, port=80):
    return {**endpoints("web", endpoint(OAK, "oak", ready=ready)), "ports": [{"port": port, "protocol": "TCP"}]}


@pytest.mark.parametrize("pod, ranges, is_listed", [
    (on_host(False), [], False), (on_host(True), [], True), (on_host(False, 8080), [], True),
    (on_host(True), ["198.51.100.0/24"], False), (on_host(True), ["198.51.100.0/24", " 192.0.2.0/24 "], True)])
def test_the_probes_of_a_pod_with_host_network(plan, pod, ranges, is_listed):
    assert plan(node_pool(), *hosts(), listing(OAK, loadBalancerSourceRanges=ranges), pod)["web"] == [ELM, FIR] + [OAK] * is_listed


def test_a_pod_with_host_network_keeps_its_port_while_it_starts(plan):
    got = plan(node_pool(), *hosts(), on_port("web", 80, year=2022, externalTrafficPolicy="Local"), on_host(False), on_port("old", 80))
    assert "would block the Pod's probes" in got["web"] and "by default/web" in got["old"]


@pytest.mark.parametrize("selector, is_free", [("role=db", True), ("role", False)])
def test_two_pools_compete_only_on_common_nodes(plan, selector, is_free):
    second = annotated(on_port("second", 80, year=2021), {"metallb.io/address-pool": "other"})
    got = plan(node_pool("role=edge"), node_pool(selector, "other"), *hosts(), on_port("first", 80), second)
    assert got["first"] == [OAK]
    assert got["second"] == [ELM] if is_free else "already in use" in got["second"]


@pytest.mark.parametrize("port", [22, 179, 2379, 2380, 6443, 7946, 9120, 9345, 10250, 10256, 30000, 32767, 50000])
def test_reserved_ports(plan, port):
    assert f"nodes use port TCP/{port} for" in plan(node_pool(allow="23"), *hosts(), on_port("web", port))["web"]
    assert plan(node_pool("role=edge", allow=f"1, {port}-{port + 1}"), *hosts(), on_port("web", port)) == {"web": [OAK]}


def test_beside_other_pools(plan):
    """Pools are tried in the usual order, and no Service changes its pool."""
    objects = [node_pool("role=edge"), *hosts(), l2()]
    assert plan(*objects, pool("lan", "198.18.0.1/32"), service("a"), service("b")) == {"a": ["198.18.0.1"], "b": [OAK]}
    assert plan(*objects, pool("wan", "198.18.0.0/30"), service("a", status=["198.18.0.1"]), service("b")) == {
        "a": ["198.18.0.1"], "b": [OAK]}
    assert plan(*objects, pool("lan", "198.18.0.0/30"), listing(OAK)) == {"web": [OAK]}
    assert plan(*objects, pool("lan", "198.18.0.0/30"), service("from-k3s", status=[OAK])) == {"from-k3s": [OAK]}
    assert plan(node_pool(), *hosts(), l2(), pool("lan", OAK + "/32"), listing(OAK, ELM, FIR)) == {"web": [ELM, FIR]}
    assert "autoAssign false" in plan(node_pool(autoAssign=False), *hosts(), service("web"))["web"]


@pytest.mark.parametrize("made, text", [
    *[(node_pool(value), f"annotation {FROM_NODES} is \"{value}\"") for value in ("a b", "a in (b", "a,", "=b", "a=b=c", "!a=b", "a>1")],
    *[(node_pool(allow=value), f"annotation {ALLOW} is \"{value}\"; write ports") for value in ("ssh", "0", "65536", "9-1", "22,")],
    (annotated(pool("nodes", "192.0.2.0/28"), {FROM_NODES: ""}), "spec.addresses must be []"),
    (annotated(node_pool(), {"steellb.io/keep": "1h"}), "steellb.io/keep does not work with")])
def test_invalid_values(steellb, write, made, text):
    out = steellb("check", "-f", write("all.yaml", made)).out
    assert text in out and "IPAddressPool" in out and "1 fault" in out


def test_a_static_pool_with_the_ip_of_a_node(steellb, write, plan):
    objects = [*hosts(), l2(), on_port("git", 22)]
    assert plan(pool("own", OAK + "/32"), *objects) == {"git": [OAK]}
    warning = f"takes a port away from the node with the IP {OAK}: nodes use port TCP/22 for SSH"
    assert warning in steellb("check", "-f", write("a.yaml", pool("own", OAK + "/32"), *objects)).out
    assert "TCP/22" not in steellb("check", "-f", write("b.yaml", annotated(pool("own", OAK + "/32"), {ALLOW: "22"}), *objects)).out


def test_explain(steellb, write):
    path = write("all.yaml", node_pool(), host("oak", OAK), host("elm", ELM, ready="False"), service("web"), on_port("git", 22),
                 endpoints("web", endpoint("198.18.0.1", "oak")))
    out = steellb("explain", "web", "-v", "-f", path).out
    assert "default/web uses the IPs of oak" in out and "elm is not listed, because it is not ready" in out
    assert ALLOW in steellb("explain", "git", "-f", path).out
    empty = write("empty.yaml", node_pool(), *hosts(), service("web"), endpoints("web"))
    assert "default/web does not answer" in steellb("explain", "web", "-f", empty).out


def test_an_invalid_configuration_does_not_take_the_ips_away(steellb, write):
    path = write("all.yaml", node_pool(), pool("bad", "nonsense"), *hosts(), listing(OAK, ELM, FIR))
    out = " ".join(steellb("explain", "web", "-v", "-f", path).out.split())
    assert "default/web uses the IPs of its nodes" in out and "configuration is invalid" in out and f"{FIR}, which it keeps" in out


def test_manifests_without_nodes(steellb, write):
    web = service("web", selector={"app": "web"})
    del web["spec"]["clusterIP"], web["spec"]["clusterIPs"]
    path = write("all.yaml", node_pool("role=edge"), web)
    assert steellb("check", "-f", path).out.splitlines()[-1] == "no faults"
    assert steellb("plan", "-o", "json", "-f", path).json["services"][0]["nodes"] == ["node-of-nodes"]


@pytest.mark.linux
def test_there_is_no_kube_proxy_without_a_cluster(steellb, write):
    result = steellb("pin", "-f", write("all.yaml", node_pool(), *hosts(), service("web")).parent)
    assert "needs a cluster with kube-proxy" in result.out + result.err


def test_a_variable_in_the_selector_is_no_fault(steellb, write, tmp_path):
    write("all.yaml", node_pool("role=${EDGE}"), l2())
    done = steellb("check", "-f", tmp_path)
    assert done.status == 0 and "${VARIABLE}" in done.out + done.err

# SPDX-License-Identifier: Apache-2.0
"""What `plan` says when an edit changes the endpoints of a Service, or relies on something unconfirmed.

tests/cluster/test_plan_oracle.py compares such answers with a real cluster.
"""
import copy
import json
import urllib.parse

import pytest
from manifests import SYSTEM, bgp, cluster, endpoint, endpoints, l2, metallb, peer, pool, service

from lab import api_server

IP = "192.0.2.240"
HOME = pool("home", "192.0.2.240/30")
MANAGED_BY = "endpointslice.kubernetes.io/managed-by"
CONTROLLER = "endpointslice-controller.k8s.io"
UNANNOUNCED = f"no longer announced\n  default/db  {IP}\n"


def db(app="db", **spec):
    return service("db", status=[IP], **({"selector": {"app": app}} if app else {}), **spec)


def pod(name="db-0", app="db", node="n1", ready=True, terminating=False, phase="Running", ip="198.18.1.1"):
    return {"apiVersion": "v1", "kind": "Pod",
            "metadata": {"name": name, "namespace": "default", "labels": {"app": app},
                         **({"deletionTimestamp": "2026-01-01T00:00:00Z"} if terminating else {})},
            "spec": {"nodeName": node, "containers": [{"ports": [{"name": "sql", "containerPort": 5432}]}]},
            "status": {"phase": phase, "podIP": ip, "conditions": [{"type": "Ready", "status": str(ready)}]}}


def published(serving=True, terminating=False, manager=CONTROLLER):
    """The slice of db-0 with publishNotReadyAddresses."""
    made = endpoints("db", {**endpoint("198.18.1.1", "n1", ready=True, serving=serving, terminating=terminating),
                            "targetRef": {"kind": "Pod", "name": "db-0"}})
    made["metadata"]["labels"][MANAGED_BY] = manager
    return made


def written(name="db", app="db", **spec):
    made = service(name, selector={"app": app}, **spec)
    del made["spec"]["clusterIP"], made["spec"]["clusterIPs"]
    return made


def key_of(o):
    return o["kind"], o["metadata"]["name"]


@pytest.fixture
def on_files(steellb, write):
    def plan(objects, *edited):
        replaced = {key_of(o): o for o in (*objects, *edited)}
        return steellb("plan", "--against", write("old.yaml", *objects), "-f", write("new.yaml", *replaced.values()))
    return plan


class Handler(api_server.Handler):
    """Unlike its base class, it filters lists by namespace and name."""

    def do_GET(self):
        url = urllib.parse.urlparse(self.path)
        namespace, resource = api_server.PATH.fullmatch(url.path).group(1, 2)
        name = dict(urllib.parse.parse_qsl(url.query)).get("fieldSelector", "").removeprefix("metadata.name=")
        found = self.server.list(resource)
        found["items"] = [o for o in found["items"]
                          if namespace in (None, o["metadata"].get("namespace")) and name in ("", o["metadata"]["name"])]
        if url.path.endswith(self.server.forbidden or "?"):
            self.refuse(403, "Forbidden", "not allowed")
        else:
            self.answer(200, found)


@pytest.fixture
def api():
    server = api_server.ApiServer(("127.0.0.1", 0))
    server.RequestHandlerClass, server.forbidden = Handler, None
    yield server
    server.shutdown()
    server.server_close()


@pytest.fixture
def on_cluster(steellb, write, api, tmp_path):
    def plan(objects, *edited):
        for o in map(copy.deepcopy, objects):
            o["metadata"].setdefault("annotations", {})["kubectl.kubernetes.io/last-applied-configuration"] = json.dumps(o)
            api.put(o["kind"].lower() + "s", o)
        api.write_kubeconfig(tmp_path / "kubeconfig")
        return steellb("plan", "--kubeconfig", tmp_path / "kubeconfig", "-f", write("edit.yaml", *edited))
    return plan


@pytest.fixture(params=["on_files", "on_cluster"])
def plan(request):
    return request.getfixturevalue(request.param)


BASE = [*cluster("n1", "n2"), HOME, l2()]


# --- publishNotReadyAddresses ---

@pytest.mark.parametrize("serving, terminating, status", [(True, False, 0), (True, True, 0), (False, False, 3), (False, True, 3)])
def test_no_longer_publishing_needs_a_serving_pod(plan, serving, terminating, status):
    result = plan([*BASE, db(publishNotReadyAddresses=True), published(serving, terminating)], db())
    assert (result.status, UNANNOUNCED in result.out) == (status, status == 3), result.out
    assert "nothing changes" not in result.out


def test_publishing_announces_an_unready_pod(plan):
    unready = published(serving=False)
    unready["endpoints"][0]["conditions"]["ready"] = False
    result = plan([*BASE, db(), unready], db(publishNotReadyAddresses=True))
    assert result.status == 0 and f"default/db  {IP}: none -> n" in result.out


def test_the_slices_of_others_stay(plan):
    result = plan([*BASE, db(publishNotReadyAddresses=True), published(serving=False, manager="mesh.example")], db("other"))
    assert result.status == 0, result.out


def test_assumed_pods_approve_nothing(on_files):
    publishing = written(publishNotReadyAddresses=True)
    for edited, cause in (written(), "no longer publishes"), (written(app="sql", publishNotReadyAddresses=True), "selector changes"):
        result = on_files([HOME, l2(), publishing], edited)
        assert result.status == 4 and cause in result.out and "files do not show its Pods" in result.out
    assert on_files([HOME, l2(), written()], publishing).status == 0


def test_assumed_pods_may_be_on_a_node_that_does_not_announce(on_files):
    local = written(externalTrafficPolicy="Local")
    assert on_files([HOME, l2(), written()], local).status == 0
    result = on_files([HOME, l2(nodeSelectors=[{"matchLabels": {"edge": "yes"}}]), written()], local)
    assert result.status == 4 and "policy Local" in result.out


def test_an_export_without_slices_hides_no_loss(on_files):
    objects = [*cluster(), HOME, l2(serviceSelectors=[{"matchLabels": {"tier": "a"}}]), db(labels={"tier": "a"})]
    assert on_files(objects, db(labels={"tier": "a", "team": "x"})).status == 0
    assert on_files(objects, db(labels={"tier": "b"})).status == 4


# --- selectors, ports and Pods ---

@pytest.mark.parametrize("other, status", [
    (pod("new", "sql", "n2"), 0), (pod("new", "sql", terminating=True), 0), (pod("new", "cache"), 3), (pod("new", "sql", ready=False), 3),
    (pod("new", "sql", phase="Succeeded"), 3), (pod("new", "sql", ip=""), 3), (pod("new", "sql", ip="2001:db8::7"), 3)])
def test_a_new_selector_uses_the_pods(plan, other, status):
    result = plan([*BASE, db(), published(), pod(), other], db("sql"))
    assert (result.status, UNANNOUNCED in result.out) == (status, status == 3), result.out


def test_pods_of_other_namespaces_are_not_selected(plan):
    other = pod("new", "sql")
    other["metadata"]["namespace"] = "shop"
    assert plan([*BASE, db(), published(), pod(), other], db("sql")).status == 3


@pytest.mark.parametrize("pods", [[], [pod("new", "sql")]])
def test_a_new_selector_needs_all_pods(on_files, pods):
    result = on_files([*BASE, db(), published(), *pods], db("sql"))
    assert result.status == 4 and "not evaluated: Service default/db: its selector changes" in result.out


def test_pods_that_cannot_be_read(on_cluster, api):
    api.forbidden = "/namespaces/default/pods"
    result = on_cluster([*BASE, db(), published(), pod()], db("sql"))
    assert result.status == 4 and "its Pods cannot be read" in result.out


def test_services_that_cannot_be_read(on_cluster, api):
    api.forbidden = "/services"
    result = on_cluster([*BASE, db(), published()], pool("home", "192.0.2.0/30"))
    assert result.status == 4 and "kind Service cannot be read" in result.out


def test_a_removed_selector_freezes_the_endpoints(plan):
    result = plan([*BASE, db(), published(), pod()], db(None))
    assert result.status == 4 and "loses its selector" in result.out


def test_a_first_selector_ends_the_mirroring(plan):
    assert plan([*BASE, db(None), published(manager="endpointslicemirroring-controller.k8s.io"), pod()], db("sql")).status == 3


@pytest.mark.parametrize("subset, status", [({"addresses": [{"ip": "198.18.1.2"}]}, 0), ({"notReadyAddresses": [{"ip": "198.18.1.1"}]}, 3),
                                            ({}, 3)])
def test_edited_endpoints_are_mirrored_again(plan, subset, status):
    edited = {"apiVersion": "v1", "kind": "Endpoints", "metadata": {"name": "db", "namespace": "default"}, "subsets": [subset]}
    result = plan([*BASE, db(None), published(manager="endpointslicemirroring-controller.k8s.io")], edited)
    assert result.status == status, result.out


@pytest.mark.parametrize("port, status", [({"targetPort": 5432}, 0), ({"targetPort": "sql"}, 0), ({"targetPort": "slq"}, 4),
                                          ({"targetPort": "sql", "protocol": "UDP"}, 4)])
def test_a_named_target_port_must_exist(plan, port, status):
    result = plan([*BASE, db(), published(), pod()], db(ports=[{"port": 80, **port}]))
    assert result.status == status and "nothing changes" not in result.out, result.out


@pytest.mark.parametrize("target", ["next", 9999])
@pytest.mark.parametrize("old, new, publishes, status", [
    ({}, {}, False, 0), ({}, {"ready": False}, False, 4), ({}, {"terminating": True}, False, 4), ({}, {"ready": False}, True, 0),
    ({}, {"ready": False, "phase": "Pending", "ip": ""}, True, 4), ({"terminating": True}, {"ready": False}, False, 4),
    ({"terminating": True}, {}, False, 0), ({"ready": False}, {}, False, 0)])
def test_only_pods_that_get_connections_have_the_target_port(plan, target, old, new, publishes, status):
    updated = pod("db-1", **{"ip": "198.18.1.2", **new})
    updated["spec"]["containers"][0]["ports"] = [{"name": "next", "containerPort": 9999}]
    before, after = (db(ports=[{"port": 80, "targetPort": port}], publishNotReadyAddresses=publishes) for port in ("sql", target))
    result = plan([*BASE, before, published(), pod(**old), updated], after)
    assert (result.status, "update the Pods first" in " ".join(result.out.split())) == (status, status == 4), result.out


@pytest.mark.parametrize("declared, target, status, words", [
    ([5432], 9999, 4, "port 80 would go to 9999/TCP, but the Pods that get its connections declare only other ports, such as 5432/TCP"),
    ([5432, 9999], 9999, 0, None), ([], 9999, 0, "assumed to listen on the new targetPort 9999/TCP"), ([8080], 5432, 0, None)])
def test_a_new_number_as_the_target_port(plan, declared, target, status, words):
    made = pod()
    made["spec"]["containers"][0]["ports"] = [{"containerPort": number} for number in declared]
    result = plan([*BASE, db(ports=[{"port": 80, "targetPort": 5432}]), published(), made], db(ports=[{"port": 80, "targetPort": target}]))
    assert result.status == status and (words in result.out if words else "targetPort" not in result.out), result.out


@pytest.mark.parametrize("ports, target", [
    ([{"port": 8080}], "8080/TCP"), ([{"port": 443, "targetPort": 81}], "81/TCP"), ([{"port": 5432, "protocol": "UDP"}], "5432/UDP"),
    ([{"port": 8080, "targetPort": 5432}], None), ([{"name": "a", "port": 5432}, {"name": "b", "port": 81}], None),
    ([{"name": "a", "port": 8080, "targetPort": 5432}, {"name": "b", "port": 81}], None)])
def test_a_port_that_replaces_another_one(plan, ports, target):
    result = plan([*BASE, db(ports=[{"port": 5432}]), published(), pod()], db(ports=ports))
    assert result.status == (4 if target else 0), result.out
    assert f"would go to {target}, but the Pods that get" in result.out if target else "targetPort" not in result.out


def test_a_replaced_port_beside_one_with_its_old_target(plan):
    kept = {"name": "b", "port": 81, "targetPort": 5432}
    before = db(ports=[{"name": "a", "port": 80, "targetPort": 5432}, kept])
    result = plan([*BASE, before, published(), pod()], db(ports=[{"name": "a", "port": 82, "targetPort": 7001}, kept]))
    assert result.status == 4 and "would go to 7001/TCP" in result.out, result.out


@pytest.mark.parametrize("declared, target, warns", [([5432], 81, True), ([5432], 5432, False), ([], 81, False)])
def test_the_target_port_of_a_new_service(plan, declared, target, warns):
    made = pod()
    made["spec"]["containers"][0]["ports"] = [{"containerPort": number} for number in declared]
    result = plan([*BASE, made], written(ports=[{"port": 80, "targetPort": target}]))
    assert (result.status, "targetPort" in result.out) == (0, warns), result.out


@pytest.mark.parametrize("label", ["service.kubernetes.io/service-proxy-name", "service.kubernetes.io/headless"])
@pytest.mark.parametrize("is_new", [False, True])
def test_a_label_that_hides_the_service_from_kube_proxy(plan, label, is_new):
    result = plan([*BASE, pod(), *(() if is_new else (db(), published()))], (written if is_new else db)(labels={label: ""}))
    assert result.status == (0 if is_new else 4), result.out
    assert result.out.count(f"kube-proxy ignores a Service with the label {label}.") == 1, result.out


def test_a_new_target_port_needs_the_pods_of_a_cluster(on_cluster, api):
    api.forbidden = "/namespaces/default/pods"
    result = on_cluster([*BASE, db(), published(), pod()], db(ports=[{"port": 80, "targetPort": 9999}]))
    assert result.status == 4 and "its Pods cannot be read" in result.out


@pytest.mark.parametrize("before, after, status", [(None, "mesh", 4), ("mesh", "other", 4), ("mesh", "mesh", 0), ("mesh", None, 0)])
def test_the_label_for_another_proxy(plan, before, after, status):
    def labeled(name):
        return db(labels={"service.kubernetes.io/service-proxy-name": name} if name else {"a": "b"})
    result = plan([*BASE, labeled(before), published()], labeled(after))
    assert (result.status, "kube-proxy ignores" in result.out) == (status, status == 4), result.out


@pytest.mark.parametrize("port, status", [("sql", 0), ("web", 4)])
def test_the_pods_of_a_new_selector_need_the_named_port(plan, port, status):
    other = pod("db-1", "next", ip="198.18.1.2")
    other["spec"]["containers"][0]["ports"][0]["name"] = port
    ports = [{"port": 80, "targetPort": "sql"}]
    result = plan([*BASE, db(ports=ports), published(), pod(), other], db("next", ports=ports))
    assert result.status == status, result.out


@pytest.mark.parametrize("marks", [{"labels": {"endpointslice.kubernetes.io/skip-mirror": "true"}},
                                   {"annotations": {"control-plane.alpha.kubernetes.io/leader": "{}"}}])
def test_endpoints_that_are_no_longer_mirrored(plan, marks):
    edited = {"apiVersion": "v1", "kind": "Endpoints", "metadata": {"name": "db", "namespace": "default", **marks},
              "subsets": [{"addresses": [{"ip": "198.18.1.1"}]}]}
    result = plan([*BASE, db(None), published(manager="endpointslicemirroring-controller.k8s.io")], edited)
    assert result.status == 3, result.out


def test_a_pod_with_other_labels_leaves(plan):
    assert plan([*BASE, db(), published(), pod()], pod(app="debug")).status == 3


def test_the_pods_of_a_deleted_node_leave(steellb, write):
    objects = [HOME, l2(), db(), published()]
    old, new = write("old.yaml", *cluster("n1", "n2"), *objects), write("new.yaml", *cluster("n2"), *objects)
    result = steellb("plan", "--against", old, "-f", new)
    assert result.status == 3 and UNANNOUNCED in result.out


def test_a_single_stack_loses_the_second_ip(plan):
    def dual(policy):
        return service("db", status=[IP, "2001:db8::1"], ipFamilyPolicy=policy, ipFamilies=["IPv4", "IPv6"],
                       clusterIPs=["10.96.0.10", "fd00::10"])
    both = pool("home", IP + "/32", "2001:db8::1/128")
    result = plan([*cluster(), both, l2(), dual("PreferDualStack"), published()], dual("SingleStack"))
    assert result.status == 3 and "2001:db8::1 -> " in result.out, result.out


# --- shared IPs ---

def sharer(name, port, key="key"):
    made = service(name, status=[IP], ports=[{"port": port}])
    made["metadata"]["annotations"] = {"metallb.io/allow-shared-ip": key}
    return made


@pytest.mark.parametrize("name, port", [("dns", 53), ("mail", 25)])
def test_the_edited_service_loses_a_shared_ip(plan, name, port):
    result = plan([*BASE, sharer("dns", 53), sharer("mail", 25)], sharer(name, port, "other"))
    assert result.status == 3 and f"addresses\n  default/{name}  {IP} -> " in result.out, result.out


@pytest.mark.parametrize("edited, status", [([sharer("dns", 53, "other"), sharer("mail", 25, "other")], 4),
                                            ([sharer("dns", 25), sharer("mail", 53)], 4), ([sharer("dns", 54), sharer("mail", 26)], 0)])
def test_services_do_not_change_together(on_cluster, edited, status):
    result = on_cluster([*BASE, sharer("dns", 53), sharer("mail", 25)], *edited)
    assert (result.status, "one at a time" in result.out) == (status, status == 4), result.out


# --- new Services ---

@pytest.mark.parametrize("addresses, spec, reason", [
    (IP + "/32", {}, "it would get no IP: "), (IP + "/30", {"loadBalancerIP": IP}, "it would get no IP: "),
    (IP + "/30", {}, "no node announces it: no Pod has the labels app=none")])
def test_a_new_service_that_would_not_work_is_named(plan, addresses, spec, reason):
    result = plan([*cluster(), pool("home", addresses), l2(), db(), published(), pod()], written("second", "none", **spec))
    assert result.status == 0 and f"warning: Service default/second: {reason}" in result.out, result.out
    assert result.out.splitlines()[-1].startswith("No IP in use is affected, but 1 new Service would not work. Compared the ")


def test_a_new_service_finds_its_pods(plan):
    result = plan([*BASE, db(), published(), pod()], written("second", ports=[{"port": 5432}]))
    assert result.status == 0 and "default/second  gets" in result.out and "warning" not in result.out, result.out


def test_a_service_that_was_pending_is_not_named_again(on_files):
    assert on_files([*cluster(), pool("home", IP + "/32"), l2(), db(), published(), service("waiting")]).out == "nothing changes\n"


# --- "nothing changes" ---

@pytest.mark.parametrize("edited", [db(labels={"a": "b"}), db(sessionAffinity="ClientIP"), db(ports=[{"port": 81, "targetPort": 80}]),
                                    {**db(), "metadata": {**db()["metadata"], "annotations": {"note": "x"}}},
                                    service("inner", kind="ClusterIP")])
def test_a_harmless_edit_is_a_change(plan, edited):
    result = plan([*BASE, db(), published()], edited)
    assert result.status == 0 and "No address or route of a Service" in result.out


def test_the_same_manifest_changes_nothing(plan):
    assert plan([*BASE, db(), published()], db()).out == "nothing changes\n"


def test_an_ignored_manifest_may_change_something(on_cluster):
    result = on_cluster([*BASE, db(), published()], {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "db"}})
    assert result.status == 0 and "nothing changes" not in result.out


# --- what the speakers have not confirmed ---

def state(node, *lines):
    made = metallb("ConfigurationState", "speaker-" + node)
    made["metadata"] = {"name": "speaker-" + node, "namespace": SYSTEM, "labels": {"metallb.io/node-name": node},
                        "annotations": {"steellb.io/interfaces": "\n".join(["speaker-" + node, *lines])}}
    return made


LINKS = ("eth0 02:00:00:00:00:01 192.0.2.1/24", "eth1 02:00:00:00:00:02 198.18.0.1/24")


@pytest.mark.parametrize("lines, interfaces, status", [
    ((*LINKS, "..."), ["eth0"], 0), ((*LINKS, "..."), ["enp9s0"], 4), ((*LINKS, "..."), ["eth0", "enp9s0"], 4),
    ((*LINKS, "..."), ["eth1"], 4), (LINKS, ["enp9s0"], 3), (None, ["eth0"], 4)])
def test_an_interface_needs_confirmation(on_cluster, lines, interfaces, status):
    result = on_cluster([*BASE, db(), published(), *(state(n, *lines) for n in ("n1", "n2") if lines)], l2(interfaces=interfaces))
    assert result.status == status, result.out


def test_an_interface_in_use_needs_no_confirmation(on_cluster):
    objects = [*cluster(), HOME, l2(interfaces=["eth0"]), db(), published()]
    assert on_cluster(objects, l2(interfaces=["eth0"], ipAddressPools=["home"])).status == 0


@pytest.mark.parametrize("edited, status", [
    (peer("tor", "198.18.0.1", connectTime="5s"), 0), (peer("tor", "198.18.0.1", nodeSelectors=[{}]), 0),
    (peer("tor", "198.18.0.2"), 4), (peer("tor", "198.18.0.1", peer_asn=64999), 4), (peer("tor", "198.18.0.1", password="new"), 4)])
def test_a_session_with_new_settings_is_not_confirmed(on_cluster, edited, status):
    result = on_cluster([*cluster(), HOME, bgp(), peer("tor", "198.18.0.1"), db(), published()], edited)
    assert (result.status, "session with BGPPeer tor" in result.out) == (status, status == 4), result.out


@pytest.mark.parametrize("subnet, status", [("192.0.2.1/24", 0), ("198.18.0.1/24", 4)])
def test_layer_2_replaces_routes_only_in_the_subnet(on_cluster, subnet, status):
    states = [state(n, "eth0 02:00:00:00:00:01 " + subnet) for n in ("n1", "n2")]
    assert on_cluster([*BASE, bgp(), peer("tor", "198.18.0.1"), db(), published(), *states], bgp(peers=["none"])).status == status


def test_a_second_session_is_enough(on_cluster):
    objects = [*cluster(), HOME, bgp(), peer("a", "198.18.0.1"), peer("b", "198.18.0.2"), db(), published()]
    assert on_cluster(objects, peer("a", "198.18.0.3")).status == 0

# SPDX-License-Identifier: Apache-2.0
"""The commands and the web UI show who announces a Service and which IP it holds, and not the plan. The API server is a mock."""
# ruff: noqa: F811
import concurrent.futures
import json
import time

import pytest

from lab.bgp import bgp_advertisement, bgp_object, bgp_peer
from lab.folder import endpoints, l2_advertisement, pool, service
from lab.netns import until
from lab.objects import pod
from test_causes import APP, IPS, NAMESPACE, VIP, cluster, ready, remove, server  # noqa: F401 - fixtures
from test_web import next_round, web  # noqa: F401 - a fixture

DOWN = [{"peer": "tor", "why": "connection refused"}]


def ago(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - seconds))


@pytest.fixture
def screens(cluster, web, tmp_path):
    """Returns the row and the page of default/web, as a new `steellb web` shows them."""
    def read():
        page = web("--no-open", "--kubeconfig", tmp_path / "kubeconfig")
        return rows(page.open("events"))["default/web"], page.service("default/web")
    return read


def rows(stream):
    """Those of the next round that has any."""
    while True:
        if found := {row["key"]: row for event in next_round(stream).values() if isinstance(event, dict) for row in event.get("put", ())}:
            return found


# --- who announces it ---

def by_bgp(cluster, *peers):
    remove(cluster, "l2advertisements", "servicel2statuses")
    cluster.api.put("bgpadvertisements", bgp_advertisement())
    cluster.api.put("bgppeers", *(bgp_peer(name, f"192.0.2.{254 - i}") for i, name in enumerate(peers)))
    for name in IPS:
        cluster.report(name)
        cluster.api.put("servicebgpstatuses", bgp_object("ServiceBGPStatus", name) | {
            "status": {"node": name, "serviceName": "web", "serviceNamespace": "default", "peers": list(peers)}})


def began(node):
    return [{"timeMs": 1000, "event": "began", "protocol": "bgp", "node": node, "to": node, "service": "default/web", "addresses": [VIP]}]


@pytest.mark.parametrize(("peers", "of_oak", "announces"), [
    (["tor"], {}, True), (["tor"], {"sessionsDown": DOWN}, False), (["tor", "spare"], {"sessionsDown": DOWN}, True),
    (["tor"], {"refuseIPv4": ["tor"]}, False), (["tor"], {"refuseIPv6": ["tor"]}, True)])
def test_a_node_announces_by_bgp_only_with_a_session(cluster, screens, peers, of_oak, announces):
    by_bgp(cluster, *peers)
    cluster.report("elm", history=began("elm"))
    cluster.report("oak", history=began("oak"), **of_oak)
    row, page = screens()
    assert row["bgp"] == ["elm", "fir", "oak"][:2 + announces]
    assert {lane["name"]: "toMs" not in lane["bars"][0] for lane in page["lanes"]} == {"elm · BGP": True, "oak · BGP": announces}
    assert [n["bgpServices"] for n in cluster.ask("status", "-o", "json").json["nodes"]] == [1, 1, announces]
    said = cluster.ask("explain", "web", "-o", "json").out
    assert ("oak reports that it announces" in said) == ("oak announces" in said) == announces


def test_no_node_has_a_session_while_the_configuration_is_invalid(cluster, screens):
    by_bgp(cluster, "tor")
    cluster.api.put("bgppeers", bgp_peer("spare", "192.0.2.253", bfdProfile="missing"))
    for name in IPS:
        cluster.report(name, sessionsDown=DOWN)
    cluster.expect("broken", "is not announced")
    assert screens()[0]["bgp"] == []


# --- who holds it ---

def test_the_ip_is_that_of_the_status_while_the_controller_has_not_changed_it(cluster, screens):
    cluster.api.put("ipaddresspools", pool("home", "192.0.2.248/30"))
    row, page = screens()
    assert (row["addresses"], row["pool"], [path["address"] for path in page["paths"]]) == ([VIP], "", [VIP])
    assert "192.0.2.248" not in " ".join(cluster.ask("explain", "web").out.split()).replace("would give it 192.0.2.248", "")
    assert "would give it 192.0.2.248" in cluster.ask("explain", "web", "-o", "json").out
    assert cluster.ask("explain", "192.0.2.248").status == 2
    assert "home: 0 of 4 addresses in use" in cluster.ask("status").out


def test_a_service_that_would_lose_its_ip_still_holds_it(cluster, screens):
    cluster.api.put("ipaddresspools", pool("home", "192.0.2.248/30", autoAssign=False))
    cluster.expect("broken", f"still has {VIP}, but would lose it")
    row, page = screens()
    assert (row["addresses"], row["layer2"], page["paths"][0]["address"]) == ([VIP], [cluster.owner], VIP)


def test_a_request_that_the_controller_has_not_fulfilled(cluster):
    """One of the other IPs of the pool would go to another node."""
    owners = set()
    for wanted in "192.0.2.241", "192.0.2.242", "192.0.2.243":
        cluster.service(loadBalancerIP=wanted)
        said = f"it has {VIP}, but the controller would give it {wanted}"
        verdict = cluster.ask("explain", "web", "-o", "json").json["verdict"]
        assert said in verdict and f"by Layer 2 from {cluster.owner}" in verdict and "should be" not in verdict
        assert f"default/web: {said}" in cluster.ask("status").out
        assert f"default/web  has {VIP}, but would get {wanted}" in cluster.ask("plan").out
        [planned] = cluster.ask("plan", "-o", "json").json["services"]
        assert (planned["currentAddresses"], planned["addresses"]) == ([VIP], [wanted])
        owners.add(planned["layer2"][0]["node"])
    assert owners != {cluster.owner}


@pytest.mark.parametrize("sessions_down", [[], DOWN])
def test_a_request_for_a_bgp_pool_does_not_break_the_layer_2_ip(cluster, sessions_down):
    cluster.api.put("ipaddresspools", pool("routed", "198.51.100.0/30"))
    cluster.api.put("l2advertisements", {**l2_advertisement(), "spec": {"ipAddressPools": ["home"]}})
    cluster.api.put("bgpadvertisements", {**bgp_advertisement(), "spec": {"ipAddressPools": ["routed"]}})
    cluster.api.put("bgppeers", bgp_peer("tor", "192.0.2.254"))
    for name in IPS:
        cluster.report(name, "accepted" if name == cluster.prober else None, sessionsDown=sessions_down)
    cluster.service(loadBalancerIP="198.51.100.1")
    said = f"it has {VIP}, but the controller would give it 198.51.100.1"
    assert "BGP" not in cluster.expect("healthy", f"by Layer 2 from {cluster.owner}", said)
    assert "should announce" not in cluster.ask("explain", "web", "-v").out
    assert f"default/web: {said}" in cluster.ask("status").out


def test_plan_tells_a_held_ip_from_a_predicted_one(cluster):
    cluster.api.put("services", service("late", selector=APP))
    said = cluster.ask("plan").out
    assert "default/late  is pending, but would get 192.0.2.241" in said and f"default/web  {VIP}  pool" in said
    cluster.api.put("ipaddresspools", pool("home", "192.0.2.248/30", autoAssign=False))
    assert f"default/web  has {VIP}, but would be pending" in cluster.ask("plan").out


def test_plan_names_the_routes_without_a_session(cluster):
    by_bgp(cluster, "tor")
    assert "not sent" not in cluster.ask("plan").out
    cluster.report("oak", sessionsDown=DOWN)
    [line] = (line for line in cluster.ask("plan").out.splitlines() if "not sent" in line)
    assert "oak" in line and "tor" in line and "elm" not in line
    assert [r["node"] for r in cluster.ask("plan", "-o", "json").json["services"][0]["bgp"] if r.get("sessionDown")] == ["oak"]


@pytest.mark.parametrize("holder", ["", "controller_1"])
def test_status_says_that_the_lease_was_released(cluster, holder):
    cluster.api.put("leases", {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
                               "metadata": {"name": "steellb-controller", "namespace": NAMESPACE},
                               "spec": {"holderIdentity": holder, "renewTime": ago(5)}})
    assert ("but none holds the Lease" in cluster.ask("status").out) == (holder == "")


def test_a_taken_ip_is_not_explained_by_a_change_of_the_sharing_key(cluster):
    cluster.api.put("services", service("second", loadBalancerIP=VIP, ports=[{"port": 81}]))
    said = cluster.ask("plan").out
    assert f"{VIP} is in use by default/web" in said and "can't change" not in said


# --- a dead node ---

def lose(cluster, name):
    for other in IPS.keys() - {name}:
        cluster.report(other, misses=[name], probeIntervalMs=0)


def test_a_service_with_pods_only_on_a_dead_node_is_broken(cluster):
    cluster.service(nodes=(cluster.third,))
    lose(cluster, cluster.third)
    cluster.expect("broken", "no Pod on a reachable node", f"have lost {cluster.third}")


@pytest.mark.parametrize("is_noticed", [False, True])
def test_an_invalid_configuration_is_not_blamed_for_a_dead_node(cluster, is_noticed):
    cluster.api.put("bgppeers", bgp_peer("spare", "192.0.2.253", bfdProfile="missing"))
    cluster.service(nodes=(cluster.owner,))
    lose(cluster, cluster.owner)
    if is_noticed:
        cluster.silence(cluster.owner)
        cluster.service(nodes=())
        cluster.api.put("pods", pod("web-1", cluster.owner, labels=APP, namespace="default") | {"status": ready("False")})
    cluster.expect("broken", "by no reachable node", "Warning: the configuration is invalid")
    status = cluster.ask("status", "-o", "json").json
    [cause] = (c["summary"]["cause"] for c in status["causes"] if c["services"])
    assert cluster.owner in cause and "configuration" not in cause
    parts = {part["part"]: part["text"] for part in status["parts"]}
    assert parts["connection forwarding"] == "not known" and "forwarding is unconfirmed" in parts["if a node dies"]


@pytest.mark.parametrize(("hold_s", "of_fir", "lost_s", "named_s"), [
    (11, None, 2, 11), (11, None, 15, None), (90, None, 15, 90), (90, None, 100, None), (11, 90, 15, 90), (90, 11, 15, None)])
def test_the_hold_time_is_the_negotiated_one(cluster, hold_s, of_fir, lost_s, named_s):
    by_bgp(cluster, "tor")
    cluster.service(nodes=("elm", "oak"))
    for name in "elm", "oak":
        cluster.report(name, misses=["fir"], holdSeconds={"tor": hold_s}, unreachedSince={IPS["fir"]: int(time.time()) - lost_s})
    cluster.report("fir", holdSeconds={"tor": of_fir} if of_fir else {})
    said = cluster.ask("explain", "web", "-o", "json").json["verdict"]
    assert (f"hold time of up to {named_s} s" in said) if named_s else ("hold time" not in said), said


@pytest.mark.parametrize(("lost_s", "is_named"), [(15, True), (100, False)])
@pytest.mark.parametrize(("nodes", "policy"), [(tuple(IPS), "Cluster"), (tuple(IPS), "Local"), (("fir",), "Cluster"), (("fir",), "Local")])
def test_the_hold_time_is_named_beside_another_cause(cluster, nodes, policy, lost_s, is_named):
    by_bgp(cluster, "tor")
    ports = [{"port": 53, "protocol": "UDP"}]
    cluster.service(ports=ports, externalTrafficPolicy=policy)
    cluster.api.put("endpointslices", endpoints("web", nodes) | {"ports": ports})
    for name in "elm", "oak":
        cluster.report(name, misses=["fir"], holdSeconds={"tor": 90}, unreachedSince={IPS["fir"]: int(time.time()) - lost_s})
    said = " ".join(cluster.ask("explain", "web").out.split())
    assert said.count("hold time of up to 90 s") == is_named, said


@pytest.mark.parametrize(("facts", "spec", "state"), [
    ({}, {}, "degraded"), ({"avoidsDeadNodes": True, "diversionObstacle": "IPVS"}, {}, "degraded"),
    ({"avoidsDeadNodes": True}, {}, "untested"),
    ({"probeIntervalMs": 1000}, {"ports": [{"port": 53, "protocol": "UDP"}]}, "degraded")])
def test_a_dead_node_with_an_endpoint_is_named_without_probes(cluster, facts, spec, state):
    cluster.service(**spec)
    slices = endpoints("web", tuple(IPS))
    cluster.api.put("endpointslices", slices | {"ports": spec.get("ports", slices.get("ports", []))})
    for name in cluster.owner, cluster.prober:
        cluster.report(name, misses=[cluster.third], **{"probeIntervalMs": 0, **facts})
    cluster.expect(state, f"have lost {cluster.third}")
    cluster.service(nodes=(cluster.owner, cluster.prober))
    assert cluster.third not in cluster.expect("untested")


def test_status_speaks_of_probes_only_if_they_have_run(cluster):
    assert "objects and probes show no problem" in cluster.ask("status").out
    for name in IPS:
        cluster.report(name, probeIntervalMs=0)
    assert "probe" not in cluster.ask("status").out.splitlines()[-1]


@pytest.mark.parametrize("label", [None, "service.kubernetes.io/service-proxy-name", "service.kubernetes.io/headless"])
def test_explain_shows_its_suspicions_without_probes(cluster, label):
    made = service("web", selector=APP, ports=[{"port": 80, "targetPort": 80 if label else 81}])
    made["metadata"]["labels"] = {label: ""} if label else {}
    cluster.api.put("services", made | {"status": {"loadBalancer": {"ingress": [{"ip": VIP}]}}})
    cluster.pod(ports=[{"containerPort": 80, "protocol": "TCP"}])
    assert "this may be why" not in cluster.ask("explain", "web", "-v").out
    for name in IPS:
        cluster.report(name, probeIntervalMs=0)
    result = cluster.ask("explain", "web", "-v")
    [line] = (line for line in result.out.splitlines() if "this may be why" in line)
    assert result.status == 0 and (label or "to port 81 of its Pods") in line


def test_the_headless_label_names_no_proxy(cluster):
    made = service("web", selector=APP)
    made["metadata"]["labels"] = {"service.kubernetes.io/headless": ""}
    cluster.api.put("services", made | {"status": {"loadBalancer": {"ingress": [{"ip": VIP}]}}})
    cluster.report(cluster.prober, "refused", finding={"problem": ["port-refuses", VIP, "80"]})
    assert "Remove that label" in cluster.ask("explain", "web").out


# --- a change on a cluster ---

@pytest.mark.parametrize("is_lost", [False, True])
def test_a_selector_for_pods_on_a_dead_node_is_not_approved(cluster, write, is_lost):
    cluster.api.put("pods", pod("next", cluster.third, labels={"app": "next"}, namespace="default")
                    | {"status": {"podIP": "198.18.1.9", **ready("True")}})
    slices = endpoints("web", tuple(IPS))
    slices["metadata"]["labels"]["endpointslice.kubernetes.io/managed-by"] = "endpointslice-controller.k8s.io"
    cluster.api.put("endpointslices", slices)
    if is_lost:
        lose(cluster, cluster.third)
    result = cluster.ask("plan", "-f", write("edit.yaml", service("web", selector={"app": "next"})))
    assert (result.status, "the speakers have lost" in result.out) == (4 * is_lost, is_lost), result.out


@pytest.mark.parametrize("down", [[], ["oak"], list(IPS)])
def test_the_routes_of_a_new_service_need_sessions(cluster, write, down):
    by_bgp(cluster, "tor")
    cluster.pod({"podIP": "198.18.1.9", **ready("True")})
    for name in down:
        cluster.report(name, sessionsDown=DOWN)
    result = cluster.ask("plan", "-f", write("edit.yaml", service("second", selector=APP)))
    assert result.status == 0 and result.out.count("  added  ") == len(IPS), result.out
    assert [line.split()[1] for line in result.out.splitlines() if "once the session is established" in line] == down
    assert ("no router would get a route" in result.out) == ("1 new Service would not work" in result.out) == (down == list(IPS))


def test_a_new_service_that_requests_a_taken_ip(cluster, write):
    said = cluster.ask("plan", "-f", write("edit.yaml", service("second", loadBalancerIP=VIP, ports=[{"port": 81}]))).out
    assert f"it would get no IP: {VIP} is in use by default/web" in said and "can't change" not in said


@pytest.mark.parametrize(("name", "is_assumed"), [("used", False), ("given", False), ("unknown", True)])
def test_plan_says_that_it_assumes_a_new_secret(cluster, write, name, is_assumed):
    cluster.api.put("bgppeers", bgp_peer("tor", "192.0.2.254", passwordSecret={"name": "used"}))
    given = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "given", "namespace": NAMESPACE},
             "type": "kubernetes.io/basic-auth", "stringData": {"password": "made-up"}}
    result = cluster.ask("plan", "-f", write("edit.yaml", given, bgp_peer("spare", "192.0.2.253", passwordSecret={"name": name})))
    assert (result.status, f"Secret {name} is assumed to exist" in result.out) == (0, is_assumed), result.out
    assert "assumed to exist" not in cluster.ask("plan").out


# --- a new Service ---

def create(cluster, age_s, ip=VIP):
    made = service("web", selector=APP)
    made["metadata"]["creationTimestamp"] = ago(age_s)
    cluster.api.put("services", made | {"status": {"loadBalancer": {"ingress": [{"ip": ip}] if ip else []}}})
    remove(cluster, "servicel2statuses")
    cluster.report(cluster.prober)


def get_first_pod(cluster, age_s):
    create(cluster, 3600)
    cluster.pod({"conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": ago(age_s)}]})


def get_advertisement(cluster, age_s):
    create(cluster, 3600)
    made = next(o for key, o in cluster.api.objects.items() if key[:2] == ("l2advertisements", NAMESPACE))
    made["metadata"]["creationTimestamp"] = ago(age_s)
    cluster.api.put("l2advertisements", made)


def lack_ip(cluster, age_s):
    create(cluster, age_s, None)


def lack_slices(cluster, age_s):
    create(cluster, age_s)
    cluster.pod()
    remove(cluster, "endpointslices")


@pytest.mark.parametrize("begin", [create, lack_ip, lack_slices, get_first_pod, get_advertisement])
def test_the_commands_wait_for_a_new_service(cluster, begin):
    begin(cluster, 0)
    with concurrent.futures.ThreadPoolExecutor() as threads:
        asked = [threads.submit(cluster.ask, "explain", "web"), threads.submit(cluster.ask, "status")]
        assert not concurrent.futures.wait(asked, timeout=1).done
        cluster.announce(cluster.owner)
        made = cluster.api.list("services")["items"][0]  # it keeps its age, because a command may be between two requests
        cluster.api.put("services", made | {"status": {"loadBalancer": {"ingress": [{"ip": VIP}]}}})
        cluster.api.put("endpointslices", endpoints("web", tuple(IPS)))
    assert [each.result().status for each in asked] == [0, 0], [each.result().out for each in asked]
    assert f"is announced: {VIP} by {cluster.owner}" in asked[0].result().out


@pytest.mark.parametrize(("begin", "age_s"), [(create, 8), (create, 60), (create, -60), (get_first_pod, 60), (get_advertisement, 60)])
def test_a_stuck_speaker_is_named(cluster, begin, age_s):
    begin(cluster, age_s)
    cluster.expect("broken", f"the speaker on {cluster.owner} may be starting or stuck")


def test_the_web_ui_shows_a_new_service_as_starting_until_it_is_overdue(cluster, web, tmp_path):
    create(cluster, 2)
    stream = web("--no-open", "--kubeconfig", tmp_path / "kubeconfig").open("events")
    row = rows(stream)["default/web"]
    assert (row["state"], row["layer2"]) == ("untested", []) and "is starting" in row["verdict"]
    assert until(lambda: "stuck" in json.dumps(rows(stream)), 30, "the speaker is named")

# SPDX-License-Identifier: Apache-2.0
"""What `steellb adopt` decides about frr-k8s and BGP, with MetalLB's manifests and an API server alone: the tests write Pods and statuses,
so a change times out at its first node. tests/nodes has the whole change."""
import json
import subprocess

import pytest

from lab.bgp import bgp_advertisement, bgp_peer
from lab.cluster import NAMESPACE, TYPES_AND_RIGHTS, ControlPlane, documents
from lab.folder import binary
from lab.netns import until
from lab.objects import node, pod, pool, service
from lab.programs import PATIENCE, folder_or_skip
from lab.reports import established

pytestmark = pytest.mark.full

NODES = ["elm", "oak"]
FRR, FRR_API, APPS = "frr-k8s-daemon", "frrk8s.metallb.io/v1beta1", "apps/v1"
ADOPTED, HOSTNAME, REVISION = "steellb.io/adopted", "kubernetes.io/hostname", "controller-revision-hash"
ROUTER = "192.0.2.1"
APPLY = ("--apply", "--image=registry.example/steellb:1")
KINDS = ("DaemonSet", "Deployment", "ControllerRevision", "Pod", "Node", "Service", "BGPPeer", "ConfigurationState", "FRRConfiguration",
         "BGPSessionState")


def made(api, kind, name, namespace=NAMESPACE, **fields):
    return {"apiVersion": api, "kind": kind, "metadata": {"name": name, "namespace": namespace}, **fields}


class Cluster:
    def __init__(self, plane, manifest):
        self.plane, self.admin = plane, plane.admin
        for kind in KINDS:
            self.admin.remove_all(kind)
        plane.apply_objects([o for o in manifest if o["kind"] in ("DaemonSet", "Deployment")])
        for name in "speaker", FRR:
            self.admin.set_status(self.daemon_set(name), {"observedGeneration": 1000})
            revision = made(APPS, "ControllerRevision", name, revision=1, data={})
            self.admin.create(self.owned(revision, name, "current"))
        for obj in (*(node(n, labels={HOSTNAME: n}) for n in NODES), pool("home", "198.18.0.0/28"), bgp_advertisement(),
                    bgp_peer("tor", ROUTER, 64513, 64512)):
            self.admin.apply(obj)
        self.admin.set_status(self.admin.apply(service("web")), {"loadBalancer": {"ingress": [{"ip": "198.18.0.1"}]}})
        self.admin.apply(made("discovery.k8s.io/v1", "EndpointSlice", "web", "default", addressType="IPv4",
                              endpoints=[{"addresses": ["198.18.9.1"], "nodeName": "elm", "conditions": {"ready": True}}]))
        self.admin.patch("EndpointSlice", "web", {"metadata": {"labels": {"kubernetes.io/service-name": "web"}}}, "default")
        self.speakers = {n: self.add_pod("speaker", n, "outdated") for n in NODES}
        for n in NODES:
            self.add_pod(FRR, n)
            self.configure(f"metallb-{n}", nodeSelector={"matchLabels": {HOSTNAME: n}})

    def daemon_set(self, name=FRR):
        return self.admin.get("DaemonSet", name, NAMESPACE, APPS)

    def patch(self, patch, name=FRR):
        self.admin.patch("DaemonSet", name, patch, NAMESPACE, APPS)

    def owned(self, obj, owner, revision):
        obj["metadata"].setdefault("labels", {})[REVISION] = revision
        uid = self.daemon_set(owner)["metadata"]["uid"]
        obj["metadata"]["ownerReferences"] = [{"apiVersion": APPS, "kind": "DaemonSet", "name": owner, "uid": uid}]
        return obj

    def add_pod(self, owner, where, revision="current"):
        new = pod(f"{owner}-{where}", where, labels={"app": "metallb", "component": owner})
        return self.plane.create_pod(self.owned(new, owner, revision), "192.0.2.9")

    def configure(self, name, namespace=NAMESPACE, **spec):
        self.admin.apply(made(FRR_API, "FRRConfiguration", name, namespace, spec=spec))

    def report(self, where, **fields):
        """As a speaker of SteelLB does."""
        state = made("metallb.io/v1beta1", "ConfigurationState", f"speaker-{where}")
        state["metadata"]["labels"] = {"metallb.io/node-name": where}
        report = {"type": "steellb.io/Report", "status": "True", "reason": "Report", "lastTransitionTime": "2026-01-01T00:00:00Z",
                  "message": json.dumps({"pod": self.speakers[where]["metadata"]["uid"], **fields})}
        self.admin.set_status(self.admin.create(state), {"conditions": [report]})

    def mark_adopted(self, **more):
        spec = self.daemon_set("speaker")["spec"]
        saved = {"containers": spec["template"]["spec"]["containers"], "updateStrategy": spec["updateStrategy"], **more}
        self.patch({"metadata": {"annotations": {ADOPTED: json.dumps(saved)}}}, "speaker")

    def avoided(self):
        affinity = self.daemon_set()["spec"]["template"]["spec"].get("affinity")
        terms = affinity["nodeAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]["nodeSelectorTerms"] if affinity else []
        return sorted(field["values"][0] for term in terms for field in term.get("matchFields", ()))

    def start(self, *flags):
        """Without kubectl, as in the hook of the chart."""
        return subprocess.Popen([binary(), "adopt", "--timeout=100ms", "--kubeconfig", self.plane.kubeconfig("admin"), *flags], text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env={"PATH": "/nonexistent"})

    def run(self, *flags):
        return " ".join(self.start(*flags).communicate(timeout=PATIENCE)[0].split())


@pytest.fixture(scope="module")
def installed():
    manifest = documents(folder_or_skip("metallb-chart") / "manifests" / "metallb-frr-k8s.yaml")
    with ControlPlane() as plane:
        plane.apply_objects([o for o in manifest if o["kind"] in TYPES_AND_RIGHTS])
        yield plane, manifest


@pytest.fixture
def cluster(installed):
    return Cluster(*installed)


@pytest.mark.parametrize("reporting, avoided", [([], ["elm"]), (NODES, NODES)], ids=["of MetalLB", "of SteelLB"])
def test_undo_with_outdated_speakers(cluster, reporting, avoided):
    """After MetalLB's manifests were applied again, its own speakers are outdated, and need their FRR until it is their turn."""
    cluster.mark_adopted()
    for n in reporting:
        cluster.report(n)
    said = cluster.run("--undo")
    assert "frr-k8s still runs on elm" in said and cluster.avoided() == avoided, said


def add_state(cluster, where, peer, status, vrf=""):
    state = cluster.admin.create(made(FRR_API, "BGPSessionState", f"{where}-{peer}-{vrf}0"))
    cluster.admin.set_status(state, {"node": where, "peer": peer, "vrf": vrf, "bgpStatus": status})


def test_states_that_leave_no_session(cluster):
    """They may be outdated, and speakers that get no session would then replace every node."""
    cluster.admin.remove_all("Service")
    add_state(cluster, "oak", ROUTER, "Active")
    said = cluster.run(*APPLY)
    assert "no BGP session would be waited for on oak" in said and ADOPTED not in str(cluster.daemon_set("speaker")), said
    assert "elm: replacing" in cluster.run(*APPLY, "--force")


def test_names_the_sessions_that_are_not_waited_for(cluster):
    cluster.admin.apply(bgp_peer("spare", "192.0.2.2", 64513, 64512))
    add_state(cluster, "oak", ROUTER, "Established")
    add_state(cluster, "oak", "192.0.2.2", "Active")
    said = cluster.run(*APPLY)
    assert "oak: FRR has no session with 192.0.2.2, so none is waited for" in said and "elm: replacing" in said, said
    assert said.count("FRR has no session") == 1


def test_frr_k8s_of_an_operator(cluster):
    assert "obstacle" not in cluster.run()
    owner = {"apiVersion": "operator.openshift.io/v1", "kind": "Network", "name": "cluster", "uid": "1", "controller": True}
    cluster.patch({"metadata": {"ownerReferences": [owner]}})
    said = cluster.run(*APPLY)
    assert "obstacle frr-k8s: Network cluster controls its DaemonSet" in said and "nothing is changed" in said, said


def test_stops_when_the_strategy_is_restored(cluster):
    process = cluster.start(*APPLY, "--timeout=20s")
    until(cluster.avoided, PATIENCE, "frr-k8s avoids a node")
    cluster.patch({"spec": {"updateStrategy": {"type": "RollingUpdate"}}})
    said = process.communicate(timeout=PATIENCE)[0]
    assert "no longer has the update strategy OnDelete" in said, said
    assert "frr-k8s still runs on elm" in cluster.run(*APPLY)
    assert cluster.daemon_set()["spec"]["updateStrategy"]["type"] == "OnDelete"


def test_frr_k8s_on_a_node_without_a_speaker(cluster):
    """steellb.io/return replaces toReceive only where a speaker runs."""
    cluster.add_pod(FRR, "fir")
    cluster.admin.patch("BGPPeer", "tor", {"metadata": {"annotations": {"steellb.io/return": "same-way"}}}, NAMESPACE, "metallb.io/v1beta2")
    assert "obstacle" not in cluster.run()
    neighbor = {"address": ROUTER, "asn": 64513, "toReceive": {"allowed": {"mode": "all"}}}
    cluster.configure("mine", bgp={"routers": [{"asn": 64512, "neighbors": [neighbor]}]})
    said = cluster.run(*APPLY)
    assert "obstacle frr-k8s: it would also end on fir, where no speaker runs" in said and "nothing is changed" in said, said
    cluster.add_pod("speaker", "fir")
    assert "obstacle" not in cluster.run()


@pytest.mark.parametrize("tag, is_read", [("v0.0.27", False), ("v0.0.19", False), ("v0.1.0", False), ("v0.0.18", True), ("main", True)])
def test_configuration_in_another_namespace(cluster, tag, is_read):
    containers = cluster.daemon_set()["spec"]["template"]["spec"]["containers"]
    containers = [dict(c, image="registry.example:5000/frr-k8s:" + tag) for c in containers]
    cluster.patch({"spec": {"template": {"spec": {"containers": containers}}}})
    cluster.configure("mine", "default", raw={"rawConfig": "!"})
    said = cluster.run()
    assert ("obstacle FRRConfiguration default/mine" in said) == is_read, said


@pytest.mark.parametrize("tag, spec, is_lost", [("v0.14.9", {}, True), ("v0.15.2", {}, False), ("v0.14.9", {"disableMP": True}, False),
                                                ("v0.14.9", {"dualStackAddressFamily": True}, False)])
def test_ipv6_routes_over_an_ipv4_session(cluster, tag, spec, is_lost):
    containers = cluster.daemon_set("speaker")["spec"]["template"]["spec"]["containers"]
    cluster.patch({"spec": {"template": {"spec": {"containers": [dict(c, image="quay.io/metallb/speaker:" + tag) for c in containers]}}}},
                  "speaker")
    for obj in pool("six", "2001:db8:ff::/120"), bgp_peer("tor", ROUTER, 64513, 64512, **spec):
        cluster.admin.apply(obj)
    six = cluster.admin.apply(service("six", ipFamilies=["IPv6"]))
    cluster.admin.set_status(six, {"loadBalancer": {"ingress": [{"ip": "2001:db8:ff::1"}]}})
    said = cluster.run()
    cluster.admin.delete("Service", "six", "default")
    assert ("obstacle BGPPeer tor: MetalLB before 0.15 sends IPv6 routes" in said) == is_lost, said
    assert not (is_lost and "Nothing would change" in said)


def test_keeps_what_another_installation_wrote(cluster):
    cluster.admin.remove_all("Pod")
    cluster.configure("metallb-elm", "default", nodeSelector={"matchLabels": {HOSTNAME: "elm"}})
    assert "frr-k8s: stopped" in cluster.run(*APPLY)
    assert [o["metadata"]["namespace"] for o in cluster.admin.list("FRRConfiguration")] == ["default"]


def test_node_with_another_hostname(cluster):
    """MetalLB's FRRConfiguration selects no node then."""
    cluster.admin.apply(node("oak", labels={HOSTNAME: "oak.example"}))
    said = cluster.run()
    assert f"note Node oak: its label {HOSTNAME} is not its name" in said, said
    assert "obstacle Service default/web: only elm announces it" in said, said

    cluster.mark_adopted()
    cluster.admin.remove_all("Pod")
    cluster.add_pod("speaker", "oak")
    said = cluster.run("--undo")
    assert f"Node oak: its label {HOSTNAME} is not its name" in said and "MetalLB is restored" in said, said


def test_one_address_in_two_vrfs(cluster):
    cluster.admin.apply(bgp_peer("red", ROUTER, 64513, 64512, vrf="red"))
    for n, down in zip(NODES, ("", "red"), strict=True):
        for vrf in "", "red":
            add_state(cluster, n, ROUTER, "Active" if vrf == down else "Established", vrf)
    said = cluster.run(*APPLY)
    saved = json.loads(cluster.daemon_set("speaker")["metadata"]["annotations"].get(ADOPTED, "{}"))
    assert saved.get("sessionsDown") == {"elm": {ROUTER: None}, "oak": {ROUTER + " in VRF red": None}}, said


def test_undo_waits_for_sessions_that_came_up(cluster):
    """Both were down during --apply. An interrupted --undo has given both nodes back, and FRR has no session yet."""
    cluster.mark_adopted(sessionsDown={n: {ROUTER: None} for n in NODES})
    cluster.report("elm", sessionsDown=[{"peer": "tor", "why": "refused"}])
    cluster.report("oak")
    cluster.run("--undo")
    for n in NODES:
        cluster.add_pod("speaker", n)
        cluster.add_pod(FRR, n)
    said = cluster.run("--undo")
    assert "FRR on oak has no session with peer tor" in said, said


def test_node_without_its_session_does_not_announce(cluster):
    add_state(cluster, "oak", ROUTER, "Active")
    said = cluster.run()
    assert "obstacle Service default/web: only elm announces it" in said, said


def test_second_run_keeps_the_only_node(cluster):
    """elm was cut off during the first run, and the DaemonSet no longer counts it."""
    cluster.mark_adopted()
    cluster.admin.delete("Pod", "speaker-elm", NAMESPACE, gracePeriodSeconds="0")
    said = cluster.run(*APPLY)
    assert "only oak announces it" in said and "replacing" not in said and not cluster.avoided(), said
    assert "oak: replacing" in cluster.run(*APPLY, "--force")


def test_second_run_continues_at_the_node_without_frr(cluster):
    cluster.mark_adopted()
    cluster.admin.delete("Pod", f"{FRR}-elm", NAMESPACE, gracePeriodSeconds="0")
    assert "elm: replacing" in cluster.run(*APPLY)


def test_return_path_of_a_peer_for_some_nodes(cluster):
    peer = bgp_peer("rack", "192.0.2.2", 64513, 64512, nodeSelectors=[{"matchLabels": {HOSTNAME: "oak"}}])
    peer["metadata"]["annotations"] = {"steellb.io/return": "same-way"}
    cluster.admin.apply(peer)
    neighbor = {"address": "192.0.2.2", "asn": 64513, "toReceive": {"allowed": {"mode": "all"}}}
    cluster.configure("mine", bgp={"routers": [{"asn": 64512, "neighbors": [neighbor]}]})
    said = cluster.run()
    assert f"obstacle FRRConfiguration {NAMESPACE}/mine" in said and "only on the nodes that its nodeSelectors select" in said, said


def test_says_that_a_change_is_unfinished(cluster):
    cluster.admin.apply(bgp_peer("tor", ROUTER, 64513, 64512, holdTime="90s"))

    def is_unfinished():
        said = cluster.run()
        assert ("a change is unfinished" in said) != ("Nothing would change" in said), said
        return "Partly MetalLB" in said and "steellb adopt --apply" in said and "steellb adopt --undo" in said

    assert not is_unfinished()
    assert "elm: replacing" in cluster.run(*APPLY)
    assert is_unfinished()
    cluster.admin.patch("Deployment", "controller", {"metadata": {"annotations": {ADOPTED: "{}"}}}, NAMESPACE, APPS)
    assert is_unfinished()  # as during --undo
    cluster.patch({"spec": {"updateStrategy": {"type": "RollingUpdate"}}}, "speaker")
    assert not is_unfinished()


def test_undo_needs_routes_for_replies(cluster):
    cluster.mark_adopted()
    cluster.admin.patch("BGPPeer", "tor", {"metadata": {"annotations": {"steellb.io/return": "same-way"}}}, NAMESPACE)
    assert "MetalLB ignores steellb.io/return" in cluster.run("--undo")
    neighbor = {"address": ROUTER, "asn": 64513, "toReceive": {"allowed": {"mode": "all"}}}
    cluster.configure("way-back", bgp={"routers": [{"asn": 64512, "neighbors": [neighbor]}]})
    said = cluster.run("--undo")
    assert "MetalLB ignores steellb.io/return" not in said and cluster.avoided(), said


# --- other modes and releases ---

def make_native(cluster, tag="v0.16.2", env=()):
    speaker = {"name": "speaker", "image": "quay.io/metallb/speaker:" + tag, "env": list(env)}
    cluster.patch({"spec": {"template": {"spec": {"containers": [speaker]}}}}, "speaker")


@pytest.mark.parametrize("env", [[], [{"name": "METALLB_BGP_TYPE", "value": "native"}]], ids=["absent", "native"])
@pytest.mark.parametrize("was_down", [False, True])
def test_native_mode_stops_at_a_lost_session(cluster, env, was_down):
    make_native(cluster, env=env)
    cluster.admin.remove_all("Service")
    cluster.mark_adopted(sessionsDown={"elm": {ROUTER: None}} if was_down else {})
    cluster.admin.patch("Pod", "speaker-elm", {"metadata": {"labels": {REVISION: "current"}}}, NAMESPACE)
    cluster.report("elm", sessionsDown=[{"peer": "tor", "why": "refused"}])
    said = cluster.run(*APPLY)
    assert ("oak: replacing" in said, "session with peer tor is not established on elm" in said) == (was_down, not was_down), said


@pytest.mark.parametrize(("address", "goes_on"), [(ROUTER, True), ("192.0.2.77", False), (None, False)])
def test_native_mode_waits_until_the_speaker_says_that_it_has_the_session(cluster, address, goes_on):
    make_native(cluster, env=[])
    cluster.admin.remove_all("Service")
    cluster.mark_adopted()
    cluster.admin.patch("Pod", "speaker-elm", {"metadata": {"labels": {REVISION: "current"}}}, NAMESPACE)
    cluster.report("elm", established=established(bgp_peer("tor", address, 64513, 64512)) if address else {})
    said = cluster.run(*APPLY)
    assert ("oak: replacing" in said, "session with peer tor is unknown on elm" in said) == (goes_on, not goes_on), said


def test_notes_for_the_native_mode(cluster):
    make_native(cluster)
    cluster.admin.apply(bgp_peer("tor", ROUTER, 64513, 64512, holdTime="90s"))
    assert "note" not in cluster.run()
    cluster.admin.apply(bgp_peer("tor", ROUTER, 64512, 64512, nodeSelectors=[{"matchLabels": {HOSTNAME: "oak"}}]))
    said = cluster.run()
    assert "note BGPPeer tor: routes without localPref" in said and "note Service default/web: only oak" in said, said


@pytest.mark.parametrize("tag, spec, is_longer", [
    ("v0.14.8", {"holdTime": "0s"}, True), ("v0.13.12", {"keepaliveTime": "60s"}, True), ("v0.14.9", {"holdTime": "0s"}, False),
    ("v0.14.8", {"holdTime": "180s"}, False), ("v0.14.8", {}, False)])
def test_timers_of_earlier_releases(cluster, tag, spec, is_longer):
    make_native(cluster, tag)
    cluster.admin.apply(bgp_peer("tor", ROUTER, 64513, 64512, **spec))
    assert ("obstacle BGPPeer tor: its timers" in cluster.run()) == is_longer


@pytest.mark.parametrize("spec, is_shorter", [({}, True), ({"holdTime": "90s"}, False), ({"ebgpMultiHop": True}, False)])
def test_the_shorter_default_hold_time(cluster, spec, is_shorter):
    cluster.admin.apply(bgp_peer("tor", ROUTER, 64513, 64512, **spec))
    said = cluster.run()
    assert ("note BGPPeer tor: if the router is FRR with default timers, the hold time falls to 11 s" in said) == is_shorter, said
    assert ("Nothing would change" in said) != is_shorter


@pytest.mark.parametrize("tag, label", [("v0.13.7", "obstacle"), ("v0.13.9", "note")])
def test_gossip_key_in_a_variable(cluster, tag, label):
    make_native(cluster, tag, [{"name": "METALLB_ML_SECRET_KEY", "valueFrom": {"secretKeyRef": {"name": "memberlist", "key": "k"}}}])
    assert f"{label} speaker: METALLB_ML_SECRET_KEY" in cluster.run()

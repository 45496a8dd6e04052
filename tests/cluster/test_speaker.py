# SPDX-License-Identifier: Apache-2.0
"""The speaker on a real API server, with exactly the permissions of MetalLB's speaker. No controller runs: addresses and slices
are written by hand."""
import json
import re
import signal
import subprocess
import time

import pytest

from lab.cluster import NAMESPACE
from lab.folder import EXCLUDE_LABEL, binary
from lab.netns import ENV, until
from lab.objects import endpoints, l2_advertisement, node, pool
from lab.plane import LAB, MANAGEMENT
from lab.programs import PATIENCE
from lab.roles import METALLB
from lab.speakers import (VIP, Speakers, assign, configure, events, is_served, natural_owner, statuses, until_event, until_state,
                          until_statuses)

pytestmark = [pytest.mark.kine, pytest.mark.plain]

OURS = {"metallb.io/node", "metallb.io/service-name", "metallb.io/service-namespace"}


@pytest.fixture
def plane(lab_plane):
    return lab_plane


# --- announcing ---


def start_two(plane, speakers):
    """On oak and elm, with one Service. Returns the node that owns its address, and the other one."""
    configure(plane)
    assign(plane)
    for name in ("oak", "elm"):
        speakers.start(name)
    owner = natural_owner(VIP, ("oak", "elm"))
    other = {"oak": "elm", "elm": "oak"}[owner]
    speakers.until_owned(VIP, owner)
    return owner, other


@pytest.mark.quick("Readiness decides who answers ARP, from a real API server")
def test_announces(plane, speakers):
    owner, _ = start_two(plane, speakers)
    event = until_event(plane, "nodeAssigned", "")
    assert event["message"] == f'announcing from node "{owner}" with protocol "layer2"'
    assert event["type"] == "Normal" and event["source"]["component"] == "metallb-speaker"
    until_statuses(plane, (owner, "web", []))
    status, = statuses(plane)
    assert status["metadata"]["name"].startswith("l2-")
    assert {k: v for k, v in status["metadata"]["labels"].items() if k in OURS} == {
        "metallb.io/node": owner, "metallb.io/service-name": "web", "metallb.io/service-namespace": "default"}
    ref, = status["metadata"]["ownerReferences"]
    assert (ref["kind"], ref["name"], ref.get("controller")) == ("Pod", f"speaker-{owner}", None)
    # Irrelevant changes cause no new announcement.
    plane.admin.patch("EndpointSlice", "web-1", {"metadata": {"labels": {"touched": "yes"}}})
    plane.admin.patch("Service", "web", {"metadata": {"labels": {"touched": "yes"}}})
    assign(plane, "later", "198.18.0.11")
    speakers.until_owned("198.18.0.11", natural_owner("198.18.0.11", ("oak", "elm")))
    assert sum(e.get("count", 1) for e in events(plane, "nodeAssigned")) == 1
    # Deleting the Service removes its announcement and status.
    plane.admin.delete("Service", "web")
    speakers.until_owned(VIP)
    until_statuses(plane, (natural_owner("198.18.0.11", ("oak", "elm")), "later", []))


def test_follows_the_endpoints(plane, speakers):
    configure(plane)
    assign(plane, nodes=["oak"], externalTrafficPolicy="Local")
    for name in ("oak", "elm"):
        speakers.start(name)
    speakers.until_owned(VIP, "oak")
    plane.admin.apply(dict(endpoints("web", ["elm"]), kind="EndpointSlice"))
    speakers.until_owned(VIP, "elm")
    until_statuses(plane, ("elm", "web", []))
    assert len(events(plane, "nodeAssigned")) == 2


@pytest.mark.quick("Readiness decides who answers ARP, from a real API server")
@pytest.mark.parametrize("conditions, answered", [
    ({"ready": True, "serving": False, "terminating": False}, True),  # publishNotReadyAddresses
    ({"ready": False, "serving": True, "terminating": True}, True),
    ({"ready": False, "serving": False}, False)])
def test_endpoint_conditions(plane, speakers, conditions, answered):
    configure(plane, ["oak"])
    assign(plane, nodes=["oak"], conditions=conditions, publishNotReadyAddresses=True)
    assign(plane, "other", "198.18.0.11", nodes=["oak"])
    speakers.start("oak")
    speakers.until_owned("198.18.0.11", "oak")
    speakers.until_owned(VIP, *(["oak"] if answered else []))


def test_node_inputs(plane, speakers):
    """The condition and the label move an address away and back."""
    owner, other = start_two(plane, speakers)
    plane.admin.patch("Node", owner, {"metadata": {"labels": {EXCLUDE_LABEL: ""}}})
    speakers.until_owned(VIP, other)
    until_statuses(plane, (other, "web", []))
    plane.admin.patch("Node", owner, {"metadata": {"labels": {EXCLUDE_LABEL: None}}})
    speakers.until_owned(VIP, owner)
    for status, name in (("True", other), ("False", owner)):
        plane.admin.patch("Node", owner, {"status": {"conditions": [
            {"type": "NetworkUnavailable", "status": status, "reason": "test", "message": ""}]}}, sub="status")
        speakers.until_owned(VIP, name)


def test_ignore_exclude_label(plane, speakers):
    configure(plane, ["oak"])
    plane.admin.patch("Node", "oak", {"metadata": {"labels": {EXCLUDE_LABEL: ""}}})
    assign(plane, nodes=["oak"])
    speakers.start("oak", "--ignore-exclude-lb")
    speakers.until_owned(VIP, "oak")


def test_class(plane, speakers):
    configure(plane, ["oak"])
    assign(plane, nodes=["oak"])
    assign(plane, "classy", "198.18.0.11", nodes=["oak"], loadBalancerClass="example.org/steel")
    speakers.start("oak", "--lb-class=example.org/steel")
    speakers.until_owned("198.18.0.11", "oak")
    assert speakers.owners(VIP) == set()


def test_excluded_interface(plane, speakers):
    configure(plane, ["oak"])
    assign(plane, nodes=["oak"])
    program = speakers.start("oak", files={"excludel2.yaml": "announcedInterfacesToExclude: ['^eth0$']\n"})
    until_statuses(plane, ("oak", "web", []))
    assert speakers.owners(VIP) == set()
    assert '"interface":"eth0"' not in "".join(x for x in program.log().splitlines() if "created ARP responder" in x)


def test_interfaces(plane, speakers):
    configure(plane, ["oak"], interfaces=["eth0", "eth1"])
    assign(plane, nodes=["oak"])
    speakers.start("oak")
    speakers.until_owned(VIP, "oak")
    until_statuses(plane, ("oak", "web", ["eth0", "eth1"]))
    plane.admin.patch("L2Advertisement", "lan", {"spec": {"interfaces": ["eth7"]}}, NAMESPACE)
    speakers.until_owned(VIP)
    until_statuses(plane, ("oak", "web", ["eth7"]))
    event = until_event(plane, "announceFailed", "")
    assert event["message"] == f'the interfaces specified by LB IP "{VIP}" doesn\'t exist in assigned node "oak" with ' \
                               'protocol "layer2"'
    plane.admin.patch("L2Advertisement", "lan", {"spec": {"interfaces": None}}, NAMESPACE)
    speakers.until_owned(VIP, "oak")
    until_statuses(plane, ("oak", "web", []))
    assert len(events(plane, "nodeAssigned")) == 1


def ask(plane, *words):
    command = plane.net.command(plane.ns, binary(), *words, f"--kubeconfig={plane.kubeconfig('admin')}")
    return subprocess.run(command, env=ENV, text=True, timeout=PATIENCE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout


def test_commands_know_the_interfaces(plane, speakers):
    """Speakers report their nodes' interfaces, using only MetalLB's permissions."""
    configure(plane, ["oak"], interfaces=["eno1"])
    plane.admin.apply(pool("far", "192.0.2.0/24"))
    assign(plane, nodes=["oak"])
    speakers.start("oak")
    state = plane.admin.until(lambda o: "!eno1" in o["metadata"].get("annotations", {}).get("steellb.io/interfaces", ""),
                              "ConfigurationState", "speaker-oak", NAMESPACE)
    # eth0 looks like the end of a Pod's link: a veth without an address.
    assert re.fullmatch(r"speaker-oak\neth1 (\w\w:){5}\w\w 192\.0\.2\.11/24\n!eno1\n\.\.\.\n!( [a-z-]+)*",
                        state["metadata"]["annotations"]["steellb.io/interfaces"])
    missing, outside = "has the interface eno1", "no node that announces it has an address in its network"
    for words in (["plan"], ["check"], ["status", "--cluster"]):
        until(lambda w=words: missing in ask(plane, *w), PATIENCE, f"{words} tells it")
        assert outside in ask(plane, *words)
    until(lambda: "oak reports " in ask(plane, "explain", "web", "-v"), PATIENCE, "oak has written its status")
    said = ask(plane, "explain", "web", "-v")
    assert "default/web: no node announces it.\nCause: No node has the interface eno1" in said
    assert "oak reports that it is elected, but has no interface to announce on" in said and "reports that it announces" not in said
    for words in (missing, outside):
        until(lambda w=words: any(e["reason"] == "doesNotFitNodes" and w in e["message"]
                                  for e in plane.admin.list("Event", NAMESPACE)), PATIENCE, f"an Event: {words}")
    plane.admin.patch("L2Advertisement", "lan", {"spec": {"interfaces": ["eth0"]}}, NAMESPACE)
    speakers.until_owned(VIP, "oak")
    until(lambda: missing not in ask(plane, "check"), PATIENCE, "it is mended")
    # With a gateway on a named link, the nodes need no address in the pool's subnet.
    plane.admin.patch("L2Advertisement", "lan", {"spec": {"interfaces": ["eth1"]}}, NAMESPACE)
    assert outside in ask(plane, "check")
    plane.admin.patch("L2Advertisement", "lan", {"metadata": {"annotations": {"steellb.io/gateway": "192.0.2.1"}}}, NAMESPACE)
    assert outside not in ask(plane, "check")


def test_without_membership(plane, speakers):
    """Every known node is taken to be alive, until its Node object goes."""
    configure(plane)
    assign(plane)
    owner = natural_owner(VIP, ("oak", "elm"))
    other = {"oak": "elm", "elm": "oak"}[owner]
    speakers.start(other, gossip=False).until_log("config reloaded")
    assert speakers.owners(VIP) == set()
    plane.admin.delete("Node", owner)
    speakers.until_owned(VIP, other)


# --- what is missing ---


def test_missing_link(plane, speakers):
    """One Event from one node for each change of what is missing; nothing once it is announced."""
    plane.admin.apply(pool("home", "198.18.0.10-198.18.0.99"))
    for name in ("oak", "elm"):
        plane.admin.create(node(name))
    assign(plane, nodes=["oak"])
    for name in ("oak", "elm"):
        speakers.start(name)
    until_event(plane, "notAnnounced", "no L2Advertisement and no BGPAdvertisement covers pool home")
    plane.admin.apply(l2_advertisement(serviceSelectors=[{"matchLabels": {"tier": "front"}}]))
    until_event(plane, "notAnnounced", "serviceSelectors of L2Advertisement")
    plane.admin.patch("Service", "web", {"metadata": {"labels": {"tier": "front"}}})
    until_event(plane, "nodeAssigned", "")
    found = events(plane, "notAnnounced")
    assert len(found) == 2 and all(e["type"] == "Warning" and e.get("count", 1) == 1 for e in found)


# --- statuses ---


def test_status_is_repaired(plane, speakers):
    configure(plane, ["oak"])
    assign(plane, nodes=["oak"])
    strangers = [{"apiVersion": "metallb.io/v1beta1", "kind": "ServiceL2Status",
                  "metadata": {"generateName": "l2-", "namespace": NAMESPACE,
                               "labels": {"metallb.io/node": name, "metallb.io/service-name": service_name,
                                          "metallb.io/service-namespace": "default"}}}
                 for name, service_name in (("elm", "web"), ("oak", "web"), ("oak", "gone"), ("elm", "elsewhere"))]
    for stranger in strangers:
        plane.admin.create(stranger)
    speakers.start("oak")
    # The node's existing status is reused. Another node's status is deleted if it is for our Service, and kept otherwise.
    until_statuses(plane, ("oak", "web", []), (None, None, []))
    kept = next(o for o in statuses(plane) if o.get("status"))
    plane.admin.delete("ServiceL2Status", kept["metadata"]["name"], NAMESPACE)
    plane.admin.until_gone("ServiceL2Status", kept["metadata"]["name"], NAMESPACE)
    until_statuses(plane, ("oak", "web", []), (None, None, []))
    kept = next(o for o in statuses(plane) if o.get("status"))
    plane.admin.set_status(kept, {"interfaces": [{"name": "eth9"}]})
    until_statuses(plane, ("oak", "web", []), (None, None, []))


# --- the configuration ---


def bgp_peer(name, **spec):
    return {"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer", "metadata": {"name": name, "namespace": NAMESPACE},
            "spec": {"myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.77", **spec}}


def test_configuration_state(plane, speakers):
    configure(plane)
    assign(plane)
    for name in ("oak", "elm"):
        speakers.start(name)
    owner = natural_owner(VIP, ("oak", "elm"))
    for name in ("oak", "elm"):
        state = until_state(plane, name, "Valid")
        assert state["metadata"]["labels"] == {"metallb.io/component-type": "speaker", "metallb.io/node-name": name}
        conditions = [(c["type"], c["status"], c["reason"]) for c in state["status"]["conditions"]]
        assert conditions[0] == ("configReconcilerValid", "True", "Reconciled")
        assert conditions[1:] in ([], [("steellb.io/Report", "True", "Reported")])  # the report follows later
    speakers.until_owned(VIP, owner)
    # An invalid peer affects only the nodes that it selects; current announcements continue.
    plane.admin.patch("Node", "oak", {"metadata": {"labels": {"rack": "1"}}})
    plane.admin.create(bgp_peer("peer1", bfdProfile="my-bfd-profile", nodeSelectors=[{"matchLabels": {"rack": "1"}}]))
    until_state(plane, "oak", "Invalid", "configuration error: peer peer1 referencing non existing bfd profile my-bfd-profile")
    until_state(plane, "elm", "Valid")
    assert speakers.owners(VIP) == {owner}
    plane.admin.create({"apiVersion": "metallb.io/v1beta1", "kind": "BFDProfile",
                        "metadata": {"name": "my-bfd-profile", "namespace": NAMESPACE}, "spec": {}})
    until_state(plane, "oak", "Valid")
    # Deleted by hand, it comes back.
    plane.admin.delete("ConfigurationState", "speaker-oak", NAMESPACE)
    until_state(plane, "oak", "Valid")


@pytest.mark.parametrize("peers, text", [
    ([bgp_peer("bgp-secret-fail", passwordSecret={"name": "bgp-secret-fail"})],
     'configuration error: parsing peer bgp-secret-fail secret ref not found for peer config '
     '"metallb-system"/"bgp-secret-fail"\nfailed to parse peer bgp-secret-fail password secret'),
    ([bgp_peer("b", bfdProfile="two"), bgp_peer("a", peerAddress="192.0.2.78", bfdProfile="one")],
     "configuration error: peer a referencing non existing bfd profile one")])
def test_configuration_errors(plane, speakers, peers, text):
    configure(plane, ["oak"])
    for bad in peers:
        plane.admin.create(bad)
    speakers.start("oak", gossip=False)
    until_state(plane, "oak", "Invalid", text)


def test_an_unusable_secret_is_a_key_of_the_report(plane, speakers):
    def named():
        state = plane.admin.find("ConfigurationState", "speaker-oak", NAMESPACE) or {}
        return [json.loads(c["message"]).get("unusableSecretOf")
                for c in state.get("status", {}).get("conditions", ()) if c["type"] == "steellb.io/Report"]
    configure(plane, ["oak"])
    plane.admin.create(bgp_peer("tor", passwordSecret={"name": "missing"}))
    speakers.start("oak", gossip=False)
    until(lambda: named() == ["tor"], PATIENCE, "the report names the peer")
    plane.admin.delete("BGPPeer", "tor", NAMESPACE)
    until(lambda: named() == [None], PATIENCE, "the report names no peer")


def test_announced_address_keeps_its_pool(plane, speakers):
    configure(plane, ["oak"])
    assign(plane, nodes=["oak"])
    speakers.start("oak")
    speakers.until_owned(VIP, "oak")
    plane.admin.delete("IPAddressPool", "home", NAMESPACE)
    until_state(plane, "oak", "Invalid", f"configuration error: IPAddressPool home must keep {VIP} while Service default/web uses it")
    assert speakers.owners(VIP) == {"oak"}
    plane.admin.set_status(plane.admin.get("Service", "web"), {"loadBalancer": None})
    until_state(plane, "oak", "Valid")
    assert speakers.owners(VIP) == set()


# --- the API server is gone ---


@pytest.mark.parametrize("how", ["pause", "kill"])
def test_api_server_gone(plane, speakers, how):
    """Announcements stay, another node takes over, and what was not written is written afterwards."""
    owner, other = start_two(plane, speakers)
    until_statuses(plane, (owner, "web", []))
    (plane.pause if how == "pause" else plane.kill)()
    try:
        time.sleep(2)  # the speakers notice
        assert speakers.owners(VIP) == {owner}
        speakers.programs[owner].kill()
        speakers.until_owned(VIP, other)
    finally:
        (plane.resume if how == "pause" else plane.start)()
    until(lambda: is_served(plane), PATIENCE, "the server has its resource types again")
    until_statuses(plane, (other, "web", []))
    if how == "pause":  # a server that has just started refuses an Event, and then it is lost, as with client-go
        until_event(plane, "nodeAssigned", other)
    speakers.until_owned(VIP, other)


# --- lifecycle ---


def test_leaves_at_sigterm(plane, speakers):
    """The other one takes over at once, not after a missed probe."""
    owner, other = start_two(plane, speakers)
    leaving = speakers.programs[owner]
    leaving.signal(signal.SIGTERM)
    speakers.until_owned(VIP, other, timeout=4)
    assert speakers.stop(owner) == 0
    assert "starting shutdown" in leaving.log()
    # After a restart, the speaker takes back its own address and no other.
    speakers.start(owner)
    speakers.until_owned(VIP, owner)


def test_waits_for_the_end_of_the_last_speaker(plane, speakers):
    """With the termination grace period of MetalLB's chart, 0, Kubernetes starts the new Pod while the old one still ends."""
    def start_second():
        second = speakers.start("oak", socket)
        until(lambda: "waiting until the other process exits" in second.log(), PATIENCE, "log line")
        return second

    def stop(speaker):
        assert speaker.stop() == 0
        plane.clients.remove(speaker)
    configure(plane)
    assign(plane)
    socket = f"--control-socket={plane.folder}/oak.sock"  # the new speaker must wait for this, too
    old = speakers.start("oak", socket)
    speakers.until_owned(VIP, "oak")
    stop(start_second())
    new = start_second()
    stop(old)
    speakers.until_owned(VIP, "oak")
    assert new.running() and "cannot" not in new.log()


BASE = {"METALLB_NODE_NAME": "oak", "METALLB_POD_NAME": "speaker-oak", "METALLB_NAMESPACE": NAMESPACE,
        "KUBECONFIG": "/nonexistent"}


@pytest.mark.parametrize("flags, env, status, said", [
    (["--no-such-flag"], {}, 2, "no-such-flag"),
    (["--gratuitous-arp-interval=x"], {}, 2, "gratuitous-arp-interval"),
    (["--help"], {}, 0, "ml-bindaddr"),
    (["-log-level", "loud"], {}, 1, "failed to initialize logging: failed to parse log level: loud"),
    (["--gratuitous-arp-interval=-1"], {}, 1, "invalid --gratuitous-arp-interval value, must be a non-negative integer number "
                                              "of seconds within bound"),
    (["--tls-min-version=1.3"], {}, 1, "failed to parse TLS flags"),
    ([], {"METALLB_BGP_DEBOUNCE_TIMEOUT": "0"}, 1, "invalid BGP debounce timeout value, must be a positive integer value"),
    ([], {"METALLB_BGP_TYPE": "quagga"}, 1, "METALLB_BGP_TYPE"),
    (["--frrk8s-secret-passthrough"], {}, 1, "--frrk8s-secret-passthrough requires METALLB_BGP_TYPE=frr-k8s"),
    (["--frrk8s-secret-passthrough"], {"METALLB_BGP_TYPE": "frr-k8s"}, 1,
     "--frrk8s-secret-passthrough requires --frrk8s-namespace to be set"),
    ([], {"METALLB_NODE_NAME": ""}, 1, "must specify --node-name or METALLB_NODE_NAME"),
    (["--ml-bindport=http"], {}, 1, "unable to parse ml-bindport"),
    (["--ml-secret-key-path=/nonexistent"], {}, 1, "failed to read memberlist secret key"),
    (["--fast-detect-min-timeout=100ms"], {}, 1, "must be a duration from 350ms to 5s"),
    (["--fast-detect=soon"], {}, 1, "invalid --fast-detect"),
    ([], {"EXCLUDE": "announcedInterfacesToExclude: ['(']"}, 1, "failed to parse announcedInterfacesToExclude from configMap"),
    ([], {"EXCLUDE": "announcedInterfacesToExclude: {"}, 1, "failed to parse announcedInterfacesToExclude from configMap"),
    ([], {}, 1, "failed to create k8s client")])
def test_exit_statuses(wires, tmp_path, flags, env, status, said):
    env = dict(BASE, STEELLB_CONFIG_DIR=str(tmp_path), **env)
    if "EXCLUDE" in env:
        (tmp_path / "excludel2.yaml").write_text(env.pop("EXCLUDE"))
    got = subprocess.run(wires.command("oak", binary(), "speaker", *flags), env=dict(ENV, **env), text=True, timeout=PATIENCE,
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert got.returncode == status, got.stdout
    assert said in got.stdout


def test_log_formats(plane, speakers):
    configure(plane, ["oak"])
    assign(plane, nodes=["oak"])
    lines = speakers.start("oak")
    line = json.loads(lines.until_log('"event":"serviceAnnounced"'))
    assert {k: line[k] for k in ("event", "ips", "level", "msg", "pool", "protocol", "service")} == {
        "event": "serviceAnnounced", "ips": VIP, "level": "info", "msg": "service has IP, announcing", "pool": "home",
        "protocol": "layer2", "service": "default/web"}
    assert list(line) == sorted(line)
    speakers.stop("oak")
    speakers.start("oak", "--log-format=text").until_log(" info service has IP, announcing ")


# --- beside MetalLB ---


@pytest.mark.full
def test_elects_as_metallb(plane, wires):
    """Two of MetalLB's speakers and two of ours on one LAN: for every address exactly one answers, the same as computed."""
    configure(plane, LAB)
    vips = [f"198.18.0.{i}" for i in range(10, 30)]
    for i, vip in enumerate(vips):
        assign(plane, f"s{i}", vip, nodes=["oak"])
    with Speakers(wires, plane, LAB) as speakers:
        for name in ("oak", "elm"):
            speakers.start(name)
        theirs = [METALLB.speaker(plane, wires, name, MANAGEMENT[name], gossip=True) for name in ("fir", "ash")]
        for vip in vips:
            speakers.until_owned(vip, natural_owner(vip, LAB), timeout=120)
        owners = {natural_owner(vip, LAB) for vip in vips}
        assert owners == set(LAB)  # else the addresses prove little
        until_statuses(plane, *((natural_owner(vip, LAB), f"s{i}", []) for i, vip in enumerate(vips)))
    for process in theirs:  # else they write again what is removed after the test
        process.kill()

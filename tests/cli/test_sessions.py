# SPDX-License-Identifier: Apache-2.0
"""A BGP session is established only if its speaker says so, and a refusal names its object. The API server is a mock."""
# ruff: noqa: F811
import pytest

from lab.bgp import bgp_peer
from lab.folder import service
from lab.reports import established
from test_causes import APP, IPS, cluster, ready, server  # noqa: F401 - fixtures
from test_observed import DOWN, by_bgp
from test_web import next_round, web  # noqa: F401 - a fixture

TOR = bgp_peer("tor", "192.0.2.254")


@pytest.fixture
def routed(cluster):
    """All nodes announce default/web to tor."""
    by_bgp(cluster, "tor")
    for name in IPS:
        cluster.report(name, established=established(TOR))
    return cluster


@pytest.fixture
def states(routed, web, tmp_path):
    """Returns the states of a node's sessions by peer, on which `status bgp` and the web UI agree."""
    def read(node):
        listed = {s["peer"]: s["state"] for s in routed.ask("status", "bgp", "-o", "json").json["sessions"] if s["node"] == node}
        stream, peers = web("--no-open", "--kubeconfig", tmp_path / "kubeconfig").open("events"), None
        while not peers:
            peers = next_round(stream).get("peers")
        assert listed == {peer["name"]: s["state"] for peer in peers for s in peer["sessions"] if s["node"] == node}
        return listed
    return read


def counted(cluster):
    """The column BGP PEERS."""
    return [line.split()[-2] for line in cluster.ask("status").out.splitlines()[1:4]]


@pytest.mark.parametrize(("of_oak", "state", "count", "announces"), [
    ({"established": established(TOR)}, "established", "1", True),
    ({"established": established(TOR), "error": "REFUSED"}, "established", "1", True),
    ({"established": {}, "sessionsDown": DOWN}, "down", "0", False),
    ({"established": {}}, "unknown", "0", False),
    ({"established": established(bgp_peer("tor", "192.0.2.77"))}, "unknown", "1", True)])
def test_all_readers_agree(routed, states, of_oak, state, count, announces):
    routed.report("oak", **of_oak)
    assert states("oak") == {"tor": state} and states("elm") == {"tor": "established"}
    assert routed.ask("status", "bgp").status == (state != "established")
    assert counted(routed) == ["1", "1", count]
    said = routed.ask("explain", "web", "-o", "json").out
    assert ("oak reports that it announces" in said, "peer tor is unknown on oak" in said) == (announces, state == "unknown")


@pytest.mark.parametrize(("edit", "state"), [
    ({"peerAddress": "192.0.2.77"}, "unknown"), ({"peerPort": 1179}, "unknown"), ({"peerASN": 64999}, "unknown"),
    ({"myASN": 64999}, "unknown"), ({"vrf": "red"}, "unknown"), ({"sourceAddress": "192.0.2.9"}, "unknown"),
    ({"dualStackAddressFamily": True}, "unknown"), ({"connectTime": "5s"}, "established")], ids=str)
def test_an_edit_that_the_speakers_have_not_applied(routed, states, edit, state):
    edited = TOR | {"spec": TOR["spec"] | edit}
    routed.api.put("bgppeers", edited)
    routed.report("elm", established=established(edited))
    assert (states("elm"), states("oak")) == ({"tor": "established"}, {"tor": state})


def test_a_new_peer_that_the_speakers_have_not_applied(routed, states, write):
    routed.api.put("bgppeers", bgp_peer("nobody", "192.0.2.77"))
    assert states("oak") == {"tor": "established", "nobody": "unknown"} and counted(routed) == ["1"] * 3
    assert "by BGP with 3 of 6 routes" in routed.ask("explain", "web", "-o", "json").json["verdict"]
    routed.pod({"podIP": "198.18.1.9", **ready("True")})
    lines = routed.ask("plan", "-f", write("edit.yaml", service("second", selector=APP))).out.splitlines()
    assert [line.split()[3] for line in lines if "once the session is established" in line] == ["nobody:"] * 3


@pytest.mark.parametrize(("has_session", "status"), [(True, 0), (False, 4)])
def test_plan_relies_only_on_a_reported_session(routed, write, has_session, status):
    routed.api.put("bgppeers", spare := bgp_peer("spare", "192.0.2.77"))
    for name in IPS:
        routed.report(name, established=established(TOR, *[spare] * has_session))
    nowhere = bgp_peer("tor", "192.0.2.254", nodeSelectors=[{"matchLabels": {"rack": "none"}}])
    result = routed.ask("plan", "-f", write("edit.yaml", nowhere))
    assert result.status == status, result.out


def test_the_sessions_of_a_lost_node_are_unknown(routed, states):
    for name in "elm", "fir":
        routed.report(name, misses=["oak"], established=established(TOR))
    assert states("oak") == {"tor": "unknown"} and counted(routed) == ["1", "1", "?"]


@pytest.mark.parametrize(("witnesses", "named_by_oak"), [(["elm"], []), (["elm", "fir"], ["fir"])], ids=["one witness", "outdated witness"])
def test_the_sessions_of_a_speaker_without_the_api_server_are_unknown(routed, states, witnesses, named_by_oak):
    routed.report("oak", withoutAPI=named_by_oak, established=established(TOR))
    for name in witnesses:
        routed.report(name, withoutAPI=["oak"], established=established(TOR))
    assert states("oak") == {"tor": "unknown"} and counted(routed) == ["1", "1", "?"]
    status, sessions = routed.ask("status"), routed.ask("status", "bgp")
    assert status.status == 1 and "The speaker on oak has lost its connection to the API server" in status.out, status.out
    assert sessions.status == 1 and "lost its connection to the API server" in sessions.out
    said = routed.ask("explain", "web", "-o", "json").out
    assert "by BGP with 2 of 3 routes" in said and "peer tor is unknown on oak" in said, said


def test_a_speaker_that_lists_only_failures_raises_no_alarm(routed, states):
    routed.report("oak")
    assert states("oak") == {"tor": "unknown"} and counted(routed) == ["1", "1", "?"]
    assert [routed.ask(*words).status for words in (["status"], ["status", "bgp"], ["explain", "web"])] == [0, 0, 0]
    assert "by BGP with 3 routes" in routed.ask("explain", "web", "-o", "json").json["verdict"]
    routed.report("oak", sessionsDown=DOWN)
    assert states("oak") == {"tor": "down"} and routed.ask("status").status == routed.ask("status", "bgp").status == 1


def test_a_refusal_names_its_object(routed):
    routed.api.put("bgppeers", bgp_peer("spare", "192.0.2.253", holdTime="1s"))
    [fault] = routed.ask("check", "-o", "json").json["faults"]
    routed.report("oak", error=f"configuration error: {fault['message']}", established=established(TOR))
    [cause] = (c["summary"]["cause"] for c in routed.ask("status", "-o", "json").json["causes"] if "refused by oak" in c["text"])
    assert "BGPPeer metallb-system/spare: " in cause and counted(routed) == ["1"] * 3


@pytest.mark.parametrize("words", [["status"], ["status", "-v"], ["plan"]], ids=" ".join)
@pytest.mark.parametrize("end", [{"kind": "received", "code": 514}, {"kind": "noOpen"}], ids=["notification", "no OPEN"])
def test_sessions_that_are_down_for_different_reasons(routed, words, end):
    why = "the peer sent a NOTIFICATION: OPEN Message Error, Bad Peer AS; it expects another AS number from this node"
    routed.report("elm", established={}, sessionsDown=[{"peer": "tor", "why": why, "end": end}])
    routed.report("fir", established={}, sessionsDown=DOWN)
    said = " ".join(routed.ask(*words).out.split())
    assert "is not established on elm " in said and "), nor on fir" in said, said


@pytest.mark.parametrize("nodes", [["oak"], list(IPS)], ids=["one node", "all nodes"])
def test_sessions_that_are_down_while_the_configuration_is_refused(routed, nodes):
    routed.api.put("bgppeers", bgp_peer("spare", "192.0.2.253", bfdProfile="nope"))
    error = f"configuration error: {routed.ask('check', '-o', 'json').json['faults'][0]['message']}"
    for name in IPS:
        sessions = {"established": {}, "sessionsDown": DOWN} if name in nodes else {"established": established(TOR)}
        routed.report(name, error=error, **sessions)
    down = f"BGP session with peer tor is not established on {', '.join(sorted(nodes))} (connection refused)"
    for words in ["status"], ["explain", "web", *["-v"] * (len(nodes) == 1)]:
        said = " ".join(routed.ask(*words).out.split())
        assert down in said and "nope" in said, said
    assert routed.ask("status").out.count(down) == 1

# SPDX-License-Identifier: Apache-2.0
"""`steellb run` does not show a Service as announced by BGP while its node has no session."""
import json
import subprocess
import urllib.request

from lab.bgp import ROUTER, SPEAKER, announced, bgp_peer, bridge, cable, speaker
from lab.folder import binary, steellb, until
from lab.peers import Bird, Neighbor


def states_in_the_web_ui(socket_path):
    with subprocess.Popen([binary(), "web", "--no-open", "--control-socket", socket_path], stdout=subprocess.PIPE, text=True) as web:
        try:
            link = next(word for line in web.stdout for word in line.split() if word.startswith("http://127.0.0.1"))
            with urllib.request.urlopen(link.rstrip("/") + "/events", timeout=30) as stream:
                rounds = (json.loads(next(stream).removeprefix(b"data: ")) for line in stream if line == b"event: peers\n")
                return [session["state"] for peer in next(filter(None, rounds)) for session in peer["sessions"]]
        finally:
            web.terminate()


def test_explain_status_and_the_history_follow_the_session(net):
    cable(net)
    with speaker(net, bgp_peer("router", ROUTER, 64513, connectTime="1s"), *announced("198.18.0.10")) as s:
        def history():
            return [(c["event"], c.get("reason") == "no-session")
                    for c in json.loads(steellb("status", "history", "-o", "json", "--control-socket", s.socket_path).stdout)]

        def expect(has_session, changes):
            s.until_status(lambda status: [e["bgpNodes"] for e in status["services"]] == [["speaker"] * has_session])
            until(lambda: history() == changes, 10, f"the history {changes}")
            done = steellb("explain", "web", "--control-socket", s.socket_path)
            assert done.returncode == ("peer router is not established" in done.stdout) == (not has_session), done.stdout
            assert states_in_the_web_ui(s.socket_path) == ["established" if has_session else "down"]

        expect(False, [])
        router = Bird(net, "router", 64513, ROUTER, [Neighbor(SPEAKER, asn=64512)]).start()
        expect(True, [("began", False)])
        router.stop()
        expect(False, [("began", False), ("ended", True)])


def test_a_session_without_a_carrier_does_not_count(net):
    bridge(net, ["oak"])
    Bird(net, "router", 64513, ROUTER, [Neighbor("192.0.2.11", asn=64512)]).start()
    objects = bgp_peer("router", ROUTER, 64513, connectTime="1s", holdTime="90s"), *announced("198.18.0.10", nodes=("oak",))
    with speaker(net, *objects, ns="oak", nodes=("oak",)) as s:
        for link, listed in (("up", ["oak"]), ("down", []), ("up", ["oak"])):
            net.run("lan", "ip", "link", "set", "oak", link)
            s.until_status(lambda status, listed=listed: [e["bgpNodes"] for e in status["services"]] == [listed])
        history = json.loads(steellb("status", "history", "-o", "json", "--control-socket", s.socket_path).stdout)
        assert [change["event"] for change in history] == ["began", "ended", "began"]

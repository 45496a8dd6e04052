# SPDX-License-Identifier: Apache-2.0
"""The rules process: its privileges, its death, and a kernel that makes it wait."""
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import time

import pytest
from test_run_endpoints import Web

from lab import netns, site, without_unix_sockets
from lab.folder import NODES, PATIENCE, ask, node, service
from lab.forwarding import Site, broken
from lab.netns import until
from lab.programs import only_child, rules_process

pytestmark = [pytest.mark.plain,
              pytest.mark.skipif(bool(netns.missing(tools=("ip", "nft"))), reason=str(netns.missing(tools=("ip", "nft"))))]
needs_root = pytest.mark.skipif(os.geteuid() != 0 or "4294967295" not in pathlib.Path("/proc/self/uid_map").read_text(),
                                reason="needs other users")

NET_ADMIN, NET_RAW = 1 << 12, 1 << 13
FEATURES = ("--forward-connections", "--avoid-dead-nodes", "--answer-ping", "--return-path")


def threads(pid):
    """The capabilities, the user and the number of own seccomp filters of each thread."""
    def fields(path):
        return dict(re.findall(r"^(\w+):\s+(\w+)", path.read_text(), re.MULTILINE))
    inherited = int(fields(pathlib.Path("/proc/self/status"))["Seccomp_filters"])
    return {(int(f["CapPrm"], 16), int(f["Uid"]), int(f["Seccomp_filters"]) - inherited)
            for f in map(fields, pathlib.Path(f"/proc/{pid}/task").glob("*/status"))}


def has_ended(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().split()[2] == "Z"
    except OSError:
        return True


def rule_handles(net, name):
    return re.findall(r"^\t\t.* # handle \d+$", net.run(name, "nft", "--stateless", "--handle", "list", "ruleset"), re.MULTILINE)


@pytest.fixture
def speakers(net):
    with Site(net, NODES) as made:
        made.start(flags=FEATURES)
        made.until_active()
        yield made


# --- speakers ---


def test_only_the_rules_process_of_a_speaker_has_net_admin(speakers):
    speaker = speakers.processes["oak"].pid
    assert threads(speaker) == {(NET_RAW, 0, 1)}
    assert threads(rules_process(speaker)) == {(NET_ADMIN | NET_RAW, 0, 1)}
    held = speakers.net.run("oak", "ss", "-Hanp", "-A", "tcp,udp,raw,packet").splitlines()
    assert [line.split()[4] for line in held if "steellb-rules" in line] in ([], ["[0]:*"]), "it receives nothing from the network"


@pytest.mark.parametrize("victim, status", [("speaker", -signal.SIGKILL), ("rules", 1)])
def test_killing_either_process_breaks_no_connection(speakers, victim, status):
    connections = [c for name in NODES for c in speakers.open_through(name)]
    speakers.steer("elm")
    for _ in range(2):
        speaker = speakers.processes["elm"]
        rules = rules_process(speaker.pid)
        os.kill(rules if victim == "rules" else speaker.pid, signal.SIGKILL)
        assert broken(connections) == 0
        assert speaker.wait(PATIENCE) == status
        until(lambda rules=rules: has_ended(rules), PATIENCE, "the end of the rules process")
        assert broken(connections) == 0
        speakers.start("elm", flags=FEATURES)
        speakers.until_active()
        assert broken(connections) == 0
        assert ask(speakers.socket_path("elm"))["rules"].get("obstacle") is None


def test_a_signal_to_both_processes_is_a_clean_stop(speakers):
    speaker = speakers.processes["oak"]
    rules = rules_process(speaker.pid)
    os.kill(rules, signal.SIGTERM)
    time.sleep(0.3)
    speaker.terminate()
    assert speaker.wait(PATIENCE) == 0 and has_ended(rules)
    assert set(re.findall(r"steellb_([a-z]+)", speakers.net.run("oak", "nft", "list", "tables"))) == {"relay"}


def test_a_speaker_works_while_its_rules_process_waits(speakers):
    """A stopped process stands for one that waits for the transaction of another program."""
    rules = rules_process(speakers.processes["oak"].pid)
    os.kill(rules, signal.SIGSTOP)
    speakers.api.put("services", {**service("new"), "status": {"loadBalancer": {"ingress": [{"ip": "198.18.64.9"}]}}})
    speakers.api.put("nodes", {**node("oak"), "metadata": {"name": "oak", "annotations": {"steellb.io/drain": "true"}}})
    speakers.until_status("oak", lambda s: "the rules process does not answer" in s.get("reason", ""))
    assert all(m["alive"] for name in NODES for m in ask(speakers.socket_path(name))["members"])
    assert "198.18.64.9" not in speakers.net.run("oak", "nft", "list", "ruleset")
    os.kill(rules, signal.SIGCONT)
    until(lambda: "198.18.64.9" in speakers.net.run("oak", "nft", "list", "ruleset"), PATIENCE, "the new IP")
    speakers.until_status("oak", lambda s: s["active"] and s.get("connections") == 0)
    os.kill(rules, signal.SIGSTOP)
    assert "connections" not in speakers.whole_status("oak")["connectionForwarding"], "an old count is not repeated"
    os.kill(rules, signal.SIGCONT)


def test_a_new_ip_leaves_the_relay_rules_alone_unless_they_are_damaged(speakers):
    def add(ip):
        speakers.api.put("services", {**service("new"), "status": {"loadBalancer": {"ingress": [{"ip": ip}]}}})
        until(lambda: ip in speakers.net.run("oak", "nft", "list", "set", "ip", table, "addresses"), PATIENCE, "the new IP")
        return rule_handles(speakers.net, "oak")

    table = re.search(r"steellb_relay_\w+", speakers.net.run("oak", "nft", "list", "tables"))[0]
    ips = (f"198.18.64.{i}" for i in range(100, 200))
    # On a busy machine, a late test can change the order of the peers.
    until(lambda: add(next(ips)) == add(next(ips)), 2 * PATIENCE, "the same rules")
    complete = len(rule_handles(speakers.net, "oak"))
    speakers.net.run("oak", "nft", "flush", "chain", "ip", table, "learn")
    assert len(add(next(ips))) == complete


def test_forwarding_needs_no_unix_socket(net):
    with Site(net, ("oak", "elm")) as pair:
        pair.start("oak", flags=FEATURES)
        pair.start("elm", flags=(*FEATURES, "--control-socket="), prefix=(sys.executable, "-B", without_unix_sockets.__file__))
        pair.until_active("oak")
        connections = pair.open_through("oak")
        pair.steer("elm")
        assert broken(connections) == 0
        pair.processes["elm"].terminate()
        assert pair.processes["elm"].wait(PATIENCE) == 0


# --- steellb run ---


@needs_root
def test_both_processes_of_run_change_the_user(net):
    with site.Site(net) as hosts:
        hosts.write().args.append("--user=nobody")
        subprocess.run(["chmod", "-R", "a+rX", net.folder], check=True)
        pid = hosts.start().processes[hosts.settled()].pid()
        assert threads(pid) == {(NET_RAW, 65534, 1)}
        assert threads(rules_process(pid)) == {(NET_ADMIN, 65534, 1)}
        assert hosts.ask()


def test_the_failure_of_another_node_does_not_rewrite_the_dnat_rules(net):
    with site.Site(net) as hosts:
        owner = hosts.write().start().settled()
        before = until(lambda: rule_handles(net, owner), PATIENCE, "the rules")
        with net.socket(owner, None, socket.AF_NETLINK, socket.SOCK_RAW, 12) as events:  # NETLINK_NETFILTER
            events.bind((0, 1 << 6))  # NFNLGRP_NFTABLES
            events.setblocking(False)
            hosts.servers[next(n for n in site.NODES if n != owner)].status = 500
            until(lambda: any(s.get("notReadyOn") for s in hosts.processes[owner].status()["services"]), PATIENCE, "the new plan")
            with pytest.raises(BlockingIOError):
                events.recv(1)
        assert rule_handles(net, owner) == before


def test_a_host_without_its_rules_leaves_the_ip_to_another(net):
    with site.Site(net) as hosts:
        first = hosts.write().start().settled()
        process, others = hosts.processes[first], set(site.NODES) - {first}
        hosts.servers[first].status = 500
        hosts.until_owner(*others)
        until(lambda: "dnat" not in net.run(first, "nft", "list", "ruleset", check=False), PATIENCE, "the end of its rules")
        rules = rules_process(process.pid())
        os.kill(rules, signal.SIGSTOP)
        hosts.servers[first].status = 200
        process.until_log("the forwarding rules are not written yet")
        until(lambda: hosts.ask() in others, PATIENCE, "an answer from another host")
        os.kill(rules, signal.SIGCONT)
        process.until_status(lambda s: not s["hostFaults"])
        until(lambda: hosts.ask() == first, PATIENCE, "the return of the IP")


def test_a_host_that_has_its_rules_needs_no_rules_process_to_take_over(net):
    with site.Site(net) as hosts:
        first = hosts.write().start().settled()
        others = set(site.NODES) - {first}
        for name in others:
            until(lambda name=name: "dnat" in net.run(name, "nft", "list", "ruleset", check=False), PATIENCE, "the rules")
        time.sleep(0.5)  # the replies are on their way
        stopped = [rules_process(hosts.processes[name].pid()) for name in others]
        for pid in stopped:
            os.kill(pid, signal.SIGSTOP)
        hosts.servers[first].status = 500
        until(lambda: hosts.ask() in others, PATIENCE, "an answer from another host")
        time.sleep(1.5)  # a change would be late by now
        assert not any(hosts.processes[name].status()["hostFaults"] for name in others)
        for pid in stopped:
            os.kill(pid, signal.SIGCONT)


def test_run_exits_after_its_rules_process(net):
    with site.Site(net) as hosts:
        owner = hosts.write().start().settled()
        process = hosts.processes.pop(owner)
        os.kill(rules_process(process.pid()), signal.SIGKILL)
        assert process.process.wait(PATIENCE) == 1
        assert re.search(r"the rules process has ended.* signal=9", process.log())
        assert hosts.settled() != owner and "steellb" not in net.run(owner, "nft", "list", "tables")


def test_respawn_replaces_both_processes_and_keeps_the_rules(net):
    web = Web(net, "--forward", "local", "--respawn", "--answer-ping", "--fast-detect", "500msx10")
    try:
        until(web.ask, PATIENCE, "an answer")
        until(web.all_fast, PATIENCE, "heartbeats between all")
        owner = web.owner()
        process = web.processes[owner]
        worker = only_child(process.pid())
        os.kill(rules_process(worker), signal.SIGKILL)
        assert web.ask() == owner
        until(lambda: only_child(process.pid()) != worker, PATIENCE, "another worker")
        process.ready()
        assert web.owner() == owner and web.ask() == owner and "another process owns" not in process.log()
    finally:
        web.end()

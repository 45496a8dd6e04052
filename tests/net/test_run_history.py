# SPDX-License-Identifier: Apache-2.0
"""The address history: previous owners, reasons for moves, and outage durations. A node that leaves passes on its entries."""
import re
import signal
import time

import pytest

from lab import lan, netns
from lab.bgp import bgp_advertisement, drained
from lab.folder import NODES, PATIENCE, endpoints, l2_advertisement, pool, service, steellb
from lab.netns import until
from lab.speakers import natural_owner

VIP = "198.18.0.10"
AT = {name: f"198.18.2.{i + 1}" for i, name in enumerate(NODES)}
TIME = re.compile(r"^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3}  ", re.MULTILINE)


@pytest.fixture
def cluster():
    reason = netns.missing(("ip",))
    if reason:
        pytest.skip(reason)
    with netns.Net() as net:
        lan.build_lan(net)
        for name in NODES:
            lan.address(net, name, "eth0", AT[name] + "/15")
        c = lan.Cluster(net)
        c.folder.put("cluster.yaml", pool("home", VIP + "/32"), l2_advertisement(), bgp_advertisement())
        c.folder.put("web.yaml", service("web"), endpoints("web"))
        try:
            yield c
        finally:
            c.print_logs()
            c.close()


def start(cluster):
    secret = cluster.folder.path + "-secret"
    with open(secret, "w", encoding="utf-8") as f:
        f.write("0123456789abcdef")
    for name in NODES:
        cluster.start(name, args=("--peers", ",".join(AT.values()), "--bind", AT[name], "--secret-file", secret,
                                  "--fast-detect", "50msx3", "--drain-delay", "100ms", "--probe-interval", "0s"))
    for p in cluster.processes.values():
        p.until_status(lambda s: sum(m["fast"] for m in s["members"]) == len(NODES) - 1)


def history(process, *words):
    r = steellb("status", "history", *words, "--control-socket", process.socket_path)
    assert (r.returncode, r.stderr) == (0, "")
    return TIME.sub("", r.stdout)


def until_told(process, line):
    try:
        until(lambda: re.search(line, history(process, "web"), re.MULTILINE), PATIENCE, line)
    except AssertionError as e:
        raise AssertionError(f"{e}\n{history(process)}") from None


def owner(cluster):
    def found():
        owners = [n for n, p in cluster.processes.items() if p.status()["announcing"]]
        return owners[0] if len(owners) == 1 else None
    return until(found, PATIENCE, "one owner")


def test_history(cluster):
    start(cluster)
    killed = owner(cluster)
    cluster.processes.pop(killed).kill()
    second = owner(cluster)
    until_told(cluster.processes[second], rf"^{VIP}  {killed} -> {second}  {killed} is silent; unanswered for 0\.\d+ s$")

    cluster.folder.put(f"node-{second}.yaml", drained("true", second))
    until_told(cluster.processes[second], rf"^{VIP}  {second} ->  by BGP; {second} is drained$")
    until(lambda: owner(cluster) != second, PATIENCE, "the drain has moved the IP")
    cluster.folder.put(f"node-{second}.yaml", drained("false", second))
    until(lambda: owner(cluster) == second, PATIENCE, "the IP has returned")

    process = cluster.processes.pop(second)
    process.signal(signal.SIGTERM)
    assert process.until_exit() == 0
    [(last, survivor)] = cluster.processes.items()
    until_told(survivor, rf"^{VIP}  {second} -> {last}  {second} has left$")
    until_told(survivor, rf"^{VIP}  {killed} -> {second}  {killed} is silent; ")
    until_told(survivor, rf"^{VIP}  {second} ->  by BGP; {second} is drained$")
    assert "default/web  " in history(survivor) and history(survivor, "default/db") == ""


def settled_owner(cluster):
    elected = natural_owner(VIP, NODES)
    cluster.until_answered(VIP, elected)
    return elected


def test_explain_names_the_owner_after_a_drain(cluster):
    start(cluster)
    first = settled_owner(cluster)
    cluster.folder.put(f"node-{first}.yaml", drained("true", first))
    until(lambda: owner(cluster) != first, PATIENCE, "the drain has moved the IP")
    second = owner(cluster)
    told = steellb("explain", "web", "-v", "-f", cluster.folder.path, "--control-socket", cluster.processes[second].socket_path).stdout
    assert f"{second} answers for {VIP}" in told, told


def cut_off(cluster, name):
    """The node keeps its carrier."""
    cluster.net.run("lan", "ip", "link", "set", name, "nomaster")


def test_the_view_of_a_node_that_is_cut_off_is_marked(cluster):
    start(cluster)
    cut = next(name for name in NODES if name != settled_owner(cluster))
    cut_off(cluster, cut)
    until_told(cluster.processes[cut], rf"-> {cut}  as seen by {cut}, which was cut off from the others$")


@pytest.mark.timed
def test_the_time_without_an_answer_is_what_a_client_measures(cluster):
    start(cluster)
    cut = settled_owner(cluster)
    cut_off(cluster, cut)
    since = time.monotonic()
    cluster.ear.frames()

    def replier():
        cluster.ear.socket.send(lan.request(cluster.mac, VIP))
        return next((source for _, source, _, sender, _ in map(lan.arp_fields, cluster.ear.frames()) if sender == VIP), None)
    mac = until(replier, PATIENCE, "another node answers", step=0.01)
    measured = time.monotonic() - since
    [second] = [name for name in NODES if cluster.mac_of(name) == mac]
    until_told(cluster.processes[second], rf"^{VIP}  {cut} -> {second}  {cut} is silent; unanswered for")
    assert abs(float(re.search(r"unanswered for ([\d.]+) s", history(cluster.processes[second]))[1]) - measured) <= 0.5

    [third] = set(NODES) - {cut, second}
    cut_off(cluster, third)
    until_told(cluster.processes[third], rf"-> {third}  ({second} is silent|as seen by {third}, .*)$")  # the address did answer

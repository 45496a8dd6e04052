# SPDX-License-Identifier: Apache-2.0
"""`steellb probe` beside hosts whose kernels answer, refuse, drop and reject."""
import contextlib
import json
import re
import subprocess
import sys

import pytest

from lab import lan, netns
from lab.folder import binary

HOSTS = ("oak", "elm")
ADDRESSES = {4: {"oak": "198.18.0.2", "elm": "198.18.0.3"}, 6: {"oak": "2001:db8::2", "elm": "2001:db8::3"}}
FAR = {4: "192.0.2.5", 6: "2001:db8:5::5"}  # behind oak
FIREWALL = "table inet t {{ chain c {{ type filter hook input priority 0; tcp dport 80 {verdict};}};}}"


@pytest.fixture(scope="module")
def net():
    reason = netns.missing(("ip", "nft", "python3"))
    if reason:
        pytest.skip(reason)
    with netns.Net() as n:
        lan.build_lan(n, HOSTS)
        for family in (4, 6):
            for host in HOSTS:
                lan.address(n, host, "eth0", ADDRESSES[family][host] + ("/15" if family == 4 else "/64"))
            lan.address(n, "oak", "lo", FAR[family] + ("/32" if family == 4 else "/128"))
            n.run("client", "ip", f"-{family}", "route", "add", FAR[family], "via", ADDRESSES[family]["oak"])
        with listening(n, "oak"):
            yield n


@contextlib.contextmanager
def listening(net, host):
    """A server on port 80 of all addresses, which prints the source of each accepted connection."""
    code = ("import socket; s = socket.create_server(('::', 80), family=socket.AF_INET6, dualstack_ipv6=True); print('on', flush=True)\n"
            "while True: print(s.accept()[1][0], flush=True)")
    process = subprocess.Popen(net.command(host, sys.executable, "-c", code), stdout=subprocess.PIPE, text=True)
    assert process.stdout.readline() == "on\n"
    try:
        yield process
    finally:
        process.kill()
        process.communicate()


@contextlib.contextmanager
def firewall(net, verdict):
    net.run("oak", "nft", FIREWALL.format(verdict=verdict))
    try:
        yield
    finally:
        net.run("oak", "nft", "delete", "table", "inet", "t")


def probe(net, *args, ns="client"):
    done = subprocess.run(net.command(ns, binary(), "probe", *args), text=True, capture_output=True, timeout=30, check=False)
    return done.returncode, done.stdout + done.stderr


def at(address, port):
    return f"[{address}]:{port}" if ":" in address else f"{address}:{port}"


@pytest.fixture(params=[4, 6])
def family(request):
    return request.param


def test_answers(net, family):
    status, said = probe(net, at(ADDRESSES[family]["oak"], 80))
    assert re.match(rf"ok +{re.escape(ADDRESSES[family]['oak'])} port 80 answers in \d+\.\d ms, asked on eth0\n", said)
    assert status == 0


def test_the_application_sees_no_connection(net, family):
    with listening(net, "elm") as server:
        for _ in range(3):
            assert probe(net, at(ADDRESSES[family]["elm"], 80))[0] == 0
        net.run("oak", "python3", "-c", "import socket; "
                      f"socket.create_connection(('{ADDRESSES[family]['elm']}', 80))")
        seen = server.stdout.readline().strip()
    assert seen.removeprefix("::ffff:") == ADDRESSES[family]["oak"]


def test_refuses(net, family):
    status, said = probe(net, at(ADDRESSES[family]["oak"], 81))
    assert status == 1 and "port 81 refuses connections" in said


@pytest.mark.parametrize("verdict,words", [("drop", "answers for {}, but port 80 does not"),
                                           ("reject", "{} port 80 is rejected by an ICMP error: kube-proxy has no endpoint for it, "
                                                      "an endpoint is on an unreachable node, or a firewall rejects it")])
def test_firewall(net, family, verdict, words):
    with firewall(net, verdict):
        status, said = probe(net, at(ADDRESSES[family]["oak"], 80))
    assert status == 1 and words.format(ADDRESSES[family]["oak"]) in said


def test_no_station(net, family):
    free = {4: "198.18.0.99", 6: "2001:db8::99"}[family]
    status, said = probe(net, at(free, 80))
    assert status == 1 and f"no host answers for {free} by {'ARP' if family == 4 else 'Neighbor Discovery'}" in said


def test_without_a_port(net, family):
    status, said = probe(net, ADDRESSES[family]["oak"])
    how = "ARP" if family == 4 else "Neighbor Discovery"
    assert (status, said) == (0, f"ok      {net.mac('oak', 'eth0')} answers for {ADDRESSES[family]['oak']} by {how}, asked on eth0\n")


def test_through_a_router(net, family):
    status, said = probe(net, at(FAR[family], 80))
    assert status == 0 and f"{FAR[family]} port 80 answers" in said


def test_a_syn_that_comes_back_is_seen_before_a_proxy_takes_it(net, family):
    """Cilium takes packets for Services in a program of tc. A chain at `ingress` also hides them from sockets for IP."""
    address, client = {4: ("192.0.2.6", lan.CLIENT4), 6: ("2001:db8:5::6", lan.CLIENT6)}[family]
    lan.forward(net, "elm")
    net.run("elm", "ip", "route", "add", address, "via", client)
    net.run("client", "ip", "route", "add", address, "via", ADDRESSES[family]["elm"])
    net.run("client", "nft", "table netdev t { chain c { type filter hook ingress device eth0 priority 0; tcp dport 80 drop;};}")
    try:
        assert f"sends packets for {address} back to this node" in probe(net, at(address, 80))[1]
    finally:
        net.run("client", "nft", "delete table netdev t")


@pytest.mark.parametrize("masquerade,start", [("", "unknown "), ("masquerade", "ok ")])
def test_a_proxy_sends_the_syn_to_a_pod_of_this_node(net, family, masquerade, start):
    """With direct server return the source stays, and the Pod's reply would not leave this node."""
    ip, pod, length = {4: ("ip", "192.0.2.7", "/32"), 6: ("ip6", "2001:db8:5::7", "/128")}[family]
    lan.forward(net, "elm")
    net.run("client", "ip", "address", "replace", pod + length, "dev", "lo")
    net.run("elm", "ip", "route", "replace", pod, "via", lan.CLIENT4 if family == 4 else lan.CLIENT6)
    net.run("elm", "nft", f"table {ip} t {{ chain d {{ type nat hook prerouting priority 0; tcp dport 81 dnat to {at(pod, 80)};}}; "
                          f"chain s {{ type nat hook postrouting priority 0; tcp dport 80 {masquerade};}};}}")
    try:
        with listening(net, "client"):
            assert probe(net, at(ADDRESSES[family]["elm"], 81))[1].startswith(start)
    finally:
        net.run("elm", "nft", f"delete table {ip} t")


def test_several_owners(net, family):
    address = {4: "198.18.0.50", 6: "2001:db8::50"}[family]
    for host in HOSTS:
        lan.address(net, host, "eth0", address + ("/15" if family == 4 else "/64"))
    _, said = probe(net, "-o", "json", address)
    [found] = json.loads(said)
    assert found["address"] == address and found["result"] == "station"
    assert sorted(found["stations"]) == sorted(net.mac(host, "eth0") for host in HOSTS)


def test_many_at_once(net):
    targets = [at(ADDRESSES[f][h], p) for f in (4, 6) for h in HOSTS for p in (80, 81)]
    status, said = probe(net, *targets)
    assert status == 1 and said.count("ok ") == 2 and said.count("broken") == 6


@pytest.mark.parametrize("args", [[], ["web"], ["192.0.2.1:0"], ["192.0.2.1:65536"], ["2001:db8::1:http"], ["[192.0.2.1]:80"],
                                  ["192.0.2.1", "-o", "yaml"], ["192.0.2.1", "--nonsense"]])
def test_wrong_usage(net, args):
    status, said = probe(net, *args)
    assert status == 2 and "Try 'steellb probe --help'" in said


def test_own_address_and_no_route(net):
    for address in (lan.CLIENT4, "203.0.113.1"):
        status, said = probe(net, address)
        assert status == 2 and "no interface towards it" in said

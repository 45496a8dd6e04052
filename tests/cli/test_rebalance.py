# SPDX-License-Identifier: Apache-2.0
"""Addresses that stay on their node, in plans and in `steellb rebalance`."""
import collections
import json

import pytest

from lab import api_server
from manifests import cluster, endpoints, l2, metallb, pool, ready, service

HOME = "steellb.io/home"


def steady(word="steady"):
    made = l2()
    made["metadata"]["annotations"] = {"steellb.io/placement": word}
    return made


def at(name, home, **spec):
    made = service(name, **spec)
    made["metadata"]["annotations"] = {HOME: home}
    return made


def owners(steellb, path):
    return {s["name"]: s["layer2"][0]["node"] for s in steellb("plan", "-o", "json", "-f", path).json["services"]}


def test_a_plan_shows_where_addresses_will_live(steellb, write):
    names = [f"s{i}" for i in range(8)]
    path = write("all.yaml", *cluster(), steady(), pool("home", "192.0.2.0/27"), at("old", "n2"), *map(service, names),
                 *(endpoints(name, ready()) for name in ["old", *names]))
    placed = owners(steellb, path)
    assert placed["old"] == "n2"
    assert collections.Counter(placed.values()) == {"n1": 3, "n2": 3, "n3": 3}


def test_moves(steellb, write):
    path = write("all.yaml", *cluster(), steady(), pool("home", "192.0.2.0/27"), *(at(f"s{i}", "n1") for i in range(6)))
    moves = steellb("rebalance", "-f", path)
    assert moves.status == 0
    assert collections.Counter(line.split()[-1] for line in moves.out.splitlines()) == {"n2": 2, "n3": 2}
    assert [m["to"] for m in steellb("rebalance", "-o", "json", "-f", path).json["moves"]] == moves.out.split()[4::5]
    assert steellb("rebalance", "--apply", "-f", path).status == 2


def test_nothing_stays_in_place(steellb, write):
    path = write("all.yaml", *cluster(), l2(), pool("home", "192.0.2.0/27"), at("web", "n2"))
    assert steellb("rebalance", "-f", path).out == "no address stays in place\n"


def test_another_word(steellb, write):
    path = write("all.yaml", *cluster(), steady("sticky"), pool("home", "192.0.2.0/27"))
    assert 'annotation steellb.io/placement is "sticky", and has no effect; use steady' in steellb("check", "-f", path).out


class Recording(api_server.Handler):
    def parse_request(self):
        is_valid = super().parse_request()
        self.server.methods.add(self.command)
        return is_valid


@pytest.mark.parametrize("words", [("rebalance", "--apply"), ("reserve", "--apply"), ("drain", "n1")], ids=lambda words: words[0])
def test_writes_go_to_the_chosen_context(steellb, tmp_path, words):
    servers = {name: api_server.ApiServer(("127.0.0.1", 0)) for name in ("production", "staging")}
    for server in servers.values():
        server.methods, server.RequestHandlerClass = set(), Recording
        server.put("nodes", *cluster("n1", "n2"))
        server.put("ipaddresspools", pool("home", "192.0.2.0/27"))
        server.put("l2advertisements", steady())
        server.put("services", *(at(f"s{i}", "n1", status=[f"192.0.2.{i + 1}"]) for i in range(2)))
        moved = metallb("ServiceL2Status", "l2-1")
        moved["metadata"]["labels"] = {"metallb.io/node": "n2"}
        server.put("servicel2statuses", moved)
    kubeconfig = tmp_path / "kubeconfig"
    kubeconfig.write_text(json.dumps({
        "current-context": "production", "users": [{"name": "u", "user": {}}],
        "clusters": [{"name": name, "cluster": {"server": f"http://127.0.0.1:{s.server_port}"}} for name, s in servers.items()],
        "contexts": [{"name": name, "context": {"cluster": name, "user": "u"}} for name in servers]}))
    result = steellb(*words, "-o", "json", "--context=staging", "--kubeconfig", kubeconfig)
    for server in servers.values():
        server.shutdown()
        server.server_close()
    assert result.status == 0, result.err
    assert f"changing the cluster at 127.0.0.1 port {servers['staging'].server_port} " in result.err and "kind" in result.json
    assert not servers["production"].methods and "PATCH" in servers["staging"].methods

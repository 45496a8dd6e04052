# SPDX-License-Identifier: Apache-2.0
"""`steellb web` as an HTTP client sees it. tests/web has the page in a browser."""
import contextlib
import http.client
import json
import os
import signal
import socket
import struct
import subprocess
import threading
import time
import urllib.parse

import pytest
from manifests import SYSTEM, bgp, cluster, endpoints, l2, metallb, peer, pool, ready, service

from lab import api_server
from lab.one_peer import annotated, example

PASSWORD = "not-for-the-page"


class Web:
    def __init__(self, process):
        self.process = process
        self.link = urllib.parse.urlsplit(process.stdout.readline().decode().strip())

    def open(self, path, body=None, **headers):
        connection = http.client.HTTPConnection(self.link.netloc, timeout=30)
        connection.request("GET" if body is None else "POST", path if path.startswith("/") else self.link.path + path, body, headers)
        return connection.getresponse()

    def service(self, key):
        return json.load(self.open("service?" + urllib.parse.urlencode({"key": key})))

    def what_if(self, **files):
        framed = b"".join(struct.pack(">I", len(x)) + x for name, text in files.items() for x in (name.encode(), text.encode()))
        return json.load(self.open("what-if", framed))


def next_round(stream):
    """The events of the next round that changes something, by name."""
    events, deadline = {}, time.monotonic() + 60
    while line := stream.readline().decode():
        assert time.monotonic() < deadline, "nothing changes"
        name = line.removeprefix("event: ").strip()
        document = json.loads(stream.readline().decode().removeprefix("data: "))
        stream.readline()
        if name == "ready" and events:
            break
        if name not in ("ready", "ping"):
            events[name] = document
    return events


@pytest.fixture
def web(binary):
    with contextlib.ExitStack() as stack:
        def start(*args, env=None, stderr=None):
            process = stack.enter_context(subprocess.Popen([binary, "web", *map(str, args)], stdout=subprocess.PIPE,
                                                           stderr=stderr, env={**os.environ, **(env or {})}))
            stack.callback(stop, process)
            return Web(process)

        def stop(process):
            process.send_signal(signal.SIGINT)
            assert process.wait(30) == 0

        yield start


def home(*addresses, **spec):
    p = pool("home", *addresses or ["192.0.2.248/29"], **spec)
    p["metadata"]["annotations"] = {"steellb.io/reserve": "192.0.2.250=shop/db"}
    return p


def objects(first=None):
    return [first or home(avoidBuggyIPs=True), *cluster(), l2(), bgp(), peer("tor", "198.51.100.1", password=PASSWORD),
            service("web"), endpoints("web", ready()), service("zz-idle"), endpoints("zz-idle")]


@pytest.fixture
def manifests(write):
    return write("in.yaml", *objects())


@pytest.fixture
def page(web, manifests):
    return web("--no-open", "-f", manifests)


def replace(path, text):
    path.with_suffix(".new").write_text(text)
    path.with_suffix(".new").rename(path)


# --- who may ask ---

def test_the_page_is_served_on_loopback_with_a_policy(page):
    response = page.open("")
    assert page.link.hostname == "127.0.0.1" and response.status == 200 and b"<script" in response.read()
    policy = response.headers["Content-Security-Policy"]
    assert "default-src 'none'" in policy and "frame-ancestors 'none'" in policy and "unsafe" not in policy
    assert page.open("documents.d.ts").status == page.open("../in.yaml").status == 404


def test_each_start_has_another_token(web, manifests):
    first, second = (web("--no-open", "-f", manifests) for _ in range(2))
    assert len(first.link.path) >= 32 and second.open(first.link.path).status == 403


@pytest.mark.parametrize("name", ["", "app.js", "events", "service?key=default/web"])
def test_requests_without_the_token_or_from_elsewhere_are_refused(page, name):
    port, token = page.link.port, page.link.path
    for response in (page.open("/" + name), page.open(token[:-2] + "x/" + name), page.open(token[:-1] + "x/" + name),
                     page.open(name, Host=f"rebound.example:{port}"), page.open(name, Host=f"127.0.0.1:{port + 1}"),
                     page.open(name, Origin="http://other.example"), page.open(name, Origin="null"),
                     page.open(name, Origin=f"http://127.0.0.1:{port + 1}")):
        assert response.status == 403 and token[1:-1] not in response.read().decode() + str(response.headers)
    assert page.open(name, Host=f"localhost:{port}", Origin=f"http://localhost:{port}").status == 200


def test_the_browser_gets_a_link_that_works_once(web, manifests, tmp_path):
    os.mkfifo(tmp_path / "said")
    browser = tmp_path / "browser"
    browser.write_text(f'#!/bin/sh\necho "$1" >"{tmp_path}/said"\n')
    browser.chmod(0o755)
    page = web("-f", manifests, env={"BROWSER": str(browser)})
    given = urllib.parse.urlsplit((tmp_path / "said").read_text().strip()).path
    assert page.link.path.strip("/") not in given
    assert page.open(given).headers["Location"] == page.link.path
    assert page.open(given).status == 403


def test_a_browser_that_fails_is_reported(web, manifests):
    page = web("-f", manifests, env={"BROWSER": "false"}, stderr=subprocess.PIPE)
    assert b"false has not opened the link" in page.process.stderr.readline()


def test_a_node_pool(web, write):
    nodes = pool("nodes")
    nodes["metadata"]["annotations"] = {"steellb.io/from-nodes": ""}
    oak = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "oak"},
           "status": {"addresses": [{"type": "InternalIP", "address": "192.0.2.11"}]}}
    page = web("--no-open", "-f", write("in.yaml", nodes, oak, service("web"), endpoints("web", ready())))
    assert next_round(page.open("events"))["pools"][0]["fromNodes"] == ""
    shown = page.service("default/web")
    [path] = shown["paths"]
    assert (shown["state"], path["address"], [box["title"] for box in path["tiers"][1]]) == ("untested", "192.0.2.11", ["oak"])


def test_size_of_an_upload(page):
    """The upload includes the name of the file, and four bytes for each of the two lengths."""
    assert "error" not in page.what_if(a="#".ljust((32 << 20) - 9))
    assert page.open("what-if", b"", **{"Content-Length": str((32 << 20) + 1)}).status == 413


def test_bad_requests_end_nothing(page):
    assert page.open("what-if", b"\0\0\0\1a\xff\xff\xff\xff").status == 400
    assert page.open("what-if", b"\0\0\0\1a\0\0\0\0" * 5000).status == 400
    assert page.open("what-if", b"", **{"Content-Length": str(33 << 20)}).status == 413
    assert page.open("what-if").status == page.open("events", b"x").status == 405
    assert [page.open("service" + query).status for query in ("", "?key", "?key=", "?key=/", "?key=%ff/%00")] == [404] * 5
    streams = [page.open("events") for _ in range(40)]
    assert "services" in next_round(streams[-1])
    for stream in streams:
        stream.close()
    assert "services" in next_round(page.open("events"))


# --- the documents ---

def test_the_oldest_pages_give_way(page, manifests, write):
    streams = [page.open("events") for _ in range(32)]
    for oldest in streams[:2]:
        streams.append(page.open("events"))
        deadline = time.monotonic() + 20
        with pytest.raises(http.client.IncompleteRead):
            while time.monotonic() < deadline:
                oldest.read1()
    replace(manifests, write("new.yaml", *objects(), service("latest")).read_text())
    for stream in streams[2:]:
        assert any(b"default/latest" in line for line in stream)


def test_rows_are_those_of_plan_and_explain(page, steellb, manifests):
    rows = {row["key"]: row for row in next_round(page.open("events"))["services"]["put"]}
    assert {key: row["state"] for key, row in rows.items()} == {"default/web": "untested", "default/zz-idle": "broken"}
    for key, row in rows.items():
        explained, shown = steellb("explain", key, "-f", manifests, "-o", "json").json, page.service(key)
        assert shown["verdict"] == explained["verdict"] == row.get("verdict", explained["verdict"])
        printed = steellb("explain", key, "-v", "-f", manifests).out.splitlines()
        assert [[s["mark"], s["basis"], s["link"], s["text"]] for s in shown["steps"]] == [
            line.split(None, 3) for line in printed if line.startswith("  ")]
        assert shown["summary"] == explained["summary"]
    row = rows["default/web"]
    assert f"{row['addresses'][0]} by {row['layer2'][0]} on Layer 2" in page.service("default/web")["verdict"]
    assert sorted(row["layer2"] + row["standbys"]) == row["bgp"] == ["n1", "n2", "n3"]


def test_the_spans_of_a_pool_cover_it(page):
    [shown] = next_round(page.open("events"))["pools"]
    assert [(s["first"][8:], s["use"], s.get("count", 1), s.get("services", [])) for s in shown["ranges"][0]["spans"]] == [
        ("248", "used", 1, ["default/web"]), ("249", "used", 1, ["default/zz-idle"]), ("250", "reserved", 1, ["shop/db"]),
        ("251", "free", 4, []), ("255", "avoided", 1, [])]
    assert shown["families"] == [{"name": "IPv4", "used": 2, "free": 5, "requested": 0, "reserved": 1, "kept": 0, "node": 0}]


def test_only_changes_are_sent(page, manifests, write):
    stream = page.open("events")
    next_round(stream)
    replace(manifests, write("less.yaml", *objects()[:-2]).read_text())
    events = next_round(stream)
    assert events.keys() == {"pools", "services"} and events["services"] == {"reset": False, "put": [], "drop": ["default/zz-idle"]}


def test_files_that_become_unreadable_are_shown_as_old(page, manifests):
    stream, good = page.open("events"), manifests.read_text()
    assert next_round(stream)["source"]["old"] is None
    replace(manifests, "a: [\n")
    events = next_round(stream)
    assert "in.yaml:2: " in events["source"]["old"]["text"] and "services" not in events
    replace(manifests, good)
    assert next_round(stream)["source"]["old"] is None


def test_no_document_has_a_password(page):
    change = json.dumps(peer("tor", "198.51.100.1", password=PASSWORD + "-new"))
    everything = json.dumps([next_round(page.open("events")), page.service("default/web"), page.what_if(a=change)])
    assert "spec.password" in everything and PASSWORD not in everything


@pytest.mark.parametrize("text", ["password: *%s", "password: !!int %s", '{"password": "%s\\q"}'])
def test_no_message_of_the_parser_has_a_password(page, manifests, text):
    stream = page.open("events")
    next_round(stream)
    replace(manifests, text % PASSWORD)
    everything = json.dumps([next_round(stream), page.what_if(a=json.dumps(l2()))])
    assert "in.yaml:1: " in everything and PASSWORD not in everything


# --- an API server that fails in part ---

class Handler(api_server.Handler):
    def do_GET(self):
        self.server.is_awake.wait()
        status = self.server.status_of(self.path)
        if status:
            self.refuse(status, "Failure")
        else:
            super().do_GET()


@pytest.fixture
def api(tmp_path):
    server = api_server.ApiServer(("127.0.0.1", 0))
    server.RequestHandlerClass, server.is_awake, server.status_of = Handler, threading.Event(), lambda _path: None
    server.is_awake.set()
    server.put("ipaddresspools", home())
    server.kubeconfig = tmp_path / "kubeconfig"
    server.write_kubeconfig(server.kubeconfig)
    yield server
    server.is_awake.set()
    server.shutdown()
    server.server_close()


def until_source(stream, check):
    """Fails when the stream ends, or after a minute without a change."""
    while not ("source" in (events := next_round(stream)) and check(events["source"])):
        assert events


@pytest.mark.parametrize("status, part, says", [
    (500, "/gateways", "does not send gateways"),
    (403, "/services?", "may not list and watch services; bind"),
    (403, "watch=", "may not list and watch ipaddresspools"),
    (500, "watch=", "the API server cannot be reached, or sends no objects"),
    (401, "/readyz", "log in, and start this command again"),
])
def test_a_kind_that_fails_is_named(web, api, status, part, says):
    api.status_of = lambda path: status if part in path else None
    stream = web("--no-open", "--kubeconfig", api.kubeconfig).open("events")
    until_source(stream, lambda source: says in str(source["old"]))


def test_a_server_that_hangs_is_lost_although_its_watches_are_open(web, api):
    stream = web("--no-open", "--kubeconfig", api.kubeconfig).open("events")
    until_source(stream, lambda source: source["isLoaded"] and not source["old"])
    api.is_awake.clear()
    until_source(stream, lambda source: "the API server is lost" in str(source["old"]))
    api.is_awake.set()
    until_source(stream, lambda source: not source["old"])


def test_pools_have_the_ips_in_the_status(web, api):
    """No controller runs. It would give "new" an IP, and move "outside" into the pool."""
    def holding(name, ip):
        return {**service(name), "status": {"loadBalancer": {"ingress": [{"ip": ip}]}}}
    api.put("ipaddresspools", home(avoidBuggyIPs=True))
    api.put("services", service("new"), holding("old", "192.0.2.252"), holding("outside", "192.0.2.7"), holding("buggy", "192.0.2.255"))
    stream = web("--no-open", "--kubeconfig", api.kubeconfig).open("events")
    while not (pools := next_round(stream).get("pools")):
        pass
    assert {s["first"]: s["services"] for s in pools[0]["ranges"][0]["spans"] if s["use"] == "used"} == {
        "192.0.2.252": ["default/old"], "192.0.2.255": ["default/buggy"]}
    assert pools[0]["families"] == [{"name": "IPv4", "used": 2, "free": 6, "requested": 0, "reserved": 1, "kept": 0, "node": 0}]


def test_a_pool_in_another_namespace_needs_attention(web, api):
    stream = web("--no-open", "--kubeconfig", api.kubeconfig).open("events")
    until_source(stream, lambda source: source["isLoaded"])
    api.put("ipaddresspools", metallb("IPAddressPool", "astray", namespace="shop", addresses=["198.18.0.0/28"]))
    assert f'shop/astray: ignored: MetalLB objects are read from namespace \\"{SYSTEM}' in json.dumps(next_round(stream)["attention"])


# --- what if ---

@pytest.mark.parametrize("status, change", [(0, home("192.0.2.240/28", avoidBuggyIPs=True)), (4, home("192.0.2.240/28")),
                                            (1, home("192.0.2.300/32")), (3, home("192.0.2.250/31"))])
def test_what_if_has_the_result_of_plan(page, steellb, manifests, write, status, change):
    planned = steellb("plan", "-f", write("new.yaml", *objects(change)), "--against", manifests)
    shown = page.what_if(pasted=json.dumps(change))
    assert (shown["exitStatus"], shown["output"]) == (planned.status, planned.out) and planned.status == status


def release(ip, **metadata):
    return {"apiVersion": "helm.toolkit.fluxcd.io/v2", "kind": "HelmRelease", "metadata": {"name": "ingress", **metadata},
            "spec": {"values": {"service": {"type": "LoadBalancer", "annotations": {"metallb.io/loadBalancerIPs": ip}}},
                     "valuesFrom": [{"kind": "ConfigMap", "name": "settings"}]}}


def settings(text):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "settings"}, "data": {"values.yaml": text}}


def deployment(app):
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "db"},
            "spec": {"selector": {"matchLabels": {"app": app}}, "template": {"metadata": {"labels": {"app": app}}}}}


def unplaced(made):
    del made["metadata"]["namespace"]
    return made


@pytest.mark.parametrize("change", [
    [release("192.0.2.247")], [release("198.51.100.1"), service("new")], [home("192.0.2.240/30", avoidBuggyIPs=True)],
    [settings("service: {loadBalancerIP: 192.0.2.246}")], [deployment("other")], [deployment("db") | {"status": {}}],
    [unplaced(service("db", loadBalancerIP="192.0.2.245"))],
    [metallb("IPAddresPool", "more", addresses=["192.0.2.0/30"]), service("new")], [release("192.0.2.246", name="second")],
    [metallb("IPAddressPool", "more", version="v9", addresses=["192.0.2.0/30"])]],
    ids=["chart", "no pool", "smaller", "values", "workload", "same Pods", "kustomized", "misspelled", "new chart", "version"])
def test_what_if_agrees_with_plan_on_a_repository(web, steellb, write, tmp_path, change):
    def name(o):
        return o["kind"], o["metadata"]["name"]

    def checkout(side, edited):
        app = [release("192.0.2.248"), settings("replicas: 1"), deployment("db"),
               unplaced(service("db", selector={"app": "db"}, loadBalancerIP="192.0.2.244"))]
        (tmp_path / side / "app").mkdir(parents=True)
        write(f"{side}/app/kustomization.yaml", {"namespace": "shop", "resources": ["app.yaml"]})
        write(f"{side}/app/app.yaml", *(edited.pop(name(o), o) for o in app))
        write(f"{side}/in.yaml", *[edited.pop(name(o), o) for o in objects()], *edited.values())
        return tmp_path / side

    old, new = checkout("old", {}), checkout("new", {name(o): o for o in change})
    planned = steellb("plan", "-R", "-o", "json", "--against", old, "-f", new)
    shown = web("--no-open", "-R", "-f", old).what_if(pasted="\n---\n".join(map(json.dumps, change)))
    assert shown["exitStatus"] == planned.status and "nothing changes" not in shown["output"], shown["output"]
    for key in ("addresses", "requests", "configuration", "owners"):
        assert shown["diff"].get(key) == planned.json.get(key)


@pytest.mark.parametrize("change, caveat", [
    ([home("192.0.2.240/28", avoidBuggyIPs=True)], None),
    ([service("web", kind="ClusterIP")], "releases"),
    ([metallb("IPAddressPool", "home", namespace="shop", addresses=["192.0.2.0/30"])], "ignored"),
    ([{"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "web"}}], "ignored"),
    ([service("web"), metallb("IPAddressPool", "home", namespace="shop", addresses=["192.0.2.0/30"])], "warns"),
    ([service("new")], "warns"),
    ([service("web", externalTrafficPolicy="Local")], "reroutes")])
def test_what_if_says_what_the_status_0_hides(page, change, caveat):
    shown = page.what_if(pasted="\n---\n".join(map(json.dumps, change)))
    assert (shown["exitStatus"], shown.get("caveat")) == (0, caveat), shown["output"]


@pytest.mark.parametrize("change, caveat", [
    (deployment("db") | {"status": {}}, None), (deployment("db") | {"metadata": {"name": "second"}}, None),
    ({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "db"}}, "ignored")], ids=["edited", "new", "no workload"])
def test_what_if_does_not_ignore_a_workload(web, write, change, caveat):
    page = web("--no-open", "-f", write("in.yaml", *objects(), deployment("db"), service("db", selector={"app": "db"})))
    shown = page.what_if(pasted=json.dumps(change))
    assert (shown["exitStatus"], shown.get("caveat")) == (0, caveat), shown["output"]


def test_what_if_says_that_a_change_corrects_the_errors(web, write):
    page = web("--no-open", "-f", write("in.yaml", *objects(), pool("second", "192.0.2.248/30")))
    shown = page.what_if(pasted=json.dumps(pool("second", "192.0.2.0/30")))
    assert (shown["exitStatus"], shown["caveat"]) == (1, "corrects")
    assert [f for f in shown["findings"] if f["level"] == "fault"] == []


@pytest.mark.parametrize("status, line, spec", [(1, 3, "{addresses: 5}"), (1, 3, "{addresses: [x]}"), (2, 6, "{addresses: ]}")])
def test_a_fault_has_its_line(page, status, line, spec):
    text = "# a pool\n\napiVersion: metallb.io/v1beta1\nkind: IPAddressPool\nmetadata: {name: other}\nspec: %s\n" % spec
    shown = page.what_if(first=json.dumps(l2("more")), second=text)
    assert shown["exitStatus"] == status
    assert [(f["file"], f["line"]) for f in shown["findings"] if f["level"] == "fault"] == [("second", line)]


# --- the command line ---

@pytest.mark.parametrize("words, says", [
    (("-f", "-"), "standard input"),
    (("-f", "/dev/stdin"), "pipes"),
    (("-f", "/no/such/file"), "/no/such/file"),
    (("-f", ".", "--context", "x"), "files alone"),
    (("--port", "65536"), "--port"),
    (("--kubeconfig", "/no/such/file"), "/no/such/file"),
    (("-o", "json"), "no such option"),
])
def test_wrong_use(steellb, words, says):
    result = steellb("web", "--no-open", *words)
    assert (result.status, result.out) == (2, "") and says in result.err


def test_a_port_that_is_taken(steellb, manifests):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        result = steellb("web", "--no-open", "-f", manifests, "--port", taken.getsockname()[1])
    assert result.status == 2 and "already in use; without --port" in result.err and result.err.count("\n") == 1


def test_a_peer_for_all_nodes(web, write):
    nodes = [*cluster("n1"), annotated(*cluster("n2"), asn="64601")]
    page = web("--no-open", "-f", write("in.yaml", home(), *nodes, bgp(), example()))
    shown, = next_round(page.open("events"))["peers"]
    assert shown["where"] == "the IPv4 default gateway, source from eth0"
    assert [s.get("values") for s in shown["sessions"]] == [None, shown["where"] + ", local AS 64601"]

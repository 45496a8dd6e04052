# SPDX-License-Identifier: Apache-2.0
"""The page for files alone, and beside `steellb run`."""
import json
import signal

import pytest

from lab.bgp import drained
from lab.folder import EXCLUDE_LABEL, GOSSIP_KEY, NODES, Process, documents, endpoints, l2_advertisement, node, pool, service
from lab.speakers import natural_owner
from scene import Web

VIP = "198.18.0.10"
HOME = pool("home", "198.18.0.10-198.18.0.19")


def fill(folder, nodes=NODES):
    folder.put("nodes.yaml", *map(node, nodes))
    folder.put("pool.yaml", HOME, l2_advertisement())
    folder.put("web.yaml", service("web"), endpoints("web", nodes))


def test_files_are_a_prediction(page, serve, folder):
    fill(folder)
    page.show(serve("-f", folder.path))
    assert page.text(".origin .badge").strip() == "predicted" and "These manifests have no problem" in page.text(".attention")
    assert page.announcers("default/web") == [natural_owner(VIP, NODES)]
    page.click(".chip")
    page.until_text("pool.yaml:2", ".objects")
    assert page.all(".history") == [] and page.hops("good") == [] and len(page.hops("unsure")) == 5
    brief = len(page.all(".steps li"))
    page.click("button", "Show details")
    page.until(lambda: len(page.all(".steps li")) > brief, "more steps")


def test_an_edit_is_shown_and_disturbs_nothing_on_the_page(page, serve, folder):
    fill(folder)
    page.resize(360, 400)
    page.show(serve("-f", folder.path))
    [before] = page.announcers("default/web")
    page.press("/", "we")
    page.script("scrollTo(0, 120)")
    folder.put("nodes.yaml", *(node(name, labels={EXCLUDE_LABEL: ""} if name == before else {}) for name in NODES))
    page.until(lambda: page.announcers("default/web") != [before], "another node")
    assert "moved" not in page.text() and page.all(".chip.moved") == []
    assert page.script("return scrollY") >= 100
    page.press("b")
    assert page.find("input[name=q]").get_property("value") == "web"

    page.go("what-if")
    assert page.what_if(documents(service("new"))) == 0
    page.click("summary", "Output")
    folder.put("db.yaml", service("db", loadBalancerIP="192.0.2.9"))
    page.until_text("1", "header nav b")
    assert "default/new" in page.text("details[open] pre")
    assert page.find("textarea").get_property("value") == documents(service("new"))


def test_a_fault_in_the_folder_needs_attention(page, serve, folder):
    fill(folder)
    folder.put("second.yaml", pool("second", "198.18.0.0/28"))
    page.show(serve("-f", folder.path))
    assert "overlap" in page.text(".attention .notice.bad") and "no problem" not in page.text()


def test_one_root_cause_is_reported_once(page, serve, folder):
    fill(folder)
    folder.put("pool.yaml", HOME)
    folder.put("db.yaml", service("db"), endpoints("db"))
    page.show(serve("-f", folder.path))
    assert len(page.all(".attention .notice.bad")) == 1 and page.text(".affected a").split() == ["default/db", "default/web"]
    page.click(".affected a", "default/db")
    page.until_text("no advertisement", ".box.bad")


def test_the_list_has_ports_and_traffic_policy(page, serve, folder):
    fill(folder)
    ports = [{"name": protocol.lower(), "port": 53, "protocol": protocol} for protocol in ("TCP", "UDP")]
    folder.put("dns.yaml", service("dns", ports=ports, externalTrafficPolicy="Local"), endpoints("dns"))
    page.show(serve("-f", folder.path), "services")
    assert page.text("[data-title=Ports]").splitlines() == ["53/TCP, 53/UDP", "80/TCP"]
    assert page.text("[data-title='Traffic policy']").split() == ["Local", "Cluster"]


def test_bidirectional_controls_are_escaped(page, serve, folder):
    fill(folder)
    folder.put("d\u2067b.yaml", service("db", annotations={"steellb.io/monitor": "a\u202eb"}), endpoints("db"))
    page.show(serve("-f", folder.path))
    for view in ("", "service?key=default/db"):
        page.go(view)
        page.until_text(r"a\u202eb")
        assert not {"\u202e", "\u2067"} & set(page.script("return document.documentElement.outerHTML"))


def test_the_headline_of_what_if_agrees_with_its_rows(page, serve, folder):
    fill(folder)
    page.show(serve("-f", folder.path), "what-if")
    astray = pool("home", "198.18.0.20/32")
    astray["metadata"]["namespace"] = "shop"
    for change, headline in ((service("web", type="ClusterIP"), "release its IP"), (astray, "input was ignored"),
                             (service("new"), "causes warnings"), (service("web"), "No IP in use is affected")):
        assert page.what_if(documents(change)) == 0
        page.until_text(headline, ".result [role=status]")
        assert bool(page.all(".result .notice.good")) == ("affected" in headline)


def test_what_if_takes_files(page, serve, folder, tmp_path):
    fill(folder)
    page.show(serve("-f", folder.path))
    (tmp_path / "edit" / "inner").mkdir(parents=True)
    for name in ("inner/bad.yaml", ".hidden.yaml", "notes.txt"):
        (tmp_path / "edit" / name).write_text("kind: Service\nmetadata: a: b\n")
    page.drop(tmp_path / "edit")
    assert page.exit_status() == 2
    assert page.text(".files li") == "edit/inner/bad.yaml ×"
    assert "edit/inner/bad.yaml, line 2" in page.text(".result") and page.text(".source") == "metadata: a: b"
    page.click(".files button", "bad.yaml")
    page.until_text("The input has changed")
    (tmp_path / "pöol.yaml").write_text(documents(pool("home", "198.18.0.20/32")))
    page.find("input[type=file]").send_keys(str(tmp_path / "pöol.yaml"))
    page.until_text("Exit status 3")
    with open(tmp_path / "large.yaml", "wb") as f:
        f.truncate((32 << 20) + 1)
    page.drop(tmp_path / "large.yaml")
    page.until_text("more than 32 MiB", ".picker")


def test_the_page_says_when_the_program_does_not_answer(page, serve, folder):
    fill(folder)
    web = serve("-f", folder.path)
    page.show(web)
    web.program.pause()
    page.until_text("steellb web does not answer", "#old")
    web.program.resume()
    page.until(lambda: page.text("#old") == "", "the warning is gone")
    web.program.stop()
    page.until_text("steellb web does not answer", "#old")
    assert len(page.announcers("default/web")) == 1
    page.open("about:blank")
    assert all("/events" in error for error in page.errors())


def test_a_hidden_tab_catches_up(page, serve, folder):
    """Seven streams would be more than the browser opens to one server."""
    fill(folder)
    web = serve("-f", folder.path)
    page.show(web)
    first = page.driver.current_window_handle
    for _ in range(6):
        page.driver.switch_to.new_window("tab")
        page.show(web)
    folder.put("db.yaml", service("db"), endpoints("db"))
    page.until_text("default/db")
    for handle in set(page.driver.window_handles) - {first}:
        page.driver.switch_to.window(handle)
        page.driver.close()
    page.driver.switch_to.window(first)
    page.until_text("default/db")


@pytest.mark.timed
def test_ten_thousand_services_make_a_small_document(page, serve, folder):
    """Half of them are in a pool without an advertisement."""
    nodes = [f"node-{i:03}" for i in range(200)]
    objects = [*map(node, nodes), pool("shown", "198.18.0.0/19"), pool("hidden", "2001:db8::/32"),
               l2_advertisement(ipAddressPools=["shown"])]
    for i in range(10_000):
        objects += [service(f"s{i:05}", "IPv6" if i % 2 else "IPv4"), endpoints(f"s{i:05}", [nodes[i % 200]])]
    folder.write("all.json", json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))
    page.show(serve("-f", folder.path))
    page.click("a.more", "All 5,000 Services that need attention")
    page.click(".pages a", "Last")
    page.until_text("default/s09999", ".services")
    for view, most in (("", 3_000), ("map", 10_000), ("pools", 3_000), ("services", 3_000), ("service?key=default/s00000", 3_000)):
        page.go(view)
        assert page.script("return document.querySelectorAll('*').length") < most and page.overflow() == 0, view
    page.go("?q=s09998")
    assert len(page.announcers("default/s09998")) == 1


def test_a_drain_is_the_state_of_the_node(page, serve, folder):
    fill(folder)
    folder.put("nodes.yaml", node("oak"), drained("true", "elm"), drained("true", "fir"))
    folder.put("web.yaml", service("web", externalTrafficPolicy="Local"), endpoints("web", ["elm"]))
    page.show(serve("-f", folder.path))
    assert [page.text(f"[data-node={name}] .badge").strip() for name in ("oak", "elm", "fir")] == ["assumed ready", "draining", "drained"]


def test_a_steered_port(page, serve, folder):
    def sharer(name, port, on):
        annotations = {"metallb.io/allow-shared-ip": "front", "steellb.io/share": "any-backends"}
        return service(name, annotations=annotations, externalTrafficPolicy="Local", ports=[{"port": port}]), endpoints(name, [on])
    fill(folder)
    folder.put("web.yaml", *sharer("dns", 53, "oak"), *sharer("web", 80, "elm"))
    page.show(serve("-f", folder.path))
    assert page.announcers("default/web") == ["oak"]
    page.go("service?key=default/web")
    page.until_text("steered from oak", ".path")
    assert page.hops("unsure")[:2] == ["oak", "Proxy on elm"] and "not on an announcing node" not in page.text(".path")
    page.click(".summary a", "default/dns")
    page.until_text("Proxy on oak", ".path")
    assert "steered" not in page.text(".path")


def test_the_heading_asks_for_attention_only_if_something_needs_it(page, serve, folder):
    fill(folder)
    page.show(serve("-f", folder.path))
    assert page.text("h1") == "Overview" and "attention" not in page.text(".attention")
    folder.put("web.yaml", service("web"))
    page.until_text("Needs attention", "h1")


def test_only_a_pod_that_serves_is_ready(page, serve, folder):
    fill(folder)
    slice_ = endpoints("web", ["oak", "elm"])
    slice_["endpoints"][1]["conditions"] = {"ready": True, "serving": False}
    folder.put("web.yaml", service("web", publishNotReadyAddresses=True), slice_)
    page.show(serve("-f", folder.path), "service?key=default/web")
    page.find(".path")
    assert [box.text.splitlines()[-1] for box in page.all(".tiers > ul:last-child .box")] == ["ready", "published, but not ready"]
    assert "1 of 2 endpoints is published, but not ready" in page.text(".steps .warn")


def test_a_balanced_service(page, serve, folder):
    fill(folder)
    folder.put("web.yaml", service("web", annotations={"steellb.io/balance": "pods"}, externalTrafficPolicy="Local"),
               endpoints("web", ["oak", "elm", "elm", "elm"]))
    page.show(serve("-f", folder.path))
    page.go("service?key=default/web")
    page.until_text("elm 75%, oak 25%", ".summary")
    page.until_text("Proxy on oak", ".path")
    proxies = [box.text.splitlines() for box in page.all(".box") if box.text.startswith("Proxy on")]
    assert [(lines[0], lines[-1]) for lines in proxies] == [("Proxy on elm", "75% of connections"), ("Proxy on oak", "25% of connections")]
    assert len(page.all(".wires:last-of-type .wire")) == 4
    assert "not on an announcing node" not in page.text(".path")


def test_a_node_pool_lists_its_ips(page, serve, folder):
    def on_nodes(name, port, **spec):
        return service(name, annotations={"metallb.io/address-pool": "edge"}, ports=[{"port": port}], **spec), endpoints(name, ["oak"])
    edge = pool("edge")
    edge["metadata"]["annotations"] = {"steellb.io/from-nodes": "role=edge"}
    fill(folder)
    hosts = ("oak", "192.0.2.1", "edge"), ("elm", "192.0.2.2", "edge"), ("fir", "192.0.2.3", "db")
    folder.put("nodes.yaml", *({**node(name, labels={"role": role}), "status": {"addresses": [{"type": "InternalIP", "address": ip}]}}
                               for name, ip, role in hosts))
    folder.put("web.yaml", edge, *on_nodes("all", 80), *on_nodes("local", 81, externalTrafficPolicy="Local"))
    page.show(serve("-f", folder.path), "pools")
    assert [" ".join(row.text.split()) for row in page.all("[data-pool=edge] tbody tr")] == [
        "elm 192.0.2.2 default/all", "oak 192.0.2.1 default/all, default/local"]
    page.go("")
    assert page.announcers("default/all") == ["elm", "oak"]
    page.go("pools?q=local")
    assert len(page.all("[data-pool=edge] tbody tr")) == 1


def test_a_preview_beside_run_shows_only_the_change(page, serve, folder, net):
    """The process elects no node, although the files alone would."""
    net.add_ns("typo")
    net.veth("typo", "eth0", "typo", "peer")
    fill(folder, ["typo"])
    folder.put("pool.yaml", HOME, l2_advertisement(interfaces=["eht0"]))
    run = Process(net, "typo", folder.path, "--peers", "127.0.0.1", "--bind", "127.0.0.1", GOSSIP_KEY).ready()
    try:
        page.show(serve("--control-socket", run.socket_path))
        page.until_text("does not elect", ".attention")
        page.go("what-if")
        assert page.what_if(documents(pool("second", "198.18.1.0/28"))) == 0
        assert "default/web" not in page.text(".result")
    finally:
        run.stop()


def test_beside_run(page, serve, folder, net):
    net.add_ns("alone")
    net.veth("alone", "eth0", "alone", "peer")
    fill(folder, ["alone"])
    run = Process(net, "alone", folder.path).ready()
    try:
        page.show(serve("--control-socket", run.socket_path))
        page.until(lambda: page.announcers("default/web") == ["alone"], "the node announces the address")
        assert page.text(".origin .badge").strip() == "live"
        assert "1 Service is untested" in page.text(".attention") and page.all(".attention .good") == []
        page.click(".chip")
        page.until_text(f"alone started announcing {VIP} by Layer 2", ".changes")
        folder.put("web.yaml", service("web"), endpoints("web", ["alone"], ready=False, serving=False))
        page.until_text("not ready", ".box.bad")
    finally:
        run.stop()
    page.until_text("The data is stale", "#old")


def test_a_run_that_hangs_is_named(page, serve, folder, net):
    net.add_ns("hung")
    net.veth("hung", "eth0", "hung", "peer")
    fill(folder, ["hung"])
    run = Process(net, "hung", folder.path).ready()
    try:
        page.show(serve("--control-socket", run.socket_path))
        run.process.send_signal(signal.SIGSTOP)
        page.until_text("steellb run does not answer", "#old")
        assert "steellb run" in page.text("#old code")
    finally:
        run.process.send_signal(signal.SIGCONT)
    page.until(lambda: page.text("#old") == "", "the warning is gone")
    run.stop()


def test_a_host_without_ipv4(folder, net, tmp_path):
    net.add_ns("six")
    net.veth("six", "eth0", "six", "peer")
    net.link_local("six", "eth0")
    fill(folder)
    with Web(tmp_path, "-f", folder.path, net=net, ns="six") as web:
        assert "<script" in net.run("six", "curl", "--silent", "--noproxy", "*", web.url)


def test_run_with_a_failed_probe_and_with_faults(page, serve, folder, net):
    net.add_ns("probed")
    net.veth("probed", "eth0", "probed", "peer")
    fill(folder, ["probed"])
    run = Process(net, "probed", folder.path).ready()
    try:
        page.show(serve("--control-socket", run.socket_path))
        folder.put("second.yaml", pool("second", "198.18.0.0/28"))
        page.until_text("Not shown while the configuration has errors")
        page.click(".chip")
        page.until_text("default/web is announced by probed with the last valid configuration")
        folder.put("second.yaml", pool("second", "198.18.1.0/28"))
        folder.put("web.yaml", service("web", annotations={"steellb.io/probe": "tcp:9"}), endpoints("web", ["probed"]))
        page.until_text("default/web has no endpoint that passes its probe")
        assert "health check fails" in page.text(".box.bad")
        page.go("")
        page.until_text("the endpoint on probed fails its probe", ".attention")
    finally:
        run.stop()

# SPDX-License-Identifier: Apache-2.0
"""The page for a real API server with real speakers, as a user who has only the role steellb-viewer."""
import json
import os
import time

import pytest

import axe
from lab.cluster import NAMESPACE
from lab.folder import NODES, documents
from lab.objects import ips, l2_advertisement, pod, pool, service
from lab.programs import folder_or_skip
from scene import AT, BROKEN, HEALTHY, PASSWORD, PENDING, SECRET, lan_pool, peer
from source import Cannot

HOSTILE = "<img src=x onerror=alert(1)></b><script>alert(2)</script>&amp;"
VIEWS = ("", "map", "services", "pools", "peers", f"service?key={BROKEN}", "service?key=shop/cdn", "what-if")
SHRUNK = documents(lan_pool("198.18.1.12-198.18.1.39"))
# The text of the events of a new stream, and of the other documents.
EVERYTHING = """const [keys, manifest] = arguments;
return (async () => {
    const stream = (await fetch("events")).body.pipeThrough(new TextDecoderStream()).getReader();
    let text = "";
    while (!/event: ?ready/.test(text)) text += (await stream.read()).value;
    await stream.cancel();
    const { backend } = await import(new URL("backend.js", location));
    for (const key of keys) text += JSON.stringify(await backend.service(key));
    return text + JSON.stringify(await backend.whatIf([{ name: "peer.yaml", bytes: new TextEncoder().encode(manifest) }]));
})()"""


def address_of(cluster, key):
    return ips(cluster.admin.get("Service", *reversed(key.split("/"))))[0]


def listed(page):
    page.drawn()
    return page.text(".services td:first-child").split()


def test_the_broken_step_is_one_click_from_the_first_view(page, web):
    page.show(web)
    assert "Next: See the Pods and their readiness." in page.text(".attention")
    assert PENDING in page.text(".attention") and "shop/web" not in page.text(".attention")
    page.click(".attention a", BROKEN)
    page.until_text("not ready", ".box.bad")
    assert page.hops("bad") == ["wiki-0", "wiki-1", "wiki-2"]
    assert "ready" in page.text(".steps li.bad")
    page.driver.back()
    page.click(".attention a", PENDING)
    page.until_text("no IP assigned", ".box.bad")
    assert "192.0.2.9" in page.text(".objects")


def test_the_map_has_each_address_at_the_node_that_answers(page, web, cluster):
    page.show(web, "map")
    for key in ("shop/web", "shop/api", "infra/dns"):
        assert set(page.announcers(key)) == cluster.speakers.owners(address_of(cluster, key))
    assert page.announcers("shop/cdn") == sorted(NODES)
    assert page.announcers(BROKEN) == [""]
    assert all(AT[name] in page.text(f"[data-node={name}] .facts") for name in NODES)


def test_the_path_shows_only_tested_hops_as_passed(page, web):
    page.show(web)
    [owner] = page.announcers("shop/api")
    page.go("service?key=shop/api")
    page.until_text("the IP responds", ".path")
    assert page.hops("good") == [owner, f"Proxy on {owner}"] and page.hops("unsure") == ["api-0", "api-1", "api-2"]
    patterns = page.script("return [...document.querySelectorAll('.legend .wire')].map(e => getComputedStyle(e).strokeDasharray)")
    assert len(set(patterns)) == 5


def test_a_healthy_service_has_ready_pods_and_hides_the_details(page, web):
    page.show(web, "service?key=shop/api")
    page.until_text("the IP responds", ".path")
    assert page.text(".box.unsure p").split() == ["ready"] * 3
    assert page.all(".steps small") == [] and "ping" not in page.text(".steps").split()
    page.click("button", "Show details")
    page.until_text("ping", ".steps")
    assert {"read", "observed"} <= set(page.text(".steps small").split())


def test_an_ip_without_an_interface_is_not_listed_under_a_node(page, web, cluster):
    """The elected node reports the Service while it waits for the interface."""
    advertisement = l2_advertisement(ipAddressPools=["typo"], interfaces=["ens18"])
    advertisement["metadata"]["name"] = "typo"
    cluster.admin.create(pool("typo", "198.18.2.0/30", autoAssign=False))
    cluster.admin.create(advertisement)
    cluster.publish("team/typo", {"metallb.io/address-pool": "typo"})
    try:
        page.show(web, "service?key=team/typo")
        page.until_text("has no interface to announce on", ".steps")
        page.go("map")
        page.until(lambda: page.announcers("team/typo") == [""], "the IP is shown as not announced")
    finally:
        cluster.admin.delete("Service", "typo", "team")
        for kind in "L2Advertisement", "IPAddressPool":
            cluster.admin.delete(kind, "typo", NAMESPACE)
    page.go("")
    page.until(lambda: "typo" not in page.text(), "the Service and its pool are gone")


def test_the_path_marks_a_bgp_session_that_is_down(page, web):
    page.show(web, "service?key=shop/cdn")
    page.until_text("from tor-b: BGP session down", ".box.bad")
    assert page.hops("bad") == ["elm"] and len(page.all(".wires .wire.bad")) == 1


def test_standbys_are_shown_under_the_pointer(page, web):
    from selenium.webdriver import ActionChains
    page.show(web, "map")
    ActionChains(page.driver, duration=0).move_to_element(page.find(".chip", "shop/web")).perform()
    page.until_text("Standbys: ", "#readout")
    standbys = {column.get_attribute("data-node") for column in page.all(".column.standby")}
    assert standbys == set(NODES) - set(page.announcers("shop/web"))
    assert sorted(page.text(".rank").splitlines()) == ["standby 1", "standby 2"]
    ActionChains(page.driver, duration=0).move_to_element(page.find(".brand")).perform()
    page.until(lambda: not page.all(".column.standby"), "no standby is marked")


def test_pools(page, web):
    page.show(web, "pools")
    assert page.text("[data-pool=lan] .family p") == "IPv4 9 used, 21 free (including 1 reserved, 1 kept)"
    assert len(page.all("[data-pool=lan] .cells .cell")) == 30
    described = {use: page.find(f"[data-pool=lan] .cells .{use}").get_attribute("aria-description") for use in ("reserved", "kept")}
    assert described == {"reserved": "198.18.1.24: reserved for team/mail", "kept": "198.18.1.19: kept for team/old"}
    assert page.text("[data-pool=routed] .family p").splitlines() == ["IPv4 1 used, 253 free", "IPv6 0 used, at least 2^63 free"]
    for text, found in (("198.18.1.22", "20 21 22 23"), ("mail", "R 24"), ("198.18.1.40", ""),
                        ("2001:db8:1::7", "2001:db8:1:: – 2001:db8:1:0:ffff:ffff:ffff:ffff")):
        page.go(f"pools?q={text}")
        assert page.text(".cells .cell").split() == found.split()
    page.go("pools")
    page.click("[data-pool=lan] a.cell", "10")
    page.until_text("shop/web", "h1")


def test_peers(page, web):
    page.show(web, "peers")
    assert page.text("[data-peer=tor-a] tbody").split() == [word for name in sorted(NODES) for word in (name, "established", "1")]
    page.click("[data-peer=tor-a] summary")
    assert page.text("[data-peer=tor-a] .prefixes") == "203.0.113.1/32"
    node, state, _, error = (cell.text for cell in page.all("[data-peer=tor-b] td"))
    assert (node, state, error) == ("elm", "down", "No route to host")


def test_search_and_filters_are_in_the_link(page, web, cluster):
    from selenium.webdriver.support.select import Select
    page.show(web, "services")
    assert listed(page) == sorted([*HEALTHY, BROKEN, PENDING])
    page.find("input[name=q]").send_keys(address_of(cluster, "infra/dns"))
    assert listed(page) == ["infra/dns"]
    page.click(".filters button", "Clear")
    for name, value in (("namespace", "shop"), ("pool", "lan"), ("state", "healthy")):
        Select(page.find(f"select[name={name}]")).select_by_visible_text(value)
    assert listed(page) == ["shop/api", "shop/web"]
    page.show(web, page.driver.current_url.partition("#/")[2])
    assert listed(page) == ["shop/api", "shop/web"]
    page.click("nav a", "Map")
    page.until_text("Map", "h1")
    assert sorted(page.text(".chip .name").split()) == ["shop/api", "shop/web"]
    [owner] = page.announcers("shop/web")
    for name in NODES:
        page.go(f"services?node={name}&q=web")
        assert listed(page) == (["shop/web"] if name == owner else [])


def test_what_if(page, web, cluster):
    page.show(web, "what-if")
    assert page.what_if(documents(service("new", "shop"))) == 0
    assert "shop/new\tnone\t198.18.1.20" in page.text(".result")
    assert page.what_if(documents(service("web", "shop", ipFamilyPolicy="RequireDualStack"))) in (3, 4)
    assert "not evaluated: Service shop/web: the API server decides" in page.script("return document.body.textContent")
    assert page.what_if(SHRUNK) == 3
    assert "shop/web\t198.18.1.10\t198.18.1." in page.text(".result") and "shop/new" not in page.text(".result")
    assert page.what_if("# overlaps\n" + documents(pool("second", "198.18.1.0/28"))) == 1
    assert "pasted.yaml, line 3" in page.text(".result") and "overlap" in page.text(".result .notice.bad")
    assert page.what_if("kind: Service\nmetadata:\n  name: a: b\nspec: {}\n") == 2
    page.click("button.place", "line 3")
    assert page.script("const e = document.activeElement; return e.value.slice(e.selectionStart, e.selectionEnd)") == "  name: a: b"
    assert cluster.admin.find("Service", "new", "shop") is None


def test_by_keyboard_alone(page, web):
    from selenium.webdriver import Keys

    def tab_to(check):
        for _ in range(60):
            page.press(Keys.TAB)
            if check():
                return
        raise AssertionError("Tab does not reach it")
    page.show(web)
    page.press(Keys.TAB, Keys.ENTER)
    assert page.driver.switch_to.active_element.text == "Needs attention"
    tab_to(lambda: page.focused("data-service"))
    first = page.focused("data-service")
    page.until_text(first, "#readout")
    assert len(page.all(".column.standby")) == 2
    page.press(Keys.ARROW_DOWN)
    second = page.focused("data-service")
    assert second not in (first, None)
    page.press(Keys.ESCAPE)
    page.until(lambda: not page.all("#readout"), "Escape hides the description")
    page.press(Keys.ENTER)
    page.until(lambda: page.script("return document.activeElement.innerText") == second, "the heading of the Service has the focus")
    page.driver.back()
    page.find(".filters")
    page.press("/", "wiki")
    page.until(lambda: page.text(".chip .name") == BROKEN, "only the Service that was searched for")
    assert page.text("#news") == "1 Service matches"


def each_view(page, web):
    page.show(web)
    for view in VIEWS:
        page.go(view)
        if view == "what-if":
            page.what_if(SHRUNK)
        elif "key=" in view:
            page.find(".path")
        yield view


def violations(page):
    try:
        return axe.violations(page)
    except Cannot as reason:
        pytest.skip(str(reason))


@pytest.mark.parametrize("scheme, width", [("light", 1280), ("dark", 360)])
def test_accessibility(page, web, scheme, width):
    page.prefer(scheme)
    page.resize(width, 800)
    assert {view: found for view in each_view(page, web) if (found := violations(page))} == {}


@pytest.mark.parametrize("width", [360, 800, 3840])
def test_no_view_is_wider_than_the_window(page, web, width):
    page.resize(width, 600)
    assert [view for view in each_view(page, web) if page.overflow() > 0] == []


def test_a_deployment_that_is_scaled_to_zero_is_idle(page, web, cluster):
    labels = {"app": "batch"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "a", "image": "registry.example/a"}]}}
    cluster.admin.create({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "batch", "namespace": "team"},
                          "spec": {"replicas": 0, "selector": {"matchLabels": labels}, "template": template}})
    cluster.admin.create(service("batch", "team", {"metallb.io/address-pool": "routed"}, selector=labels))
    try:
        page.show(web)
        page.until_text("1 idle", ".totals")
        assert "team/batch" not in page.text(".attention")
        page.click(".chip", "team/batch")
        page.until_text("no endpoints", ".path")
        assert page.hops("bad") == []
        page.go("")
    finally:
        cluster.admin.delete("Service", "batch", "team")


def test_the_export_command_of_the_static_page(page, web, cluster, net, serve, tmp_path):
    page.show(web)
    command = page.script("return import(new URL('manifests.js', location)).then(module => module.EXPORT)")
    net.run("plane", "env", "-C", str(tmp_path), f"HOME={tmp_path}", f"KUBECONFIG={cluster.plane.kubeconfig('viewer')}",
            f"PATH={folder_or_skip('kubectl')}:{os.environ['PATH']}", "sh", "-c", command)
    page.show(serve("-f", str(tmp_path / "cluster.yaml")))
    assert f"{len(HEALTHY)} would be announced" in page.text(".totals"), page.text(".attention")


def test_passwords_do_not_reach_the_page(page, web):
    page.show(web)
    changed = documents(peer("tor-b", "198.18.0.2", password="another"))
    text = page.script(EVERYTHING, [*HEALTHY, BROKEN, PENDING], changed)
    assert "tor-a" in text and '"exitStatus":0' in text and '"kind":"BGPPeer"' in text
    assert PASSWORD not in text and SECRET not in text


def test_text_of_users_stays_text(page, web, cluster):
    """A speaker reports only printable text of its own, so the report of a fourth one is written by hand."""
    admin = cluster.admin
    made = admin.create(service("odd", "team", {"metallb.io/address-pool": HOSTILE}))
    admin.create({"apiVersion": "v1", "kind": "Event", "metadata": {"name": "odd", "namespace": "team"}, "type": "Warning",
                  "reason": "AllocationFailed", "message": HOSTILE,
                  "involvedObject": {"apiVersion": "v1", "kind": "Service", "name": "odd", "namespace": "team",
                                     "uid": made["metadata"]["uid"]}})
    speaker = cluster.plane.create_pod(pod("speaker-ash", "ash"), "192.0.2.14")
    change = {"timeMs": int(time.time() * 1000), "event": "ended", "node": "ash", "service": "team/odd", "addresses": ["198.18.1.39"],
              "protocol": "layer2", "reason": HOSTILE, "edited": HOSTILE}
    state = admin.create({"apiVersion": "metallb.io/v1beta1", "kind": "ConfigurationState",
                          "metadata": {"name": "speaker-ash", "namespace": NAMESPACE, "labels": {"metallb.io/node-name": "ash"}}})
    admin.set_status(state, {"conditions": [{
        "type": "steellb.io/Report", "status": "True", "reason": "Report", "lastTransitionTime": "2026-01-01T00:00:00Z",
        "message": json.dumps({"pod": speaker["metadata"]["uid"], "history": [change]})}]})
    try:
        page.show(web)
        page.until_text(HOSTILE, ".attention")
        assert page.all("main img") == []
        page.click(".attention a", "team/odd")
        for part in (".steps", ".objects", ".history"):
            page.until_text(HOSTILE, part)
        assert page.script("return document.querySelectorAll('main img, main script').length") == 0
    finally:
        admin.delete("Pod", "speaker-ash", NAMESPACE, gracePeriodSeconds="0")
        admin.delete("ConfigurationState", "speaker-ash", NAMESPACE)
        admin.delete("Service", "odd", "team")
    page.until_text("There is no such Service")
    assert all("404" in error for error in page.errors())


def test_the_path_marks_the_pod_that_the_node_cannot_reach(page, web, cluster):
    page.show(web)
    [owner] = page.announcers("team/git")
    page.go("service?key=team/git")
    with cluster.unreachable_pod(address_of(cluster, "team/git"), owner) as index:
        page.until(lambda: page.hops("bad") == [f"git-{index}"], "only that Pod is marked")
        assert "0 of " in page.text(".box.bad") and len(page.hops("good")) == 4
        assert page.text(".heading .badge").strip() == "degraded"
        assert violations(page) == []
    page.until_text("healthy", ".heading .badge")


def test_a_failover_is_seen_without_a_reload(page, web, cluster):
    page.show(web, "map?q=web")
    [before] = page.announcers("shop/web")
    page.script("arguments[0].focus()", page.find(".chip"))
    after = page.find(".column.standby", "standby 1").get_attribute("data-node")
    cluster.speakers.programs[before].kill()
    try:
        page.until(lambda: page.announcers("shop/web") == [after], f"{after} has the address")
        assert cluster.speakers.owners("198.18.1.10") == {after}
        assert page.text(".chip.moved .from") == f"moved from {before}"
        assert page.text("#news") == f"shop/web moved from {before} to {after}."
        animation = "return getComputedStyle(document.querySelector('.chip.moved')).animationName"
        assert page.script(animation) != "none"
        page.prefer(motion="reduce")
        assert page.script(animation) == "none"
        assert page.focused("data-service") == "shop/web"
        page.until_text("unreachable", f"[data-node={before}] .badge")
        page.click(".chip")
        page.until_text(f"{after} started announcing 198.18.1.10 by Layer 2, after {before}", ".changes")
        assert f"{before} · Layer 2" in page.text(".axis") and f"{after} · Layer 2" in page.text(".axis")
        assert "failovers" in page.text(".axis")
        page.go("")
        page.until_text(f"{before} stopped responding: ", ".attention")
        page.go("service?key=shop/web")
    finally:
        cluster.start_speaker(before)
    page.until_text(f"{before} started announcing 198.18.1.10 by Layer 2, after {after}", ".changes")
    page.go("")
    page.until_settled()


def test_with_faults_in_the_configuration_what_runs_is_still_shown(page, web, cluster):
    page.show(web)
    owners = page.announcers("shop/web")
    cluster.admin.create(pool("second", "198.18.1.0/28"))
    try:
        page.until_text("Not shown while the configuration has errors")
        assert page.announcers("shop/web") == owners
        assert all(word in page.text(".attention") for word in ("overlap", BROKEN, PENDING)) and "shop/web" not in page.text(".attention")
    finally:
        cluster.admin.delete("IPAddressPool", "second", NAMESPACE)
    page.until_settled()


def test_a_missing_right_is_named(page, web, cluster):
    with cluster.web("partial", without="endpointslices") as partial:
        page.open(partial.url)
        page.until_text("endpointslices", "#old")
        assert "steellb-viewer" in page.text("#old") and "No problem was found" not in page.text()
        cluster.bind("partial", "steellb-viewer")
        page.until(lambda: page.text("#old") == "", "the warning is gone")
        page.until_settled()
        page.open("about:blank")


def test_the_api_server_is_lost_and_returns(page, web, cluster):
    page.show(web)
    assert page.text(".origin .badge").strip() == "live"
    cluster.admin.close()
    cluster.plane.apiserver.kill()
    try:
        page.until_text("The data is stale", "#old")
        assert "API server" in page.text("#old") and page.text(".origin .badge").strip() == "stale"
        assert len(page.announcers("shop/web")) == 1
        assert violations(page) == []
    finally:
        cluster.plane.apiserver.start()
        cluster.plane.until_ready()
    page.until(lambda: page.text("#old") == "", "the warning is gone")
    cluster.publish("team/late", {"metallb.io/loadBalancerIPs": "192.0.2.8"})
    page.until_text("team/late", ".attention")
    cluster.admin.delete("Service", "late", "team")
    page.until(lambda: "team/late" not in page.text(), "the Service is gone")

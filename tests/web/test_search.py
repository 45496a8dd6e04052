# SPDX-License-Identifier: Apache-2.0
"""The search, and the way back from a Service."""
import urllib.parse

import pytest

from lab.folder import documents, endpoints, l2_advertisement, node, pool, service
from scene import metallb, peer

SHARED = {"metallb.io/allow-shared-ip": "front"}


@pytest.fixture
def shown(page, serve, folder):
    """The holder of 198.18.8.1 sorts last, after 90 Services whose IPs begin with the same text."""
    spare = pool("spare", "198.18.0.0/21", "198.18.16.0-198.19.255.255", autoAssign=False, avoidBuggyIPs=True)
    spare["metadata"]["annotations"] = {"steellb.io/reserve": "198.18.0.7=default/mail"}
    services = [
        *(service(f"app-{i}", loadBalancerIP=f"198.18.8.{i}") for i in range(100, 190)),
        service("zz", loadBalancerIP="198.18.8.1"), service("app-10", loadBalancerIP="198.18.8.10"),
        service("six", "IPv6", loadBalancerIP="2001:db8:9::0010"),
        *(service(name, annotations=SHARED, loadBalancerIP="198.18.8.2", ports=[{"port": port}])
          for name, port in (("dns", 53), ("web", 80)))]
    folder.put("all.yaml", node("oak"), pool("home", "198.18.8.0/24"), pool("wide", "2001:db8:9::/64"), spare, l2_advertisement(),
               metallb("BGPAdvertisement", "all"), peer("tor", "2001:db8::1"), *services,
               *(endpoints(each["metadata"]["name"], ["oak"]) for each in services))
    web = serve("-f", folder.path)
    page.show(web, "services")
    return web


def found(page, text, view="services", selector=".services td:first-child"):
    page.go(f"{view}?q={urllib.parse.quote(text)}")
    return page.text(selector).replace("default/", "").split()


def test_an_ip_is_found_in_any_spelling(page, shown):
    spellings = {
        "zz": ("198.18.8.1", " 198.18.8.1 ", "198.18.8.1:80", "198.18.8.1:", "198.18.8.1:80/TCP", "198.18.8.1/32", "198.018.008.001",
               "::ffff:198.18.8.1", "::FFFF:c612:801", "http://198.18.8.1:8080/a/1"),
        "six": ("2001:db8:9::10", "2001:db8:9::0010", "2001:0DB8:0009:0:0:0:0:0010", "[2001:db8:9::10]:80", "[2001:db8:9::10]",
                "2001:db8:9::10/128", "2001:db8:9::0.0.0.16", "https://[2001:db8:9::10]/")}
    for name, texts in spellings.items():
        for text in texts:
            assert found(page, text) == [name] and f"used by default/{name}." in page.text(".holder"), text
    assert found(page, "2001:db8:9::0010", "map", ".chip .name") == ["six"]
    assert found(page, "2001:db8:9::0010", "pools", ".cells .cell") == ["10"]
    assert found(page, "198.18.8.1/32", "pools", ".cells .cell") == ["1"]
    assert found(page, "2001:DB8::0001", "peers", ".peer b") == ["tor"] and found(page, "2001:db8::2", "peers", ".peer b") == []


def test_prefixes_names_and_parts_of_ips(page, shown):
    assert found(page, "198.18.8.1/28") == ["zz", "app-10", "dns", "web"]
    assert found(page, "198.18.8.0/30") == ["dns", "web", "zz"] and page.text(".holder") == ""
    assert found(page, "app-10")[:2] == ["app-10", "app-100"]
    assert found(page, "wide") == found(page, "2001:db8:9::") == found(page, "db8:9") == ["six"]
    assert found(page, "spare", "pools", ".pool .title") == ["spare"]
    assert len(found(page, "198.18.8.")) == 94
    for text in "198.18.8.256", "198.18.8.1/33", "2001:db8:9:::10", "1::2::3", "[", "::/129":
        assert found(page, text) == [] and page.text(".holder") == "", text


def test_an_ip_without_a_holder_is_described(page, shown):
    for text, said in (("198.18.8.3", "free in pool home"), ("198.18.0.7", "reserved for default/mail in pool spare"),
                       ("198.18.0.255", "avoided in pool spare"), ("198.19.7.0", "avoided in pool spare"), ("203.0.113.1", "in no pool")):
        assert found(page, text) == [] and page.text(".holder") == f"No Service would use this IP. It is {said}."


def test_enter_opens_the_match(page, shown):
    from selenium.webdriver import Keys
    for view, text, name in (("pools", "198.18.8.1", "zz"), ("map", "198.18.8.2:80", "web"), ("services", "198.18.8.2:53", "dns"),
                             ("services", "app-10", "app-10"), ("services", "si", "six"), ("services", "app-1", None)):
        page.go(view)
        page.press("/", text, Keys.ENTER)
        page.drawn()
        assert page.text("h1") == (f"default/{name}" if name else "Services"), text


def test_back_returns_to_the_link(page, shown):
    from selenium.webdriver import Keys
    page.script("arguments[0].focus()", page.find(".services a", "app-180"))
    top = page.script("return scrollY")
    page.press(Keys.ENTER)
    page.until_text("Standby nodes\nnone", ".summary")
    page.driver.back()
    page.find(".services")
    page.press(Keys.TAB)
    assert page.driver.switch_to.active_element.text == "default/app-181" and page.script("return scrollY") >= top > 1000


def test_a_reload_keeps_the_text_of_what_if(page, shown):
    for text in documents(service("new")), "":
        page.go("what-if")
        page.paste(text)
        page.driver.refresh()
        assert page.find("textarea").get_property("value") == text


def test_a_port_selects_among_the_holders(page, shown, folder):
    from selenium.webdriver import Keys
    folder.put("udp.yaml", service("udp", annotations=SHARED, loadBalancerIP="198.18.8.2", ports=[{"port": 53, "protocol": "UDP"}]))
    page.until_text("96 Services")
    for text, name in (("198.18.8.2:53/UDP", "udp"), ("198.18.8.2:53/tcp", "dns"), ("198.18.8.2:80/UDP", None), ("198.18.8.2:5", None),
                       ("198.18.8.1:81", None)):
        page.go("services")
        page.press("/", text, Keys.ENTER)
        page.drawn()
        assert page.text("h1") == (f"default/{name}" if name else "Services"), text
        assert name or "No Service has that port" in page.text(".holder")


@pytest.mark.parametrize("view", ["services", "map", "pools"])
def test_a_reload_keeps_the_place(page, shown, view):
    page.resize(420, 400)
    page.go(view)
    page.script("scrollTo(0, 600)")
    page.driver.refresh()
    page.until(lambda: page.script("return scrollY") == 600, "the same place")


def test_a_reload_says_that_files_are_gone(page, shown, tmp_path):
    (tmp_path / "new.yaml").write_text(documents(service("new")))
    page.drop(tmp_path / "new.yaml")
    page.exit_status()
    page.driver.refresh()
    page.until_text("The reload has discarded 1 file", ".picker")


def test_a_long_ip_breaks_no_name(page, serve, folder):
    ip, name = "2001:db8:aaaa:bbbb:cccc:dddd:eeee:ffff", "ingress-controller-https"
    ports = [{"name": f"p{port}", "port": port} for port in (80, 443, 8443)]
    folder.put("all.yaml", node("oak"), pool("addresses", ip + "/128"), l2_advertisement(), service(name, "IPv6", ports=ports))
    page.show(serve("-f", folder.path), "services")
    lines = "const r = new Range(); r.selectNodeContents(arguments[0]); return new Set([...r.getClientRects()].map(e => e.top)).size"
    assert [page.script(lines, page.find(".services td " + part)) for part in ("a", "code")] == [1, 1]
    folder.put("long.yaml", service("n" * 63))
    page.until_text("2 Services")
    for width in (1280, 1220, 360):
        page.resize(width, 800)
        assert page.overflow() == 0, width

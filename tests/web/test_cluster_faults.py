# SPDX-License-Identifier: Apache-2.0
"""Each screen for a real API server, while the controller is stopped or a BGP session is lost."""
import contextlib

from lab.cluster import NAMESPACE
from lab.folder import NODES, documents
from lab.objects import pool, service
from scene import BROKEN, HEALTHY, lan_pool, peer

LOST = "oak"  # Its only session is that with tor-a.
OTHERS = sorted(set(NODES) - {LOST})


def row(page, key):
    page.go(f"services?q={key}")
    return dict(zip(page.text(".services th").splitlines(), (cell.text for cell in page.all(".services td")), strict=True))


def holders(page):
    page.go("pools")
    return page.script("return [...document.querySelectorAll('[data-pool=lan] .cells .used')].map(e => e.getAttribute('aria-description'))")


@contextlib.contextmanager
def stopped_controller(cluster):
    cluster.stop_controller()
    try:
        yield
    finally:
        cluster.admin.apply(lan_pool())
        cluster.start_controller()


def test_a_stopped_controller(page, web, cluster):
    page.show(web)
    owners, held, counts = page.announcers("shop/web"), holders(page), page.text("[data-pool=lan] .family p")
    with stopped_controller(cluster):
        cluster.publish("shop/new", {})
        try:
            page.go("")
            page.until_text("shop/new", ".attention")
            page.until_text("controller", ".attention .notice")
            assert (row(page, "shop/new")["State"].strip(), row(page, "shop/new")["External IP"]) == ("pending", "")
            assert holders(page) == held and page.text("[data-pool=lan] .family p") == counts
            page.go("pools?q=198.18.1.20")
            assert page.text(".holder") == "No Service uses this IP. It is free in pool lan."
            page.go("map")
            assert page.announcers("shop/new") == [] and page.announcers("shop/web") == owners
            page.go("peers")
            assert "3 of 3 established" in page.text("[data-peer=tor-a]")
            page.go("service?key=shop/new")
            assert page.find(".path h3").text == "No IP"
            page.go("what-if")
            assert page.what_if(documents(service("newer", "shop"))) == 0 and "shop/newer\tnone\t" in page.text(".result")
        finally:
            cluster.admin.delete("Service", "new", "shop")

        cluster.admin.apply(lan_pool("198.18.1.11-198.18.1.39"))
        page.go("pools")
        page.until_text("198.18.1.10\tshop/web", ".strays")
        assert holders(page) == held[1:] and page.text("[data-pool=lan] .family p").startswith("IPv4 8 used, 21 free")
        assert row(page, "shop/web")["External IP"] == "198.18.1.10"
        page.go("service?key=shop/web")
        page.until_text("198.18.1.10", ".summary")
        assert page.find(".path h3").text == "198.18.1.10"
    page.go("")
    page.until_settled()
    assert holders(page) == held


def test_a_lost_session(page, web, cluster):
    page.show(web, "peers")
    with cluster.lost_session(LOST):
        page.until_text("2 of 3 established", "[data-peer=tor-a]")
        assert page.text("[data-peer=tor-a] tbody tr").split()[:5] == [LOST, "down", "1", "not", "sent"]
        page.go("")
        assert "tor-a" in page.text(".attention .notice")
        page.go("map")
        page.until(lambda: page.announcers("shop/cdn") == OTHERS, f"{LOST} no longer announces the IP")
        assert row(page, "shop/cdn")["Announced by"].startswith(f"{', '.join(OTHERS)} by BGP")
        page.go("pools?q=203.0.113.1")
        assert "is used by shop/cdn" in page.text(".holder") and "IPv4 1 used, 253 free" in page.text("[data-pool=routed]")
        page.go("service?key=shop/cdn")
        page.until_text(f"BGP nodes\n{', '.join(OTHERS)}", ".summary")
        assert LOST in page.hops("bad") and "by BGP: by BGP" not in page.text(".changes") and "by BGP" in page.text(".changes")
        page.go("what-if")
        assert page.what_if(documents(service("new", "shop"))) == 0
    page.go("")
    page.until_settled()
    assert page.announcers("shop/cdn") == sorted(NODES)


def test_standbys_are_those_of_the_real_ip(page, web, cluster):
    def standbys():
        for key in HEALTHY:
            page.go(f"service?key={key}")
            page.until_text("External IP", ".summary")
            yield page.text(".summary").partition("Standby nodes")[2]

    page.show(web)
    before = list(standbys())
    with stopped_controller(cluster):
        cluster.publish("shop/new", {})
        try:
            cluster.admin.apply(lan_pool("198.18.2.10-198.18.2.39"))
            cluster.admin.apply(pool("former", "198.18.1.10-198.18.1.39", autoAssign=False))
            cluster.admin.patch("L2Advertisement", "lan", {"spec": {"ipAddressPools": ["lan", "former"]}}, NAMESPACE)
            page.go("service?key=shop/web")
            page.until_text("Pool\nformer", ".summary")
            page.until(lambda: list(standbys()) == before, "the same standbys")
            page.go("service?key=shop/new")
            page.until_text("Ports", ".summary")
            assert "Standby" not in page.text(".summary")
        finally:
            page.go("")
            cluster.admin.delete("Service", "new", "shop")
            cluster.admin.delete("IPAddressPool", "former", NAMESPACE)
            cluster.admin.patch("L2Advertisement", "lan", {"spec": {"ipAddressPools": ["lan"]}}, NAMESPACE)
    page.go("")
    page.until_settled()


def test_an_invalid_peer_is_not_the_cause_of_unready_pods(page, web, cluster):
    page.show(web)
    cluster.admin.create(peer("odd", "198.18.0.3", bfdProfile="missing"))
    try:
        page.until_text("missing", ".attention")
        assert "Cause: It has no ready endpoint." in page.find(".attention li", BROKEN).text
    finally:
        cluster.admin.delete("BGPPeer", "odd", NAMESPACE)
    page.until_settled()

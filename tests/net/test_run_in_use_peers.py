# SPDX-License-Identifier: Apache-2.0
"""New IPs for which real software answers: keepalived, ndppd, and the proxies of the kernel. BIRD shows that a held IP has no route."""
import pathlib
import shutil
import time

import pytest

from lab import bgp, lan, netns
from lab.folder import GOSSIP_KEY, NODES, PATIENCE, endpoints, l2_advertisement, pool, service
from lab.netns import until

pytestmark = pytest.mark.full

VIP, VIP6 = "198.18.0.110", "2001:db8::110"
HOST, ROUTER = "ash", "yew"
AT = {name: f"198.18.0.{i}" for i, name in enumerate((*NODES, HOST, ROUTER), 11)}
QUIET = 5  # seconds, which is longer than a hold needs to end


def needs(program):
    return pytest.mark.skipif(shutil.which(program) is None, reason=f"{program} is missing")


class Site(lan.Cluster):
    def begin(self, *more):
        self.folder.put("cluster.yaml", pool("home", VIP + "-198.18.0.119", VIP6 + "/124"), *more)
        self.start(args=("--peers=" + ",".join(AT[name] for name in NODES), GOSSIP_KEY))
        self.until_adopted(lambda status: sum(member["alive"] for member in status["members"]) == len(NODES))

    def add_service(self):
        self.folder.put("web.yaml", service("web", "IPv4", "IPv6"), endpoints("web"))

    def program(self, ns, config, *argv):
        """`{}` in an argument stands for the path of the configuration."""
        path = pathlib.Path(self.net.folder, argv[0] + ".conf")
        path.write_text(config, encoding="utf-8")
        return self.net.popen(ns, *(word.format(path) for word in argv))

    def until_answered_by(self, name, *ips):
        until(lambda: all(name in names for names in lan.answering(self.net, ips, [name], 1).values()), PATIENCE, f"{name} answers")

    def announced(self):
        return {a["address"] for p in self.processes.values() for a in p.status()["announcing"]}

    def held(self):
        return {a["address"] for p in self.processes.values() for a in p.status()["asking"] if a["cause"] == "held"}

    def until_held(self, *ips):
        until(lambda: self.held() == set(ips), PATIENCE, f"{ips} are held")
        time.sleep(QUIET)
        assert self.announced() == {VIP, VIP6} - set(ips)

    def until_announced(self):
        until(lambda: self.announced() == {VIP, VIP6}, PATIENCE, "both IPs are announced")

    def has_logged(self, text):
        return any(text in p.log() for p in self.processes.values())

    def use_router(self):
        for name in NODES:
            self.net.run(name, "ip", "route", "add", "default", "via", AT[ROUTER])
            self.net.run(name, "ip", "route", "add", "default", "via", self.net.link_local(ROUTER, "eth0"), "dev", "eth0")


@pytest.fixture
def site():
    with netns.Net() as net:
        lan.build_lan(net, tuple(AT))
        lan.forward(net, ROUTER)
        for i, (name, ip) in enumerate(AT.items(), 1):
            lan.address(net, name, "eth0", ip + "/24", f"2001:db8::2:{i}/64")
        made = Site(net)
        try:
            yield made
        finally:
            made.print_logs()
            made.close()


def start_keepalived(site):
    """It has half of the pool in each family."""
    def instance(number, addresses):
        return (f"vrrp_instance v{number} {{\n interface eth0\n virtual_router_id {number}\n version 3\n advert_int 0.1\n"
                " virtual_ipaddress {\n" + "\n".join(addresses) + "\n }\n}\n")
    config = instance(4, [f"198.18.0.{i}/24" for i in range(110, 115)]) + instance(6, [f"2001:db8::{i}/64" for i in range(110, 118)])
    started = site.program(HOST, config, "keepalived", "--dont-fork", "--vrrp", "--use-file={}", "--pid={}.pid", "--vrrp_pid={}.vrrp")
    site.until_answered_by(HOST, VIP, VIP6)
    return started


def start_ndppd(site, rule):
    site.program(ROUTER, f"proxy eth0 {{\n rule {rule} {{\n static\n }}\n}}\n", "ndppd", "-c", "{}")
    site.until_answered_by(ROUTER, VIP6)


def start_kernel_proxies(site, delay):
    """`delay` is in hundredths of a second."""
    site.net.run(ROUTER, "sysctl", "-qw", "net.ipv4.conf.eth0.proxy_arp_pvlan=1", "net.ipv6.conf.eth0.proxy_ndp=1",
                 f"net.ipv4.neigh.eth0.proxy_delay={delay}", f"net.ipv6.neigh.eth0.proxy_delay={delay}")
    site.net.run(ROUTER, "ip", "neighbour", "add", "proxy", VIP6, "dev", "eth0")
    site.until_answered_by(ROUTER, VIP, VIP6)


@needs("keepalived")
@pytest.mark.parametrize("has_proxy", [False, pytest.param(True, marks=needs("ndppd"))], ids=["alone", "beside a proxy"])
def test_keepalived_keeps_its_ips_until_it_stops(site, has_proxy):
    keepalived = start_keepalived(site)
    if has_proxy:
        start_ndppd(site, "2001:db8::/64")
    site.begin(l2_advertisement())
    site.add_service()
    site.until_held(VIP, VIP6)
    site.net.stop(keepalived)
    site.until_announced()


@needs("ndppd")
@pytest.mark.parametrize("rule, is_default", [("2001:db8::/64", True), ("2001:db8::/64", False), (VIP6 + "/124", True)])
def test_ndppd_causes_no_hold(site, rule, is_default):
    start_ndppd(site, rule)
    if is_default:
        site.use_router()
    site.begin(l2_advertisement())
    site.add_service()
    site.until_announced()
    assert not site.has_logged("therefore not announced")
    assert site.has_logged("addressInUse") == (rule != "2001:db8::/64")


@pytest.mark.parametrize("delay", [0, 80])
def test_the_kernel_of_the_default_router_causes_no_hold(site, delay):
    start_kernel_proxies(site, delay)
    site.use_router()
    site.begin(l2_advertisement())
    site.add_service()
    site.until_announced()
    assert not site.has_logged("therefore not announced")


def test_another_router_that_proxies_one_ip_causes_a_hold(site):
    """Linux answers no ARP probe by proxy, so only the IPv6 address is held."""
    start_kernel_proxies(site, 0)
    site.begin(l2_advertisement())
    site.add_service()
    site.until_held(VIP6)
    assert site.has_logged(f"({site.net.mac(ROUTER, 'eth0')}) has {VIP6}") and site.has_logged("steellb.io/in-use=warn")


BIRD = f"""router id {AT[ROUTER]};
protocol device {{}}
protocol kernel {{ ipv4 {{ export all; }}; }}
protocol kernel {{ ipv6 {{ export all; }}; }}
protocol bgp {{ local as 64513; neighbor range 198.18.0.0/24 as 64512;
    ipv4 {{ import all; export none; }}; ipv6 {{ import all; export none; }}; }}
"""


@needs("bird")
@pytest.mark.parametrize("is_routed_first", [False, True], ids=["both advertisements", "L2Advertisement later"])
@pytest.mark.parametrize("taken, free", [(VIP, VIP6), (VIP6, VIP)])
def test_a_held_ip_has_no_route(site, taken, free, is_routed_first):
    def routed():
        return {ip for ip in (VIP, VIP6) if site.net.run(ROUTER, "ip", "-6" if ":" in ip else "-4", "route", "show", ip)}

    site.program(ROUTER, BIRD, "bird", "-f", "-c", "{}", "-s", "{}.ctl")
    address = taken + ("/128" if ":" in taken else "/32")
    lan.address(site.net, HOST, "eth0", address)
    peer = bgp.peer(AT[ROUTER], dualStackAddressFamily=True)
    site.begin(peer, bgp.bgp_advertisement(), *([] if is_routed_first else [l2_advertisement()]))
    for process in site.processes.values():
        process.until_log("sessionUp")
    changes = pathlib.Path(site.net.folder, "routes")
    with changes.open("w", encoding="utf-8") as out:
        site.net.popen(ROUTER, "ip", "monitor", "route", stdout=out)
    site.add_service()
    if is_routed_first:
        until(lambda: routed() == {VIP, VIP6}, PATIENCE, "both routes")
        site.folder.put("lan.yaml", l2_advertisement())
    until(lambda: site.held() == {taken} and routed() == {free}, PATIENCE, "only the free IP has a route")
    time.sleep(QUIET)
    assert routed() == {free} and "Deleted " + free not in changes.read_text(encoding="utf-8")
    assert is_routed_first or taken not in changes.read_text(encoding="utf-8")
    site.net.run(HOST, "ip", "addr", "del", address, "dev", "eth0")
    until(lambda: routed() == {VIP, VIP6}, PATIENCE, "the route follows when the host is gone")

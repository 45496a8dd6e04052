# SPDX-License-Identifier: Apache-2.0
"""Follows the steps that `steellb adopt --from` prints, under traffic through kube-proxy, and measures the gap.

kube-vip and Cilium do not run. In their place, an address on an interface answers ARP, and GoBGP, which both embed, has the sessions;
each ends when the steps have removed what would keep it going. `helm` starts the controller and the speakers.
"""
import base64
import contextlib
import copy
import os
import socket
import subprocess
import threading

import pytest

from lab import netns
from lab.cluster import NAMESPACE
from lab.folder import binary
from lab.netns import InNamespace, until
from lab.objects import ips, service
from lab.others import (ENDPOINT, SYSTEM, cilium, cilium_itself, clear, commands_in, create, held, held_by_kube_vip,
                        install_cilium_types, kube_vip, provider)
from lab.peers import PATIENCE, Bird, GoBgp, Neighbor
from lab.prober import HttpProber, Prober
from lab.programs import folder_or_skip
from lab.whole_cluster import MY_AS, ROUTER, ROUTER_AS, WholeCluster

pytestmark = pytest.mark.full

NODES = ("elm", "oak")
ON_LAN, ROUTED = "198.18.1.5", "203.0.113.5"
PASSWORD = "s3cr3t"
ENFORCE = "pod-security.kubernetes.io/enforce"
GAP_S = 1  # with room for a loaded machine


def serve(net, name):
    """The endpoint of all Services, which each node has itself."""
    net.run(name, "ip", "addr", "add", ENDPOINT + "/32", "dev", "lo")
    with InNamespace(net._name(name)):
        listener = socket.create_server((ENDPOINT, 80))

    def answer(peer):
        with contextlib.suppress(OSError), peer:
            peer.recv(1024)  # never returns if the IP moves between the handshake and the request
            peer.sendall(b"HTTP/1.0 200 OK\r\n\r\n" + name.encode())

    def accept():
        while listener.fileno() >= 0:
            with contextlib.suppress(OSError):
                threading.Thread(target=answer, args=listener.accept()[:1], daemon=True).start()
    threading.Thread(target=accept, daemon=True).start()
    return listener


@pytest.fixture(scope="module")
def whole():
    reason = netns.missing() or Bird.missing() or GoBgp.missing()
    if reason:
        pytest.skip(reason)
    with WholeCluster(NODES) as c, contextlib.ExitStack() as stack:
        install_cilium_types(c.plane)
        c.admin.close()
        c.old = copy.copy(c.admin)  # a second connection, for the thread that acts as the old load balancer
        c.router.stop()
        neighbors = [Neighbor(c.addresses[n]["ipv4"], asn=MY_AS, passive=True, password=PASSWORD) for n in NODES]
        c.router = Bird(c.net, "router", ROUTER_AS, ROUTER["ipv4"], neighbors).start()
        for name in NODES:
            stack.enter_context(serve(c.net, name))
            c.plane.run_proxy(name, c.net, name)
        yield c


@pytest.fixture
def cluster(whole):
    clear(whole.admin)
    for kind in ("BGPPeer", "BGPAdvertisement", "L2Advertisement", "IPAddressPool", "ServiceL2Status", "ServiceBGPStatus", "Lease"):
        whole.admin.remove_all(kind)
    whole.admin.patch("Namespace", NAMESPACE, {"metadata": {"labels": {ENFORCE: "baseline"}}})
    yield whole
    for program in (*whole.controllers.values(), *whole.speakers.values()):
        print(program.tail())
        program.stop()


def shell(c, command):
    """`kubectl steellb status --node` would run the same in the speaker's Pod."""
    start = f'''cd {c.net.folder}; export HOME=$PWD KUBECONFIG={c.plane.kubeconfig("admin")}
        kubectl() {{
            if [ $1 = steellb ]; then {binary()} $2 $3 --control-socket=$5.sock; else {folder_or_skip("kubectl")}/kubectl "$@"; fi
        }}'''
    print(command)
    print(c.net.run("plane", "bash", "-e", "-o", "pipefail", "-c", start + "\n" + command, timeout=PATIENCE))


def follow(c, source, *flags):
    def versions():
        return [s["metadata"]["resourceVersion"] for s in c.admin.list("Service")]
    before = versions()
    shell(c, f"{binary()} adopt --from={source} {' '.join(flags)} > steellb.yaml")
    with open(os.path.join(c.net.folder, "steellb.yaml"), encoding="ascii") as f:
        output = f.read()
    print(output)
    assert PASSWORD not in output and versions() == before and not c.admin.list("IPAddressPool")
    for command in commands_in(output):
        if command.startswith("helm "):
            assert "loadBalancerClass" not in command
            assert c.admin.get("Namespace", NAMESPACE)["metadata"]["labels"][ENFORCE] == "privileged"
            c.start_controller(0)
            for name in NODES:
                c.start_speaker(name)
        elif not command.startswith("kubectl rollout status"):  # there are no Pods to wait for
            shell(c, command.replace("--cascade=foreground", ""))  # nor is there a garbage collector
        if command.startswith("kubectl apply") and source != "external-ips":
            again = subprocess.run(["ip", "netns", "exec", c.net._name("plane"), binary(), "adopt", "--from=" + source, "--force",
                                    "--kubeconfig", c.plane.kubeconfig("admin")], text=True, capture_output=True, timeout=PATIENCE)
            assert (again.returncode, again.stdout) == (1, "") and "has begun" in again.stderr
    return output


@contextlib.contextmanager
def meanwhile(*jobs):
    """Runs each (condition, action) once, as soon as its condition holds. All must have run by the end."""
    left, ended = list(jobs), threading.Event()

    def work():
        while left and not ended.wait(0.05):
            for job in [j for j in left if j[0]()]:
                job[1]()
                left.remove(job)
    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield
        until(lambda: not left, PATIENCE, "the old load balancer has ended")
    finally:
        ended.set()
        thread.join()


def addresses(c):
    return {s["metadata"]["name"]: set(ips(s)) for s in c.admin.list("Service", "default")}


def until_answers(prober, more):
    count = len(prober.answers) + more
    until(lambda: len(prober.answers) >= count, PATIENCE, "answers")


@contextlib.contextmanager
def traffic(c, name, address):
    """Fails if the address has a gap, or the status of the Service web ever lacks it again once it has had it."""
    client = "client" if address == ON_LAN else "router"
    with HttpProber(c.net, client, address) as first:
        until_answers(first, 1)
    mark = len(c.events)
    with HttpProber(c.net, client, address) as http, Prober(c.net, [ON_LAN]) as arp:
        yield
        until_answers(http, 25)
    gap = max(http.longest_silence(), arp.longest_silence() if address == ON_LAN else 0)
    print(f"{name}: the longest time without an answer: {gap:.2f} s")
    has_it = [address in ips(s) for _, s in c.events[mark:] if s["metadata"]["name"] == "web"]
    assert gap < GAP_S and has_it[-1] and has_it == sorted(has_it)


def answering(c, has_ended):
    """The old load balancer in Layer 2."""
    c.net.run("oak", "ip", "addr", "add", ON_LAN + "/32", "dev", "eth0")
    return has_ended, lambda: c.net.run("oak", "ip", "addr", "del", ON_LAN + "/32", "dev", "eth0")


def peering(c, name, has_ended):
    """The old load balancer by BGP, on one node."""
    own = c.addresses[name]["ipv4"]
    old = GoBgp(c.net, name, MY_AS, own, [Neighbor(ROUTER["ipv4"], asn=ROUTER_AS, password=PASSWORD)], port=-1).start()
    old.gobgp("global", "rib", "add", ROUTED + "/32")
    return has_ended, old.stop


def until_routed(c):
    until(lambda: c.routes().get(ROUTED) == set(NODES), PATIENCE, "routes by all nodes")


def assert_serves(c, before):
    """All have their addresses from SteelLB, also when they are made again, and a new Service gets one."""
    for name in before.keys() - {"kubernetes"}:
        c.admin.until(lambda s: "metallb.io/ip-allocated-from-pool" in s["metadata"].get("annotations", {}), "Service", name)
    assert addresses(c) == before
    keys = {k: v for k, v in c.admin.get("Service", "web")["metadata"]["annotations"].items() if k.endswith("allow-shared-ip")}
    c.admin.delete("Service", "web")
    c.admin.until_gone("Service", "web")
    for name in ("new", "web"):
        c.admin.create(service(name, annotations=keys if name == "web" else None))
        c.admin.until(ips, "Service", name)
    assert addresses(c)["web"] == before["web"]


@pytest.mark.timed
def test_from_kube_vip(cluster):
    c = cluster
    create(c.admin, kube_vip(), provider({"range-default": "198.18.1.5-198.18.1.9,2001:db8:0:1::1-2001:db8:0:1::9",
                                          "cidr-global": "198.18.2.0/28"}),
           held_by_kube_vip("web", ON_LAN), held_by_kube_vip("shares", ON_LAN, port=81),
           held_by_kube_vip("dual", "198.18.1.6", "2001:db8:0:1::1"), held_by_kube_vip("outside", "198.18.3.3"),
           held_by_kube_vip("classy", "198.18.1.8", loadBalancerClass="kube-vip.io/kube-vip-class"),
           held_by_kube_vip("idle", "198.18.1.9")[0])
    before = addresses(c)
    old = answering(c, lambda: not c.old.find("DaemonSet", "kube-vip-ds", SYSTEM, "apps/v1"))
    with traffic(c, "kube-vip", ON_LAN), meanwhile(old):
        output = follow(c, "kube-vip", "--force")  # for the class
    assert "metallb.io/service-name=idle" in output  # it has no endpoint, and the wait has ended
    assert_serves(c, before)


@pytest.mark.timed
def test_from_kube_vip_by_bgp(cluster):
    c = cluster
    daemon_set = kube_vip(vip_arp="false", bgp_enable="true", bgp_as=str(MY_AS), bgp_peers=f"{ROUTER['ipv4']}:{ROUTER_AS}:{PASSWORD}:false")
    create(c.admin, daemon_set, provider({"range-global": "203.0.113.1-203.0.113.9"}), held_by_kube_vip("web", ROUTED))

    def found():
        return c.old.find("DaemonSet", "kube-vip-ds", SYSTEM, "apps/v1")
    owner = {"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "kube-vip-ds", "uid": found()["metadata"]["uid"]}
    c.plane.create_account("default", SYSTEM)
    for name in NODES:
        c.admin.create({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": SYSTEM, "ownerReferences": [owner]},
                        "spec": dict(daemon_set["spec"]["template"]["spec"], nodeName=name, terminationGracePeriodSeconds=0)})
    collector = (lambda: found()["metadata"].get("finalizers") == ["orphan"],
                 lambda: c.old.patch("DaemonSet", "kube-vip-ds", {"metadata": {"finalizers": None}}, SYSTEM, "apps/v1"))
    old = [peering(c, name, lambda name=name: not c.old.find("Pod", name, SYSTEM)) for name in NODES]
    until_routed(c)
    before = addresses(c)
    with traffic(c, "kube-vip by BGP", ROUTED), meanwhile(collector, *old):
        follow(c, "kube-vip")
    assert base64.b64decode(c.admin.get("Secret", "kube-vip-" + ROUTER["ipv4"].replace(".", "-"), NAMESPACE)["data"]["password"]) == \
        PASSWORD.encode()
    until_routed(c)
    assert_serves(c, before)


def is_switched_off(c):
    return c.old.get("ConfigMap", "cilium-config", SYSTEM)["data"]["enable-lb-ipam"] == "false"


@pytest.mark.timed
def test_from_cilium(cluster):
    c = cluster
    key = {"lbipam.cilium.io/sharing-key": "web"}
    create(c.admin, cilium_itself(), cilium("CiliumL2AnnouncementPolicy", "lan", loadBalancerIPs=True, interfaces=["^eth0$"]),
           cilium("CiliumLoadBalancerIPPool", "a", blocks=[{"cidr": "198.18.2.0/28"}]),
           cilium("CiliumLoadBalancerIPPool", "b", blocks=[{"cidr": "198.18.1.0/28"}]),
           cilium("CiliumLoadBalancerIPPool", "six", blocks=[{"cidr": "2001:db8:0:1::/120"}]),
           held("web", ON_LAN, annotations={**key, "metallb.io/ip-allocated-from-pool": "of-last-year"}),
           held("shares", ON_LAN, port=81, annotations=key),
           held("dual", "198.18.1.6", "2001:db8:0:1::1"),
           held("two", "198.18.2.1", "198.18.2.2", annotations={"lbipam.cilium.io/ips": "198.18.2.1,198.18.2.2"}))
    before, was_off = addresses(c), []
    old = answering(c, lambda: not c.old.list("CiliumL2AnnouncementPolicy", api="cilium.io/v2alpha1"))
    operator = (lambda: not c.old.list("CiliumLoadBalancerIPPool", api="cilium.io/v2"), lambda: was_off.append(is_switched_off(c)))
    with traffic(c, "Cilium", ON_LAN), meanwhile(old, operator):
        follow(c, "cilium")
    assert was_off == [True]
    assert_serves(c, before)


@pytest.mark.timed
def test_from_cilium_by_bgp(cluster):
    c = cluster
    peer = {"name": "tor", "peerASN": ROUTER_AS, "peerAddress": ROUTER["ipv4"], "peerConfigRef": {"name": "tor"}}
    create(c.admin, cilium_itself(), cilium("CiliumLoadBalancerIPPool", "a", blocks=[{"cidr": "203.0.113.0/28"}]), held("web", ROUTED),
           {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "tor", "namespace": SYSTEM},
            "data": {"password": base64.b64encode(PASSWORD.encode()).decode()}},
           cilium("CiliumBGPClusterConfig", "rack", bgpInstances=[{"name": "main", "localASN": MY_AS, "peers": [peer]}]),
           cilium("CiliumBGPPeerConfig", "tor", authSecretRef="tor", families=[{"afi": "ipv4", "safi": "unicast", "advertisements": {}}]),
           cilium("CiliumBGPAdvertisement", "all",
                  advertisements=[{"advertisementType": "Service", "service": {"addresses": ["LoadBalancerIP"]}, "selector": {}}]))

    def is_excluded(name):
        selector = c.old.get("CiliumBGPClusterConfig", "rack", api="cilium.io/v2")["spec"].get("nodeSelector", {})
        labels = c.old.get("Node", name)["metadata"].get("labels", {})
        return any(e["operator"] == "DoesNotExist" and e["key"] in labels for e in selector.get("matchExpressions", []))
    old = [peering(c, name, lambda name=name: is_excluded(name)) for name in NODES]
    until_routed(c)
    before = addresses(c)
    with traffic(c, "Cilium by BGP", ROUTED), meanwhile(*old):
        follow(c, "cilium")
    until_routed(c)
    assert_serves(c, before)
    assert c.admin.get("BGPPeer", "cilium-tor", NAMESPACE)["spec"]["nodeSelectors"] == [{}]


@pytest.mark.timed
def test_from_external_ips(cluster):
    c = cluster
    of_node = c.admin.get("Node", "oak")["status"]["addresses"][0]["address"]
    create(c.admin, held("web", type="ClusterIP", externalIPs=[ON_LAN]), held("shares", type="NodePort", port=81, externalIPs=[ON_LAN]),
           held("on-a-node", type="ClusterIP", port=82, externalIPs=[of_node]))
    old = answering(c, lambda: any(s.get("status", {}).get("serviceName") == "web" for s in c.old.list("ServiceL2Status")))
    with traffic(c, "externalIPs", ON_LAN), meanwhile(old):
        follow(c, "external-ips")
    assert addresses(c) == {"kubernetes": set(), "web": {ON_LAN}, "shares": {ON_LAN}, "on-a-node": {of_node}}
    assert not any("externalIPs" in s["spec"] for s in c.admin.list("Service"))

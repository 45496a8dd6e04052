# SPDX-License-Identifier: Apache-2.0
"""`steellb speaker` with externalTrafficPolicy Local: an address moves when the proxy of the new node forwards it, and is answered all
the time. A stand-in for kube-proxy answers at the healthCheckNodePort; tests/cluster has the real one."""
import http.server
import json
import socket
import subprocess
import threading

import pytest

from lab.api_server import ApiServer
from lab.folder import PATIENCE, ask, binary, endpoints, l2_advertisement, node, pool, service
from lab.lan import Wire, address, build_lan
from lab.netns import ENV, InNamespace, mac_bytes, until
from lab.objects import pod
from lab.speakers import natural_owner

IP, PORT = "198.18.0.10", 30999
NODES = {"oak": "198.18.0.101", "elm": "198.18.0.102"}


class Proxy(http.server.ThreadingHTTPServer):
    """Says whether it forwards the Service to an endpoint on its node."""
    daemon_threads = True
    forwards = True
    asked = 0

    class RequestHandlerClass(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.server.asked += 1
            self.send_response(200 if self.server.forwards else 503)
            self.send_header("Content-Length", "0")
            self.end_headers()

        def log_message(self, *_):
            pass

    def __init__(self, ip, port=PORT):
        self.address_family = socket.AF_INET6 if ":" in ip else socket.AF_INET
        super().__init__((ip, port), self.RequestHandlerClass)
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Speaker:
    def __init__(self, net, name, api, *args):
        stem = f"{net.folder}/{name}"
        api.write_kubeconfig(stem + ".kubeconfig")
        self.log_path, self.socket_path = stem + ".log", stem + ".sock"
        with open(self.log_path, "wb") as log:
            self.process = net.popen(
                name, binary(), "speaker", "--kubeconfig", stem + ".kubeconfig", "--namespace", "metallb-system", "--node-name", name,
                "--control-socket", self.socket_path, "--ml-bindaddr", NODES[name], "--ml-labels", "component=speaker", *args,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=ENV)

    def status(self):
        return ask(self.socket_path)

    def says(self, event):
        with open(self.log_path, encoding="utf-8") as f:
            return any(json.loads(line).get("event") == event for line in f if line.endswith("\n"))


class Pair:
    def __init__(self, net):
        build_lan(net, list(NODES))
        self.net, self.apis, self.proxies = net, {}, {}
        for name, ip in NODES.items():
            address(net, name, "eth0", ip + "/15")
            with InNamespace(net._name(name)):
                self.apis[name], self.proxies[name] = ApiServer(("127.0.0.1", 8001)), Proxy(ip)
        nodes = [node(n) for n in NODES]
        for n, ip in zip(nodes, NODES.values(), strict=True):
            n["status"]["addresses"] = [{"type": "InternalIP", "address": ip}]
        self.put("nodes", *nodes)
        self.put("ipaddresspools", pool("home", IP + "/32"))
        self.put("l2advertisements", l2_advertisement())
        self.put("pods", *({**pod(f"speaker-{n}", n), "status": {"podIP": ip, "phase": "Running"}} for n, ip in NODES.items()))
        self.put("services", {**service("web", externalTrafficPolicy="Local", healthCheckNodePort=PORT),
                              "status": {"loadBalancer": {"ingress": [{"ip": IP}]}}})
        self.wire = Wire(net)

    def put(self, resource, *objects):
        for api in self.apis.values():
            api.put(resource, *objects)

    def start(self, *args):
        self.wire.processes = {n: Speaker(self.net, n, self.apis[n], *args) for n in NODES}
        until(lambda: all(self.knows_all(s) for s in self.wire.processes.values()), PATIENCE, "they know each other")

    def knows_all(self, speaker):
        try:
            return sum(m["alive"] for m in speaker.status().get("members", [])) == len(NODES)
        except (ConnectionError, FileNotFoundError, json.JSONDecodeError):
            assert speaker.process.poll() is None
            return False

    def until_answered(self, name):
        self.wire.until_repliers(IP, {mac_bytes(self.net.mac(name, "eth0"))})

    def close(self):
        self.wire.ear.socket.close()
        for s in self.wire.processes.values():
            self.net.stop(s.process)
        for server in (*self.apis.values(), *self.proxies.values()):
            server.shutdown()


@pytest.fixture
def pair(net):
    p = Pair(net)
    yield p
    p.close()


def test_the_old_node_answers_until_the_new_one_is_served(pair):
    pair.put("endpointslices", endpoints("web", ["oak"]))
    pair.start("--wait-for-proxy=30s")
    pair.until_answered("oak")
    elm = pair.wire.processes["elm"]

    pair.proxies["elm"].forwards = False
    pair.put("endpointslices", endpoints("web", ["elm"]))
    until(lambda: elm.status()["waiting"] == ["default/web"], PATIENCE, "elm waits for its proxy")
    assert ask(elm.socket_path, "waiting") == ["default/web"]
    pair.until_answered("oak")

    pair.proxies["elm"].forwards = True
    pair.until_answered("elm")
    assert elm.status()["waiting"] == []


@pytest.mark.quick("A dual-stack IP moves only when the new node's proxy forwards both families")
@pytest.mark.parametrize("has_v6_pods", [True, False])
def test_a_dual_stack_service_also_waits_for_the_ipv6_proxy(pair, has_v6_pods):
    """Without an IPv6 endpoint, that proxy would never agree."""
    def place(name):
        v6 = endpoints("web", [name] if has_v6_pods else [])
        v6["metadata"]["name"], v6["addressType"] = "web-v6", "IPv6"
        for endpoint in v6["endpoints"]:
            endpoint["addresses"] = ["2001:db8:10::2"]
        pair.put("endpointslices", endpoints("web", [name]), v6)

    node_v6, service_v6 = "2001:db8::102", "2001:db8::10"
    address(pair.net, "elm", "eth0", node_v6 + "/64")
    with InNamespace(pair.net._name("elm")):
        late = pair.proxies["elm-v6"] = Proxy(node_v6)
    late.forwards = False
    pair.put("nodes", {**node("elm"), "status": {"addresses": [{"type": "InternalIP", "address": ip} for ip in (NODES["elm"], node_v6)]}})
    pair.put("ipaddresspools", pool("home", IP + "/32", service_v6 + "/128"))
    pair.put("services", {**service("web", externalTrafficPolicy="Local", healthCheckNodePort=PORT, ipFamilies=["IPv4", "IPv6"],
                                    ipFamilyPolicy="RequireDualStack"),
                          "status": {"loadBalancer": {"ingress": [{"ip": IP}, {"ip": service_v6}]}}})
    place("oak")
    pair.start("--wait-for-proxy=30s")
    pair.until_answered("oak")

    place("elm")
    if has_v6_pods:
        until(lambda: late.asked >= 3, PATIENCE, "elm keeps asking its IPv6 proxy")
        pair.until_answered("oak")
        late.forwards = True
    pair.until_answered("elm")
    assert bool(late.asked) == has_v6_pods
    assert not pair.wire.processes["elm"].says("proxyOverdue")


def test_a_proxy_that_never_says_so(pair):
    """After the time given, the address is announced all the same."""
    for proxy in pair.proxies.values():
        proxy.forwards = False
    pair.start("--wait-for-proxy=1s")
    pair.put("endpointslices", endpoints("web", ["oak"]))
    pair.until_answered("oak")
    assert pair.wire.processes["oak"].says("proxyOverdue")


def test_a_node_whose_proxy_has_not_started_takes_no_ip(pair):
    """After a reboot, only the other node has kube-proxy's own health port open."""
    def start_proxy(name):
        with InNamespace(pair.net._name(name)):
            pair.proxies[name + "-health"] = Proxy("127.0.0.1", 10256)

    first = natural_owner(IP, NODES)
    second, = set(NODES) - {first}
    start_proxy(second)
    pair.put("endpointslices", endpoints("web", NODES))
    pair.start()
    other = pair.wire.processes[second]
    until(lambda: [m["node"] for m in other.status()["members"] if m.get("waitsForProxy")] == [first], PATIENCE, "status shows the wait")
    assert "waits for kube-proxy" in pair.net.run(second, binary(), "status", "--control-socket", other.socket_path)
    pair.until_answered(second)
    start_proxy(first)
    pair.until_answered(first)


def test_off(pair):
    pair.proxies["elm"].forwards = False
    pair.put("endpointslices", endpoints("web", ["oak"]))
    pair.start("--wait-for-proxy=0")
    pair.until_answered("oak")
    pair.put("endpointslices", endpoints("web", ["elm"]))
    pair.until_answered("elm")


@pytest.mark.parametrize("others", [0, 3000])
def test_a_returning_node_waits_for_its_proxy_with_a_shared_address(pair, others):
    """The Service that has only the IPv6 address elects the other node, and does not ask this one's proxy. With many other Services,
    that node offers the addresses before this one has evaluated them all."""
    first = natural_owner(IP, NODES)
    second, = set(NODES) - {first}
    ip6 = next(a for a in (f"2001:db8::1:{i}" for i in range(1, 99)) if natural_owner(a, NODES) == second)
    pair.put("ipaddresspools", pool("home", IP + "/32", ip6 + "/128"))
    for name, port, ips in (("web", 80, [IP, ip6]), ("ntp", 123, [ip6]), ("news", 119, [IP])):
        made = service(name, *("IPv6" if ":" in ip else "IPv4" for ip in ips), annotations={"metallb.io/allow-shared-ip": "k"},
                       externalTrafficPolicy="Local", healthCheckNodePort=PORT, selector={"app": "web"}, ports=[{"port": port}])
        pair.put("services", {**made, "status": {"loadBalancer": {"ingress": [{"ip": ip} for ip in ips]}}})
        pair.put("endpointslices", endpoints(name, NODES))
    pair.start("--wait-for-proxy=30s")
    pair.until_answered(first)
    pair.net.stop(pair.wire.processes.pop(first).process)
    pair.until_answered(second)

    pair.apis[first].put("services", *(service(f"without-ip-{i}") for i in range(others)))
    pair.proxies[first].forwards = False
    pair.wire.processes[first] = Speaker(pair.net, first, pair.apis[first], "--wait-for-proxy=30s")
    until(lambda: pair.knows_all(pair.wire.processes[first]), PATIENCE, "it has joined")
    until(lambda: "default/web" in pair.wire.processes[first].status()["waiting"], PATIENCE, "it waits for its proxy")
    pair.until_answered(second)
    assert pair.wire.processes[first].status()["announcing"] == []

    pair.proxies[first].forwards = True
    pair.until_answered(first)

# SPDX-License-Identifier: Apache-2.0
"""Follows the steps that `steellb control-plane --from` prints, while a client asks /readyz through the address every 10 ms.

keepalived and the routers are real. An HTTPS server stands in for each API server, a TCP relay for HAProxy, and BIRD for kube-vip.
"""
import contextlib
import http.server
import json
import os
import re
import shlex
import shutil
import signal
import ssl
import sys
import threading
import time

import pytest
import yaml

from lab import lan, netns
from lab.certificates import Authority
from lab.folder import PATIENCE, ask, binary
from lab.netns import InNamespace, until
from lab.peers import Bird, Frr, Neighbor
from lab.programs import Program
from lab.readyz import Readyz

NODES = {"cp1": "192.0.2.1", "cp2": "192.0.2.2", "cp3": "192.0.2.3"}
HOSTS = {"lb1": "192.0.2.21", "lb2": "192.0.2.22"}
ADDRESS, ROUTED, ROUTER = "192.0.2.10", "198.51.100.10", "192.0.2.254"
BUSY = 1.0  # seconds of allowance for other load on the machine
# Seconds between requests. A gap can appear longer by this much, never shorter. Requests every 10 ms would overload the mock servers.
EVERY = float(os.environ.get("READYZ_EVERY", "0.05"))

MISSING = netns.missing(("ip", "nft"))
pytestmark = pytest.mark.skipif(bool(MISSING), reason=str(MISSING))
needs_keepalived = pytest.mark.skipif(shutil.which("keepalived") is None, reason="keepalived is missing")


def listed(hosts):
    return ",".join(f"{name}={ip}" for name, ip in hosts.items())


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_GET(self):
        self.server.asked += self.headers["Host"] == "api"
        self.send_response(self.server.status)
        self.send_header("Content-Length", "0")
        self.end_headers()


class Server(http.server.ThreadingHTTPServer):
    """`asked` counts the requests of the client, not the probes."""
    request_queue_size = 256

    def __init__(self, net, ns, context):
        self.status, self.asked, self.context = 200, 0, context
        with InNamespace(net._name(ns)):
            super().__init__(("", 6443), Handler)
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def finish_request(self, request, client_address):
        with contextlib.suppress(OSError), self.context.wrap_socket(request, server_side=True) as secured:
            super().finish_request(secured, client_address)


# Port 6443 of a host, to the API server of cp1.
RELAY = """
import asyncio
async def copy(reader, writer):
    while data := await reader.read(65536):
        writer.write(data)
    writer.close()
async def relay(reader, writer):
    there, back = await asyncio.open_connection("192.0.2.1", 6443)
    await asyncio.gather(copy(reader, back), copy(there, writer), return_exceptions=True)
async def main():
    await (await asyncio.start_server(relay, "0.0.0.0", 6443)).serve_forever()
asyncio.run(main())
"""


class Site:
    def __init__(self, net):
        self.net, self.old, self.new, self.relays, self.command = net, {}, {}, [], []
        self.etc = f"{net.folder}/etc"
        hosts = {**NODES, **HOSTS, "client": "192.0.2.99", "router": ROUTER}
        lan.namespaces(net, "lan", *hosts)
        # The names of interfaces differ between hosts.
        self.interfaces = {ns: "enp1s0" if ns in ("cp1", "cp3", "lb1") else "eth0" for ns in hosts}
        for ns, ip in hosts.items():
            net.veth(ns, self.interfaces[ns], "lan", ns)
            lan.address(net, ns, self.interfaces[ns], ip + "/24")
        net.bridge("lan", "br0", *hosts)
        authority = Authority(f"{net.folder}/pki")
        authority.server("api", [ADDRESS, ROUTED], ["api"])
        self.ca, context = authority.path("ca.crt"), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(authority.path("api.crt"), authority.path("api.key"))
        self.servers = {n: Server(net, n, context) for n in NODES}

    def close(self):
        for program in (*self.new.values(), *self.relays):
            print(program.tail())
            program.kill()
        for program in self.old.values():
            program.stop()
        for server in self.servers.values():
            server.shutdown()
            server.server_close()

    def program(self, ns, name, *argv):
        return Program(f"{name} of {ns}", list(argv), f"{self.net.folder}/{name}-{ns}.log", self.net, ns).start()

    def start_keepalived(self, hosts, owner):
        """Returns the file of the owner."""
        for ns, ip in hosts.items():
            path = f"{self.net.folder}/keepalived-{ns}"
            peers = "\n".join(other for other in hosts.values() if other != ip)
            with open(path + ".conf", "w", encoding="utf-8") as f:
                f.write(f"include {path}.vrrp\n")
            with open(path + ".vrrp", "w", encoding="utf-8") as f:
                f.write(f"$VIP={ADDRESS}\nvrrp_instance api {{\n interface {self.interfaces[ns]}\n virtual_router_id 51\n version 3\n"
                        f" advert_int 0.3\n priority {200 if ns == owner else 100}\n unicast_src_ip {ip}\n unicast_peer {{\n{peers}\n}}\n"
                        " virtual_ipaddress {\n ${VIP}/24\n }\n}\n")
            self.old[ns] = self.program(ns, "keepalived", "keepalived", "--dont-fork", "--log-console", "--vrrp", f"--use-file={path}.conf",
                                        f"--pid={path}.pid", f"--vrrp_pid={path}-vrrp.pid")
        until(lambda: [ns for ns in hosts if self.has_address(ns)] == [owner], PATIENCE, f"{owner} has the address")
        return f"{self.net.folder}/keepalived-{owner}.conf"

    def has_address(self, ns):
        return ADDRESS in self.net.run(ns, "ip", "address", "show", "to", ADDRESS)

    def read_steps(self, *options):
        """Keeps the printed command, and returns the commands of each step by its text."""
        out = self.net.run("client", binary(), "control-plane", "--probe-interval=200ms", *options)
        self.command = [f"--write={self.etc}" if w.startswith("--write=") else w for w in shlex.split(out.splitlines()[0])[1:]]
        steps = re.split(r"^\d+\. ", out.split("\nThe change:\n")[1], flags=re.MULTILINE)[1:]
        return [(text, re.findall(r"^     (.*?)(?:    #.*)?$", text, re.MULTILINE)) for text in steps]

    def start_steellb(self, ns):
        """As the kubelet or systemd would. All hosts share one folder."""
        self.net.run(ns, binary(), *self.command)
        if "--systemd" in self.command:
            with open(f"{self.etc}/default/steellb-control-plane", encoding="utf-8") as f:
                options = re.search(r'^STEELLB_OPTIONS="(.*)"', f.read(), re.MULTILINE)[1].split()
            folder = f"{self.etc}/steellb-control-plane"
            args = ["run", "-f", folder, f"--node-name={ns}", f"--secret-file={folder}/secret", *options]
        else:
            with open(f"{self.etc}/manifests/steellb-control-plane.yaml", encoding="utf-8") as f:
                args = [a.replace("$(NODE_NAME)", ns) for a in yaml.safe_load(f)["spec"]["containers"][0]["args"]]
        self.new[ns] = self.program(ns, "steellb", binary(), *args, f"--control-socket={self.etc}/{ns}.sock")

    def status(self, ns, command="steellb status"):
        words = [w for w in command.split()[1:] if not w.startswith("--control-socket")]
        return self.net.run(ns, binary(), *words, f"--control-socket={self.etc}/{ns}.sock", check=False)

    def do(self, ns, commands, awaited=""):
        for command in commands:
            if re.match("systemctl disable --now keepalived|kubectl delete pod ", command):
                self.old[ns].stop()
            elif command.startswith(("ip ", "sysctl ")):
                self.net.run(ns, *command.split())
            elif command.startswith("steellb status"):
                until(lambda c=command: re.search(awaited, self.status(ns, c)), PATIENCE, f"{awaited} on {ns}", step=0.1)
            else:
                assert command == "systemctl enable --now steellb-control-plane"

    def follow_by_layer2(self, steps, hosts):
        [owner] = [ns for ns in hosts if self.has_address(ns)]
        others, done = [ns for ns in hosts if ns != owner], 0
        for text, commands in steps:
            if "turn forwarding on" in text:
                for ns in hosts:
                    self.do(ns, commands)
            if text.startswith("Check every"):
                for ns in hosts:
                    said = self.net.run(ns, binary(), *shlex.split(commands[0])[1:], check=False)
                    faults = re.findall("^fault: .*", said, re.MULTILINE)
                    assert [ADDRESS in f for f in faults] == [True] if ns == owner else "no faults" in said, said
            elif re.match(r"On every \w+ but the one that has", text):
                for ns in others:
                    self.do(ns, commands)
            elif re.match(r"On the \w+ that has the address, run the command above", text):
                self.start_steellb(owner)
                self.do(owner, commands, "(?s)" + ".*".join(re.findall('"(.*?)"', text)))
                until(lambda: ADDRESS in str(ask(f"{self.etc}/{owner}.sock")["announcing"]), PATIENCE, "the end of the owner check")
            elif text.startswith("There, end"):
                self.do(owner, commands)
            elif text.startswith("Copy the files"):
                for ns in others:
                    self.start_steellb(ns)
            else:
                continue
            done += 1
        assert done == 5 and not any(self.has_address(ns) for ns in hosts)
        until(lambda: all(sum(m["fast"] for m in self.members(ns)) == len(others) for ns in hosts), PATIENCE, "heartbeats", step=0.1)

    def members(self, ns):
        with contextlib.suppress(OSError):
            return ask(f"{self.etc}/{ns}.sock")["members"]
        return []

    def owner(self):
        return until(lambda: [ns for ns in self.new if ask(f"{self.etc}/{ns}.sock")["announcing"]], PATIENCE, "an owner")[0]


@pytest.fixture(name="site")
def make_site():
    with netns.Net() as net, contextlib.closing(Site(net)) as made:
        yield made


def until_answers(client):
    now = time.monotonic()
    until(lambda: len(client.answers(now)) > 30, PATIENCE, "answers")


def gap(client, what):
    until_answers(client)
    seconds = client.longest_silence()
    print(f"{what}: {seconds * 1000:.0f} ms between answers, {len(client.failures())} of {len(client.asked())} requests failed")
    return seconds


@needs_keepalived
@pytest.mark.timed
def test_from_keepalived_on_the_nodes(site):
    steps = site.read_steps("--from", site.start_keepalived(NODES, "cp2"), f"--nodes={listed(NODES)}")
    with Readyz(site.net, "client", ADDRESS, site.ca, every=EVERY) as client:
        until_answers(client)
        site.follow_by_layer2(steps, NODES)
        assert gap(client, "from keepalived") < BUSY
        # The nodes whose interface has another name than in the file can serve.
        site.servers["cp2"].status = 500
        before = site.servers["cp1"].asked + site.servers["cp3"].asked
        until(lambda: site.servers["cp1"].asked + site.servers["cp3"].asked > before + 20, PATIENCE, "answers of another node")


@needs_keepalived
@pytest.mark.timed
def test_from_keepalived_on_hosts_of_its_own(site):
    for ns in HOSTS:
        site.net.run(ns, "sysctl", "-w", "net.ipv4.ip_forward=0")
    site.relays = [site.program(ns, "relay", sys.executable, "-c", RELAY) for ns in HOSTS]
    steps = site.read_steps("--from", site.start_keepalived(HOSTS, "lb2"), f"--nodes={listed(NODES)}", f"--hosts={listed(HOSTS)}")
    with Readyz(site.net, "client", ADDRESS, site.ca, every=EVERY) as client:
        until_answers(client)
        site.follow_by_layer2(steps, HOSTS)
        for relay in site.relays:
            relay.kill()
        assert gap(client, "from keepalived on hosts of its own") < BUSY

    def is_ready(ns, node):
        changes = re.findall(rf"event=endpoint(Not)?Ready ip={re.escape(NODES[node])}\b", site.new[ns].log())
        return changes[-1:] != ["Not"]

    # One request at a time: on a busy machine, a backlog of requests makes the health checks of all servers time out.
    with Readyz(site.net, "client", ADDRESS, site.ca, at_once=1, every=EVERY) as client:
        until(lambda: all(is_ready(ns, node) for ns in HOSTS for node in NODES), PATIENCE, "all API servers are ready")

        def serving():
            before = {n: s.asked for n, s in site.servers.items()}
            until_answers(client)
            return max(NODES, key=lambda n: site.servers[n].asked - before[n])

        # As with HAProxy, an API server that is not ready gets no connections,
        first = serving()
        site.servers[first].status = 500
        until(lambda: all(is_ready(ns, node) == (node != first) for ns in HOSTS for node in NODES), PATIENCE, f"only {first} is not ready")
        assert serving() != first
        # and the other host takes over.
        owner = site.owner()
        os.killpg(site.new[owner].pid(), signal.SIGKILL)
        until_answers(client)


def kube_vip(path, peer):
    env = {"cp_enable": "true", "address": ROUTED, "vip_interface": "lo", "bgp_enable": "true", "bgp_as": "64512", "bgp_peers": peer}
    container = {"name": "kube-vip", "image": "ghcr.io/kube-vip/kube-vip", "env": [{"name": k, "value": v} for k, v in env.items()]}
    with open(path, "w", encoding="utf-8") as f:
        json.dump({"kind": "DaemonSet", "spec": {"template": {"spec": {"containers": [container]}}}}, f)
    return path


@pytest.mark.parametrize("kind, count", [(Frr, 3), (Frr, 1), (Bird, 1)], ids=["frr-3", "frr-1", "bird-1"])
@pytest.mark.timed
def test_from_kube_vip_by_bgp(site, kind, count):
    """With one node, nothing else has a route while the session changes hands."""
    if kind.missing() or Bird.missing():
        pytest.skip("a routing daemon is missing")
    nodes, net, port = dict(list(NODES.items())[:count]), site.net, 1790 if kind is Frr else 179
    router = kind(net, "router", 64513, ROUTER, [Neighbor(ip, asn=64512) for ip in nodes.values()], port=port).start()
    for ns, ip in nodes.items():
        net.run(ns, "ip", "address", "add", ROUTED, "dev", "lo")
        site.old[ns] = Bird(net, ns, 64512, ip, lines=[
            f"protocol static {{ ipv4; route {ROUTED}/32 blackhole; }}",
            f"protocol bgp {{ local port 1791 as 64512; neighbor {ROUTER} port {port} as 64513; connect delay time 1; "
            "ipv4 { import none; export filter { bgp_origin = ORIGIN_IGP; accept; }; }; }"]).start()

    def next_hops():
        return len(router.kernel_routes().get(ROUTED + "/32", ()))

    until(lambda: next_hops() == count, PATIENCE, "the routes of kube-vip")
    steps = site.read_steps("--from", kube_vip(f"{net.folder}/kube-vip.json", f"{ROUTER}:64513::false:{port}"), f"--nodes={listed(nodes)}")
    assert steps[-4][1] == ["kubectl delete daemonset -n kube-system kube-vip-ds --cascade=orphan"]
    start, end, wait = (commands for _, commands in steps[-3:])
    with Readyz(net, "router", ROUTED, site.ca, every=EVERY) as client:
        until_answers(client)
        for ns in nodes:
            site.start_steellb(ns)
            site.do(ns, start, f"node {ns}")
            if count == 1:
                time.sleep(4)  # delays that double from 1 s would have reached 4 s
            site.do(ns, end)
            site.do(ns, wait, "Established")
            until(lambda: next_hops() == count, PATIENCE, "the route of SteelLB")
        assert gap(client, f"from kube-vip, {count} of {kind.__name__}") < (1 if count == 1 else 0) + BUSY

# SPDX-License-Identifier: Apache-2.0
"""Many speakers on one bridge, and a client that sees which of them answers for which address.

    crowd = Crowd(net, 100)
    for resource, items in crowd.objects(200).items(): ...    # into an API server in the namespace `plane`, at PLANE
    for name in crowd.nodes:
        crowd.start(name, "--kubeconfig", path)
    crowd.until_shared()
"""
import hashlib
import ipaddress
import json
import os
import subprocess
import time

from lab import lan
from lab.folder import binary, endpoints, l2_advertisement, node, pool
from lab.netns import ENV, mac_bytes, until
from lab.objects import NAMESPACE, pod, service

NET = ipaddress.ip_network("198.18.0.0/16")
PLANE, CLIENT = NET[1], NET[2]
FIRST_NODE, FIRST_SERVICE = 1 << 8, 1 << 12  # offsets in NET
LABELS = {"app": "metallb", "component": "speaker"}
PATIENCE = 300


class Crowd:
    """`nodes` has the address of each node by its name. Every node has one interface, with that address."""

    def __init__(self, net, count):
        self.net = net
        self.nodes = {"node-%03d" % i: str(NET[FIRST_NODE + i]) for i in range(count)}
        self.programs, self.addresses = {}, []
        hosts = {"plane": str(PLANE), "client": str(CLIENT), **self.nodes}
        lan.namespaces(net, "lan", *hosts)
        net.run("lan", "ip", "link", "add", "name", "br0", "type", "bridge")
        net.run("lan", "ip", "link", "set", "br0", "up")
        for i, (name, address) in enumerate(hosts.items()):
            net.run(name, "sh", "-ec", f"""
                ip link add name eth0 address 02:00:00:00:{i >> 8:02x}:{i & 255:02x} type veth peer name p{i} netns {net._name("lan")}
                ip addr add {address}/{NET.prefixlen} dev eth0
                ip link set eth0 up""")
        net.run("lan", "sh", "-ec", "".join(f"ip link set p{i} master br0 up\n" for i in range(len(hosts))))
        self.names = {bytes((2, 0, 0, 0, i >> 8, i & 255)): name for i, name in enumerate(hosts)}
        self.ear = lan.Ear(net)
        self.mac = mac_bytes(net.mac("client", "eth0"))

    def objects(self, services):
        """The cluster, by resource: endpoints of each Service are on three nodes."""
        names = list(self.nodes)
        self.addresses = [str(NET[FIRST_SERVICE + i]) for i in range(services)]
        return {
            "nodes": [node(name) for name in names],
            "pods": [dict(pod("speaker-" + name, name, labels=LABELS), status={"podIP": address, "phase": "Running"})
                     for name, address in self.nodes.items()],
            "ipaddresspools": [pool("home", "%s-%s" % (NET[FIRST_SERVICE], NET[FIRST_SERVICE + max(services, 1) - 1]))],
            "l2advertisements": [l2_advertisement()],
            "services": [{**service("web-%04d" % i, loadBalancerIP=ip), "status": {"loadBalancer": {"ingress": [{"ip": ip}]}}}
                         for i, ip in enumerate(self.addresses)],
            "endpointslices": [endpoints("web-%04d" % i, [names[(i + k) % len(names)] for k in range(3)]) for i in range(services)]}

    # --- processes ---

    def path(self, name, end):
        return os.path.join(self.net.folder, f"{name}.{end}")

    def start(self, name, *flags, nice=10, **options):
        with open(self.path(name, "log"), "ab") as log:
            self.programs[name] = self.net.popen(
                name, "nice", "-n", str(nice), binary(), "speaker", "--namespace", NAMESPACE, "--node-name", name, "--port=0",
                "--health-probe-port=0", "--control-socket", self.path(name, "sock"), "--ml-bindaddr", self.nodes[name], "--ml-labels",
                ",".join("%s=%s" % label for label in LABELS.items()), *flags, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=ENV,
                **options)

    def kill(self, name):
        """Sends SIGKILL, so there is no leave message."""
        process = self.programs.pop(name)
        process.kill()
        process.wait()

    def log(self, name):
        if not os.path.exists(self.path(name, "log")):
            return []  # it was not started
        with open(self.path(name, "log"), encoding="utf-8") as f:
            return [json.loads(line) for line in f if line.startswith("{") and line.endswith("\n")]

    def status(self, name):
        """None before the speaker answers."""
        assert self.programs[name].poll() is None, self.log(name)[-3:]
        run = subprocess.run([binary(), "status", "--control-socket", self.path(name, "sock"), "--output=json"], env=ENV, check=False,
                             stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        return json.loads(run.stdout) if run.returncode == 0 else None

    def members(self, name):
        """Names of the members that this speaker considers alive."""
        status = self.status(name)
        return {m["node"] for m in status["members"] if m["alive"]} if status else set()

    # --- convergence ---

    def until_met(self, timeout=PATIENCE):
        """Waits until every speaker knows all others."""
        waiting = list(self.programs)

        def met():
            while waiting:
                if not self.members(waiting[0]) >= set(self.programs) - {waiting[0]}:
                    return False
                waiting.pop(0)
            return True
        until(met, timeout, "all know each other", step=0.1)

    def elected(self, ip):
        """The node that all speakers should elect for the address."""
        return min(self.programs, key=lambda n: hashlib.sha256(f"{n}#{ip}".encode()).digest())

    def owners(self, patience=0.5):
        """The names of all that answer one ARP request, for each address."""
        found = {ip: set() for ip in self.addresses}
        self.ear.frames()
        for ip in self.addresses:
            self.ear.socket.send(lan.request(self.mac, ip, str(CLIENT)))
        deadline = time.monotonic() + patience
        while time.monotonic() < deadline:
            time.sleep(0.01)
            for to, source, op, sender, _ in map(lan.arp_fields, self.ear.frames()):
                if op == 2 and to == self.mac and sender in found:
                    found[sender].add(self.names[source])
        return found

    def until_shared(self, timeout=PATIENCE):
        """Waits until every address is answered by exactly one node, the elected one."""
        wanted = {ip: {self.elected(ip)} for ip in self.addresses}
        last = {}

        def shared():
            last.update(self.owners())
            return last == wanted
        try:
            until(shared, timeout, "every address has its owner", step=0.05)
        except AssertionError as e:
            wrong = {ip: (sorted(last[ip]), *wanted[ip]) for ip in wanted if last[ip] != wanted[ip]}
            raise AssertionError(f"{e}; {len(wrong)} have not, such as {dict(list(wrong.items())[:3])}") from None

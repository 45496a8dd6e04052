# SPDX-License-Identifier: Apache-2.0
"""Two speakers with rules in nftables, "oak" and "elm", on one LAN with a client. The API server of api_server.py runs on oak.

    with SpeakerPair(net) as pair:
        pair.put({"web": "198.18.64.1"})
        pair.start()
        pair.kill_elm()
"""
import subprocess

from lab import lan
from lab.api_server import ApiServer
from lab.folder import NAMESPACE, PATIENCE, ask, binary, endpoints, l2_advertisement, node, pool, service
from lab.netns import ENV, InNamespace, until

AT = {"oak": "198.18.0.101", "elm": "198.18.0.102"}
PODS = {"oak": "198.18.254.1", "elm": "198.18.254.2"}  # as endpoints() numbers them
RULES = ("--answer-ping", "--avoid-dead-nodes")


class SpeakerPair:
    def __init__(self, net):
        self.net, self.processes = net, {}
        lan.build_lan(net, list(AT))
        for name, address in AT.items():
            lan.address(net, name, "eth0", address + "/15")
        with InNamespace(net._name("oak")):
            self.api = ApiServer((AT["oak"], 8001))
        self.api.write_kubeconfig(f"{net.folder}/kubeconfig")
        self.api.put("nodes", *map(node, AT))
        self.api.put("ipaddresspools", pool("home", "198.18.64.0/18"))
        self.api.put("l2advertisements", l2_advertisement())
        self.api.put("pods", *({"apiVersion": "v1", "kind": "Pod", "spec": {"nodeName": name}, "status": {"podIP": ip, "phase": "Running"},
                                "metadata": {"name": f"speaker-{name}", "namespace": NAMESPACE, "labels": {"component": "speaker"}}}
                               for name, ip in AT.items()))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in self.processes.values():
            process.kill()
        self.api.shutdown()

    def put(self, addresses, **spec):
        """Services by their names, with port 80 and an endpoint on each node."""
        self.api.put("services", *({**service(name, ports=[{"port": 80}], **spec), "status": {"loadBalancer": {"ingress": [{"ip": ip}]}}}
                                   for name, ip in addresses.items()))
        self.api.put("endpointslices", *({**endpoints(name, list(AT)), "ports": [{"port": 80}]} for name in addresses))

    def start(self, *flags, program=()):
        """On return they know each other. `program` replaces the path of the binary."""
        for name, address in AT.items():
            self.processes[name] = self.net.popen(
                name, *(program or [binary()]), "speaker", "--kubeconfig", f"{self.net.folder}/kubeconfig",
                "--namespace", NAMESPACE, "--node-name", name,
                f"--control-socket={self.net.folder}/{name}.sock", "--ml-bindaddr", address, "--ml-labels", "component=speaker",
                "--probe-interval=0", "--log-level=warn", *flags, stdin=subprocess.DEVNULL, env=ENV)
        self.until_status(lambda s: sum(m["alive"] for m in s["members"]) == len(AT), "both members")

    def until_status(self, check, what):
        """Of oak."""
        last = []

        def passes():
            try:
                last[:] = [ask(f"{self.net.folder}/oak.sock")]
            except OSError as e:
                last[:] = [e]
                return False
            return check(last[0])
        try:
            until(passes, 2 * PATIENCE, what, step=0.3)
        except AssertionError as e:
            raise AssertionError(f"{e}; last: {last}; exit statuses: {[p.poll() for p in self.processes.values()]}") from None

    def kill_elm(self):
        self.net.run("lan", "ip", "link", "set", "elm", "down")
        self.processes["elm"].kill()

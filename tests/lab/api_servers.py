# SPDX-License-Identifier: Apache-2.0
"""Three control-plane nodes on one bridge, each with etcd and kube-apiserver as kubeadm starts them, and a client.

    with ApiServers() as plane:
        plane.start()
        plane.servers["cp1"].kill()

An API server uses the etcd of its own node.
"""
import json
import os
import shutil
import tempfile

from lab import lan, netns
from lab.certificates import Authority
from lab.netns import until
from lab.programs import PATIENCE, Program, kube_command, remove_leftovers, tmpfs

PREFIX = "steellb-servers-"
NODES = {"cp1": ("192.0.2.1", "2001:db8::1"), "cp2": ("192.0.2.2", "2001:db8::2"), "cp3": ("192.0.2.3", "2001:db8::3")}
ADDRESSES = ("192.0.2.10", "2001:db8::10")  # virtual addresses shared by all servers
CLIENT = ("192.0.2.99", "2001:db8::99")


def build_network(net):
    lan.namespaces(net, "lan", "client", *NODES)
    for ns, (v4, v6) in {**NODES, "client": CLIENT}.items():
        net.veth(ns, "eth0", "lan", ns)
        lan.address(net, ns, "eth0", v4 + "/24", v6 + "/64")
    net.bridge("lan", "br0", "client", *NODES)


class ApiServers:
    def __init__(self):
        remove_leftovers(PREFIX)
        self.net = netns.Net()
        self.folder = tempfile.mkdtemp(prefix=f"{PREFIX}{os.getpid()}-", dir=tmpfs())
        build_network(self.net)
        self.authority = self._certificates()
        self.ca = self.authority.path("ca.crt")
        self.etcd = {n: self._program(n, "etcd", self._etcd_flags(n)) for n in NODES}
        self.servers = {n: self._program(n, "kube-apiserver", self._server_flags(n)) for n in NODES}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for program in (*self.servers.values(), *self.etcd.values()):
            program.kill()
        self.net.cleanup()
        shutil.rmtree(self.folder, ignore_errors=True)

    def _certificates(self):
        authority = Authority(os.path.join(self.folder, "pki"))
        authority.server("apiserver", ["127.0.0.1", *ADDRESSES, *(a for both in NODES.values() for a in both)], ["kubernetes"])
        authority.key("accounts")
        return authority

    def _program(self, node, name, flags):
        return Program(f"{name} of {node}", [*kube_command(name), *flags], os.path.join(self.folder, f"{name}-{node}.log"), self.net, node)

    def _etcd_flags(self, node):
        peers = {n: f"http://{v4}:2380" for n, (v4, _) in NODES.items()}
        return [f"--name={node}", f"--data-dir={self.folder}/etcd-{node}", "--unsafe-no-fsync", "--log-level=warn",
                "--listen-client-urls=http://127.0.0.1:2379", "--advertise-client-urls=http://127.0.0.1:2379",
                "--listen-peer-urls=" + peers[node], "--initial-advertise-peer-urls=" + peers[node],
                "--initial-cluster=" + ",".join(f"{n}={url}" for n, url in peers.items())]

    def _server_flags(self, node):
        pki = self.authority.path
        return ["--etcd-servers=http://127.0.0.1:2379", f"--advertise-address={NODES[node][0]}", "--secure-port=6443",
                "--service-cluster-ip-range=198.19.0.0/16", "--authorization-mode=Node,RBAC",
                "--tls-cert-file=" + pki("apiserver.crt"), "--tls-private-key-file=" + pki("apiserver.key"),
                "--client-ca-file=" + pki("ca.crt"), "--service-account-issuer=https://kubernetes.default.svc",
                "--service-account-key-file=" + pki("accounts.pub"), "--service-account-signing-key-file=" + pki("accounts.key"),
                "--profiling=false"]

    # --- lifecycle ---

    def start(self):
        """Starts the programs that are not running. Does not wait until they are ready."""
        for program in (*self.etcd.values(), *self.servers.values()):
            if not program.running():
                program.start()

    def stop(self):
        """Kills all programs; etcd's data is kept."""
        for program in (*self.servers.values(), *self.etcd.values()):
            program.kill()

    def is_ready(self, node, place="client"):
        """Checks /readyz at the node's own address."""
        return self.ask(NODES[node][0], place) == "ok"

    def ask(self, address, place="client"):
        host = f"[{address}]" if ":" in address else address
        return self.net.run(place, "curl", "-s", "--max-time", "2", "--cacert", self.ca, f"https://{host}:6443/readyz", check=False)

    def until_ready(self):
        self.start()
        for node, server in self.servers.items():
            server.until(lambda n=node: self.is_ready(n), f"the API server of {node} is ready", 2 * PATIENCE)

    # --- etcd ---

    def _ask_etcd(self, node, method, **request):
        return json.loads(self.net.run(node, "curl", "-s", "-d", json.dumps(request), "http://127.0.0.1:2379/v3/maintenance/" + method))

    def etcd_leader(self):
        def found():
            statuses = {node: self._ask_etcd(node, "status") for node in NODES}
            return next((node for node, s in statuses.items() if "leader" in s and s["leader"] == s["header"]["member_id"]), None)
        return until(found, PATIENCE, "a leader of etcd")

    def move_etcd_leader(self, node):
        self._ask_etcd(self.etcd_leader(), "transfer-leadership", targetID=self._ask_etcd(node, "status")["header"]["member_id"])
        until(lambda: self.etcd_leader() == node, PATIENCE, f"the etcd of {node} leads")

    # --- the network ---

    def silence(self, node, is_silent=True):
        """Makes the switch drop the node's frames while its link stays up."""
        self.net.run("lan", "bridge", "link", "set", "dev", node, "state", "0" if is_silent else "3")

    def until_answered(self, address=ADDRESSES[0]):
        until(lambda: self.ask(address) == "ok", PATIENCE, f"{address} answers")

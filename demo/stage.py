# SPDX-License-Identifier: Apache-2.0
"""The demo's cluster: three nodes with real speakers, their Pods and a client, each in a network namespace.

A mock stands in for the API server. Routes and NAT rules stand in for kube-proxy.
"""
import pathlib
import shutil
import socket
import struct
import subprocess

from lab import netns
from lab.folder import NODES, binary
from lab.forwarding import Site, why_forwarding_needs_root
from manifests import IP, POD_NODE, PORT, workload

# A rule that needs the module. The speakers' tables use the same expressions.
MODULES = {"nf_tables": "chain c { }",
           "nft_chain_nat": "chain c { type nat hook postrouting priority 100; }",
           "nft_nat": "chain c { dnat to 192.0.2.1; }",
           "nft_masq": "chain c { masquerade; }",
           "nft_ct": "chain c { ct state new; }",
           "nft_limit": "chain c { limit rate 1/second; }",
           "nft_dup_ipv4": "chain c { dup to 192.0.2.1; }"}


def missing_module(net: netns.Net) -> str:
    for module, chain in MODULES.items():
        command = net.command("probe", "nft", f"table ip {module} {{ {chain}; }}")
        if subprocess.run(command, env=netns.ENV, capture_output=True, check=False).returncode != 0:
            return module
    with netns.InNamespace(net._name("probe")), socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, 12) as netfilter:
        netfilter.send(struct.pack("IHHIII", 20, 0x105, 5, 0, 0, 0))  # IPCTNL_MSG_CT_GET_STATS, with an acknowledgment
        kind, error = struct.unpack_from("4xH10xi", netfilter.recv(4096))
    return "nf_conntrack_netlink" if kind == 2 and error != 0 else ""


def forwarding_obstacle(is_root: bool) -> str:
    """Why connection forwarding cannot work here, or an empty string. `is_root` describes the user who started the demo."""
    if not shutil.which("nft", path=netns.ENV["PATH"]):
        return "it needs the command nft. Install nftables"
    with netns.Net() as net:
        net.add_ns("probe")
        if module := missing_module(net):
            return f"this kernel lacks the module {module}. Try `{'' if is_root else 'sudo '}modprobe {module}` on the host"
        if not why_forwarding_needs_root(net, "probe"):
            return ""
    remedy = "If this is a container, start it as the host's root with --privileged" if is_root else "Try `sudo make demo`"
    return f"this kernel lets no rule change a packet in a user namespace.\n   {remedy}"


class Cluster(Site):
    """One Service with the policy Cluster, and one Pod."""

    def __init__(self, net: netns.Net, name: str, has_nat: bool) -> None:
        self.name, self.has_nat = name, has_nat
        super().__init__(net, NODES)
        pathlib.Path(net.folder, "secretkey").write_text("MDEyMzQ1Njc4OWFiY2RlZg", encoding="ascii")
        self.api.delete("services", "web", "default")
        self.api.delete("endpointslices", "web-1", "default")
        ready = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
        self.api.put("pods", *({**pod, "status": {**pod["status"], **ready}} for pod in self.api.list("pods")["items"]))
        with netns.InNamespace(net._name("pod-" + POD_NODE)):
            self.listener = self.stack.enter_context(socket.create_server(("", PORT)))

    def add_proxy(self, name: str) -> None:
        """Without NAT, the demo needs no kernel module. The Pod then has the IP itself."""
        pod = self.pods[POD_NODE][0]
        if self.has_nat:
            self.net.run(name, "nft", "-f", "-", stdin=f"""table ip kube-proxy {{
                chain services {{ type nat hook prerouting priority -100; ip daddr {IP} tcp dport {PORT} dnat to {pod}; }}
                chain leaving {{ type nat hook postrouting priority 100; ct status dnat masquerade fully-random; }}
                chain passing {{ type filter hook forward priority 0; ct state invalid drop; }}\n}}\n""")
            return
        self.net.run(name, "ip", "route", "add", IP, "via", pod if name == POD_NODE else self.at[POD_NODE][0])
        self.net.run(name, "sh", "-c", "cd /proc/sys/net/ipv4/conf; for i in all eth0; do echo 0 >$i/send_redirects; done")
        if name == POD_NODE:
            self.net.run("pod-" + name, "ip", "address", "add", IP, "dev", "eth0")

    def put_service(self, is_ready: bool, publishes: bool = False) -> None:
        for resource, made in workload(self.name, self.pods[POD_NODE][0], is_ready, publishes).items():
            self.api.put(resource, made)

    def start_speakers(self, *flags: str) -> None:
        self.start(flags=("--log-level=none", "--ml-secret-key-path", self.net.folder, *flags))
        for name in NODES:
            self.until_members(name)

    def open(self, timeout: float) -> tuple[socket.socket, socket.socket]:
        """Returns the client's end and the Pod's."""
        with netns.InNamespace(self.net._name("client")):
            client = self.stack.enter_context(socket.create_connection((IP, PORT), timeout))
        return client, self.stack.enter_context(self.listener.accept()[0])

    def answers(self) -> bool:
        try:
            self.open(1)
        except OSError:
            return False
        return True

    def entry_node(self) -> str:
        neighbor = self.net.run("client", "ip", "neigh", "show", IP)
        return str(next(name for name in NODES if self.net.mac(name, "eth0") in neighbor))

    def explain(self) -> str:
        command = self.net.command("client", binary(), "explain", self.name, f"--kubeconfig={self.net.folder}/kubeconfig")
        return subprocess.run(command, env=netns.ENV, capture_output=True, text=True, check=False).stdout

    def power_off(self, name: str) -> None:
        """The link goes first, so that nothing can warn the other nodes."""
        self.net.run("lan", "ip", "link", "set", name, "nomaster")
        self.kill(name)

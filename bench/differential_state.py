# SPDX-License-Identifier: Apache-2.0
"""Reads what the nodes of differential.py know about connections: conntrack entries, the Pods' sockets and the speakers' status."""
import contextlib
import dataclasses
import functools
import ipaddress
import pathlib
import re
import subprocess
import time

from clients_cluster import Cluster
from clients_events import processes
from clients_traffic import PORT
from differential_verdict import Entry, Flow
from lab import cgroups, netns
from lab.folder import ask

ENTRY = re.compile(rf"\d+ ([A-Z_2]+) src=(\S+) dst=(\S+) sport=(\d+) dport={PORT} .*?src=(\S+) dst=(\S+) sport=\d+ dport=(\d+).*")
SOCKET = re.compile(rf"^(\S+) +\d+ +\d+ +(\S+):{PORT} +(\S+):(\d+)", re.MULTILINE)
STRAY = re.compile(r"([\da-f.:]+) \. (\d+) \. ([\da-f.:]+)")
SNAPSHOT_S = 1  # failures come in bursts, and the clients wait while the tables are read


@functools.cache
def canonical(ip: str) -> str:
    return str(ipaddress.ip_address(ip.strip("[]").removeprefix("::ffff:")))


class Strays:
    """Records the flows that a node must forward: their clients' packets arrive there, and match no conntrack entry with a reply.

    The speaker's own set of learned flows would not do, because a node without peers learns none. A peer's packet has a TTL of at most
    22. The chain runs between conntrack and the speaker's rules."""

    def __init__(self, net: netns.Net, node: str, is_ipv6: bool, name: str):
        self.net, self.node = net, node
        self.flows: set[Flow] = set()
        ip, ttl = ("ip6", "hoplimit") if is_ipv6 else ("ip", "ttl")
        self.table, key = (ip, name), f"{ip} saddr . tcp sport . {ip} daddr"
        self.net.run(node, "nft", "-f", "-", stdin=f"""table {ip} {name} {{
            set strays {{ typeof {key}; flags dynamic; }}
            chain record {{ type filter hook prerouting priority -199
                {ip} {ttl} > 22 tcp dport {PORT} tcp flags & syn == 0 ct state new,invalid add @strays {{ {key} }}
            }}
        }}\n""")

    def read(self) -> set[Flow]:
        """Also call it before the node is switched off, which ends the recording."""
        text = self.net.run(self.node, "nft", "--numeric", "list", "set", *self.table, "strays", check=False)
        self.flows |= {(canonical(source), int(port), canonical(ip)) for source, port, ip in STRAY.findall(text)}
        return self.flows

    def close(self) -> None:
        self.net.run(self.node, "nft", "delete", "table", *self.table, check=False)


class State:
    def __init__(self, cluster: Cluster):
        self.cluster, self.net = cluster, cluster.lab.net
        self.translations: dict[Flow, Flow] = {}  # the latest that was seen, because the entry node can lose it
        self.snapshot: list[Entry] = []
        self.snapshot_sockets: dict[Flow, str] = {}
        self.snapshot_time = 0.0

    def entries(self, *nodes: str) -> list[Entry]:
        """A node that is off has none."""
        found = [Entry(node, m[1], (canonical(m[2]), int(m[4]), canonical(m[3])), (canonical(m[6]), int(m[7]), canonical(m[5])), m[0])
                 for node in nodes for m in ENTRY.finditer(self.net.run(node, "cat", "/proc/net/nf_conntrack", check=False))]
        self.translations.update({entry.flow: entry.translated for entry in found if entry.flow != entry.translated})
        return found

    def describe(self, flow: Flow) -> list[Entry]:
        """The entries on all nodes that have the client's IP and port, or the masqueraded ones."""
        if time.monotonic() > self.snapshot_time + SNAPSHOT_S:
            self.snapshot, self.snapshot_sockets, self.snapshot_time = self.entries(*self.cluster.nodes), self._sockets(), time.monotonic()
        sources = {flow[:2], self.translations.get(flow, flow)[:2], *(e.translated[:2] for e in self.snapshot if e.flow == flow)}
        return [dataclasses.replace(e, socket=self.snapshot_sockets.get(e.translated, ""))
                for e in self.snapshot if e.flow[:2] in sources or e.translated[:2] in sources]

    def _sockets(self) -> dict[Flow, str]:
        """The states of the Pods' sockets. The clients' thread calls this, so it cannot use the API client."""
        text = ""
        for pid in cgroups.processes(self.net.tag, "pod*"):
            with contextlib.suppress(OSError, subprocess.CalledProcessError):  # it has just ended
                if pathlib.Path(f"/proc/{pid}/comm").read_text() == "echo\n":
                    text += subprocess.check_output(["nsenter", f"--net=/proc/{pid}/ns/net", "ss", "-Htan"], text=True)
        return {(canonical(source), int(port), canonical(ip)): state for state, ip, source, port in SOCKET.findall(text)}

    def in_pods(self) -> set[Flow]:
        """The connections that the Pods have not yet finished."""
        return {flow for flow, state in self._sockets().items() if state != "TIME-WAIT"}

    def forwarding(self, node: str) -> dict:
        return self.status(node, "connectionForwarding")

    def status(self, node: str, part: str) -> dict:
        """That part of the speaker's status. It is empty while the speaker starts."""
        try:
            [pid] = processes(self.cluster, self.cluster.speaker(node))
            return dict(ask(f"/proc/{pid}/root/run/steellb/speaker.sock").get(part) or {})
        except (OSError, ValueError):
            return {}

    def count(self, node: str, *names: str) -> int:
        """The sum of these numbers in the speaker's status."""
        protection = self.forwarding(node).get("protection", {})
        return sum(protection.get(name, 0) for name in names)

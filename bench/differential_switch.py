# SPDX-License-Identifier: Apache-2.0
"""Faults of the switch for differential.py. Each lasts for a `with` block."""
import contextlib
import heapq
import random
import socket
import threading
import time
import typing

from differential_site import Site

GOSSIP = "meta protocol ip udp dport 7946"  # the messages are encrypted, so the switch cannot tell their kinds apart
LATE_S = 3  # at most
ETH_P_IP = 0x0800
UDP_CHECKSUM = slice(40, 42)


@contextlib.contextmanager
def filtered(site: Site, ports: typing.Iterable[str], hooks: typing.Sequence[str], rule: str) -> typing.Iterator[None]:
    """The hook `ingress` sees what a node sends."""
    table = f"table netdev fault{next(site.serial)}"
    chains = (f'chain {hook}-{port} {{ type filter hook {hook} device "{port}" priority 0; {rule}; }};' for port in ports for hook in hooks)
    site.net.run("lan", "nft", "-f", "-", stdin=f"{table} {{ {' '.join(chains)} }}\n")
    yield
    site.net.run("lan", "nft", "delete " + table)


def _send_later(line: socket.socket, stop: threading.Event) -> None:
    waiting: list[tuple[float, bytearray]] = []
    line.settimeout(0.05)
    while waiting or not stop.is_set():
        with contextlib.suppress(TimeoutError):
            frame = bytearray(line.recv(65536))
            frame[UDP_CHECKSUM] = bytes(2)  # the sender has left it to the hardware
            heapq.heappush(waiting, (time.monotonic() + random.uniform(0, LATE_S), frame))
        while waiting and waiting[0][0] < time.monotonic():
            line.sendto(heapq.heappop(waiting)[1], ("br0", ETH_P_IP))


@contextlib.contextmanager
def late_messages(site: Site, node: str) -> typing.Iterator[None]:
    """Delays half of the gossip from and to a node, which also reorders it. A thread does that, because some kernels lack netem."""
    name, stop = f"late{next(site.serial)}", threading.Event()
    site.net.veth("lan", name, "lan", name + "-end")
    with site.net.socket("lan", name + "-end", socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_IP)) as line:
        thread = threading.Thread(target=_send_later, args=(line, stop), daemon=True)
        thread.start()
        # The frames that the thread sends have no checksum. Those of a silenced node never reach an egress hook.
        rule = f"{GOSSIP} udp checksum != 0 numgen random mod 2 0 fwd to {name}"
        mac = site.net.mac(node, "eth0")
        with filtered(site, site.cluster.nodes, ["egress"], f"ether saddr {mac} {rule}; ether daddr {mac} {rule}"):
            yield
        stop.set()
        thread.join()
    site.network.ip("lan", "link del " + name)

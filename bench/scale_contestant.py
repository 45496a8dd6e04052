# SPDX-License-Identifier: Apache-2.0
"""The process that scale.py measures: its metrics, and its ARP latency while it re-evaluates all Services."""
import http.client
import ipaddress
import os
import re
import subprocess
import time

import common
from lab.lan import arp_fields, request
from lab.netns import InNamespace, until
from lab.turns import samples

POOL = ipaddress.IPv4Network("198.18.0.0/15")
FIRST = POOL[2**14]  # before it are the addresses of the hosts
PAUSE_S = 0.0005  # between requests, to leave CPU time for the change
WINDOW_S = 1
QUIET_TICKS = 10  # CPU ticks per window; below this, only requests are being handled
PATIENCE_S = 300


class Contestant:
    """Metrics are on port 9120."""
    process: subprocess.Popen

    def __init__(self, net, name):
        self.net, self.node = net, common.Node(net, name)
        self.log_path = os.path.join(net.folder, name + ".log")

    def pids(self):
        return [self.process.pid]

    def connect(self):
        return http.client.HTTPConnection("127.0.0.1", 9120)

    def metrics(self):
        connection = self.connect()
        with InNamespace(self.net._name(self.node.name)):
            connection.connect()
        connection.request("GET", "/metrics", headers={"Authorization": "Bearer anybody"})
        text = connection.getresponse().read().decode()
        connection.close()
        return samples(text)

    def wait_announced(self):
        """Waits until the number of announced addresses is stable; returns one of them."""
        seen = []

        def announced():
            try:
                seen.append(re.findall(r'metallb_speaker_announced{.*?ip="([^"]+)"', "\n".join(self.metrics())))
            except ConnectionRefusedError:
                return False
            return len(seen) > 1 and seen[-1] and len(seen[-1]) == len(seen[-2])
        until(announced, PATIENCE_S, "announced addresses", step=1)
        return seen[-1][0]


def ask(contestant, address, seconds):
    """Seconds until each reply. Uses kernel timestamps."""
    far, found = contestant.node, []
    mac = contestant.net.mac(contestant.node.far, "eth0")
    frame = request(bytes.fromhex(mac.replace(":", "")), address, "198.18.0.2")
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        far.drain()
        began = time.clock_gettime_ns(time.CLOCK_REALTIME)
        far.wire.send(frame)
        operation, sender = 0, ""
        while (operation, sender) != (2, address):
            at, answer = far.frame(timeout=5)
            _, _, operation, sender, _ = arp_fields(answer)
        found.append((at - began) / 1e9)
        time.sleep(PAUSE_S)
    return found


def ask_during(contestant, address, change):
    """Makes the change, and measures ARP latency until it has been processed."""
    found, used = [], QUIET_TICKS
    change()
    while used >= QUIET_TICKS:
        before = common.ticks(contestant.pids())
        found += ask(contestant, address, WINDOW_S)
        used = common.ticks(contestant.pids()) - before
    return found

#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure ARP latency while all Services are re-evaluated.

    bench/busy.py [--steellb build/src/steellb] [--services 10000] [--nodes 50] [--rounds 5]

`steellb run` on a folder and `steellb speaker` with a mock API server each act as one of --nodes nodes, and announce their share of the
Services. Each round adds a pool, which re-evaluates every Service, while ARP requests for one address are sent in sequence. Also reported
are the latency while nothing changes, and the longest turn of the loop, from steellb_loop_busy_seconds. Goal: no turn above 5 ms. All run
at real-time priority.
"""
import http.client
import ipaddress
import os
import re
import ssl
import statistics
import time

import common
from lab.api_server import ApiServer
from lab.folder import Folder, endpoints, l2_advertisement, node, pool, service
from lab.lan import arp_fields, request
from lab.netns import ENV, InNamespace, until
from lab.turns import FAMILY, samples

POOL = ipaddress.IPv4Network("198.18.0.0/15")
FIRST = POOL[2**14]  # before it are the addresses of the hosts
PAUSE_S = 0.0005  # between requests, to leave CPU time for the change
WINDOW_S = 1
QUIET_TICKS = 10  # CPU ticks per window; below this, only requests are being handled
PATIENCE_S = 300


def objects(count, nodes, on=slice(2), **spec):
    """The cluster, by resource. `on`: which nodes have endpoints; `spec` has extra fields for each Service."""
    names = ["s%05d" % i for i in range(count)]
    nodes = ["ours"] + ["node%d" % i for i in range(1, nodes)]
    return {"nodes": [node(name) for name in nodes], "ipaddresspools": [pool("home", "%s-%s" % (FIRST, POOL[-1]))],
            "l2advertisements": [l2_advertisement()],
            "services": [{**service(name, loadBalancerIP=str(FIRST + i), **spec),
                          "status": {"loadBalancer": {"ingress": [{"ip": str(FIRST + i)}]}}} for i, name in enumerate(names)],
            "endpointslices": [endpoints(name, nodes[on]) for name in names]}


class Contestant:
    """Its node is named "ours" in its objects. Metrics are on port 9120."""

    def __init__(self, net, name, *args):
        self.net, self.node = net, common.Node(net, name)
        self.log_path = os.path.join(net.folder, name + ".log")
        self.args = args

    def start(self, *args):
        with open(self.log_path, "wb") as log:
            self.process = self.net.popen(self.node.name, *args, "--node-name", "ours", "--control-socket=", "--realtime",
                                          stdout=log, stderr=log, env=ENV)

    def change(self, i):
        """Adds the i-th extra pool."""
        raise NotImplementedError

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


class Run(Contestant):
    def __init__(self, net, program, cluster):
        super().__init__(net, "run")
        self.folder = Folder(os.path.join(net.folder, "folder"))
        for resource, items in cluster.items():
            self.folder.put(resource + ".yaml", *items)
        self.start(program, "run", "-f", self.folder.path, "--metrics-listen", "127.0.0.1")

    def change(self, i):
        self.folder.put("more.yaml", pool("more%d" % i, "203.0.113.%d/32" % i))


class Speaker(Contestant):
    def __init__(self, net, program, cluster, *flags, name="speaker"):
        super().__init__(net, name)
        with InNamespace(net._name(self.node.name)):
            self.api = ApiServer(("127.0.0.1", 8001))
        for resource, items in cluster.items():
            self.api.put(resource, *items)
        kubeconfig = os.path.join(net.folder, name + ".kubeconfig")
        self.api.write_kubeconfig(kubeconfig)
        self.start(program, "speaker", "--kubeconfig", kubeconfig, "--namespace", "metallb-system", *flags)

    def connect(self):
        return http.client.HTTPSConnection("127.0.0.1", 9120, context=ssl._create_unverified_context())

    def change(self, i):
        self.api.put("ipaddresspools", pool("more%d" % i, "203.0.113.%d/32" % i))


def ask(contestant, address, seconds):
    """Seconds until each reply. Uses kernel timestamps, because this process is also busy serving the API."""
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


def longest_turn(before, after):
    """The bound of the highest bucket that has grown."""
    longest, below = "0", 0
    for series in after:
        if series.startswith(FAMILY + "_bucket"):
            grown = after[series] - before[series]
            if grown > below:
                longest, below = series.split('"')[1], grown
    return longest


def show(name, what, waits):
    print("%-8s %-16s %6.3f ms median, %6.2f ms longest of %d requests"
          % (name, what, 1e3 * statistics.median(waits), 1e3 * max(waits), len(waits)), flush=True)


def main():
    ap = common.parser(__doc__)
    ap.add_argument("--services", type=int, default=10000)
    ap.add_argument("--nodes", type=int, default=50)
    ap.add_argument("--rounds", type=int, default=5)
    args = ap.parse_args()
    cluster = objects(args.services, args.nodes)
    with common.open_net() as net:
        for make in (Run, Speaker):
            c = make(net, args.steellb, cluster)
            address = c.wait_announced()
            time.sleep(common.BURST_S)
            common.favour([os.getpid()])
            quiet = ask(c, address, WINDOW_S)
            before, waits = c.metrics(), []
            for i in range(args.rounds):
                waits += ask_during(c, address, lambda: c.change(i))
            after = c.metrics()
            show(c.node.name, "nothing changes", quiet)
            show(c.node.name, "%d changes" % args.rounds, waits)
            print("%-8s longest turn     at most %s s" % (c.node.name, longest_turn(before, after)), flush=True)
            net.stop(c.process)


if __name__ == "__main__":
    main()

#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure the cost of probing the addresses that another node announces.

    bench/answers.py [--steellb build/src/steellb] [--addresses 150] [--seconds 60]

Two speakers have the same cluster, from stand-ins for the API server: Services whose only endpoints are on the other node, whose kernel
has the addresses and a TCP server. One speaker probes each address every 30 s, the other has --probe-interval=0. Goal, for the 150
addresses that a node probes in that time: less than 0.5 % of a processor, and less than 100 KiB.
"""
import os
import subprocess
import time

import busy
import common

SERVER = "import socket; s = socket.create_server(('', 80)); print('on', flush=True)\nwhile True: s.accept()"
START_S = 10
PROBES_A_SECOND = 5


def cpu_ns(pid):
    """CPU time of all threads, from the scheduler's statistics."""
    total = 0
    for task in os.listdir("/proc/%d/task" % pid):
        with open("/proc/%d/task/%s/schedstat" % (pid, task), encoding="ascii") as f:
            total += int(f.read().split()[0])
    return total


def answer_all(net, ns, addresses):
    """Adds the addresses to the namespace and starts a TCP server there."""
    batch = "".join("addr add %s/32 dev lo\n" % a for a in addresses)
    subprocess.run(net.command(ns, "ip", "-batch", "-"), input=batch, text=True, check=True)
    server = subprocess.Popen(net.command(ns, "/usr/bin/python3", "-c", SERVER), stdout=subprocess.PIPE, text=True)
    assert server.stdout and server.stdout.readline() == "on\n"
    return server


class Asker(busy.Speaker):
    def __init__(self, net, program, name, addresses, interval):
        cluster = busy.objects(len(addresses), 2, on=slice(1, 2), externalTrafficPolicy="Local")
        super().__init__(net, program, cluster, "--probe-interval", interval, name=name)
        self.server = answer_all(net, self.node.far, addresses)

    def answers(self):
        return sum(name.startswith("steellb_address_answers{") and value == 1 for name, value in self.metrics().items())

    def end(self):
        self.net.stop(self.process)
        self.server.kill()


def main():
    ap = common.parser(__doc__)
    ap.add_argument("--addresses", type=int, default=150)
    ap.add_argument("--seconds", type=int, default=60)
    a = ap.parse_args()
    addresses = [str(busy.FIRST + i) for i in range(a.addresses)]
    with common.open_net() as net:
        askers = {"asks": Asker(net, a.steellb, "ours", addresses, "30s"), "does not ask": Asker(net, a.steellb, "peer", addresses, "0")}
        time.sleep(START_S + a.addresses / PROBES_A_SECOND)  # do not poll the metrics: their text would stay in the heap
        before = [cpu_ns(x.process.pid) for x in askers.values()]
        time.sleep(a.seconds)
        used = [(cpu_ns(x.process.pid) - b) / a.seconds / 1e7 for x, b in zip(askers.values(), before, strict=True)]
        heap = [common.memory([x.process.pid])["Pss_Anon"] for x in askers.values()]
        answer = askers["asks"].answers()
        assert answer == a.addresses, "%d addresses answer" % answer
        for name, percent, kib in zip(askers, used, heap, strict=True):
            print("%-12s %.2f %% of a processor, %d KiB of memory of its own" % (name, percent, kib))
        print("difference   %.2f %%, %d KiB for %d addresses" % (used[0] - used[1], heap[0] - heap[1], a.addresses))
        for x in askers.values():
            x.end()


if __name__ == "__main__":
    main()

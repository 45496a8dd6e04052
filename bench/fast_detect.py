#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure the time from a silent node failure to the new owner's first gratuitous frame, CPU cost, and false alarms under load.

    bench/fast_detect.py [--steellb build/src/steellb] [--rounds 6] [--fast-detect 50msx3] [--busy 30] [--hogs 4]

The network of demo/run. In each round the owner's process is stopped (SIGSTOP) at a random moment within an interval; the
clock stops at the kernel's time stamp of the frame at the client. Each outage makes the next return later, so rounds get
longer, up to a minute. Goals: every round below 250 ms with 50msx3, below 60 ms with 10msx3.

Then CPU for each peer while nothing happens, and false alarms while --hogs CPU-bound processes share the CPUs for
--busy seconds. Goal: none in 10 minutes on two CPUs.
"""
import random
import re
import signal
import socket
import statistics
import struct
import subprocess
import time

import common
import three_nodes
from lab import netns
from three_nodes import NODES

CPU_S = 5
HOG = "while True: pass"


class Ear:
    """Captures gratuitous ARP for the address at the client."""

    def __init__(self, net):
        self.socket = net.socket("client", "eth0", socket.AF_PACKET, socket.SOCK_RAW, socket.htons(common.ETH_P_ARP))
        self.socket.setsockopt(socket.SOL_SOCKET, common.SO_TIMESTAMPNS, 1)
        self.target = socket.inet_aton(three_nodes.ADDRESS)

    def drain(self):
        self.socket.setblocking(False)
        try:
            while True:
                self.socket.recv(256)
        except BlockingIOError:
            pass

    def first_from_another(self, mac):
        """When the kernel received it, in ns since 1970."""
        self.socket.settimeout(30)
        while True:
            frame, control, _, _ = self.socket.recvmsg(256, 64)
            if frame[28:32] == self.target == frame[38:42] and frame[6:12] != mac:
                seconds, ns = struct.unpack("ll", control[0][2])
                return seconds * 10**9 + ns


def owner_of(net):
    owners = [n for n in NODES if three_nodes.status(net, n)["announcing"]]
    return owners[0] if len(owners) == 1 else None


def detect(net, speakers, ear, interval_s):
    """Seconds from silence to the frame."""
    owner = netns.until(lambda: owner_of(net), 90, "one owner")
    mac = netns.mac_bytes(net.mac(owner, "eth0"))
    time.sleep(6 + random.uniform(0, interval_s))  # its burst is over
    ear.drain()
    before = time.clock_gettime_ns(time.CLOCK_REALTIME)
    speakers[owner].send_signal(signal.SIGSTOP)
    seconds = (ear.first_from_another(mac) - before) / 1e9
    speakers[owner].send_signal(signal.SIGCONT)
    netns.until(lambda: three_nodes.all_are_members(net), 90, "its return")
    return seconds


def alarms(net):
    """Number of announcements and withdrawals in the logs of all speakers."""
    count = 0
    for node in NODES:
        with open(three_nodes.log_path(net, node), encoding="utf-8") as f:
            count += len(re.findall("announcing service|withdrawing service", f.read()))
    return count


def verdicts(net):
    """Names of the nodes that at least one speaker considers failed."""
    return {m["node"] for n in NODES for m in three_nodes.status(net, n)["members"] if not m["alive"]}


def false_alarms(net, seconds, hogs):
    """(alarms, verdicts seen) while the CPUs are busy."""
    before, seen = alarms(net), set()
    burning = [subprocess.Popen([three_nodes.PYTHON, "-c", HOG]) for _ in range(hogs)]
    try:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            seen |= verdicts(net)
            time.sleep(0.2)
    finally:
        for p in burning:
            p.kill()
            p.wait()
    return alarms(net) - before, seen


def cpu_of_peer(speakers):
    """Milliseconds of CPU a second that one peer costs one node."""
    pids = [p.pid for p in speakers.values()]
    before = common.ticks(pids)
    time.sleep(CPU_S)
    return 1000 * (common.ticks(pids) - before) * common.tick_seconds() / CPU_S / len(pids) / (len(pids) - 1)


def interval_s(text):
    ms = re.match(r"(\d+)ms", text)
    return int(ms.group(1)) / 1000 if ms else 1


def main():
    ap = common.parser(__doc__)
    ap.add_argument("--rounds", type=int, default=6)
    ap.add_argument("--fast-detect", default="50msx3")
    ap.add_argument("--busy", type=int, default=30, help="seconds under load")
    ap.add_argument("--hogs", type=int, default=4)
    a = ap.parse_args()
    with common.open_net() as net:
        folder = three_nodes.make_folder(net)
        three_nodes.build(net)
        speakers = {n: three_nodes.start_speaker(net, n, folder, a.steellb, a.fast_detect) for n in NODES}
        try:
            netns.until(lambda: three_nodes.all_are_members(net), 15, "three members")
            print("cpu         %.2f ms a second for each peer of a node" % cpu_of_peer(speakers))
            count, seen = false_alarms(net, a.busy, a.hogs)
            print("busy        %d changes of an owner, %s out, in %d s beside %d processes that compute"
                  % (count, ", ".join(sorted(seen)) or "none", a.busy, a.hogs))
            ear = Ear(net)
            times = [detect(net, speakers, ear, interval_s(a.fast_detect)) for _ in range(a.rounds)]
        except AssertionError:
            three_nodes.print_logs(net)
            raise
        print("detection   %.0f ms median, %.0f ms best, %.0f ms worst of %d (%s)"
              % (1000 * statistics.median(times), 1000 * min(times), 1000 * max(times), len(times), a.fast_detect))


if __name__ == "__main__":
    main()

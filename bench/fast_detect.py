#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure the time from a silent node failure to the new owner's first gratuitous frame, and the CPU time of an idle speaker.

    bench/fast_detect.py [--steellb build/src/steellb] [--rounds 5] [--fast-detect auto] [--idle 30]

The network is that of three_nodes.py. In each round the owner's process is killed at a random moment within an interval; the
clock stops at the kernel's time stamp of the frame at the client. Each outage makes the next return later, so rounds get
longer, up to a minute. Goals: every round below 400 ms with auto, below 250 ms with 50msx3; an idle speaker below 0.2 %
of a core with auto. bench/false_moves.py counts false alarms.
"""
import pathlib
import random
import socket
import statistics
import struct
import subprocess
import time

import common
import three_nodes
from lab import netns
from three_nodes import NODES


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


def detect(net, speakers, ear, start):
    """Seconds from silence to the frame."""
    owner = netns.until(lambda: owner_of(net), 90, "one owner")
    mac = netns.mac_bytes(net.mac(owner, "eth0"))
    time.sleep(6 + random.uniform(0, 1))  # its burst is over
    ear.drain()
    before = time.clock_gettime_ns(time.CLOCK_REALTIME)
    speakers[owner].kill()
    seconds = (ear.first_from_another(mac) - before) / 1e9
    speakers[owner].wait()
    speakers[owner] = start(owner)
    netns.until(lambda: three_nodes.all_are_members(net), 90, "its return")
    return seconds


def cpu_ns(pid):
    """Time on a CPU, of all threads (proc_pid_schedstat)."""
    return sum(int(path.read_text().split()[0]) for path in pathlib.Path("/proc/%d/task" % pid).glob("*/schedstat"))


def idle_percent(speakers, seconds):
    """Of a core, for each speaker."""
    time.sleep(common.BURST_S)
    before = [cpu_ns(p.pid) for p in speakers.values()]
    time.sleep(seconds)
    return [100 * (cpu_ns(p.pid) - ns) / 1e9 / seconds for p, ns in zip(speakers.values(), before, strict=True)]


def main():
    ap = common.parser(__doc__)
    ap.add_argument("--rounds", type=int, default=5)
    ap.add_argument("--fast-detect", default="auto")
    ap.add_argument("--idle", type=int, default=30, help="seconds for which CPU time is measured")
    a = ap.parse_args()
    with common.open_net() as net:
        folder = three_nodes.make_folder(net)
        three_nodes.build(net)

        def start(node: str) -> subprocess.Popen[bytes]:
            return three_nodes.start_speaker(net, node, folder, a.steellb, a.fast_detect)

        speakers = {n: start(n) for n in NODES}
        try:
            netns.until(lambda: three_nodes.all_are_members(net), 15, "three members")
            percent = idle_percent(speakers, a.idle)
            print("idle        %.3f %% of a core for a whole speaker, %.3f %% at most" % (statistics.mean(percent), max(percent)))
            ear = Ear(net)
            times = [detect(net, speakers, ear, start) for _ in range(a.rounds)]
        except AssertionError:
            three_nodes.print_logs(net)
            raise
        if times:
            print("detection   %.0f ms median, %.0f ms best, %.0f ms worst of %d (%s)"
                  % (1000 * statistics.median(times), 1000 * min(times), 1000 * max(times), len(times), a.fast_detect))


if __name__ == "__main__":
    main()

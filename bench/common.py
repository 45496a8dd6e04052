# SPDX-License-Identifier: Apache-2.0
"""Shared code of the benchmarks: a node with one veth pair, a folder with N Services, a `steellb run` that announces them, frame
capture at the other end of the link, and process statistics from /proc.

    with common.open_net() as net:
        node = common.Node(net, "ours")
        steellb = common.Steellb(net, node, a.steellb, ["198.18.1.1"])
        steellb.start()
        node.wait_announced(["198.18.1.1"])
"""
import argparse
import contextlib
import os
import pathlib
import shutil
import socket
import statistics
import struct
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests"))
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tools"))

from lab import netns

ROOT = pathlib.Path(__file__).resolve().parents[1]
os.environ.setdefault("OPTIMIZED_PEERS", "1")  # for tools/build-cluster; an empty value takes the programs of the tests

SKIPPED = 77  # exit status, as meson and automake have it
ETH_P_ARP = 0x0806
SO_TIMESTAMPNS = 35
ARP_LEN = 42  # Ethernet and ARP headers
BURST_S = 6  # a speaker announces an address more than once after a change: 5 s, and a round

CLUSTER = """\
apiVersion: v1
kind: Node
metadata: {name: node}
---
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: {name: bench, namespace: metallb-system, annotations: {steellb.io/in-use: ignore}}
spec:
  addresses: [198.18.0.0/16]
---
apiVersion: metallb.io/v1beta1
kind: L2Advertisement
metadata: {name: bench, namespace: metallb-system}
"""

SERVICE = """\
apiVersion: v1
kind: Service
metadata: {name: %(name)s, namespace: bench}
spec:
  type: LoadBalancer
  clusterIP: 10.96.0.1
  clusterIPs: [10.96.0.1]
  loadBalancerIP: %(address)s
  ports: [{name: http, port: 80, targetPort: 8080, protocol: TCP}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: %(name)s-1
  namespace: bench
  labels: {kubernetes.io/service-name: %(name)s}
addressType: IPv4
endpoints:
- {addresses: [10.244.0.1], nodeName: node, conditions: {ready: true}}
ports: [{name: http, port: 8080, protocol: TCP}]
"""


def parser(doc):
    ap = argparse.ArgumentParser(description=doc, formatter_class=argparse.RawDescriptionHelpFormatter)
    ap.add_argument("--steellb", default=os.environ.get("STEELLB", str(ROOT / "build" / "src" / "steellb")))
    return ap


def open_net(*programs):
    """Returns a netns.Net. Exits as skipped, with the reason, if namespaces or one of the programs are unavailable."""
    absent = [program for program in programs if shutil.which(program, path=netns.ENV["PATH"]) is None]
    reason = netns.missing() or ("%s is not installed" % absent[0] if absent else None)
    if reason:
        print("skipped: " + reason)
        sys.exit(SKIPPED)
    return netns.Net()


def write(path, text):
    """Writes a temporary file and renames it to `path`. Returns the time before the rename, in ns since 1970."""
    scratch = os.path.join(os.path.dirname(path), "." + os.path.basename(path))
    with open(scratch, "w", encoding="utf-8") as f:
        f.write(text)
    before = time.clock_gettime_ns(time.CLOCK_REALTIME)
    os.rename(scratch, path)
    return before


def median_ratio(ours, peer):
    return statistics.median(ours) / statistics.median(peer)


# --- the wire ---

class Node:
    """A namespace with one interface, eth0, and another namespace at the end of its cable."""

    def __init__(self, net, name):
        self.net, self.name, self.far = net, name, name + "-lan"
        net.add_ns(self.name)
        net.add_ns(self.far)
        net.veth(self.name, "eth0", self.far, "eth0")
        net.run(self.name, "ip", "addr", "add", "198.18.0.1/16", "dev", "eth0")
        net.run(self.far, "ip", "addr", "add", "198.18.0.2/16", "dev", "eth0")
        self.wire = net.socket(self.far, "eth0", socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ARP))
        self.wire.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        self.wire.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 << 20)

    def frame(self, timeout):
        """The next ARP frame at the far end: (when the kernel received it in ns since 1970, its bytes)."""
        self.wire.settimeout(timeout)
        frame, control, _, _ = self.wire.recvmsg(256, 64)
        seconds, ns = struct.unpack("ll", control[0][2])
        return seconds * 10**9 + ns, frame

    def gratuitous(self, timeout):
        """The next gratuitous one: (when it came, address)."""
        deadline = time.monotonic() + timeout
        while True:
            at, frame = self.frame(max(0.001, deadline - time.monotonic()))
            if len(frame) >= ARP_LEN and frame[28:32] == frame[38:42]:
                return at, socket.inet_ntoa(frame[28:32])

    def wait_announced(self, wanted, timeout=10):
        missing = set(wanted)
        while missing:
            missing.discard(self.gratuitous(timeout)[1])

    def drain(self):
        """Discards the frames received so far."""
        self.wire.setblocking(False)
        try:
            while True:
                self.wire.recv(256)
        except BlockingIOError:
            pass


# --- the announcer ---

class Steellb:
    """`steellb run` on a folder with one file for each address."""

    def __init__(self, net, node, program, announced):
        self.net, self.node, self.program = net, node, program
        self.folder = os.path.join(net.folder, node.name)
        os.mkdir(self.folder)
        write(os.path.join(self.folder, "cluster.yaml"), CLUSTER)
        for i, address in enumerate(announced):
            name = "web-%03d" % i
            write(os.path.join(self.folder, name + ".yaml"), SERVICE % {"name": name, "address": address})

    def start(self):
        with open(os.path.join(self.net.folder, self.node.name + ".log"), "wb") as log:
            self.process = self.net.popen(self.node.name, self.program, "run", "-f", self.folder, "--node-name", "node",
                                          "--control-socket", os.path.join(self.net.folder, self.node.name + ".sock"),
                                          stderr=log)

    def pids(self):
        return [self.process.pid]


# --- /proc ---

def with_rules_process(pid: int) -> list[int]:
    """The process, and its rules process if it has one."""
    found = [pid]
    for child in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split():
        with contextlib.suppress(OSError):  # another child has just ended
            found += [int(child)] if pathlib.Path(f"/proc/{child}/comm").read_text() == "steellb-rules\n" else []
    return found


def memory(pids):
    """KiB of all processes together, by the names of smaps_rollup (proc(5)): Pss, Pss_Anon, Rss and so on."""
    total: dict[str, int] = {}
    for pid in pids:
        with open("/proc/%d/smaps_rollup" % pid, encoding="ascii") as f:
            for line in f.readlines()[1:]:
                name, kib = line.split()[:2]
                total[name[:-1]] = total.get(name[:-1], 0) + int(kib)
    return total


def _tasks(pids):
    return [(pid, task) for pid in pids for task in os.listdir("/proc/%d/task" % pid)]


def switches(pids, kind=""):
    """Context switches of all threads, of both kinds or only "voluntary" ones: a process that sleeps has none."""
    count = 0
    for pid, task in _tasks(pids):
        with open("/proc/%d/task/%s/status" % (pid, task), encoding="ascii") as f:
            count += sum(int(line.split()[1]) for line in f if "ctxt_switches" in line and line.startswith(kind))
    return count


def ticks(pids):
    """User and system time in clock ticks (proc_pid_stat(5), fields 14 and 15)."""
    count = 0
    for pid in pids:
        with open("/proc/%d/stat" % pid, encoding="ascii") as f:
            fields = f.read().rpartition(")")[2].split()
        count += int(fields[11]) + int(fields[12])
    return count


def favour(pids):
    """Gives the processes real-time priority; otherwise other load on the machine would dominate the results."""
    try:
        for pid in pids:
            os.sched_setscheduler(pid, os.SCHED_RR, os.sched_param(1))
    except PermissionError:
        print("real-time priority is not permitted here: the figures include waiting for other work")


@contextlib.contextmanager
def apart(near, far):
    """Pins the processes `near` to one CPU, and `far` and this script to the others, so that they do not compete for a CPU, as on two
    machines."""
    all_cpus = os.sched_getaffinity(0)
    *others, own = sorted(all_cpus)
    for pids, cpus in ((near, [own]), ([0, *far], others or [own])):
        for pid in pids:
            os.sched_setaffinity(pid, cpus)
    try:
        yield
    finally:
        os.sched_setaffinity(0, all_cpus)


def tick_seconds():
    return 1 / os.sysconf("SC_CLK_TCK")

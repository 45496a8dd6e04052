# SPDX-License-Identifier: Apache-2.0
"""The static program for arm64 under Debian's kernel for arm64, in a virtual machine that migrates, beside a node of this machine."""
import json
import os
import pathlib
import shutil
import socket
import subprocess
import time

import pytest

import guest
from lab import lan, netns, tested_release
from lab.folder import PATIENCE, Folder, Process, node
from lab.netns import mac_bytes, until
from lab.switched import QUIET, STEP, V4, V6, batch, namespaces, objects
from source import Cannot

pytestmark = pytest.mark.release

MAC = "02:00:00:00:00:01"
OPTIONS = ("--peers=192.0.2.1,192.0.2.2", "--fast-detect=1000msx5", "--probe-interval=0")
BOOT_PATIENCE = 300
SCRIPT = f"""
mkdir /proc /sys /run /www && mount -t proc proc /proc && mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore
echo 2 >/proc/sys/net/ipv4/conf/all/arp_announce
ip link set lo up && ip link set eth0 up
ip address add 192.0.2.1/24 dev eth0 && ip address add 2001:db8::1/64 dev eth0
ip address add {V4}/32 dev lo && ip address add {V6}/128 dev lo
uname -m >/www/index.html && httpd -h /www
exec /bin/steellb run -f /cluster --node-name=oak --bind=192.0.2.1 --secret-file=/cluster/.secret {" ".join(OPTIONS)}
"""


class Machine:
    """qemu, with a tap in the switch."""

    def __init__(self, net, name, command):
        self.log, self.monitor = pathlib.Path(net.folder, name + ".log"), os.path.join(net.folder, name + ".sock")
        batch(net, "switch", f"tuntap add {name} mode tap; link set {name} up master br0")
        with open(self.log, "wb") as log:
            self.process = net.popen("switch", *command, "-qmp", f"unix:{self.monitor},server=on,wait=off",
                                     "-netdev", f"tap,id=lan,ifname={name},script=no,downscript=no",
                                     "-device", f"virtio-net-pci,netdev=lan,mac={MAC},romfile=",
                                     stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        until(lambda: os.path.exists(self.monitor), PATIENCE, "qemu", STEP)

    def ask(self, command, **arguments):
        with socket.socket(socket.AF_UNIX) as s, s.makefile() as lines:
            s.settimeout(PATIENCE)
            s.connect(self.monitor)
            for request in {"execute": "qmp_capabilities"}, {"execute": command, "arguments": arguments}:
                s.sendall(json.dumps(request).encode())
                reply = next(r for r in map(json.loads, lines) if "return" in r or "error" in r)
            assert "return" in reply, reply
            return reply["return"]


def page(net, address):
    """The last line of the reply, or None."""
    with net.socket("client", None, socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_STREAM) as s:
        s.settimeout(2)
        try:
            s.connect((address, 80))
            s.sendall(b"GET / HTTP/1.0\r\n\r\n")
            return b"".join(iter(lambda: s.recv(4096), b"")).decode().split()[-1]
        except OSError:
            return None


@pytest.fixture(name="net")
def make_net():
    reason = netns.missing(("ip",)) or (None if os.path.exists("/dev/net/tun") else "there is no /dev/net/tun")
    if reason:
        pytest.skip(reason)
    with netns.Net() as net:
        namespaces(net, "switch", "client", "elm")
        batch(net, "switch", "link add br0 up type bridge")
        for ns, number in ("client", 100), ("elm", 2):
            batch(net, "switch", f"link add {ns} up master br0 type veth peer eth0 netns {net.tag}-{ns}")
            batch(net, ns, f"link set eth0 up; addr add 192.0.2.{number}/24 dev eth0; addr add 2001:db8::{number}/64 dev eth0")
        yield net
        for log in sorted(pathlib.Path(net.folder).glob("*.log")):
            print(f"--- {log.name}\n{log.read_text(errors='replace')}")


def test_node_serves_migrates_and_fails(net):
    root = pathlib.Path(net.folder, "root")
    folder = Folder(root / "cluster")
    prefers_oak = [{"weight": 1, "preference": {"matchLabels": {"arch": "arm64"}}}]
    folder.put("all.yaml", node("oak", labels={"arch": "arm64"}),
               *(o for o in objects(preferredNodeSelectors=prefers_oak) if o != node("oak")))
    folder.write(".secret", "0123456789abcdef")
    tested_release.made()
    (root / "bin").mkdir()
    shutil.copy(tested_release.FILES / "steellb-linux-arm64", root / "bin" / "steellb")
    try:
        guest.program("qemu-system-aarch64")
        kernel = guest.Kernel.fetch("arm64")
        boot = guest.qemu(kernel, guest.initramfs(kernel, root, ["virtio_pci", "virtio_net"], SCRIPT), 256)
    except Cannot as e:
        pytest.skip(str(e))

    first = Machine(net, "first", boot)
    for address in V4, V6:
        until(lambda: page(net, address) == "aarch64", BOOT_PATIENCE, f"{address} from the guest", STEP)
    elm = Process(net, "elm", folder.path, "--bind=192.0.2.2", "--secret-file", folder.of(".secret"), *OPTIONS).ready()
    elm.until_status(lambda status: [m["node"] for m in status["members"] if m["alive"] and m["fast"]] == ["oak"], "heartbeats")

    with lan.Ear(net) as ear:
        until(lambda: not time.sleep(QUIET) and not ear.gratuitous(V4), PATIENCE, "no more gratuitous frames")
        way = f"unix:{net.folder}/migration"
        second = Machine(net, "second", [*boot, "-incoming", way])
        second.ask("query-status")  # it listens by now
        first.ask("migrate", uri=way)
        until(lambda: second.ask("query-status")["running"], PATIENCE, "the migration", STEP)
        net.stop(first.process)
        ear.until_gratuitous(V4, mac_bytes(MAC))
        for address in V4, V6:
            until(lambda: page(net, address) == "aarch64", PATIENCE, f"{address} after the migration", STEP)
        assert "serviceAnnounced" not in elm.log()

        net.stop(second.process)
        ear.until_gratuitous(V4, mac_bytes(net.mac("elm", "eth0")))
    elm.stop()

# SPDX-License-Identifier: Apache-2.0
"""The lab of second_link.py with the real flanneld, and the events that connections must outlive on every common setup.

The API server is a mock, so flanneld keeps its leases in etcd. Connections enter through oak, and their Pod runs on fir.
"""
import base64
import contextlib
import http.client
import json
import pathlib
import signal

from lab import lan
from lab.folder import NODES
from lab.forwarding import broken
from lab.netns import ENV, InNamespace, until
from lab.second_link import FAR, SecondLink, unheard
from lab.spread import die, entries, until_counts

POD_NETWORKS = "198.51.100.0/24", "2001:db8:2::/48"
ETCD = f"http://{lan.CLIENT4}:2379"
START_S = 300  # for a Go program, in an emulator


class Setup(SecondLink):
    def __init__(self, net, iptables="nft"):
        """Programs that get `env` use that variant of iptables."""
        super().__init__(net, NODES, ["fir"])
        self.folder = pathlib.Path(net.folder)
        self.env = ENV | {"PATH": f"{net.folder}:{ENV['PATH']}", "XTABLES_LOCKFILE": f"{net.folder}/xtables.lock"}
        for name in (family + verb for family in ("iptables", "ip6tables") for verb in ("", "-save", "-restore")):
            (self.folder / name).symlink_to(f"/usr/sbin/xtables-{iptables}-multi")
        self.use_gateways()

    def _start_etcd(self, program, config):
        def is_stored():
            pair = {"key": "/coreos.com/network/config", "value": json.dumps(config)}
            with (contextlib.suppress(OSError), InNamespace(self.net._name("client")),
                  contextlib.closing(http.client.HTTPConnection(lan.CLIENT4, 2379, timeout=30)) as c):
                c.request("POST", "/v3/kv/put", json.dumps({k: base64.b64encode(v.encode()).decode() for k, v in pair.items()}))
                return c.getresponse().status == 200
            return False
        self.net.popen("client", program, f"--data-dir={self.folder}/etcd", "--listen-client-urls=" + ETCD,
                       "--advertise-client-urls=" + ETCD, "--listen-peer-urls=http://127.0.0.1:2380")
        until(is_stored, START_S, "etcd", 0.5)

    def start_flannel(self, flanneld, etcd, backend, *flags):
        """Replaces the static routes between the Pods. flanneld asks for the subnets that it finds in its file."""
        self._start_etcd(etcd, {"Network": POD_NETWORKS[0], "SubnetLen": 30, "EnableIPv6": True, "IPv6Network": POD_NETWORKS[1],
                                "Backend": {"Type": backend}})
        files = {name: self.folder / f"{name}.env" for name in NODES}
        for i, name in enumerate(NODES, 1):
            self.ip(name, *(f"route del {ip}" for other in NODES if other != name for ip in self.pods[other]))
            files[name].write_text(f"FLANNEL_NETWORK={POD_NETWORKS[0]}\nFLANNEL_SUBNET=198.51.100.{4 * i + 1}/30\n"
                                   f"FLANNEL_IPV6_NETWORK={POD_NETWORKS[1]}\nFLANNEL_IPV6_SUBNET=2001:db8:2:{i}::1/64\n")
            self.net.popen(name, flanneld, "--etcd-endpoints=" + ETCD, "--iface=eth0", f"--subnet-file={files[name]}", *flags,
                           env=self.env | {"WIREGUARD_KEY_FILE": f"{self.folder}/{name}.key"})
        for name, file in files.items():
            mtu = until(lambda file=file: file.read_text().partition("MTU=")[2].split(), START_S, f"flanneld on {name}", 0.5)[0]
            self.ip(name, f"link set veth0 mtu {mtu}")
            self.ip("pod-" + name, f"link set eth0 mtu {mtu}")

    def open_protected(self):
        """Returns connections of clients on the link and behind the gateway, in both families."""
        connections = self.open_through("oak", 3) + self.open_from(FAR, "oak")
        until_counts(self, protected=len(connections), unprotected=0)
        return connections

    def until_entries(self, name, count):
        until(lambda: entries(self, name) == count, 60, f"{name} has {count} connections", 0.2)

    def check_survival(self, reload_firewalls=None):
        def check(event):
            assert (unheard(connections), broken(connections, 10000)) == (0, 0), event

        self.start()
        self.until_active()
        self.until_rules()
        connections = self.open_protected()
        check("no event")

        self.processes["oak"].send_signal(signal.SIGSTOP)
        die(self)
        self.until_entries("fir", len(connections))
        self.mend("oak")
        self.processes["oak"].send_signal(signal.SIGCONT)
        self.until_entries("fir", 0)
        check("a pause of the entry node")

        self.kill("oak")
        check("a crash of its speaker")
        self.start("oak")
        self.until_active()

        self.drain("oak")
        self.until_entries("oak", 0)
        check("a drain")
        self.drain("oak", "false")
        until_counts(self, protected=0)

        connections += self.open_protected()
        if reload_firewalls:
            reload_firewalls()
            check("a reload of the firewalls")
        die(self)
        self.kill("oak")
        check("a power loss")

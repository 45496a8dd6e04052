# SPDX-License-Identifier: Apache-2.0
"""Open connections with the real flanneld, kube-proxy and host firewalls. lab/setups.py has the events."""
import shutil

import pytest

from lab import lan, netns, programs
from lab.api_server import ApiServer
from lab.folder import NODES, service
from lab.forwarding import VIPS
from lab.netns import InNamespace, until
from lab.objects import node_at
from lab.programs import PATIENCE
from lab.setups import POD_NETWORKS, Setup
from test_firewalld import start_firewalld, tree  # noqa: F401 - a fixture

CLUSTER_IPS = "192.0.2.250", "2001:db8:5e::1"


def start_proxy(site, name):
    """It gets its own API server, because the mock ignores selectors and kube-proxy must not see the other Nodes."""
    with InNamespace(site.net._name("client")):
        api = ApiServer((lan.CLIENT4, 8002 + NODES.index(name)))
    site.stack.callback(api.shutdown)
    api.write_kubeconfig(kubeconfig := f"{site.folder}/kubeconfig-{name}")
    api.put("nodes", node_at(name, site.at[name][0]))
    web = service("web", ports=[{"port": 80, "protocol": "TCP"}], clusterIP=CLUSTER_IPS[0], clusterIPs=CLUSTER_IPS,
                  ipFamilies=["IPv4", "IPv6"])
    api.put("services", {**web, "status": {"loadBalancer": {"ingress": [{"ip": ip} for ip in VIPS]}}})
    api.put("endpointslices", *({**made, "ports": [{"name": "", "port": 8080, "protocol": "TCP"}]}
                                for key, made in site.api.objects.items() if key[0] == "endpointslices"))
    site.net.popen(name, *programs.kube_command("kube-proxy"), "--kubeconfig=" + kubeconfig, "--hostname-override=" + name,
                   "--proxy-mode=iptables", "--cluster-cidr=" + ",".join(POD_NETWORKS), "--conntrack-max-per-core=0", env=site.env)


def until_proxies(site):
    until(lambda: all(vip in site.net.run(name, site.folder / save, "-t", "nat") for name in NODES
                      for vip, save in zip(VIPS, ("iptables-save", "ip6tables-save"), strict=True)), PATIENCE, "kube-proxy's rules", 1)


def firewalld(site, name, files):
    """Opens what k3s's manual lists for the Pods. Returns the command that reloads it."""
    site.ip(name, f"route replace default via {lan.CLIENT6}")  # firewalld checks the reverse path of IPv6 packets
    command = start_firewalld(site.net, name, files)
    site.net.run(name, *command, "--permanent", "--add-port=8472/udp", timeout=PATIENCE)
    site.net.run(name, *command, "--permanent", "--zone=trusted", *("--add-source=" + pods for pods in POD_NETWORKS), timeout=PATIENCE)
    site.net.run(name, *command, "--reload", timeout=PATIENCE)
    return [*command, "--reload"]


def ufw(site, name, files):
    """The same for ufw. Its paths are fixed, so it runs in a mount namespace."""
    config = site.folder / f"ufw-{name}"
    shutil.copytree(files / "etc/ufw", config)
    if (files / "lib/ufw").exists():  # /lib is a link to /usr/lib
        shutil.move(files / "lib/ufw", files / "usr/lib/ufw")
    shell = ["unshare", "--mount", "sh", "-ec", f"for d in usr etc; do mount -t overlay -o lowerdir={files}/$d:/$d ufw /$d; done; "
             f'mount --bind {config} /etc/ufw; mount -t tmpfs run /run; eval "$0"']
    rules = "7946", "7947/udp", *(f"from {pods}" for pods in POD_NETWORKS)
    site.net.run(name, *shell, "cp /usr/share/ufw/iptables/*.rules /usr/share/ufw/ufw.conf /etc/ufw; " +
                 "".join(f"ufw allow {rule}; " for rule in rules) + "ufw --force enable", timeout=PATIENCE)
    assert "-P FORWARD DROP" in site.net.run(name, "iptables", "-S", "FORWARD")
    return [*shell, "ufw reload"]


@pytest.mark.parametrize(("backend", "iptables", "firewall"), [
    ("host-gw", "nft", None), ("vxlan", "legacy", None), ("host-gw", "nft", ufw), ("vxlan", "nft", firewalld)])
def test_connections_survive(request, backend, iptables, firewall):
    def reload():
        for name, command in reloads.items():
            net.run(name, *command, timeout=PATIENCE)
        until_proxies(site)

    if reason := netns.missing(("ip", "nft", "iptables-" + iptables)):
        pytest.skip(reason)
    flanneld, etcd = programs.folder_or_skip("flannel") / "flannel", programs.folder_or_skip("etcd") / "bin/etcd"
    with netns.Net() as net, Setup(net, iptables) as site:
        for name in NODES:
            net.run(name, "nft", "flush", "ruleset")  # the imitation of kube-proxy
        reloads = {name: firewall(site, name, request.getfixturevalue("tree")) for name in NODES if firewall}
        site.start_flannel(flanneld, etcd, backend, "--ip-masq")
        for name in NODES:
            start_proxy(site, name)
        until_proxies(site)
        site.check_survival(reload if firewall else None)

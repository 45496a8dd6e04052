# SPDX-License-Identifier: Apache-2.0
"""Connection forwarding with IPVS, bonds and VLANs. tests/plugins/test_guest.py runs this file and sets KUBE_PROXY."""
import os
import shlex

from lab import lan
from lab.folder import service
from lab.forwarding import VIPS, Site, broken
from lab.netns import until
from lab.objects import node_at

NODES = "oak", "elm"
START_S = 600  # for kube-proxy, in an emulator


def build_tagged_lan(net, names):
    """On each host, eth0 is a VLAN on a bond of two ports."""
    lan.namespaces(net, "lan", "client", *names)
    for ns in "client", *names:
        for port in "ab":
            net.veth(ns, "port-" + port, "lan", f"{ns}-{port}")
        net.run(ns, "ip", "-batch", "-", stdin="link add bond0 type bond mode active-backup miimon 100\n" +
                "".join(f"link set port-{port} down\nlink set port-{port} master bond0\n" for port in "ab") +
                "link set bond0 up\nlink add eth0 link bond0 up type vlan id 10\n")
    net.bridge("lan", "br0", *(f"{ns}-{port}" for ns in ("client", *names) for port in "ab"))
    lan.add_client_addresses(net)


def test_connections_survive_on_a_vlan_of_a_bond(net):
    with Site(net, NODES, build_tagged_lan) as site:
        site.start()
        site.until_active()
        connections = [c for name in NODES for c in site.open_through(name)]
        for name in NODES:
            site.steer(name)
            assert broken(connections, 10000) == 0
            net.run("lan", "ip", "link", "set", name + "-a", "down")
            assert broken(connections, 10000) == 0


def test_it_stays_off_beside_kube_proxy_in_ipvs_mode(net):
    with Site(net, ["oak"]) as site:
        net.run("oak", "nft", "flush", "ruleset")
        web = service("web", ports=[{"port": 80, "protocol": "TCP"}], clusterIP="192.0.2.1", clusterIPs=["192.0.2.1"], ipFamilies=["IPv4"])
        site.api.put("nodes", node_at("oak", site.at["oak"][0]))
        site.api.put("services", {**web, "status": {"loadBalancer": {"ingress": [{"ip": VIPS[0]}]}}})
        [found] = site.api.list("endpointslices")["items"]
        site.api.put("endpointslices", {**found, "ports": [{"name": "", "port": 8080, "protocol": "TCP"}],
                                        "endpoints": [{"addresses": [site.pods["oak"][0]], "nodeName": "oak"}]})
        site.start()  # before kube-proxy, as can happen when a node boots
        site.until_status("oak", lambda s: "kube-proxy does not run here" in s.get("reason", ""))
        proxy = net.popen("oak", *shlex.split(os.environ["KUBE_PROXY"]), f"--kubeconfig={net.folder}/kubeconfig", "--hostname-override=oak",
                          "--proxy-mode=ipvs", "--ipvs-strict-arp", "--conntrack-max-per-core=0")
        until(lambda: proxy.poll() is not None or "MASQUERADE" in net.run("oak", "iptables-save"), START_S, "kube-proxy's rules", 3)
        assert site.pods["oak"][0] in net.run("oak", "ipvsadm", "-Ln")
        site.until_status("oak", lambda s: "IPVS is not supported" in s.get("reason", ""))
        site.steer("oak")
        assert broken([site.connect(VIPS[0]) for _ in range(5)], 10000) == 0

        # The name of the interface only improves the message. The rules of this mode are not mistaken for those of another.
        proxy.kill()
        proxy.wait()
        net.run("oak", "ip", "link", "del", "kube-ipvs0")
        site.until_status("oak", lambda s: "kube-proxy does not run here" in s.get("reason", ""))
        assert "steellb" not in net.run("oak", "nft", "list", "tables")

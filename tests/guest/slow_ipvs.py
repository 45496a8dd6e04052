# SPDX-License-Identifier: Apache-2.0
"""Connection forwarding with kube-proxy in IPVS mode. tests/plugins/test_guest.py runs this file and sets KUBE_PROXY."""
import os
import shlex
import time

from lab import lan
from lab.api_server import ApiServer
from lab.folder import node, service
from lab.forwarding import VIPS, Site, broken
from lab.netns import InNamespace, until
from lab.objects import node_at

NODES = "oak", "elm"
FAMILIES = "IPv4", "IPv6"
CLUSTER_IPS = "192.0.2.1", "2001:db8:5e::1"
START_S = 600  # for kube-proxy, in an emulator


def start_proxy(site, name):
    """Returns its own API server. That ignores selectors, and kube-proxy must not see the other Nodes."""
    with InNamespace(site.net._name("client")):
        api = ApiServer((lan.CLIENT4, 8002 + NODES.index(name)))
    site.stack.callback(api.shutdown)
    api.write_kubeconfig(kubeconfig := f"{site.net.folder}/kubeconfig-{name}")
    api.put("nodes", node_at(name, site.at[name][0]))
    site.net.popen(name, *shlex.split(os.environ["KUBE_PROXY"]), "--kubeconfig=" + kubeconfig, "--hostname-override=" + name,
                   "--proxy-mode=ipvs", "--ipvs-strict-arp", "--conntrack-max-per-core=0")
    return api


def put_service(site, api, policy):
    web = service("web", ports=[{"port": 80, "protocol": "TCP"}], clusterIP=CLUSTER_IPS[0], clusterIPs=CLUSTER_IPS, ipFamilies=FAMILIES,
                  externalTrafficPolicy=policy)
    api.put("services", {**web, "status": {"loadBalancer": {"ingress": [{"ip": ip} for ip in VIPS]}}})
    for k, family in enumerate(FAMILIES):
        api.put("endpointslices", {
            "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": family,
            "metadata": {"name": f"web-{k}", "namespace": "default", "labels": {"kubernetes.io/service-name": "web"}},
            "ports": [{"name": "", "port": 8080, "protocol": "TCP"}],
            "endpoints": [{"addresses": [site.pods[name][k]], "nodeName": name} for name in NODES]})


def has_policy(site, name, policy):
    """Whether IPVS has the right Pods for both IPs, and kube-proxy has written the sets and rules that follow them. A Pod that was
    removed stays with the weight 0 while it has connections."""
    def count(command, *words):
        return sum(all(word in line for word in words) for line in site.net.run(name, *command.split()).splitlines())
    is_local = policy == "Local"
    return all(count("ipvsadm -Sn", vip, "-w 1") == (1 if is_local else len(NODES)) and
               count("ipset save", vip, "LOAD-BALANCER-LOCAL") == is_local and
               count(save + " -t nat", "-A KUBE-LOAD-BALANCER", "RETURN" if is_local else "KUBE-MARK-MASQ")
               for vip, save in zip(VIPS, ("iptables-save", "ip6tables-save"), strict=True))


def test_connections_survive_moves(net):
    with Site(net, NODES) as site:
        for name in NODES:
            net.run(name, "nft", "flush", "ruleset")
        site.start()  # before kube-proxy, as can happen when a node boots
        for name in NODES:
            site.until_status(name, lambda s: "kube-proxy does not run here" in s.get("reason", ""))
        apis = [start_proxy(site, name) for name in NODES]
        for policy in "Cluster", "Local":
            for api in apis:
                put_service(site, api, policy)
            until(lambda policy=policy: all(has_policy(site, name, policy) for name in NODES), START_S, "kube-proxy's rules", 3)
            site.until_active()
            connections = [c for name in NODES for c in site.open_through(name, 10)]
            for name in NODES * 2:
                site.steer(name)
                assert broken(connections, 10000) == 0, f"policy {policy}, through {name}"
        through_oak = site.open_through("oak")  # later, the Pods' listeners could accept the probes of the drain instead
        site.api.put("nodes", {**node("oak"), "metadata": {"name": "oak", "annotations": {"steellb.io/drain": "true"}}})
        site.until_status("oak", lambda s: "IPVS" in str(s.get("handOff")))
        site.steer("elm")
        assert broken(connections, 10000) == 0, "a drain leaves the connections where they are"
        site.processes["oak"].terminate()
        assert (site.processes["oak"].wait(START_S), broken(through_oak)) == (0, 0), "so does a shutdown"
        net.run("lan", "ip", "link", "set", "oak", "nomaster")
        began = time.monotonic()
        assert broken(through_oak) == len(through_oak)
        print(f"the resets came {time.monotonic() - began:.1f} s after the power-off")

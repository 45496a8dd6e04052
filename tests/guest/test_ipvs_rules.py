# SPDX-License-Identifier: Apache-2.0
"""--answer-ping and --avoid-dead-nodes beside IPVS, set up as kube-proxy does."""
import socket

from lab import lan
from lab.netns import InNamespace
from lab.speaker_pair import PODS, RULES, SpeakerPair

ADDRESSES = {"web": "198.18.64.1", "sticky": "198.18.64.2"}


def connect(net, ip, timeout):
    with InNamespace(net._name("client")):
        s = socket.socket()
    with s:
        s.settimeout(timeout)
        s.connect((ip, 80))


def test_connections_avoid_a_dead_node(net):
    with SpeakerPair(net) as pair:
        lan.namespaces(net, "pod")
        net.veth("oak", "veth0", "pod", "eth0")
        net.run("pod", "sh", "-ec", f"ip addr add {PODS['oak']}/32 dev eth0; ip route add default via 198.18.0.101 dev eth0 onlink")
        net.run("oak", "sh", "-ec", "; ".join([
            "sysctl -qw net.ipv4.ip_forward=1 net.ipv4.vs.conntrack=1 net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2",
            f"ip route add {PODS['oak']} dev veth0", "ip addr add 198.18.0.101/32 dev veth0", "ip link add kube-ipvs0 type dummy",
            *(f"ip addr add {ip}/32 dev kube-ipvs0" for ip in ADDRESSES.values()),
            f"ip neighbour add {PODS['elm']} lladdr 02:00:00:00:00:99 dev eth0"]))
        # IPVS begins with the endpoint that was added last.
        net.run("oak", "ipvsadm", "--restore", stdin="".join(
            f"-A -t {ip}:80 -s rr{' -p 600' * (name == 'sticky')}\n" + "".join(f"-a -t {ip}:80 -r {pod}:80 -m\n" for pod in PODS.values())
            for name, ip in ADDRESSES.items()))
        pair.put({"web": ADDRESSES["web"]})
        pair.put({"sticky": ADDRESSES["sticky"]}, sessionAffinity="ClientIP")
        pair.start(*RULES, "--forward-connections", "--fast-detect=500msx4")
        pair.until_status(lambda s: "kube-proxy does not run here" in s["connectionForwarding"]["reason"], "the lack of its chains")
        pair.kill_elm()
        pair.until_status(lambda s: s["rules"]["divertedPorts"] == 2, "the diversion")
        with InNamespace(net._name("pod")):
            server = socket.create_server(("", 80))
        with server:
            for ip in ADDRESSES.values():
                for _ in range(6):
                    connect(net, ip, 20)
        assert PODS["elm"] in net.run("oak", "ipvsadm", "-Lnc"), "IPVS chose the dead one"
        assert "from 198.18.64.1:" in net.run("client", "ping", "-n", "-c1", "-W5", ADDRESSES["web"])

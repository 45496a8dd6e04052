# SPDX-License-Identifier: Apache-2.0
"""What differential.py adds to the lab of clients.py: clients behind two gateways, more Services, a second link, and virtual machines."""
import dataclasses
import ipaddress
import itertools
import json
import signal
import subprocess
import typing

from clients_cluster import Cluster, service_name, wait
from clients_results import COLUMNS
from clients_traffic import PORT
from differential_state import State
from differential_verdict import Flow, only_seems_closed
from lab import lan, netns
from lab.kubelets import PODS, PODS6
from lab.objects import l2_advertisement, pool, service
from lab.speakers import natural_owner

BALANCED = {"steellb.io/balance": "pods"}
DMZ = "dmz"  # the name of a link, of its switch and of its pool


@dataclasses.dataclass
class Vm:
    """A namespace with a server. Its Pod is another namespace, which translates the Pod IP to the VM's fixed IP, as KubeVirt does."""
    name: str
    server: subprocess.Popen
    node: str = ""
    pod: str = ""
    pod_ip: str = ""


class Site:
    def __init__(self, cluster: Cluster, edge: list[str]):
        """Only the nodes in `edge` have the DMZ link. The first one wins the election for its IP."""
        self.cluster, self.network, self.net = cluster, cluster.network, cluster.lab.net
        network, is_ipv6 = self.network, self.network.is_ipv6
        self.serial = itertools.count(1)
        self.long_flows: typing.Callable[[], set[Flow]] = set  # that the clients have open
        self.gateways = network.host(6), network.host(7)  # both are the clients' host
        remote = [f"2001:db8:c::{i}" if is_ipv6 else f"203.0.113.{i}" for i in range(1, 18)]
        local = [network.host(i) for i in range(20, 26)]
        self.sources = remote + local
        self.net.run("user", "sysctl", "-qw", "net.ipv4.conf.all.arp_announce=2")
        # A node that has just booted redirects packets for its former Pods to its gateway. The API server would then not reach a new Pod
        # with such an IP for five minutes.
        self.net.run("plane", "sysctl", "-qw", *(f"net.ipv4.conf.{link}.accept_redirects=0" for link in ("all", "eth0")))
        network.ip("user", *(f"addr add {ip} dev lo" for ip in remote),
                   *(f"addr add {ip}{network.length} dev eth0" for ip in (self.gateways[0], *local)))
        self.state, self.edge, self.dmz_prefix = State(cluster), edge, "2001:db8:d::" if is_ipv6 else "198.18.100."
        self.dmz_ip = next(ip for i in range(200, 255) if natural_owner(ip := f"{self.dmz_prefix}{i}", edge) == edge[0])
        self.net.bridge("lan", DMZ)
        self._join_dmz("user", 7)
        for node in cluster.nodes:
            self.configure(node)
        self.hops = {node: self.net.link_local(node, "eth0") for node in cluster.nodes} if is_ipv6 else network.node_ips
        self.balanced, *layer2 = (ips[0] for ips in network.spare.values())
        self.vm_ips = [*layer2, network.bgp[0][:-1] + "3"]
        network.ip("user", f"route add {self.vm_ips[-1]} via {network.router}")
        self.titles = {ip: f"{title}, of {node}" for node, pair in network.layer2.items() for ip, title in zip(pair, COLUMNS, strict=False)}
        self.titles |= zip([*network.bgp, self.balanced, *self.vm_ips],
                           [*COLUMNS[2:], "balanced", "VM, Layer 2", "VM, balanced", "VM, BGP"], strict=True)
        self.visited = {ips[1]: f"replaced Pods, of {node}" for node, ips in network.spare.items()}
        self.service_ips = {*self.titles, *self.visited, self.dmz_ip}

    def _join_dmz(self, ns: str, number: int) -> None:
        """Replies to the DMZ's clients take the default route."""
        self.net.veth(ns, DMZ, "lan", f"{ns}-{DMZ}")
        self.net.run(ns, "sysctl", "-qw", *(f"net.ipv4.conf.{link}.rp_filter=0" for link in ("all", "eth0", DMZ)))
        self.network.ip("lan", f"link set {ns}-{DMZ} master {DMZ}")
        lan.address(self.net, ns, DMZ, f"{self.dmz_prefix}{number}{self.network.length}")

    def ports(self, node: str) -> dict[str, str]:
        """The node's switch ports, each with its switch."""
        return {node: self.network.switch} | ({f"{node}-{DMZ}": DMZ} if node in self.edge else {})

    def set_connected(self, node: str, is_connected: bool) -> None:
        """The carrier stays."""
        self.network.ip("lan", *(f"link set {port} {'master ' + switch if is_connected else 'nomaster'}"
                                 for port, switch in self.ports(node).items()))

    def configure(self, node: str) -> None:
        """Gives the node two gateways, and the fq qdisc if the kernel has it."""
        if node in self.edge:
            self._join_dmz(node, 11 + self.edge.index(node))
        self.net.run(node, "sysctl", "-qw", "net.netfilter.nf_conntrack_tcp_timeout_close_wait=3600")  # the default of kube-proxy
        self.has_fq = not self.net.run(node, "tc", "qdisc", "replace", "dev", "eth0", "root", "fq", check=False)
        # Each machine draws a seed for its choice of a gateway, but namespaces share one. Linux 6.11 added the sysctl.
        self.net.run(node, "sysctl", "-qew", f"net.ipv4.fib_multipath_hash_seed={1 + self.cluster.nodes.index(node)}")
        hops = " ".join("nexthop via " + ip for ip in self.gateways)
        self.network.ip(node, f"route replace {'::/0' if self.network.is_ipv6 else 'default'} {hops}")

    def add_services(self) -> None:
        network = self.network
        self.cluster.apply(pool("spare", *(ip + network.host_length for ip in (self.balanced, *self.vm_ips[:2], *self.visited))))
        self.cluster.apply(pool("bgp", *(ip + network.host_length for ip in (*network.bgp, self.vm_ips[2]))))
        for ip in self.balanced, *self.vm_ips:
            self.cluster.apply(service(service_name(ip), annotations=BALANCED if "balanced" in self.titles[ip] else {},
                                       selector={"Local": "yes"} if ip == self.balanced else {}, externalTrafficPolicy="Local",
                                       ports=[{"name": "tcp", "port": PORT}], ipFamilies=[network.family], loadBalancerIP=ip))
        for ip in self.visited:
            self.add_service(ip, {"app": "visited"})
        self.cluster.apply(pool(DMZ, self.dmz_ip + network.host_length))
        self.cluster.apply(l2_advertisement(DMZ, ipAddressPools=[DMZ], interfaces=[DMZ],
                                            nodeSelectors=[{"matchLabels": {"kubernetes.io/hostname": node}} for node in self.edge]))

    def add_service(self, ip: str, selector: dict[str, str]) -> None:
        self.cluster.apply(service(service_name(ip), selector=selector, ports=[{"name": "tcp", "port": PORT}],
                                   ipFamilies=[self.network.family], loadBalancerIP=ip))

    def entering_through(self, node: str, only_to_own_pods: bool = False) -> set[Flow]:
        """The connections whose NAT state is on this node. One that is not masqueraded always leads to a Pod of the node."""
        live = self.long_flows()
        return {entry.flow for entry in self.state.entries(node)
                if (entry.state not in ("SYN_SENT", "TIME_WAIT", "CLOSE") or only_seems_closed(entry, live))
                and (not only_to_own_pods or entry.translated[0] == entry.flow[0] or self._has_pod(node, entry.translated[2]))}

    def leading_to(self, node: str, pod_nodes: set[str]) -> set[Flow]:
        """The node's connections whose Pod is on one of those nodes."""
        return {entry.flow for entry in self.state.entries(node) if any(self._has_pod(other, entry.translated[2]) for other in pod_nodes)}

    def beyond_the_dmz(self, node: str) -> set[Flow]:
        """The node's DMZ connections whose Pod's node lacks that link."""
        return {entry.flow for entry in self.state.entries(node)
                if entry.flow[2] == self.dmz_ip and not any(self._has_pod(other, entry.translated[2]) for other in self.edge)}

    def _has_pod(self, node: str, ip: str) -> bool:
        return ipaddress.ip_address(ip) in self._pod_network(node)

    def next_hops(self, ip: str) -> set[str]:
        routes = json.loads(self.net.run("router", "ip", "-j", "-6" if self.network.is_ipv6 else "-4", "route", "show", ip))
        gateways = {hop.get("gateway") for route in routes for hop in route.get("nexthops", [route])}
        return {node for node, address in self.hops.items() if address in gateways}

    # --- virtual machines ---

    def _pod_network(self, node: str) -> ipaddress.IPv4Network | ipaddress.IPv6Network:
        return ipaddress.ip_network((PODS6 if self.network.is_ipv6 else PODS)[node])

    def _pod_address(self, node: str, number: int) -> str:
        return str(self._pod_network(node)[number])

    def start_vm(self, node: str) -> Vm:
        name = f"vm{next(self.serial)}"
        lan.namespaces(self.net, name)
        vm = Vm(name, self.net.popen(name, "unshare", "--uts", "sh", "-c", f'hostname {name} && exec "$0" named',
                                     self.cluster.lab.folder / "images" / "echo"))
        wait(lambda: self.net.run(name, "ss", "-Htln"), "the VM listens")
        self.add_pod(vm, node)
        return vm

    def add_pod(self, vm: Vm, node: str, pod_ip: str = "") -> None:
        net, network, number = self.net, self.network, next(self.serial)
        vm.node, vm.pod, vm.pod_ip = node, f"pod{number}", pod_ip or self._pod_address(node, 200 + number % 50)
        near, inside = self._pod_address(node, 1), "2001:db8:200::" if network.is_ipv6 else "198.18.200."
        lan.namespaces(net, vm.pod)
        lan.forward(net, vm.pod)
        # If the VM were the first to send after a migration, the node would track that connection without NAT, whatever the speaker does.
        net.run(vm.pod, "nft", "-f", "-", stdin=f"""table {'ip6' if network.is_ipv6 else 'ip'} vm {{
            chain translate {{ type nat hook prerouting priority dstnat; iifname eth0 tcp dport {PORT} dnat to {inside}2; }}
            chain filter {{ type filter hook forward priority 0; iifname tap0 ct state != established drop; }}
            chain quiet {{ type filter hook input priority 0; meta l4proto tcp drop; }}
        }}\n""")
        net.veth(vm.pod, "tap0", vm.name, "eth0")
        net.veth(vm.pod, "eth0", node, "veth" + vm.pod)
        network.ip(vm.name, f"addr add {inside}2{network.length} dev eth0", f"route add default via {inside}1")
        network.ip(vm.pod, f"addr add {inside}1{network.length} dev tap0", f"addr add {vm.pod_ip} dev eth0", f"route add {near} dev eth0",
                   f"route add default via {near}")
        network.ip(node, f"addr add {near} dev veth{vm.pod}", f"route replace {vm.pod_ip} dev veth{vm.pod}")

    def route_to(self, vm: Vm) -> None:
        """Tells the other nodes where the Pod IP is."""
        for node in set(self.cluster.nodes) - {vm.node}:
            self.network.ip(node, f"route replace {vm.pod_ip} via {self.network.node_ips[vm.node]}")

    def _delete_namespace(self, ns: str) -> None:
        subprocess.run(["ip", "netns", "del", self.net._name(ns)], check=True, env=netns.ENV)
        self.net.namespaces.remove(self.net._name(ns))

    def remove_pod(self, vm: Vm) -> None:
        """The VM keeps its sockets, and nothing tells its clients."""
        self.network.ip(vm.pod, "link del eth0", "link del tap0")
        self._delete_namespace(vm.pod)

    def stop_vm(self, vm: Vm) -> None:
        self.net.stop(vm.server, signal.SIGKILL)
        self._delete_namespace(vm.name)

    def publish(self, ready: Vm, terminating: Vm | None = None, is_serving: bool = False) -> None:
        """Writes the EndpointSlices of the VM's Services. `is_serving` is the condition of the terminating Pod."""
        endpoints = [{"addresses": [vm.pod_ip], "nodeName": vm.node, "targetRef": {"kind": "Pod", "namespace": "default", "name": vm.pod},
                      "conditions": {"ready": vm is ready, "serving": vm is ready or is_serving, "terminating": vm is not ready}}
                     for vm in (ready, terminating) if vm]
        for name in map(service_name, self.vm_ips):
            self.cluster.apply({"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": self.network.family,
                                "metadata": {"name": name, "namespace": "default", "labels": {"kubernetes.io/service-name": name}},
                                "ports": [{"name": "tcp", "port": PORT}], "endpoints": endpoints})

    def until_announced(self, vm: Vm) -> None:
        wait(lambda: self.network.owners(self.vm_ips[:2]) == [vm.node] * 2 and self.next_hops(self.vm_ips[2]) == {vm.node},
             f"only {vm.node} announces the VM's Services")

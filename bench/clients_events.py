# SPDX-License-Identifier: Apache-2.0
"""The events of clients.py. Each starts on a healthy cluster, hits one node, and undoes its changes."""
import collections
import contextlib
import dataclasses
import functools
import os
import pathlib
import signal
import time
import typing

import common
from clients_cluster import Cluster, container, is_running, service_name, wait
from clients_meter import Meter, say
from clients_network import BRIDGE, DISCARD_PORT, Layout
from clients_products import OUR_IMAGE, TITLES
from clients_results import DEATH, EACH_NODE, ONCE
from lab import cgroups, earlier, kubelets
from lab.netns import until
from lab.objects import NAMESPACE, pool
from lab.programs import PATIENCE

GIVE_UP_S = 60
DROP_S = 250  # the longest default hold time is BIRD's, with 240 s
SPREAD_S = 3  # for a change of one node to reach the other speakers
PROTECTED_S = 3  # younger connections can end with their entry node
IDLE = 50  # connections to each IP, in addition to the busy ones; that makes 1,200 to the eight IPs of three nodes
SETTLE_S = 70  # a new owner repeats its gratuitous frames for a minute
BOOT_ORDERS = ("together", "speaker first", "kube-proxy first")


def neighbor_of(cluster: Cluster, node: str) -> str:
    return cluster.nodes[cluster.nodes.index(node) - 1]


def processes(cluster: Cluster, pod: dict) -> list[int]:
    """The processes of a Pod, without its sandbox, the container runtime and the rules process."""
    found = []
    for pid in cgroups.processes(cluster.lab.net.tag, "pod" + pod["metadata"]["uid"]):
        with contextlib.suppress(OSError):
            if not pathlib.Path(f"/proc/{pid}/comm").read_text().startswith(("pause", "runc", "steellb-rules")):
                found.append(pid)
    return found


def until_moved(cluster: Cluster, meter: Meter, node: str) -> None:
    """Waits until the client uses another node. If it never does, the results show that."""
    with contextlib.suppress(AssertionError):
        until(lambda: all(meter.owners(ip)[-1:] != [node] for ip in cluster.network.layer2[node]), GIVE_UP_S, step=0.05)


def recover(cluster: Cluster) -> None:
    """Waits for delayed reactions, and for the move back, which also breaks connections."""
    time.sleep(SPREAD_S)
    cluster.until_announced()


def quiet(_cluster: Cluster, meter: Meter, node: str) -> None:
    with meter.measure("nothing happens", node):
        time.sleep(3)


def footprint(cluster: Cluster, pods: list[dict]) -> dict[str, float]:
    """MiB for each program in these Pods, without their sandboxes. It is the median of five samples, because probes start processes."""
    samples = []
    for _ in range(5):
        programs: dict[str, float] = collections.defaultdict(float)
        for pid in {pid for pod in pods for pid in cgroups.processes(cluster.lab.net.tag, "pod" + pod["metadata"]["uid"])}:
            with contextlib.suppress(OSError, KeyError):  # the process has ended
                name, mib = pathlib.Path(f"/proc/{pid}/comm").read_text().strip(), common.memory([pid])["Pss"] / 1024
                if not name.startswith(("pause", "runc")):
                    programs[name] += mib
        samples.append(programs)
        time.sleep(0.3)
    return sorted(samples, key=lambda sample: sum(sample.values()))[len(samples) // 2]


def places(cluster: Cluster) -> list[tuple[str, list[dict]]]:
    """The product's Pods. Those of DaemonSets count for their node, and the others for the cluster."""
    pods = cluster.admin.list("Pod", NAMESPACE)
    daemons = [pod for pod in pods if pod["metadata"]["ownerReferences"][0]["kind"] == "DaemonSet"]
    return [*((EACH_NODE, [pod for pod in daemons if pod["spec"]["nodeName"] == node]) for node in cluster.nodes),
            (ONCE, [pod for pod in pods if pod not in daemons])]


def memory(cluster: Cluster, meter: Meter, _node: str) -> None:
    """The client's connections are open meanwhile."""
    with meter.measure("the memory is measured", *cluster.nodes, wait_s=PROTECTED_S):
        for place, pods in places(cluster):
            meter.record_memory(place, footprint(cluster, pods))


def idle_cpu(cluster: Cluster, meter: Meter, _node: str) -> None:
    """No client is connected. The cgroups also count the processes that probes start."""
    def used() -> list[float]:
        return [sum(cgroups.cpu_seconds(cluster.lab.net.tag, "pod" + pod["metadata"]["uid"]) for pod in pods) for _, pods in groups]

    groups = places(cluster)
    time.sleep(SETTLE_S)
    before = used()
    time.sleep(60)
    for (place, _), start, end in zip(groups, before, used(), strict=True):
        meter.findings.idle_ms.setdefault((meter.product, place), []).append((end - start) * 1000)


# --- speakers ---

def pause_speaker(cluster: Cluster, node: str, seconds: float) -> None:
    [pid] = processes(cluster, cluster.speaker(node))
    os.kill(pid, signal.SIGSTOP)
    time.sleep(seconds)
    os.kill(pid, signal.SIGCONT)


def stall(cluster: Cluster, meter: Meter, node: str, seconds: float) -> None:
    with meter.measure(f"a speaker stalls for {seconds:g} s", node):
        pause_speaker(cluster, node, seconds)
        recover(cluster)


def crash(cluster: Cluster, meter: Meter, node: str) -> None:
    """A speaker gets SIGKILL, and the kubelet restarts it."""
    pod = cluster.speaker(node)
    if pod["status"]["containerStatuses"][0]["restartCount"]:  # the kubelet would delay a second restart by 10 s
        cluster.admin.delete("Pod", pod["metadata"]["name"], NAMESPACE)
        wait(lambda: is_running(cluster.speaker(node)), "a new speaker is ready")
        recover(cluster)
        pod = cluster.speaker(node)
    with meter.measure("a speaker crashes, and the kubelet restarts it", node):
        [pid] = processes(cluster, pod)
        os.kill(pid, signal.SIGKILL)
        killed = time.monotonic()
        until(lambda: set(processes(cluster, pod)) - {pid}, GIVE_UP_S, "the speaker is restarted", step=0.25)
        say(f"the kubelet restarted the speaker after {time.monotonic() - killed:.1f} s")
        recover(cluster)


def pin(pid: int, cpus: set[int]) -> None:
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        for thread in os.listdir(f"/proc/{pid}/task"):
            os.sched_setaffinity(int(thread), cpus)


def busy(cluster: Cluster, meter: Meter, node: str) -> None:
    """The Pod and the speaker share one core, as on a node whose cores are all busy. The failure shows whether the timeout has grown."""
    cpus = os.sched_getaffinity(0)
    cluster.avoid(node)
    [speaker] = processes(cluster, cluster.speaker(node))
    with meter.measure("a busy Pod competes with a speaker for 20 s", node):
        cluster.add_pod("busy", node, {}, container("1", args=["busy"]))
        wait(lambda: is_running(cluster.admin.get("Pod", "busy", "default")), "the busy Pod runs")
        for pid in speaker, *processes(cluster, cluster.admin.get("Pod", "busy", "default")):
            pin(pid, {max(cpus)})
        time.sleep(20)
        cluster.admin.delete("Pod", "busy", "default")
        pin(speaker, cpus)
        cluster.until_announced()
    with meter.measure("the node of the busy Pod then fails", node):
        fail_until_moved(cluster, meter, node)
        recover(cluster)


def restart(cluster: Cluster, meter: Meter, _node: str) -> None:
    """Restarts the speakers' DaemonSet. frr-k8s has a DaemonSet of its own, whose Pods keep running."""
    with meter.measure("rolling restart of the speakers", *cluster.nodes), cluster.hand_offs(*cluster.nodes) as counts:
        cluster.lab.kubectl("rollout", "restart", "daemonset/metallb-speaker", "--namespace", NAMESPACE)
        cluster.until_rolled_out()
        recover(cluster)
    assert not counts, f"a restart has handed off {sum(counts)} connections"


def upgrade(cluster: Cluster, meter: Meter, _node: str) -> None:
    with meter.measure("`helm upgrade` to this release", *cluster.nodes):
        cluster.helm("upgrade", "steellb")
        recover(cluster)
    assert all(cluster.speaker(node)["spec"]["containers"][0]["image"] == OUR_IMAGE for node in cluster.nodes)


def rollback(cluster: Cluster, meter: Meter, _node: str) -> None:
    def images() -> set[str]:
        return {cluster.speaker(node)["spec"]["containers"][0]["image"] for node in cluster.nodes}

    product, before = cluster.installed, images()
    with meter.measure("`helm upgrade` to this release, and `helm rollback`", *cluster.nodes, idle=IDLE):
        cluster.helm("upgrade", "steellb")
        recover(cluster)
        assert images() == {OUR_IMAGE}
        with cluster.hand_offs(*cluster.nodes) as counts:
            cluster.lab.run("plane", "helm", "rollback", "metallb", "--namespace", NAMESPACE)
            cluster.installed = product
            cluster.until_rolled_out()
        recover(cluster)
    assert images() == before
    assert not counts, f"a rollback has handed off {sum(counts)} connections"


def adopt(cluster: Cluster, meter: Meter, _node: str) -> None:
    with meter.measure("`steellb adopt --apply`", *cluster.nodes):
        cluster.lab.run("plane", "steellb", "adopt", "--apply", "--image", OUR_IMAGE)
        cluster.installed = "adopted"
        recover(cluster)


# --- nodes ---

def fail_until_moved(cluster: Cluster, meter: Meter, node: str) -> None:
    with cluster.network.silenced(node):
        time.sleep(1)
        until_moved(cluster, meter, node)
        time.sleep(0.3)


def in_turn(cluster: Cluster, meter: Meter, node: str) -> None:
    due = 0.0
    for ordinal in "first", "second", "third":
        cluster.avoid(node)
        with meter.measure(f"three nodes fail in turn: the {ordinal}", node):
            time.sleep(max(0, due - time.monotonic()))
            fail_until_moved(cluster, meter, node)
            due = time.monotonic() + 10
            recover(cluster)
        node = neighbor_of(cluster, node)


def death(cluster: Cluster, meter: Meter, node: str, title: str = DEATH) -> None:
    """Lasts until both the router and Kubernetes have stopped using the node. It fails if the router keeps a route for DROP_S."""
    network, addresses = cluster.network, cluster.network.addresses(node)

    def routed() -> list[bool]:
        return [not addresses.isdisjoint(network.gateways(ip)) for ip in network.bgp]

    with contextlib.ExitStack() as fault, meter.measure(title, node, wait_s=PROTECTED_S):
        assert all(routed()), f"the router does not use {node} before its death"
        fault.enter_context(network.silenced(node))
        died = time.monotonic()
        until(lambda: not any(routed()), DROP_S, f"the router drops its routes through {node}", step=0.2)
        meter.dropped = dict.fromkeys(network.bgp, round(time.monotonic() - died, 1))
        wait(lambda: not all(map(is_running, cluster.pods())), "Kubernetes notices the failure")
        time.sleep(SPREAD_S)


def reboot(cluster: Cluster, meter: Meter, node: str) -> None:
    """Only the return is measured. The processes end before the link does, so the router sees the BGP session close."""
    lab, network, pod = cluster.lab, cluster.network, cluster.speaker(node)
    cluster.avoid(node)
    kubelets.end_tree(lab.nodes[node])
    lab.plane.proxies[node].kill()
    lab.net.run(node, "nft", "flush", "ruleset")  # also removes the rules of iptables-nft
    # Closing sockets keep the namespace of a dead Pod alive, and its route would hide a new Pod with the same IP.
    lab.net.run(node, "sh", "-c", "for link in $(ip -br link | grep -o '^veth[^@]*'); do ip link del $link; done; true")
    with contextlib.ExitStack() as fault:
        fault.enter_context(network.unplugged(node))
        time.sleep(8)
        wait(lambda: not {node, None} & set(network.owners(network.layer2[node])), f"the IPs have left {node}")
        with meter.measure("a node boots, and kube-proxy starts 20 s after the speaker", node):
            fault.close()
            lab.nodes[node].start()
            wait(lambda: processes(cluster, pod), "the speaker starts")
            time.sleep(20)
            lab.plane.proxies[node].start()
            recover(cluster)


def boot(cluster: Cluster, node: str, order: str) -> None:
    """Starts the programs of a node that has been powered on."""
    def container_of(pod: dict) -> str | None:
        return pod["status"]["containerStatuses"][0].get("containerID")

    lab, proxy, pod = cluster.lab, cluster.lab.plane.proxies[node], cluster.speaker(node)
    say(f"{node} boots: {order}")
    if order == "kube-proxy first":
        proxy.start()
        wait(lambda: cluster.network.bgp[0] in lab.net.run(node, "nft", "list", "ruleset"), "kube-proxy has written its rules")
    lab.nodes[node].start()
    if order == "together":  # the speaker follows its sandbox, and may find a kube-proxy that has no rules yet
        until(lambda: cgroups.processes(f"{lab.net.tag}/{node}", "pod" + pod["metadata"]["uid"]), PATIENCE, "the sandbox starts", step=0.2)
        proxy.start()
    elif order == "speaker first":
        wait(lambda: processes(cluster, pod), "the speaker starts")
        time.sleep(5)
        proxy.start()
    wait(lambda: is_running(now := cluster.speaker(node)) and container_of(now) != container_of(pod), "the new speaker is ready")
    cluster.admin.until(kubelets.is_ready, "Node", node)


def maintenance(cluster: Cluster, meter: Meter, node: str) -> None:
    """The node's Pod has left the Services before. MetalLB cannot drain a node, so it gets the exclude label."""
    def set_label(value: str | None) -> None:
        cluster.admin.patch("Node", node, {"metadata": {"labels": {"node.kubernetes.io/exclude-from-external-load-balancers": value}}})

    is_ours = cluster.installed == "steellb"
    cluster.add_pod("echo-" + node, node, {"app": "echo"}, container())
    time.sleep(SPREAD_S)
    with meter.measure("a node is drained, and is off for 15 s", node):
        if is_ours:
            say(cluster.lab.run("plane", "steellb", "drain", node, "--wait", "--timeout=60s"))
        else:
            set_label("true")
            time.sleep(SPREAD_S)
        with cluster.network.silenced(node):
            time.sleep(15)
    cluster.admin.patch("Node", node, {"metadata": {"annotations": {"steellb.io/drain": None}}})
    set_label(None)


def set_failover(cluster: Cluster, value: str | None) -> None:
    """MetalLB ignores the annotation."""
    for peer in cluster.admin.list("BGPPeer", NAMESPACE):
        cluster.admin.patch("BGPPeer", peer["metadata"]["name"], {"metadata": {"annotations": {"steellb.io/failover": value}}}, NAMESPACE)


def death_with_med(cluster: Cluster, meter: Meter, node: str) -> None:
    set_failover(cluster, "med")
    cluster.avoid(node)
    with contextlib.ExitStack() as fault, meter.measure("a node is dead for 10 s, with `steellb.io/failover: med`", node):
        fault.enter_context(cluster.network.silenced(node))
        time.sleep(10)
    set_failover(cluster, None)


# --- links ---

def blip(cluster: Cluster, meter: Meter, node: str) -> None:
    with meter.measure("a node is cut off for 1 s", node):
        with cluster.network.silenced(node):
            time.sleep(1)
        recover(cluster)


def isolated(cluster: Cluster, meter: Meter, node: str) -> None:
    cluster.avoid(node)
    with meter.measure("a node loses the cluster network for 25 s: the other nodes' IPs", *(n for n in cluster.nodes if n != node)):
        with cluster.network.unplugged(node):
            time.sleep(25)
        recover(cluster)


def flap(cluster: Cluster, meter: Meter, node: str) -> None:
    """The stall gives the two nodes different timeouts for each other, so that the faulty one is the first to miss its peer."""
    cluster.avoid(node)
    pause_speaker(cluster, node, 1.5)
    recover(cluster)
    with meter.measure("one of two nodes has a flapping link: the other node's IPs", neighbor_of(cluster, node)):
        for seconds in 2.5, 1, 2.5:
            with cluster.network.unplugged(node):
                time.sleep(seconds)
            time.sleep(5)


def lone_bridge(cluster: Cluster, meter: Meter, node: str) -> None:
    network, guest = cluster.network, "vm-" + node
    with meter.measure_ips("the only node's bridge has no uplink for 10 s: its VM", network.layer2[node], guest):
        with network.unplugged(node + "-eth1"):
            time.sleep(SPREAD_S)
            network.ip(guest, "neigh flush dev eth0")  # as when the entries expire
            time.sleep(10 - SPREAD_S)


def client_link(cluster: Cluster, meter: Meter, node: str, keeps_carrier: bool) -> None:
    title = "the switch drops a node's frames in the clients' network" if keeps_carrier else "a node's bridge loses its uplink"
    with contextlib.ExitStack() as fault, meter.measure(title, node):
        fault.enter_context((cluster.network.silenced if keeps_carrier else cluster.network.unplugged)(node + "-eth1"))
        until_moved(cluster, meter, node)


# --- unequal nodes ---

def many_addresses(cluster: Cluster, meter: Meter, node: str) -> None:
    """The node would win the election by its hash, but is not connected to the clients."""
    network = cluster.network
    own = f"{network.node_ips[node]}{network.length} dev {BRIDGE}"
    more = [f"198.18.{100 + i}.1/24 dev eth0" for i in range(17)]
    network.ip(node, "addr del " + own)
    with network.silenced(node + "-eth1"):
        time.sleep(SPREAD_S)
        with meter.measure_ips("a node in another subnet gets 17 more addresses", network.layer2[node]):
            network.ip(node, *("addr add " + address for address in more))
            time.sleep(SPREAD_S)
            network.ip("user", "neigh flush dev eth0")  # as when the entries expire
            time.sleep(SPREAD_S)
    network.ip(node, "addr add " + own, *("addr del " + address for address in more))


def conflict(cluster: Cluster, meter: Meter, node: str, title: str) -> None:
    """The client talks to two hosts whose IPs are then given to Services. Another node than `node` is elected for them."""
    network, net = cluster.network, cluster.lab.net
    ips = network.spare[neighbor_of(cluster, node)]
    hosts = [f"host{len(net.namespaces) + i}" for i in range(len(ips))]
    for host, ip in zip(hosts, ips, strict=True):
        network.add_host(host, ip)
        net.popen(host, cluster.lab.folder / "images" / "echo")
    spare = pool("spare", *(ip + network.host_length for ip in ips))
    spare["metadata"]["annotations"] = {"steellb.io/in-use": "hold"}
    cluster.apply(spare)
    time.sleep(SPREAD_S)
    with meter.measure_ips(title + ": a host whose IP is given to a Service", ips):
        cluster.add_services(ips, DISCARD_PORT)  # the Pods refuse it, so a connection that misses the host counts as lost
        wait(lambda: all(cluster.admin.get("Service", service_name(ip), "default")["status"]["loadBalancer"] for ip in ips),
             "the Services have their IPs")
        time.sleep(SPREAD_S)
    for host, ip in zip(hosts, ips, strict=True):
        cluster.admin.delete("Service", service_name(ip), "default")
        network.ip("lan", "link del " + host)
    cluster.admin.delete("IPAddressPool", "spare", NAMESPACE)


def many_interfaces(cluster: Cluster, meter: Meter, node: str) -> None:
    cluster.network.ip(node, *(f"link add lan{i} up type bridge" for i in range(8)))
    conflict(cluster, meter, node, "a node has 8 more interfaces")
    cluster.network.ip(node, *(f"link del lan{i}" for i in range(8)))


def no_interface(cluster: Cluster, meter: Meter, node: str) -> None:
    def rename(old: str, new: str) -> None:
        cluster.network.ip(node, f"link set {old} down", f"link set {old} name {new}", f"link set {new} up")

    rename(BRIDGE, "other0")
    cluster.advertise(interfaces=[BRIDGE])
    conflict(cluster, meter, node, "a node lacks the advertised interface")
    rename("other0", BRIDGE)
    cluster.advertise()


# --- Pods ---

def rollout(cluster: Cluster, meter: Meter, _node: str, replicas: int) -> None:
    cluster.deploy(replicas)
    with meter.measure(f"rolling update of {replicas} Pods" if replicas > 1 else "three rolling updates of a single Pod", *cluster.nodes):
        for _ in range(1 if replicas > 1 else 3):
            before = cluster.pods()[0]["spec"]["nodeName"]
            cluster.lab.kubectl("rollout", "restart", "deployment/echo")
            cluster.until_deployed(replicas)
            assert replicas > 1 or cluster.pods()[0]["spec"]["nodeName"] != before, "the new Pod is on the same node"


def scale(cluster: Cluster, meter: Meter, _node: str) -> None:
    cluster.deploy(6)
    with meter.measure("from 6 Pods to 1, and back", *cluster.nodes):
        cluster.deploy(1)
        cluster.deploy(6)


def drain(cluster: Cluster, meter: Meter, node: str) -> None:
    cluster.deploy(6)
    with meter.measure("`kubectl drain`", node):
        cluster.lab.kubectl("drain", node, "--ignore-daemonsets", "--delete-emptydir-data")
        cluster.until_deployed(6)
    cluster.lab.kubectl("uncordon", node)


@dataclasses.dataclass(frozen=True)
class Event:
    play: typing.Callable[[Cluster, Meter, str], None]
    layout: Layout = Layout(3)
    repeats: int = 1
    products: tuple[str, ...] = tuple(TITLES)
    needs_kube_proxy: bool = False


SPLIT = Layout(3, is_split=True)
WITH_BFD = tuple(product for product in TITLES if product != "metallb-native")
# Short stalls come first, because a timeout that has grown in other events would hide them.
GROUPS = {
    "health": {"quiet": Event(quiet),
               "memory": Event(memory),
               "stall0.5": Event(functools.partial(stall, seconds=0.5), repeats=2),
               "stall2": Event(functools.partial(stall, seconds=2), repeats=2),
               "crash": Event(crash, repeats=2),
               "in-turn": Event(in_turn),
               "busy": Event(busy),
               "reboot": Event(reboot, needs_kube_proxy=True),
               "interfaces": Event(many_interfaces, SPLIT),
               "no-interface": Event(no_interface, SPLIT),
               "addresses": Event(many_addresses, SPLIT),
               "isolated": Event(isolated, SPLIT),
               "flap": Event(flap, Layout(2)),
               "lone-bridge": Event(lone_bridge, Layout(1, is_split=True))},
    "outages": {"blip": Event(blip),
                "death": Event(death),
                "death-bird": Event(functools.partial(death, title=DEATH + ", with BIRD"), Layout(3, has_bird=True)),
                "death-bfd": Event(functools.partial(death, title=DEATH + ", with BFD"), Layout(3, has_bfd=True), products=WITH_BFD),
                "death-in-pair": Event(functools.partial(death, title="one of two nodes dies"), Layout(2)),
                "death-med": Event(death_with_med),
                "maintenance": Event(maintenance, needs_kube_proxy=True),
                "uplink": Event(functools.partial(client_link, keeps_carrier=False), SPLIT),
                "port": Event(functools.partial(client_link, keeps_carrier=True), SPLIT)},
    "pods": {"rollout": Event(functools.partial(rollout, replicas=2)),
             "rollout1": Event(functools.partial(rollout, replicas=1)),
             "rollout20": Event(functools.partial(rollout, replicas=20)),
             "scale": Event(scale),
             "drain": Event(drain)},
    "upgrades": {"restart": Event(restart),
                 "upgrade": Event(upgrade, products=("metallb-native", *earlier.COMMITS)),
                 "rollback": Event(rollback, products=earlier.COMMITS),
                 "adopt": Event(adopt, products=("metallb-native",))},
    "costs": {"idle": Event(idle_cpu)}}
EVENTS = {name: event for group in GROUPS.values() for name, event in group.items()}

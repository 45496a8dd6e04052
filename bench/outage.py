#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""What a client sees when the node of its address fails, with MetalLB and SteelLB in turn, on three real kubelets.

    bench/outage.py [--steellb build/src/steellb] [--image ARCHIVE] [--rounds 3] [--long-rounds 1] [--give-up 60]
                    [--contestants metallb,steellb,netadmin] [--only uplink,port,death]

Helm installs each chart with its default values; MetalLB's gets no frr-k8s, which Layer 2 does not use. The Services have
externalTrafficPolicy Cluster and a Pod on each node. A client opens a connection every 10 ms. Each round hits another node:

    death    the switch drops all frames of the owner. A long round lasts until Kubernetes has removed the node's endpoint.
    uplink   the address is on a bridge, in a network that gossip does not use. The owner's bridge loses its cable, and keeps a guest.
    port     in that network, the switch drops the frames of the owner's port, which keeps its carrier.

A case in which the address does not answer for --give-up seconds is not repeated. `netadmin` is SteelLB with speaker.netAdmin, which
matters only after a death. The table goes to stdout, each round to stderr. A run takes about 11 minutes, and each further long round
three more. --image and the place of the client are as in rolling.py.
"""
import contextlib
import copy
import dataclasses
import itertools
import os
import pathlib
import random
import statistics
import sys
import time
import typing

import common
import rolling
from lab import images, lan, runtime, web
from lab.client import ApiError
from lab.folder import NODES
from lab.helm import OURS, THEIRS
from lab.kubelets import CLIENT, Lab, is_ready
from lab.netns import mac_bytes, until
from lab.objects import NAMESPACE, l2_advertisement, pool
from lab.programs import PATIENCE
from lab.speakers import natural_owner

RATE = 100
CALM_S = 3  # before a fault; a client's ARP entry cannot be replaced within a second of its last change
DEAD_S = 5  # the shortest fault; fast detection takes a shorter one for a stall, and waits longer next time
TAIL_S = 5  # after the endpoint is removed
ARP_S = 0.2


@dataclasses.dataclass(frozen=True)
class Contestant:
    title: str
    chart: pathlib.Path
    flags: tuple[str, ...] = ()  # of helm
    cases: tuple[str, ...] = ("uplink", "port", "death")


THEIR_IMAGES = [f"--set-string={role}.image.{key}={value}" for role in rolling.ROLES
                for key, value in zip(("repository", "tag"), images.name_of("metallb-" + role).split(":"), strict=True)]
CONTESTANTS = {"metallb": Contestant("MetalLB 0.16.2", THEIRS, ("--set=frrk8s.enabled=false", *THEIR_IMAGES)),
               "steellb": Contestant("SteelLB", OURS),
               "netadmin": Contestant("SteelLB, `speaker.netAdmin`", OURS, ("--set=speaker.netAdmin=true",), ("death",))}
COLUMNS = ("steellb", "netadmin", "metallb")


@dataclasses.dataclass(frozen=True)
class Target:
    """An address that the election gives to `owner`, and the client's way to it."""
    owner: str
    interface: str  # of the client and of the nodes
    source: str
    address: str

    @staticmethod
    def of(owner: str, interface: str, source: str) -> "Target":
        addresses = (f"{source.rpartition('.')[0]}.{host}" for host in range(200, 255))
        return Target(owner, interface, source, next(a for a in addresses if natural_owner(a, NODES) == owner))


IN_CLUSTER = [Target.of(node, "eth0", CLIENT) for node in NODES]
# A network for each round, so that the next one need not wait until the address has returned.
APART = [Target.of(node, f"eth{1 + i}", f"198.18.{101 + i}.9") for i, node in enumerate(NODES)]


def port_of(host: str, interface: str) -> str:
    """At the switch."""
    return host if interface == "eth0" else f"{host}-{interface}"


def switch_of(interface: str) -> str:
    return interface.replace("eth", "br")


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


# --- the client ---

class Connection(typing.NamedTuple):
    start: float
    end: float
    outcome: str  # good, late or lost


class Client:
    def __init__(self, net: typing.Any, program: pathlib.Path, address: str, source: str):
        self.net, self.log = net, pathlib.Path(net.folder, "connections")
        with self.log.open("w") as out:
            self.process = net.popen("client", program, address, 80, RATE, source, "--each", stdout=out)

    def close(self) -> None:
        """Waits for the connections that are open."""
        self.net.stop(self.process)

    def since(self, moment: float) -> list[Connection]:
        """Those that began after it and have ended, in the order of their starts."""
        lines = (line.split() for line in self.log.read_text().split("\n")[:-1])
        return sorted(c for c in (Connection(int(a) / 1e9, int(b) / 1e9, outcome) for a, b, outcome in lines) if c.start > moment)

    def is_calm(self) -> bool:
        """Every connection of the last seconds was answered at once."""
        now = time.monotonic()
        time.sleep(CALM_S + 0.1)
        return sum(c.outcome == "good" and c.start < now + CALM_S for c in self.since(now)) >= CALM_S * RATE - 1

    def first_answer(self, moment: float) -> float | None:
        return min((c.end for c in self.since(moment) if c.outcome != "lost"), default=None)


# --- the cluster ---

class Cluster:
    def __init__(self, lab: typing.Any):
        self.lab, self.net, self.admin = lab, lab.net, lab.plane.admin
        self.is_installed = False
        self.hosts = itertools.cycle(range(20, 200))
        self.net.add_ns("guests")
        self.net.run("client", "sysctl", "-qw", "net.ipv4.ip_local_port_range=1024 65535")  # each is in use for a minute
        for node in NODES:  # or kube-proxy would serve the frames that the switch floods for an owner that is gone
            self.net.run(node, "sysctl", "-qew", "net.bridge.bridge-nf-call-iptables=0")
        for target in APART:
            self._add_network(target.interface, target.source)
        self.lab.plane.create_namespace(NAMESPACE, {"pod-security.kubernetes.io/enforce": "privileged"})
        pods: dict = copy.deepcopy(web.DEPLOYMENT)
        del pods["spec"]["replicas"]
        self.admin.create({**pods, "kind": "DaemonSet"})
        for target in IN_CLUSTER + APART:
            made = web.of_pods(f"{target.owner}-{target.interface}")
            made["spec"]["loadBalancerIP"] = target.address
            self.admin.create(made)

    def _add_network(self, interface: str, client: str) -> None:
        for host in ("client", *NODES):
            self.net.veth(host, interface, "lan", port_of(host, interface))
        self.net.bridge("lan", switch_of(interface), *(port_of(host, interface) for host in ("client", *NODES)))
        lan.address(self.net, "client", interface, client + "/24")
        for i, node in enumerate(NODES):
            bridge, guest = "vm" + switch_of(interface), "guest-" + interface
            self.net.veth(node, guest, "guests", port_of(node, interface))
            self.net.bridge(node, bridge, interface, guest)
            lan.address(self.net, node, bridge, f"{client.rpartition('.')[0]}.{11 + i}/24")

    def install(self, contestant: Contestant) -> None:
        self.until_healthy()
        if self.is_installed:
            self._helm("uninstall", "metallb")
            until(lambda: not self.admin.list("Pod", NAMESPACE), PATIENCE, "its Pods have ended", step=0.5)
        self._helm("install", "metallb", contestant.chart, *contestant.flags)
        self.is_installed = True
        for made in pool("all", *(t.address + "/32" for t in IN_CLUSTER + APART)), l2_advertisement():
            until(lambda made=made: self._is_taken(made), PATIENCE, f"the webhooks take {made['kind']}", step=0.5)

    def _helm(self, *words: typing.Any) -> None:
        self.lab.run("plane", "helm", *words, "--namespace", NAMESPACE, "--wait")

    def _is_taken(self, made: dict) -> bool:
        with contextlib.suppress(ApiError):
            return bool(self.admin.apply(made))
        return False

    def serving_nodes(self, target: Target) -> set[str]:
        slices = self.admin.list("EndpointSlice", "default", labelSelector=f"kubernetes.io/service-name={target.owner}-{target.interface}")
        return {e["nodeName"] for s in slices for e in s.get("endpoints") or [] if e["conditions"].get("ready")}

    def until_healthy(self) -> None:
        until(lambda: all(is_ready(n) and not n["spec"].get("taints") for n in self.admin.list("Node"))
              and self.serving_nodes(IN_CLUSTER[0]) == set(NODES), PATIENCE, "each node has an endpoint", step=0.5)

    def is_at_owner(self, target: Target) -> bool:
        """It alone answers an ARP request."""
        client = mac_bytes(self.net.mac("client", target.interface))
        with lan.Ear(self.net, target.interface) as ear:
            ear.socket.send(lan.request(client, target.address, target.source))
            time.sleep(ARP_S)
            answered = {source for to, source, op, sender, _ in map(lan.arp_fields, ear.frames())
                        if (to, op, sender) == (client, 2, target.address)}
        interface = "eth0" if target in IN_CLUSTER else "vm" + switch_of(target.interface)
        return answered == {mac_bytes(self.net.mac(target.owner, interface))}

    def until_settled(self, target: Target) -> None:
        """If each node has its address, every speaker knows the others."""
        self.until_healthy()
        for each in (*IN_CLUSTER, target):
            until(lambda each=each: self.is_at_owner(each), 4 * PATIENCE, f"{each.owner} alone has {each.address}", step=0.5)
        self.net.run("client", "ip", "neigh", "flush", "all")

    def new_source(self, target: Target) -> str:
        """A node remembers failed connections for two minutes, and would send a new one from the same port to the same endpoint."""
        source = f"{target.source.rpartition('.')[0]}.{next(self.hosts)}"
        self.net.run("client", "ip", "addr", "replace", source + "/24", "dev", target.interface)
        return source

    @contextlib.contextmanager
    def fault(self, case: str, target: Target) -> typing.Iterator[None]:
        interfaces = ["eth0", *(t.interface for t in APART)] if case == "death" else [target.interface]
        self._set_ports(target.owner, {i: "down" if case == "uplink" else "nomaster" for i in interfaces})
        yield
        self._set_ports(target.owner, {i: "up master " + switch_of(i) for i in interfaces})

    def _set_ports(self, node: str, settings: dict[str, str]) -> None:
        self.net.run("lan", "ip", "-batch", "-", stdin="".join(f"link set {port_of(node, i)} {how}\n" for i, how in settings.items()))


# --- rounds ---

@dataclasses.dataclass
class Afterwards:
    """The connections that began after the address answered again."""
    lost: int
    late: int
    seconds: float  # until the start of the last of these
    percent: float  # lost, of those that began in that time

    @staticmethod
    def of(connections: list[Connection], answered: float) -> "Afterwards":
        last = max((c.start for c in connections if c.outcome != "good"), default=answered)
        outcomes = [c.outcome for c in connections if c.start <= last]
        lost = outcomes.count("lost")
        return Afterwards(lost, outcomes.count("late"), last - answered, 100 * lost / max(len(outcomes), 1))


@dataclasses.dataclass
class Round:
    gap: float | None  # None: given up
    afterwards: Afterwards | None = None


def play(cluster: Cluster, program: pathlib.Path, case: str, target: Target, give_up: float, is_long: bool) -> Round:
    """The gap is from the start of the first connection that was not answered at once, to the next answer; at least one interval."""
    cluster.until_settled(target)
    with contextlib.closing(Client(cluster.net, program, target.address, cluster.new_source(target))) as client:
        until(client.is_calm, PATIENCE, f"{target.address} answers every connection")
        time.sleep(random.uniform(0, 1))  # the period of gossip
        before = time.monotonic()
        with cluster.fault(case, target):
            broken = time.monotonic()
            while (answered := client.first_answer(broken)) is None and time.monotonic() < broken + give_up:
                time.sleep(0.5)
            if answered is None:
                return Round(None)
            if is_long:
                until(lambda: target.owner not in cluster.serving_nodes(target), PATIENCE, "the endpoint is removed", step=1)
                time.sleep(TAIL_S)
            client.close()
            time.sleep(max(0, broken + DEAD_S - time.monotonic()))
    began = min([broken, *(c.start for c in client.since(before) if c.outcome != "good")])
    return Round(max(answered - began, 1 / RATE), Afterwards.of(client.since(answered), answered) if is_long else None)


def measure(cluster: Cluster, program: pathlib.Path, contestant: Contestant, args: typing.Any) -> dict[str, list[Round]]:
    """Long rounds come last, since Kubernetes needs time to recover from them."""
    found: dict[str, list[Round]] = {}
    cluster.install(contestant)
    for case in (c for c in contestant.cases if c in args.only.split(",")):
        for i in range(args.rounds):
            target = (IN_CLUSTER if case == "death" else APART)[i % len(NODES)]
            played = play(cluster, program, case, target, args.give_up, case == "death" and i >= args.rounds - args.long_rounds)
            found.setdefault(case, []).append(played)
            say(f"{time.strftime('%T')} {contestant.title}, {case} of {target.owner}: {played}")
            if played.gap is None:
                break
    return found


# --- the table ---

def spread(values: list[float], form: str, unit: str = "") -> str:
    """The median, and the range if there is one."""
    middle, least, most = (format(v, form) for v in (statistics.median(values), min(values), max(values)))
    return middle + unit + ("" if least == most else f" ({least} to {most})")


def gap_cell(rounds: list[Round], give_up: float) -> str:
    gaps = [r.gap for r in rounds if r.gap is not None]
    texts = [spread(gaps, ".2f" if statistics.median(gaps) < 1 else ".1f", " s")] if gaps else []
    return "; once ".join(texts + [f"no answer in {give_up:g} s"] * (len(gaps) < len(rounds)))


def lost_cell(found: list[Afterwards]) -> str:
    if not any(a.lost for a in found):
        return "none"
    return (f"{spread([a.lost for a in found], ',.0f')}: {spread([a.percent for a in found], '.0f', ' %')}, "
            f"for {spread([a.seconds for a in found], '.1f', ' s')}")


def late_cell(found: list[Afterwards]) -> str:
    return spread([a.late for a in found], ",.0f") if any(a.late for a in found) else "none"


def print_table(results: dict[str, dict[str, list[Round]]], give_up: float) -> None:
    columns = [name for name in COLUMNS if name in results]
    later = [[r.afterwards for r in results[name].get("death", []) if r.afterwards] for name in columns]

    def gaps(case: str) -> list[str]:
        return [gap_cell(results[name].get(case, []), give_up) for name in columns]

    rows = {"a client opens a connection every 10 ms": [CONTESTANTS[name].title for name in columns],
            "the owner dies: until the address answers": gaps("death"),
            "connections that fail after that": [lost_cell(a) if a else "" for a in later],
            "connections that are only late": [late_cell(a) if a else "" for a in later],
            "the owner's bridge loses its uplink: until the address answers": gaps("uplink"),
            "the switch drops the frames of the owner's port: the same": gaps("port")}
    lines = ["| " + " | ".join([title, *cells]) + " |" for title, cells in rows.items() if any(cells)]
    print("\n".join([lines[0], "|---" * (1 + len(columns)) + "|", *lines[1:]]))


def main() -> None:
    ap = common.parser(__doc__)
    ap.add_argument("--image", type=pathlib.Path)
    ap.add_argument("--rounds", type=int, default=3)
    ap.add_argument("--long-rounds", type=int, default=1, help="how many of the deaths last until the endpoint is removed")
    ap.add_argument("--give-up", type=float, default=60, help="seconds")
    ap.add_argument("--contestants", default=",".join(CONTESTANTS))
    ap.add_argument("--only", default=",".join(Contestant.cases))
    args = ap.parse_args()
    for flag, given, known in ("--contestants", args.contestants, CONTESTANTS), ("--only", args.only, Contestant.cases):
        if not set(given.split(",")) <= set(known):
            ap.error(f"{flag} takes {','.join(known)}")
    program = pathlib.Path(args.steellb).resolve().parent.parent / "bench" / "connect"
    if not program.exists():
        ap.error(f"there is no {program}; run make build-all")
    if missing := runtime.missing():
        print(f"skipped: {missing}")
        sys.exit(common.SKIPPED)
    os.environ["STEELLB"] = str(args.steellb)

    def pack(folder: pathlib.Path) -> None:
        if "metallb" in args.contestants:
            rolling.pack_metallb(folder)
        if args.image:
            rolling.pack_image(args.image, folder)

    with Lab(pack, with_ours=not args.image) as lab:
        cluster = Cluster(lab)
        print_table({name: measure(cluster, program, CONTESTANTS[name], args) for name in args.contestants.split(",")}, args.give_up)


if __name__ == "__main__":
    main()

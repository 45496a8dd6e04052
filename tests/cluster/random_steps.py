# SPDX-License-Identifier: Apache-2.0
"""The steps of random_cluster.py: what users do to a cluster, and what fails in it.

A step is a list of JSON values: the name of a method of Actor, without `do_`, and its arguments. A step that does not apply, such as an
edit of a Service that does not exist, does nothing, so any step can be deleted from a history.
"""
import dataclasses
import random
import time

from lab import lan
from lab.bgp import bgp_advertisement
from lab.cluster import NAMESPACE
from lab.folder import EXCLUDE_LABEL
from lab.objects import endpoints, gateway, l2_advertisement, pool, service
from lab.plane import LAB as NODES
from lab.plane import MANAGEMENT, PLANE

# The Services, and the families that they usually have.
FAMILIES = {"s0": "IPv4", "s1": "IPv4", "s2": "IPv6", "s3": "IPv4", "s4": "PreferDualStack", "s5": "RequireDualStack"}
NAMES = list(FAMILIES)
POOLS = {"lan": [f"198.18.1.{i}" for i in range(1, 6)] + [f"2001:db8::1:{i}" for i in range(1, 4)],
         "both": [f"198.18.2.{i}" for i in range(1, 4)] + [f"2001:db8::2:{i}" for i in range(1, 3)],
         "routed": [f"198.51.100.{i}" for i in range(1, 4)] + [f"2001:db8:b::{i}" for i in range(1, 3)],
         "following": [f"::f000:{i}" for i in range(1, 4)]}  # host parts
BY_LAYER2, BY_BGP = ["lan", "both", "following"], ["both", "routed"]
PREFIXES = [f"2001:db8:{i}" for i in range(1, 4)]
ADDRESSES = [prefix + a for addresses in POOLS.values() for a in addresses for prefix in (PREFIXES if a[0] == ":" else [""])]

COUNT, HOME, YIELD = "steellb.io/addresses", "steellb.io/home", "steellb.io/yield"
KEEP, RESERVE = "steellb.io/keep", "steellb.io/reserve"
SHARE, WANT, FROM_POOL = "metallb.io/allow-shared-ip", "metallb.io/loadBalancerIPs", "metallb.io/address-pool"
LEASE_S = 18  # a little longer than that of the controller


def as_in_pool(address):
    """The address as POOLS has it: without a prefix that may change."""
    return next((address.removeprefix(p) for p in PREFIXES if address.startswith(p + "::")), address)


def pool_of(address):
    return next((name for name, addresses in POOLS.items() if as_in_pool(address) in addresses), None)


def app_of(name):
    """s0 and s3 select the same Pods, and so on."""
    return NAMES.index(name) % 3


def port_of(name):
    """s0 and s5 have the same port, and so cannot share an address."""
    return 80 + NAMES.index(name) % 5


# --- making a history ---


def random_annotations(r, name, some_pool):
    """Requests are mostly of the families of the Service, so that it usually gets an address."""
    by_family = [[a for a in POOLS[some_pool] if (":" in a) == is_v6] or POOLS[some_pool] for is_v6 in (False, True)]
    fitting = {"IPv4": by_family[:1], "IPv6": by_family[1:]}.get(FAMILIES[name], by_family)
    wanted = dict.fromkeys(r.choice(addresses) for addresses in fitting * r.choice((1, 1, 2)))
    return {COUNT: r.choice("12233x"), SHARE: r.choice("kkkl"), FROM_POOL: some_pool, WANT: ",".join(wanted),
            HOME: r.choice((*NODES, "gone")), YIELD: r.choice(("early", "late"))}


def random_spec(r, name):
    chances = {COUNT: 0.3, SHARE: 0.3, FROM_POOL: 0.3}
    annotations = random_annotations(r, name, r.choice(list(POOLS)))
    return {"annotations": {k: v for k, v in annotations.items() if r.random() < chances.get(k, 0.15)},
            "is_local": r.random() < 0.35, "of_gateway": r.random() < 0.3,
            "families": FAMILIES[name] if r.random() < 0.8 else r.choice(list(FAMILIES.values()))}


def random_step(r):
    name, node, some_pool = r.choice(NAMES), r.choice(NODES), r.choice(list(POOLS))
    addresses, values = POOLS[some_pool], random_annotations(r, name, some_pool)
    key = r.choice([*values, COUNT])
    of_pool = {KEEP: "1h", RESERVE: ",".join(f"{a}=default/{r.choice(NAMES)}" for a in r.sample(addresses, 2))}
    how = r.choice(("kill", "stop", "pause"))
    weighted = [
        (4, ["create", name, random_spec(r, name)]), (1, ["delete", name]), (2, ["recreate", name]), (1, ["replace", name]),
        (8, ["annotate", name, key, r.choice((values[key], values[key], None))]),
        (1.5, ["policy", name, r.random() < 0.5]),
        (3, ["pods", name, {n: r.choice(("ready", "ready", "terminating", "starting")) for n in NODES if r.random() < 0.6}]),
        (2, ["roll", name, node]),
        (2, ["gateway", name, r.choice([None, *POOLS["lan"], *POOLS["routed"]])]),
        (2.5, ["pool", some_pool, {k: v for k, v in of_pool.items() if r.random() < 0.6}]), (0.4, ["unpool", some_pool]),
        (1.2, ["prefix", r.choice(PREFIXES)]),
        (1.5, ["advertise", r.random() < 0.7, r.random() < 0.2]), (0.5, ["rebalance"]), (0.5, ["invalid", node]),
        (3, ["node", node, r.choice(("far", "cordoned", "excluded", "unavailable")), r.random() < 0.4]),
        (2, ["down", node, how]), (1, ["restart", node, r.choice(("kill", "stop"))]), (2.5, ["up"]),
        (1.5, ["controller", r.randrange(2), how]),
        (1.2, ["cut", node, r.choice(("api", "gossip", "all", "in", "out", "one")), r.choice((1, 8)), r.random() < 0.5]),
        (4, ["hurry"])]
    return r.choices([step for _, step in weighted], [weight for weight, _ in weighted])[0]


def history(seed, count):
    """Begins with all Services. The first step has the flags of the speakers: fast detection for odd seeds."""
    r = random.Random(seed)
    flags = ["--wait-for-proxy=1s", "--fast-detect=" + ("200msx5" if seed % 2 else "off")]
    first = [step for step in (random_step(r) for _ in range(200)) if step[0] in ("advertise", "pool", "gateway")][:5]
    first += [["create", name, random_spec(r, name)] for name in NAMES]
    return [["flags", *flags], ["hurry", len(first)], *first, *(random_step(r) for _ in range(count))]


# --- taking the steps ---


@dataclasses.dataclass(frozen=True)
class Spec:
    """The manifest of a Service."""
    annotations: dict
    is_local: bool
    of_gateway: bool  # it has the label of the Gateway with the same name
    families: str  # a family or an ipFamilyPolicy


@dataclasses.dataclass
class Causes:
    """What has been done since the cluster was last at rest, by the changes that it justifies."""
    since: float = dataclasses.field(default_factory=time.monotonic)
    steps: list = dataclasses.field(default_factory=list)
    readdressed: set = dataclasses.field(default_factory=set)  # Services that may get other addresses
    movable: set = dataclasses.field(default_factory=set)  # Services whose addresses may move
    pools: set = dataclasses.field(default_factory=set)  # whose annotations were edited
    disturbed: set = dataclasses.field(default_factory=set)  # nodes that may lose or win addresses
    failed: set = dataclasses.field(default_factory=set)  # nodes that went without a handover
    cut: set = dataclasses.field(default_factory=set)  # nodes that were cut off
    resumed: set = dataclasses.field(default_factory=set)  # nodes that were paused, and answer until they hear of their successors
    partitions: list = dataclasses.field(default_factory=list)  # [begin, end]
    specs: dict = dataclasses.field(default_factory=dict)  # Service: every Spec that it had
    always_eligible: dict = dataclasses.field(default_factory=dict)  # Service: nodes


class Actor:
    """Takes steps on a WholeCluster, and keeps what a user would know of it."""

    def __init__(self, cluster):
        self.cluster, self.admin = cluster, cluster.admin
        self.specs, self.pools, self.gateways = {}, {}, {}
        self.pods = {app_of(name): dict.fromkeys(NODES, "ready") for name in NAMES}
        self.down, self.marks = {}, set()  # node: how it went; (node, mark)
        self.is_steady = self.is_selective = False
        self.prefix = self.lasting_cut = None
        self.hurry = 0  # steps that follow without a rest
        self.causes = Causes()

    def begin(self):
        self.do_prefix(PREFIXES[0])
        for name in POOLS:
            self.do_pool(name, {})
        self.do_advertise(False, False)
        self.admin.apply(bgp_advertisement(ipAddressPools=BY_BGP))
        self.cluster.start_controller(0)
        for node in NODES:
            self.cluster.start_speaker(node)

    def take(self, step):
        """Returns whether the cluster should come to rest before the next step."""
        cut, self.lasting_cut = self.lasting_cut, None
        self.hurry -= 1
        self.causes.steps.append(step)
        if cut is None or step[0] != "cut":
            getattr(self, "do_" + step[0])(*step[1:])
        self._note_state()
        if cut:
            time.sleep(2)
            self._heal(*cut)
        return self.hurry <= 0 and self.lasting_cut is None

    def end(self):
        if self.lasting_cut:
            self._heal(*self.lasting_cut)

    def forget_causes(self):
        self.causes = Causes()
        self._note_state()

    def _note_state(self):
        for name, spec in self.specs.items():
            self.causes.specs.setdefault(name, []).append(spec)
            self.causes.always_eligible[name] = self.causes.always_eligible.get(name, set(NODES)) & self.eligible(name)

    def eligible(self, name, states=("ready", "terminating")):
        """The nodes that can serve a Service and may announce it, if endpoints in these states count."""
        barring = {"excluded", "unavailable", *(["far"] if self.is_selective else [])}
        nodes = {n for n in NODES if n not in self.down and not any((n, mark) in self.marks for mark in barring)}
        serving = {n for n, state in self.pods[app_of(name)].items() if state in states}
        return nodes & serving if self.specs[name].is_local else nodes if serving else set()

    def reserved(self, address):
        """The Services for which the address is reserved."""
        entries = self.pools.get(pool_of(address), {}).get(RESERVE, "").split(",")
        return {entry.split("/")[1] for entry in entries if entry.split("=")[0] == as_in_pool(address)}

    def do_hurry(self, count=3):
        self.hurry = count

    # --- Services ---

    def do_create(self, name, spec):
        self.do_delete(name)
        spec = self.specs[name] = Spec(**spec)
        families = {"ipFamilies": [spec.families]} if spec.families.startswith("IPv") else {"ipFamilyPolicy": spec.families}
        made = service(name, annotations=spec.annotations, externalTrafficPolicy="Local" if spec.is_local else "Cluster",
                       ports=[{"port": port_of(name)}], selector={"app": str(app_of(name))}, **families)
        made["metadata"]["labels"] = {"gateway.networking.k8s.io/gateway-name": name} if spec.of_gateway else {}
        self.admin.create(made)
        self._write_endpoints(name)
        self.causes.readdressed.add(name)

    def do_delete(self, name):
        if self.specs.pop(name, None):
            self.admin.delete("Service", name, "default")
            self.causes.readdressed.add(name)

    def do_recreate(self, name):
        if name in self.specs:
            self.do_create(name, dataclasses.asdict(self.specs[name]))

    def do_replace(self, name):
        """As `kubectl replace`, which removes the annotations that the controller has written."""
        if name in self.specs:
            patch = [{"op": "add", "path": "/metadata/annotations", "value": self.specs[name].annotations}]
            self.admin.patch("Service", name, patch, "default", how="json")
            self.causes.movable.update([name] if HOME in self.specs[name].annotations else [])

    def do_annotate(self, name, key, value):
        if name not in self.specs:
            return
        annotations = {k: v for k, v in {**self.specs[name].annotations, key: value}.items() if v is not None}
        self.specs[name] = dataclasses.replace(self.specs[name], annotations=annotations)
        self.admin.patch("Service", name, {"metadata": {"annotations": {key: value}}}, "default")
        if key in (COUNT, SHARE, WANT, FROM_POOL):
            self.causes.readdressed.add(name)
        elif (key, value) != (HOME, None):
            self.causes.movable.add(name)

    def do_policy(self, name, is_local):
        if name in self.specs:
            self.specs[name] = dataclasses.replace(self.specs[name], is_local=is_local)
            self.admin.patch("Service", name, {"spec": {"externalTrafficPolicy": "Local" if is_local else "Cluster"}}, "default")
            self.causes.readdressed.add(name)  # it may no longer share

    def do_gateway(self, name, address):
        """None deletes the Gateway."""
        if address:
            self.gateways[name] = address
            self.admin.apply(gateway(address, name=name))
        elif self.gateways.pop(name, None):
            self.admin.delete("Gateway", name, "default")

    # --- Pods ---

    def _write_endpoints(self, name):
        states = self.pods[app_of(name)]
        made = endpoints(name, states)
        for endpoint, state in zip(made["endpoints"], states.values(), strict=True):
            endpoint["conditions"] = {"ready": state == "ready", "serving": state != "starting", "terminating": state == "terminating"}
        self.admin.apply(made)

    def do_pods(self, name, states):
        self.pods[app_of(name)] = states
        for other, spec in self.specs.items():
            if app_of(other) == app_of(name):
                self._write_endpoints(other)
                self.causes.movable.update([other] if spec.is_local or not self.eligible(other) else [])

    def do_roll(self, name, node):
        """A new Pod on that node replaces all others, which go on serving while they terminate."""
        old = {n: state for n, state in self.pods[app_of(name)].items() if state != "starting" and n != node}
        for states in ({**old, node: "ready"}, {**dict.fromkeys(old, "terminating"), node: "ready"}):
            self.do_pods(name, states)
            time.sleep(0.1)

    # --- configuration ---

    def do_pool(self, name, annotations):
        families = [[a for a in POOLS[name] if (":" in a) == is_v6] for is_v6 in (False, True)]
        made = pool(name, *(f"{addresses[0]}-{addresses[-1]}" for addresses in families if addresses))
        made["metadata"]["annotations"] = {**annotations, **({"steellb.io/prefix-from": "eth0"} if name == "following" else {})}
        self.admin.apply(made)
        self.pools[name] = annotations
        self.causes.pools.add(name)

    def do_unpool(self, name):
        if self.pools.pop(name, None) is not None:
            self.admin.delete("IPAddressPool", name, NAMESPACE)
            self.causes.pools.add(name)

    def do_prefix(self, prefix):
        """The provider gives the LAN another prefix."""
        if prefix == self.prefix:
            return
        for i, node in enumerate(NODES, 21):
            lan.address(self.cluster.net, node, "eth0", f"{prefix}::{i}/64")
        for i, node in enumerate(NODES if self.prefix else (), 21):
            self.cluster.net.run(node, "ip", "addr", "del", f"{self.prefix}::{i}/64", "dev", "eth0")
        self.prefix = prefix

    def do_advertise(self, is_steady, is_selective):
        """A selective advertisement leaves out the nodes with the mark "far"."""
        selectors = [{"matchExpressions": [{"key": "far", "operator": "DoesNotExist"}]}] if is_selective else []
        made = l2_advertisement(ipAddressPools=BY_LAYER2, nodeSelectors=selectors)
        made["metadata"]["annotations"] = {"steellb.io/placement": "steady"} if is_steady else {}
        self.admin.apply(made)
        self.admin.apply(bgp_advertisement(ipAddressPools=BY_BGP, nodeSelectors=selectors))
        if is_selective != self.is_selective:
            self.causes.disturbed.update(n for n, mark in self.marks if mark == "far")
        if is_steady != self.is_steady and (self.is_steady or len(self.causes.steps) > 1):
            self.causes.movable.update(NAMES)
        self.is_steady, self.is_selective = is_steady, is_selective

    def do_rebalance(self):
        self.cluster.steellb("rebalance", "--apply")
        self.causes.movable.update(NAMES)

    def do_invalid(self, node):
        """A speaker restarts while the configuration is invalid."""
        self.admin.apply(pool("invalid", "198.18.9.9-198.18.9.1"))
        self.do_restart(node, "stop")
        time.sleep(4)
        self.admin.delete("IPAddressPool", "invalid", NAMESPACE)

    # --- nodes and processes ---

    def do_node(self, node, mark, is_set):
        patch = {"far": {"metadata": {"labels": {"far": "" if is_set else None}}},
                 "excluded": {"metadata": {"labels": {EXCLUDE_LABEL: "" if is_set else None}}},
                 "cordoned": {"spec": {"unschedulable": is_set}},
                 "unavailable": {"status": {"conditions": [{"type": "NetworkUnavailable", "status": str(is_set)}]}}}[mark]
        self.admin.patch("Node", node, patch, sub="status" if mark == "unavailable" else None)
        (self.marks.add if is_set else self.marks.discard)((node, mark))
        if mark != "cordoned":
            self.causes.disturbed.add(node)

    def _take_down(self, node, how):
        getattr(self.cluster.speakers[node], how)()
        self.cluster.set_ready(node, False)
        self.down[node] = how
        self.causes.disturbed.add(node)
        self.causes.failed.update([node] if how != "stop" else [])
        self._note_state()

    def _bring_up(self, node):
        if self.down.pop(node) == "pause":
            self.cluster.speakers[node].resume()
            self.cluster.set_ready(node, True)
            self.causes.resumed.add(node)
        else:
            self.cluster.start_speaker(node)
        self.causes.disturbed.add(node)

    def do_down(self, node, how):
        """`how` is "kill", "stop" or "pause". Most nodes stay up, as fast detection needs."""
        if not self.down:
            self._take_down(node, how)

    def do_up(self):
        for node in list(self.down):
            self._bring_up(node)

    def do_restart(self, node, how):
        if node not in self.down:
            self._take_down(node, how)
            self._bring_up(node)

    def do_controller(self, number, how):
        """Starts a controller, or restarts it. A paused one loses its Lease to the other one, and may end when it wakes up."""
        old = self.cluster.controllers.get(number)
        if old and how == "pause" and len(self.cluster.controllers) == 2:
            old.pause()
            time.sleep(LEASE_S)
            old.resume()
            time.sleep(1)
        if old:
            old.kill() if how == "kill" else old.stop()
        self.cluster.start_controller(number)

    def do_cut(self, node, what, seconds, lasts):
        """Drops packets of the network for gossip and the API server. If it `lasts`, it ends only after the next step."""
        api = [f"input ip saddr {PLANE}", f"output ip daddr {PLANE}"]
        gossip = [f"input ip saddr != {PLANE} iif eth1", f"output ip daddr != {PLANE} oif eth1"]
        one = [f"input ip saddr {MANAGEMENT[NODES[NODES.index(node) - 1]]}"]
        partition = [time.monotonic(), float("inf")]
        self.cluster.drop(node, *{"api": api, "gossip": gossip, "all": api + gossip, "in": gossip[:1], "out": gossip[1:], "one": one}[what])
        self.causes.partitions.append(partition)
        self.causes.cut.add(node)
        self.causes.disturbed.update(NODES if what in ("in", "out", "one") else [node])
        time.sleep(seconds)
        # A node that has missed an edit learns of it only when TCP repeats the lost packets.
        misses_edits = what in ("api", "all") and (lasts or len(self.causes.steps) > 1 or self.hurry > 0)
        if lasts:
            self.lasting_cut = node, partition, misses_edits
        else:
            self._heal(node, partition, misses_edits)

    def _heal(self, node, partition, misses_edits):
        self.cluster.drop(node)
        if not misses_edits:
            partition[1] = time.monotonic()

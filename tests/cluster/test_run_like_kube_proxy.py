# SPDX-License-Identifier: Apache-2.0
"""`steellb run --forward all` and the real kube-proxy get the same generated Services, on two hosts with the same networks. They must
admit the same clients, and send them to the same servers and ports.

FORWARD_SEEDS=0:300 selects the cases. for_kube_proxy() has the differences that steellb-run(1) lists.
"""
import copy
import ipaddress
import json
import os
import random

import pytest

from lab import lan, netns
from lab.cluster import ControlPlane
from lab.folder import PATIENCE, Folder, Process, l2_advertisement, node, pool
from lab.netns import until
from lab.objects import node_at, service
from lab.plane import MANAGEMENT, PLANE
from lab.proxied import BACKENDS, CLIENTS, HOST, OWN, PORTS, VIPS, Attempt, Proxied, slice_of

pytestmark = pytest.mark.skipif(bool(netns.missing(tools=("nft",))), reason=str(netns.missing(tools=("nft",))))

SEEDS = range(*map(int, os.environ.get("FORWARD_SEEDS", "0:16").split(":")))
ANNOTATION = "service.beta.kubernetes.io/load-balancer-source-ranges"
SAMPLES = 60  # so many clients miss one of five servers with a probability of 0.00001
# What Kubernetes writes, and what people write by hand.
CONDITIONS = [{}, {"ready": True}, {"ready": True, "serving": True, "terminating": False}, {"ready": False},
              {"ready": False, "serving": False, "terminating": True}, {"ready": False, "serving": True, "terminating": True},
              {"ready": True, "serving": False}]


def some_ranges(rng):
    """They can be nested, adjacent, repeated or of only one family."""
    found = []
    for _ in range(rng.choice([1, 1, 2, 3, 6])):
        within = CLIENTS[rng.choice([4, 4, 6])]
        length = rng.choice([rng.randint(within.prefixlen + 1, within.max_prefixlen), within.max_prefixlen - 8])
        new = ipaddress.ip_network((within[rng.randrange(within.num_addresses)], length), strict=False)
        found += rng.choice([[new], [new], [new, new], [new, new.supernet()], list(new.supernet().subnets())])
    rare = ["0.0.0.0/0", "::/0", OWN[4] + "/32", OWN[6] + "/128"]
    return found + [ipaddress.ip_network(r) for r in rare if rng.random() < 0.1]


def some_slice_ports(rng, ports):
    listed = []
    for port in ports:
        own = {"name": port["name"], "protocol": port["protocol"], "port": rng.choice([port["port"], *PORTS])}
        other = "UDP" if port["protocol"] == "TCP" else "TCP"
        listed += rng.choice([[own]] * 10 + [[], [{**own, "name": own["name"] + "x"}], [{**own, "protocol": other}],
                                             [{k: v for k, v in own.items() if k != "port"}]])
    return listed or None


class Case:
    """One Service, or two that share their IPs."""

    def __init__(self, seed, index):
        rng = self.rng = random.Random(seed)
        self.seed, self.objects, self.ports, self.ranges = seed, [], [], []
        self.ips = {v: str(VIPS[v][index + 1]) for v in rng.choice([(4,), (6,), (4, 6), (6, 4)])}
        self.is_on_host = rng.random() < 0.25
        keys = rng.sample([(port, protocol) for port in PORTS[:4] for protocol in ("TCP", "UDP")], 4)
        if rng.random() < 0.3:
            keys = [(port, keys[0][1]) for port in rng.sample(PORTS[:4], 4)]
        for i in range(rng.choice([1, 1, 2])):
            self.add_service(f"case-{seed}-{i}", keys[2 * i:2 * i + rng.randint(1, 2)])

    def add_service(self, name, keys):
        rng = self.rng
        ports = [{"name": f"p{i}" if len(keys) > 1 or rng.random() < 0.5 else "", "port": port, "protocol": protocol,
                  **rng.choice([{}, {}, {"targetPort": "web"}, {"targetPort": rng.choice(PORTS)}])}
                 for i, (port, protocol) in enumerate(keys)]
        made = service(name, ports=ports, allocateLoadBalancerNodePorts=False, ipFamilies=[f"IPv{v}" for v in self.ips],
                       ipFamilyPolicy="RequireDualStack" if len(self.ips) > 1 else "SingleStack",
                       annotations={"metallb.io/loadBalancerIPs": ",".join(self.ips.values()), "metallb.io/allow-shared-ip": "key"})
        for place in rng.choice([[], ["field"], ["field"], ["annotation"], ["field", "annotation"]]):
            ranges = some_ranges(rng)
            self.ranges += ranges
            texts = [rng.choice(["{}", "{}", " {}", "{} ", "\t{}\n"]).format(r) for r in ranges]
            if place == "field":
                made["spec"]["loadBalancerSourceRanges"] = texts
            else:
                made["metadata"]["annotations"][ANNOTATION] = ",".join(texts)
        self.objects.append(made)
        self.ports += keys
        for v in self.ips:
            self.add_slices(name, v, ports)

    def add_slices(self, name, version, ports):
        """A server is in one slice, except that the first one can be in two, with the same conditions."""
        rng, servers, shared = self.rng, self.rng.sample(BACKENDS[version], 4), self.rng.choice(CONDITIONS)
        for i, own in enumerate(rng.choice([[], [servers[:1]], [servers[:3]], [servers[:2], servers[2:]], [servers[:2], servers[:1]]])):
            made = slice_of(name, f"v{version}-{i}", own, some_slice_ports(rng, ports) if rng.random() < 0.8 else None)
            for endpoint in made["endpoints"]:
                is_repeated = endpoint["addresses"] == servers[:1]
                endpoint.update(rng.choice([{}, {"nodeName": "oak"}, {"nodeName": "fir"}]),
                                conditions=shared if is_repeated else rng.choice(CONDITIONS))
                if not is_repeated and rng.random() < 0.1:
                    endpoint["addresses"] += servers[:1]  # only the first address counts
            self.objects.append(made)

    def sources(self, version):
        """The host, the IPs on both sides of each range's ends, and some at random, also from each range."""
        rng, everybody = random.Random(self.seed), CLIENTS[version]
        found = []
        for r in [everybody, *(r for r in self.ranges if r.version == version and r.subnet_of(everybody))]:
            found += [r[0] - 1, r[0], r[-1], r[-1] + 1, *(r[rng.randrange(r.num_addresses)] for _ in range(4))]
        wide = [r for r in self.ranges if r.version == version and r.subnet_of(everybody) and r.num_addresses >= 256]
        for r in [everybody, *wide[:1]]:
            found += [r[rng.randrange(r.num_addresses)] for _ in range(SAMPLES + 10)]
        return [OWN[version], *sorted({str(ip) for ip in found if ip in everybody})]


def for_kube_proxy(objects):
    """kube-proxy ignores the annotation, and slices without ports. It gets what the manual says that they mean."""
    objects = copy.deepcopy(objects)
    services = {o["metadata"]["name"]: o for o in objects if o["kind"] == "Service"}
    for o in services.values():
        if ANNOTATION in o["metadata"]["annotations"]:
            o["spec"].setdefault("loadBalancerSourceRanges", o["metadata"]["annotations"][ANNOTATION].split(","))
    for o in objects:
        if o["kind"] == "EndpointSlice" and "ports" not in o:
            o["ports"] = [{"name": p["name"], "protocol": p["protocol"],
                           "port": p["targetPort"] if p.get("targetPort") in PORTS else p["port"]}
                          for p in services[o["metadata"]["labels"]["kubernetes.io/service-name"]]["spec"]["ports"]]
    return objects


def differences(case, ours, theirs, counts, quiet):
    """run selects the server by the client's IP, and kube-proxy at random. So only the sets of servers can agree."""
    rows = [[Attempt(source, ip, *port) for source in case.sources(v)] for v, ip in case.ips.items() for port in case.ports]
    attempts = [a for row in rows for a in row]
    got, want = (dict(zip(attempts, site.ask(attempts, quiet), strict=True)) for site in (ours, theirs))
    found = [f"{a}: run gives {got[a]}, and kube-proxy {want[a]}" for a in attempts if (got[a] is None) != (want[a] is None)]
    for row in rows:
        served = [a for a in row if want[a] is not None]
        reached, expected = {got[a] for a in served} - {None}, {want[a] for a in served}
        if 0 < len(served) < SAMPLES:
            expected |= set(theirs.ask(served[:1] * SAMPLES, quiet))
        if HOST in reached or not reached <= expected or (len(served) >= SAMPLES and reached != expected):
            found.append(f"{row[0][1:]}: run reaches {sorted(reached)}, and kube-proxy {expected}")
        counts[case.seed, row[0]] = len(served), len(row) - len(served)
    return found


def start_kube_proxy(plane, net, cases):
    plane.admin.create(node_at("elm", MANAGEMENT["elm"]))
    for case in cases:
        for o in for_kube_proxy(case.objects):
            made = plane.admin.create(o)
            if o["kind"] == "Service":
                plane.admin.set_status(made, {"loadBalancer": {"ingress": [{"ip": ip} for ip in case.ips.values()]}})
    proxy = plane.run_proxy("elm", net, "elm")
    for family in ("ip", "ip6"):
        proxy.until(lambda family=family: "dnat" in net.run("elm", "nft", "list", "table", family, "kube-proxy", check=False), "its rules")


def test_the_same_clients_reach_the_same_servers(net):
    cases = [Case(seed, i) for i, seed in enumerate(SEEDS)]
    folder = Folder(f"{net.folder}/manifests")
    folder.put("all.yaml", node("oak"), pool("home", *map(str, VIPS.values())), l2_advertisement(), *(o for c in cases for o in c.objects))
    with Proxied(net, "oak") as ours, Proxied(net, "elm") as theirs:
        for ip in (ip for c in cases if c.is_on_host for ip in c.ips.values()):
            ours.assign(ip)
            theirs.assign(ip)
        lan.namespaces(net, "plane")
        net.veth("elm", "eth1", "plane", "eth0")
        lan.address(net, "elm", "eth1", MANAGEMENT["elm"] + "/24")
        lan.address(net, "plane", "eth0", PLANE + "/24")
        with ControlPlane(net=net, ns="plane", address=PLANE) as plane:
            start_kube_proxy(plane, net, cases)
            run = Process(net, "oak", folder.path, "--forward=all").ready()
            until(lambda: "dnat" in net.run("oak", "nft", "list", "ruleset"), PATIENCE, "the rules of run")
            counts, failed = {}, {}
            for case in cases:
                # A difference must show twice, because an answer can be late.
                if differences(case, ours, theirs, counts, 0.1) and (found := differences(case, ours, theirs, counts, 0.7)):
                    failed[case.seed] = found[:3]
                    print(case.seed, *found[:3], json.dumps(case.objects), sep="\n")
            run.stop()
    served, refused = map(sum, zip(*counts.values(), strict=True))
    print(f"{len(cases)} cases, {len(failed)} differ; kube-proxy served {served} attempts, and refused {refused}")
    assert not failed
    assert served > 0 and refused > 0

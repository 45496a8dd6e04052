# SPDX-License-Identifier: Apache-2.0
"""`steellb run --peers` on hosts that get their files at different times. tests/sim/run plays many more such histories."""
import itertools
import json
import pathlib
import re

import pytest

from lab import lan
from lab.earlier import PREVIOUS, program_of
from lab.folder import GOSSIP_KEY, PATIENCE, Folder, Process, endpoints, l2_advertisement, node, pool, service
from lab.netns import STATE_DIRECTORY, until

FIRST, SECOND = "198.18.0.10", "198.18.0.11"
AT = {"oak": "198.18.0.101", "elm": "198.18.0.102", "fir": "198.18.0.103"}


class Hosts:
    def __init__(self, net, last="198.18.0.19"):
        self.net, self.processes, self.logs = net, {}, []
        self.folders = {name: Folder(f"{net.folder}/of-{name}") for name in AT}
        lan.build_lan(net, AT)
        for name, ip in AT.items():
            lan.address(net, name, "eth0", ip + "/24")
            self.folders[name].put("cluster.yaml", pool("home", f"{FIRST}-{last}"), l2_advertisement(), *map(node, AT))

    def start(self, name, program=None):
        """It returns once the host counts as having run for longer than the next one."""
        if name in self.processes:
            self.processes[name].stop()
        self.processes[name] = Process(self.net, name, self.folders[name].path, "--peers=" + ",".join(AT.values()), GOSSIP_KEY,
                                       program=program).ready()
        self.logs.append(self.processes[name])
        self.processes[name].until_status(lambda s: s["upSeconds"] > 2 and sum(m["alive"] for m in s["members"]) == len(self.processes))

    def put(self, host, *names, on="oak"):
        objects = ((service(name, externalTrafficPolicy="Local"), endpoints(name, [on])) for name in names)
        self.folders[host].put("-".join(names) + ".yaml", *itertools.chain(*objects))

    def addresses(self, host):
        return {s["name"]: s["addresses"] for s in self.processes[host].status()["services"]}

    def until_has(self, host, want):
        until(lambda: self.addresses(host) == want, PATIENCE, f"{host} has {want}")

    def until_saved(self, host, name):
        def saved():
            files = pathlib.Path(STATE_DIRECTORY).glob(f"*-{host}/ips.json")
            return [state for state in (json.loads(path.read_text()) for path in files) if state["manifests"] == self.folders[host].path]
        until(lambda: f"default/{name}" in json.dumps(saved()), PATIENCE, f"{host} has heard of {name}")

    def serve(self, *names):
        for name in names:
            self.put("oak", name)
            self.processes["oak"].until_log("event=serviceAnnounced", f"service=default/{name} ")

    def ever_announced(self):
        logs = "".join(process.log() for process in self.logs)
        return set(re.findall(r"event=serviceAnnounced service=default/(\w+) protocol=layer2 ip=(\S+)", logs))


def get_files_later(hosts, order, programs):
    for name in order:
        hosts.start(name, programs.get(name))
    hosts.serve("web", "api")
    hosts.put("elm", "api", "web")
    for name in order:
        hosts.until_has(name, {"web": [FIRST], "api": [SECOND]})
    assert hosts.ever_announced() == {("web", FIRST), ("api", SECOND)}


@pytest.mark.parametrize("order", [("elm", "oak"), ("oak", "elm")])
def test_one_host_gets_the_files_later(net, order):
    get_files_later(Hosts(net), order, {})


def test_each_host_gets_another_file_first(net):
    hosts = Hosts(net)
    hosts.start("oak")
    hosts.start("elm")
    hosts.serve("web")
    hosts.until_saved("elm", "web")
    hosts.put("elm", "api", on="elm")
    hosts.processes["elm"].until_log("event=serviceAnnounced")
    assert hosts.ever_announced() == {("web", FIRST), ("api", SECOND)}


def test_a_full_pool_waits_until_no_host_uses_the_ip(net):
    hosts = Hosts(net, last=FIRST)
    hosts.start("oak")
    hosts.start("elm")
    hosts.serve("web")
    hosts.until_saved("elm", "web")
    hosts.put("elm", "api", on="elm")
    hosts.until_has("elm", {"api": []})
    hosts.folders["oak"].remove("web.yaml")
    hosts.until_has("elm", {"api": [FIRST]})


def test_an_ip_that_a_peer_has_assigned_is_checked(net):
    """The first host has the file, but no endpoint, so it never probes the IP."""
    hosts = Hosts(net)
    hosts.start("oak")
    hosts.start("elm")
    lan.address(net, "client", "eth0", FIRST + "/32")
    hosts.put("oak", "web", on="elm")
    hosts.until_saved("elm", "web")
    hosts.put("elm", "web", on="elm")
    hosts.processes["elm"].until_log("event=addressInUse", "not announced")
    assert not hosts.ever_announced()


@pytest.mark.portability
@pytest.mark.parametrize("order", [("elm", "oak"), ("oak", "elm")])
@pytest.mark.parametrize("earlier", ["oak", "elm"])
def test_files_arrive_later_beside_the_previous_release(net, order, earlier):
    get_files_later(Hosts(net), order, {earlier: str(program_of(PREVIOUS))})


@pytest.mark.portability
def test_three_hosts_upgrade_and_roll_back(net):
    hosts, earlier, want = Hosts(net), str(program_of(PREVIOUS)), {}
    names = iter("zyxwvutsr")

    def add():
        name = next(names)
        want[name] = [f"198.18.0.{10 + len(want)}"]
        for host in AT:
            hosts.put(host, name)
            hosts.until_has(host, want)
        until(lambda: (name, *want[name]) in hosts.ever_announced(), PATIENCE, "it is announced")

    for host in AT:
        hosts.start(host, earlier)
    add()
    add()
    for program, host in itertools.product((None, earlier), AT):
        hosts.start(host, program)
        add()
    assert hosts.ever_announced() == {(name, ip) for name, (ip,) in want.items()}

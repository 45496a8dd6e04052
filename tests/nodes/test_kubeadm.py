# SPDX-License-Identifier: Apache-2.0
"""docs/control-plane.md, followed with kubeadm on three machines on which nothing runs yet."""
import json
import re

import pytest

from lab.api_servers import ADDRESSES, NODES
from lab.kubeadm import Machines
from lab.kubelets import print_node_logs
from lab.netns import until
from lab.pages import ROOT, blocks
from lab.programs import PATIENCE

pytestmark = pytest.mark.portability

PAGE = ROOT / "docs" / "control-plane.md"
ADDRESS = ADDRESSES[0]


@pytest.fixture(scope="module")
def machines():
    with Machines() as started:
        try:
            yield started
        finally:
            print_node_logs(started.folder, started.nodes)


def answer(machines):
    return machines.net.run("client", "curl", "--silent", "--insecure", "--max-time", "2", f"https://{ADDRESS}:6443/readyz", check=False)


def can_take_over(machines, name):
    status = json.loads(machines.run(name, "steellb status -o json"))
    [service] = status["services"]
    return service["endpointHereIsReady"] and {m["node"] for m in status["members"] if m["alive"]} == set(NODES)


def test_three_nodes(machines):
    """The first machine makes the cluster, the others join it through the address, and the cluster outlives the first one."""
    [block] = [b for b in blocks(PAGE) if b.section == "With kubeadm" and b.language == "sh"]
    printed = "".join(machines.run("cp1", command) for command, _ in block.commands())
    copies = re.findall(r"^ *(tar -C / -c .*) \| ssh root@(\S+) (tar .*)$", printed, re.MULTILINE)
    [join] = re.findall(r"^ *(kubeadm join .*--control-plane .*)$", printed.replace("\\\n", ""), re.MULTILINE)
    assert answer(machines) == "ok"

    for name in ("cp2", "cp3"):
        machines.run(name, join)
        [(pack, unpack)] = [(pack, unpack) for pack, address, unpack in copies if address == NODES[name][0]]
        machines.run(name, unpack, given=machines.run("cp1", pack, given=b""))
    until(lambda: can_take_over(machines, "cp2"), PATIENCE, "the others can take over")

    machines.power_off("cp1")
    until(lambda: answer(machines) == "ok", PATIENCE, "another node answers for the address")
    nodes = machines.run("cp2", "kubectl --kubeconfig=/etc/kubernetes/admin.conf get nodes -o name")
    assert nodes.split() == ["node/cp1", "node/cp2", "node/cp3"]

# SPDX-License-Identifier: Apache-2.0
"""`steellb run --forward` and `steellb speaker` on one node: the speakers leave the address of the other process alone."""
import subprocess

import pytest

from lab import netns
from lab.api_server import ApiServer
from lab.crowd import PLANE, Crowd
from lab.folder import PATIENCE, Folder, Process, endpoints, l2_advertisement, node, pool, service
from lab.netns import InNamespace, until

pytestmark = pytest.mark.skipif(bool(netns.missing(tools=("ip", "nft"))), reason=str(netns.missing(tools=("ip", "nft"))))


def test_speakers_leave_the_address_to_the_other_process(net):
    crowd = Crowd(net, 3)
    objects = crowd.objects(12)
    first, held = list(crowd.nodes)[0], crowd.addresses[0]
    folder = Folder(net.folder + "/control-plane")
    folder.put("all.yaml", pool("vip", held + "/32"), l2_advertisement(), node(first), service("api"), endpoints("api", [first]))
    other = Process(net, first, folder.path, "--forward", "local").ready()
    other.until_status(lambda s: s["announcing"])
    with InNamespace(net._name("plane")):
        api = ApiServer((str(PLANE), 8001))
    for resource, items in objects.items():
        api.put(resource, *items)
    api.write_kubeconfig(f"{net.folder}/kubeconfig")
    for name in crowd.nodes:
        crowd.start(name, "--kubeconfig", f"{net.folder}/kubeconfig")
    crowd.until_met()
    until(lambda: all(len(o) == 1 for o in crowd.owners().values()), PATIENCE, "one owner for each address")
    for name in crowd.nodes:
        assert held not in {a["address"] for a in crowd.status(name)["announcing"]}
    assert any("another process of this host serves the address" in line["msg"] for line in crowd.log(first))
    api.shutdown()


# Binds the names of some IPs as another user, who may have opened a packet socket.
HOLDER = """
import ctypes, os, socket, sys
user, has_net_raw, *ips = sys.argv[1:]
ctypes.CDLL(None).setfsuid(int(user))
held = [socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM)] if has_net_raw == "yes" else []
os.setuid(int(user))
for ip in ips:
    held.append(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
    held[-1].bind("\\0steellb/address/" + ip)
print(flush=True)
sys.stdin.read()
"""


def test_only_privileged_users_can_hold_an_address(net):
    crowd = Crowd(net, 1)
    objects, name = crowd.objects(20), next(iter(crowd.nodes))
    of_root, of_daemon, *others = crowd.addresses
    for args in (("0", "no", of_root), ("65533", "yes", of_daemon), ("65534", "no", *others)):
        assert net.popen(name, "/usr/bin/python3", "-c", HOLDER, *args, stdin=subprocess.PIPE, stdout=subprocess.PIPE).stdout.readline()
    with InNamespace(net._name("plane")):
        api = ApiServer((str(PLANE), 8001))
    for resource, items in objects.items():
        api.put(resource, *items)
    api.write_kubeconfig(f"{net.folder}/kubeconfig")
    crowd.start(name, "--kubeconfig", f"{net.folder}/kubeconfig")
    until(lambda: [ip for ip, owners in crowd.owners().items() if owners] == others, PATIENCE, "answers for the other IPs")
    api.shutdown()


@pytest.mark.parametrize("count", [16, 17])
def test_a_process_holds_16_addresses(net, count):
    name = next(iter(Crowd(net, 1).nodes))
    folder = Folder(net.folder + "/manifests")
    folder.put("all.yaml", pool("home", "198.18.64.0/24"), l2_advertisement(), node(name), *(service(f"web{i}") for i in range(count)))
    process = Process(net, name, folder.path, "--forward", "local").ready()
    until(lambda: net.run(name, "cat", "/proc/net/unix").count("@steellb/address/") == 16, PATIENCE, "the names")
    assert ("learns only the first IPs" in process.log()) == (count > 16)
    process.stop()

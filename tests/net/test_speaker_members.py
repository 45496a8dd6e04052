# SPDX-License-Identifier: Apache-2.0
"""`steellb speaker`: speakers find each other by the list of their Pods."""
import json
import subprocess

import pytest

from lab.api_server import ApiServer
from lab.folder import binary, l2_advertisement, node, pool
from lab.lan import address, build_lan
from lab.netns import ENV, InNamespace, until

NODES = ["oak", "elm"]
LABEL = {"component": "speaker"}


class Failing(ApiServer):
    """An API server that fails the first requests for Pods."""
    failures = 2

    def list(self, resource):
        if resource == "pods" and self.failures > 0:
            self.failures -= 1
            raise ConnectionResetError
        return super().list(resource)


def pod(name, ip):
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": f"speaker-{name}", "namespace": "metallb-system", "labels": LABEL},
            "spec": {"nodeName": name}, "status": {"podIP": ip, "phase": "Running"}}


@pytest.fixture(name="speakers")
def make_speakers(net):
    build_lan(net, NODES)
    found = {}
    for i, name in enumerate(NODES):
        address(net, name, "eth0", f"198.18.0.{101 + i}/15")
    for i, name in enumerate(NODES):
        with InNamespace(net._name(name)):
            api = Failing(("127.0.0.1", 8001))
        api.put("nodes", *map(node, NODES))
        api.put("ipaddresspools", pool("home", "198.18.0.10-198.18.0.19"))
        api.put("l2advertisements", l2_advertisement())
        api.put("pods", *(pod(n, f"198.18.0.{101 + k}") for k, n in enumerate(NODES)))
        api.write_kubeconfig(f"{net.folder}/{name}.kubeconfig")
        path = f"{net.folder}/{name}.log"
        with open(path, "wb") as log:
            process = net.popen(
                name, binary(), "speaker", "--kubeconfig", f"{net.folder}/{name}.kubeconfig", "--namespace", "metallb-system",
                "--node-name", name, "--control-socket=", "--ml-bindaddr", f"198.18.0.{101 + i}", "--ml-labels", "component=speaker",
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=ENV)
        found[name] = (process, path, api)
    yield found
    for process, _, api in found.values():
        net.stop(process)
        api.shutdown()


def log_of(speakers, name):
    with open(speakers[name][1], encoding="utf-8") as f:
        return [json.loads(line) for line in f if line.endswith("\n")]


def test_a_speaker_that_is_not_running_yet_is_no_error(speakers):
    speakers["oak"][2].put("nodes", node("ash"))
    speakers["oak"][2].put("pods", pod("ash", "198.18.0.103"))
    lines = until(lambda: [e for e in log_of(speakers, "oak") if e["msg"] == "partial join"], 30, "the join ends")
    assert {e["level"] for e in lines} == {"info"}


def test_a_list_that_fails_is_soon_read_again(speakers):
    """Without the Pod list, each speaker announces every address."""
    def knows(name, other):
        return any(e["msg"].startswith("node event") and e["node name"] == other for e in log_of(speakers, name))
    until(lambda: knows("oak", "elm") and knows("elm", "oak"), 15, "they know each other")
    assert sum(e["msg"] == "failed to get pods list" for e in log_of(speakers, "oak")) == Failing.failures

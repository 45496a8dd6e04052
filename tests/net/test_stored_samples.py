# SPDX-License-Identifier: Apache-2.0
"""`steellb run` still works with the files that an older build has written."""
import shutil
import socket

import pytest
import yaml

from lab import lan
from lab.folder import PATIENCE, Folder, Process, binary, endpoints
from lab.netns import until
from lab.programs import Program, finish
from lab.stored import STORED

VIP = "192.0.2.10"


def start_with(net, tmp_path, state):
    """The copy needs the path at which its manifests are now."""
    copy = shutil.copytree(STORED / "run", tmp_path / "run")
    (saved,) = copy.glob(f"{state}/*/ips.json")
    saved.write_text(saved.read_text().replace("/srv", str(copy)))
    lan.build_cable(net)
    return Process(net, "oak", copy / "manifests", f"--state-dir={copy}/{state}").ready()


@pytest.mark.parametrize("state", ["state", "state-absent", "state-held"])
def test_the_state_directory_keeps_its_ips(net, tmp_path, state):
    """Without the state, `aaa` would get the IP that it requests."""
    oak = start_with(net, tmp_path, state)
    assert {s["name"]: s["addresses"] for s in oak.status()["services"]} == {
        "aaa": [], "api": ["198.18.0.11"], "web": ["198.18.0.10", "2001:db8::a:10"]}
    oak.stop()


def test_the_state_directory_keeps_its_hold(net, tmp_path):
    """The host has no address, so it cannot check the IP of `api`."""
    oak = start_with(net, tmp_path, "state-held")
    Folder(str(tmp_path / "run" / "manifests")).put("slices.yaml", endpoints("api", ["oak"]), endpoints("web", ["oak"]))
    oak.until_log("event=serviceAnnounced", "default/web")
    assert "198.18.0.11" not in [each["address"] for each in oak.status()["announcing"]]
    oak.stop()


def test_the_static_pod_runs(net, tmp_path):
    """The probe of the sample is changed to TCP, so that a socket can stand in for the API server."""
    folder = shutil.copytree(STORED / "control-plane" / "steellb", tmp_path / "steellb")
    objects = folder / "control-plane.yaml"
    objects.write_text(objects.read_text().replace("https:6443/readyz", "tcp:6443"))
    pod = yaml.safe_load((STORED / "control-plane" / "manifests" / "steellb-control-plane.yaml").read_text())
    args = [arg.replace("/etc/kubernetes", str(tmp_path)).replace("/run/steellb", net.folder).replace("$(NODE_NAME)", "cp1")
            for arg in pod["spec"]["containers"][0]["args"]]
    lan.build_cable(net)
    lan.address(net, "oak", "eth0", "192.0.2.1/24")
    lan.address(net, "client", "eth0", "192.0.2.100/24")

    def connects():
        with net.socket("client", "eth0", socket.AF_INET, socket.SOCK_STREAM) as client:
            client.settimeout(1)
            return client.connect_ex((VIP, 6443)) == 0

    with net.socket("oak", "eth0", socket.AF_INET, socket.SOCK_STREAM) as server:
        server.bind(("192.0.2.1", 6443))
        server.listen(4096)
        program = Program("run", [binary(), *args], str(tmp_path / "run.log"), net, "oak").start()
        try:
            until(connects, PATIENCE, "the VIP accepts a connection", step=0.2)
        finally:
            print(program.tail())
            finish([program])

# SPDX-License-Identifier: Apache-2.0
"""The lab's nodes on cgroup v2. tests/nodes/test_cgroup_v2.py runs this file, and sets KUBELET, RUNTIME and IMAGES."""
import json
import os
import pathlib
import subprocess
import sys

import pytest

from lab import cgroups, images, kubelets, netns, runtime
from lab.programs import ROOT, Program

START_S = 600  # in an emulator
POD_IP = "198.18.1.2"
CNI = {"cniVersion": "0.3.1", "name": "lab", "plugins": [{"type": "ptp", "ipam": {
    "type": "static", "addresses": [{"address": POD_IP + "/24", "gateway": "198.18.1.1"}]}}]}
POD = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": {"containers": [{
    "name": "web", "image": images.name_of("web"), "resources": {"requests": {"cpu": "10m"}, "limits": {"memory": "64Mi"}}}]}}
STANDALONE = {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "staticPodPath": "pod.json",
              "containerRuntimeEndpoint": "unix://" + kubelets.CONTAINERD_SOCKET, "enableServer": False,
              "authentication": {"webhook": {"enabled": False}}, "authorization": {"mode": "AlwaysAllow"}}


@pytest.fixture(autouse=True)
def hierarchy():
    """Mounts cgroup v2 as systemd does, and moves the test into a service. The tests run at the same time, so the first one mounts it."""
    mount = f"mountpoint -q {cgroups.TOP} || mount -t cgroup2 -o nsdelegate,memory_recursiveprot none {cgroups.TOP}"
    subprocess.run(["flock", "/run/cgroup.lock", "-c", mount], check=True)
    service = cgroups.TOP / "system.slice" / "tests.service"
    service.mkdir(parents=True, exist_ok=True)
    (service / "cgroup.procs").write_text("0")


def missing_in_container(name, setup):
    """What missing() returns in a private cgroup namespace, after the shell command `setup`."""
    cgroups.make(name)
    inside = f'umount {cgroups.TOP}; mount -t cgroup2 none {cgroups.TOP}; {setup}; exec "$@"'
    return subprocess.check_output(
        ["sh", "-ec", f'echo $$ >{cgroups.TOP}/{name}/cgroup.procs; exec "$@"', "sh", "unshare", "--cgroup", "--mount", "sh", "-ec", inside,
         "sh", sys.executable, "-c", "from lab import cgroups; print(cgroups.missing())"], cwd=ROOT / "tests", text=True).strip()


def test_container_with_processes_in_its_root_gets_a_reason():
    assert "--cgroupns=host" in missing_in_container("occupied", "true")
    assert (cgroups.TOP / "occupied" / "cgroup.type").read_text() == "domain\n"


def test_container_with_an_empty_root_can_have_nodes():
    assert missing_in_container("vacated", f"mkdir {cgroups.TOP}/init; echo $$ >{cgroups.TOP}/init/cgroup.procs") == "None"


def test_pod_answers():
    assert runtime.missing() is None
    top, tree = pathlib.Path("/mnt"), pathlib.Path(os.environ["RUNTIME"])
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", top], check=True)  # containerd's snapshots cannot be on the guest's overlayfs
    folder = top / "nodes" / "oak"
    (top / "images").symlink_to(os.environ["IMAGES"])
    kubelets.configure_containerd(folder, tree)
    with netns.Net() as net:
        net.add_ns("oak")
        group = net.tag + "/oak"
        cgroups.make(group)
        files = {"cni/10-lab.conflist": CNI, "pod.json": POD, "kubelet.json": {**kubelets.for_this_machine("/" + group), **STANDALONE}}
        for name, content in files.items():
            (folder / name).write_text(json.dumps(content))
        (folder / "kubelet.log").touch()
        node = Program("oak", kubelets.node(net, "oak", folder, tree, [os.environ["KUBELET"], "--config=kubelet.json"]),
                       folder / "node.log").start()

        def answer():
            log = (folder / "kubelet.log").read_text()
            assert node.running() and '"command failed"' not in log and "Failed to start ContainerManager" not in log, "the kubelet exits"
            return cgroups.processes(group, "pod*") and net.run("oak", "curl", "-s", "-m10", f"http://{POD_IP}:8080/", check=False)
        try:
            assert netns.until(answer, START_S, "the Pod answers", step=3).strip() == "web-oak"
            assert {"pause\n", "web\n"} <= {kubelets._proc(pid, "comm") for pid in cgroups.processes(group, "pod*")}
            assert f"{64 << 20}\n" in [file.read_text() for file in (cgroups.TOP / group).glob("**/pod*/*/memory.max")]
        finally:
            kubelets.print_node_logs(top, ["oak"])
            kubelets.end_tree(node)
        cgroups.remove(net.tag)
        assert not (cgroups.TOP / net.tag).exists()

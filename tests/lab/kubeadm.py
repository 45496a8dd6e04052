# SPDX-License-Identifier: Apache-2.0
"""Machines with Kubernetes installed but not yet running, and a client on the same network.

    with Machines() as machines:
        printed = machines.run("cp1", "kubeadm init")

Each has containerd, kubeadm, and a kubelet that waits for its configuration from kubeadm. The Kubernetes images are preloaded under the
names that kubeadm expects, so no registry is used.
"""
import json
import os
import pathlib
import shutil
import subprocess
import tempfile

from lab import cgroups, images, netns, runtime
from lab.api_servers import CLIENT, NODES, build_network
from lab.folder import binary
from lab.kubelets import HERE, configure_containerd, end_tree, first_process, for_this_machine, node
from lab.programs import PATIENCE, Program, folder_of, remove_leftovers, tmpfs

PREFIX = "steellb-kubeadm-"
PROGRAMS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy", "kubeadm", "kubelet")
# Preflight checks of kubeadm that fail on the test machines.
ACCEPTED = "SystemVerification"
HOSTS = "\\n".join(f"{address} {name}" for name, (address, _) in NODES.items())
# A kubeadm wrapper with the lab's options. The control plane does not need a Pod network.
KUBEADM = """#!/bin/sh
case $1 in
init) set -- "$@" --skip-phases=addon --kubernetes-version={version} ;;
esac
case $1 in
init | join) set -- "$@" --patches={patches} --ignore-preflight-errors={accepted} ;;
esac
exec {kube} kubeadm "$@"
"""


class Machines:
    def __init__(self):
        cgroups.remove_leftovers()
        remove_leftovers(PREFIX)
        self.runtime, self.kube = runtime.folder(), folder_of("kube") / "kube"
        self.net = netns.Net()
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix=f"{PREFIX}{os.getpid()}-", dir=tmpfs()))
        self.version = self._ask_kubeadm("version", "--output=short")
        self.nodes = {}  # Programs by name

    def __enter__(self):
        try:
            build_network(self.net)
            self._make_images()
            for name in NODES:
                self._start(name)
            for name, node_of in self.nodes.items():  # the kubelet comes after containerd and the images
                node_of.until((self.folder / "nodes" / name / "kubelet.log").exists, name + " has started")
                self.run(name, f"echo '{HOSTS}' >>/etc/hosts; : >/etc/resolv.conf")
            return self
        except BaseException:
            self.__exit__()
            raise

    def __exit__(self, *_):
        for name in list(self.nodes):
            self.power_off(name)
        cgroups.remove(self.net.tag)
        self.net.cleanup()
        shutil.rmtree(self.folder, ignore_errors=True)

    def _make_images(self):
        folder = self.folder / "images"
        folder.mkdir()
        images.make("pause", folder)
        images.make_ours(folder)
        names = self._ask_kubeadm("config", "images", "list", "--kubernetes-version=" + self.version).split()
        images.pack(folder / "kube.tar", names, {"usr/local/bin/kube": self.kube},
                    links={"usr/local/bin/" + program: "kube" for program in PROGRAMS})

    def _ask_kubeadm(self, *argv):
        return subprocess.run([self.kube, "kubeadm", *argv], check=True, text=True, stdout=subprocess.PIPE).stdout.strip()

    def _start(self, name):
        folder = self.folder / "nodes" / name
        configure_containerd(folder, self.runtime)
        group = f"{self.net.tag}/{name}"
        cgroups.make(group)
        self.net.run(name, "ip", "route", "add", "default", "via", CLIENT[0])  # kubeadm selects its address by the default route
        self.net.run(name, "sysctl", "-qw", "net.ipv4.ip_forward=1")
        (folder / "patches").mkdir()
        (folder / "patches" / "kubeletconfiguration+merge.json").write_text(json.dumps(for_this_machine("/" + group)))
        (folder / "bin").mkdir()
        (folder / "bin" / "steellb").symlink_to(binary())
        (folder / "bin" / "kubelet").symlink_to(self.kube)
        program = folder / "bin" / "kubeadm"
        program.write_text(KUBEADM.format(patches=folder / "patches", accepted=ACCEPTED, kube=self.kube, version=self.version))
        program.chmod(0o755)
        self.nodes[name] = Program("node " + name, node(self.net, name, folder, self.runtime, [HERE / "kubelet_unit", self.kube]),
                                   folder / "node.log").start()

    # --- commands ---

    def command(self, name, command):
        path = f"{self.folder}/nodes/{name}/bin:{folder_of('kubectl')}:{netns.ENV['PATH']}"
        return ["nsenter", f"--target={first_process(self.nodes[name])}", "--mount", "--uts", "--ipc", "--net", "--pid", "--",
                "env", "-i", "PATH=" + path, "HOME=/root", "sh", "-ec", command]

    def run(self, name, command, given=None):
        """Returns the command's output; as bytes if `given` has bytes for its stdin."""
        done = subprocess.run(self.command(name, command), input=given, text=given is None, timeout=3 * PATIENCE,
                              stdin=subprocess.DEVNULL if given is None else None, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        assert done.returncode == 0, f"{command}: exit status {done.returncode}\n{done.stdout}"
        return done.stdout

    def power_off(self, name):
        end_tree(self.nodes.pop(name))

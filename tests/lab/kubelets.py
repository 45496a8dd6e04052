# SPDX-License-Identifier: Apache-2.0
"""A cluster with real kubelets on one machine: some nodes and a client on one network, each in namespaces of its own.

    with Lab() as lab:                                 # Lab(nodes=["oak"]) has fewer than all of NODES
        lab.kubectl("get", "nodes")
        lab.run("client", "curl", "http://192.0.2.240/")

A node has containerd, runc, a kubelet and kube-proxy. The control plane is that of tests/cluster, with a scheduler and all
controllers. Any number of labs run at the same time. Everything ends with the block, or with the process that made it.
"""
import atexit
import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess

from lab import cgroups, images, lan, netns, runtime
from lab.cluster import ControlPlane
from lab.folder import NODES, binary
from lab.programs import PATIENCE, clients_path, kube_command

HERE = pathlib.Path(__file__).resolve().parent
PLANE, CLIENT = "192.0.2.1", "192.0.2.9"
ADDRESSES = {name: f"192.0.2.{11 + i}" for i, name in enumerate(NODES)}
PODS = {name: f"198.18.{1 + i}.0/24" for i, name in enumerate(NODES)}
CLIENT6 = "2001:db8::9"
ADDRESSES6 = {name: f"2001:db8::{11 + i}" for i, name in enumerate(NODES)}
PODS6 = {name: f"2001:db8:{1 + i}::/64" for i, name in enumerate(NODES)}
SERVICES = "198.19.0.0/16"  # of ControlPlane
GRACE_S = 5  # between SIGTERM and the power-off, at most; this is the grace period of the speaker's Pod

CONTAINERD_SOCKET = "/run/containerd/containerd.sock"
CONTAINERD = """version = 2
root = "{folder}/containerd"
state = "/run/containerd"
[grpc]
  address = "/run/containerd/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "{pause}"
  disable_apparmor = true
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "{folder}/cni-bin"
    conf_dir = "{folder}/cni"
  [plugins."io.containerd.grpc.v1.cri".containerd]
    snapshotter = "overlayfs"
    default_runtime_name = "runc"
    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
      runtime_type = "io.containerd.runc.v2"
"""


class Plane(ControlPlane):
    """A control plane that authorizes kubelets, and connects to them for logs and `exec`."""

    def _apiserver_flags(self):
        pki = self.authority.path
        return [*super()._apiserver_flags(), "--authorization-mode=Node", "--endpoint-reconciler-type=lease",
                "--kubelet-client-certificate=" + pki("admin.crt"), "--kubelet-client-key=" + pki("admin.key"),
                "--kubelet-preferred-address-types=InternalIP"]


class Lab:
    _open = set()

    def __init__(self, pack=lambda _: None, nodes=NODES, proxy_mode="nftables", dual_stack=False, with_ours=True, server_args=()):
        """`pack` puts archives with more images into a folder, where ours is already. The mode is that of kube-proxy; None: the
        nodes have none. With `dual_stack`, nodes, Pods and the client also have IPv6 addresses. Without `with_ours`, the nodes lack our
        image. `server_args` are more flags of the API server."""
        cgroups.remove_leftovers()
        self.runtime, self.kubelet = runtime.folder(), kube_command("kubelet")
        self.net = netns.Net()
        self.pack, self.proxy_mode, self.plane = pack, proxy_mode, None
        self.dual_stack, self.with_ours, self.server_args = dual_stack, with_ours, server_args
        self.names, self.nodes = nodes, {}  # Programs by name
        self.macs = {}  # of the nodes that are off
        Lab._open.add(self)

    def __enter__(self):
        try:
            return self.start()
        except BaseException:
            self.print_logs()
            self.close()
            raise

    def __exit__(self, error, *_):
        if error:
            self.print_logs()
        self.close()

    # --- lifecycle ---

    def start(self):
        """All nodes are ready on return."""
        self._build_network()
        self.plane = Plane(net=self.net, ns="plane", address=PLANE, manager=["*"], args=self.server_args)
        self.folder = pathlib.Path(self.plane.folder)
        self._make_images()
        self.plane.start()
        config = "--kubeconfig=" + self.plane.kubeconfig("admin")
        self.plane.run("kube-scheduler", [*kube_command("kube-scheduler"), config, "--leader-elect=false", "--secure-port=0"],
                       self.net, "plane")
        self.plane.run_proxy("plane", self.net, "plane")  # the API server reaches webhooks by their Service
        for name in self.names:
            self._start_node(name)
        self._connect_pods()
        for name in self.names:
            self.plane.admin.until(is_ready, "Node", name)
            # Start kube-proxy only now: it exits when its node's addresses change, as they do at first.
            if self.proxy_mode:
                self.plane.proxies[name] = self.plane.run_proxy(name, self.net, name, self.proxy_mode)
        return self

    def close(self):
        for program in self.nodes.values():
            end_tree(program)
        if self.plane:
            self.plane.close()
        cgroups.remove(self.net.tag)
        self.net.cleanup()
        Lab._open.discard(self)

    def print_logs(self):
        if self.plane:
            self.plane.print_logs()
        print_node_logs(self.folder, self.nodes)

    # --- reboots ---

    def shut_down(self, name, by_kubelet):
        """Sends SIGTERM to kube-proxy and the containers, and waits until the containers have ended. systemd signals all their processes.
        The kubelet's graceful shutdown reports NotReady, and signals the first process of each. It needs logind, so it is imitated."""
        def processes():
            return {pid for pid in cgroups.processes(f"{self.net.tag}/{name}", "pod*") if _proc(pid, "comm") not in ("", "pause\n")}

        [kubelet] = [pid for pid in _children(first_process(self.nodes[name])) if "kubelet\0--config" in _proc(pid, "cmdline")]
        os.kill(kubelet, signal.SIGKILL)  # it would restart the containers
        if by_kubelet:
            condition = {"type": "Ready", "status": "False", "reason": "KubeletNotReady", "message": "node is shutting down"}
            self.kubectl("patch", "node", name, "--subresource=status", "--patch", json.dumps({"status": {"conditions": [condition]}}))
        pids = processes()
        for pid in pids.difference(*map(_children, pids)) if by_kubelet else pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGTERM)
        self.plane.proxies[name].signal(signal.SIGTERM)
        with contextlib.suppress(AssertionError):
            netns.until(lambda: not any(_proc(pid, "comm") for pid in pids), GRACE_S)  # only then are their sockets closed

    def power_off(self, name):
        """The node loses its network namespace, with all conntrack entries, rules and neighbors. The cable goes first, so that the
        killed processes send nothing."""
        self.macs[name] = self.net.mac(name, "eth0")
        self.net.run("lan", "ip", "link", "del", name)
        end_tree(self.nodes[name])
        self.plane.proxies[name].kill()
        subprocess.run(["ip", "netns", "del", self.net._name(name)], check=True, env=netns.ENV)
        self.net.namespaces.remove(self.net._name(name))

    def power_on(self, name):
        """Sets up only the network. The caller starts nodes[name] and plane.proxies[name], in any order."""
        net = self.net
        net.add_ns(name)
        net.veth(name, "eth0", "lan", name, up=False)
        net.run(name, "ip", "link", "set", "eth0", "address", self.macs.pop(name), "up")
        net.run("lan", "ip", "link", "set", name, "master", "br0", "up")
        net.run(name, "ip", "addr", "add", ADDRESSES[name] + "/24", "dev", "eth0")
        self._configure_node(name)
        self._route_to_pods(name)

    # --- components ---

    def _build_network(self):
        """One network for all, and routes from the control plane to the Pods. The bridge is in a namespace without kube-proxy:
        with br_netfilter its rules would change frames that only pass."""
        net = self.net
        hosts = {"plane": PLANE, "client": CLIENT, **{name: ADDRESSES[name] for name in self.names}}
        for ns in ("lan", *hosts):
            net.add_ns(ns)
        for ns, address in hosts.items():
            net.veth(ns, "eth0", "lan", ns)
            net.run(ns, "ip", "addr", "add", address + "/24", "dev", "eth0")
        net.bridge("lan", "br0", *hosts)
        net.run("plane", "ip", "route", "add", SERVICES, "dev", "eth0")  # kube-proxy only rewrites packets that have a route
        for name in self.names:
            self._configure_node(name)
            net.run("plane", "ip", "route", "add", PODS[name], "via", ADDRESSES[name])
        if self.dual_stack:
            lan.address(net, "client", "eth0", CLIENT6 + "/64")

    def _configure_node(self, name):
        self.net.run(name, "sysctl", "-qw", "net.ipv4.ip_forward=1")
        self.net.run(name, "ip", "route", "add", "default", "via", PLANE)
        if self.dual_stack:
            lan.without_dad(self.net, name)
            lan.forward(self.net, name)
            lan.address(self.net, name, "eth0", ADDRESSES6[name] + "/64")

    def _families(self):
        return [(ADDRESSES, PODS, "0.0.0.0/0"), *([(ADDRESSES6, PODS6, "::/0")] if self.dual_stack else [])]

    def _route_to_pods(self, name):
        for addresses, pods, _ in self._families():
            for other in set(self.names) - {name}:
                self.net.run(name, "ip", "route", "add", pods[other], "via", addresses[other])

    def _connect_pods(self):
        """The network plugin, without which no node becomes ready: `ptp`, and routes between the nodes."""
        families = self._families()
        for name in self.names:
            self._route_to_pods(name)
            self.configure_cni(name, {"type": "ptp", "ipam": {
                "type": "host-local", "dataDir": "/run/cni", "routes": [{"dst": default} for _, _, default in families],
                "ranges": [[{"subnet": pods[name]}] for _, pods, _ in families]}})

    def configure_cni(self, name, *plugins):
        path = self.folder / "nodes" / name / "cni" / "10-lab.conflist"
        path.write_text(json.dumps({"cniVersion": "0.3.1", "name": "lab", "plugins": plugins}))

    def _make_images(self):
        folder = self.folder / "images"
        folder.mkdir()
        for program in ("pause", "web"):
            images.make(program, folder)
        if self.with_ours:
            images.make_ours(folder)
        self.pack(folder)

    def _start_node(self, name):
        folder = self.folder / "nodes" / name
        configure_containerd(folder, self.runtime)
        addresses = [ADDRESSES[name], *([ADDRESSES6[name]] if self.dual_stack else [])]
        group = f"{self.net.tag}/{name}"
        cgroups.make(group)
        (folder / "kubelet.json").write_text(json.dumps(self._kubelet("/" + group)))
        self.plane.authority.client("kubelet-" + name, "system:node:" + name, "system:nodes")
        shutil.copy(self.plane.kubeconfig_of("kubelet-" + name, certificate="kubelet-" + name), folder / "kubelet.kubeconfig")
        self.nodes[name] = self.plane.run("node-" + name, node(self.net, name, folder, self.runtime, [
            *self.kubelet, "--config=kubelet.json", "--kubeconfig=kubelet.kubeconfig", "--hostname-override=" + name,
            "--node-ip=" + ",".join(addresses), "--root-dir=/var/lib/kubelet"]))

    def _kubelet(self, group):
        return {**for_this_machine(group), "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
                "containerRuntimeEndpoint": "unix://" + CONTAINERD_SOCKET,
                "authentication": {"anonymous": {"enabled": False}, "webhook": {"enabled": True},
                                   "x509": {"clientCAFile": self.plane.authority.path("ca.crt")}},
                "authorization": {"mode": "Webhook"}}

    # --- commands ---

    def environment(self):
        """For the commands of docs/: steellb, kubectl with it as a plugin, helm, the admin's kubeconfig. CLIENT is the client's
        namespace."""
        home = self.folder / "home"
        if not home.exists():
            home.mkdir()
            for name in ("steellb", "kubectl-steellb"):
                (home / name).symlink_to(binary())
        return dict(netns.ENV, HOME=str(home), KUBECONFIG=self.plane.kubeconfig("admin"), CLIENT=self.net._name("client"),
                    PATH=f"{home}:{clients_path()}:{netns.ENV['PATH']}")

    def command(self, ns, *argv):
        return self.net.command(ns, *argv)

    def run(self, ns, *argv, timeout=2 * PATIENCE):
        """Runs a command in a namespace (`client`, `plane` or a node), and returns its output."""
        done = subprocess.run(self.command(ns, *argv), env=self.environment(), cwd=images.ROOT, text=True, timeout=timeout,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        assert done.returncode == 0, f"{' '.join(map(str, argv))}: exit status {done.returncode}\n{done.stdout}"
        return done.stdout

    def kubectl(self, *argv):
        return self.run("plane", "kubectl", *argv)

    def signal(self, pod, number):
        """Sends a signal to all processes of a Pod."""
        for pid in cgroups.processes(self.net.tag, "pod" + pod["metadata"]["uid"]):
            os.kill(pid, number)


def print_node_logs(folder, names):
    for name in names:
        for log in sorted((folder / "nodes" / name).glob("*.log")):
            print(f"--- {log.name} of {name}\n" + "\n".join(log.read_text(errors="replace").split("\n")[-20:]))


def is_ready(node):
    return any(c["type"] == "Ready" and c["status"] == "True" for c in node["status"].get("conditions", []))


def configure_containerd(folder, tree):
    """Writes containerd.toml. The folder `cni`, for the CNI plugins' configuration, is empty; `cni-bin` has links to Debian's plugins."""
    (folder / "cni").mkdir(parents=True)
    (folder / "cni-bin").mkdir()
    for plugin in (tree / "usr" / "lib" / "cni").iterdir():
        (folder / "cni-bin" / plugin.name).symlink_to(plugin)
    (folder / "containerd.toml").write_text(CONTAINERD.format(folder=folder, pause=images.name_of("pause")))


def node(net, ns, folder, tree, kubelet):
    """The command that makes a node of a namespace. Not `ip netns exec`, which hides the cgroups."""
    return ["nsenter", "--net=/run/netns/" + net._name(ns), "--",
            "unshare", "--mount", "--propagation=private", "--mount-proc", "--uts", "--ipc", "--pid", "--fork", "--kill-child=KILL",
            HERE / "node", ns, folder, tree, *kubelet]


def for_this_machine(group):
    """Kubelet settings for the test host. Its disk is shared, so eviction on disk pressure is off."""
    filled = ("imagefs.available", "nodefs.available", "nodefs.inodesFree", "imagefs.inodesFree")
    return {"cgroupDriver": "cgroupfs", "cgroupRoot": group, "failCgroupV1": False, "failSwapOn": False, "resolvConf": "",
            "localStorageCapacityIsolation": False, "imageGCHighThresholdPercent": 100, "evictionHard": dict.fromkeys(filled, "0%")}


def _proc(pid, file):
    """Returns an empty text if the process has ended."""
    with contextlib.suppress(OSError):
        return pathlib.Path(f"/proc/{pid}/{file}").read_text()
    return ""


def _children(pid):
    return [int(child) for child in _proc(pid, f"task/{pid}/children").split()]


def first_process(program):
    """PID of the first process in the namespaces of the node that `program` runs."""
    return _children(program.pid())[0]


def end_tree(program):
    """Kills a node and all its processes. The init process of a PID namespace finishes exiting only after all others."""
    with contextlib.suppress(OSError, IndexError):
        os.kill(first_process(program), signal.SIGKILL)
        program.process.wait(PATIENCE)
    program.kill()


def _close_all():
    for lab in list(Lab._open):
        lab.close()


atexit.register(_close_all)

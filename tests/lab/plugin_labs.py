# SPDX-License-Identifier: Apache-2.0
"""Labs whose Pods are connected by flannel or Cilium, with both address families.

There are no images of the plugins. Their daemons run as processes in the namespaces of each node, with the arguments, the ConfigMap
and the service account that their own charts render.
"""
import contextlib
import os
import pathlib
import shutil
import signal

import yaml

from lab import cgroups, helm, images
from lab.kubelets import ADDRESSES6, PLANE, PODS, SERVICES, Lab, first_process, is_ready
from lab.netns import ENV, until
from lab.programs import PATIENCE, folder_of, only_child

HERE = pathlib.Path(__file__).resolve().parent
NAMESPACE = "kube-system"
# Unlike kubelets.PODS6, these have a common prefix that does not contain the nodes' network.
POD_NETWORKS = "198.18.0.0/16", "2001:db8:100::/48"
PODS6 = {name: f"2001:db8:100:{1 + i}::/64" for i, name in enumerate(ADDRESSES6)}
GATEWAY6 = "2001:db8::1"  # nobody has it, but the plugins select their interface by the default route


class PluginLab(Lab):
    """`daemons` are the plugin's Programs, by node."""

    module = ""  # of tools/build-cluster
    more_modules = ()
    tools = ()

    def __init__(self, proxy_mode, values, **more):
        """`values` are for the plugin's chart. `more` are arguments of Lab."""
        super().__init__(proxy_mode=proxy_mode, dual_stack=True, **more)
        self.built, self.values, self.daemons = folder_of(self.module), values, {}

    @classmethod
    def missing(cls):
        """Why the plugin cannot run on this machine, or None."""
        return next((f"{tool} is not installed" for tool in cls.tools if not shutil.which(tool, path=ENV["PATH"])), None)

    @contextlib.contextmanager
    def paused_proxy(self, name):
        """Stops the process that answers at a healthCheckNodePort of the node."""
        program = self.plane.proxies[name] if self.proxy_mode else self.daemons[name]
        pid = program.pid() if self.proxy_mode else only_child(program.pid())
        os.kill(pid, signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(pid, signal.SIGCONT)
            program.resume()  # nsenter stops with its child, and a node cannot end until that child is reaped

    def _connect_pods(self):
        for name in self.names:
            self.net.run(name, "ip", "route", "add", "default", "via", GATEWAY6)
            until(lambda: self.plane.admin.find("Node", name), PATIENCE, f"{name} has registered", 0.2)
            self.plane.admin.patch("Node", name, {"spec": {"podCIDR": PODS[name], "podCIDRs": [PODS[name], PODS6[name]]}})
        self._start_plugin()

    def _install(self, values):
        """Applies the chart without its DaemonSet. Returns the data of its ConfigMap, and the spec of its Pods."""
        made = helm.objects(helm.run("helm", "template", self.module, self.built / "chart", "--namespace", NAMESPACE, "--values", "-",
                                     "--kube-version=1.36.0", stdin=yaml.safe_dump(helm.merged(values, self.values))))
        self.plane.apply_objects([o for o in made if o["kind"] != "DaemonSet"])
        return helm.one(made, "ConfigMap")["data"], helm.one(made, "DaemonSet")["spec"]["template"]["spec"]

    def _run_daemon(self, name, argv, env):
        inside = ["nsenter", f"--target={first_process(self.nodes[name])}", "--mount", "--uts", "--ipc", "--net", "--pid", "--"]
        self.daemons[name] = self.plane.run(f"{self.module}-{name}", [*inside, *argv], env=env)


class FlannelLab(PluginLab):
    module = "flannel"
    tools = ("iptables",)

    def _start_plugin(self):
        config, pod = self._install({"podCidr": POD_NETWORKS[0], "podCidrv6": POD_NETWORKS[1]})
        (self.folder / "net-conf.json").write_text(config["net-conf.json"])
        [container] = pod["containers"]
        flags = [*container["command"][1:], *container.get("args", []), f"--net-config-path={self.folder}/net-conf.json",
                 "--kubeconfig-file=" + self.plane.kubeconfig(pod["serviceAccountName"], NAMESPACE)]
        for name in self.names:
            self._run_daemon(name, [self.built / "flannel", *flags, f"--subnet-file={self._subnet_file(name)}"], {"NODE_NAME": name})
        delegating, *others = yaml.safe_load(config["cni-conf.json"])["plugins"]
        for name in self.names:
            self.daemons[name].until(self._subnet_file(name).exists, "flannel has a subnet")
            self.configure_cni(name, {**self._bridge(name), **delegating["delegate"]}, *others)

    def _subnet_file(self, name):
        return self.folder / "nodes" / name / "subnet.env"

    def _bridge(self, name):
        """flannel's CNI program is a separate project, and is not used. It passes this configuration to the plugin `bridge`."""
        env = dict(line.split("=") for line in self._subnet_file(name).read_text().split())
        return {"type": "bridge", "mtu": int(env["FLANNEL_MTU"]), "ipMasq": env["FLANNEL_IPMASQ"] != "true", "isGateway": True,
                "ipam": {"type": "host-local", "ranges": [[{"subnet": pods[name]}] for pods in (PODS, PODS6)],
                         "routes": [{"dst": env[key]} for key in ("FLANNEL_NETWORK", "FLANNEL_IPV6_NETWORK")]}}


class KubeRouterLab(FlannelLab):
    """flannel, and the NetworkPolicy controller of kube-router. That filters only IPv4, because the IPv6 rules of version 2.1 name
    sets that do not exist."""

    more_modules = ("kube-router",)
    tools = ("iptables", "ipset")

    def _start_plugin(self):
        super()._start_plugin()
        for name in self.names:
            self.plane.run("kube-router-" + name, [
                folder_of("kube-router") / "kube-router", "--kubeconfig=" + self.plane.kubeconfig("admin"), "--hostname-override=" + name,
                "--service-cluster-ip-range=" + SERVICES], self.net, name)


class CiliumLab(PluginLab):
    """Without the operator: the lab creates the resource types and gives each node its range of addresses. Without Envoy, Hubble and
    the health endpoint, which are further programs."""

    module = "cilium-agent"
    tools = ("iptables", "clang-19")

    @classmethod
    def missing(cls):
        return super().missing() if cgroups.version_2() else "there is no cgroup hierarchy of version 2"

    def start(self):
        """Runs a Pod on each node first, because Cilium compiles programs for it. That can take minutes."""
        super().start()
        admin = self.plane.admin
        until(lambda: admin.find("ServiceAccount", "default", "default"), PATIENCE, "the service account", 0.5)
        for name in self.names:
            admin.create({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": "default"},
                          "spec": {"nodeName": name, "containers": [{"name": "web", "image": images.name_of("web")}]}})
        for name in self.names:
            until(lambda: is_ready(admin.get("Pod", name, "default")), 5 * PATIENCE, f"a Pod runs on {name}", 1)
            admin.delete("Pod", name, "default")
        return self

    def restart_agent(self, name, *flags):
        """The flags override the ConfigMap. The agent replaces its programs some time after the return."""
        agent = self.daemons[name]
        os.kill(only_child(agent.pid()), signal.SIGTERM)
        agent.process.wait(PATIENCE)
        self._start_agent(name, *flags)

    def _start_plugin(self):
        self.plane.apply(*sorted((self.built / "crds").iterdir()))
        config, pod = self._install({
            "kubeProxyReplacement": True, "k8sServiceHost": PLANE, "k8sServicePort": self.plane.port, "ipv6": {"enabled": True},
            "ipam": {"mode": "kubernetes"}, "bpf": {"root": "/run/cilium/bpffs"}, "cgroup": {"hostRoot": "/run/cilium/cgroupv2"},
            "l7Proxy": False, **{part: {"enabled": False} for part in ("operator", "envoy", "hubble", "endpointHealthChecking")}})
        (self.folder / "cilium-config").mkdir()
        for key, value in config.items():
            (self.folder / "cilium-config" / key).write_text(value or "")
        self.kubeconfig = self.plane.kubeconfig(pod["serviceAccountName"], NAMESPACE)
        for name in self.names:
            self._start_agent(name)
        for name in self.names:
            self.daemons[name].until((self.folder / "nodes" / name / "cni" / "05-cilium.conflist").exists, "Cilium is ready", 3 * PATIENCE)

    def _start_agent(self, name, *flags):
        folder = self.folder / "nodes" / name
        self._run_daemon(name, [
            HERE / "cilium-agent", self.built, folder, cgroups.version_2() / self.net.tag / name,
            f"--config-dir={self.folder}/cilium-config", "--procfs=/run/cilium/proc",
            f"--write-cni-conf-when-ready={folder}/cni/05-cilium.conflist", "--k8s-kubeconfig-path=" + self.kubeconfig, *flags,
        ], {"K8S_NODE_NAME": name, "CILIUM_K8S_NAMESPACE": NAMESPACE})

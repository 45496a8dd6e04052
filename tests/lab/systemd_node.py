# SPDX-License-Identifier: Apache-2.0
"""The lab of kubelets.py, in which the first node is a Debian 12 with systemd as process 1, and really shuts down.

    with SystemdLab(pack, "ifupdown") as lab:
        lab.reboot()
        lab.boot("networkd-dhcp")

The node has Debian's containerd, runc and units, and the cgroup driver systemd. systemd-nspawn gives it its own PID, mount, UTS, IPC and
cgroup namespaces, its own /dev and /run, and a read-only /sys and /proc/sys. A reboot only ends its PID namespace.
It has no privileged Pod. nftables.service is enabled, so a shutdown begins with `nft flush ruleset`.
"""
import contextlib
import json
import os
import pathlib
import shutil
import subprocess

from lab import cgroups, images, kubelets, netns
from lab.kubelets import ADDRESSES, PLANE, PODS, is_ready
from lab.netns import until
from lab.programs import PATIENCE, folder_of, is_prebuilt, kube_command

HERE = pathlib.Path(__file__).resolve().parent
NODE = kubelets.NODES[0]
PACKAGES = "systemd,systemd-sysv,dbus,containerd,runc,nftables,iproute2,ifupdown,dnsmasq-base"
NETWORKS = {  # unit, file, content
    "networkd-dhcp": ("systemd-networkd", "etc/systemd/network/eth0.network",
                      "[Match]\nName=eth0\n[Network]\nIPv6AcceptRA=no\nDHCP=ipv4\n"),
    # Unlike the other two, this address outlasts the shutdown.
    "networkd-static": ("systemd-networkd", "etc/systemd/network/eth0.network",
                        f"[Match]\nName=eth0\n[Network]\nIPv6AcceptRA=no\nAddress={ADDRESSES[NODE]}/24\nGateway={PLANE}\n"),
    "ifupdown": ("networking", "etc/network/interfaces",
                 f"auto eth0\niface eth0 inet static\n address {ADDRESSES[NODE]}/24\n gateway {PLANE}\n")}
KUBELET = f"/kube kubelet --config=/node/kubelet.json --kubeconfig=/node/kubelet.kubeconfig --node-ip={ADDRESSES[NODE]}"
PROXY = ("/kube kube-proxy --kubeconfig=/node/proxy.kubeconfig --proxy-mode=nftables --conntrack-max-per-core=0 --conntrack-min=0 "
         "--conntrack-tcp-timeout-established=0s --conntrack-tcp-timeout-close-wait=0s")
ONLINE = "[Unit]\nWants=network-online.target\nAfter=network-online.target\n[Install]\nWantedBy=multi-user.target\n[Service]\n"
UNITS = {
    # As with kubeadm, containerd and the kubelet have a unit each, and kube-proxy is a Pod.
    "kubelet": f"{ONLINE}Restart=always\nRestartSec=1\nExecStart={KUBELET}\n",
    # In place of a network plugin's daemon.
    "pod-routes": ONLINE + "Type=oneshot\nExecStart=sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward; until ip route get " + PLANE +
                  "; do sleep 0.2; done'\n" +
                  "".join(f"ExecStart=ip route replace {PODS[n]} via {ADDRESSES[n]}\n" for n in kubelets.NODES[1:])}
MOUNTS = ("/usr", "/kube", "/node")
PROXY_POD = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "kube-proxy", "namespace": "kube-system"}, "spec": {
    "hostNetwork": True, "priorityClassName": "system-node-critical", "priority": 2000001000,
    "volumes": [{"name": path[1:], "hostPath": {"path": path}} for path in MOUNTS],
    "containers": [{"name": "proxy", "image": images.name_of("host"), "command": PROXY.split(),
                    "securityContext": {"capabilities": {"add": ["NET_ADMIN"]}},
                    "volumeMounts": [{"name": path[1:], "mountPath": path, "readOnly": True} for path in MOUNTS]}]}}
MARK = "etc/steellb-test-node"


def debian_root():
    """Made once, beside the programs of Kubernetes."""
    root = folder_of("kube-1.34" if is_prebuilt() else "kube").parent / "systemd-node"
    if not (root / MARK).exists():
        shutil.rmtree(root, ignore_errors=True)
        subprocess.run(["unshare", "--mount", "--pid", "--fork", "--mount-proc", "mmdebstrap", "--quiet", "--variant=apt",
                        "--dpkgopt=force-unsafe-io", "--include=" + PACKAGES, "bookworm", root], check=True)
        (root / MARK).touch()
    return root


class SystemdLab(kubelets.Lab):
    def __init__(self, pack, network, **more):
        """`network` is a key of NETWORKS."""
        super().__init__(pack, proxy_mode=None, with_ours=False, **more)
        self.root, self.network = debian_root(), network

    def start(self):
        super().start()
        for name in self.names[1:]:
            self.plane.proxies[name] = self.plane.run_proxy(name, self.net, name)
        return self

    def write(self, path, text):
        """Writes to the node's disk, while the node is off."""
        file = self.disk / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)

    def _kube(self):
        """Returns a program that runs the component which its first argument names. The prebuilt components are separate files."""
        if not is_prebuilt():
            return folder_of("kube") / "kube"
        for name in "kubelet", "kube-proxy":
            shutil.copy(kube_command(name)[0], self.home)
        (self.home / "kube").write_text('#!/usr/bin/sh\nname=$1\nshift\nexec "/node/$name" "$@"\n')
        (self.home / "kube").chmod(0o755)
        return self.home / "kube"

    def _route_to_pods(self, name):
        if name != NODE:
            super()._route_to_pods(name)

    def _start_node(self, name):
        if name != NODE:
            super()._start_node(name)
            return
        self.home = self.folder / "nodes" / NODE
        self.disk = self.home / "disk"
        kubelets.configure_containerd(self.home, self.runtime)
        for folder in "work", "root", "containerd", "log/journal", "manifests":
            (self.home / folder).mkdir(parents=True)
        self.kube = self._kube()
        images.pack(self.folder / "images" / "host.tar", images.name_of("host"), {"pause": self.folder / "images" / "pause"},
                    env={"PATH": "/usr/sbin:/usr/bin"}, links={name: "usr/" + name for name in ("lib", "lib64")})
        self.plane.authority.client("kubelet-" + NODE, "system:node:" + NODE, "system:nodes")
        shutil.copy(self.plane.kubeconfig_of("kubelet-" + NODE, certificate="kubelet-" + NODE), self.home / "kubelet.kubeconfig")
        shutil.copy(self.plane.kubeconfig("admin"), self.home / "proxy.kubeconfig")
        shutil.copy(self.plane.authority.path("ca.crt"), self.home)
        config = {**self._kubelet("/"), "cgroupDriver": "systemd", "staticPodPath": "/node/manifests"}
        config["authentication"]["x509"]["clientCAFile"] = "/node/ca.crt"
        (self.home / "kubelet.json").write_text(json.dumps(config))
        self.write("etc/containerd/config.toml",
                   kubelets.CONTAINERD.format(folder="/node", pause=images.name_of("pause")).replace("/node/cni-bin", "/opt/cni") +
                   '[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]\nSystemdCgroup = true\n')
        self.write("etc/hostname", NODE)
        self.write("etc/resolv.conf", "")
        self.write("etc/hosts", "127.0.0.1 localhost\n")
        self.write("etc/systemd/journald.conf", "[Journal]\nReadKMsg=no\nAudit=no\n")
        (self.home / "manifests" / "proxy.json").write_text(json.dumps(PROXY_POD))
        for unit, text in UNITS.items():
            self.write(f"etc/systemd/system/{unit}.service", text)
        self.net.popen("plane", "chroot", self.root, "dnsmasq", "-k", "--port=0", "--leasefile-ro", "--pid-file=", "--no-ping",
                       "--dhcp-authoritative", "--dhcp-ignore-clid", "--log-facility=/dev/null",
                       f"--dhcp-range={ADDRESSES[NODE]},{ADDRESSES[NODE]},12h")
        cgroups.make(f"{self.net.tag}/{NODE}")
        self.mac = self.net.mac(NODE, "eth0")
        self._unplug()
        self.boot()
        until(lambda: self.ask("ctr", "version", check=False).count("Version") == 2, PATIENCE, "containerd runs", step=0.5)
        for image in (self.folder / "images").glob("*.tar"):
            self.ask("ctr", "-n", "k8s.io", "images", "import", "/images/" + image.name)

    def _unplug(self):
        self.net.run("lan", "ip", "link", "del", NODE)
        subprocess.run(["ip", "netns", "del", self.net._name(NODE)], check=True, env=netns.ENV)
        self.net.namespaces.remove(self.net._name(NODE))

    def boot(self, network=None):
        """The node gets a new network namespace, which it configures itself. Returns when systemd runs."""
        self.network = network or self.network
        manager, path, text = NETWORKS[self.network]
        self.write(path, text)
        net = self.net
        net.add_ns(NODE)
        net.veth(NODE, "eth0", "lan", NODE, up=False)
        net.run(NODE, "ip", "link", "set", "eth0", "address", self.mac)
        net.run("lan", "ip", "link", "set", NODE, "master", "br0", "up")
        groups = " ".join(f"{top}/{net.tag}/{NODE}/cgroup.procs" for top in cgroups.hierarchies())
        script = f"""set -e; cd {self.home}; for group in {groups}; do echo $$ >$group; done
            mkdir -p /run/systemd; mount -t tmpfs tmpfs /run/systemd
            mount -t overlay -o lowerdir={self.root},upperdir=disk,workdir=work overlay root
            systemctl -q --root=root disable systemd-networkd networking
            systemctl -q --root=root enable pod-routes {manager} containerd kubelet nftables
            systemctl -q --root=root mask apt-daily.timer apt-daily-upgrade.timer e2scrub_reap fstrim.timer console-getty \\
                dev-hugepages.mount sys-fs-fuse-connections.mount
            exec "$@" """
        binds = {self.home: "/node", self.home / "log": "/var/log"}
        read_only = {self.kube: "/kube", self.folder / "images": "/images", self.runtime / "usr/lib/cni": "/opt/cni",
                     HERE / "systemd-node-init": "/node-init"}
        self.nodes[NODE] = self.plane.run("node-" + NODE, [
            "unshare", "--mount", "sh", "-c", script, "sh", "systemd-nspawn", "--directory=root", "--machine=" + net._name(NODE),
            "--register=no", "--keep-unit", "--console=pipe", "--resolv-conf=off", "--link-journal=no", "--kill-signal=KILL",
            "--network-namespace-path=/run/netns/" + net._name(NODE), "--capability=CAP_NET_ADMIN", "--system-call-filter=@keyring bpf",
            *(f"--bind={a}:{b}:norbind" for a, b in binds.items()),
            *(f"--bind-ro={a}:{b}" for a, b in read_only.items()), "/node-init"])
        self.nodes[NODE].until(lambda: self.pids("systemd"), "systemd runs")

    def until_booted(self):
        self.nodes[NODE].until(lambda: self.pids("speaker"), "the speaker runs", PATIENCE / 2)
        self.plane.admin.until(is_ready, "Node", NODE)

    def pids(self, word):
        """The node's processes that have this word as their program's name or first argument, oldest first."""
        group = cgroups.TOP / "pids" if (cgroups.TOP / "pids").exists() else cgroups.TOP
        found = []
        for folder, _, _ in os.walk(group / self.net.tag / NODE):
            with contextlib.suppress(OSError):
                found += [int(pid) for pid in pathlib.Path(folder, "cgroup.procs").read_text().split()
                          if word in map(os.path.basename, kubelets._proc(pid, "cmdline").split("\0")[:2])]
        return sorted(found)

    def command_in_node(self, *argv):
        """Checks twice that the command cannot run on this machine itself."""
        first = kubelets.first_process(self.nodes[NODE])
        assert os.readlink(f"/proc/{first}/ns/pid") != os.readlink("/proc/self/ns/pid")
        return ["nsenter", f"--target={first}", "--all", "--root", "--wd",
                "sh", "-c", f'test -e /proc/1/root/{MARK} && exec "$@"', "sh", *argv]

    def ask(self, *argv, check=True):
        done = subprocess.run(self.command_in_node(*argv), env=netns.ENV, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              timeout=PATIENCE)
        assert done.returncode == 0 or not check, f"{argv}: {done.stdout}"
        return done.stdout

    def reboot(self):
        """Runs `systemctl reboot`, and cuts the power when systemd has ended. Use boot() afterwards."""
        stat = pathlib.Path(f"/proc/{self.pids('systemd')[0]}/stat")

        def has_ended():
            try:
                return stat.read_text().rpartition(") ")[2].startswith("Z")
            except OSError:
                return True

        with subprocess.Popen(self.command_in_node("systemctl", "reboot"), env=netns.ENV):
            try:
                until(has_ended, PATIENCE, "the end of systemd", step=0.005)
            finally:
                self.cut_power()

    def cut_power(self):
        """The cable goes first, so that the killed processes send nothing."""
        self._unplug()
        kubelets.end_tree(self.nodes[NODE])
        # In cgroup v2, no process can join the group again, because systemd-nspawn has enabled controllers for its children.
        cgroups.remove(f"{self.net.tag}/{NODE}")
        cgroups.make(f"{self.net.tag}/{NODE}")

# SPDX-License-Identifier: Apache-2.0
"""Runs a single controller, speaker or `steellb run`, for tests of the process itself."""
import contextlib
import json
import pathlib
import re
import ssl
import subprocess

from lab import certificates, lan
from lab.api_server import ApiServer
from lab.folder import NAMESPACE, PATIENCE, SANITIZER_LINES, Folder, ask, binary, endpoints, l2_advertisement, node, pool, service
from lab.netns import ENV, InNamespace, until

WITH_API_SERVER = ("controller", "speaker")
ROLES = (*WITH_API_SERVER, "run")


def filters(status):
    return int(re.search(r"^Seccomp_filters:\s+(\d+)", pathlib.Path(status).read_text(), re.MULTILINE)[1])


class Site:
    """One node with a mock API server and a manifest directory, for one daemon."""

    def __init__(self, net):
        self.net, self.path, self.process = net, pathlib.Path(net.folder), None
        lan.build_lan(net, ["oak"])
        with InNamespace(net._name("oak")):
            self.api = ApiServer(("127.0.0.1", 8001))
        self.api.put("nodes", node("oak"))
        self.api.write_kubeconfig(self.path / "kubeconfig")
        self.folder = Folder(self.path / "cluster")
        self.folder.put("all.yaml", node("oak"), pool("home", "198.18.0.10-198.18.0.19"), l2_advertisement(), service("web"),
                        endpoints("web", ["oak"]))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        print(self.log())
        self.api.shutdown()

    def use_tls(self, host, user=()):
        """Replaces the kubeconfig with one that reaches the API server at this name, with HTTPS."""
        authority = certificates.Authority(self.path / "pki")
        authority.server("api", ["127.0.0.1"], ["api.example"])
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(authority.path("api.crt"), authority.path("api.key"))
        self.api.socket = tls.wrap_socket(self.api.socket, server_side=True)
        config = json.loads((self.path / "kubeconfig").read_text())
        config["clusters"][0]["cluster"] = {"server": f"https://{host}:8001", "certificate-authority": authority.path("ca.crt")}
        config["users"][0]["user"] = dict(user)
        (self.path / "kubeconfig").write_text(json.dumps(config))

    def with_etc(self, files):
        """A prefix that replaces files of /etc. `ip netns exec` gives its command a mount namespace, so no other process sees them."""
        for name, text in files.items():
            (self.path / name).write_text(text)
        mounts = "".join(f'mount --bind "$0/{name}" /etc/{name}; ' for name in files)
        return ["sh", "-ec", mounts + 'exec "$@"', self.path]

    def start(self, role, *flags, prefix=(), env=()):
        cluster = ["--kubeconfig", self.path / "kubeconfig", "--namespace", NAMESPACE]
        on_node = ["--node-name=oak", f"--control-socket={self.path}/control"]
        options = {"controller": [*cluster, "--webhook-mode=disabled"], "speaker": cluster + on_node,
                   "run": ["-f", self.folder.path, *on_node]}[role]
        self.role = role
        with open(self.path / "log", "wb") as log:
            self.process = self.net.popen("oak", *prefix, binary(), role, *options, *flags, stdin=subprocess.DEVNULL, stdout=log,
                                          stderr=log, env={**ENV, **dict(env)})

    def log(self):
        return (self.path / "log").read_text()

    def until(self, check, what):
        def passes():
            assert self.process.poll() is None, f"exit status {self.process.returncode}"
            return check()
        return until(passes, PATIENCE, what)

    def until_working(self):
        """`run` announces its Service, and the other roles have talked to the API server."""
        def works():
            try:
                return ask(f"{self.path}/control")["announcing"] if self.role == "run" else self.api.authorizations
            except OSError:
                return False
        self.until(works, "the start")

    def own_filters(self, pid=None):
        """How many filters the threads have, without those that this test has inherited."""
        counts = set()
        for task in pathlib.Path(f"/proc/{pid or self.process.pid}/task").iterdir():
            with contextlib.suppress(OSError):  # the thread has ended
                counts.add(filters(task / "status") - filters("/proc/self/status"))
        return counts

    def stop(self):
        self.process.terminate()
        assert self.process.wait(PATIENCE) == 0
        assert not SANITIZER_LINES.search(self.log())

# SPDX-License-Identifier: Apache-2.0
"""The seccomp filter in each daemon. tests/unit/net/test_syscall_filter.c tests which calls it refuses."""
import contextlib
import json
import os
import pathlib
import re
import signal
import ssl
import subprocess

import pytest

from lab import certificates, lan
from lab.api_server import ApiServer
from lab.folder import NAMESPACE, PATIENCE, SANITIZER_LINES, Folder, ask, binary, endpoints, l2_advertisement, node, pool, service
from lab.name_server import NameServer
from lab.netns import ENV, InNamespace, until
from lab.programs import only_child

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


@pytest.fixture(name="site")
def make_site(net):
    s = Site(net)
    yield s
    print(s.log())
    s.api.shutdown()


@pytest.mark.parametrize("role", ROLES)
@pytest.mark.parametrize("flags, count", [((), 1), (("--seccomp=false",), 0), (("--seccomp=true",), 1)])
def test_the_flag(site, role, flags, count):
    site.start(role, *flags)
    site.until_working()
    assert site.own_filters() == {count}
    assert "seccomp" not in site.log()
    site.stop()


@pytest.mark.parametrize("role", WITH_API_SERVER)
@pytest.mark.parametrize("flags, lines", [((), 1), (("--seccomp=false",), 0)])
def test_a_credential_plugin_runs_without_the_filter(site, role, flags, lines):
    """The plugin starts a program and writes a file, as those of the cloud providers do."""
    version = "client.authentication.k8s.io/v1"
    credential = {"apiVersion": version, "kind": "ExecCredential", "status": {"token": "from-the-plugin"}}
    arguments = ["-ec", 'echo "$1" >"$0"; cat "$0"', str(site.path / "cache"), json.dumps(credential)]
    site.use_tls("127.0.0.1", {"exec": {"apiVersion": version, "command": "sh", "args": arguments, "interactiveMode": "Never"}})
    site.start(role, *flags)
    site.until_working()
    assert site.api.authorizations == {"Bearer from-the-plugin"}
    assert site.own_filters() == {0}
    site.stop()
    said = [json.loads(line) for line in site.log().splitlines() if "seccomp" in line]
    assert [(line["level"], line["msg"], line["plugin"]) for line in said] == lines * [
        ("warn", "the seccomp filter is off, because the kubeconfig uses a credential plugin", "sh")]


@pytest.mark.parametrize("role", WITH_API_SERVER)
@pytest.mark.parametrize("source", ["hosts", "dns"])
def test_an_api_server_with_a_host_name(site, role, source):
    if source == "dns":
        with InNamespace(site.net._name("oak")):
            NameServer("127.0.0.53", "api.example", "127.0.0.1")
    site.use_tls("api.example")
    site.start(role, prefix=site.with_etc({"hosts": "127.0.0.1 api.example\n" if source == "hosts" else "",
                                           "resolv.conf": "nameserver 127.0.0.53\n"}))
    site.until_working()
    assert site.own_filters() == {1}
    site.stop()


def test_run_writes_and_replaces_its_pins(site):
    def has_pinned(name):
        return os.path.exists(site.folder.of("pins.yaml")) and f'"{name}"' in site.folder.read("pins.yaml")

    site.start("run", "--pin")
    site.until(lambda: has_pinned("web"), "the first pin")
    site.folder.put("mail.yaml", service("mail"))
    site.until(lambda: has_pinned("mail"), "the second pin")
    assert site.own_filters() == {1}
    site.stop()


def test_each_child_of_respawn_has_one_filter(site):
    site.start("run", "--respawn")
    site.until_working()
    first = only_child(site.process.pid)
    assert site.own_filters(first) == {1}
    os.kill(first, signal.SIGKILL)
    site.until(lambda: only_child(site.process.pid) != first, "another child")
    site.until_working()
    assert site.own_filters(only_child(site.process.pid)) == {1}
    site.stop()
    assert site.log().count("a signal killed the worker process") == 1

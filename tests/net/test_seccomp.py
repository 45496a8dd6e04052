# SPDX-License-Identifier: Apache-2.0
"""The seccomp filter in each daemon. tests/unit/net/test_syscall_filter.c tests which calls it refuses."""
import contextlib
import pathlib
import re
import subprocess

import pytest

from lab import lan
from lab.api_server import ApiServer
from lab.folder import NAMESPACE, PATIENCE, SANITIZER_LINES, Folder, ask, binary, endpoints, l2_advertisement, node, pool, service
from lab.netns import ENV, InNamespace, until

ROLES = ("controller", "speaker", "run")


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

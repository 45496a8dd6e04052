# SPDX-License-Identifier: Apache-2.0
"""The seccomp filter in each daemon. tests/unit/system/net/test_syscall_filter.c tests which calls it refuses."""
import json
import os
import signal

import pytest

from lab.folder import service
from lab.name_server import NameServer
from lab.netns import InNamespace
from lab.one_daemon import ROLES, WITH_API_SERVER, Site
from lab.programs import only_child

@pytest.fixture(name="site")
def make_site(net):
    with Site(net) as s:
        yield s


@pytest.mark.plain
@pytest.mark.parametrize("role", ROLES)
@pytest.mark.parametrize("flags, count", [((), 1), (("--seccomp=false",), 0), (("--seccomp=true",), 1)])
def test_the_flag(site, role, flags, count):
    site.start(role, *flags)
    site.until_working()
    assert site.own_filters() == {count}
    assert "seccomp" not in site.log()
    site.stop()


@pytest.mark.plain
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


@pytest.mark.plain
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


@pytest.mark.plain
def test_run_writes_and_replaces_its_pins(site):
    def has_pinned(name):
        return os.path.exists(site.folder.of("pins.yaml")) and f'"{name}"' in site.folder.read("pins.yaml")

    site.start("run", "--pin")
    site.until(lambda: has_pinned("web"), "the first pin")
    site.folder.put("mail.yaml", service("mail"))
    site.until(lambda: has_pinned("mail"), "the second pin")
    assert site.own_filters() == {1}
    site.stop()


@pytest.mark.plain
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

# SPDX-License-Identifier: Apache-2.0
"""Each daemon logs a crash, under its seccomp filter. tests/tools/test_backtraces.py covers the kinds of crashes."""
import json
import os
import pathlib
import re
import signal
import subprocess

import pytest

from lab.folder import PATIENCE, binary
from lab.netns import until
from lab.one_daemon import ROLES, Site

pytestmark = pytest.mark.plain

NO_CORE = ("prlimit", "--core=0")
NO_SANITIZER = {"ASAN_OPTIONS": "handle_abort=0"}


def first_child(process):
    return int(pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split()[0])


def crash(site, pid):
    assert site.own_filters(pid) == {1}
    os.kill(pid, signal.SIGABRT)
    [line] = until(lambda: re.findall(r".*steellb crashed.*\n", site.log()), PATIENCE, "the report")
    version = subprocess.run([binary(), "version"], check=True, capture_output=True, text=True).stdout.split()[1]
    assert "SIGABRT" in line and version in line and line.count("0x") >= 2
    assert site.role == "run" or json.loads(line)["signal"] == signal.SIGABRT


@pytest.mark.parametrize("role", ROLES)
def test_a_daemon(net, role):
    with Site(net) as site:
        site.start(role, prefix=NO_CORE, env=NO_SANITIZER)
        site.until_working()
        crash(site, site.process.pid)
        assert site.process.wait(PATIENCE) == -signal.SIGABRT


def test_the_rules_process(net):
    with Site(net) as site:
        site.start("speaker", "--answer-ping", prefix=NO_CORE, env=NO_SANITIZER)
        site.until_working()
        crash(site, first_child(site.process))


def test_as_pid_1(net):
    with Site(net) as site:
        site.start("controller", prefix=(*NO_CORE, "unshare", "--pid", "--kill-child"), env=NO_SANITIZER)
        site.until_working()
        crash(site, first_child(site.process))
        assert site.process.wait(PATIENCE) == 128 + signal.SIGABRT

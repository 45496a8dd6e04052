# SPDX-License-Identifier: Apache-2.0
"""Runs tests/guest/slow_forwarding.py, which needs both Debian's kernel and the real kube-proxy."""
import os
import shlex
import subprocess
import sys

import pytest

import guest
from lab.images import ROOT
from lab.programs import kube_command


def test_forwarding_under_debians_kernel():
    env = dict(os.environ, KUBE_PROXY=shlex.join(map(str, kube_command("kube-proxy"))), PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")
    done = subprocess.run([guest.__file__, sys.executable, "-m", "pytest", "--tb=short", "tests/guest/slow_forwarding.py"], cwd=ROOT,
                          env=env, text=True, stdout=subprocess.PIPE, check=False)
    if done.returncode == guest.SKIPPED:
        pytest.skip(done.stdout)
    assert done.returncode == 0, done.stdout

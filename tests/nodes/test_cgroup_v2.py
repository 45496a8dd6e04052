# SPDX-License-Identifier: Apache-2.0
"""The lab's nodes must work on cgroup v2, whichever version this machine has. Runs tests/guest/slow_cgroup_v2.py under Debian's kernel."""
import os
import subprocess
import sys

import pytest

import guest
from lab import images, runtime
from lab.programs import ROOT, folder_of

pytestmark = pytest.mark.portability
KUBE = "kube-1.34"


def test_nodes_on_cgroup_v2(tmp_path):
    """The guest has no network and compiles slowly, so its programs and images are prepared here."""
    if reason := runtime.fetch([KUBE]):
        pytest.skip(reason)
    for program in "pause", "web":
        images.make(program, tmp_path)
    env = dict(os.environ, KUBELET=str(folder_of(KUBE) / "bin" / "kubelet"), RUNTIME=str(runtime.folder()), IMAGES=str(tmp_path),
               PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")
    done = subprocess.run([guest.__file__, sys.executable, "-m", "pytest", "--tb=short", "tests/guest/slow_cgroup_v2.py"], cwd=ROOT,
                          env=env, text=True, stdout=subprocess.PIPE, check=False)
    if done.returncode == guest.SKIPPED:
        pytest.skip(done.stdout)
    print(done.stdout)
    assert done.returncode == 0

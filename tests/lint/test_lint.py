# SPDX-License-Identifier: Apache-2.0
"""Runs each tools/check-* on this tree. `tidy` and `circles` read the build of `make build-all`."""
import subprocess

import pytest

from lab.programs import CANNOT, ROOT

pytestmark = pytest.mark.ci

# check-release is no linter: it builds and tests on another release of Debian.
LINTERS = sorted({path.name.removeprefix("check-") for path in ROOT.glob("tools/check-*")} - {"release"})


@pytest.mark.parametrize("name", LINTERS)
def test_finds_nothing(name):
    done = subprocess.run([ROOT / "tools" / ("check-" + name)], cwd=ROOT, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if done.returncode == CANNOT:
        pytest.skip(done.stdout.strip().removeprefix("skipped: "))
    if done.returncode != 0:
        pytest.fail(done.stdout, pytrace=False)

# SPDX-License-Identifier: Apache-2.0
"""The image is made once, out of the release build. Exit code 77, which run-tests counts as "skipped", when it cannot be built."""
import shutil
import subprocess

import containers
import pytest
from machine_copy import Copy

from lab.programs import ROOT


def pytest_sessionstart():
    reason = containers.missing()
    if reason:
        print(f"skipped: {reason}")
        pytest.exit(reason, returncode=77)


@pytest.fixture(scope="session")
def layout():
    """The image's OCI layout and tag."""
    return containers.make_image()


@pytest.fixture
def box(layout):
    with containers.Containers(layout) as c:
        yield c


@pytest.fixture(scope="session")
def deb(tmp_path_factory):
    folder = tmp_path_factory.mktemp("deb")
    subprocess.run([ROOT / "tools" / "deb", *containers.STATIC, "--folder", folder], check=True)
    return next(folder.glob("steellb_*.deb"))


@pytest.fixture
def copy():
    c = Copy()
    yield c
    shutil.rmtree(c.folder)

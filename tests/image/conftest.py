# SPDX-License-Identifier: Apache-2.0
"""The image is made once, out of the release build."""
import shutil
import subprocess

import containers
import pytest
from machine_copy import Copy

from lab import tiers
from lab.programs import ROOT


def pytest_itemcollected(item):
    tiers.default(item, pytest.mark.full)


@pytest.fixture(scope="session", autouse=True)
def image_prerequisites():
    if reason := containers.missing():
        pytest.skip(reason)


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

# SPDX-License-Identifier: Apache-2.0
"""The parts of lab.tested_release."""
import shutil
import subprocess

import pytest

from lab import tested_release, tiers
from lab.registry import Registry


def pytest_itemcollected(item):
    tiers.default(item, pytest.mark.release)


@pytest.fixture(scope="session")
def made():
    return tested_release.made()


@pytest.fixture(scope="session")
def downloads(made):
    return made.downloads


@pytest.fixture(scope="session")
def checkout(made):
    """A clone of the last commit."""
    return tested_release.CHECKOUT


@pytest.fixture(scope="session")
def release(made):
    """The folder with the files."""
    return tested_release.FILES


@pytest.fixture(scope="session")
def registry(made, tmp_path_factory):
    """With a copy of the release in it."""
    with Registry(shutil.copytree(tested_release.STORAGE, tmp_path_factory.mktemp("registry") / "storage"), made.port) as served:
        yield served


@pytest.fixture(scope="session")
def version(release):
    return subprocess.run([release / "steellb-linux-amd64", "version"], check=True, capture_output=True, text=True).stdout.split()[1]

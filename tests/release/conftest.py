# SPDX-License-Identifier: Apache-2.0
"""One release of the last commit, which `make release` makes in a clone and pushes to a registry on loopback.

STEELLB_RELEASE=FOLDER takes the files of a release from there instead; STEELLB_REGISTRY=PORT:STORAGE is the registry that it went to.
"""
import os
import pathlib
import shutil
import subprocess

import pytest

from lab.programs import ROOT
from lab.registry import Registry, free_port
from lab.releases import clone, make


@pytest.fixture(scope="session")
def served(tmp_path_factory):
    port, _, storage = os.environ.get("STEELLB_REGISTRY", "0:").partition(":")
    with Registry(storage or tmp_path_factory.mktemp("registry"), int(port)) as registry:
        yield registry


@pytest.fixture(scope="session")
def downloads():
    """The URL in the manifest for krew."""
    return f"http://127.0.0.1:{free_port()}"


@pytest.fixture(scope="session")
def checkout(tmp_path_factory):
    """A clone of the last commit."""
    tree = clone(ROOT, tmp_path_factory.mktemp("checkout") / "steellb")
    yield tree
    shutil.rmtree(tree)


@pytest.fixture(scope="session")
def release(request):
    """The folder with the files."""
    if os.environ.get("STEELLB_RELEASE"):
        return pathlib.Path(os.environ["STEELLB_RELEASE"]).resolve()
    tree, served, downloads = map(request.getfixturevalue, ("checkout", "served", "downloads"))
    done = make(tree, "release", REGISTRY=served.host, DOWNLOADS=downloads)
    assert done.returncode == 0, done.stdout
    return tree / "build" / "release"


@pytest.fixture(scope="session")
def registry(release, served):
    """With the release in it."""
    return served


@pytest.fixture(scope="session")
def version(release):
    return subprocess.run([release / "steellb-linux-amd64", "version"], check=True, capture_output=True, text=True).stdout.split()[1]

# SPDX-License-Identifier: Apache-2.0
"""Earlier releases of SteelLB, made from the history of this repository by their own tools.

    deploy_of("e0c7c35") / "chart" / "steellb"
    image_of("e0c7c35")                                an archive, as of `docker save`
    program_of("a522f3e0")

All are kept in the cache directory. A test that needs them is skipped in a tree without that history.
"""
import contextlib
import os
import pathlib
import subprocess
import tempfile

import pytest

from lab.programs import ROOT
from source import CACHE

VERSIONS = {"1023b5d": "0.1.0", "e0c7c35": "0.1.0", "cdf94ec0": "0.1.0", "50a9457": "0.2.0-dev.20261227065552.g50a9457",
            "a522f3e0": "0.2.0-dev.20261228095233.ga522f3e", "5d5c8abd": "0.2.0-dev.20261230101015.g5d5c8ab",
            "6248495e": "0.2.0-dev.20261231083437.g6248495", "3bb6b941": "0.2.0-dev.20270101024526.g3bb6b94",
            "1a29b0bf": "0.2.0-dev.20270101210430.g1a29b0b", "470165aa": "0.2.0-dev.20270102221131.g470165a",
            "0ff5d004": "0.2.0-dev.20270104034715.g0ff5d00", "0474ee42": "0.2.0-dev.20270104190233.g0474ee4"}
COMMITS = tuple(VERSIONS)
KEPT = CACHE / "releases"


@contextlib.contextmanager
def _checkout(commit):
    """In the cache directory, so that results can be renamed into their place."""
    if subprocess.run(["git", "-C", ROOT, "cat-file", "-e", commit + "^{commit}"], capture_output=True, check=False).returncode != 0:
        pytest.skip(f"this tree lacks the commit {commit}: clone the repository with its history")
    (KEPT / commit).mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=KEPT) as tree:
        subprocess.run(["git", "clone", "--quiet", "--shared", "--no-checkout", ROOT, tree], check=True)
        subprocess.run(["git", "-C", tree, "checkout", "--quiet", commit], check=True)
        yield pathlib.Path(tree)


def deploy_of(commit):
    kept = KEPT / commit / "deploy"
    if not kept.exists():
        with _checkout(commit) as tree:
            (tree / "deploy").rename(kept)
    return kept


def _run(tree, *command):
    env = {name: value for name, value in os.environ.items() if name != "CI"}  # a newer compiler may have new warnings
    subprocess.run(command, cwd=tree, env=env, check=True)


def program_of(commit):
    """The first call takes minutes."""
    kept = KEPT / commit / "steellb"
    if not kept.exists():
        with _checkout(commit) as tree:
            _run(tree, "tools/build", "release", "src/steellb")
            (tree / "build" / "src" / "steellb").rename(kept)
    return kept


def image_of(commit):
    """The first call takes minutes."""
    kept = KEPT / commit / "steellb.tar"
    if not kept.exists():
        with _checkout(commit) as tree:
            _run(tree, "tools/build", "release", "src/steellb")
            _run(tree, "tools/image")
            (tree / "build" / "image" / "amd64" / "steellb.tar").rename(kept)
    return kept

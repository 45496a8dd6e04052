# SPDX-License-Identifier: Apache-2.0
"""The Action with the files of a real release, and with a program that it builds from the last commit."""
import contextlib

import pytest

from lab.forge import FIRST, MOVE, MOVED, Forge, push
from lab.pages import ROOT


@pytest.fixture
def forge(tmp_path):
    with contextlib.closing(Forge(tmp_path)) as made:
        yield made


def moving_push(forge):
    before, after = forge.user.commit(FIRST), forge.user.commit(MOVED)
    forge.checkout(after)
    return push(before, after)


def test_release(forge, release):
    forge.release.parent.mkdir(parents=True)
    forge.release.symlink_to(release)
    status, log, summary = forge.action(moving_push(forge))
    assert status == 3 and MOVE in summary, log
    assert len(forge.requests) == 2


def test_build(forge):
    forge.project.git("fetch", "--quiet", "--no-tags", "--depth=1", f"file://{ROOT}", "HEAD:source")
    status, log, summary = forge.action(moving_push(forge), ref="source")
    assert status == 3 and MOVE in summary and "building the program" in log, log

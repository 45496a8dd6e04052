# SPDX-License-Identifier: Apache-2.0
"""Exit code 77, which run-tests counts as "skipped", when namespaces are unavailable."""

import pytest

from lab import netns


def pytest_sessionstart():
    reason = netns.missing()
    if reason:
        print(f"skipped: {reason}")
        pytest.exit(reason, returncode=77)


@pytest.fixture
def net():
    with netns.Net() as n:
        yield n

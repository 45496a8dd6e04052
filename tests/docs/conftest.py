# SPDX-License-Identifier: Apache-2.0
"""Tests of the manual."""
import pytest

from lab import netns, tiers


def pytest_itemcollected(item):
    tiers.default(item, pytest.mark.full)


def pytest_runtest_setup(item):
    """The tests that CI runs only read the pages."""
    if "ci" not in tiers.of(item) and (reason := netns.missing()):
        pytest.skip(reason)

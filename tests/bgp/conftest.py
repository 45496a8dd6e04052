# SPDX-License-Identifier: Apache-2.0
"""Tests with real routers in network namespaces."""
import pytest

from lab import netns, tiers


def pytest_itemcollected(item):
    tiers.default(item, pytest.mark.ci)


@pytest.fixture(scope="session", autouse=True)
def bgp_prerequisites():
    if reason := netns.missing():
        pytest.skip(reason)


@pytest.fixture
def net():
    with netns.Net() as n:
        yield n

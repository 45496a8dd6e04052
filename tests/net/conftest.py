# SPDX-License-Identifier: Apache-2.0
"""Tests with real traffic in network namespaces."""
import pytest

from lab import lan, netns, tiers


def pytest_itemcollected(item):
    tiers.default(item, pytest.mark.ci)


@pytest.fixture(scope="session", autouse=True)
def net_prerequisites():
    if reason := netns.missing():
        pytest.skip(reason)


@pytest.fixture
def net():
    with netns.Net() as n:
        yield n


@pytest.fixture(scope="module")
def three_nodes():
    with netns.Net() as n:
        lan.build_lan(n)
        yield n


@pytest.fixture
def cluster(three_nodes):
    """A cluster with its own folder, on the network that the tests of a module share."""
    c = lan.Cluster(three_nodes)
    try:
        yield c
    finally:
        c.print_logs()
        c.close()

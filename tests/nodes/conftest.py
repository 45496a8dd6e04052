# SPDX-License-Identifier: Apache-2.0
"""Tests on real kubelets."""
import pytest

from lab import runtime, tiers
from lab.kubelets import Lab


def pytest_itemcollected(item):
    tiers.default(item, pytest.mark.full)


@pytest.fixture(scope="session", autouse=True)
def nodes_prerequisites():
    if reason := runtime.missing():
        pytest.skip(reason)


@pytest.fixture(scope="session")
def lab():
    """Without an installation, before and after each test that uses it; a start takes half a minute."""
    with Lab() as started:
        yield started

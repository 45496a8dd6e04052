# SPDX-License-Identifier: Apache-2.0
"""Tests of the scripts in tools/."""
import pytest

from lab import tiers


def pytest_itemcollected(item):
    tiers.default(item, pytest.mark.full)

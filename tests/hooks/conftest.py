# SPDX-License-Identifier: Apache-2.0
"""The GitHub Action and the pre-commit hooks, as their users run them. STEELLB names the program that the release has."""
import pytest

from lab import tiers
from lab.forge import forge_fixture  # noqa: F401


def pytest_itemcollected(item):
    tiers.default(item, pytest.mark.full)

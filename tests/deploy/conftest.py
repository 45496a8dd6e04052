# SPDX-License-Identifier: Apache-2.0
"""Tests of the chart and the manifests, with the real helm and kubectl."""
import pathlib

import pytest

from lab import tiers
from lab.cluster import NAMESPACE, ControlPlane


def pytest_itemcollected(item):
    tiers.default(item, pytest.mark.full)


@pytest.fixture(scope="module")
def shared_plane():
    """A control plane with the namespace, and with the resource types of the Prometheus operator."""
    with ControlPlane() as plane:
        plane.create_namespace(NAMESPACE)
        plane.apply(pathlib.Path(__file__).parent / "operator.yaml")
        yield plane

# SPDX-License-Identifier: Apache-2.0
"""Exit code 77, which run-tests counts as "skipped", when the programs of the cluster are unavailable."""
import pathlib

import pytest

from lab import programs
from lab.cluster import NAMESPACE, ControlPlane


def pytest_sessionstart():
    try:
        for module in ("kube", "kubectl", "metallb-chart"):
            programs.folder_of(module)
    except programs.Cannot as reason:
        print(f"skipped: {reason}")
        pytest.exit(str(reason), returncode=77)


@pytest.fixture(scope="module")
def shared_plane():
    """A control plane with the namespace, and with the resource types of the Prometheus operator."""
    with ControlPlane() as plane:
        plane.create_namespace(NAMESPACE)
        plane.apply(pathlib.Path(__file__).parent / "operator.yaml")
        yield plane

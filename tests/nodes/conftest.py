# SPDX-License-Identifier: Apache-2.0
"""Exit code 77, which run-tests counts as "skipped", when the machine cannot run nodes."""
import pytest

from lab import runtime
from lab.kubelets import Lab

MODULES = ("kube", "kubectl", "metallb", "metallb-chart")  # tests that need an older MetalLB are skipped without it


def pytest_sessionstart():
    if missing := runtime.missing() or runtime.fetch(MODULES):
        print(f"skipped: {missing}")
        pytest.exit(missing, returncode=77)


@pytest.fixture(scope="session")
def lab():
    """Without an installation, before and after each test that uses it; a start takes half a minute."""
    with Lab() as started:
        yield started

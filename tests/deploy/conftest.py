# SPDX-License-Identifier: Apache-2.0
"""Exit code 77, which run-tests counts as "skipped", when the programs of the cluster are unavailable."""

import pytest

from lab import programs


def pytest_sessionstart():
    try:
        for module in ("kube", "kubectl", "metallb-chart"):
            programs.folder_of(module)
    except programs.Cannot as reason:
        print(f"skipped: {reason}")
        pytest.exit(str(reason), returncode=77)

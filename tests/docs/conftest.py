# SPDX-License-Identifier: Apache-2.0
"""Exit code 77, which run-tests counts as "skipped", when namespaces or the programs of the cluster are unavailable."""

import pytest

from lab import netns, programs


def pytest_sessionstart():
    missing = netns.missing()
    try:
        for module in () if missing else ("kube", "kubectl", "metallb", "metallb-chart", "gateway-api"):
            programs.folder_of(module)
    except programs.Cannot as reason:
        missing = str(reason)
    if missing:
        print(f"skipped: {missing}")
        pytest.exit(missing, returncode=77)

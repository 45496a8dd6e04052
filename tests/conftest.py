# SPDX-License-Identifier: Apache-2.0
"""Lets tests write `from lab import netns`, and fails a test if a sanitizer reports an error in any process."""
import atexit
import pathlib
import shutil
import sys

import pytest

# The `pythonpath` setting would do the same, but pytest 6 (Ubuntu 22.04) lacks it.
ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(folder) for folder in (ROOT / "tests", ROOT / "tools") if str(folder) not in sys.path]

from lab import sanitizers  # noqa: E402

REPORTS = sanitizers.Reports(sanitizers.collect_reports())  # before lab.netns copies the environment
atexit.register(shutil.rmtree, REPORTS.folder, ignore_errors=True)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(call):
    """Leaks are reported when a process exits, so this looks after the fixtures have ended."""
    report = (yield).get_result()
    if call.when == "teardown" and (found := REPORTS.take()):
        report.outcome, report.longrepr = "failed", f"{report.longreprtext}\n{found}".strip()


def pytest_sessionfinish(session):
    if found := REPORTS.take():
        print("\n" + found)
        session.exitstatus = pytest.ExitCode.TESTS_FAILED

# SPDX-License-Identifier: Apache-2.0
"""Runs tests that mostly wait side by side, each in a child process of pytest. They can share no fixture.

pytest-xdist would start Python and pytest again for each worker, which takes ten seconds in an emulated machine.
"""
import os
import pickle
import tempfile
import traceback

import pytest
from _pytest.runner import runtestprotocol


def run_in_child(item, out):
    try:
        capture = item.config.pluginmanager.getplugin("capturemanager")
        capture.stop_global_capturing()  # its files are shared with the other children
        capture.start_global_capturing()
        reports = runtestprotocol(item, log=False)
        pickle.dump([item.config.hook.pytest_report_to_serializable(config=item.config, report=r) for r in reports], out)
        out.flush()
        os._exit(0)
    finally:
        traceback.print_exc()
        os._exit(1)


def report(item, out, status):
    with out:
        out.seek(0)
        if status == 0:
            reports = [item.config.hook.pytest_report_from_serializable(config=item.config, data=data) for data in pickle.load(out)]
        else:
            why = f"the process of the test ended with status {os.waitstatus_to_exitcode(status)}"
            reports = [pytest.TestReport(item.nodeid, item.location, {}, "failed", why, "call")]
    for r in reports:
        item.ihook.pytest_runtest_logreport(report=r)


def run(items, at_once):
    """For the hook pytest_runtestloop."""
    waiting, running = list(items), {}
    while waiting or running:
        if waiting and len(running) < at_once:
            item, out = waiting.pop(0), tempfile.TemporaryFile()
            pid = os.fork()
            if pid == 0:
                run_in_child(item, out)
            running[pid] = item, out
        else:
            pid, status = os.wait()
            report(*running.pop(pid), status)

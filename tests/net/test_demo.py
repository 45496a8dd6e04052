# SPDX-License-Identifier: Apache-2.0
"""`make demo` prints what the README quotes, and fails if a result is wrong."""
import os
import re
import subprocess

import pytest

from lab import netns
from lab.folder import binary
from lab.programs import ROOT

pytestmark = pytest.mark.skipif(bool(netns.missing(("ip", "nft"))), reason="needs ip, nft and root")


def demo(program):
    return subprocess.run([ROOT / "demo" / "run"], env=dict(os.environ, STEELLB=str(program)), capture_output=True, text=True, timeout=300)


def without_measurements(text):
    return [re.sub(r"[\d.]+ (s|ms|MB)\b", r"N \1", line) for line in text.splitlines()]


def test_the_readme_quotes_the_demo():
    quoted = re.search(r"```text\n(2\. A download.*?)```", (ROOT / "README.md").read_text(), re.DOTALL)[1]
    run = demo(binary())
    assert run.returncode == 0, run.stdout + run.stderr
    assert set(without_measurements(quoted)) <= set(without_measurements(run.stdout))


def test_a_wrong_result_fails_the_demo(tmp_path):
    program = tmp_path / "steellb"
    program.write_text(f'#!/bin/sh\n[ "$1" = explain ] || exec {binary()} "$@"\n')
    program.chmod(0o755)
    run = demo(program)
    assert run.returncode == 1 and "explain does not name the unready Pod" in run.stderr

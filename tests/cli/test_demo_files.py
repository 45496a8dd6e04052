# SPDX-License-Identifier: Apache-2.0
"""Without network namespaces, `make demo` shows the readiness rule from files, and checks the results."""
import os
import pathlib
import subprocess

import pytest

from lab.folder import binary

DEMO = pathlib.Path(__file__).resolve().parents[2] / "demo" / "run"
pytestmark = pytest.mark.linux


def demo(folder, fault=""):
    refuses = "echo refused >&2; exit 1"
    for name, text in {"ip": refuses, "unshare": refuses, "steellb": f'{fault}\nexec "{binary()}" "$@"'}.items():
        (folder / name).write_text(f"#!/bin/sh\n{text}\n")
        (folder / name).chmod(0o755)
    env = dict(os.environ, PATH=f"{folder}:{os.environ['PATH']}", STEELLB=str(folder / "steellb"))
    return subprocess.run([DEMO], env=env, capture_output=True, text=True, timeout=120, check=False)


def test_shows_readiness_and_how_to_get_the_rest(tmp_path):
    done = demo(tmp_path)
    assert done.returncode == 0, done.stderr
    for text in ("is not announced", "neither ready nor serving", "announces the IP", "No traffic was sent", "(refused)"):
        assert text in done.stdout


@pytest.mark.parametrize("fault, message", [
    ("sed -i s/false/true/g cluster.yaml", "the IP of an unready Pod is announced"),
    ("sed -i s/true/false/g cluster.yaml", "0 nodes announce the IP"),
    ('[ "$1" != explain ] || exit 0', "explain does not name the unready endpoint"),
    ("exit 0", "plan does not describe the Service"),
    ("exit 99", "plan ended with status 99")], ids=["always announces", "never announces", "no cause", "no output", "crash"])
def test_a_wrong_result_fails_the_demo(tmp_path, fault, message):
    done = demo(tmp_path, fault)
    assert done.returncode == 1 and message in done.stderr

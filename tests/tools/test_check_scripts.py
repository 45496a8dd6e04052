# SPDX-License-Identifier: Apache-2.0
"""The checks of Python, shell scripts and workflows look at all of them, and at nothing else."""
import pytest
from tree import check, write

SHELL = "#!/bin/sh\nset -e\n"
PYTHON = "#!/usr/bin/python3\n"


def checked(name, tree):
    """(exit status, output); skips where the tool is not there."""
    status, output = check(name, tree)
    if status == 77:
        pytest.skip(output)
    return status, output


def test_shell(tmp_path):
    write(tmp_path, {"tools/a": SHELL + "cd $1\n", "deploy/b.sh": SHELL, "tools/c": PYTHON + "cd $1\n", "build/d": SHELL + "cd $1\n"})
    status, output = checked("shell", tmp_path)
    assert status == 1 and output.startswith("tools/a:3:") and output.endswith("shell: 2 files, 1 findings\n")


def test_python(tmp_path):
    write(tmp_path, {"tools/a": PYTHON + "print(nothing)\n", "tests/b.py": "import os\n", "tools/c": SHELL + "print(nothing)\n",
                     "build/d.py": "import os\n"})
    status, output = checked("python", tmp_path)
    assert status == 1 and output.endswith("python: 2 files, 2 findings\n")
    assert "tests/b.py:1:" in output and "tools/a:2:" in output and "`nothing`" in output


def test_types(tmp_path):
    write(tmp_path, {"tools/a": PYTHON + "x: int = ''\n", "bench/b.py": "x: int = 0\n", "tests/c.py": "x: int = ''\n"})
    status, output = checked("types", tmp_path)
    assert status == 1 and output.startswith("tools/a:2:") and output.endswith("types: 2 files, 1 findings\n")


@pytest.mark.parametrize("name", ["shell", "python", "types"])
def test_nothing_to_look_at(tmp_path, name):
    assert checked(name, tmp_path) == (0, name + ": 0 files, clean\n")


def test_workflows(tmp_path):
    job = "on: push\njobs:\n  a:\n    runs-on: ubuntu-24.04\n    steps: [{run: make}]\n"
    write(tmp_path, {".github/workflows/a.yml": job, ".github/workflows/b.yaml": job + "    needs: nothing\n"})
    status, output = checked("workflows", tmp_path)
    assert status == 1 and output.startswith(".github/workflows/b.yaml:") and output.endswith("workflows: 2 files, 1 findings\n")

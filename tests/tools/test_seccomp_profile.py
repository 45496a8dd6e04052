# SPDX-License-Identifier: Apache-2.0
"""deploy/image/seccomp.json has the system calls of src/system/net/syscall_list.c."""
import json
import shutil
import subprocess

import pytest

from tree import ROOT

pytestmark = pytest.mark.ci

TOOL, LIST, PROFILE = "tools/seccomp-profile", "src/system/net/syscall_list.c", "deploy/image/seccomp.json"


def run(tree, *options):
    return subprocess.run([tree / TOOL, *options], capture_output=True, text=True, check=False)


def test_the_profile_is_up_to_date():
    done = run(ROOT)
    assert done.returncode == 0, done.stderr


def test_a_new_call_needs_an_update(tmp_path):
    """The image has no shared libraries, so their calls stay out of the profile."""
    for name in TOOL, LIST, PROFILE:
        (tmp_path / name).parent.mkdir(parents=True)
        shutil.copy(ROOT / name, tmp_path / name)
    with open(tmp_path / LIST, "a", encoding="utf-8") as rows:
        rows.write("    {ANY(of_a_role), FOR_SPEAKER | FOR_DYNAMIC},\n    {ANY(of_a_library), FOR_DYNAMIC},\n")
    assert run(tmp_path).returncode == 1
    assert run(tmp_path, "--update").returncode == 0
    assert run(tmp_path).returncode == 0
    names = json.loads((tmp_path / PROFILE).read_text())["syscalls"][0]["names"]
    assert [name for name in names if name.startswith("of_a_")] == ["of_a_role"]

# SPDX-License-Identifier: Apache-2.0
"""What tools/deps and tools/rootless tell an ordinary user. Scripts stand in for the package managers and for unshare."""
import pathlib
import shutil
import subprocess

import pytest

TOOLS = pathlib.Path(__file__).resolve().parents[2] / "tools"
GROUPS = ("build", "demo", "suites", "peers")
LACKS_JANSSON = 'case "$*" in *jansson*) exit 1; esac'


def run(folder, scripts, tool, *args):
    for name in ("bash", "awk", "grep", "dirname"):
        (folder / name).symlink_to(shutil.which(name))
    for name, text in {"id": "echo 1000", **scripts}.items():
        (folder / name).write_text(f"#!/bin/sh\n{text}\n")
        (folder / name).chmod(0o755)
    return subprocess.run([TOOLS / tool, *args], env={"PATH": str(folder)}, capture_output=True, text=True, check=False)


@pytest.mark.parametrize("scripts, command", [
    ({"apt-get": "", "dpkg-query": 'for p; do echo "installed $p"; done | grep -v jansson'}, "--no-install-recommends libjansson-dev"),
    ({"dnf": "", "rpm": LACKS_JANSSON, "dpkg-query": ""}, "sudo dnf install jansson-devel"),
    ({"pacman": LACKS_JANSSON}, "sudo pacman -S --needed jansson")], ids=["apt", "dnf", "pacman"])
def test_prints_the_command_for_missing_packages(tmp_path, scripts, command):
    done = run(tmp_path, scripts, "deps", *GROUPS)
    assert done.returncode == 1 and done.stderr.endswith(command + "\n")


def test_every_package_of_a_first_try_has_other_names(tmp_path):
    done = run(tmp_path, {"dnf": "", "rpm": ""}, "deps", *GROUPS)
    assert (done.returncode, done.stderr) == (0, "")


def test_goes_on_without_packages_that_pacman_cannot_install(tmp_path):
    done = run(tmp_path, {"pacman": '[ "$2" != frr ]'}, "deps", *GROUPS)
    assert done.returncode == 0 and "frr from the AUR" in done.stderr


@pytest.mark.parametrize("setting, value, remedy", [
    ("kernel.apparmor_restrict_unprivileged_userns", 1, "sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0"),
    ("user.max_user_namespaces", 0, "sudo sysctl user.max_user_namespaces=15000"),
    ("none", 0, "--privileged")])
def test_names_the_remedy_for_forbidden_user_namespaces(tmp_path, setting, value, remedy):
    done = run(tmp_path, {"unshare": "echo refused >&2; exit 1", "sysctl": f'[ "$2" = {setting} ] && echo {value}'}, "rootless", "true")
    assert done.returncode == 77 and "(refused)" in done.stderr and remedy in done.stderr


def test_names_the_package_of_unshare(tmp_path):
    done = run(tmp_path, {}, "rootless", "true")
    assert done.returncode == 77 and "Install util-linux" in done.stderr

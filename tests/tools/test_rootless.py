# SPDX-License-Identifier: Apache-2.0
"""tools/rootless tries what the caller can do, and names a remedy that suits the caller."""
import pathlib
import shutil
import subprocess

import pytest

ROOTLESS = pathlib.Path(__file__).resolve().parents[2] / "tools" / "rootless"
REFUSES = "echo refused >&2; echo twice >&2; exit 1"


def with_scripts(folder, user, **scripts):
    (folder / "bash").symlink_to(shutil.which("bash"))
    for name, text in {"id": f"echo {user}", "grep": "", "job": "exit 5", **scripts}.items():
        (folder / name).write_text(f"#!/bin/sh\n{text}\n")
        (folder / name).chmod(0o755)
    return subprocess.run([ROOTLESS, "job"], env={"PATH": str(folder)}, capture_output=True, text=True, check=False)


def test_any_user_with_the_rights_runs_the_command_directly(tmp_path):
    assert with_scripts(tmp_path, 1000, ip="", unshare=REFUSES).returncode == 5


@pytest.mark.parametrize("user, setting, value, remedy", [
    (1000, "kernel/apparmor_restrict_unprivileged_userns", 1, "sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0"),
    (1000, "user/max_user_namespaces", 0, "sudo sysctl user.max_user_namespaces=15000"),
    (1000, "none", 0, "--privileged"),
    (0, "kernel/apparmor_restrict_unprivileged_userns", 1, "--privileged"),
    (0, "user/max_net_namespaces", 0, "sysctl user.max_net_namespaces=15000")])
def test_names_the_remedy_for_forbidden_user_namespaces(tmp_path, user, setting, value, remedy):
    done = with_scripts(tmp_path, user, ip=REFUSES, unshare=REFUSES, cat=f'[ "$1" = /proc/sys/{setting} ] && echo {value}')
    (line,) = done.stderr.splitlines()
    assert done.returncode == 77 and "(refused)" in line and remedy in line and ("sudo" in line) == (user != 0)


def test_the_command_knows_the_name_of_its_caller(tmp_path):
    assert with_scripts(tmp_path, 1234, ip=REFUSES, unshare='echo "$LOGNAME"').stdout == "1234\n"


def test_names_the_package_of_unshare(tmp_path):
    done = with_scripts(tmp_path, 0, ip=REFUSES)
    assert done.returncode == 77 and "Install util-linux" in done.stderr


@pytest.mark.parametrize("restriction, status", [
    ("setpriv --bounding-set=-sys_admin --inh-caps=-all", 0),
    ("setpriv --bounding-set=-net_admin --inh-caps=-all", 0),
    ("mount -n -o remount,ro,bind /run;", 0),
    ("mount -n -o bind,ro /proc/sys /proc/sys;", 77)], ids=["no SYS_ADMIN", "no NET_ADMIN", "read-only run", "read-only sysctls"])
def test_restricted_root(restriction, status):
    def run(*command):
        script = f'PATH=$PATH:/usr/sbin:/sbin; unshare -rnm sh -ec \'mount -n -t tmpfs run /run; {restriction} "$@"\' sh "$@"'
        return subprocess.run(["sh", "-c", script, "sh", *command], capture_output=True, text=True, check=False)

    works = "ip netns add a; ip -n a link add type veth"
    if run("unshare", "-rnm", "sh", "-ec", f"mount -n -t tmpfs run /run; {works}").returncode != 0:
        pytest.skip("needs ip and user namespaces")
    if status == 0 and run("test", "-w", "/proc/sys/net/ipv4/ip_forward").returncode != 0:
        pytest.skip("needs a writable /proc/sys")
    done = run(ROOTLESS, "sh", "-ec", works)
    assert done.returncode == status, done.stderr

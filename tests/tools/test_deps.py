# SPDX-License-Identifier: Apache-2.0
"""What tools/deps installs and prints. Scripts stand in for the package managers."""
import os
import pathlib
import shutil
import signal
import subprocess

import pytest

from lab.netns import until

TOOLS = pathlib.Path(__file__).resolve().parents[2] / "tools"
GROUPS = ("build", "demo", "quick", "suites", "peers")
LACKS_JANSSON = 'case "$*" in *jansson*) exit 1; esac'


def run(folder, scripts, tool, *args):
    for name in ("bash", "awk", "grep", "dirname"):
        (folder / name).symlink_to(shutil.which(name))
    for name, text in {"id": "echo 1000", **scripts}.items():
        (folder / name).write_text(f"#!/bin/sh\n{text}\n")
        (folder / name).chmod(0o755)
    return subprocess.run([TOOLS / tool, *args], env={"PATH": str(folder)}, capture_output=True, text=True, check=False)


@pytest.mark.parametrize("scripts, command", [
    ({"apt-get": "", "dpkg-query": 'for p; do echo "installed $p"; done | grep -v jansson'},
     f"missing: libjansson-dev\n    sudo {TOOLS}/deps {' '.join(GROUPS)}"),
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


APT = """
echo "chatter of apt"
for word; do case $word in DPkg::Path=*) path=${word#*=}; esac; done
case "$*" in
*" update"*) eval "$UPDATE" ;;
*--download-only*|*--simulate*) ;;
*) eval "$INSTALL"; echo "installed router" >>status ;;
esac"""
POSTINST = """
export PATH=${path:-$PATH} DPKG_MAINTSCRIPT_PACKAGE=%s
deb-systemd-helper --quiet was-enabled router.service && deb-systemd-helper enable router.service
update-rc.d router defaults"""
needs_debian = pytest.mark.skipif(not os.path.exists("/usr/bin/deb-systemd-helper"), reason="needs Debian's init-system-helpers")


@pytest.fixture
def install(tmp_path):
    """Starts a copy of tools/deps that takes itself for root. Debian's real helpers work on tmp_path, through DPKG_ROOT."""
    scripts = {"id": "echo 0", "apt-get": APT, "apt-cache": 'exit "${UNKNOWN:-0}"', "dpkg-query": "cat status",
               "env": 'echo "$*" >>dpkg-calls'}
    files = {"tools/deps": (TOOLS / "deps").read_text(), "tools/packages.txt": "peers router\n", "meson.build": "",
             "status": "installed old\n", "lib/systemd/system/router.service": "[Install]\nWantedBy=multi-user.target\n",
             "etc/init.d/router": "### BEGIN INIT INFO\n# Default-Start: 2\n# Default-Stop: 0\n### END INIT INFO\n",
             **{f"fakes/{name}": f"#!/bin/sh\n{text}\n" for name, text in scripts.items()}}
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)
    env = {"PATH": f"{tmp_path}/fakes:/usr/sbin:/usr/bin:/sbin:/bin", **dict.fromkeys(("TMPDIR", "DPKG_ROOT", "DPKG_ADMINDIR"), tmp_path)}
    yield lambda **more: subprocess.Popen(["tools/deps", "peers"], cwd=tmp_path, env=env | more, text=True, start_new_session=True,
                                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert not list(tmp_path.glob("steellb-deps.*"))


def result(process):
    output = process.communicate(timeout=60)[0]
    return process.returncode, output


def test_the_output_of_apt_goes_to_a_log(tmp_path, install):
    assert result(install()) == (0, "tools/deps: Installing router. The log is build/test-logs/apt.log.\n")
    assert "chatter" in (tmp_path / "build/test-logs/apt.log").read_text()


def test_the_log_is_a_temporary_file_outside_a_source_tree(tmp_path, install):
    (tmp_path / "meson.build").unlink()
    assert f"{tmp_path}/steellb-apt." in result(install())[1] and not (tmp_path / "build").exists()


@needs_debian
@pytest.mark.parametrize("package, links", [("router", []), ("old", ["S01router", "router.service"])])
def test_only_a_package_from_before_can_enable_a_service(tmp_path, install, package, links):
    upgrade = f"path=/usr/sbin:/usr/bin {POSTINST % package}"
    assert result(install(INSTALL=f"{POSTINST % package}\n{upgrade}"))[0] == 0
    assert [link.name for pattern in ("etc/rc?.d/S*", "etc/systemd/system/*/*") for link in tmp_path.glob(pattern)] == links


def test_a_failure_shows_the_log_and_leaves_no_new_package_unpacked(tmp_path, install):
    (tmp_path / "status").write_text("unpacked old\n")
    status, output = result(install(INSTALL="echo unpacked router >>status; echo disk full; exit 100"))
    assert status == 1 and "disk full" in output
    assert (tmp_path / "dpkg-calls").read_text().endswith("--remove router\n")


def test_fails_without_package_lists(install):
    status, output = result(install(UPDATE='case "$*" in *Error-Mode=any*) exit 100; esac', UNKNOWN="100"))
    assert status == 1 and "Check the network" in output


def test_goes_on_if_another_source_is_broken(install):
    assert result(install(UPDATE="exit 100"))[0] == 0


def test_waits_for_another_package_manager(install):
    assert result(install(INSTALL="if mkdir tried; then echo 'E: Could not get lock'; exit 100; fi"))[0] == 0


def test_a_second_run_waits_and_an_interruption_lets_dpkg_finish(tmp_path, install):
    first = install(INSTALL="touch began; timeout 60 sh -c 'until [ -e go ]; do sleep 0.05; done'")
    until((tmp_path / "began").exists, 60)
    second = install(INSTALL="exit 100")
    waiting = second.stdout.readline()
    os.killpg(first.pid, signal.SIGTERM)
    (tmp_path / "go").touch()
    assert "Waiting" in waiting and (result(first)[0], result(second)[0]) == (130, 0)

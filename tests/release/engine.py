# SPDX-License-Identifier: Apache-2.0
"""Podman with a store of its own, and a base image from debootstrap, so that no public registry is needed.

Builds share the network of this machine to reach the package mirror. Podman creates no bridge, and sets no rule or sysctl.
The store is kept in the cache directory, so the next run reuses the layers with the packages.
"""
import os
import shlex
import shutil
import subprocess
import tempfile

import roots

from source import CACHE

HOME = CACHE / "podman"
BASE = "localhost/debian:bookworm"
CONFIG = f"""[containers]
netns = "host"
default_sysctls = []
[network]
network_config_dir = "{HOME}/networks"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "none"
lock_type = "file"
"""


def write(folder):
    """Writes the command `podman` into a directory."""
    (HOME / "tmp").mkdir(parents=True, exist_ok=True)
    (HOME / "containers.conf").write_text(CONFIG)
    podman = ["env", f"CONTAINERS_CONF={HOME}/containers.conf", f"TMPDIR={HOME}/tmp", "unshare", "--mount", shutil.which("podman"),
              f"--root={HOME}/store", f"--runroot={HOME}/run", f"--tmpdir={HOME}/state", "--storage-driver=overlay"]
    build = ["build", "--network=host", "--isolation=chroot", "--pull=never", "--build-arg=BASE=" + BASE]
    if cache := os.environ.get("CCACHE_DIR"):  # the release is compiled from the same files with the same options
        build.append(f"--volume={cache}:{cache}")
    command = folder / "podman"
    command.write_text(f'#!/bin/sh\nif [ "$1" = build ]; then shift; set -- {shlex.join(build)} "$@"; fi\nexec {shlex.join(podman)} "$@"\n')
    command.chmod(0o755)
    if subprocess.run([command, "image", "exists", BASE], check=False).returncode != 0:
        _import_base(command)
    return command


def _import_base(podman):
    settings = [f"--change=ENV {name}={value}" for name, value in os.environ.items() if name.startswith(("CCACHE_", "LANG", "LC_"))]
    with tempfile.TemporaryDirectory(dir=HOME) as scratch:
        roots.install_debian_12(f"{scratch}/root")
        subprocess.run(["tar", "-cf", f"{scratch}/root.tar", "-C", f"{scratch}/root", "--exclude=*.deb", "."], check=True)
        subprocess.run([podman, "import", *settings, f"{scratch}/root.tar", BASE], check=True)

# SPDX-License-Identifier: Apache-2.0
"""Root file systems of other distributions, in which the static program runs."""
import pathlib
import shutil
import subprocess
import sys
import tempfile

import conda
from lab.programs import ROOT, SHARED_MEMORY
from source import CACHE

ENTER = 'mount -t overlay overlay -o "lowerdir=$1,upperdir=$0/upper,workdir=$0/work" "$0/root" && shift && exec chroot "$0/root" "$@"'
OLD_KERNEL = [sys.executable, ROOT / "tests" / "lab" / "old_kernel.py"]


def centos_7():
    """Its C library, glibc 2.17, with the modules and locales."""
    return conda.install("sysroot_linux-64 ==2.17") / "x86_64-conda-linux-gnu" / "sysroot"


def debian(release):
    """The essential packages, unpacked."""
    folder = CACHE / f"debian-{release}-unpacked"
    if not folder.exists():
        with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
            subprocess.run(["debootstrap", "--foreign", "--variant=minbase", release, f"{scratch}/root"], check=True)
            shutil.rmtree(f"{scratch}/root/var/cache/apt")
            pathlib.Path(scratch, "root").rename(folder)
    return folder


def install_debian_12(folder, *options):
    """A minimal system that can install packages. Like the installer and the official image, it has the security archive."""
    subprocess.run(["unshare", "--mount", "debootstrap", "--variant=minbase", *options, "bookworm", folder], check=True)
    sources = pathlib.Path(folder, "etc/apt/sources.list")
    main = sources.read_text()
    sources.write_text(f"{main}deb {main.split()[1]}-security bookworm-security main\n")


class Root:
    """A folder, or nothing, with the program as /steellb. Changes are kept in memory. Nothing is mounted in it, not even /proc."""

    def __init__(self, base, program, outside=(), inside=()):
        """`outside` and `inside` are commands that start the rest, before and after the change of the root."""
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="steellb-root-", dir=SHARED_MEMORY))
        for name in ("empty", "upper", "work", "root"):
            (self.folder / name).mkdir()
        self.put("steellb", program.read_bytes()).chmod(0o755)
        self.command = [*outside, "env", "-i", "PATH=/usr/sbin:/usr/bin", "unshare", "--mount", "sh", "-c", ENTER, self.folder,
                        base or self.folder / "empty", *inside, "/steellb"]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        shutil.rmtree(self.folder)

    def put(self, path, content):
        file = self.folder / "upper" / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content if isinstance(content, bytes) else content.encode())
        return file

# SPDX-License-Identifier: Apache-2.0
"""containerd and the CNI plugins: Debian's packages, unpacked into the user's cache. An installed containerd starts a service."""
import fcntl
import pathlib
import shutil
import subprocess
import tempfile

import debian
from lab import cgroups, netns
from lab.programs import Cannot, folder_of
from source import CACHE

PACKAGES = ("containerd", "containernetworking-plugins")
TOOLS = ("ip", "runc", "nft", "gcc", "openssl", "umoci", "skopeo", "curl")


def missing():
    """Why nodes cannot run on this machine, or None."""
    reason = netns.missing(TOOLS)
    if reason:
        return reason
    if "\toverlay\n" not in pathlib.Path("/proc/filesystems").read_text():
        return "the kernel has no overlayfs"
    return cgroups.missing()


def fetch(modules):
    """Puts the runtime and these modules of lab.programs into the cache. Returns why that failed, or None."""
    try:
        for module in modules:
            folder_of(module)
        folder()
    except Cannot as reason:
        return str(reason)
    return None


def _output(*command):
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout.strip()


def folder():
    """The tree with usr/bin/containerd and usr/lib/cni. One for each release of Debian, beside the programs of Kubernetes."""
    CACHE.mkdir(parents=True, exist_ok=True)
    target = CACHE / ("containerd-" + _output("sh", "-c", '. /etc/os-release && echo "$ID-$VERSION_ID"'))
    with open(CACHE / ".containerd.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # another run may fetch the same
        if not target.exists():
            _fetch(CACHE, target)
    return target


def _fetch(cache, target):
    with tempfile.TemporaryDirectory(dir=cache) as scratch:
        tree = pathlib.Path(scratch, "tree")
        tree.mkdir()
        archive = debian.Archive(scratch, _output("dpkg", "--print-architecture"))
        try:
            debian.unpack(archive.fetch(PACKAGES).values(), tree)
        except subprocess.CalledProcessError as failure:
            raise Cannot(f"the packages {' '.join(PACKAGES)} cannot be had: {failure}") from None
        shutil.move(tree, target)

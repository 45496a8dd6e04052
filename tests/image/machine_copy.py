# SPDX-License-Identifier: Apache-2.0
"""A copy of this machine that is thrown away: to install packages into, and to start with its own systemd."""
import shutil
import subprocess
import tempfile

from lab.programs import SHARED_MEMORY, Program, only_child

OVERLAY = 'mount -t overlay overlay -o "lowerdir=/,upperdir=$0/upper,workdir=$0/work" "$0/root" && '
# Little else is started, and not the units of packages that this machine happens to have.
TARGET = "[Unit]\nRequires=dbus.socket\nAfter=dbus.socket\n"


class Copy:
    """Changes to the copy are stored in memory."""

    def __init__(self):
        self.folder = tempfile.mkdtemp(prefix="steellb-copy-", dir=SHARED_MEMORY)
        subprocess.run(["mkdir", "upper", "work", "root"], cwd=self.folder, check=True)

    def run(self, *argv):
        r = subprocess.run(["unshare", "--mount", "sh", "-c", OVERLAY + 'exec chroot "$0/root" "$@"', self.folder, *argv], text=True,
                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        assert r.returncode == 0, f"{argv}: {r.stdout}"
        return r.stdout

    def has(self, path):
        return self.run("sh", "-c", f"test -e {path} && echo yes || echo no") == "yes\n"

    def put(self, path, deb):
        shutil.copy(deb, f"{self.folder}/upper/{path}")


class Booted:
    """A copy in which systemd runs as process 1, in the network of a namespace."""

    def __init__(self, copy, net, ns):
        copy.run("sh", "-c", f"echo '{TARGET}' >/etc/systemd/system/test.target; echo {ns} >/etc/hostname")
        options = [f"--directory={copy.folder}/root", f"--machine={ns}", f"--network-namespace-path=/run/netns/{net._name(ns)}",
                   "--capability=CAP_NET_ADMIN", "--register=no", "--keep-unit", "--console=pipe"]
        self.container = Program("systemd", ["unshare", "--mount", "sh", "-c", OVERLAY + 'exec "$@"', copy.folder, "systemd-nspawn",
                                             *options, "--boot", "--", "--unit=test.target"], f"{copy.folder}/log")

    def __enter__(self):
        self.container.start()
        self.container.until(self.is_up, "systemd is running")
        return self

    def is_up(self):
        self.first = only_child(self.container.pid())  # early in the start, the child is `mount`
        return self.ask("systemctl", "is-system-running").strip() in ("running", "degraded")

    def __exit__(self, error, *_):
        if error:
            print(self.ask("journalctl", "--no-pager", "--lines=60"))
        self.container.stop()

    def ask(self, *argv):
        """What a command prints in there."""
        r = subprocess.run(["nsenter", f"--target={self.first}", "--all", "--root", "--wd", *argv], text=True, stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT)
        return r.stdout

    def status(self):
        return self.ask("steellb", "status")

    def property(self, unit, what):
        return self.ask("systemctl", "show", "--value", f"--property={what}", unit).strip()

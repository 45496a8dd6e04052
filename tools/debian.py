# SPDX-License-Identifier: Apache-2.0
"""Debian packages of any architecture, fetched and unpacked into a folder. The machine's own packages stay as they are."""
import contextlib
import pathlib
import subprocess

ROOT = pathlib.Path(__file__).resolve().parent.parent
TIME_64 = "t64"


class Archive:
    """The package source for one architecture: the host's apt lists, or separate lists in build/apt-ARCH."""

    def __init__(self, folder, arch):
        self.debs = pathlib.Path(folder, "debs")
        self.debs.mkdir(parents=True, exist_ok=True)
        self.options = ["-qq", "-oAPT::Sandbox::User="]
        if arch != subprocess.run(["dpkg", "--print-architecture"], check=True, capture_output=True, text=True).stdout.strip():
            self.options += _foreign(ROOT / "build" / ("apt-" + arch), arch)

    def _name_here(self, name):
        """Since Debian 13 and Ubuntu 24.04, the names of many libraries end in "t64"."""
        shown = subprocess.run(["apt-cache", *self.options, "show", name], capture_output=True, text=True).stdout
        return name if shown else name + TIME_64

    def _download(self, names):
        here = [self._name_here(name) for name in names]
        subprocess.run(["apt-get", *self.options, "download", *here], cwd=self.debs, check=True, capture_output=True, text=True)
        return {name: next(self.debs.glob(name + "_*.deb")) for name in here}

    def fetch(self, names):
        """Downloads packages; returns {name in this release: path}. Updates the package lists and retries if that fails."""
        for old in self.debs.glob("*.deb"):
            old.unlink()
        with contextlib.suppress(subprocess.CalledProcessError):
            return self._download(names)
        subprocess.run(["apt-get", *self.options, "update"], check=True)
        return self._download(names)


def _foreign(state, arch):
    for part in ("lists", "archives"):
        (state / part / "partial").mkdir(parents=True, exist_ok=True)
    options = {"APT::Architecture": arch, "APT::Architectures": arch, "Acquire::Languages": "none",
               "Dir::State::lists": state / "lists", "Dir::State::status": "/dev/null", "Dir::Cache": state}
    return ["-o%s=%s" % option for option in options.items()]


def unpack(debs, tree):
    for deb in debs:
        subprocess.run(["dpkg-deb", "--extract", deb, tree], check=True)


def control(deb):
    """The text of its control file."""
    return subprocess.run(["dpkg-deb", "--field", deb], check=True, capture_output=True, text=True).stdout


def fields(text):
    """Parses the single-line fields of a control file."""
    return dict(line.split(": ", 1) for line in text.splitlines() if ": " in line and not line.startswith(" "))

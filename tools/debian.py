# SPDX-License-Identifier: Apache-2.0
"""Debian packages of any architecture, fetched and unpacked into a folder. The machine's own packages stay as they are."""
import contextlib
import pathlib
import subprocess

from source import Cannot

TIME_64 = "t64"
QUIET = ["-qq", "-oAPT::Sandbox::User="]
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"


class Archive:
    """The package source for one architecture: the host's apt lists, or separate lists in the folder."""

    def __init__(self, folder, arch):
        self.debs = pathlib.Path(folder, "debs")
        self.debs.mkdir(parents=True, exist_ok=True)
        self.options = list(QUIET)
        if arch != subprocess.run(["dpkg", "--print-architecture"], check=True, capture_output=True, text=True).stdout.strip():
            self.options += _foreign(pathlib.Path(folder, "apt"), arch)

    def _names_here(self, names):
        """Since Debian 13 and Ubuntu 24.04, the names of many libraries end in "t64". Each call of apt-cache can take a second."""
        shown = subprocess.run(["apt-cache", *self.options, "show", *names], capture_output=True, text=True).stdout.splitlines()
        return [name if "Package: " + name in shown else name + TIME_64 for name in names]

    def _download(self, names):
        here = self._names_here(names)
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


def newest(state: pathlib.Path, arch: str, sources: list[str], names: list[str]) -> list[dict[str, str]]:
    """The records of the newest versions in sources such as "URL bookworm". apt keeps its lists in the folder `state`."""
    (state / "sources.list").write_text("".join("deb [signed-by=%s] %s main\n" % (KEYRING, source) for source in sources))
    options = [*QUIET, *_foreign(state, arch), "-oDir::Etc::SourceList=%s/sources.list" % state, "-oDir::Etc::SourceParts=/dev/null"]
    if subprocess.run(["apt-get", *options, "--error-on=any", "update"], check=False).returncode != 0:
        raise Cannot("apt cannot read the package lists of Debian; check the network, and install debian-archive-keyring")
    shown = subprocess.run(["apt-cache", *options, "--no-all-versions", "show", *names], check=False, capture_output=True, text=True)
    records = {record["Package"]: record for record in map(fields, shown.stdout.split("\n\n")) if record}
    for name in set(names) - set(records):
        raise Cannot("%s has no package %s for %s" % (sources[0], name, arch))
    return list(records.values())


def unpack(debs, tree):
    for deb in debs:
        subprocess.run(["dpkg-deb", "--extract", deb, tree], check=True)


def control(deb):
    """The text of its control file."""
    return subprocess.run(["dpkg-deb", "--field", deb], check=True, capture_output=True, text=True).stdout


def fields(text):
    """Parses the single-line fields of a control file."""
    return dict(line.split(": ", 1) for line in text.splitlines() if ": " in line and not line.startswith(" "))


def source_of(record: dict[str, str]) -> tuple[str, str]:
    """The name and version of the source package, from the fields of a binary package."""
    name, _, version = record.get("Source", record["Package"]).partition(" ")
    return name, version.strip("()") or record["Version"]

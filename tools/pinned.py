# SPDX-License-Identifier: Apache-2.0
"""Files of Debian's archive that a release is built from, pinned by their SHA-256 and cached.

A list of pins has a line `SHA256 PATH` for each file, with the path below the root of a mirror, and comments after `#`.
"""
import dataclasses
import datetime
import hashlib
import pathlib
import subprocess
import tempfile
import urllib.parse

from source import CACHE, Cannot

MIRRORS = ("http://deb.debian.org/debian/", "http://deb.debian.org/debian-security/")
# Mirrors drop a file when a newer version replaces it. Debian's snapshots keep every file.
SNAPSHOTS = "https://snapshot.debian.org/archive/%s/%s/"
DATE = "%Y%m%dT%H%M%SZ"
APT_HELPER = "/usr/lib/apt/apt-helper"  # downloads with apt's proxy settings


@dataclasses.dataclass(frozen=True)
class Pin:
    sha256: str
    path: str  # pool/main/j/jansson/libjansson-dev_2.14-2_arm64.deb
    date: str  # of the list, for Debian's snapshots

    @property
    def name(self) -> str:
        return self.path.rpartition("/")[2]


def read(file: pathlib.Path) -> list[Pin]:
    """The line `date 20261226T000000Z` says when all files were in the archive."""
    rows = [words for line in file.read_text().splitlines() if (words := line.partition("#")[0].split())]
    date = next(value for key, value in rows if key == "date")
    return [Pin(sha256, path, date) for sha256, path in rows if sha256 != "date"]


def mirrors() -> list[str]:
    """Those that apt uses on this machine, and then Debian's own, since a machine need not have one for security updates."""
    listed = subprocess.run(["apt-get", "indextargets", "--no-release-info", "--format", "$(REPO_URI)"], check=True, capture_output=True,
                            text=True)
    return list(dict.fromkeys([*listed.stdout.split(), *MIRRORS]))


def fetch(pin: Pin) -> pathlib.Path:
    """The file in the cache. The first run downloads it."""
    file = CACHE / "pinned" / pin.sha256[:16] / pin.name
    if file.exists() and hashlib.sha256(file.read_bytes()).hexdigest() == pin.sha256:
        return file
    file.parent.mkdir(parents=True, exist_ok=True)
    archive = "debian-security" if pin.path.startswith("pool/updates/") else "debian"
    # A file that was new on the day of the list is only in a later snapshot.
    later = (datetime.datetime.strptime(pin.date, DATE) + datetime.timedelta(days=2)).strftime(DATE)
    for root in [*mirrors(), SNAPSHOTS % (archive, pin.date), SNAPSHOTS % (archive, later)]:
        with tempfile.TemporaryDirectory(dir=file.parent) as scratch:
            part = pathlib.Path(scratch, pin.name)
            got = subprocess.run([APT_HELPER, "-oAPT::Sandbox::User=", "download-file", root + urllib.parse.quote(pin.path), part,
                                  "SHA256:" + pin.sha256], check=False, capture_output=True)
            if got.returncode == 0:
                return part.rename(file)
    raise Cannot("%s is on no mirror with the SHA-256 %s; check the network, or pin the current version" % (pin.path, pin.sha256))

# SPDX-License-Identifier: Apache-2.0
"""The source packages of Debian from which the libraries for macOS and WebAssembly are compiled."""
import pathlib
import re
import subprocess
import tempfile
import time
import urllib.parse

import debian
import pinned
from source import ROOT, Cannot

FILE = ROOT / "tools" / "portable_pins.txt"
HEAD = "# Written by `%s`. tools/pinned.py describes the format.\n"
BOOKWORM = ["http://deb.debian.org/debian bookworm", "http://deb.debian.org/debian-security bookworm-security"]
TRIXIE = ["http://deb.debian.org/debian trixie", "http://deb.debian.org/debian-security trixie-security"]
# The versions of the program for Linux. Some mirrors lack Debian 12's source of zlib.
SOURCES = [(BOOKWORM, ["jansson", "libevent", "libyaml", "nghttp2", "openssl"]), (TRIXIE, ["zlib"])]


def of(package: str) -> list[pinned.Pin]:
    """The archive of its authors, then that of Debian's patches, if any."""
    return [pin for pin in pinned.read(FILE) if pin.name.startswith(package + "_")]


def newest(sources: list[str], names: list[str]) -> list[tuple[str, str]]:
    """The SHA-256 and path of the archives of the newest versions."""
    with tempfile.TemporaryDirectory() as state:
        pathlib.Path(state, "lists", "partial").mkdir(parents=True)
        listed = pathlib.Path(state, "sources.list")
        listed.write_text("".join("deb-src [signed-by=%s] %s main\n" % (debian.KEYRING, source) for source in sources))
        apt = ["apt-get", *debian.QUIET, "-oDir::Etc::SourceList=%s" % listed, "-oDir::Etc::SourceParts=/dev/null",
               "-oDir::State::lists=%s/lists" % state, "-oDir::Cache=" + state, "-oAcquire::ForceHash=SHA256"]
        for words in (["--error-on=any", "update"], ["--print-uris", "--only-source", "source", *names]):
            run = subprocess.run([*apt, *words], cwd=state, stdout=subprocess.PIPE, text=True, check=False)
            if run.returncode != 0:
                raise Cannot("apt cannot read the source lists of Debian; check the network, and install debian-archive-keyring")
    found = re.findall(r"/(pool/\S+\.tar\.\w+)' \S+ \d+ SHA256:(\w+)", run.stdout)
    return [(sha256, urllib.parse.unquote(path)) for path, sha256 in found]


def renew(unpatched: list[str]) -> None:
    for name in set(unpatched) - {name for _, names in SOURCES for name in names}:
        raise Cannot("%s is not a package of %s" % (name, FILE.name))
    text = HEAD % " ".join(["tools/build-portable pin", *unpatched]) + time.strftime("date %Y%m%dT000000Z\n", time.gmtime())
    for sources, names in SOURCES:
        text += "".join("%s %s\n" % (sha256, path) for sha256, path in newest(sources, names)
                        if ".orig." in path or path.split("/")[-2] not in unpatched)
    FILE.write_text(text)

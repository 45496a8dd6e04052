# SPDX-License-Identifier: Apache-2.0
"""One release of the last commit, which `make release` makes in a clone and pushes to a registry on loopback.

It is kept in build-tested until the next commit, so all suites and later runs test the same files.
To make it in advance, run `python3 -m lab.tested_release` in tests/.
"""
import dataclasses
import fcntl
import json
import shutil

from lab.programs import ROOT
from lab.registry import Registry, free_port
from lab.releases import clone, git, make

FOLDER = ROOT / "build-tested"
CHECKOUT, STORAGE, RECORD = FOLDER / "steellb", FOLDER / "registry", FOLDER / "release.json"
FILES = CHECKOUT / "build" / "release"
PROGRAM = FOLDER / "src" / "steellb"  # the program for amd64, under its usual name


@dataclasses.dataclass
class Release:
    commit: str
    port: int  # of the registry, which the chart and the manifest name
    downloads: str  # the URL in the manifest for krew


def _make(commit):
    shutil.rmtree(FOLDER, ignore_errors=True)
    PROGRAM.parent.mkdir(parents=True)
    with Registry(STORAGE) as registry:
        release = Release(commit, registry.port, f"http://127.0.0.1:{free_port()}")
        done = make(clone(ROOT, CHECKOUT), "release", REGISTRY=registry.host, DOWNLOADS=release.downloads)
    assert done.returncode == 0, done.stdout
    shutil.copy(FILES / "steellb-linux-amd64", PROGRAM)
    RECORD.write_text(json.dumps(dataclasses.asdict(release)))
    return release


def made():
    (ROOT / "build").mkdir(exist_ok=True)
    with open(ROOT / "build" / "tested.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        commit = git(ROOT, "rev-parse", "HEAD")
        kept = Release(**json.loads(RECORD.read_text())) if RECORD.exists() else None
        return kept if kept and kept.commit == commit else _make(commit)


if __name__ == "__main__":
    print(made())

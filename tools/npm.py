# SPDX-License-Identifier: Apache-2.0
"""Packages of the npm registry for checks, pinned by the hashes of a lock file. No script of a package runs during the installation."""
import hashlib
import pathlib
import shutil
import subprocess
import tempfile

from source import CACHE, Cannot

NODE_MIN = (18, 18)


def require_node() -> None:
    for program in ("node", "npm"):
        if shutil.which(program) is None:
            raise Cannot("%s is not installed" % program)
    version = subprocess.run(["node", "--version"], capture_output=True, text=True, check=True).stdout.strip()
    if tuple(map(int, version.lstrip("v").split(".")[:2])) < NODE_MIN:
        raise Cannot("Node.js %s is older than %d.%d" % (version, *NODE_MIN))


def install(project: pathlib.Path) -> pathlib.Path:
    """The node_modules, in the cache, of a folder with package.json and package-lock.json. The first run fetches them."""
    require_node()
    folder = CACHE / ("npm-%s-%s" % (project.name, hashlib.sha256((project / "package-lock.json").read_bytes()).hexdigest()[:16]))
    if not folder.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
            part = shutil.copytree(project, pathlib.Path(scratch, "part"))
            got = subprocess.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier", "--loglevel=error"],
                                 cwd=part, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
            if got.returncode != 0:
                raise Cannot("%s cannot be had from npm: %s" % (project.name, "; ".join(got.stdout.strip().splitlines()[:3])))
            if not folder.exists():  # another run may have fetched it meanwhile
                part.rename(folder)
    return folder / "node_modules"

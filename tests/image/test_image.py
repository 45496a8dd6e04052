# SPDX-License-Identifier: Apache-2.0
"""What the image is made of, and that it comes out the same each time."""
import hashlib
import json
import os
import subprocess
import sys

import pytest

import pypi
from containers import FOLDER, make_image
from lab.programs import PATIENCE

SIZE_MAX = 16 << 20  # unpacked
SPDX_TOOLS = "spdx-tools==0.8.5"


def digests():
    files = [f for f in (*(FOLDER / "oci").rglob("*"), FOLDER / "steellb.tar", FOLDER / "steellb.spdx.json") if f.is_file()]
    return {f.relative_to(FOLDER): hashlib.sha256(f.read_bytes()).hexdigest() for f in files}


def test_reproducible(layout):
    first = digests()
    make_image()
    assert digests() == first


def test_archive(layout):
    """skopeo can read the archive for `docker load`."""
    archive = f"docker-archive:{FOLDER / 'steellb.tar'}"
    inspect = ["skopeo", "inspect", "--config", archive]
    config = json.loads(subprocess.run(inspect, check=True, capture_output=True).stdout)
    assert (config["os"], config["architecture"]) == ("linux", "amd64")
    assert config["config"]["Entrypoint"] == ["/steellb"]
    assert "User" not in config["config"]  # MetalLB's speaker needs root for its capability


def test_files(layout):
    """The program and what it needs: no shell, no setuid or setgid files, nothing large."""
    root = FOLDER / "root"
    files = [f for f in root.rglob("*") if f.is_file() and not f.is_symlink()]
    executable = {f.name for f in files if os.access(f, os.X_OK)}
    assert {name for name in executable if ".so" not in name} == {"steellb"}
    assert not [f for f in files if f.stat().st_mode & 0o7022]
    assert {os.readlink(root / name) for name in ("controller", "speaker", "kubectl-steellb", "configmaptocrs")} == {"steellb"}
    assert sum(f.stat().st_size for f in files) < SIZE_MAX


@pytest.mark.parametrize("role", ["controller", "speaker"])
def test_entry_point(box, role):
    container = box.run("/" + role, "--help")
    assert container.process.wait(PATIENCE) == 0, container.log()
    assert container.log().startswith("Usage of ")


# --- the bill of materials ---


@pytest.fixture(scope="session")
def spdx_tools():
    """The validator of the SPDX project."""
    return pypi.install(SPDX_TOOLS)


def test_bill_is_valid(layout, spdx_tools):
    check = [sys.executable, "-m", "spdx_tools.spdx.clitools.pyspdxtools", "--infile", FOLDER / "steellb.spdx.json"]
    result = subprocess.run(check, env={**os.environ, "PYTHONPATH": str(spdx_tools)}, capture_output=True, text=True)
    assert result.returncode == 0, result.stdout + result.stderr


def test_bill_is_complete(layout):
    """The bill lists each package with a dpkg record in the image, and our program with its checksum."""
    packages = {p["name"]: p for p in json.loads((FOLDER / "steellb.spdx.json").read_text())["packages"]}
    records = {f.name: f.read_text() for f in (FOLDER / "root/var/lib/dpkg/status.d").iterdir()}
    program = hashlib.sha256((FOLDER / "root" / "steellb").read_bytes()).hexdigest()
    assert packages.pop("steellb")["checksums"] == [{"algorithm": "SHA256", "checksumValue": program}]
    assert packages.keys() == records.keys()
    assert all(f"\nVersion: {packages[name]['versionInfo']}\n" in text for name, text in records.items())

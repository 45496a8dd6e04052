# SPDX-License-Identifier: Apache-2.0
"""Scanners look up vulnerabilities by the release in a package URL."""
import pytest

import sbom


@pytest.mark.parametrize("name, version", [("debian", "12"), ("debian", "13"), ("ubuntu", "24.04")])
def test_package_url_names_the_release_of_the_build(monkeypatch, name, version):
    monkeypatch.setattr("platform.freedesktop_os_release", lambda: {"ID": name, "VERSION_ID": version})
    url = sbom.purl({"Package": "zlib1g", "Version": "1:1.3", "Architecture": "amd64"}, "amd64")
    assert url == f"pkg:deb/{name}/zlib1g@1%3A1.3?arch=amd64&distro={name}-{version}"

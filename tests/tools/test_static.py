# SPDX-License-Identifier: Apache-2.0
"""The pins of the static program, as far as they can be checked without a download."""
import pytest

import sbom
import static
from source import Cannot


@pytest.mark.parametrize("arch", static.ARCHES.values(), ids=static.ARCHES)
def test_every_package_is_pinned(arch):
    """Otherwise run `tools/sysroot --renew`."""
    assert static.pins(arch).keys() == {*static.licences(), *static.BUILD_ONLY}


def test_architectures_have_the_same_versions():
    """A release has one licenses.txt for all of them."""
    versions = [{name: pin.name.split("_")[1].partition("+b")[0] for name, pin in static.pins(arch).items()}
                for arch in static.ARCHES.values()]
    assert all(other == versions[0] for other in versions)


@pytest.mark.parametrize("package, release", [("libssl-dev", "debian-12"), ("libmnl-dev", "debian-13")])
def test_package_url_names_the_release_of_the_pin(monkeypatch, package, release):
    monkeypatch.setattr("platform.freedesktop_os_release", lambda: {"ID": "ubuntu", "VERSION_ID": "24.04"})
    assert sbom.purl({"Package": package, "Version": "1", "Architecture": "armhf"}, "armhf", pinned=True).endswith("distro=" + release)


def test_missing_compiler(monkeypatch):
    monkeypatch.setenv("PATH", "")
    with pytest.raises(Cannot, match="arm-linux-gnueabihf-gcc is not installed; run `tools/deps armv7`"):
        static.tool(static.ARCHES["armv7"], "gcc")

# SPDX-License-Identifier: Apache-2.0
"""The static program for Linux: its architectures, the pinned packages that it is made of, and their licences."""
import contextlib
import dataclasses
import hashlib
import os
import pathlib
import platform
import shutil
import subprocess
import tempfile

import debian
import pinned
from source import CACHE, ROOT, Cannot

PACKAGES = ROOT / "deploy" / "image" / "packages.txt"
PINS = ROOT / "deploy" / "image" / "pins.txt"
# Not in the program: the kernel's headers, and the shared libraries of the unit tests, because Debian has no static cmocka.
BUILD_ONLY = ("linux-libc-dev", "libc6", "libcmocka-dev", "libcmocka0")
# The copyright files of packages refer to these texts, of which base-files has a copy.
COMMON_LICENCES = ("Apache-2.0", "LGPL-2.1", "GPL-2")


@dataclasses.dataclass(frozen=True)
class Arch:
    name: str
    debian: str
    triplet: str
    cpu_family: str  # as meson, QEMU and the kernel name it
    link: str = "-static-pie"
    c_args: tuple[str, ...] = ()


ARCHES = {arch.name: arch for arch in (
    Arch("amd64", "amd64", "x86_64-linux-gnu", "x86_64"),
    Arch("arm64", "arm64", "aarch64-linux-gnu", "aarch64"),
    # glibc 2.36 cannot start a static PIE on this machine. The libraries have a time_t of 32 bits, and Debian 13's compiler selects 64.
    Arch("armv7", "armhf", "arm-linux-gnueabihf", "arm", link="-static", c_args=("-U_TIME_BITS",)),
)}


def release_of(package: str) -> tuple[str, str]:
    """The name and number of the Debian release from which a package is pinned. Debian 12 has no libmnl.a."""
    return ("trixie", "13") if package == "libmnl-dev" else ("bookworm", "12")


def package_list() -> list[list[str]]:
    return [line.split() for line in PACKAGES.read_text().splitlines() if line and not line.startswith("#")]


def licences() -> dict[str, str]:
    """{package: licence} for the static program and its image."""
    return {row[2]: row[1] for row in package_list() if len(row) > 2}


def pins(arch: Arch) -> dict[str, pinned.Pin]:
    """By the name of the package."""
    return {pin.name.partition("_")[0]: pin for pin in pinned.read(PINS) if pin.name.endswith(("_%s.deb" % arch.debian, "_all.deb"))}


def debs(arch: Arch) -> dict[str, pathlib.Path]:
    """{package: file} for the packages of licences()."""
    known = pins(arch)
    return {name: pinned.fetch(known[name]) for name in licences()}


def tree(arch: Arch) -> pathlib.Path:
    """The folder in the cache with all pinned packages of an architecture, unpacked. Other pins give another folder."""
    return unpacked(arch.name, list(pins(arch).values()))


def unpacked(name: str, wanted: list[pinned.Pin]) -> pathlib.Path:
    folder = CACHE / ("sysroot-%s-%s" % (name, digest(" ".join(pin.sha256 for pin in wanted))))
    if not folder.exists():
        files = [pinned.fetch(pin) for pin in wanted]
        with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
            part = pathlib.Path(scratch, "part")
            debian.unpack(files, part)
            _mend_links(part)
            with contextlib.suppress(OSError):  # another run was faster
                part.rename(folder)
    return folder


def digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:16]


def _mend_links(folder: pathlib.Path) -> None:
    """Absolute links would lead to the host's libraries. Without the links to missing shared libraries, meson takes the archives."""
    for link in [path for path in folder.rglob("*") if path.is_symlink()]:
        target = link.readlink()
        if target.is_absolute():
            link.unlink()
            link.symlink_to(os.path.relpath(folder / target.relative_to("/"), link.parent))
    for link in list(folder.rglob("*.so")):
        if not link.exists():
            link.unlink()


def tool(arch: Arch, name: str) -> str:
    """A program of the toolchain, such as gcc."""
    command = "%s-%s" % (arch.triplet, name)
    if shutil.which(command) is None:
        raise Cannot("%s is not installed; run `tools/deps %s`" % (command, arch.name))
    return command


def emulator(arch: Arch) -> list[str]:
    """The command that runs programs of an architecture; empty for that of this machine."""
    if arch.cpu_family == platform.machine():
        return []
    command = "qemu-" + arch.cpu_family
    if shutil.which(command) is None:
        raise Cannot("%s is not installed; run `tools/deps emulator`" % command)
    # The arm64 build signs its return addresses. This option makes QEMU check them with a much faster algorithm than its default.
    return [command, "-cpu", "max,pauth-impdef=on"] if arch.cpu_family == "aarch64" else [command]


def built_program(arch: Arch) -> pathlib.Path:
    built = ROOT / ("build-linux-" + arch.name) / "src" / "steellb"
    if not built.exists():
        raise Cannot("there is no program for %s; run `tools/build linux-%s src/steellb`" % (arch.name, arch.name))
    return built


def put_program(arch: Arch, target: pathlib.Path) -> None:
    """Writes the program without its symbols."""
    built = built_program(arch)
    target.parent.mkdir(parents=True, exist_ok=True)
    subprocess.run([tool(arch, "strip"), "--remove-section=.comment", "-o", target, built], check=True)


def put_symbols(arch: Arch, target: pathlib.Path) -> None:
    """Writes the symbols and line tables that put_program leaves out."""
    subprocess.run([tool(arch, "objcopy"), "--only-keep-debug", built_program(arch), target], check=True)
    target.chmod(0o644)


def is_library(package: str) -> bool:
    return package.endswith("-dev")


def libraries(arch: Arch) -> dict[str, dict[str, str]]:
    """{package: fields of its control file} for the libraries in the program."""
    return {name: debian.fields(debian.control(deb)) for name, deb in debs(arch).items() if is_library(name)}


def notices(arch: Arch) -> str:
    """The copyright file of each library in the program, and the name of its source."""
    parts = []
    for name, fields in libraries(arch).items():
        title = "%s %s, a source package of Debian %s" % (*debian.source_of(fields), release_of(name)[1])
        parts.append(section(title, tree(arch) / "usr" / "share" / "doc" / name / "copyright"))
    return ("The program is linked statically with the libraries below. Their sources are in Debian's archive and at\n"
            "snapshot.debian.org. To link it with a changed library, build it from the source of SteelLB; see\n"
            "deploy/image/README.md there.\n\n" + "".join(parts))


def section(title: str, file: pathlib.Path) -> str:
    return "%s\n%s\n\n%s\n\n" % (title, "=" * len(title), file.read_text(encoding="utf-8").rstrip("\n"))


def licence_texts(arch: Arch) -> str:
    """What must accompany the program where it is passed on alone."""
    common = [section(str(file), file) for file in (pathlib.Path("/usr/share/common-licenses", name) for name in COMMON_LICENCES)]
    return section("SteelLB", ROOT / "LICENSE") + section("NOTICE", ROOT / "NOTICE") + notices(arch) + "".join(common)

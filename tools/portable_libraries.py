# SPDX-License-Identifier: Apache-2.0
"""The libraries of the command for macOS and WebAssembly, compiled from Debian's source packages.

Each is cached by its pins, its recipe and the compiler, since OpenSSL takes minutes.
"""
import collections.abc
import dataclasses
import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import pinned
import portable_pins
import zig
from source import CACHE, Cannot

PROGRAMS = ["cmake", "make", "patch", "perl"]
JOBS = "-j%d" % len(os.sched_getaffinity(0))

# A TLS client with the algorithms that Go's servers offer. Certificates are in /etc/ssl/cert.pem; the openssl.cnf beside that file is
# for Apple's LibreSSL. The seed is from /dev/urandom, since zig lacks the headers of CommonCrypto.
OPENSSL = """--prefix=/usr/local --openssldir=/etc/ssl no-autoload-config no-shared no-tests no-asm no-async no-dso no-module no-engine
    no-legacy no-ui-console no-aria no-bf no-blake2 no-camellia no-cast no-cmac no-cmp no-cms no-comp no-ct no-dgram no-dh no-dsa no-dtls
    no-ec2m no-gost no-idea no-md4 no-mdc2 no-nextprotoneg no-ocb no-ocsp no-psk no-rc2 no-rc4 no-rmd160 no-scrypt no-seed no-siphash
    no-siv no-sm2 no-sm3 no-sm4 no-srp no-srtp no-ts no-whirlpool --with-rand-seed=devrandom
    CPPFLAGS=-DOPENSSL_NO_APPLE_CRYPTO_RANDOM CC=zig-cc AR=zig-ar RANLIB=zig-ranlib CFLAGS=-O2""".split()
OPENSSL_TARGETS = {"darwin-amd64": "darwin64-x86_64", "darwin-arm64": "darwin64-arm64", "wasm": "linux-generic32"}
SHA256_OBJECTS = ["crypto/sha/libcrypto-lib-sha256.o", "crypto/libcrypto-lib-mem_clr.o"]


@dataclasses.dataclass(frozen=True)
class Recipe:
    """Paths are patterns below the source."""
    package: str
    commands: list[list[str]]
    archives: list[str]
    headers: list[str]  # files, and folders that are merged
    license: str


def cmake(target: zig.Target, options: str, goals: str) -> list[list[str]]:
    system = "Darwin" if target.system == "darwin" else "Generic"
    settings = ["CMAKE_SYSTEM_NAME=" + system, "CMAKE_SYSTEM_PROCESSOR=" + target.cpu, "CMAKE_BUILD_TYPE=None", "CMAKE_C_COMPILER=zig-cc",
                "CMAKE_C_FLAGS=-O2 -ffile-prefix-map={source}=.", "CMAKE_AR={tools}/zig-ar", "CMAKE_RANLIB={tools}/zig-ranlib",
                "CMAKE_INSTALL_NAME_TOOL=false", "CMAKE_POLICY_VERSION_MINIMUM=3.5", "BUILD_SHARED_LIBS=OFF", *options.split()]
    return [["cmake", "-GNinja", "-Bout", *("-D" + setting for setting in settings)], ["ninja", "-Cout", *goals.split()]]


def openssl(target: zig.Target) -> Recipe:
    commands = [["perl", "Configure", OPENSSL_TARGETS[target.name], *OPENSSL], ["make", "build_generated"]]
    if target.system == "wasi":  # only the hash of the election
        commands[0].append("no-threads")
        commands += [["make", *SHA256_OBJECTS], ["zig-ar", "rcs", "libcrypto.a", *SHA256_OBJECTS]]
    else:
        commands += [["make", "--silent", "libcrypto.a", "libssl.a"]]
    return Recipe("openssl", commands, ["lib*.a"], ["include/openssl"], "LICENSE.txt")


def recipes(target: zig.Target) -> collections.abc.Iterator[Recipe]:
    """Each may use those before it."""
    yield openssl(target)
    yield Recipe("jansson", cmake(target, "JANSSON_BUILD_DOCS=OFF JANSSON_WITHOUT_TESTS=ON JANSSON_EXAMPLES=OFF", "jansson"),
                 ["out/lib/libjansson.a"], ["out/include/jansson*.h"], "LICENSE")
    yield Recipe("libyaml", cmake(target, "BUILD_TESTING=OFF", "yaml"), ["out/libyaml.a"], ["include/yaml.h"], "License")
    if target.system == "wasi":
        return
    # Its CMake project needs a file that Debian removes. For Darwin, the script would call Apple's libtool.
    zlib = ["env", "CC=zig-cc", "AR=zig-ar", "RANLIB=zig-ranlib", "CFLAGS=-O2", "./configure", "--static", "--uname=unknown"]
    yield Recipe("zlib", [zlib, ["make", "libz.a"]], ["libz.a"], ["zlib.h", "zconf.h"], "LICENSE")
    nghttp2 = cmake(target, "ENABLE_LIB_ONLY=ON ENABLE_STATIC_LIB=ON ENABLE_SHARED_LIB=OFF ENABLE_DOC=OFF", "nghttp2_static")
    # The project also enables C++, for programs that are not built here.
    nghttp2[0] += ["-DCMAKE_CXX_COMPILER=zig-cc", "-DCMAKE_TRY_COMPILE_TARGET_TYPE=STATIC_LIBRARY"]
    yield Recipe("nghttp2", nghttp2, ["out/lib/libnghttp2.a"], ["lib/includes/nghttp2", "out/lib/includes/nghttp2"], "COPYING")
    yield Recipe("libevent", cmake(target, """EVENT__LIBRARY_TYPE=STATIC EVENT__DISABLE_TESTS=ON EVENT__DISABLE_REGRESS=ON
                     EVENT__DISABLE_SAMPLES=ON EVENT__DISABLE_BENCHMARK=ON EVENT__DISABLE_DEBUG_MODE=ON EVENT__FORCE_KQUEUE_CHECK=OFF
                     OPENSSL_INCLUDE_DIR={openssl}/include OPENSSL_CRYPTO_LIBRARY={openssl}/lib/libcrypto.a
                     OPENSSL_SSL_LIBRARY={openssl}/lib/libssl.a""", "event_core_static event_extra_static event_openssl_static"),
                 ["out/lib/libevent_*.a"], ["include/event2", "out/include/event2"], "LICENSE")


def unpack(pins: list[pinned.Pin], source: pathlib.Path) -> None:
    """The release of the authors, with Debian's patches if they are pinned."""
    source.mkdir()
    for pin in pins:
        subprocess.run(["tar", "--extract", "--no-same-owner", "--file", pinned.fetch(pin), "--directory", source,
                        "--strip-components=%d" % (".orig." in pin.name)], check=True)
    series = source / "debian/patches/series"
    for line in series.read_text().splitlines() if series.exists() else []:
        if patch := line.partition("#")[0].strip():
            subprocess.run(["patch", "--quiet", "--strip=1", "--input", series.parent / patch], cwd=source, check=True)


def compile_into(folder: pathlib.Path, recipe: Recipe, target: zig.Target, pins: list[pinned.Pin], built: dict[str, pathlib.Path]) -> None:
    print("compiling %s for %s" % (recipe.package, target.name), file=sys.stderr)
    with tempfile.TemporaryDirectory(dir=folder.parent) as scratch:
        source, tools, part = (pathlib.Path(scratch, name) for name in ("source", "tools", "part"))
        unpack(pins, source)
        zig.write_tools(target, tools)
        for command in recipe.commands:
            words = [word.format(source=source, tools=tools, **built) for word in command]
            run = subprocess.run(words, cwd=source, env={**zig.environment(tools), "MAKEFLAGS": JOBS}, stdout=subprocess.PIPE,
                                 stderr=subprocess.STDOUT, text=True, check=False)
            if run.returncode != 0:
                raise Cannot("%s does not compile for %s:\n%s" % (recipe.package, target.name, run.stdout[-4000:]))
        for place, patterns in ((part / "lib", recipe.archives), (part / "include", recipe.headers)):
            place.mkdir(parents=True)
            for path in (path for pattern in patterns for path in source.glob(pattern)):
                if path.is_dir():
                    shutil.copytree(path, place / path.name, dirs_exist_ok=True)
                else:
                    shutil.copy(path, place)
        shutil.copy(source / recipe.license, part / "LICENSE")
        part.rename(folder)


def install(target: zig.Target) -> dict[str, pathlib.Path]:
    """For each source package a folder of the cache, with include/, lib/ and LICENSE. The first run compiles them."""
    built: dict[str, pathlib.Path] = {}
    (CACHE / "portable").mkdir(parents=True, exist_ok=True)
    with open(CACHE / "portable" / (target.name + ".lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # another checkout may compile the same
        for recipe in recipes(target):
            pins = portable_pins.of(recipe.package)
            used = [folder.name for package, folder in built.items() if "{%s}" % package in repr(recipe)]
            key = repr((recipe, [pin.sha256 for pin in pins], used, target, zig.PACKAGE, zig.FLAGS))
            folder = CACHE / "portable" / ("%s-%s-%s" % (recipe.package, target.name, hashlib.sha256(key.encode()).hexdigest()[:16]))
            if not folder.exists():
                compile_into(folder, recipe, target, pins, built)
            built[recipe.package] = folder
    return built

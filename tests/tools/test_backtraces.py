# SPDX-License-Identifier: Apache-2.0
"""src/core/base/crash.c in a small program. It is no unit test, because cmocka and the sanitizers handle these signals themselves."""
import fcntl
import os
import re
import signal
import subprocess

import pytest

from lab.programs import ROOT

SOURCES = ["tests/tools/crasher.c", *(f"src/core/base/{name}.c" for name in ("crash", "fd", "system_linux", "thread"))]


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    made = tmp_path_factory.mktemp("crasher") / "crasher"
    subprocess.run(["cc", "-D_GNU_SOURCE", "-Isrc/core", "-funwind-tables", "-ffunction-sections", "-Wl,--gc-sections", *SOURCES,
                    "-o", made],
                   cwd=ROOT, check=True)
    return made


def run(*command, stderr=subprocess.PIPE):
    return subprocess.run(["prlimit", "--core=0", "--stack=1000000", *command], stderr=stderr, text=True, check=False, timeout=30)


@pytest.mark.parametrize("where", [(), ("thread",)], ids=["main", "thread"])
@pytest.mark.parametrize("how, frames", [("write", "culprit caller"), ("call", "culprit caller"), ("abort", "culprit caller"),
                                         ("overflow", "culprit culprit"), ("corrupt", "culprit")])
def test_the_backtrace_names_the_function(program, where, how, frames):
    done, cause = run(program, how, *where), signal.SIGABRT if how == "abort" else signal.SIGSEGV
    assert done.returncode == -cause and f"cause={cause.name}" in done.stderr and "version=1.2.3" in done.stderr
    lines = subprocess.run(["addr2line", "-fe", program], input="\n".join(re.findall(r"0x\w+", done.stderr)), check=True,
                           capture_output=True, text=True).stdout.splitlines()
    assert frames in " ".join(lines[::2])


def test_a_full_or_closed_log_does_not_change_the_end(program):
    reader, writer = os.pipe()
    os.write(writer, bytes(fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ)))
    assert run(program, "write", stderr=writer).returncode == -signal.SIGSEGV
    os.close(reader)
    assert run(program, "write", stderr=writer).returncode == -signal.SIGSEGV
    os.close(writer)

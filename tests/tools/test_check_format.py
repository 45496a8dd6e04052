# SPDX-License-Identifier: Apache-2.0
import shutil

import pytest
from tree import SPDX, check, write

GOOD = SPDX + "int a(int b)\n{\n    return b;\n}\n"
needs_release = pytest.mark.skipif(not shutil.which("clang-format-22"), reason="clang-format-22 is not installed")


@needs_release
def test_good(tmp_path):
    write(tmp_path, {"src/core/base/a.c": GOOD, "tests/unit/core/base/test_a.c": GOOD, "bench/a.c": GOOD})
    assert check("format", tmp_path) == (0, "format: 3 files, clean\n")


@needs_release
def test_bad_indent(tmp_path):
    write(tmp_path, {"src/core/base/a.c": GOOD, "src/core/base/b.c": GOOD.replace("    return", "\treturn"),
                     "tests/b.c": GOOD.replace("int b", "int  b")})
    status, output = check("format", tmp_path)
    assert status == 1
    assert "src/core/base/b.c:3: not as clang-format" in output and "tests/b.c:2: not as" in output
    assert "src/core/base/a.c" not in output


def test_no_license(tmp_path):
    write(tmp_path, {"src/core/base/a.h": GOOD[len(SPDX):]})
    status, output = check("format", tmp_path)
    assert status == 1 and "src/core/base/a.h:1: no SPDX line" in output

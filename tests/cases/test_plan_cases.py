# SPDX-License-Identifier: Apache-2.0
"""Each folder in plan/ is a test. check.py describes the format."""
import pathlib

import pytest

from cases import check
from lab.folder import binary

CASES = sorted(path.parent for path in pathlib.Path(__file__).parent.glob("plan/*/want.json"))


@pytest.mark.quick("Allocation, election and readiness give the expected plans")
@pytest.mark.parametrize("case", CASES, ids=lambda case: case.name)
def test_plan(case):
    difference = check.run([binary()], case)
    assert difference is None, difference

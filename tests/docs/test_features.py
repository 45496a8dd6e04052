# SPDX-License-Identifier: Apache-2.0
"""Each feature of docs/internals/features.md has one of the kinds of proof that the page defines, and the tests that it names exist."""
import pytest

from lab.pages import ROOT
from tables import quoted, rows

pytestmark = pytest.mark.ci

ROWS = rows(ROOT / "docs" / "internals" / "features.md")


@pytest.mark.parametrize("test", sorted({test for row in ROWS for test in quoted(row.get("test", ""))}))
def test_named_test_exists(test):
    name, _, function = test.partition("::")
    assert (ROOT / name).exists(), "no such file"
    assert not function or f"\ndef {function}(" in (ROOT / name).read_text(), "no such function"


def test_each_feature_has_a_proof():
    defined = {row["proof"] for row in ROWS if "meaning" in row}
    features = [row for row in ROWS if "feature" in row]
    assert {row["proof"] for row in features} == defined
    assert [row["feature"] for row in features if row["proof"] != "not run" and not quoted(row["test"])] == []

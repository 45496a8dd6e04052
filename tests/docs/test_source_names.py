# SPDX-License-Identifier: Apache-2.0
"""The files and steps of `explain` that the pages name are those of the source."""
import re

import pytest

from lab.pages import ROOT

pytestmark = pytest.mark.ci

FILES = sorted((ROOT / "src").rglob("*.c"))
SOURCE = re.sub(r'"\s+"', "", "\n".join(path.read_text() for path in FILES))  # with adjacent strings joined


def test_files_in_dependencies():
    named = set(re.findall(r"`(\w+\.c)`", (ROOT / "docs" / "internals" / "dependencies.md").read_text()))
    assert named and named - {path.name for path in FILES} == set()


def test_steps_of_explain():
    manual = (ROOT / "man" / "steellb-explain.1").read_text()
    listed = re.search(r"^In JSON, the steps\n.*?^are named\n(.*?)^\.Sh", manual, re.MULTILINE | re.DOTALL)[1]
    names = re.findall(r"\w+", " ".join(re.findall(r"^\.Li (.*)", listed, re.MULTILINE)))
    assert set(names) == set(re.findall(r'plan_step_(?:add|problem)\(\s*[^,]+,\s*"(\w+)"', SOURCE))

# SPDX-License-Identifier: Apache-2.0
"""The files and steps of `explain` that the pages name are those of the source."""
import re

from lab.pages import ROOT

FILES = sorted((ROOT / "src").rglob("*.c"))
SOURCE = re.sub(r'"\s+"', "", "\n".join(path.read_text() for path in FILES))  # with adjacent strings joined


def test_files_in_dependencies():
    named = set(re.findall(r"`(\w+\.c)`", (ROOT / "docs" / "internals" / "dependencies.md").read_text()))
    assert named and named - {path.name for path in FILES} == set()


def test_steps_of_explain():
    listed = re.search(r"^The steps are\n(.*?)^\.El", (ROOT / "man" / "steellb-explain.1").read_text(), re.MULTILINE | re.DOTALL)[1]
    assert set(re.findall(r"^\.It Li (\w+)", listed, re.MULTILINE)) == set(re.findall(r'plan_step_add\(\s*[^,]+,\s*"(\w+)"', SOURCE))

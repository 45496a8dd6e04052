# SPDX-License-Identifier: Apache-2.0
"""docs/internals/architecture.md names the modules, files and functions that src has."""
import pathlib
import re

import pytest

pytestmark = pytest.mark.ci

ROOT = pathlib.Path(__file__).resolve().parents[2]
SRC = ROOT / "src"
PAGE = (ROOT / "docs/internals/architecture.md").read_text()


def section(title):
    return PAGE.split("\n## %s\n" % title)[1].split("\n## ")[0]


def rows(text):
    """The names in each cell of each row."""
    return [[re.findall(r"`([\w/.]+)`", cell) for cell in line.split("|")[1:-1]] for line in text.splitlines() if line.startswith("| `")]


def files_of(name):
    return list(SRC.glob("*/" + name + ("" if name.endswith((".c", ".h", ".def", ".build")) else ".[ch]")))


def test_every_module_has_a_row():
    listed = [name for row in rows(section("Find something by its name")) for name in row[0]]
    assert sorted(listed) == sorted([path.name for path in SRC.glob("*/*") if path.is_dir()] + ["main.c"])


def test_the_picture_and_the_tables_have_the_groups_of_the_tree():
    """tools/check-layers lets a module include only earlier rows. With the tables in this order, a group uses only those below it."""
    picture = [(group, set(modules.split())) for group, modules in re.findall(r"^src/(\w+)/ .*  (.+)$", PAGE, re.MULTILINE)]
    tables = [(part.split()[0].lower(), {row[0][0] for row in rows(part)} - {"main.c"})
              for part in section("Find something by its name").split("\n### ") if rows(part)]
    assert tables == picture[::-1]
    assert dict(picture) == {group.name: {module.name for module in group.iterdir()} for group in SRC.iterdir() if group.is_dir()}


def test_named_files_exist():
    names = [name for name in re.findall(r"`(\w+/[\w.*]+)`", PAGE) if any(SRC.glob("*/" + name.split("/")[0]))]
    assert len(names) > 30
    assert [name for name in names if not files_of(name)] == []


@pytest.mark.parametrize("row", rows(section("Three paths through the code")), ids=lambda row: row[0][0])
def test_functions_of_a_path_are_defined_in_its_files(row):
    module, text = "", ""
    for name in row[0]:
        module = name.split("/")[0] if "/" in name else module
        text += files_of("%s/%s.c" % (module, name.split("/")[-1]))[0].read_text()
    for function in (name for name in row[1] if re.fullmatch(r"\w+_\w+", name)):
        assert re.search(r"^\w[^;(]*\b%s\([^;]*?\)\n\{" % function, text, re.MULTILINE), function


@pytest.mark.parametrize("folder", ["tools", "tests/lab"])
def test_the_index_of_a_folder_names_files_that_exist(folder):
    cells = re.findall(r"\|([^|\n]*)\|$", (ROOT / folder / "README.md").read_text(), re.MULTILINE)
    names = re.findall(r"`([^`]+)`", "".join(cells))
    assert names and [name for name in names if not list((ROOT / folder).glob(name))] == []

# SPDX-License-Identifier: Apache-2.0
"""Links resolve, each page is reachable, and each code block names its language."""
import re
import subprocess

import pytest
import yaml

from lab.folder import binary
from lab.netns import ENV
from lab.pages import LANGUAGES, PAGES, ROOT, anchors, blocks, links, without_blocks

READ = [*PAGES, ROOT / "CONTRIBUTING.md", ROOT / "SECURITY.md", ROOT / "bench" / "README.md", ROOT / "deploy" / "README.md"]


@pytest.mark.parametrize("page", READ, ids=lambda page: page.relative_to(ROOT).as_posix())
def test_links(page):
    for link in links(page):
        if "://" in link:
            continue
        name, _, anchor = link.partition("#")
        target = (page.parent / name).resolve() if name else page
        assert target.exists(), f"{link}: no such file"
        assert not anchor or anchor in anchors(target), f"{link}: no such heading"


def test_every_page_is_in_the_readme():
    assert {f"docs/{page.name}" for page in PAGES[1:]} <= {link.split("#")[0] for link in links(PAGES[0])}


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_blocks(page):
    for block in blocks(page):
        assert block.language in LANGUAGES, f"{block.place}: ```{block.language}"
        if block.language == "yaml":
            assert list(yaml.safe_load_all(block.text)), block.place


def known(program, word):
    """Whether a make target or steellb command that the text mentions exists."""
    if program == "make":
        return re.search(rf"^([\w-]+ )*{word}( [\w-]+)*:", (ROOT / "Makefile").read_text(), re.MULTILINE)
    told = subprocess.run([binary(), "help"], env=ENV, check=True, text=True, stdout=subprocess.PIPE).stdout
    return re.search(rf"^  {word} ", told, re.MULTILINE)


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_commands_in_sentences(page):
    for text in re.findall(r"`((?:make|(?:kubectl )?steellb) [a-z][a-z-]*)", without_blocks(page.read_text())):
        assert known(*text.removeprefix("kubectl ").split()), text

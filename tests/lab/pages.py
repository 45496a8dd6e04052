# SPDX-License-Identifier: Apache-2.0
"""Parses the code blocks and links of README.md and the pages under docs/.

    ```sh           commands, each of which succeeds
    ```console      commands after `$ `, each with its output; `...` stands for any lines
    ```yaml         an object; with a first line `# NAME.yaml`, a file that later commands read
    ```mermaid      a diagram
    ```text         anything else
"""
import dataclasses
import functools
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
PAGES = [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]
LANGUAGES = {"sh", "console", "yaml", "text", "js", "mermaid"}


@dataclasses.dataclass(frozen=True)
class Block:
    page: str
    section: str
    line: int
    language: str
    text: str

    @property
    def place(self):
        return f"{self.page}:{self.line}"

    def file(self):
        """(name, text) if the block is a file, else None."""
        first = re.match(r"# ([\w./-]+\.(?:yaml|conf))\n", self.text)
        return (first[1], self.text) if first else None

    def commands(self):
        """[(command, lines that it prints, or None where only success counts)]"""
        if self.language == "sh":
            whole = self.text.replace("\\\n", "")
            return [(line, None) for line in whole.splitlines() if line.strip() and not line.startswith("#")]
        if self.language == "console":
            parts = re.split(r"^\$ ", self.text.replace("\\\n", ""), flags=re.MULTILINE)
            assert parts[0] == "", f"{self.place}: a console block begins with a command"
            return [(lines[0], lines[1:]) for lines in (part.splitlines() for part in parts[1:])]
        return []


def without_blocks(text):
    return re.sub(r"^```.*?^```$", "", text, flags=re.MULTILINE | re.DOTALL)


@functools.cache
def blocks(page):
    """The code blocks of the page at that path, in order."""
    found, section, inside = [], "", None
    for number, line in enumerate(page.read_text().splitlines(), 1):
        if inside:
            if line == "```":
                name = page.relative_to(ROOT).as_posix()
                found.append(Block(name, section, inside[0], inside[1], "".join(text + "\n" for text in inside[2])))
                inside = None
            else:
                inside[2].append(line)
        elif line.startswith("```"):
            inside = (number, line[3:], [])
        elif line.startswith("#"):
            section = line.lstrip("# ")
    assert inside is None, f"{page}: a block has no end"
    return found


def first_pool():
    """The manifest of the tutorial's pool and its advertisement."""
    return next(block.text for block in blocks(ROOT / "docs" / "getting-started.md") if block.section == "The pool")


def anchors(page):
    """The anchors that GitHub generates for the headings. Those of a man page exist only on the site."""
    headings = re.findall(r"^\.S[hs] (.*)$" if page.suffix == ".1" else r"^#+ (.*)$", without_blocks(page.read_text()), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", re.sub(r"\[(.*?)\]\(.*?\)", r"\1", h)).strip().lower().replace(" ", "-") for h in headings}


def links(page):
    return re.findall(r"\]\(([^)\s]+)\)", without_blocks(page.read_text()))

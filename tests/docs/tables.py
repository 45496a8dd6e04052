# SPDX-License-Identifier: Apache-2.0
"""Reads the tables of a page."""
import re

from lab.pages import without_blocks


def cells(line):
    return [cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]]


def rows(page, *headings):
    """The rows of all tables below these nested headings, or of the whole page, each as a dict by the titles of its columns."""
    text = without_blocks(page.read_text())
    for heading in headings:
        found = re.search(rf"^(#+) {re.escape(heading)}\n(.*?)(?=^(?!\1#)#+ |\Z)", text, re.MULTILINE | re.DOTALL)
        assert found, f"{page.name} has no heading {heading}"
        text = found[2]
    found = []
    for table in re.findall(r"(?:^\|.*\n)+", text, re.MULTILINE):
        titles, _, *body = map(cells, table.splitlines())
        for row in body:
            assert len(row) == len(titles), f"{page.name}: the row does not fit its table: {row}"
            found.append(dict(zip(titles, row, strict=True)))
    return found


def quoted(cell):
    """The words that a cell has in backquotes."""
    return re.findall(r"`([^`]+)`", cell)

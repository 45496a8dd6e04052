# SPDX-License-Identifier: Apache-2.0
"""A cell of a table holds a short sentence, not a paragraph."""
import re

import pytest

from lab.pages import PAGES
from tables import rows

pytestmark = pytest.mark.ci

LONGEST = 160  # characters, without the targets of links


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_cells_are_short(page):
    shown = [re.sub(r"\[(.*?)\]\(\S*?\)", r"\1", cell) for row in rows(page) for cell in row.values()]
    too_long = [f"{len(cell)}: {cell}" for cell in shown if len(cell) > LONGEST]
    if too_long:
        pytest.fail("shorten these, or make them a paragraph below the table:\n" + "\n".join(too_long), pytrace=False)

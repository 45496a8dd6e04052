# SPDX-License-Identifier: Apache-2.0
"""The markers that say which target of make runs a test. pyproject.toml describes them."""
NAMES = ("quick", "ci", "full", "release", "portability", "plugins")


def of(item):
    return {mark.name for mark in item.iter_markers() if mark.name in NAMES}


def default(item, mark):
    """Call this from the hook pytest_itemcollected in the conftest.py of a folder."""
    if not of(item):
        item.add_marker(mark)

# SPDX-License-Identifier: Apache-2.0
"""Lets tests write `from lab import netns`. The `pythonpath` setting would do the same, but pytest 6 (Ubuntu 22.04) lacks it."""
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(folder) for folder in (ROOT / "tests", ROOT / "tools") if str(folder) not in sys.path]

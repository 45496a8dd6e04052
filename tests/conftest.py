# SPDX-License-Identifier: Apache-2.0
"""Sets the import path for pytest 6 (Ubuntu 22.04), which ignores `pythonpath` in pyproject.toml."""
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(folder) for folder in (ROOT / "tests", ROOT / "tools") if str(folder) not in sys.path]

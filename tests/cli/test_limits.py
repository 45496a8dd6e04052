# SPDX-License-Identifier: Apache-2.0
"""The limits for files in docs/limits.md."""
import json
import os

import pytest
from lab.objects import pool


@pytest.mark.parametrize("excess", [0, 1])
def test_size_of_a_json_object(steellb, tmp_path, excess):
    path = tmp_path / "pool.json"
    path.write_text(json.dumps(pool("home", "192.0.2.0/29"))[:-1].ljust((16 << 20) + excess - 1) + "}")
    result = steellb("plan", "-f", path)
    assert "pool.json:1: one object is larger than 16 MiB" in result.err if excess else "home" in result.out


def test_size_of_a_file(steellb, tmp_path):
    path = tmp_path / "sparse.yaml"
    path.touch()
    os.truncate(path, (1 << 30) + 1)
    error = steellb("plan", "-f", path).err
    assert "sparse.yaml" in error and "large" in error

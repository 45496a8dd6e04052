# SPDX-License-Identifier: Apache-2.0
"""The limits for files in the man pages."""
import json
import os
import socket
import threading

import pytest
from lab.objects import pool

pytestmark = pytest.mark.ci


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


@pytest.mark.parametrize("excess", [0, 1])
@pytest.mark.parametrize("start, most, end", [("kind: Other\napiVersion: v1\na: ", 511, "\n"),
                                              ('{"kind": "Other", "apiVersion": "v1", "a": ', 512, "}")])
def test_depth_of_an_object(steellb, start, most, end, excess):
    """The object itself counts as a level only in YAML."""
    lists = most + excess
    result = steellb("plan", "-f", "-", stdin=(start + "[" * lists + "]" * lists + end).encode())
    assert ("512" in result.err) == bool(excess), result.err


@pytest.mark.linux
@pytest.mark.parametrize("excess, said", [(0, "contains a NUL byte"), (1, "too large")])
def test_size_of_a_kubeconfig(steellb, tmp_path, excess, said):
    path = tmp_path / "sparse"
    path.touch()
    os.truncate(path, (64 << 20) + excess)
    error = steellb("plan", "--kubeconfig", path).err
    assert "sparse" in error and said in error


@pytest.mark.linux
@pytest.mark.parametrize("count, said", [(64, "'last' is not an ADDRESS"), (65, "name 1 to 64 addresses")])
def test_arguments_of_probe(steellb, count, said):
    """The last argument is invalid, so that nothing is sent."""
    assert said in steellb("probe", *["192.0.2.1"] * (count - 1), "last").err


@pytest.mark.linux
@pytest.mark.parametrize("excess, said", [(0, "read to the end"), (1, "too long")])
def test_size_of_a_status(steellb, tmp_path, monkeypatch, excess, said):
    def answer():
        with listener.accept()[0] as connection:
            connection.recv(4096)
            connection.sendall(b'{"error": "read to the end"}'.rjust((64 << 20) + excess))

    monkeypatch.chdir(tmp_path)  # the path of a socket must be short
    with socket.create_server("control", family=socket.AF_UNIX) as listener:
        threading.Thread(target=answer, daemon=True).start()
        assert said in steellb("status", "--control-socket=control").err

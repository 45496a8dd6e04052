# SPDX-License-Identifier: Apache-2.0
"""What must be the same with every C library, and what the command for macOS says about the parts that need Linux."""
import json

import pytest

from manifests import cluster, l2, pool, web


@pytest.mark.parametrize("command", ["run", "controller", "speaker", "pin", "probe"])
def test_help_lists_the_commands_that_refuse(steellb, absent, command):
    result = steellb(command, "--help")
    if command in absent:
        assert (result.status, result.out, result.err.count("\n")) == (2, "", 1)
        assert result.err.startswith(f"steellb {command}: this command needs Linux; ")
    else:
        assert result.status == 0


@pytest.mark.parametrize("words", [["status"], ["status", "bgp"], ["explain", "web", "-f", "-"]], ids=" ".join)
def test_a_speaker_on_this_machine(steellb, absent, tmp_path, words):
    objects = "".join("---\n%s\n" % json.dumps(o) for o in (*cluster(), pool("home", "192.0.2.0/29"), l2(), *web()))
    result = steellb(*words, f"--control-socket={tmp_path}/none", stdin=objects.encode())
    if absent:
        assert (result.status, result.out, result.err.count("\n")) == (2, "", 1)
        assert f"needs Linux; to ask those of a cluster, use `kubectl steellb {words[0]}`" in result.err
    else:
        assert "is `steellb run` running" in result.err


@pytest.mark.parametrize("address, is_valid", [
    ("192.0.2.0", True), ("2001:0db8::0001", True), ("2001:db8::192.0.2.1", True), ("192.0.2.01", False), ("0192.0.2.1", False),
    ("2001:db8::192.0.02.1", False), ("2001:00db8::1", False), ("2001:db8::1%1", False)])
def test_addresses_are_read_as_go_reads_them(steellb, write, address, is_valid):
    result = steellb("check", "-f", write("pool.yaml", pool("home", f"{address}-{address}"), l2()))
    assert result.status == (0 if is_valid else 1), result.out


def test_large_input_from_a_pipe(steellb, write):
    """Its size is not known before, so the buffer grows several times."""
    path = write("in.yaml", *cluster(), pool("home", "192.0.2.0/29"), l2(), *web())
    piped = steellb("plan", "-f", "-", stdin=b"# padding\n" * 50000 + path.read_bytes())
    assert "192.0.2.0" in piped.out and piped.out == steellb("plan", "-f", path).out

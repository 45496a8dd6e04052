# SPDX-License-Identifier: Apache-2.0
"""Every command has a man page, which lists the same options as its --help."""
import pathlib
import re
import shutil
import subprocess

import pytest

MAN = pathlib.Path(__file__).resolve().parents[2] / "man"
NOT_IN_ONE = {"--help"}  # MetalLB's roles accept it but do not list it


def commands_of(steellb):
    return re.findall(r"^  ([\w-]+) ", steellb("help").out, re.MULTILINE)


def options_of_help(steellb, *words):
    """The options that begin a line of --help; the roles, which take Go's syntax, print them with one dash, on stderr."""
    result = steellb(*words, "--help")
    lines = re.findall(r"^ +((?:-\w, )?--?[a-z][a-z0-9-]+)", result.out + result.err, re.MULTILINE)
    names = {name for line in lines for name in line.split(", ")}
    return {"-" + name for name in names} if result.err else names


def options_of_page(command):
    text = (MAN / f"steellb-{command}.1").read_text(encoding="utf-8")
    found = set()
    for item in re.findall(r"^\.It (Fl .*)$", text, re.MULTILINE):
        for flags in re.findall(r"Fl ((?:-?[\w-]+)(?: , -[\w-]+)*)", item):
            found |= {"-" + flag for flag in flags.split(" , ")}
    return found


def test_options(steellb, absent):
    for command in sorted(set(commands_of(steellb)) - set(absent)):
        said = options_of_help(steellb, command)
        if command == "status":
            said |= options_of_help(steellb, command, "--cluster")
        page = options_of_page(command)
        assert page - {"-h"} - NOT_IN_ONE == said - {"-h"} - NOT_IN_ONE, command


def test_the_list_of_commands(steellb):
    text = (MAN / "steellb.1").read_text(encoding="utf-8")
    for command in commands_of(steellb):
        assert f"\n.It Cm {command}" in text, command
        assert f"\n.Xr steellb-{command} 1" in text, command


@pytest.mark.ci
@pytest.mark.linux
@pytest.mark.parametrize("page", sorted(MAN.glob("*.1")), ids=lambda p: p.stem)
def test_page_is_right(page):
    if shutil.which("mandoc") is None:
        pytest.skip("no mandoc")
    r = subprocess.run(["mandoc", "-Tlint", "-Wwarning", page], stdout=subprocess.PIPE, text=True, check=False)
    assert (r.returncode, r.stdout) == (0, "")

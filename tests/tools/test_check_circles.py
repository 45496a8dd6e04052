# SPDX-License-Identifier: Apache-2.0
import subprocess

from tree import ROOT


def check(build, module="a", **files):
    """The exit status and output for one module of C files, each compiled by itself."""
    folder = build / "src" / "group" / module
    folder.mkdir(parents=True)
    objects = []
    for name, text in files.items():
        (folder / (name + ".c")).write_text(text)
        objects.append(str(folder / (name + ".c.o")))
        subprocess.run(["gcc", "-c", folder / (name + ".c"), "-o", objects[-1]], check=True)
    subprocess.run(["ar", "rc", folder / "liba.a", *objects], check=True)
    run = subprocess.run([ROOT / "tools" / "check-circles", build], capture_output=True, text=True, check=False)
    return run.returncode, run.stdout


def test_calls_that_go_one_way(tmp_path):
    status, output = check(tmp_path, top="void low(void); void top(void); void top(void) { low(); }",
                           low="void low(void); void low(void) {}")
    assert (status, output) == (0, "circles: 2 files, clean\n")


def test_a_circle(tmp_path):
    status, output = check(tmp_path, x="void y(void); void x(void); void x(void) { y(); }",
                           y="void z(void); void y(void); void y(void) { z(); }",
                           z="void x(void); void z(void); void z(void) { x(); }")
    assert status == 1
    assert "a circle: a/x.c, a/y.c, a/z.c\n    a/x.c needs a/y.c\n" in output


def test_an_accepted_pair(tmp_path):
    files = {"kube_client": "void f(void); void c(void); void c(void) { f(); }",
             "kube_fetch": "void c(void); void f(void); void f(void) { c(); }"}
    assert check(tmp_path / "listed", "kube", **files) == (0, "circles: 2 files, clean\n")
    assert check(tmp_path / "other", "http", **files)[0] == 1


def test_without_a_build(tmp_path):
    run = subprocess.run([ROOT / "tools" / "check-circles", tmp_path], capture_output=True, text=True, check=False)
    assert run.returncode == 2 and "no objects" in run.stderr

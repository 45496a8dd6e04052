# SPDX-License-Identifier: Apache-2.0
"""tools/run-tests and tests/conftest.py, with the real pytest, pytest-xdist and meson on small sample projects."""
import dataclasses
import importlib.machinery
import importlib.util
import os
import re
import shutil
import signal
import subprocess
import sys

import pytest

import suite_commands
import suites
from lab.netns import tell_crash, until
from suite_results import counts, summary
from suites import Step, Suite, Target
from tree import ROOT, write

loader = importlib.machinery.SourceFileLoader("run_tests", str(ROOT / "tools" / "run-tests"))
run_tests = importlib.util.module_from_spec(importlib.util.spec_from_loader("run_tests", loader))
loader.exec_module(run_tests)

BUILT = Step("build-x", ["true"], "build-x")
HEAD = "import os, pathlib, subprocess, time, unittest, pytest\npytestmark = pytest.mark.quick('It works')\n"


@pytest.fixture(autouse=True)
def tree(tmp_path, monkeypatch):
    write(tmp_path, {name: (ROOT / name).read_text() for name in ("pyproject.toml", "tests/conftest.py")})
    (tmp_path / "tests/lab").symlink_to(ROOT / "tests/lab")
    (tmp_path / "tools").mkdir()
    shutil.copy(ROOT / "tools/rootless", tmp_path / "tools")
    monkeypatch.setattr(run_tests, "ROOT", tmp_path)
    monkeypatch.setattr(run_tests, "LOGS", tmp_path)
    for name in "CI", "NO_BUILD", "SUMMARY_FILE":
        monkeypatch.delenv(name, raising=False)
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    yield tmp_path
    signal.signal(signal.SIGINT, before)


def script(name, text, *needs):
    return Suite(name, ["sh", "-c", text], list(needs))


def sample(text, **options):
    write(run_tests.ROOT, {"tests/net/test_a.py": HEAD + text + "\n"})
    return suites.pytest("net", "net", "quick", BUILT, **options)


def run(*stage, timeout=120, **options):
    return run_tests.Run(Target([list(stage)], timeout=timeout, **options)).all()


# --- results ---


@pytest.mark.parametrize("workers", [1, 2])
@pytest.mark.parametrize("text, want", [
    ("def test_a(): pass\ndef test_b(): assert 0\ndef test_c(): pytest.skip('no')", "2 passed, 1 failed, 1 skipped"),
    ("@pytest.fixture\ndef f(): yield; assert 0\ndef test_a(f): assert 0", "1 passed, 1 failed"),
    ("pytest.skip('no', allow_module_level=True)", "1 passed, 0 failed, 1 skipped"),
    ("@pytest.mark.parametrize('x', ['a.py::b'])\ndef test_a(x): pass", "2 passed, 0 failed"),
    ("import nothing", r"\d passed, [12] failed"),
    ("def test_a(): os._exit(0)", r"\d passed, [12] failed"),
], ids=["outcomes", "fails twice", "skipped file", "odd name", "broken file", "pytest dies"])
def test_read_pytest(tree, text, want, workers):
    write(tree, {"tests/net/test_b.py": HEAD + "def test_good(): pass\n"})
    assert re.fullmatch(want, counts(run(sample(text, workers=workers), may_retry=False)))


def test_a_suite_without_tests_fails():
    assert counts(run(sample(""))) == "0 passed, 1 failed"


def test_a_test_needs_one_tier(capsys):
    assert counts(run(sample("@pytest.mark.full\ndef test_a(): pass"))) == "0 passed, 1 failed"
    assert "test_a needs exactly one of the markers" in capsys.readouterr().out


@pytest.mark.parametrize("ci, want", [("", "1 passed, 1 failed, 1 skipped"), ("true", "1 passed, 2 failed")])
def test_read_meson(tree, monkeypatch, ci, want):
    ends = {"good": "true", "crash": "exit 99", "lacking": 'echo "# cannot run: no namespace"'}
    write(tree, {"meson.build": "project('x')\n" + "".join(
        f"test('a/{name}', find_program('sh'), args: ['-c', 'echo 1..1; echo ok 1; {end}'], protocol: 'tap', suite: 'unit')\n"
        for name, end in ends.items())})
    monkeypatch.setenv("CI", ci)
    lines = summary(run(suites.meson("unit", Step("setup", ["meson", "setup", "b"], "b"), "--suite=unit")), with_claims=False)
    assert lines[-1] == want and any(line.startswith("failed: a/crash: ") for line in lines) and "no namespace" in str(lines)


def test_all_suites_are_counted(tree, capsys):
    results = run(script("a", "echo fine"), script("b", "echo wrong; exit 1"), script("c", "exit 3"), background=[script("d", "exit 4")])
    assert summary(results, False) == ["failed: b: wrong", "failed: c: exit status 3", "failed: d: exit status 4", "1 passed, 3 failed"]
    assert "| wrong" in capsys.readouterr().out and (tree / "a.log").read_text() == "fine\n"


def test_the_report_of_an_earlier_run_is_not_read():
    suite = sample("def test_a(): pass")
    assert counts(run(suite)) == "1 passed, 0 failed"
    assert counts(run(dataclasses.replace(suite, command=["true"]))) == "0 passed, 1 failed"


def test_the_summary_says_what_was_proved():
    bodies = [("A", "pass"), ("B", "pass"), ("B", "assert 0"), ("C", "pytest.skip('no FRR')"),
              ("D", "pass"), ("D", "pytest.skip('no nft')"), ("E", "pytest.skip('no FRR')")]
    text = "del pytestmark\n" + "".join(f"@pytest.mark.quick('{claim}')\ndef test_{i}(): {body}\n"
                                        for i, (claim, body) in enumerate(bodies))
    assert [" ".join(line.split()) for line in summary(run(sample(text, has_peers=False)), True)[1:8]] == [
        "passed A.", "FAILED B.", "NOT RUN C.", "NOT RUN E.", "not run: no FRR (test_3 and 1 more)",
        "IN PART D.", "not run: no nft (test_5)"]


@pytest.mark.parametrize("log, shown", [("1/9 Compiling\n2/9 Linking\n", " 2/9"), ("..s. [ 50%]\n.F", " (6 done)"), ("nodes...\n", "")])
def test_progress(log, shown):
    assert suite_commands.progress_in(log) == shown


# --- prerequisites ---


@pytest.mark.parametrize("text, fails", [
    ("def test_a(): pytest.skip('no FRR')", True),
    ("@pytest.mark.skipif(True, reason='no FRR')\ndef test_a(): pass", True),
    ("from lab.programs import Cannot\n@pytest.fixture\ndef f(): raise Cannot('no FRR')\ndef test_a(f): pass", True),
    ("raise unittest.SkipTest('no FRR')", True),
    ("def test_a(): pytest.skip('not applicable: no FRR')", False),
], ids=["skip", "skipif", "fixture", "import", "not applicable"])
def test_a_missing_prerequisite_fails_only_in_ci(tree, text, fails):
    write(tree, {"tests/net/test_b.py": HEAD + "def test_good(): pass\n"})
    command = [*sample(text).command, "tests/net"]
    for ci in "", "true":
        done = subprocess.run(command, cwd=tree, env=dict(os.environ, CI=ci), capture_output=True, text=True)
        assert (done.returncode != 0) == bool(ci and fails) and "no FRR" in done.stdout, done.stdout


@pytest.mark.parametrize("ci, want", [("", "0 passed, 0 failed, 2 skipped"), ("true", "0 passed, 2 failed")])
def test_a_failed_download_is_not_repeated_and_gives_its_reason(tree, monkeypatch, ci, want):
    monkeypatch.setenv("CI", ci)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tree / "cache"))
    monkeypatch.setenv("PIP_NO_INDEX", "1")
    suite = sample("from lab import programs\ndef test_a(): programs.folder_of('etcd')", has_peers=False)
    offline = script("script", "echo skipped: offline; echo more; exit 77")
    suite.needs.append(Step("get", offline.command))
    results = run(suite, offline)
    assert counts(results) == want and all("offline" in result.reason for result in results)


def test_nothing_runs_on_a_broken_build(tree):
    broken = Step("build-y", ["sh", "-c", "echo >>builds; exit 1"], "build-y")
    results = run(script("a", "true", broken), script("b", "true", broken), script("c", "true", BUILT))
    assert summary(results, False)[1:] == ["failed: b: not run, because build-y failed", "1 passed, 2 failed"]
    assert (tree / "builds").read_text() == "\n"


def test_builds_are_not_counted_and_can_be_left_out(monkeypatch):
    monkeypatch.setenv("NO_BUILD", "1")
    assert counts(run(script("a", "true", Step("build-y", ["false"], "build-y")))) == "1 passed, 0 failed"


# --- retries ---


def fails_once(message, then="pass", **options):
    write(run_tests.ROOT, {"message": message})
    return sample(f"""@pytest.mark.parametrize("mood", ["a - b"])
def test_once(mood):
    if not os.path.exists("seen"):
        open("seen", "w").close()
        print(open("message").read())
        assert 0
    {then}""", **options)


@pytest.mark.parametrize("message, then, has_peers, may_retry", [
    ("timed out", "pass", False, True),
    ("timed out", "pass", True, False),
    ("timed out", "assert 0", True, True),
    ("timed out", "pytest.skip('no')", True, True),
    ("==7==ERROR: AddressSanitizer: heap-use-after-free", "pass", True, True),
], ids=["no peers", "release", "fails again", "skips", "crash"])
def test_a_failure_stays_a_failure(capsys, message, then, has_peers, may_retry):
    assert counts(run(fails_once(message, then, has_peers=has_peers), may_retry=may_retry)) == "0 passed, 1 failed"
    assert message in capsys.readouterr().out


def test_a_retry_ends_at_its_first_failure(tree):
    suite = sample("@pytest.mark.parametrize('x', 'abc')\ndef test_a(x):\n    print(x, end='', file=open('runs', 'a'))\n    assert 0")
    assert counts(run(suite)) == "0 passed, 3 failed"
    assert (tree / "runs").read_text() == "abca"


@pytest.mark.parametrize("line, is_crash", [
    ("src/core/base/ip.c:10:5: runtime error: signed integer overflow", True),
    ("==7==ERROR: LeakSanitizer: detected memory leaks", True),
    ("--- speaker (exit status -11), last lines of its log", True),
    ("--- speaker (exit status 99), last lines of its log", True),
    ("E       assert -6 == 0", True),
    ("steellb crashed: SIGBUS", True),
    ("--- speaker (exit status -9), last lines of its log", False),
    ("--- speaker (exit status 1), last lines of its log", False),
    ("E       assert 11 == 0", False),
    ("E       AssertionError: timed out: the route", False),
])
def test_what_is_a_crash(line, is_crash):
    assert bool(run_tests.CRASH.search(line)) == is_crash


@pytest.mark.parametrize("script, is_crash", [("kill -SEGV $$", True), ("exit 99", True), ("kill -KILL $$", False), ("exit 1", False)])
def test_the_lab_tells_of_crashes(capsys, script, is_crash):
    """A test may fail by a timeout, without a word about the program that was to answer."""
    tell_crash(subprocess.run(["sh", "-c", "ulimit -c 0; " + script]))
    assert bool(run_tests.CRASH.search(capsys.readouterr().out)) == is_crash


def test_a_repeat_is_shown_and_counted(tree, monkeypatch, capsys):
    monkeypatch.setitem(suites.TARGETS, "check", lambda: Target([[fails_once("no answer from oak", workers=2)]]))
    monkeypatch.setattr(sys, "argv", ["run-tests", "check"])
    monkeypatch.setenv("SUMMARY_FILE", str(tree / "summary"))
    assert run_tests.main() == 0
    out, closing = capsys.readouterr().out, (tree / "summary").read_text()
    assert closing == "retried: tests/net/test_a.py::test_once[a - b]\n1 passed, 0 failed\n"
    assert "no answer from oak" in out and out.endswith(closing)


@pytest.mark.parametrize("chosen, status", [([], 1), (["good"], 0), (["bad"], 1)])
def test_the_exit_status_of_the_chosen_suites(monkeypatch, chosen, status):
    monkeypatch.setitem(suites.TARGETS, "check", lambda: Target([[script("good", "true")]], [script("bad", "false")]))
    monkeypatch.setattr(sys, "argv", ["run-tests", "check", *chosen])
    assert run_tests.main() == status


def test_a_retry_waits_for_all_other_suites():
    target = Target([[fails_once("late")], [script("later", "test -e net.xml -a ! -e net-again.log")]])
    assert counts(run_tests.Run(target).all()) == "2 passed, 0 failed"


# --- processes ---


def test_two_at_a_time():
    """Each waits for what the other one writes."""
    wait = "touch %s; while [ ! -e %s ]; do sleep 0.01; done"
    assert counts(run(script("one", wait % ("a", "b")), script("two", wait % ("b", "a")))) == "2 passed, 0 failed"


def test_a_background_suite_has_a_low_priority(tree):
    """Each suite is a session. Where the kernel groups processes by session, `nice` alone has no effect."""
    run(background=[script("a", "while grep -qs 'nice 0' /proc/self/autogroup; do sleep 0.01; done; nice")], timeout=20)
    assert int((tree / "a.log").read_text()) == min(19, os.nice(0) + suite_commands.NICE)


def is_dead(pid):
    try:
        return open("/proc/%d/stat" % pid).read().split()[2] == "Z"  # a zombie, not yet reaped
    except FileNotFoundError:
        return True


def test_a_hanging_suite_ends_with_all_it_started(tree):
    results = run(script("a", "trap 'exit 0' INT; sleep 60 & echo $! >pid; wait"), timeout=2)
    assert summary(results, False) == ["failed: a: it did not end in time", "0 passed, 1 failed"]
    until(lambda: is_dead(int((tree / "pid").read_text())), 30, "its end")


WITH_DAEMON = """@pytest.fixture(scope="module")
def daemon():
    process = subprocess.Popen(["sleep", "100"], start_new_session=True)
    yield process
    time.sleep(1)
    process.kill()

def test_hangs(daemon):
    pathlib.Path("pid").write_text(str(daemon.pid))
    time.sleep(100)
"""


@pytest.mark.parametrize("workers", [1, 2])
def test_a_suite_can_stop_its_daemons_before_it_is_ended(tree, monkeypatch, workers):
    """The labs start routers and speakers in sessions of their own, which a signal to the suite's process group does not reach."""
    pid = tree / "pid"

    def interrupt(*_):
        until(lambda: pid.exists() and pid.read_text(), 60, "the daemon")
        raise KeyboardInterrupt
    monkeypatch.setattr(run_tests.concurrent.futures, "wait", interrupt)
    with pytest.raises(KeyboardInterrupt):
        run_tests.Run(Target([[sample(WITH_DAEMON, workers=workers)], [script("later", "true")]])).all()
    until(lambda: is_dead(int(pid.read_text())), 10, "the end of the daemon")
    assert not (tree / "later.log").exists()


def test_a_suite_that_ignores_the_interrupt_is_killed(tree, monkeypatch):
    monkeypatch.setattr(suite_commands, "GRACE", 0.1)
    assert counts(run(script("a", "trap '' INT; sleep 60; touch finished"), timeout=1)) == "0 passed, 1 failed"
    assert not (tree / "finished").exists()


def test_a_report_after_the_last_test_of_a_worker_fails_the_suite(tree):
    write(tree, {"tests/net/conftest.py": """import os
def pytest_sessionfinish(session):
    if hasattr(session.config, "workerinput"):
        print("LeakSanitizer: late", file=open(os.environ["ASAN_OPTIONS"].split("log_path=")[-1] + ".1", "w"), flush=True)
"""})
    assert counts(run(sample("def test_a(): pass", workers=2))) == "1 passed, 1 failed"


# --- .ci/run ---

MAKE = """#!/bin/sh
case $2 in test) set -- %s ;; test-ci) set -- %s ;; esac
[ -z "$2" ] || { echo "retried: net: 1 test"; echo "$2"; } >"$SUMMARY_FILE"
exit $1
"""


@pytest.mark.parametrize("quick, rest, status, line", [
    ("0 '3 passed, 0 failed'", "0 '4 passed, 0 failed'", 0, "7 passed, 0 failed"),
    ("0 '3 passed, 0 failed, 1 skipped'", "0 '4 passed, 0 failed, 2 skipped'", 0, "7 passed, 0 failed, 3 skipped"),
    ("2 '3 passed, 1 failed'", "0 '4 passed, 0 failed'", 1, "7 passed, 1 failed"),
    ("0 '3 passed, 0 failed'", "2 '4 passed, 2 failed'", 1, "7 passed, 2 failed"),
    ("0 '3 passed, 0 failed'", "2", 1, "3 passed, 1 failed"),
])
def test_ci_sums_up_both_parts(tmp_path, quick, rest, status, line):
    write(tmp_path, {".ci/run": (ROOT / ".ci" / "run").read_text(), "tools/deps": "#!/bin/sh\n", "make": MAKE % (quick, rest)})
    for name in (".ci/run", "tools/deps", "make"):
        (tmp_path / name).chmod(0o755)
    done = subprocess.run([tmp_path / ".ci" / "run"], env={"PATH": "%s:/usr/bin:/bin" % tmp_path}, capture_output=True, text=True)
    assert (done.returncode, done.stdout.splitlines()[-1]) == (status, line)
    assert done.stdout.splitlines()[-3] == "retried: net: 1 test"
    assert re.search(r"^make test took 0 min \d+ s, the whole run 0 min \d+ s$", done.stdout, re.MULTILINE)

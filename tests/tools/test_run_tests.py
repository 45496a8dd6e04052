# SPDX-License-Identifier: Apache-2.0
import importlib.machinery
import importlib.util
import os
import re
import subprocess
import sys

import pytest

import suite_lists
import suite_results
from lab.netns import tell_crash, until
from tree import ROOT, write

loader = importlib.machinery.SourceFileLoader("run_tests", str(ROOT / "tools" / "run-tests"))
run_tests = importlib.util.module_from_spec(importlib.util.spec_from_loader("run_tests", loader))
sys.modules["run_tests"] = run_tests
loader.exec_module(run_tests)

MESON = """1/3 unit - steellb:ip   OK    0.10s   19 subtests passed
2/3 unit - steellb:raw  SKIP  0.02s
3/3 unit - steellb:map  FAIL  0.33s   exit status 1

Ok:                 %d
Expected Fail:      0
Fail:               %d
Unexpected Pass:    0
Skipped:            %d
Timeout:            %d
"""


@pytest.mark.parametrize("counts, want", [
    ((12, 0, 0, 0), (12, 0, 0)),
    ((10, 1, 3, 2), (10, 3, 3)),
])
def test_read_meson(counts, want):
    got = suite_results.read_meson(MESON % counts, 0)
    assert (got.passed, got.failed, got.skipped) == want
    assert got.reasons == ["2/3 unit - steellb:raw  SKIP  0.02s"]


@pytest.mark.parametrize("line, want", [
    ("12 passed in 0.53s", (12, 0, 0)),
    ("1 failed, 11 passed in 61.53s (0:01:01)", (11, 1, 0)),
    ("1 failed, 9 passed, 2 skipped, 1 xfailed, 1 warning, 1 error in 1.00s", (9, 2, 3)),
    ("2 errors in 0.10s", (0, 2, 0)),
    ("3 skipped in 0.02s", (0, 0, 3)),
    ("no tests ran in 0.00s", (0, 0, 0)),
    ("", (0, 0, 0)),
])
def test_read_pytest(line, want):
    got = suite_results.read_pytest("..s..\nSKIPPED [1] tests/net/test_a.py:3: needs root\n" + line + "\n", 0)
    assert (got.passed, got.failed, got.skipped) == want
    assert got.reasons == ["SKIPPED [1] tests/net/test_a.py:3: needs root"]


def test_the_summary_names_a_failed_unit_test():
    output = MESON % (1, 1, 1, 0) + "3/3 unit - steellb:map FAIL 0.33s exit status 1\n\nFull log written to testlog.txt\n"
    suite = suite_lists.Suite("unit", [], suite_results.read_meson)
    assert run_tests.failures_of(suite, suite.read(output, 1), "", output) == ["unit: unit - steellb:map FAIL 0.33s exit status 1"]


def test_a_skipped_build_gives_its_reason():
    assert suite_results.read_attempt("/cache/kube\nskipped: no Go\n/cache/talosctl\n", 77).reasons == ["skipped: no Go"]


def test_read_pytest_that_cannot_run():
    got = suite_results.read_pytest("skipped: no right to make namespaces\n", 77)
    assert (got.passed, got.failed, got.skipped) == (0, 0, 1)
    assert got.reasons == ["skipped: no right to make namespaces"]
    suite = suite_lists.Suite("net", [], suite_results.read_pytest)
    assert run_tests.judge(suite, "skipped: no\n", 77)[0].failed == 0


@pytest.mark.parametrize("output, want", [
    ("FAIL 0001: no\n544 passed, 1 failed\n", (544, 1)),
    ("Traceback\n", (0, 0)),
])
def test_read_counts(output, want):
    got = suite_results.read_counts(output, 0)
    assert (got.passed, got.failed) == want


@pytest.mark.parametrize("output, status, failed, word", [
    ("3 passed, 0 failed", 0, 0, ""),
    ("3 passed, 2 failed", 1, 2, ""),
    ("3 passed, 0 failed", 1, 1, "exit status 1"),
    ("3 passed, 0 failed", -11, 1, "exit status -11"),
    ("", 2, 1, "exit status 2"),
    ("", 0, 1, "ran nothing"),
    ("3 passed, 0 failed", None, 1, "no answer in 300 s"),
])
def test_judge(output, status, failed, word):
    suite = suite_lists.Suite("x", [], suite_results.read_counts, timeout=300)
    result, got = run_tests.judge(suite, output, status)
    assert (result.failed, got) == (failed, word)


@pytest.fixture
def logs(tmp_path, monkeypatch):
    monkeypatch.setattr(run_tests, "LOGS", tmp_path)
    return tmp_path


def suite(name, script, needs="", is_build=False, timeout=30):
    read = suite_results.read_status if is_build else suite_results.read_counts
    return suite_lists.Suite(name, ["sh", "-c", script], read, timeout, {}, needs, is_build)


def test_all_suites_are_counted(logs, capsys):
    total = run_tests.run_all([suite("a", "echo 3 passed, 0 failed"), suite("b", "echo 1 passed, 2 failed; exit 1"),
                               suite("c", "exit 3")])
    assert (total.passed, total.failed) == (4, 3)
    out = capsys.readouterr().out
    assert "exit status 3" in out and "| 1 passed, 2 failed" in out
    assert total.failures == ["b: 1 passed, 2 failed", "c: exit status 3"]
    assert (logs / "a.log").read_text() == "3 passed, 0 failed\n"


MOODY = """import pathlib
import pytest

@pytest.mark.parametrize("mood", ["a - b", "c"])
def test_second_time(mood):
    marker = pathlib.Path(__file__).with_name(mood)
    marker.touch() if not marker.exists() else None
    assert marker.read_text() == "" and len(marker.parent.joinpath("runs").read_text()) > %d

def test_good():
    runs = pathlib.Path(__file__).with_name("runs")
    runs.write_text("x" + (runs.read_text() if runs.exists() else ""))
"""


@pytest.mark.parametrize("runs, want", [(0, (3, 0)), (9, (1, 2))])
def test_a_few_failures_are_run_again(logs, monkeypatch, capsys, runs, want):
    """The sample tests pass only after earlier runs, which simulates failures due to machine load."""
    (logs / "tests").mkdir()
    (logs / "tests" / "test_moody.py").write_text(MOODY % runs)
    monkeypatch.setattr(run_tests, "ROOT", logs)
    total = run_tests.run_all([suite_lists.pytest("net", "tests/test_moody.py", "build")])
    assert (total.passed, total.failed) == want
    again = re.findall("passed only when it was run again: (.*)", capsys.readouterr().out)
    assert again == ([] if want[1] else ["tests/test_moody.py::test_second_time[%s]" % mood for mood in ("a - b", "c")])
    assert [line.split(" - Assert")[0] for line in total.failures] == (
        ["net: FAILED tests/test_moody.py::test_second_time[%s]" % mood for mood in ("a - b", "c")] if want[1] else [])


ONCE = """import pathlib

def test_once():
    seen = pathlib.Path(__file__).with_name("seen")
    is_first = not seen.exists()
    seen.touch()
    assert not is_first, seen.with_name("message").read_text()
"""


@pytest.fixture
def fails_once(logs, monkeypatch):
    """Makes a suite whose only test fails with a message the first time, and passes the second time."""
    def make(name, message):
        (logs / "tests").mkdir()
        (logs / "tests" / "test_once.py").write_text(ONCE)
        (logs / "tests" / "message").write_text(message)
        monkeypatch.setattr(run_tests, "ROOT", logs)
        monkeypatch.setattr(suite_lists, "ROOT", logs)
        return suite_lists.pytest(name, "tests/test_once.py", "build")
    return make


@pytest.mark.parametrize("name, message", [("cli", "timed out"), ("net-asan", "==7==ERROR: AddressSanitizer: heap-use-after-free")])
def test_a_failure_stays_a_failure(fails_once, capsys, name, message):
    total = run_tests.run_all([fails_once(name, message)])
    assert (total.passed, total.failed) == (0, 1)
    assert message in capsys.readouterr().out


def test_only_suites_with_real_peers_are_repeated():
    assert not any(suite.may_retry for suite in suite_lists.check_suites())
    repeated = {suite.name for suite in suite_lists.all_suites() + suite_lists.slow_suites() if suite.may_retry}
    assert {"net", "bgp-asan", "cluster-asan", "gossip"} <= repeated and not {"cli-asan", "cli-cfi", "fuzz"} & repeated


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


def test_a_repeat_is_shown_and_counted(fails_once, logs, monkeypatch, capsys):
    suites = [fails_once("net", "no answer from oak")]
    monkeypatch.setitem(suite_lists.LISTS, "check", lambda: suites)
    monkeypatch.setattr(sys, "argv", ["run-tests", "check"])
    monkeypatch.setenv("SUMMARY_FILE", str(logs / "summary"))
    assert run_tests.main() == 0
    out = capsys.readouterr().out
    assert "no answer from oak" in out
    assert out.splitlines()[-2:] == ["tests that were run again: 1, of which 1 passed then", "1 passed, 0 failed"]
    summary = (logs / "summary").read_text()
    assert summary.startswith("retried: net: tests/test_once.py::test_once\n") and out.endswith(summary)
    assert re.search(r"^\d+\t[\d.]+\t[\d.]+\tnet$", (logs / "check.tsv").read_text(), re.MULTILINE)


def test_a_retry_waits_for_all_other_suites(fails_once, logs):
    later = suite("later", f"test ! -e {logs}/net-again.log && echo 1 passed, 0 failed")
    total = run_tests.run_all([fails_once("net", "late"), later])
    assert (total.passed, total.failed, total.recovered) == (2, 0, 1)


def test_the_release_list_counts_every_failure():
    assert not any(one.may_retry for one in suite_lists.timed_last(suite_lists.release_suites(), []))


def test_timed_tests_run_once_and_last_with_the_plain_build(logs, monkeypatch):
    body = "():\n    print('%s', os.environ['STEELLB'].split('/')[-3], file=open('order', 'a'))\n"
    write(logs, {"tests/net/test_a.py": "import os, pytest\n" + "".join(
        f"@pytest.mark.{name}\ndef test_{name}" + body % name for name in ("timed", "portability", "usual"))})
    monkeypatch.setattr(run_tests, "ROOT", logs)
    monkeypatch.setattr(suite_lists, "ROOT", logs)
    suites = [suite_lists.marked("not portability", suite_lists.pytest("net-" + name, "tests/net", name)) for name in ("asan", "tsan")]
    run_tests.run_all(suite_lists.timed_last(suites, []))
    *first, last = (logs / "order").read_text().splitlines()
    assert (sorted(first), last) == (["usual asan", "usual tsan"], "timed build")
    assert len(suite_lists.timed_last(suites, suites)) == 2


def test_nothing_runs_on_a_broken_build(logs, monkeypatch):
    monkeypatch.delenv("NO_BUILD", raising=False)
    total = run_tests.run_all([suite("build-x", "exit 1", "build-x", True), suite("unit-x", "echo 9 passed, 0 failed", "build-x"),
                               suite("unit", "echo 1 passed, 0 failed", "build")])
    assert (total.passed, total.failed) == (1, 2)
    assert total.failures == ["build-x: no output", "unit-x: not run, no build"]


def test_builds_are_not_counted_and_can_be_left_out(logs, monkeypatch):
    monkeypatch.setenv("NO_BUILD", "1")
    total = run_tests.run_all([suite("build-x", "exit 1", "build-x", True), suite("unit-x", "echo 9 passed, 0 failed", "build-x")])
    assert (total.passed, total.failed) == (9, 0)


def test_two_at_a_time(logs, tmp_path):
    """Each waits for what the other one writes."""
    a, b = tmp_path / "a", tmp_path / "b"
    wait = "touch %s; while [ ! -e %s ]; do sleep 0.01; done; echo 1 passed, 0 failed"
    total = run_tests.run_all([suite("one", wait % (a, b)), suite("two", wait % (b, a))])
    assert (total.passed, total.failed) == (2, 0)


def test_a_background_suite_has_a_low_priority(logs):
    """Each suite is a session. Where the kernel groups processes by session, `nice` alone has no effect."""
    script = "f=/proc/self/autogroup; while grep -qs 'nice 0' $f; do sleep 0.01; done; nice"
    one = suite_lists.Suite("a", ["sh", "-c", script], None, timeout=20, is_background=True)
    assert run_tests.run(one)[:2] == ("%d\n" % min(19, os.nice(0) + 10), 0)


@pytest.mark.parametrize("text, want", [
    ("@pytest.mark.portability\ndef test_b(): pass", (1, 0, 0)),
    ("pytest.skip('no', allow_module_level=True)", (1, 0, 1)),
    ("", (1, 1, 0)),
    ("import nothing", (1, 1, 0)),
])
def test_a_file_may_have_none_of_the_chosen_tests(logs, monkeypatch, text, want):
    write(logs, {"tests/net/test_a.py": "def test_a(): pass\n", "tests/net/test_b.py": f"import pytest\n{text}\n"})
    monkeypatch.setattr(run_tests, "ROOT", logs)
    monkeypatch.setattr(suite_lists, "ROOT", logs)
    total = run_tests.run_all(suite_lists.by_file([suite_lists.marked("not portability", suite_lists.pytest("net", "tests/net", "build"))]))
    assert (total.passed, total.failed, total.skipped) == want


def is_dead(pid):
    try:
        return open("/proc/%d/stat" % pid).read().split()[2] == "Z"  # a zombie, not yet reaped
    except FileNotFoundError:
        return True


def test_a_hanging_suite_ends_with_all_it_started(logs):
    total = run_tests.run_all([suite("a", "sleep 60 & echo $! > %s/pid; wait" % logs, timeout=1)])
    assert (total.passed, total.failed) == (0, 1)
    pid = int((logs / "pid").read_text())
    until(lambda: is_dead(pid), 30, "its end")


WITH_DAEMON = """import pathlib, signal, subprocess, time
signal.signal(signal.SIGINT, signal.default_int_handler)
daemon = subprocess.Popen(["sleep", "60"], start_new_session=True)
try:
    pathlib.Path("{pid}").write_text(str(daemon.pid))
    time.sleep(60)
finally:
    daemon.kill()
"""


@pytest.mark.parametrize("is_interrupted", [True, False], ids=["Ctrl-C", "timeout"])
def test_a_suite_can_stop_its_daemons_before_it_is_ended(logs, monkeypatch, is_interrupted):
    """The labs start routers and speakers in sessions of their own, which a signal to the suite's process group does not reach."""
    pid = logs / "pid"

    def interrupt(*_):
        until(lambda: pid.exists() and pid.read_text(), 30, "the daemon")
        raise KeyboardInterrupt
    (logs / "suite.py").write_text(WITH_DAEMON.format(pid=pid))
    hanging = suite("a", f"exec {sys.executable} {logs}/suite.py", timeout=60 if is_interrupted else 5)
    if is_interrupted:
        monkeypatch.setattr(run_tests.concurrent.futures, "wait", interrupt)
        with pytest.raises(KeyboardInterrupt):
            run_tests.run_all([hanging])
    else:
        assert run_tests.run_all([hanging]).failures == ["a: no answer in 5 s"]
    until(lambda: is_dead(int(pid.read_text())), 10, "the end of the daemon")


def test_a_suite_that_ignores_the_interrupt_is_killed(logs, monkeypatch):
    monkeypatch.setattr(run_tests, "GRACE", 0.1)
    assert run_tests.run_all([suite("a", f"trap '' INT; sleep 60; touch {logs}/finished", timeout=1)]).failed == 1
    assert not (logs / "finished").exists()


@pytest.mark.parametrize("which", ["check", "test", "all", "rest", "slow", "release"])
def test_every_suite_has_a_name_of_its_own(which):
    names = subprocess.run([ROOT / "tools" / "run-tests", which, "--list"], capture_output=True, text=True,
                           check=True).stdout.split()
    assert len(names) == len(set(names)) >= 8


def run_by(suites):
    """Each test function that the suites run, with its program and datastore; or the command, for a suite that is not pytest's."""
    found = []
    for one in suites:
        if "pytest" not in one.command:
            found += [] if one.is_build else [" ".join(one.command)]
            continue
        left_out = tuple(word.split("=")[1] for word in one.command if word.startswith(("--deselect=", "--ignore=")))
        for word in (word for word in one.command if word.startswith("tests/")):
            place = ROOT / word.split("::")[0]
            tests = ["%s::%s" % (path.relative_to(ROOT), name) for path in (place.glob("test_*.py") if place.is_dir() else [place])
                     for name in re.findall(r"^def (test_\w+)", path.read_text(), re.MULTILINE)]
            tests = [test for test in tests if test == word or "::" not in word]
            assert tests, word
            found += ["%s %s %s" % (one.env["STEELLB"], one.env.get("DATASTORE", "etcd"), test)
                      for test in tests if not test.startswith(left_out)]
    return found


def test_quick_and_rest_are_all_and_have_no_test_in_common():
    quick, rest, everything = (run_by(suite_lists.LISTS[name]()) for name in ("test", "rest", "all"))
    assert quick and len(set(everything)) == len(everything)
    assert sorted(quick + rest) == sorted(everything)


@pytest.mark.parametrize("which", suite_lists.LISTS)
def test_running_by_file_keeps_every_test(which):
    suites = suite_lists.timed_last(suite_lists.LISTS[which](), [])
    jobs = suite_lists.by_file(suites)
    assert sorted(run_by(jobs)) == sorted(run_by(suites))
    assert len({job.name for job in jobs}) == len(jobs)


def test_the_long_files_come_first():
    files = [job.command[-1].split("::")[0] for job in suite_lists.by_file(suite_lists.rest_suites()) if job.is_part]
    names = [re.sub(r"tests/|test_|\.py", "", file) for file in dict.fromkeys(files)]
    assert set(names[:len(suite_lists.LONG_FILES)]) == set(suite_lists.LONG_FILES)


def test_every_file_of_tests_is_in_a_suite():
    """That of tests/sim is run by meson."""
    files = {str(path.relative_to(ROOT)) for path in ROOT.glob("tests/*/test_*.py") if path.parent.name != "sim"}
    tests = run_by(suite_lists.all_suites() + suite_lists.slow_suites() + suite_lists.release_suites() + suite_lists.plugin_suites())
    assert {test.split()[-1].split("::")[0] for test in tests if "::" in test} == files


def test_all_cluster_tests_run_with_the_sanitizers():
    found = run_by(suite_lists.rest_suites())
    files = {test.split()[-1].split("::")[0] for test in found if "/build-asan/" in test}
    assert set(suite_lists.files_of("cluster")) <= files


def test_the_slow_suites_have_the_portability_tests_that_ci_leaves_out():
    marked = {str(path.relative_to(ROOT)) for path in ROOT.glob("tests/*/test_*.py")
              if path.parent.name != "tools" and "mark.portability" in path.read_text()}
    assert marked == {word for one in suite_lists.slow_suites() if "portability" in one.command for word in one.command if ".py" in word}


@pytest.mark.parametrize("which", ["test", "rest", "all"])
def test_ci_leaves_out_the_portability_tests(which):
    """Some of them compile an earlier release first."""
    jobs = suite_lists.by_file(suite_lists.timed_last(suite_lists.LISTS[which](), []))
    for job in jobs:
        places = [ROOT / word for word in job.command if word.startswith("tests/") and "::" not in word and "pytest" in job.command]
        files = [path for place in places if place.name != "tools" for path in (place.glob("test_*.py") if place.is_dir() else [place])]
        if any("mark.portability" in path.read_text() for path in files):
            assert "not portability" in job.command[len(job.command) - job.command[::-1].index("-m")], job.name


def test_the_seccomp_filter_is_tested_without_the_calls_of_the_sanitizers():
    assert any("/build/src/" in test and "tests/net/test_seccomp.py" in test for test in run_by(suite_lists.all_suites()))


def test_a_file_of_net_is_not_repeated_for_one_test_that_needs_the_plain_build():
    plain = [test.split()[-1] for test in run_by(suite_lists.rest_suites()) if "/build/src/" in test]
    assert [test for test in plain if "net/test_balancing.py" in test] == [
        "tests/net/test_balancing.py::test_a_node_with_ipvs_does_not_balance"]


@pytest.mark.parametrize("source, chosen", [
    ("from lab.folder import is_sanitizer_build\ndef test_a(): is_sanitizer_build()\ndef test_b(): pass\n", ["test_x.py::test_a"]),
    ("def filters(): return 'Seccomp_filters'\ndef test_a(): filters()\ndef test_b(): pass\n", ["test_x.py"]),
    ("SKIP = is_sanitizer_build()\ndef test_a(): assert SKIP\n", ["test_x.py"]),
    ("def test_a(): pass\n", []),
])
def test_which_tests_need_the_plain_build(tmp_path, monkeypatch, source, chosen):
    (tmp_path / "test_x.py").write_text(source)
    monkeypatch.setattr(suite_lists, "ROOT", tmp_path)
    assert suite_lists.needing_plain_build("test_x.py") == chosen


def test_make_test_runs_the_commands_while_it_compiles_the_unit_tests():
    needs = {one.name: one.needs for one in suite_lists.quick_suites()}
    assert needs["cli"] == needs["plan"] == needs["build-program"] != needs["unit"] == needs["build-tests"]


MAKE = """#!/bin/sh
case $2 in test) set -- %s ;; test-rest) set -- %s ;; esac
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


def test_clang_tidy_is_only_in_the_full_run():
    """With an empty cache it alone takes the two minutes that `make check` may take."""
    assert "tidy" in {suite.name for suite in suite_lists.all_suites()} - {suite.name for suite in suite_lists.check_suites()}


def test_what_needs_no_cluster_comes_first():
    names = [suite.name for suite in suite_lists.all_suites()]
    assert max(names.index(name) for name in ("unit", "cli", "net", "bgp")) < names.index("build-kube")


@pytest.mark.parametrize("missing, said", [("", "an hour"), ("kube metallb\n", "a quarter of an hour more, once: kube metallb")])
def test_says_how_long_it_takes(monkeypatch, capsys, missing, said):
    monkeypatch.delenv("NO_BUILD", raising=False)
    monkeypatch.setattr(run_tests.subprocess, "run", lambda *_, **__: subprocess.CompletedProcess([], 0, missing))
    run_tests.announce(suite_lists.all_suites())
    out = capsys.readouterr().out
    assert re.match(r"\d+ suites, up to an hour", out) and said in out
    assert ("quarter of an hour" in out) == bool(missing)

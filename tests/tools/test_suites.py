# SPDX-License-Identifier: Apache-2.0
"""The suites of tools/suites.py select what the tests' own markers promise."""
import collections
import json
import os
import subprocess
import sys

import pytest

from suites import TARGETS
from tree import ROOT

pytestmark = pytest.mark.ci

COLLECT = """import json, sys, pytest
class Plugin:
    def pytest_collection_finish(self, session):
        with open(sys.argv[1], "w") as out:
            json.dump({item.nodeid: [mark.name for mark in item.iter_markers()] for item in session.items}, out)
sys.exit(pytest.main(["--collect-only", "-qq", "-p", "no:cacheprovider"], [Plugin()]))
"""


@pytest.fixture(scope="module")
def markers(tmp_path_factory):
    """The markers of each test. One plain pytest must be able to collect them all, with no variables that name programs."""
    path = tmp_path_factory.mktemp("collected") / "tests.json"
    env = {name: value for name, value in os.environ.items() if not name.endswith(("STEELLB", "_TOOL", "_PROBE"))}
    done = subprocess.run([sys.executable, "-c", COLLECT, path], cwd=ROOT, env=env, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    if "SKIPPED" in done.stdout:
        pytest.skip(done.stdout[done.stdout.index("SKIPPED"):])
    return {test: set(names) for test, names in json.loads(path.read_text()).items()}


def selected(markers, suite):
    if suite.kind != "pytest":
        return [test for test in markers if "pytest" in suite.command and test.startswith(suite.command[-1])]
    expression = compile(suite.command[suite.command.index("-m", 2) + 1], suite.name, "eval")
    return [test for test, names in markers.items()
            if os.path.dirname(test.split("::")[0]) in suite.paths and eval(expression, {}, collections.Counter(names))]


def builds(markers, *targets):
    """The builds with which these targets run each test."""
    found = collections.defaultdict(list)
    for suite in (suite for target in targets for suite in TARGETS[target]().suites()):
        for test in selected(markers, suite):
            found[test].append(suite.needs[0].folder)
    return found


def having(markers, *names):
    return {test for test in markers if markers[test].intersection(names)}


def test_every_file_of_tests_is_collected(markers):
    """Those of tests/sim are run by meson."""
    files = {str(path.relative_to(ROOT)) for path in ROOT.glob("tests/*/test_*.py") if path.parent.name != "sim"}
    assert {test.split("::")[0] for test in markers} == files


@pytest.mark.parametrize("targets, tiers", [("test", "quick"), ("test ci", "quick ci"), ("all", "quick ci full"), ("plugins", "plugins")])
def test_a_target_runs_exactly_its_tiers(markers, targets, tiers):
    found = builds(markers, *targets.split())
    assert set(found) == having(markers, *tiers.split())
    assert [test for test in found if len(set(found[test])) < len(found[test])] == []


@pytest.mark.parametrize("target, marker", [("slow", "portability"), ("release", "release")])
def test_a_target_runs_all_of_its_tier(markers, target, marker):
    assert having(markers, marker) - set(builds(markers, target)) == set()


def test_ci_runs_the_tests_of_the_daemons_once_with_the_sanitizers(markers):
    exceptions = having(markers, "timed", "unsanitized")
    found = builds(markers, "ci")
    for test in having(markers, "quick", "ci"):
        if test.split("/")[1] in ("net", "bgp", "gossip", "cluster"):
            assert found[test] == ["build" if test in exceptions else "build-asan"], test


@pytest.mark.parametrize("marker, build", [("plain", "build"), ("timed", "build"), ("unsanitized", "build"), ("threads", "build-tsan")])
def test_a_marker_gets_its_build(markers, marker, build):
    found, tests = builds(markers, "all"), having(markers, marker) - having(markers, "portability")
    assert tests and [test for test in tests if build not in found[test]] == []


@pytest.mark.parametrize("target", TARGETS)
def test_every_suite_has_tests_and_a_name_of_its_own(markers, target):
    suites = TARGETS[target]().suites()
    assert len({suite.name for suite in suites}) == len(suites)
    assert [suite.name for suite in suites if suite.kind == "pytest" and not selected(markers, suite)] == []


def test_only_make_test_and_ci_use_the_prebuilt_kubernetes():
    assert [name for name in TARGETS if TARGETS[name]().env != {"KUBERNETES": "newest"}] == ["test", "ci"]


def test_the_release_counts_every_failure():
    assert not TARGETS["release"]().may_retry

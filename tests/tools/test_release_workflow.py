# SPDX-License-Identifier: Apache-2.0
"""GitHub skips a job if one that it needs has failed, and by default cancels a matrix at its first failure."""
import yaml

from lab.programs import ROOT

JOBS, SUITES = (yaml.safe_load((ROOT / ".github" / "workflows" / name).read_text())["jobs"] for name in ("release.yml", "test.yml"))
PUBLISHING = {"push", "publish", "page"}


def waits_for(job):
    needs = JOBS[job].get("needs", [])
    direct = {needs} if isinstance(needs, str) else set(needs)
    return direct.union(*map(waits_for, direct))


def test_a_failed_check_hides_no_other():
    assert {job: waits_for(job) for job in set(JOBS) - PUBLISHING if waits_for(job)} == {"mac": {"build"}}
    assert {job["strategy"].get("fail-fast") for job in (*JOBS.values(), *SUITES.values()) if "strategy" in job} == {False}


def test_only_a_tag_that_passed_the_checks_is_published():
    assert JOBS["push"]["if"] == "github.event_name == 'push'"
    assert waits_for("push") == set(JOBS) - PUBLISHING - {"docker"}
    assert all("push" in waits_for(job) for job in PUBLISHING - {"push"})

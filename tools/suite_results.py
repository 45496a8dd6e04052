# SPDX-License-Identifier: Apache-2.0
"""Reads the reports of pytest and meson, and sums them up."""
import collections
import dataclasses
import json
import os
import pathlib
import re
import xml.etree.ElementTree as ElementTree

PASSED, SKIPPED, FAILED = "passed", "skipped", "failed"
LINE_MAX = 300  # characters of a reason


@dataclasses.dataclass
class Result:
    test: str
    outcome: str
    reason: str = ""
    claim: str = ""  # what it proves, for the summary of `make test`
    output: str = ""
    is_retry: bool = False


def cannot_run(test: str, reason: str, claim: str = "") -> Result:
    """tests/conftest.py has the same rule for the tests of pytest."""
    if os.environ.get("CI"):
        return Result(test, FAILED, "CI is set, and a prerequisite is missing: " + reason, claim)
    return Result(test, SKIPPED, reason, claim)


def read_junit(path: pathlib.Path) -> list[Result]:
    """A test that fails both in its body and in a fixture has two entries, and gets one result."""
    results: dict[str, Result] = {}
    for case in ElementTree.parse(path).iterfind(".//testcase[@name]"):
        result = results.setdefault(f"{case.get('classname')}.{case.get('name')}", Result(case.attrib["name"], PASSED))
        properties = {one.attrib["name"]: one.attrib["value"] for one in case.iter("property")}
        result.test, result.claim = properties.get("id", result.test), properties.get("claim", result.claim)
        result.output += "\n".join(case.itertext())
        for part in case:
            if part.tag in ("failure", "error", "skipped") and result.outcome != FAILED:
                result.outcome, result.reason = SKIPPED if part.tag == "skipped" else FAILED, part.get("message", "")
        if result.reason in ("collection skipped", "collection failure"):  # the text of a skip is a tuple of file, line and reason
            result.reason = re.sub(r"^\(.*?Skipped: (.*).\)$", r"\1", result.output.strip().split("\n")[-1])
    return list(results.values())


def read_meson(path: pathlib.Path) -> list[Result]:
    """Each program is one test. Unlike meson's JUnit file, its JSON log shows a program that crashes after its last subtest."""
    results = []
    for entry in map(json.loads, path.read_text().splitlines()):
        name, output = re.split(r" / |:", entry["name"])[-1], (entry["stdout"] or "") + entry.get("stderr", "")
        missing = re.search(r"# cannot run: (.*)", output)
        if entry["result"] not in ("OK", "SKIP"):
            results.append(Result(name, FAILED, entry["result"], output=output))
        elif missing or entry["result"] == "SKIP":
            results.append(cannot_run(name, missing[1] if missing else "the program gives no reason"))
        else:
            results.append(Result(name, PASSED))
    return results


def counts(results: list[Result]) -> str:
    count = collections.Counter(result.outcome for result in results)
    return f"{count[PASSED]} passed, {count[FAILED]} failed" + (f", {count[SKIPPED]} skipped" if count[SKIPPED] else "")


def gist(result: Result) -> str:
    return result.reason.strip().split("\n")[0][:LINE_MAX]


def not_run(results: list[Result]) -> list[str]:
    """A line for each reason."""
    tests = collections.defaultdict(list)
    for result in results:
        if result.outcome == SKIPPED:
            tests[gist(result)].append(result.test.split("::")[-1])
    return [f"{reason} ({first}{f' and {len(more)} more' if more else ''})" for reason, (first, *more) in tests.items()]


def claims(results: list[Result]) -> list[str]:
    """Says for each claim whether its tests passed, and why some did not run. Claims with the same reasons are listed together."""
    groups: dict[tuple[str, ...], tuple[list[str], list[Result]]] = {}
    for claim in sorted({result.claim for result in results} - {""}):
        own = [result for result in results if result.claim == claim]
        outcomes = {result.outcome for result in own if not result.reason.startswith("not applicable: ")}
        word = "FAILED" if FAILED in outcomes else "NOT RUN" if PASSED not in outcomes else "IN PART" if SKIPPED in outcomes else "passed"
        lines, members = groups.setdefault(tuple(sorted({gist(result) for result in own if result.outcome == SKIPPED})), ([], []))
        lines.append(f"  {word:8} {claim}.")
        members += own
    return [line for _, (lines, members) in sorted(groups.items())
            for line in (*lines, *(" " * 13 + "not run: " + reason for reason in not_run(members)))]


def summary(results: list[Result], with_claims: bool) -> list[str]:
    return [*(["What this run checked:", *claims(results)] if with_claims else []),
            *("not run: " + line for line in not_run([result for result in results if not (with_claims and result.claim)])),
            *(f"retried: {result.test}" for result in results if result.is_retry),
            *(f"failed: {result.test}: {gist(result)}" for result in results if result.outcome == FAILED), counts(results)]

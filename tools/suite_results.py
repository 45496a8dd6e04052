# SPDX-License-Identifier: Apache-2.0
"""Reads the results of a suite from the output of meson, pytest or a script."""
import dataclasses
import re

SKIPPED = 77  # exit status, as meson and automake have it


@dataclasses.dataclass
class Result:
    passed: int = 0
    failed: int = 0
    skipped: int = 0
    reasons: list = dataclasses.field(default_factory=list)  # of skips
    failures: list = dataclasses.field(default_factory=list)  # a line each
    retried: list = dataclasses.field(default_factory=list)  # a line for each test that was run again
    recovered: int = 0  # those that passed then


def read_meson(output, _status):
    """The summary of `meson test`: Ok, Fail, Skipped and the like, one a line."""
    count = {name: int(n) for name, n in re.findall(r"^(Ok|Expected Fail|Fail|Unexpected Pass|Skipped|Timeout):\s+(\d+)\s*$",
                                                    output, re.MULTILINE)}
    return Result(count.get("Ok", 0) + count.get("Expected Fail", 0),
                  count.get("Fail", 0) + count.get("Unexpected Pass", 0) + count.get("Timeout", 0),
                  count.get("Skipped", 0), re.findall(r"^.*\bSKIP\b.*$", output, re.MULTILINE))


def read_pytest(output, status):
    """The last line of pytest, such as `1 failed, 9 passed, 2 skipped in 0.50s`. Status 77: nothing can run here."""
    if status == SKIPPED:
        return Result(skipped=1, reasons=output.strip().split("\n")[:1])
    lines = re.findall(r"^(?:=+ )?((?:\d+ \w+(?:, )?)+) in [\d.]+s", output, re.MULTILINE)
    count = {what: int(n) for n, what in re.findall(r"(\d+) (\w+)", lines[-1])} if lines else {}
    return Result(count.get("passed", 0) + count.get("xpassed", 0),
                  count.get("failed", 0) + count.get("error", 0) + count.get("errors", 0),
                  count.get("skipped", 0) + count.get("xfailed", 0),
                  re.findall(r"^(?:SKIPPED|XFAIL) .*$", output, re.MULTILINE))


def read_counts(output, _status):
    """The last line of our own scripts: `N passed, N failed`."""
    found = re.findall(r"^(\d+) passed, (\d+) failed$", output, re.MULTILINE)
    return Result(int(found[-1][0]), int(found[-1][1])) if found else Result()


def read_status(_output, status):
    """A check whose only result is its exit status."""
    return Result(passed=1) if status == 0 else Result(failed=1)


def read_attempt(output, status):
    """A check or a build that may be impossible here: it is skipped then, and says why."""
    if status == SKIPPED:
        return Result(skipped=1, reasons=re.findall(r"^skipped: .*$", output, re.MULTILINE) or output.strip().split("\n")[-1:])
    return read_status(output, status)

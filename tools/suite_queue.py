# SPDX-License-Identifier: Apache-2.0
"""Decides which suite begins next.

Tests with real peers mostly wait, but they miss their deadlines on a saturated machine. So a few always run, and more begin only while
there is CPU time to spare. Background suites use what is left.
"""
import contextlib
import dataclasses
import pathlib
import time

from suite_lists import Suite


@dataclasses.dataclass(frozen=True)
class Room:
    always: int  # suites at a time
    at_most: int
    spare: float  # the share of the CPU time that must be free for one more


USUAL, TIMED = Room(5, 14, 0.2), Room(3, 5, 0.5)
COMPUTING = 3  # suites at a time; only one beside suites with peers
BACKGROUND = 2  # suites at a time
NICE = 10  # a tenth of the usual weight
INTERVAL = 2.0  # seconds between two measurements of the load


def cpu_ticks() -> tuple[int, int]:
    """The ticks of all processors since boot: those that were idle or had a low priority, and all."""
    ticks = [int(word) for word in pathlib.Path("/proc/stat").read_text().split()[1:9]]
    _, nice, _, idle, iowait, *_ = ticks
    return nice + idle + iowait, sum(ticks)


class Load:
    def __init__(self) -> None:
        self.at, self.ticks, self.average = time.monotonic(), cpu_ticks(), 0.0

    def take_spare(self) -> float:
        """The share of the CPU time that was free lately. It is 0 until the next measurement, so that each admits only one suite."""
        if time.monotonic() < self.at + INTERVAL:
            return 0.0
        before, self.at, self.ticks = self.ticks, time.monotonic(), cpu_ticks()
        spare = (self.ticks[0] - before[0]) / max(1, self.ticks[1] - before[1])
        self.average += (spare - self.average) / 3
        return min(spare, self.average)


def lower_session(pid: int) -> None:
    """With autogroup scheduling, `nice` counts only within a session, and the session has a nice value of its own."""
    for _ in range(10):
        with contextlib.suppress(OSError):  # without root, the kernel allows one change in 0.1 s
            pathlib.Path(f"/proc/{pid}/autogroup").write_text(str(NICE))
            return
        time.sleep(0.05)


def waits_for(suite: Suite, other: Suite) -> bool:
    """`other` runs, or is earlier in the queue. Builds run in their order, and before the background suites, for which nothing waits."""
    if other.is_build:
        return suite.is_build or suite.is_background or suite.is_alone or suite.is_timed or other.needs == suite.needs
    return not other.is_background and (suite.is_alone or suite.is_timed and not other.is_timed)


def has_room(suite: Suite, running: list[Suite], spare: float) -> bool:
    if suite.is_build:
        return True
    others = [other for other in running if not other.is_build and other.is_background == suite.is_background]
    if suite.is_background:
        return len(others) < BACKGROUND
    with_peers = sum(other.has_peers for other in others)
    if not suite.has_peers and not suite.is_timed:
        return len(others) - with_peers < (1 if with_peers else COMPUTING)
    room = TIMED if suite.is_timed else USUAL
    return len(others) < (room.at_most if spare >= room.spare else room.always)


def take_next(waiting: list[Suite], running: list[Suite], spare: float = 0.0) -> "Suite | None":
    """The first that may begin, taken out of the list; None when all have to wait."""
    for i, suite in enumerate(waiting):
        if has_room(suite, running, spare) and not any(waits_for(suite, other) for other in running + waiting[:i]):
            return waiting.pop(i)
    return None

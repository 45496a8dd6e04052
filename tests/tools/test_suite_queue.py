# SPDX-License-Identifier: Apache-2.0
import pytest

import suite_queue
from suite_lists import Suite

KINDS = {
    "build": dict(needs="asan", is_build=True),
    "go": dict(needs="kube", is_build=True, is_background=True),
    "net": dict(has_peers=True),
    "net-asan": dict(needs="asan", has_peers=True),
    "cli": {},
    "sim": dict(is_background=True),
    "alone": dict(is_alone=True),
    "timed": dict(has_peers=True, is_timed=True),
}


def suites(names):
    return [Suite(name, [], None, **KINDS[name]) for name in names.split()]


@pytest.mark.parametrize("waiting, running, spare, want", [
    ("build net-asan", "", 0, "build"),
    ("net-asan", "build", 1, None),
    ("net-asan net", "build", 0, "net"),
    ("build net-asan net", "go", 0, "net"),
    ("net build", "net " * 5, 0, "build"),
    ("net", "go sim " + "net " * 4, 0, "net"),
    ("net", "net " * 5, 0.1, None),
    ("net", "net " * 11, 0.3, "net"),
    ("net", "net " * 14, 1, None),
    ("cli", "net " * 12, 0, "cli"),
    ("cli", "cli net", 1, None),
    ("cli", "cli cli", 0, "cli"),
    ("sim", "go", 1, None),
    ("sim", "sim timed", 0, "sim"),
    ("sim", "sim sim", 1, None),
    ("alone timed", "net", 1, None),
    ("alone timed", "go", 1, None),
    ("alone timed", "sim", 0, "alone"),
    ("timed", "alone", 1, None),
    ("timed", "sim timed timed", 0, "timed"),
    ("timed", "timed " * 3, 0.3, None),
    ("timed", "timed " * 3, 0.6, "timed"),
])
def test_what_may_begin(waiting, running, spare, want):
    got = suite_queue.take_next(suites(waiting), suites(running), spare)
    assert (got.name if got else None) == want


def test_spare_time_must_last_and_is_taken_once(monkeypatch):
    ticks = iter([(0, 0), (30, 100), (60, 200), (90, 300), (90, 400)])
    monkeypatch.setattr(suite_queue, "cpu_ticks", lambda: next(ticks))
    monkeypatch.setattr(suite_queue, "INTERVAL", 1000)
    load, found = suite_queue.Load(), []
    for _ in range(4):
        load.at -= 1000
        found.append(round(load.take_spare(), 2))
        assert load.take_spare() == 0
    assert found == [0.1, 0.17, 0.21, 0]

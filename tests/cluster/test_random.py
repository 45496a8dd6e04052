# SPDX-License-Identifier: Apache-2.0
"""A short history of random_cluster.py."""
import json

import pytest

from lab import netns
from lab.peers import Bird
from random_cluster import as_lines, play, started
from random_steps import history

SEED, STEPS = 51, 16  # with steady placement, fast detection, a failure, a rolling update, a Gateway and a new prefix

REASON = netns.missing(("ip", "nft")) or Bird.missing()
pytestmark = [pytest.mark.full, pytest.mark.skipif(bool(REASON), reason=str(REASON))]


def test_a_history_breaks_no_guarantee(tmp_path):
    steps = history(SEED, STEPS)
    replayed = [json.loads(line) for line in as_lines(steps).splitlines()]
    assert play(replayed, tmp_path) == (steps, [])


def test_a_fault_is_found_although_it_has_passed():
    """The test writes the address of one Service into the status of another, and takes it back."""
    with started([]) as (actor, judge):
        for name in ("s0", "s1"):
            actor.take(["create", name, {"annotations": {}, "is_local": False, "of_gateway": False, "families": "IPv4"}])
        assert judge.faults() == []
        first, second = (actor.admin.get("Service", name, "default") for name in ("s0", "s1"))
        for status in (first["status"], second["status"]):
            actor.admin.patch("Service", "s1", {"status": status}, "default", sub="status")
        assert {fault.split(":")[0] for fault in judge.faults()} >= {"A1", "A2"}

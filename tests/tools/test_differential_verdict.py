# SPDX-License-Identifier: Apache-2.0
"""The comparison of bench/differential.py."""
import dataclasses
import sys

import pytest

from lab.programs import ROOT

sys.path.append(str(ROOT / "bench"))
from differential_verdict import REUSING, Failure, Harm, Outcome, faults

RESET = Failure("BGP, Local", REUSING, Harm.BROKE, ("203.0.113.1", 20000, "198.51.100.2"), False, "")
ONLY, LIVES = "only with the defaults", "although its Pod lives"


def but(**changes):
    return dataclasses.replace(RESET, **changes)


def reasons(defaults, control, **more):
    return [reason for reason, _ in faults(Outcome("event", defaults, **more), Outcome("event", control))]


@pytest.mark.parametrize("harm", Harm)
def test_only_failures_with_the_defaults_count(harm):
    assert reasons([but(harm=harm)], []) == [ONLY]
    assert reasons([], [but(harm=harm)]) == []
    assert reasons([but(harm=harm)] * 5, [but(harm=harm, flow=("203.0.113.2", 20001, "198.51.100.2"))]) == []


@pytest.mark.parametrize("change", [{"service": "BGP, Cluster"}, {"kind": "idle"}, {"pod_has_ended": True}])
def test_a_failure_of_other_clients_is_no_excuse(change):
    assert reasons([RESET], [but(**change)]) == [ONLY]


def test_a_lesser_harm_is_no_excuse():
    assert reasons([but(harm=Harm.HUNG)], [RESET]) == [ONLY]
    assert reasons([but(harm=Harm.GOT_FOREIGN_DATA)], [but(harm=Harm.HUNG)]) == [ONLY]
    assert reasons([RESET], [but(harm=Harm.HUNG)]) == []


def test_a_long_connection_must_live_as_long_as_its_pod():
    assert reasons([but(kind="idle")], [but(kind="idle")]) == [LIVES]


def test_the_end_of_a_pod_excuses_a_reset_but_not_a_hang():
    reset, hang = (but(kind="idle", pod_has_ended=True, harm=harm) for harm in (Harm.BROKE, Harm.HUNG))
    assert reasons([reset], []) == []
    assert reasons([hang], [reset]) == [ONLY]
    assert reasons([hang], [hang]) == []


def test_a_dead_node_excuses_only_the_reset_of_its_own_connections():
    dead = {RESET.flow}
    assert reasons([RESET], [], through_dead_node=dead) == []
    assert reasons([but(harm=Harm.HUNG)], [], through_dead_node=dead) == [ONLY]
    assert reasons([but(flow=("203.0.113.1", 20001, "198.51.100.2"))], [], through_dead_node=dead) == [ONLY]

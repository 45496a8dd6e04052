# SPDX-License-Identifier: Apache-2.0
"""The comparison of bench/differential.py."""
import dataclasses
import sys

import pytest

from lab.programs import ROOT

sys.path.append(str(ROOT / "bench"))
from differential_verdict import (
    CLOSING,
    LISTENERS,
    REUSING,
    Death,
    Entry,
    Failure,
    Harm,
    Outcome,
    broken_promises,
    faults,
    leftovers,
    needed_forwarding,
    only_seems_closed,
)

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


def test_a_connection_of_some_seconds_must_live_once_it_is_established():
    assert reasons([but(kind=CLOSING)], [but(kind=CLOSING)], has_lost_power=True) == [LIVES]
    attempt = but(kind=CLOSING, was_established=False)
    assert reasons([attempt], [attempt]) == []
    assert reasons([attempt], []) == [ONLY]


@pytest.mark.parametrize("kind", [*LISTENERS, CLOSING])
def test_a_hang_is_excused_only_if_no_node_can_know_the_client(kind):
    hang, flows = but(kind=kind, harm=Harm.HUNG, sends_only_fin=kind == CLOSING), {RESET.flow}
    assert reasons([hang], [], lost_with_node=flows) == []
    assert reasons([hang], [], through_dead_node=flows, has_lost_power=True) == [ONLY]
    assert reasons([but(kind="busy", harm=Harm.HUNG)], [], lost_with_node=flows) == [ONLY]
    assert reasons([but(kind=kind, harm=Harm.GOT_FOREIGN_DATA)], [], lost_with_node=flows) == [ONLY]


@pytest.mark.parametrize(("state", "is_open"), [("ESTABLISHED", True), ("FIN_WAIT", True), ("CLOSE_WAIT", True), ("TIME_WAIT", False),
                                                ("CLOSE", False)])
def test_an_open_entry_is_left_over_once_both_ends_have_closed(state, is_open):
    entry = Entry("oak", state, RESET.flow, ("192.0.2.11", 4000, "198.18.2.2"))
    assert leftovers([entry], closed={entry.flow}, in_pods=set()) == [entry] * is_open
    assert leftovers([entry], closed=set(), in_pods=set()) == []
    assert leftovers([entry], closed={entry.flow}, in_pods={entry.translated}) == []


def test_the_status_must_not_promise_more_than_survives():
    true = Death("oak", unprotected=5, lost_old=5, adopted=20, survivors=20)
    assert broken_promises(true) == []
    [breach] = broken_promises(dataclasses.replace(true, unprotected=4))
    assert "protected" in breach.reason
    [breach] = broken_promises(dataclasses.replace(true, adopted=21))
    assert "kept" in breach.reason


@pytest.mark.parametrize(("state", "is_open"), [("LAST_ACK", True), ("TIME_WAIT", True), ("CLOSE", False), ("SYN_SENT", False)])
def test_a_retransmitted_fin_does_not_close_a_connection_that_its_client_still_has(state, is_open):
    entry = Entry("oak", state, RESET.flow, RESET.flow)
    assert only_seems_closed(entry, {RESET.flow}) == is_open
    assert not only_seems_closed(entry, set())


def test_an_earlier_socket_can_turn_an_allowed_reset_into_a_hang():
    def hang(state="ESTABLISHED", socket="TIME-WAIT"):
        return but(harm=Harm.HUNG, entries=[Entry("oak", state, RESET.flow, RESET.flow, socket=socket)])

    assert reasons([hang()], [], through_dead_node={RESET.flow}) == []
    assert reasons([hang()], []) == [ONLY]
    assert reasons([hang(socket="ESTAB"), hang(state="TIME_WAIT")], [], through_dead_node={RESET.flow}) == [ONLY] * 2


@pytest.mark.parametrize("harm", Harm)
def test_an_older_reset_excuses_a_hang_only_if_its_pod_still_has_the_socket(harm):
    def entry(pod, socket="ESTAB"):
        return Entry("oak", "ESTABLISHED", RESET.flow, (*RESET.flow[:2], pod), socket=socket)

    own, stale = entry("198.18.2.2"), entry("198.18.3.2")
    assert reasons([but(harm=harm, has_older_lost_reset=True, entries=[own, stale])], []) == [ONLY] * (harm != Harm.HUNG)
    assert reasons([but(harm=harm, has_older_lost_reset=True, entries=[own, own, entry("198.18.3.2", "")])], []) == [ONLY]
    assert reasons([but(harm=harm, entries=[own, stale])], []) == [ONLY]


@pytest.mark.parametrize("harm", Harm)
def test_a_reset_during_an_outage_excuses_only_a_hang_of_the_next_connection(harm):
    assert reasons([but(harm=harm, follows_lost_reset=True)], []) == [ONLY] * (harm != Harm.HUNG)
    assert reasons([but(harm=harm)], []) == [ONLY]


@pytest.mark.parametrize(("text", "source", "counts"), [("24 [UNREPLIED]", "192.0.2.13", False), ("147", "198.18.1.1", False),
                                                        ("147", "192.0.2.13", True), ("86000", "198.18.1.1", True)])
def test_only_short_entries_without_a_speakers_part_are_no_leftovers(text, source, counts):
    entry = Entry("oak", "ESTABLISHED", RESET.flow, (source, 40000, "198.18.1.2"), text)
    assert leftovers([entry], {RESET.flow}, set()) == [entry] * counts


def test_a_node_without_peers_excuses_only_the_flows_that_it_would_forward():
    forwarded, own, elsewhere, unharmed = (("203.0.113.1", port, "198.51.100.2") for port in range(20000, 20004))
    failures = [but(flow=flow) for flow in (forwarded, own, elsewhere)]
    excused = needed_forwarding(failures, strays={forwarded, own, unharmed}, own={own})
    assert excused == {forwarded}
    assert faults(Outcome("event", failures, through_dead_node=excused), Outcome("event")) == [(ONLY, failure) for failure in failures[1:]]


def test_only_a_fin_may_wait_for_a_node_without_peers():
    assert reasons([but(kind=CLOSING, harm=Harm.HUNG, sends_only_fin=True)], [], not_forwarded={RESET.flow}) == []
    assert reasons([but(kind=CLOSING, harm=Harm.HUNG)], [], not_forwarded={RESET.flow}) == [ONLY]

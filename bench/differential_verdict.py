# SPDX-License-Identifier: Apache-2.0
"""Compares what the clients of differential.py saw during one round, with the default values and in the control."""
import dataclasses
import enum
import typing

Flow = tuple[str, int, str]  # the client's IP and port, and the Service's IP
REUSING = "port-reusing"  # the only kind of client whose connections are short


class Harm(enum.IntEnum):
    """A client can recover from a reset at once, so a hang is worse."""
    BROKE = 1
    HUNG = 2
    GOT_FOREIGN_DATA = 3


@dataclasses.dataclass(frozen=True)
class Failure:
    service: str
    kind: str
    harm: Harm
    flow: Flow
    pod_has_ended: bool
    details: str


@dataclasses.dataclass
class Outcome:
    """What one side saw during one round."""
    event: str
    failures: list[Failure] = dataclasses.field(default_factory=list)
    answers: int = 0
    through_dead_node: set[Flow] = dataclasses.field(default_factory=set)  # unprotected, and their entry node seemed dead for 4 s
    has_lost_power: bool = False
    lasting: int = 0  # connections that have been open since the start


def entry_node_died(failure: Failure, outcome: Outcome) -> bool:
    """docs/connections.md: when a node dies, its unprotected connections are reset after 4 to 5 s. This excuses no hang."""
    is_young = outcome.has_lost_power and failure.kind == REUSING
    return failure.harm == Harm.BROKE and (is_young or failure.flow in outcome.through_dead_node)


# Each allowance must be a case that docs/differences.md lists.
ALLOWANCES: tuple[typing.Callable[[Failure, Outcome], bool], ...] = (entry_node_died,)


def faults(defaults: Outcome, control: Outcome) -> list[tuple[str, Failure]]:
    """Returns the failures with the defaults that fail the test, each with the reason.

    kube-proxy picks Pods at random, so single connections cannot be compared, and neither can counts. A failure is compared with the
    worst one of the same Service and kind of client. The control breaks connections whenever their traffic moves, which would hide a
    failed hand-off. So a long connection must also survive as long as its Pod does."""
    def group(failure: Failure) -> tuple[str, str, bool]:
        return failure.service, failure.kind, failure.pod_has_ended

    assert defaults.event == control.event, f"the sides have played different events: {defaults.event} and {control.event}"
    found = []
    for failure in defaults.failures:
        is_due = failure.pod_has_ended and failure.harm == Harm.BROKE
        if is_due or any(allows(failure, defaults) for allows in ALLOWANCES):
            continue
        if not any(group(other) == group(failure) and other.harm >= failure.harm for other in control.failures):
            found.append(("only with the defaults", failure))
        elif not failure.pod_has_ended and failure.kind != REUSING:
            found.append(("although its Pod lives", failure))
    return found

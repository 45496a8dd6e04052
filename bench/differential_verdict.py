# SPDX-License-Identifier: Apache-2.0
"""Compares what the clients of differential.py saw during one round, with the default values and in the control."""
import dataclasses
import enum
import typing

Flow = tuple[str, int, str]  # the client's IP and port, and the Service's IP
REUSING = "port-reusing"  # the only kind of client whose connections are too short to be protected
CLOSING, CLOSED, RESETTING = "port-reusing, closing", "port-reusing, Pod-closed", "port-reusing, resetting"
VISITING = "visiting"
RECURRING = (REUSING, CLOSING, CLOSED, RESETTING, VISITING)  # they connect again and again, also during an outage
DOWNLOADING = "half-closed receiving"
LISTENERS = ("receiving", DOWNLOADING)  # they send nothing after their request
OPEN = ("ESTABLISHED", "FIN_WAIT", "CLOSE_WAIT")  # conntrack has seen at most one FIN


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
    was_established: bool = True  # it has had an answer
    entries: typing.Sequence["Entry"] = ()
    sends_only_fin: bool = False
    follows_lost_reset: bool = False  # the client reset the previous connection from this port during an outage
    has_older_lost_reset: bool = False  # it did so with the latest one to some other Pod


@dataclasses.dataclass(frozen=True)
class Entry:
    """A conntrack entry. On the Pod's node, `flow` can lead from the entry node to the Pod."""
    node: str
    state: str
    flow: Flow
    translated: Flow  # as the Pod sees it
    text: str = ""
    socket: str = ""  # the state of the Pod's socket, as `ss` prints it

    def __str__(self) -> str:
        return f"{self.node}: {self.text}; Pod: {self.socket or 'no socket'}"


@dataclasses.dataclass(frozen=True)
class Breach:
    """A fault in the nodes' state or in the speakers' status. The control cannot excuse it."""
    reason: str
    details: str


@dataclasses.dataclass(frozen=True)
class Death:
    """The counts around a power loss."""
    node: str
    unprotected: int  # in its last status
    lost_old: int  # its connections that broke, although that status had to know them
    adopted: int  # in the status of the other nodes
    survivors: int  # at most


@dataclasses.dataclass
class Outcome:
    """What one side saw during one round."""
    event: str
    failures: list[Failure] = dataclasses.field(default_factory=list)
    answers: int = 0
    through_dead_node: set[Flow] = dataclasses.field(default_factory=set)  # unprotected, and their entry node seemed dead for 4 s
    lost_with_node: set[Flow] = dataclasses.field(default_factory=set)  # unprotected, and their entry node lost its state
    not_forwarded: set[Flow] = dataclasses.field(default_factory=set)  # they needed a node that had given up on its peers
    has_lost_power: bool = False
    lasting: int = 0  # connections that have been open since the start
    breaches: list[Breach] = dataclasses.field(default_factory=list)


def entry_node_died(failure: Failure, outcome: Outcome) -> bool:
    """docs/connections.md: when a node dies, its unprotected connections are reset after 4 to 5 s. This excuses no hang."""
    is_young = outcome.has_lost_power and failure.kind == REUSING
    return failure.harm == Harm.BROKE and (is_young or failure.flow in outcome.through_dead_node)


def cannot_be_told(failure: Failure, outcome: Outcome) -> bool:
    """Only the entry node knew the client of an unprotected connection, and a client that never sends provokes no reset. Neither does
    a FIN, for which conntrack creates no entry."""
    return failure.harm == Harm.HUNG and (failure.kind in LISTENERS or failure.sends_only_fin) and failure.flow in outcome.lost_with_node


def closes_without_forwarding(failure: Failure, outcome: Outcome) -> bool:
    """A node without peers may reset this connection. But conntrack creates no entry for a FIN, so that waits until the tests pass."""
    return failure.harm == Harm.HUNG and failure.sends_only_fin and failure.flow in outcome.not_forwarded


def meets_time_wait(failure: Failure, outcome: Outcome) -> bool:
    """An allowed reset becomes a hang if the packets reach an earlier connection's socket in TIME-WAIT, which answers with an ACK."""
    return (failure.harm == Harm.HUNG and entry_node_died(dataclasses.replace(failure, harm=Harm.BROKE), outcome)
            and any((entry.flow, entry.state, entry.socket) == (failure.flow, "ESTABLISHED", "TIME-WAIT") for entry in failure.entries))


def meets_lost_reset(failure: Failure, _outcome: Outcome) -> bool:
    """`lost-reset` in docs/internals/guarantees.md: a node that has missed the reset still tracks an earlier connection.

    If later ones have used other nodes, that entry does no harm until the IP returns. Its Pod must then still have the socket."""
    open_pods = {entry.translated[2] for entry in failure.entries if entry.socket == "ESTAB"}
    has_stale_socket = len(open_pods) > failure.was_established
    return failure.harm == Harm.HUNG and (failure.follows_lost_reset or (failure.has_older_lost_reset and has_stale_socket))


# Each allowance must be a case that docs/differences.md lists, or one that plain kube-proxy has too.
ALLOWANCES: tuple[typing.Callable[[Failure, Outcome], bool], ...] = (
    entry_node_died, cannot_be_told, closes_without_forwarding, meets_time_wait, meets_lost_reset)


def needed_forwarding(failures: list[Failure], strays: set[Flow], own: set[Flow]) -> set[Flow]:
    """The failed flows that a node without peers should have forwarded. An invalid packet of its own connection is a stray one too."""
    return {failure.flow for failure in failures} & (strays - own)


def only_seems_closed(entry: Entry, live: set[Flow]) -> bool:
    """Conntrack takes a retransmitted FIN for that of the other side, so a half-closed connection can have the state of a closed one."""
    return entry.state in ("LAST_ACK", "TIME_WAIT") and entry.flow in live


def is_left_by_linux(entry: Entry) -> bool:
    """Without any speaker, conntrack keeps an entry for five minutes after a stray ACK, or after a reset that it doubts. The second case
    counts only for a connection to its entry node's own Pod, which is never adopted."""
    source, _, pod = entry.translated
    has_own_pod = source == entry.flow[0] or source.rstrip("0123456789") == pod.rstrip("0123456789")
    timeout = entry.text.partition(" ")[0]
    return timeout.isdigit() and int(timeout) <= 300 and ("[UNREPLIED]" in entry.text or has_own_pod)


def leftovers(entries: list[Entry], closed: set[Flow], in_pods: set[Flow]) -> list[Entry]:
    """The open entries of connections that have ended on both sides. Nobody repeats a lost reset, so a Pod may still have its socket."""
    return [entry for entry in entries if entry.state in OPEN and entry.flow in closed and entry.translated not in in_pods
            and not is_left_by_linux(entry)]


def broken_promises(death: Death) -> list[Breach]:
    """The status has only counts, so this cannot name the connections."""
    found = []
    if death.lost_old > death.unprotected:
        found.append(Breach("connections that counted as protected were lost",
                            f"{death.node} reported {death.unprotected} unprotected ones, but {death.lost_old} were lost"))
    if death.adopted > death.survivors:
        found.append(Breach("connections that count as kept were lost",
                            f"{death.adopted} were adopted from {death.node}, but at most {death.survivors} have survived"))
    return found


def faults(defaults: Outcome, control: Outcome) -> list[tuple[str, Failure]]:
    """Returns the failures with the defaults that fail the test, each with the reason.

    kube-proxy picks Pods at random, so single connections cannot be compared, and neither can counts. A failure is compared with the
    worst one of the same Service and kind of client. The control breaks connections whenever their traffic moves, which would hide a
    failed hand-off. So all but the shortest connections must also survive as long as their Pod does."""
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
        elif not failure.pod_has_ended and failure.kind != REUSING and (failure.was_established or failure.kind not in RECURRING):
            found.append(("although its Pod lives", failure))
    return found

# SPDX-License-Identifier: Apache-2.0
"""The clients of differential.py. They talk to `echo named` of tests/lab/echo.c, and every message names its connection."""
import contextlib
import dataclasses
import errno
import fcntl
import itertools
import os
import random
import selectors
import socket
import struct
import termios
import threading
import time
import typing

from clients_traffic import PORT
from differential_verdict import (CLOSED, CLOSING, DOWNLOADING, LISTENERS, RECURRING, RESETTING, REUSING, VISITING, Entry, Failure, Flow,
                                  Harm)
from lab.netns import InNamespace

TICK_S = 0.05
HANG_S = 10
KINDS = ("busy", "idle", "receiving", REUSING)
DORMANT, UPLOADING, RETURNING = "dormant", "half-closed sending", "returning"
ENDINGS = (CLOSING, CLOSED, RESETTING)
CLOSING_KINDS = (*ENDINGS, DOWNLOADING, UPLOADING)
FIRST_VERBS = {"receiving": "R", DOWNLOADING: "H", UPLOADING: "S"}
PAUSES_S = {"busy": 0.5, REUSING: 0.3, UPLOADING: 1, VISITING: 7} | dict.fromkeys(ENDINGS, 2)  # between an answer and the next request
QUIET = ("idle", DORMANT, VISITING, RETURNING)  # a check makes them send
BATCH = 800  # returning clients; this is below the backlog of a Pod
LIFE_S = 3, 7
TCP_STATES = ("", "ESTABLISHED", "SYN_SENT", "SYN_RECV", "FIN_WAIT1", "FIN_WAIT2", "TIME_WAIT", "CLOSE", "CLOSE_WAIT", "LAST_ACK", "LISTEN",
              "CLOSING")
REUSED_PORTS = range(10000, 32000)  # below those that the kernel picks
KEEPALIVE = {socket.TCP_KEEPIDLE: 3, socket.TCP_KEEPINTVL: 3, socket.TCP_KEEPCNT: 100}
NO_ROUTE = (errno.ENETUNREACH, errno.EHOSTUNREACH)
PORT_IS_TAKEN = (errno.EADDRINUSE, errno.EADDRNOTAVAIL)


@dataclasses.dataclass(eq=False)
class Slot:
    """One client, which has one connection at a time. The fields from `stream` on describe that connection."""
    service: str
    ip: str
    kind: str
    source: tuple[str, int]
    is_lasting: bool = False  # its connection is replaced only after a failure
    is_wanted: bool = True  # it connects when `due`
    due: float = 0
    waits_since: float | None = None
    stream: socket.socket | None = None
    flow: Flow = ("", 0, "")
    name: str = ""
    opened: float = 0
    answered: float = 0
    requests: int = 0
    pod: str = ""
    unread: bytes = b""
    ending: str = ""  # one of ENDINGS
    ends: float = float("inf")
    is_ending: bool = False
    predecessor: str = ""  # how the last connection from this port has ended
    follows_lost_reset: bool = False  # that was a reset during an outage


def unacknowledged(stream: socket.socket) -> int:
    return int(struct.unpack("i", fcntl.ioctl(stream, termios.TIOCOUTQ, bytes(4)))[0])


def socket_state(stream: socket.socket) -> str:
    state, retransmissions, timeout_us = struct.unpack("BxB5xI", stream.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 12))
    return (f"client: {TCP_STATES[state]}, {unacknowledged(stream)} bytes unacknowledged, {retransmissions} retransmissions, "
            f"timeout {timeout_us / 1e6:.1f} s")


def raise_error(stream: socket.socket) -> None:
    """An ICMP error does not end an established connection."""
    if (error := stream.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)) not in (0, *NO_ROUTE):
        raise OSError(error, os.strerror(error))


class Client:
    """Runs in a thread during a `with` block.

    A busy client sends two requests a second, and an idle one only in check(). A receiving one sends a single request, and then gets a
    line every second. A port-reusing one sends two requests, lets the Pod close the connection, and connects again from the same port.
    A dormant one sends only at the start and at the end, so its conntrack entries age. It never connects again.

    The kinds in ENDINGS reuse their port after 3 to 7 s. A visiting client ends its connection in any of those ways, and takes a new port.
    A returning one connects once from such a port. A half-closed connection carries a line every second in its open direction."""

    def __init__(self, namespace: str, services: dict[str, str], sources: list[str], count: int):
        """`services` has titles by IP. Each of them gets `count` clients of each of KINDS."""
        self.namespace, self.selector, self.lock = namespace, selectors.DefaultSelector(), threading.Lock()
        self.stop, self.thread, self.serial = threading.Event(), threading.Thread(target=self._run), itertools.count()
        self.ports, self.sources, self.count = itertools.cycle(REUSED_PORTS), itertools.cycle(sources), count
        self.slots: list[Slot] = []
        self.add(services, KINDS, count)
        self.describe: typing.Callable[[Flow], list[Entry]] = lambda _: []  # is called for a failure
        self.closed: dict[Flow, str] = {}  # when and how, if their latest connection has ended without a failure
        self.is_in_outage = False
        self.reset_in_outage: set[Flow] = set()  # of `closed`
        self.unheard_resets: dict[Flow, set[str]] = {}  # the Pods whose latest connection from that port was reset in an outage
        self.is_resting = False
        self.unproven: dict[Slot, float] = {}  # the deadlines of a check
        self.ended: set[str] = set()  # Pods that the current event has ended
        self.failures: list[Failure] = []
        self.answers = 0

    def __enter__(self) -> "Client":
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop.set()
        self.thread.join()
        for slot in self.slots:
            self._close(slot)

    def add(self, services: dict[str, str], kinds: typing.Sequence[str], count: int) -> None:
        """A third of the new clients are lasting."""
        with self.lock:
            self.slots += [Slot(title, ip, kind, (next(self.sources), next(self.ports) if kind in RECURRING else 0),
                                is_lasting=i % 3 == 0 or kind == DORMANT)
                           for ip, title in services.items() for kind in kinds for i in range(count)]

    def remove(self, is_chosen: typing.Callable[[Slot], bool]) -> None:
        with self.lock:
            for slot in filter(is_chosen, self.slots):
                self._finish(slot)
            self.slots = [slot for slot in self.slots if not is_chosen(slot)]

    @contextlib.contextmanager
    def resting(self) -> typing.Iterator[None]:
        """The recurring clients end their connections before the block, and open none in it."""
        self.is_resting = True
        while any(slot.stream and slot.kind in RECURRING for slot in self.slots):
            self.check(only=lambda slot: bool(slot.stream) and slot.kind in RECURRING)
            time.sleep(1)
        yield
        self.is_resting = False

    @contextlib.contextmanager
    def outage(self) -> typing.Iterator[None]:
        """A node receives no packets during the block."""
        self.is_in_outage = True
        yield
        self.is_in_outage = False

    def return_to(self, flows: typing.Iterable[Flow], titles: dict[str, str]) -> None:
        waiting = iter(flows)
        while batch := [Slot(titles[ip], ip, RETURNING, (source, port)) for source, port, ip in itertools.islice(waiting, BATCH)]:
            with self.lock:
                self.slots += batch
            self.check(only=lambda slot: slot.kind == RETURNING)
            self.remove(lambda slot: slot.kind == RETURNING)

    def check(self, wakes: bool = False, only: typing.Callable[[Slot], bool] = lambda _: True) -> None:
        """Waits until each client has had an answer or has failed. Call it only when the Services should work. `wakes` includes the
        dormant clients.

        TCP doubles its pause with each retransmission, so a client that is already waiting gets that much more time."""
        with self.lock:
            now = time.monotonic()
            self.unproven = {slot: now + HANG_S + now - (slot.waits_since or now) for slot in filter(only, self.slots)
                             if slot.is_wanted or slot.stream and (wakes or slot.kind != DORMANT)}
        while self.unproven:
            assert self.thread.is_alive(), "the client has stopped early"
            with self.lock:  # otherwise, the next check would wait for this hang again, and twice as long
                stuck = time.monotonic() - HANG_S / 2
                for slot in self.slots:
                    if slot.waits_since and slot.opened < now + HANG_S and now < slot.waits_since < stuck and only(slot):
                        self.unproven.setdefault(slot, slot.waits_since + 2 * HANG_S)
            time.sleep(4 * TICK_S)

    def close(self, is_chosen: typing.Callable[[Slot], bool]) -> None:
        """Closes some long connections until reopen()."""
        with self.lock:
            for slot in self.slots:
                if slot.kind not in RECURRING and is_chosen(slot):
                    self._finish(slot)

    def reopen(self) -> None:
        """Replaces the long connections that have failed or were closed."""
        with self.lock:
            for slot in self.slots:
                slot.is_wanted = not slot.stream and slot.kind != DORMANT
        self.check()

    def long_flows(self, opened_before: float = float("inf")) -> set[Flow]:
        with self.lock:
            return {slot.flow for slot in self.slots if slot.stream and slot.kind not in RECURRING and slot.opened < opened_before}

    def flows(self, answered_before: float) -> set[Flow]:
        """The open connections of all kinds, by the time of their first answer."""
        with self.lock:
            return {slot.flow for slot in self.slots if slot.stream and slot.pod and slot.answered < answered_before}

    def take_results(self) -> tuple[list[Failure], int]:
        """Returns the failures and the number of answers since the last call."""
        with self.lock:
            results = self.failures, self.answers
            self.failures, self.answers, self.ended = [], 0, set()
        return results

    def _close(self, slot: Slot) -> None:
        if slot.stream:
            with contextlib.suppress(KeyError):  # the Pod has closed its direction
                self.selector.unregister(slot.stream)
            slot.stream.close()
        slot.stream, slot.waits_since, slot.is_wanted = None, None, slot.kind in RECURRING
        slot.due = time.monotonic() + 2 * TICK_S

    def _finish(self, slot: Slot) -> None:
        if slot.stream:
            self.closed[slot.flow] = f"{slot.ending or slot.kind} connection {slot.name} to {slot.pod} ended at {time.strftime('%T')}"
        if slot.kind == VISITING:
            slot.source = slot.source[0], next(self.ports)
        self.unproven.pop(slot, None)
        self._close(slot)

    def _fail(self, slot: Slot, harm: Harm, error: str) -> None:
        has_ended = slot.pod in self.ended if slot.pod else bool(self.ended)
        details = (f"{time.strftime('%T')} connection {slot.name} from {slot.flow[0]} port {slot.flow[1]} to {slot.ip}, "
                   f"Pod {slot.pod or 'unknown'}, age {time.monotonic() - slot.opened:.1f} s, request {slot.requests}: {error}")
        entries = self.describe(slot.flow)
        lines = [details, socket_state(slot.stream) if slot.stream else "", slot.predecessor, *map(str, entries)]
        details = "\n        ".join(filter(None, lines))
        self.failures.append(Failure(slot.service, slot.kind, harm, slot.flow, has_ended, details, bool(slot.pod), entries,
                                     sends_only_fin=slot.is_ending and slot.ending == CLOSING,
                                     follows_lost_reset=slot.follows_lost_reset,
                                     has_older_lost_reset=bool(self.unheard_resets.get(slot.flow))))
        self.unproven.pop(slot, None)
        if slot.kind in RECURRING:  # the nodes remember a broken connection, which would fail this port in later events, too
            slot.source = slot.source[0], next(self.ports)
        self._close(slot)

    def _connect(self, slot: Slot, now: float) -> None:
        stream = socket.socket(socket.AF_INET6 if ":" in slot.ip else socket.AF_INET, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        stream.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, slot.source[1] != 0)
        if slot.kind in PAUSES_S:  # a migration can lose an answer whose request was acknowledged, and only the client can then go on
            stream.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            for option, value in KEEPALIVE.items():
                stream.setsockopt(socket.IPPROTO_TCP, option, value)
        stream.bind(slot.source)
        if stream.connect_ex((slot.ip, PORT)) in PORT_IS_TAKEN:  # the previous connection has ended for the client, but is still closing
            stream.close()
            self.unproven.pop(slot, None)
            return
        slot.stream, slot.flow, slot.name = stream, (slot.source[0], stream.getsockname()[1], slot.ip), f"c{next(self.serial)}"
        slot.is_wanted, slot.opened, slot.waits_since, slot.requests, slot.pod, slot.unread = False, now, now, 0, "", b""
        slot.ends, slot.is_ending, slot.predecessor = float("inf"), False, self.closed.pop(slot.flow, "")
        slot.follows_lost_reset = slot.flow in self.reset_in_outage
        self.reset_in_outage.discard(slot.flow)
        if slot.kind in RECURRING:
            slot.ending = {REUSING: CLOSED, VISITING: random.choice(ENDINGS)}.get(slot.kind, slot.kind)
        self.selector.register(stream, selectors.EVENT_WRITE, slot)

    def _ask(self, slot: Slot, stream: socket.socket, now: float) -> None:
        slot.waits_since, slot.is_ending = now, now >= slot.ends
        if slot.is_ending and slot.ending == RESETTING:
            stream.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            if self.is_in_outage:
                self.reset_in_outage.add(slot.flow)
                self.unheard_resets.setdefault(slot.flow, set()).add(slot.pod)
            self._finish(slot)
        elif slot.is_ending and slot.ending == CLOSING:
            slot.due = 0
            stream.shutdown(socket.SHUT_WR)
        else:
            verb = "C" if slot.is_ending else "Q" if slot.kind == UPLOADING and slot.pod else FIRST_VERBS.get(slot.kind, "A")
            slot.requests += 1
            stream.send(f"{verb}{slot.name}/{slot.requests}\n".encode())

    def _on_connected(self, slot: Slot, stream: socket.socket, now: float) -> None:
        error = stream.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
        if error in NO_ROUTE:  # for example, the only announcing speaker restarts; check() notices if that lasts
            self._close(slot)
            slot.is_wanted = True
        elif error:
            raise OSError(error, os.strerror(error))
        else:
            self.selector.modify(stream, selectors.EVENT_READ, slot)
            self._ask(slot, stream, now)

    def _on_data(self, slot: Slot, stream: socket.socket, now: float) -> None:
        if not (data := stream.recv(4096)):
            if slot.kind == UPLOADING and slot.pod:
                self.selector.unregister(stream)
            elif slot.is_ending and not slot.due:
                self._finish(slot)
            else:
                raise ConnectionError("closed by the Pod")
            return
        *lines, slot.unread = (slot.unread + data).split(b"\n")
        for line in lines:
            text, _, pod = line.decode(errors="replace").partition(" ")
            if text != f"{slot.name}/{slot.requests}" or slot.pod not in ("", pod):
                self._fail(slot, Harm.GOT_FOREIGN_DATA, f"received {line!r}")
                return
            if not slot.pod:
                slot.pod, slot.answered = pod, now
                self.unheard_resets.get(slot.flow, set()).discard(pod)
                if slot.kind in RECURRING:
                    slot.ends = now + (PAUSES_S[REUSING] if slot.kind == REUSING else random.uniform(*LIFE_S))
                elif slot.kind == DOWNLOADING:
                    stream.shutdown(socket.SHUT_WR)
            self._on_answer(slot, now)

    def _on_answer(self, slot: Slot, now: float) -> None:
        self.answers += 1
        slot.due = 0 if slot.is_ending else min(slot.ends, now + PAUSES_S.get(slot.kind, float("inf")))
        slot.waits_since = now if slot.is_ending or slot.kind in LISTENERS else None
        if slot.kind != REUSING and not slot.is_ending:
            self.unproven.pop(slot, None)

    @contextlib.contextmanager
    def _watching(self, slot: Slot) -> typing.Iterator[None]:
        try:
            yield
        except OSError as error:
            self._fail(slot, Harm.BROKE, str(error))

    def _tick(self, now: float) -> None:
        for key, mask in self.selector.select(0):
            with self._watching(key.data):
                (self._on_connected if mask & selectors.EVENT_WRITE else self._on_data)(key.data, key.data.stream, now)
        for slot in self.slots:
            has_just_connected = slot.waits_since and not slot.pod and now - slot.waits_since < 1
            if now > self.unproven.get(slot, now) + 3 * bool(has_just_connected):
                self._fail(slot, Harm.HUNG, f"no answer for {now - slot.waits_since:.0f} s" if slot.waits_since else "no route")
            elif slot.is_wanted and now >= slot.due:
                if slot in self.unproven or not self.is_resting:
                    self._connect(slot, now)
            elif slot.kind == UPLOADING and slot.stream and slot.pod and slot.waits_since:  # its only answer is the acknowledgment
                with self._watching(slot):
                    raise_error(slot.stream)
                    if not unacknowledged(slot.stream):
                        self._on_answer(slot, now)
            elif slot.stream and not slot.waits_since and (now >= slot.due or slot.kind in QUIET and slot in self.unproven):
                with self._watching(slot):
                    self._ask(slot, slot.stream, now)

    def _run(self) -> None:
        with InNamespace(self.namespace):
            while not self.stop.wait(TICK_S):
                with self.lock:
                    self._tick(time.monotonic())

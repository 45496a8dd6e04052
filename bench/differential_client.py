# SPDX-License-Identifier: Apache-2.0
"""The clients of differential.py. They talk to `echo named` of tests/lab/echo.c, and every message names its connection."""
import contextlib
import dataclasses
import errno
import itertools
import os
import selectors
import socket
import threading
import time
import typing

from clients_traffic import PORT
from differential_verdict import REUSING, Failure, Flow, Harm
from lab.netns import InNamespace

TICK_S = 0.05
HANG_S = 10
KINDS = ("busy", "idle", "receiving", REUSING)
DORMANT = "dormant"
PAUSES_S = {"busy": 0.5, REUSING: 0.3}  # between an answer and the next request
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
    requests: int = 0
    pod: str = ""
    unread: bytes = b""


class Client:
    """Runs in a thread during a `with` block.

    A busy client sends two requests a second, and an idle one only in check(). A receiving one sends a single request, and then gets a
    line every second. A port-reusing one sends two requests, lets the Pod close the connection, and connects again from the same port.
    A dormant one sends only at the start and at the end, so its conntrack entries age. It never connects again."""

    def __init__(self, namespace: str, services: dict[str, str], sources: list[str], count: int, dormant: typing.Iterable[str] = ()):
        """`services` has titles by IP. Each of them gets `count` clients of each kind, of which a third are lasting. The IPs in
        `dormant` also get `count` dormant ones."""
        self.namespace, self.selector, self.lock = namespace, selectors.DefaultSelector(), threading.Lock()
        self.stop, self.thread, self.serial = threading.Event(), threading.Thread(target=self._run), itertools.count()
        self.ports, addresses = itertools.cycle(REUSED_PORTS), itertools.cycle(sources)
        self.slots = [Slot(title, ip, kind, (next(addresses), next(self.ports) if kind == REUSING else 0), is_lasting=i % 3 == 0)
                      for ip, title in services.items() for kind in KINDS for i in range(count)]
        self.slots += [Slot(services[ip], ip, DORMANT, (next(addresses), 0), is_lasting=True) for ip in dormant for _ in range(count)]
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

    def check(self, wakes: bool = False) -> None:
        """Waits until each client has had an answer or has failed. Call it only when the Services should work. `wakes` includes the
        dormant clients.

        TCP doubles its pause with each retransmission, so a client that is already waiting gets that much more time."""
        with self.lock:
            now = time.monotonic()
            self.unproven = {slot: now + HANG_S + now - (slot.waits_since or now) for slot in self.slots
                             if slot.is_wanted or slot.stream and (wakes or slot.kind != DORMANT)}
        while self.unproven:
            assert self.thread.is_alive(), "the client has stopped early"
            time.sleep(TICK_S)

    def close(self, is_chosen: typing.Callable[[Slot], bool]) -> None:
        """Closes some long connections until reopen()."""
        with self.lock:
            for slot in self.slots:
                if slot.kind != REUSING and is_chosen(slot):
                    self._close(slot)

    def reopen(self) -> None:
        """Replaces the long connections that have failed or were closed."""
        with self.lock:
            for slot in self.slots:
                slot.is_wanted = not slot.stream and slot.kind != DORMANT
        self.check()

    def long_flows(self, opened_before: float = float("inf")) -> set[Flow]:
        with self.lock:
            return {slot.flow for slot in self.slots if slot.stream and slot.kind != REUSING and slot.opened < opened_before}

    def take_results(self) -> tuple[list[Failure], int]:
        """Returns the failures and the number of answers since the last call."""
        with self.lock:
            results = self.failures, self.answers
            self.failures, self.answers, self.ended = [], 0, set()
        return results

    def _close(self, slot: Slot) -> None:
        if slot.stream:
            self.selector.unregister(slot.stream)
            slot.stream.close()
        slot.stream, slot.waits_since, slot.is_wanted = None, None, slot.kind == REUSING
        slot.due = time.monotonic() + 2 * TICK_S

    def _fail(self, slot: Slot, harm: Harm, error: str) -> None:
        has_ended = slot.pod in self.ended if slot.pod else bool(self.ended)
        details = (f"{time.strftime('%T')} connection {slot.name} from {slot.flow[0]} port {slot.flow[1]} to {slot.ip}, "
                   f"Pod {slot.pod or 'unknown'}, age {time.monotonic() - slot.opened:.1f} s, request {slot.requests}: {error}")
        self.failures.append(Failure(slot.service, slot.kind, harm, slot.flow, has_ended, details))
        self.unproven.pop(slot, None)
        if slot.kind == REUSING:  # the nodes remember a broken connection, which would fail this port in later events, too
            slot.source = slot.source[0], next(self.ports)
        self._close(slot)

    def _connect(self, slot: Slot, now: float) -> None:
        stream = socket.socket(socket.AF_INET6 if ":" in slot.ip else socket.AF_INET, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        stream.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, slot.kind == REUSING)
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
        self.selector.register(stream, selectors.EVENT_WRITE, slot)

    def _ask(self, slot: Slot, stream: socket.socket, now: float) -> None:
        verb = "R" if slot.kind == "receiving" else "C" if slot.kind == REUSING and slot.requests else "A"
        slot.requests, slot.waits_since = slot.requests + 1, now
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
        data, is_last = stream.recv(4096), slot.kind == REUSING and slot.requests == 2
        if not data:
            if not is_last or slot.due:
                raise ConnectionError("closed by the Pod")
            self.unproven.pop(slot, None)
            self._close(slot)
            return
        *lines, slot.unread = (slot.unread + data).split(b"\n")
        for line in lines:
            text, _, pod = line.decode(errors="replace").partition(" ")
            if text != f"{slot.name}/{slot.requests}" or slot.pod not in ("", pod):
                self._fail(slot, Harm.GOT_FOREIGN_DATA, f"received {line!r}")
                return
            self.answers += 1
            slot.pod, slot.due = pod, 0 if is_last else now + PAUSES_S.get(slot.kind, float("inf"))
            slot.waits_since = now if is_last or slot.kind == "receiving" else None
            if slot.kind != REUSING:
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
            if now > self.unproven.get(slot, now):
                self._fail(slot, Harm.HUNG, f"no answer for {now - slot.waits_since:.0f} s" if slot.waits_since else "no route")
            elif slot.is_wanted and now >= slot.due:
                self._connect(slot, now)
            elif slot.stream and not slot.waits_since and (now >= slot.due or slot.kind in ("idle", DORMANT) and slot in self.unproven):
                with self._watching(slot):
                    self._ask(slot, slot.stream, now)

    def _run(self) -> None:
        with InNamespace(self.namespace):
            while not self.stop.wait(TICK_S):
                with self.lock:
                    self._tick(time.monotonic())

# SPDX-License-Identifier: Apache-2.0
"""The client of endurance.py. It keeps connections to tests/lab/echo.c open, and never replaces one."""
import collections
import dataclasses
import itertools
import selectors
import socket
import threading
import time

from clients_meter import say
from clients_network import Network
from clients_traffic import PORT
from lab.netns import InNamespace

TICK_S = 0.1
TIMEOUT_S = 60
PERIODS = {"busy": 10, "slow": 600, "idle": 0}  # ticks between two requests; an idle connection sends only at the start and the end


@dataclasses.dataclass(eq=False)
class Connection:
    ip: str
    kind: str
    stream: socket.socket
    error: str = ""
    answers: int = 0
    longest_wait: float = 0


class Client:
    """Sends from a thread during a `with` block. Every connection must answer before the block and after it."""

    def __init__(self, network: Network, ips: list[str], count: int):
        self.selector, self.stop, self.thread = selectors.DefaultSelector(), threading.Event(), threading.Thread(target=self._run)
        self.waiting: dict[Connection, float] = {}
        self.news: collections.Counter[str] = collections.Counter()
        sources = {ip: next(network.sources)[0] for ip in ips}
        network.ip("user", *(f"addr add {source}{network.length} dev eth0" for source in sources.values()))
        with InNamespace(network.net._name("user")):
            self.connections = [Connection(ip, kind, socket.create_connection((ip, PORT), TIMEOUT_S, (sources[ip], 0)))
                                for kind, ip in itertools.islice(itertools.cycle(itertools.product(PERIODS, ips)), count)]
        for connection in self.connections:
            connection.stream.setblocking(False)
            self.selector.register(connection.stream, selectors.EVENT_READ, connection)

    def __enter__(self) -> "Client":
        self._ask_all()
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        assert self.thread.is_alive(), "the client has stopped early"
        self.stop.set()
        self.thread.join()
        self._ask_all()

    def _fail(self, connection: Connection, error: str) -> None:
        connection.error = error
        self.news[f"{connection.kind} connections to {connection.ip}: {error}"] += 1
        self.waiting.pop(connection, None)
        self.selector.unregister(connection.stream)
        connection.stream.close()

    def _ask(self, connections: list[Connection]) -> None:
        for connection in connections:
            if not connection.error and connection not in self.waiting:
                self.waiting[connection] = time.monotonic()
                try:
                    connection.stream.send(b"?")
                except OSError as error:
                    self._fail(connection, str(error))

    def _read(self, connection: Connection, now: float) -> None:
        try:
            if connection.stream.recv(64) != b".":
                raise ConnectionError("closed by the Pod")
        except OSError as error:
            self._fail(connection, str(error))
            return
        connection.answers += 1
        connection.longest_wait = max(connection.longest_wait, now - self.waiting.pop(connection))

    def _receive(self) -> None:
        time.sleep(TICK_S)
        now = time.monotonic()
        for key, _ in self.selector.select(0):
            self._read(key.data, now)
        for connection in [c for c, asked in self.waiting.items() if now - asked > TIMEOUT_S]:
            self._fail(connection, f"no answer for {TIMEOUT_S} s")
        for text, count in self.news.items():
            say(f"BROKEN: {count} {text}")
        self.news.clear()

    def _ask_all(self) -> None:
        self._ask(self.connections)
        while self.waiting:
            self._receive()

    def _run(self) -> None:
        groups = {period: [c for c in self.connections if c.kind == kind] for kind, period in PERIODS.items() if period}
        for tick in itertools.takewhile(lambda _: not self.stop.is_set(), itertools.count()):
            for period, connections in groups.items():
                self._ask(connections[tick % period::period])
            self._receive()

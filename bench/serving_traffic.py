# SPDX-License-Identifier: Apache-2.0
"""The clients of serving.py: ten new TCP connections per second to each IP, and five that stay open."""
import concurrent.futures
import socket
import threading
import time

import common  # noqa: F401 (sets the path for lab)
from clients_traffic import PORT
from lab.netns import Net

INTERVAL_S, TIMEOUT_S, OPEN = 0.1, 3, 5
REFUSED = b"refused"


def exchange(client: socket.socket, message: bytes = b"?", ip: str | None = None) -> bytes:
    """Connects first if there is an IP. The reply is REFUSED if that gets a reset, and empty after any other failure."""
    try:
        if ip:
            client.settimeout(TIMEOUT_S)
            client.connect((ip, PORT))
        client.sendall(message)
        return client.recv(1)
    except ConnectionRefusedError:
        return REFUSED
    except OSError:
        return b""


def new_socket(net: Net) -> socket.socket:
    made: socket.socket = net.socket("user", None, socket.AF_INET, socket.SOCK_STREAM)
    return made


def ask(net: Net, ip: str, message: bytes = b"?") -> bytes:
    with new_socket(net) as client:
        return exchange(client, message, ip)


class Traffic:
    """It runs during a `with` block. `lost` has the start of each new connection that failed, and `refused` a part of those.
    `broken` has the end of each open one."""

    def __init__(self, net: Net, ips: list[str]):
        self.net, self.ips = net, ips
        self.tried = dict.fromkeys(ips, 0)
        self.lost: dict[str, list[float]] = {ip: [] for ip in ips}
        self.refused: dict[str, list[float]] = {ip: [] for ip in ips}
        self.broken: dict[str, list[float]] = {ip: [] for ip in ips}
        self._ended = threading.Event()
        self._threads = concurrent.futures.ThreadPoolExecutor(300)
        self._jobs: list[concurrent.futures.Future[None]] = []

    def __enter__(self) -> "Traffic":
        self._jobs += [self._threads.submit(self._keep_open, ip) for ip in self.ips * OPEN]
        self._starter = self._threads.submit(self._start_new)
        return self

    def __exit__(self, *_: object) -> None:
        self._ended.set()
        self._starter.result()
        self._threads.shutdown()
        for job in self._jobs:
            job.result()

    def _start_new(self) -> None:
        while not self._ended.wait(INTERVAL_S):
            for ip in self.ips:
                self.tried[ip] += 1
                self._jobs.append(self._threads.submit(self._try_once, ip))

    def _try_once(self, ip: str) -> None:
        start = time.monotonic()
        reply = ask(self.net, ip)
        if reply in (b"", REFUSED):
            self.lost[ip].append(start)
        if reply == REFUSED:
            self.refused[ip].append(start)

    def _keep_open(self, ip: str) -> None:
        """A Pod that is about to exit replies with "E". The client then connects again, as it does after a failure."""
        while not self._ended.wait(2 * INTERVAL_S):
            with new_socket(self.net) as client:
                reply = exchange(client, ip=ip)
                while reply == b"." and not self._ended.wait(2 * INTERVAL_S):
                    if not (reply := exchange(client)):
                        self.broken[ip].append(time.monotonic())

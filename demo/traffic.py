# SPDX-License-Identifier: Apache-2.0
"""Downloads from the demo's Pod, each with a checksum and its longest pause."""
import contextlib
import hashlib
import os
import socket
import threading
import time

PATIENCE_S = 15
STEP_S = 0.02


class Stream:
    """The Pod sends `size` random bytes every 20 ms until finish()."""

    def __init__(self, ends: tuple[socket.socket, socket.socket], size: int) -> None:
        client, server = ends
        self.sent, self.received = hashlib.sha256(), hashlib.sha256()
        self.bytes, self.pause, self.error = 0, 0.0, ""
        self.heard = time.monotonic()
        self.is_over = threading.Event()
        server.settimeout(PATIENCE_S)
        self.receiver = threading.Thread(target=self.receive, args=[client], daemon=True)
        self.receiver.start()
        threading.Thread(target=self.send, args=[server, size], daemon=True).start()

    def send(self, server: socket.socket, size: int) -> None:
        with contextlib.suppress(OSError):  # the client reports the result
            while not self.is_over.wait(STEP_S):
                data = os.urandom(size)
                self.sent.update(data)
                server.sendall(data)
            server.shutdown(socket.SHUT_WR)

    def receive(self, client: socket.socket) -> None:
        """The client also sends now and then, as most protocols do. That is how it learns of a lost connection."""
        client.settimeout(0.5)
        try:
            while time.monotonic() - self.heard < PATIENCE_S:
                try:
                    data = client.recv(1 << 20)
                except socket.timeout:
                    client.send(b"?")
                    continue
                if not data:
                    return
                self.received.update(data)
                self.bytes += len(data)
                self.pause, self.heard = max(self.pause, time.monotonic() - self.heard), time.monotonic()
            self.error = "no data"
        except OSError as e:
            self.error = str(e.strerror)

    def is_intact(self) -> bool:
        """Call it after finish()."""
        return not self.error and self.bytes > 0 and self.sent.digest() == self.received.digest()


def finish(streams: list[Stream]) -> None:
    for stream in streams:
        stream.is_over.set()
    for stream in streams:
        stream.receiver.join()

# SPDX-License-Identifier: Apache-2.0
"""A client that requests https://ADDRESS:PORT/readyz every 10 ms on a new connection, and records the results.

    with Readyz(net, "client", "192.0.2.10", ca) as client: ...
    assert client.longest_silence() < 1 and not client.failures()

It is a process of its own, so that the test beside it does not delay it: python3 readyz.py ADDRESS PORT CA AT_ONCE EVERY
"""
import asyncio
import dataclasses
import itertools
import os
import ssl
import subprocess
import sys
import time

EVERY = 0.01  # seconds; at this rate, the TLS handshakes take most of a processor
PATIENCE = 5  # request timeout in seconds; a lost SYN is retransmitted after 1 s
AT_ONCE = 200  # maximum of pending requests


@dataclasses.dataclass(frozen=True)
class Asked:
    begun: float  # time.monotonic(), comparable with that of the test
    ended: float
    result: str  # "200", or an error


async def ask(address, port, context):
    reader, writer = await asyncio.open_connection(address, port, ssl=context, server_hostname=address)
    try:
        writer.write(b"GET /readyz HTTP/1.1\r\nHost: api\r\nConnection: close\r\n\r\n")
        return (await reader.readline()).split()[1].decode()
    finally:
        writer.close()


async def record(*where):
    begun = time.monotonic()
    try:
        result = await asyncio.wait_for(ask(*where), PATIENCE)
    except (OSError, ssl.SSLError, IndexError, asyncio.TimeoutError, asyncio.IncompleteReadError) as e:
        result = type(e).__name__
    print(begun, time.monotonic(), result, flush=True)


async def run(address, port, ca, at_once, every):
    context = ssl.create_default_context(cafile=ca)
    open_ones = set()
    while True:
        if len(open_ones) < int(at_once):
            task = asyncio.create_task(record(address, int(port), context))
            open_ones.add(task)
            task.add_done_callback(open_ones.discard)
        await asyncio.sleep(float(every))


class Readyz:
    def __init__(self, net, ns, address, ca, port=6443, at_once=AT_ONCE, every=EVERY):
        self.net, self.path = net, os.path.join(net.folder, f"readyz-{address}-{time.monotonic_ns()}")
        with open(self.path, "wb") as f:
            self.process = net.popen(ns, sys.executable, __file__, address, port, ca, at_once, every, stdout=f, stderr=subprocess.STDOUT)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.net.stop(self.process)

    def asked(self):
        with open(self.path, encoding="utf-8") as f:
            lines = [line.split(maxsplit=2) for line in f.read().split("\n")[:-1]]
        return [Asked(float(begun), float(ended), result) for begun, ended, result in lines]

    def answers(self, since=0.0):
        """The times of the replies with status 200."""
        return sorted(a.ended for a in self.asked() if a.result == "200" and a.ended > since)

    def failures(self, since=0.0):
        return [a for a in self.asked() if a.result != "200" and a.begun > since]

    def longest_silence(self, since=0.0):
        """Between two answers."""
        answers = self.answers(since)
        assert len(answers) > 1, f"no answers: {self.failures()[-3:]}"
        return max(b - a for a, b in itertools.pairwise(answers))


if __name__ == "__main__":
    asyncio.run(run(*sys.argv[1:]))

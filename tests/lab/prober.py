# SPDX-License-Identifier: Apache-2.0
"""Clients that send requests continuously, to detect every outage and every change of owner.

    with Prober(net, ["198.18.0.10"]) as prober: ...                      # by ARP
    with HttpProber(net, "client", "198.18.0.10") as prober: ...          # each time by a new connection
    assert prober.longest_silence() < 1
"""
import itertools
import socket
import threading
import time

from lab import lan
from lab.netns import InNamespace, mac_bytes

PROBE_S = 0.02
ANSWER_S = 0.2  # timeout for one HTTP reply


def longest_gap(edges):
    return max(b - a for a, b in itertools.pairwise(edges))


class _Asking:
    """A thread that runs for as long as the block."""

    def __enter__(self):
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self._run)
        self.began = time.monotonic()
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.stopped.set()
        self.thread.join()
        self.ended = time.monotonic()


class Prober(_Asking):
    """Sends ARP requests for some addresses, and records the time and sender of each reply."""

    def __init__(self, net, addresses):
        self.ear = lan.Ear(net)
        self.mac = mac_bytes(net.mac("client", "eth0"))
        self.addresses = addresses
        self.answers = {a: [] for a in addresses}  # (seconds, hardware address)

    def __exit__(self, *_):
        super().__exit__()
        self.ear.socket.close()

    def _run(self):
        while not self.stopped.wait(PROBE_S):
            for address in self.addresses:
                self.ear.socket.send(lan.request(self.mac, address))
            now = time.monotonic()
            for _, source, operation, of, _ in map(lan.arp_fields, self.ear.frames()):
                if operation == 2 and of in self.answers:
                    self.answers[of].append((now, source))

    def longest_silence(self):
        """The longest time without an answer, over all addresses."""
        return max(longest_gap([self.began, *(at for at, _ in answers), self.ended]) for answers in self.answers.values())


class HttpProber(_Asking):
    """`answers` has the time and the body of each answer."""

    def __init__(self, net, ns, address, port=80, every=PROBE_S):
        self.namespace, self.at, self.every = net._name(ns), (address, port), every
        self.answers = []

    def _run(self):
        with InNamespace(self.namespace):
            while not self.stopped.wait(self.every):
                text = self._ask()
                if text:
                    self.answers.append((time.monotonic(), text))

    def _ask(self):
        """The body, or None without an answer."""
        try:
            with socket.create_connection(self.at, ANSWER_S) as connection:
                connection.settimeout(ANSWER_S)
                connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
                with connection.makefile("rb") as answer:
                    return answer.read().decode().partition("\r\n\r\n")[2].strip()
        except OSError:
            return None

    def longest_silence(self):
        return longest_gap([self.began, *(at for at, _ in self.answers), self.ended])

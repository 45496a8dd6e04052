# SPDX-License-Identifier: Apache-2.0
"""A minimal DNS server."""
import socket
import struct
import threading


class NameServer:
    """Knows one name and its IPv4 address. Listens in the namespace in which it is made."""

    def __init__(self, listen, name, address):
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind((listen, 53))
        self.question = b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"
        self.record = struct.pack("!HHHIH", 0xc00c, 1, 1, 60, 4) + socket.inet_aton(address)
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            query, client = self.socket.recvfrom(512)
            end = query.index(b"\0", 12) + 1
            is_known = query[12:end].lower() == self.question
            answer = self.record if is_known and query[end:end + 2] == b"\0\1" else b""
            head = query[:2] + struct.pack("!5H", 0x8180 if is_known else 0x8183, 1, bool(answer), 0, 0)
            self.socket.sendto(head + query[12:end + 4] + answer, client)

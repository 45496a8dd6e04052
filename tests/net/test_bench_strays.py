# SPDX-License-Identifier: Apache-2.0
"""bench/differential.py excuses the flows that a node would forward, so it must record those and no others."""
import contextlib
import socket
import sys

import pytest

from lab import lan
from lab.programs import PATIENCE, ROOT

sys.path.append(str(ROOT / "bench"))
from differential_state import PORT, Strays

PEERS_TTL = 16


@pytest.mark.parametrize("is_ipv6", [False, True])
def test_only_unknown_packets_of_clients_are_recorded(net, is_ipv6):
    family, ttl = (socket.AF_INET6, (socket.IPPROTO_IPV6, socket.IPV6_UNICAST_HOPS)) if is_ipv6 else (socket.AF_INET, (0, socket.IP_TTL))
    source, service, length = ("2001:db8::a1", "2001:db8::a2", "/64") if is_ipv6 else ("192.0.2.1", "192.0.2.2", "/24")
    lan.build_cable(net)
    lan.address(net, "client", "eth0", source + length)
    lan.address(net, "oak", "eth0", service + length)
    with contextlib.ExitStack() as sockets:
        def connect():
            client = sockets.enter_context(net.socket("client", None, family, socket.SOCK_STREAM))
            client.settimeout(PATIENCE)
            client.connect((service, PORT))
            return client, sockets.enter_context(listener.accept()[0])

        listener = sockets.enter_context(net.socket("oak", None, family, socket.SOCK_STREAM))
        listener.settimeout(PATIENCE)
        listener.bind((service, PORT))
        listener.listen()
        unknown, of_peer = connect(), connect()  # conntrack starts only with the first rule that needs it
        of_peer[0].setsockopt(*ttl, PEERS_TTL)
        strays = Strays(net, "oak", is_ipv6, "strays1")
        for client, server in connect(), of_peer, unknown:
            client.sendall(b"x")
            assert server.recv(1) == b"x"
        wanted = {(source, unknown[0].getsockname()[1], service)}
        assert strays.read() == wanted
    strays.close()
    assert strays.read() == wanted
    assert not net.run("oak", "nft", "list", "tables")

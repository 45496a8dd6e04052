# SPDX-License-Identifier: Apache-2.0
"""A daemon exits with status 0, whatever is under way. With the sanitizers, these tests also find leaks."""
import socket
import time

import pytest

from lab.folder import PATIENCE
from lab.netns import InNamespace
from lab.one_daemon import ROLES, WITH_API_SERVER, Site


@pytest.mark.parametrize("role", ROLES)
def test_repeated_signals(net, role):
    with Site(net) as site:
        site.start(role)
        site.until_working()
        deadline = time.monotonic() + PATIENCE
        while site.process.poll() is None and time.monotonic() < deadline:
            site.process.terminate()
            time.sleep(0.0002)
        assert site.process.poll() == 0


@pytest.mark.parametrize("role", WITH_API_SERVER)
def test_a_pending_dns_lookup(net, role):
    with Site(net) as site:
        with InNamespace(net._name("oak")):
            silent = socket.socket(type=socket.SOCK_DGRAM)
        with silent:
            silent.bind(("127.0.0.53", 53))
            silent.settimeout(PATIENCE)
            site.use_tls("api.example")
            site.start(role, prefix=site.with_etc({"hosts": "", "resolv.conf": "nameserver 127.0.0.53\n"}))
            assert b"example" in silent.recv(512).lower()
            site.stop()

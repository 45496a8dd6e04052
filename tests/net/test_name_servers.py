# SPDX-License-Identifier: Apache-2.0
"""The API server is found by name if one of several name servers knows it."""
import contextlib
import socket

import pytest

from lab.folder import binary
from lab.name_server import NameServer
from lab.netns import InNamespace
from lab.one_daemon import Site


@pytest.mark.parametrize("role", ["plan", "controller"])
@pytest.mark.parametrize("servers", ["local public", "local public public", "silent local outdated"])
def test_several_name_servers(net, role, servers):
    with Site(net) as site, contextlib.ExitStack() as stack:
        conf = "search vpn.example home.example\n"
        with InNamespace(net._name("oak")):
            for i, kind in enumerate(servers.split()):
                conf += f"nameserver {(ip := f'127.0.0.{53 + i}')}\n"
                if kind == "silent":
                    stack.enter_context(socket.socket(type=socket.SOCK_DGRAM)).bind((ip, 53))
                else:
                    NameServer(ip, "www.example" if kind == "public" else "api.home.example", "127.0.0.1" if kind == "local" else ip)
        kubeconfig = site.path / "kubeconfig"
        kubeconfig.write_text(kubeconfig.read_text().replace("127.0.0.1", "api"))
        prefix = site.with_etc({"hosts": "", "resolv.conf": conf})
        if role == "plan":
            (site.path / "log").touch()
            net.run("oak", *prefix, binary(), "plan", "--kubeconfig", kubeconfig)
        else:
            site.start(role, prefix=prefix)
            site.until_working()
            site.stop()
            assert 'name \\"api' not in site.log()

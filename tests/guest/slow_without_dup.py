# SPDX-License-Identifier: Apache-2.0
"""Connection forwarding on a kernel without the `dup` statement of nftables, like that of Talos.

tests/plugins/test_guest.py runs this file in a guest of its own, because other tests load the modules.
"""
import pathlib

from lab.forwarding import Site, broken

NODES = "oak", "elm", "fir"
MISSING = {"nft_dup_ipv4", "nft_dup_ipv6"}


def loaded_modules():
    return {line.split()[0] for line in pathlib.Path("/proc/modules").read_text().splitlines()}


def test_connections_survive_moves_and_restarts(net):
    for module in MISSING:  # only the guest's view of the files changes
        [path] = pathlib.Path("/lib/modules").glob(f"*/kernel/net/ipv?/netfilter/{module}.ko*")
        path.unlink()
    with Site(net, NODES) as site:
        site.start()
        site.until_active()
        connections = [c for name in NODES for c in site.open_through(name)]
        for name in NODES:
            site.kill(name)
            site.start(name)
            site.until_active()
            site.steer(name)
            assert broken(connections, 10000) == 0
    assert not MISSING & loaded_modules()

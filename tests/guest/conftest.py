# SPDX-License-Identifier: Apache-2.0
"""Tests that need bonds, VLANs, VRFs or IPVS, and so run under Debian's kernel: `tools/guest.py python3 -m pytest tests/guest`."""
import subprocess

import pytest

from lab import netns, side_by_side, switched

AT_ONCE = 6
# Loaded first, since the kernel would do that under the lock that all changes of interfaces need.
MODULES = ("8021q bonding bridge dummy ip_vs ip_vs_rr ipvlan macvlan tun veth vrf "
           "nft_chain_nat nft_ct nft_fib_inet nft_hash nft_masq nft_nat nft_numgen nft_reject_inet").split()


def pytest_runtestloop(session):
    if session.testsfailed or session.config.option.collectonly:
        return None
    with open("/proc/mounts", encoding="utf-8") as f:
        if "job /run/job 9p" not in f.read():
            pytest.exit("these tests load modules into the kernel; run pytest with tools/guest.py", returncode=2)
    subprocess.run(["modprobe", "--all", *MODULES], check=True)
    subprocess.run(["ip", "netns", "add", "first"], check=True)  # mounts /run/netns; two that do so at once hide each other's files
    side_by_side.run(session.items, AT_ONCE)
    return True


@pytest.fixture
def net():
    with netns.Net() as n:
        yield n


@pytest.fixture(name="lab")
def make_lab(net):
    lab = switched.Switched(net)
    yield lab
    lab.close()

# SPDX-License-Identifier: Apache-2.0
"""Tests that need bonds, VLANs, VRFs or IPVS. pytest starts itself again under Debian's kernel, with tools/guest.py."""
import os
import pathlib
import subprocess
import sys

import pytest

import guest
from lab import netns, side_by_side, switched, tiers

AT_ONCE = 6
# Loaded first, since the kernel would do that under the lock that all changes of interfaces need.
MODULES = ("8021q bonding bridge dummy ip_vs ip_vs_rr ipvlan macvlan tun veth vrf "
           "nft_chain_nat nft_ct nft_fib_inet nft_hash nft_masq nft_nat nft_numgen nft_reject_inet").split()


def pytest_itemcollected(item):
    tiers.default(item, pytest.mark.portability)


def is_in_guest():
    return "job /run/job 9p" in pathlib.Path("/proc/mounts").read_text()


def pytest_runtest_setup():
    if not is_in_guest():
        pytest.skip("these tests load modules into a guest's kernel; run pytest for tests/guest alone, without -n")


def pytest_runtestloop(session):
    config, folders = session.config, {item.fspath.dirname for item in session.items}
    if session.testsfailed or config.option.collectonly or hasattr(config, "workerinput") or folders != {os.path.dirname(__file__)}:
        return None
    if not is_in_guest():
        done = subprocess.run([guest.__file__, sys.executable, "-m", "pytest", *config.invocation_params.args], check=False,
                              env=dict(os.environ, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1"))  # plugins would take seconds to load there
        pytest.exit("the results above are those of the guest", returncode=done.returncode)
    subprocess.run(["modprobe", "--all", *MODULES], check=True)
    subprocess.run(["ip", "netns", "add", "first"], check=True)  # mounts /run/netns; two that do so at once hide each other's files
    is_busy = any(item.path.name.startswith("slow_") for item in session.items)  # one such test keeps the guest's only CPU busy
    side_by_side.run(session.items, 1 if is_busy else AT_ONCE)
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

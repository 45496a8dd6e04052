# SPDX-License-Identifier: Apache-2.0
"""Runs a program as on a kernel without nfnetlink: `python3 without_netfilter.py PROGRAM [ARGUMENT]...`."""
import errno
import os
import platform
import socket
import sys

SOCKET = {"x86_64": 41, "aarch64": 198}
NETLINK_NETFILTER = 12

if __name__ == "__main__":
    from old_kernel import ALLOW, ARGUMENTS, EQUAL, FAIL, LOAD, NUMBER, RETURN, install

    assert install([
        (LOAD, 0, 0, NUMBER),
        (EQUAL, 0, 5, SOCKET[platform.machine()]),
        (LOAD, 0, 0, ARGUMENTS),
        (EQUAL, 0, 3, socket.AF_NETLINK),
        (LOAD, 0, 0, ARGUMENTS + 16),
        (EQUAL, 0, 1, NETLINK_NETFILTER),
        (RETURN, 0, 0, FAIL | errno.EPROTONOSUPPORT),
        (RETURN, 0, 0, ALLOW)])
    os.execvp(sys.argv[1], sys.argv[1:])

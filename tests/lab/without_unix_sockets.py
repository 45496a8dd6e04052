# SPDX-License-Identifier: Apache-2.0
"""Runs a program as under an AppArmor profile that forbids UNIX sockets: `python3 without_unix_sockets.py PROGRAM [ARGUMENT]...`."""
import errno
import os
import platform
import socket
import sys

CALLS = {"x86_64": (41, 53), "aarch64": (198, 199)}  # socket, socketpair

if __name__ == "__main__":
    from old_kernel import ALLOW, ARGUMENTS, EQUAL, FAIL, LOAD, NUMBER, RETURN, install

    assert install([
        (LOAD, 0, 0, NUMBER),
        (EQUAL, 1, 0, CALLS[platform.machine()][0]),
        (EQUAL, 0, 3, CALLS[platform.machine()][1]),
        (LOAD, 0, 0, ARGUMENTS),
        (EQUAL, 0, 1, socket.AF_UNIX),
        (RETURN, 0, 0, FAIL | errno.EACCES),
        (RETURN, 0, 0, ALLOW)])
    os.execvp(sys.argv[1], sys.argv[1:])

# SPDX-License-Identifier: Apache-2.0
"""The programs of the cluster: where they are, and each of them as a process with a log.

A process ends with the test run, whatever ends that: it is killed by the kernel when the thread that started it is gone, so
start it from the main thread. Only processes that were started here are ever signalled.
"""
import atexit
import contextlib
import functools
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest

import pytest

from lab import sanitizers
from lab.netns import ENV, tell_crash, until

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent

PATIENCE = 180  # seconds; a machine with two cores runs other suites beside this one
LEAK_CHECK_PATIENCE = 30  # seconds
LOG_LINES = 40  # of a process that failed
SHARED_MEMORY, ROOM = "/dev/shm", 1 << 30
CANNOT = 77  # exit status of tools/build-cluster


class Cannot(unittest.SkipTest):
    """A prerequisite is unavailable on this machine; the message says why. pytest skips a test that does not catch it."""


def is_prebuilt():
    """Whether Kubernetes, etcd, kubectl and Helm come from conda-forge. Otherwise, the newest versions are compiled."""
    return bool(os.environ.get("PREBUILT_ONLY")) or os.environ.get("KUBERNETES") == "prebuilt"


@functools.cache
def _build(module):
    return subprocess.run([ROOT / "tools" / "build-cluster", module], text=True, capture_output=True)


def folder_of(module):
    """Where the programs of a module of tests/cluster are. Builds them on the first run, which takes minutes."""
    if module == "kubectl" and is_prebuilt():
        return folder_of("kubectl-1.34") / "bin"
    run = _build(module)
    if run.returncode == CANNOT:
        raise Cannot(run.stderr.strip().split("\n")[-1].removeprefix("skipped: "))
    assert run.returncode == 0, run.stderr
    return pathlib.Path(run.stdout.strip())


def folder_or_skip(module):
    """Like folder_of(), but skips the test if the programs are unavailable."""
    try:
        return folder_of(module)
    except Cannot as reason:
        pytest.skip(str(reason))


def kube_command(name, module="kube"):
    """The first words of the command line of etcd or a program of Kubernetes, such as kube-apiserver."""
    if module == "kube" and is_prebuilt():
        module = "etcd" if name == "etcd" else "kube-1.34"
    return [folder_of(module) / "kube", name] if module == "kube" else [folder_of(module) / "bin" / name]


def usual_helm():
    """The module of the Helm that tests use unless they ask for a version."""
    return "helm-4" if is_prebuilt() else "helm-3"


def clients_path(helm=None):
    """The part of PATH that has kubectl and helm."""
    return f"{folder_of('kubectl')}:{folder_of(helm or usual_helm())}/bin"


def prioritize(pid):
    """Gives a process real-time priority where that is allowed, so that other load on the machine does not delay its timers.
    A sanitizer's runtime can spin while it waits for another thread, and could stall the machine at that priority."""
    if sanitizers.is_instrumented(f"/proc/{pid}/exe"):
        return
    with contextlib.suppress(PermissionError):
        os.sched_setscheduler(pid, os.SCHED_RR | os.SCHED_RESET_ON_FORK, os.sched_param(1))


def rules_process(pid):
    """The child of a speaker or of `steellb run` that writes the kernel's rules."""
    def find():
        with contextlib.suppress(OSError):  # another child has just ended
            return next((int(child) for child in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
                         if pathlib.Path(f"/proc/{child}/comm").read_text() == "steellb-rules\n"), None)
    return until(find, PATIENCE, "the rules process")


def only_child(pid, timeout=PATIENCE):
    """Waits until the process has a child, which must be the only one; returns its PID."""
    def found():
        with open(f"/proc/{pid}/task/{pid}/children", encoding="ascii") as f:
            return f.read().split()
    [child] = until(found, timeout, f"a child of process {pid}")
    return int(child)


class Program:
    """One process. `net` and `ns` put it into a namespace."""

    _running = set()

    def __init__(self, name, argv, log_path, net=None, ns=None, env=()):
        self.name, self.argv, self.log_path = name, [str(a) for a in argv], log_path
        self.net, self.ns, self.env = net, ns, dict(ENV, **dict(env))
        self.process = None

    def start(self):
        assert not self.running(), f"{self.name} runs already"
        argv = ["setpriv", "--pdeathsig", "KILL", "--", *self.argv]
        if self.net:
            argv = self.net.command(self.ns, *argv)
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(argv, env=self.env, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            start_new_session=True)
        Program._running.add(self)
        return self

    def running(self):
        return self.process is not None and self.process.poll() is None

    def pid(self):
        return self.process.pid

    # --- signals ---

    def signal(self, number):
        self.process.send_signal(number)

    def pause(self):
        """Returns when all threads have stopped. On a busy machine, some go on for a while after the signal."""
        self.signal(signal.SIGSTOP)
        if self.running():
            os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def resume(self):
        self.signal(signal.SIGCONT)

    def kill(self):
        """Sends SIGKILL and waits for the exit."""
        if self.running():
            self.process.kill()
        self._reap()

    def stop(self, patience=10):
        """Sends SIGTERM, and SIGCONT in case it is paused; SIGKILL after `patience` seconds. Returns the exit status."""
        if self.running():
            self.process.terminate()
            self.resume()
            try:
                self.process.wait(patience)
            except subprocess.TimeoutExpired:
                self.process.kill()
        return self._reap()

    def _reap(self):
        status = self.process.wait() if self.process else None
        if self in Program._running:
            Program._running.remove(self)
            tell_crash(self.process)
        return status

    # --- the log ---

    def log(self):
        with open(self.log_path, encoding="utf-8", errors="replace") as f:
            return f.read()

    def tail(self, lines=LOG_LINES):
        return f"--- {self.name} ({self.state()}), last lines of its log\n" + "\n".join(self.log().split("\n")[-lines:])

    def state(self):
        if self.process is None:
            return "not started"
        return "running" if self.running() else "exit status %s" % self.process.returncode

    def until(self, check, what, timeout=PATIENCE):
        """As until() of netns, but fails at once when the process ends, and always with its log."""
        def checked():
            assert self.running(), f"{self.name} ended: {what}"
            return check()
        try:
            return until(checked, timeout, what)
        except AssertionError as e:
            raise AssertionError(f"{e}\n{self.tail()}") from None

    def until_log(self, *words, timeout=PATIENCE):
        """The first line that has all the words."""
        def found():
            return next((x for x in self.log().splitlines() if all(w in x for w in words)), None)
        return self.until(found, f"a log line with {words}", timeout)


def finish(programs):
    """Ends programs after a test. A sanitizer looks for leaks only at a normal exit, so a build with one gets SIGTERM first."""
    programs = list(programs)
    checked = [program for program in programs if program.running() and sanitizers.checks_leaks(program.pid())]
    for program in checked:
        program.signal(signal.SIGTERM)
        program.resume()
    for program in checked:
        with contextlib.suppress(subprocess.TimeoutExpired):
            program.process.wait(LEAK_CHECK_PATIENCE)
    for program in programs:
        program.kill()


def _kill_all():
    for program in list(Program._running):
        program.kill()


atexit.register(_kill_all)


def tmpfs():
    """A tmpfs folder, or None for the default. In containers it is often too small: etcd preallocates 64 MB."""
    if not os.access(SHARED_MEMORY, os.W_OK):
        return None
    room = os.statvfs(SHARED_MEMORY)
    return SHARED_MEMORY if room.f_bavail * room.f_frsize >= ROOM else None


def remove_leftovers(prefix):
    """Removes the folders of killed runs, identified by the PID in their name."""
    for parent in (SHARED_MEMORY, tempfile.gettempdir()):
        for name in os.listdir(parent) if os.path.isdir(parent) else ():
            pid = name[len(prefix):].split("-")[0] if name.startswith(prefix) else ""
            if pid.isdigit() and not os.path.exists(f"/proc/{pid}"):
                shutil.rmtree(os.path.join(parent, name), ignore_errors=True)

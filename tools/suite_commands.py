# SPDX-License-Identifier: Apache-2.0
"""Runs the commands of a test run, each with a log and a timeout, and ends them with everything that they started."""
import contextlib
import dataclasses
import os
import pathlib
import re
import signal
import subprocess
import threading
import time

GRACE = 30  # seconds for an interrupted command to clean up; pytest-xdist gives fixtures only 5, and leaves the rest to atexit
NICE = 15


@dataclasses.dataclass
class Finished:
    status: int
    output: str
    cpu: float  # seconds
    is_late: bool

    def reason(self) -> str:
        if self.is_late:
            return "it did not end in time"
        lines = re.findall(r"^skipped: (.*)", self.output, re.MULTILINE) or self.output.strip().split("\n")
        return lines[-1] or f"exit status {self.status}"


def lower_session(pid: int) -> None:
    """With autogroup scheduling, `nice` counts only within a session, and the session has a nice value of its own."""
    for _ in range(10):
        with contextlib.suppress(OSError):  # without root, the kernel allows one change in 0.1 s
            pathlib.Path(f"/proc/{pid}/autogroup").write_text(str(NICE))
            return
        time.sleep(0.05)


def progress_in(log: str) -> str:
    """ninja and meson number their lines, and pytest prints a character for each test."""
    if numbers := re.findall(r"^ *(\d+/\d+) ", log, re.MULTILINE):
        return " " + numbers[-1]
    done = sum(map(len, re.findall(r"^([.sxFE]+)(?: +\[ *\d+%\])?$", log, re.MULTILINE)))
    return f" ({done} done)" if done else ""


class Commands:
    def __init__(self, folder: pathlib.Path, logs: pathlib.Path, timeout: float) -> None:
        self.folder, self.logs, self.timeout = folder, logs, timeout
        self.running: dict[int, pathlib.Path] = {}  # the log of each process group
        self.starting, self.is_closed = threading.Lock(), False

    def run(self, name: str, command: list[str], env: dict[str, str], is_background: bool = False) -> Finished:
        log = self.logs / (name + ".log")
        with self.starting:
            if self.is_closed:
                raise KeyboardInterrupt
            with open(log, "wb") as out:
                process = subprocess.Popen(["nice", "-n", str(NICE if is_background else 0), *command], cwd=self.folder,
                                           env={**os.environ, **env}, stdin=subprocess.DEVNULL, stdout=out, stderr=out,
                                           start_new_session=True)
            self.running[process.pid] = log
        if is_background:
            lower_session(process.pid)
        deadline, late = time.monotonic() + self.timeout, threading.Timer(self.timeout, self.end, [process.pid])
        late.start()
        _, status, used = os.wait4(process.pid, 0)
        late.cancel()
        process.returncode = os.waitstatus_to_exitcode(status)
        del self.running[process.pid]
        if self.is_closed:
            raise KeyboardInterrupt
        is_late = time.monotonic() >= deadline
        return Finished(-signal.SIGINT if is_late else process.returncode, log.read_text(errors="replace"),
                        used.ru_utime + used.ru_stime, is_late)

    def progress(self) -> str:
        return ", ".join(log.stem + progress_in(log.read_text(errors="replace")) for log in list(self.running.values()))

    def end(self, *groups: int) -> None:
        """Interrupts the process groups, and then kills them. Only the tests can stop the daemons that they started in other sessions."""
        def send(number: int) -> None:
            for group in groups:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(group, number)

        deadline = time.monotonic() + GRACE
        try:
            send(signal.SIGINT)
            while any(group in self.running for group in groups) and time.monotonic() < deadline:
                time.sleep(0.05)
        finally:  # also after a second Ctrl-C
            send(signal.SIGKILL)

    def close(self) -> None:
        with self.starting:
            self.is_closed = True
        self.end(*self.running)

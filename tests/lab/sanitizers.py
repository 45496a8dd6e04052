# SPDX-License-Identifier: Apache-2.0
"""Collects the reports of sanitizers, so that tests/conftest.py can fail the test that caused one.

Exit statuses and logs are not enough: nobody waits for a forked child, and many tests never read a log. So each process writes its reports
into one folder.
"""
import functools
import os
import pathlib
import tempfile

STATUS = 99  # not 1, which is a normal answer of `steellb plan`
VARIABLES = {"ASAN_OPTIONS": f"exitcode={STATUS}:detect_stack_use_after_return=1",
             "UBSAN_OPTIONS": f"exitcode={STATUS}:halt_on_error=1:print_stacktrace=1",
             "LSAN_OPTIONS": f"exitcode={STATUS}", "TSAN_OPTIONS": f"exitcode={STATUS}"}
# LeakSanitizer prints this for a thread that is exiting during the check. It is no finding.
HARMLESS = ("was not suspended. False leaks are possible.", "Unable to get registers from thread")


def collect_reports():
    """Makes the processes that inherit these variables write their reports into a new folder, and returns it."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="steellb-sanitizers-"))
    folder.chmod(0o1777)  # some processes run as another user
    for name, defaults in VARIABLES.items():
        os.environ[name] = ":".join(filter(None, [defaults, os.environ.get(name), f"log_path={folder}/report"]))
    return folder


class Reports:
    def __init__(self, folder):
        self.folder, self.seen = folder, {}

    def take(self):
        """What has been reported since the last call. The files stay, because their processes may still write to them."""
        found = []
        for file in sorted(self.folder.glob("report.*")):
            lines = file.read_text(errors="replace").splitlines(keepends=True)
            new = "".join(line for line in lines[self.seen.get(file, 0):] if not any(words in line for words in HARMLESS))
            self.seen[file] = len(lines)
            if new.strip():
                found.append(f"Sanitizer report of process {file.suffix[1:]}:\n{new}")
        return "\n".join(found)


@functools.cache
def is_instrumented(program):
    content = pathlib.Path(program).read_bytes()
    return b"__asan_init" in content or b"__tsan_init" in content


def checks_leaks(pid):
    """Whether the process runs the program under test, and that is built with a sanitizer."""
    program = os.path.realpath(os.environ.get("STEELLB", "/"))
    try:
        return os.readlink(f"/proc/{pid}/exe") == program and is_instrumented(program)
    except FileNotFoundError:  # it has just ended
        return False

# SPDX-License-Identifier: Apache-2.0
"""Checks how long a role's event loop was busy between two polls of its sockets, from its metrics.

    Turns(samples(text)).check()
"""
from lab.folder import is_sanitizer_build

FAMILY = "steellb_loop_busy_seconds"
LONGEST = 0.05  # seconds, where a turn should take 0.002: the machine has other work
SLOWER = 10  # factor for sanitizer builds


def samples(text):
    """{series: value} of a page of metrics."""
    return {line.rsplit(" ", 1)[0]: float(line.rsplit(" ", 1)[1]) for line in text.splitlines() if not line.startswith("#")}


class Turns:
    def __init__(self, metrics):
        self.all = {series: value for series, value in metrics.items() if series.startswith(FAMILY)}
        self.seconds = metrics[FAMILY + "_sum"]
        longest = LONGEST * SLOWER if is_sanitizer_build() else LONGEST
        self.long = metrics[FAMILY + "_count"] - metrics[f'{FAMILY}_bucket{{le="{longest:g}"}}']

    def check(self):
        """Asserts that the loop did some work, and that no turn was too long."""
        assert self.seconds > 0.1 and self.long == 0, self.all

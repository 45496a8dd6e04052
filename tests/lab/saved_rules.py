# SPDX-License-Identifier: Apache-2.0
"""A firewall that an administrator saves with `nft list ruleset`."""
import subprocess

from lab.netns import ENV


def tables_after_boot(saved):
    """Loads the ruleset in a new namespace without interfaces, and returns the names of the tables that remain."""
    done = subprocess.run(["unshare", "--net", "sh", "-ec", "nft -f -; nft list tables"],
                          input=saved, text=True, capture_output=True, env=ENV, check=False)
    assert done.returncode == 0, done.stderr
    return [line.split()[-1] for line in done.stdout.splitlines()]

# SPDX-License-Identifier: Apache-2.0
"""A firewall that an administrator saves with `nft list ruleset`."""
import re
import subprocess

from lab.netns import ENV


def tables_after_boot(saved):
    """Loads the ruleset in a new namespace without interfaces, and returns the names of the tables that remain."""
    done = subprocess.run(["unshare", "--net", "sh", "-ec", "nft -f -; nft list tables"],
                          input=saved, text=True, capture_output=True, env=ENV, check=False)
    assert done.returncode == 0, done.stderr
    return [line.split()[-1] for line in done.stdout.splitlines()]


def check_reload(net, name):
    """Saves and reloads the ruleset of a host on which SteelLB owns tables. No table may be lost or added."""
    def tables():
        return sorted(net.run(name, "nft", "list", "tables").splitlines())

    before, saved = tables(), net.run(name, "nft", "list", "ruleset")
    assert "flags owner" in saved
    net.run(name, "nft", "-f", "-", stdin="flush ruleset\n" + saved)
    assert tables() == before


def own_tables(net, name):
    """SteelLB's part of the ruleset. `nft list table` cannot name an owned table, whose name ends with a space."""
    found = re.findall(r"(?ms)^table \w+ steellb_.*?^}\n", net.run(name, "nft", "list", "ruleset"))
    assert found
    return "".join(found)

# SPDX-License-Identifier: Apache-2.0
"""Lets `steellb pin` assign IPs without a process."""
import contextlib
import json
import pathlib
import tempfile


@contextlib.contextmanager
def empty_state(folder, requests=()):
    """Yields the option that names the state of a host that has run before the folder had any pool.
    `requests` has those that it has seen, by Service."""
    with tempfile.TemporaryDirectory() as root:
        own = pathlib.Path(root, "0" * 16 + "-oak")
        own.mkdir()
        state = {"version": 1, "manifests": str(folder), "lbClass": "", "revision": 1, "services": {}, "requests": dict(requests)}
        (own / "ips.json").write_text(json.dumps(state))
        yield "--state-dir=" + root

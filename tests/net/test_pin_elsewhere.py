# SPDX-License-Identifier: Apache-2.0
"""`steellb pin` in a directory that no process reads must not change an IP in use."""
import os
import shutil

import pytest

from lab import lan
from lab.folder import Folder, Process, binary, endpoints, l2_advertisement, node, pool, service, steellb

pytestmark = pytest.mark.plain

# The process gets a /run of its own, so that it can have the default socket.
PRIVATE_RUN = "sh", "-ec", 'mount -t tmpfs none /run; exec "$@"', "sh"


def folder_with(path, *names, **spec):
    folder = Folder(str(path))
    folder.put("pool.yaml", node("oak"), pool("home", "198.18.0.10-198.18.0.19"), l2_advertisement())
    for name in names:
        folder.put(f"{name}.yaml", service(name, **spec), endpoints(name, ["oak"]))
    return folder


def test_no_process_and_no_state(tmp_path):
    folder = folder_with(tmp_path, "web")
    refused = steellb("pin", "-f", folder.path)
    assert refused.returncode == 1 and "default/web" in refused.stderr and not os.path.exists(folder.of("pins.yaml"))
    folder_with(tmp_path, "web", loadBalancerIP="198.18.0.12")
    assert steellb("pin", "-f", folder.path).stdout == "1 Service pinned\n"


@pytest.mark.parametrize("trial", [[], ["web"], ["api", "web"]], ids=["no state", "partial state", "other state"])
def test_a_copy_of_the_directory(net, trial):
    """The copy can have the state of a trial run."""
    lan.build_cable(net)
    copy, live = folder_with(net.folder + "/copy", *trial), folder_with(net.folder + "/live", "web")
    if trial:
        tried = Process(net, "oak", copy.path).ready()
        tried.until_log("service has an address")
        tried.stop()
    run = Process(net, "oak", live.path, "--control-socket=/run/steellb.sock", prefix=PRIVATE_RUN)
    run.until_log("service has an address", "default/web")
    folder_with(live.path, "api")
    run.until_log("service has an address", "default/api")
    shutil.copytree(live.path, copy.path, dirs_exist_ok=True)

    def pin(folder):
        script = '"$0" pin -f "$1" 2>&1; echo "status $?"'
        return net.run("oak", "nsenter", "--mount", f"--target={run.pid()}", "sh", "-c", script, binary(), folder.path)

    said = pin(copy)
    assert said.endswith("status 1\n") and f"-f {live.path}" in said and not os.path.exists(copy.of("pins.yaml"))
    assert pin(live) == "2 Services pinned\nstatus 0\n"
    run.stop()

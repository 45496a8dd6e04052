# SPDX-License-Identifier: Apache-2.0
"""Connects `make install`, which runs outside the lab because it downloads packages, to a lab with real kubelets."""
import contextlib
import shlex
import shutil

from lab.helm import NAMESPACE
from lab.programs import clients_path
from lab.registry import Registry


def write_wrappers(lab, folder):
    """Writes a kubectl and a helm that run inside the lab."""
    for name in ("kubectl", "helm"):
        (folder / name).write_text(f'#!/bin/sh\nexec {shlex.join(lab.command("plane", shutil.which(name, path=clients_path())))} "$@"\n')
        (folder / name).chmod(0o755)


@contextlib.contextmanager
def shared_registry(lab, storage):
    """Each node has it on its own loopback."""
    with contextlib.ExitStack() as stack:
        outside = stack.enter_context(Registry(storage))
        for node in lab.names:
            stack.enter_context(Registry(outside.storage, outside.port, lab.net, node, read_only=True))
        yield outside


def image_of_all(lab, done):
    """When make has ended, the controller and all speakers are ready."""
    assert done.returncode == 0, done.stdout
    pods = [pod for pod in lab.plane.admin.list("Pod", NAMESPACE) if "deletionTimestamp" not in pod["metadata"]]
    assert [pod["status"]["containerStatuses"][0]["ready"] for pod in pods] == [True] * 4
    [image] = {pod["spec"]["containers"][0]["image"] for pod in pods}
    return image

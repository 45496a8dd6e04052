# SPDX-License-Identifier: Apache-2.0
"""A real registry on loopback: Debian's docker-registry, unpacked into the cache, since installing the package would start a service.

    with Registry(folder) as registry:                 # Registry(folder, port, net, ns) serves the same data in a namespace
        registry.host                                  # "127.0.0.1:41234"
"""
import contextlib
import json
import pathlib
import random
import socket
import tempfile

import debian
from lab.programs import Program
from source import CACHE


def program():
    folder = CACHE / "docker-registry"
    if not folder.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
            debian.unpack(debian.Archive(scratch, "amd64").fetch(["docker-registry"]).values(), pathlib.Path(scratch, "tree"))
            if not folder.exists():  # another run may have fetched it meanwhile
                pathlib.Path(scratch, "tree").rename(folder)
    return folder / "usr" / "bin" / "docker-registry"


def free_port():
    """The port must also be free in other namespaces, so it is below the ephemeral ports and the node ports."""
    for port in random.sample(range(20000, 30000), 100):
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
            return port
    raise OSError("found no free port on 127.0.0.1")


class Registry:
    def __init__(self, storage, port=None, net=None, ns=None, read_only=False, auth=None, tls=None):
        """`auth` and `tls` are those sections of the registry's configuration."""
        self.storage, self.port = pathlib.Path(storage), port or free_port()
        self.host = f"127.0.0.1:{self.port}"
        self._folder = tempfile.TemporaryDirectory(prefix="steellb-registry-")
        config = pathlib.Path(self._folder.name, "config.yml")
        config.write_text(json.dumps({
            "version": "0.1", "http": {"addr": self.host, "secret": "test", **({"tls": tls} if tls else {})},
            "storage": {"filesystem": {"rootdirectory": str(storage)}, "delete": {"enabled": True},
                        "maintenance": {"readonly": {"enabled": read_only}}},
            **({"auth": auth} if auth else {})}))
        self.program = Program("registry", [program(), "serve", config], config.with_name("log"), net, ns)

    def __enter__(self):
        self.program.start().until_log("listening on")
        return self

    def __exit__(self, *_):
        self.program.kill()
        self._folder.cleanup()

    def blobs(self):
        """Everything that was pushed."""
        return sorted(path.parent.name for path in self.storage.glob("docker/registry/v2/blobs/sha256/*/*/data"))

# SPDX-License-Identifier: Apache-2.0
"""Container images for the nodes, as archives that `ctr images import` takes. No registry is used.

    make("pause", folder)                                            the program of pause.c alone, as registry.example/pause:1
    pack(folder / "x.tar", "registry.example/x:1", {"x": path})      any other static program
    make_ours(folder)                                                that of tools/image

A node gives the last one the name by which docs/install.md pushes it.
"""
import functools
import hashlib
import io
import json
import pathlib
import subprocess
import tarfile
import tempfile

from lab.netns import GO_SETTINGS
from lab.programs import ROOT

HERE = pathlib.Path(__file__).resolve().parent
REGISTRY = "registry.example"
OURS = "steellb.tar"
VERSION = (ROOT / "VERSION").read_text().strip()  # of the chart and the manifests in the tree


@functools.cache
def _ours():
    """Builds our image from the release build, with the tag that the chart and the manifests of the tree expect. Avoids build/image, which
    another run may be writing."""
    with tempfile.TemporaryDirectory() as scratch:
        subprocess.run([ROOT / "tools" / "image", "--folder", scratch], check=True, stdout=subprocess.DEVNULL)
        subprocess.run(["skopeo", "--insecure-policy", "copy", "--quiet", f"docker-archive:{scratch}/{OURS}",
                        f"docker-archive:{scratch}/tagged.tar:steellb:{VERSION}"], check=True)
        return pathlib.Path(scratch, "tagged.tar").read_bytes()


def make_ours(folder):
    """All labs of a test run get the same archive, since it takes seconds to build."""
    pathlib.Path(folder, OURS).write_bytes(_ours())


def name_of(program):
    return f"{REGISTRY}/{program}:1"


def compiled(program, folder):
    """PROGRAM.c as a static program."""
    binary = pathlib.Path(folder, program)
    subprocess.run(["gcc", "-O2", "-static", "-o", binary, HERE / (program + ".c")], check=True)
    return binary


def make(program, folder):
    pack(pathlib.Path(folder, program + ".tar"), name_of(program), {program: compiled(program, folder)})


def pack(path, name, programs, env=(), base=None, links=()):
    """An image in the format of `docker save`, with a name or a list of them. `programs` are {name in the root: file}; the first is
    the entry point. `links` are {name in the root: target}. With `base`, another archive, they are added to its image."""
    config, layers = _read(base) if base else ({"architecture": "amd64", "os": "linux", "config": {"WorkingDir": "/"},
                                                "rootfs": {"type": "layers", "diff_ids": []}}, [])
    layers.append(_layer(programs, dict(links)))
    config["rootfs"]["diff_ids"].append("sha256:" + hashlib.sha256(layers[-1]).hexdigest())
    env = {**GO_SETTINGS, **dict(env)}  # a container inherits nothing from the kubelet
    config["config"].update(Entrypoint=["/" + next(iter(programs))], Env=[f"{key}={value}" for key, value in env.items()])
    config.pop("history", None)  # it would have to name each layer
    files = [f"layer-{i}.tar" for i in range(len(layers))]
    manifest = [{"Config": "config.json", "RepoTags": [name] if isinstance(name, str) else name, "Layers": files}]
    with tarfile.open(path, "w") as tar:
        for file, layer in zip(files, layers, strict=True):
            _put(tar, file, layer)
        _put(tar, "config.json", json.dumps(config).encode())
        _put(tar, "manifest.json", json.dumps(manifest).encode())


def _layer(programs, links):
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as tar:
        for name, file in programs.items():
            _put(tar, name, pathlib.Path(file).read_bytes(), 0o755)
        for name, target in links.items():
            info = tarfile.TarInfo(name)
            info.type, info.linkname = tarfile.SYMTYPE, target
            tar.addfile(info)
    return layer.getvalue()


def _put(tar, name, data, mode=0o644):
    info = tarfile.TarInfo(name)
    info.size, info.mode = len(data), mode
    tar.addfile(info, io.BytesIO(data))


def _read(path):
    """The configuration and the layers of an image."""
    with tarfile.open(path) as tar:
        [manifest] = json.load(tar.extractfile("manifest.json"))
        return json.load(tar.extractfile(manifest["Config"])), [tar.extractfile(name).read() for name in manifest["Layers"]]

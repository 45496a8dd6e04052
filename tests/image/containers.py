# SPDX-License-Identifier: Apache-2.0
"""Containers of the image as a kubelet would have them: a read-only root, no new privileges, the seccomp profile that is shipped,
and no capabilities but those that are named. runc makes them, as it does below Kubernetes.

    with Containers(layout) as containers:
        web = containers.run("/steellb", "version")
        web.until_log("steellb")

One that ends is gone at once; the others end with the block, or at the latest with the next run of these tests.
"""
import atexit
import json
import os
import shutil
import subprocess
import tempfile

from lab.programs import ROOT, Program

PREFIX = "steellb-image-"
FOLDER = ROOT / "build" / "image" / "amd64"
# tests/release sets it, to run this suite on the image and the package of the static program.
STATIC = ["amd64"] if os.environ.get("STEELLB_STATIC") else []
PROFILE = ROOT / "deploy" / "image" / "seccomp.json"
NOBODY = 65534


def missing():
    """Why there can be no containers here, or None."""
    if os.geteuid() != 0 or subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode != 0:
        return "containers need root with CAP_SYS_ADMIN"
    return next((f"{tool} is not installed" for tool in ("umoci", "skopeo", "runc") if shutil.which(tool) is None), None)


def make_image():
    """Builds the image, and returns "LAYOUT:TAG"."""
    subprocess.run([ROOT / "tools" / "image", *STATIC, "--folder", FOLDER], check=True)
    layout = FOLDER / "oci"
    index = json.loads((layout / "index.json").read_text())
    return f"{layout}:{index['manifests'][0]['annotations']['org.opencontainers.image.ref.name']}"


def _runc(*argv):
    return subprocess.run(["runc", *argv], capture_output=True, text=True)


class Container(Program):
    def __init__(self, name, bundle):
        super().__init__(name, ["runc", "run", "--bundle", bundle, name], os.path.join(bundle, "log"))

    def init_status(self):
        """The fields of /proc/PID/status for the container's first process."""
        pid = json.loads(_runc("state", self.name).stdout)["pid"]
        with open(f"/proc/{pid}/status", encoding="utf-8") as f:
            return {name: value.strip() for name, _, value in (line.partition(":") for line in f)}

    def kill(self):
        _runc("delete", "--force", self.name)
        super().kill()


class Containers:
    def __init__(self, image):
        """`image` is a layout and a tag."""
        _remove_leftovers()
        self.folder = tempfile.mkdtemp(prefix=f"{PREFIX}{os.getpid()}-")
        subprocess.run(["umoci", "unpack", "--image", image, os.path.join(self.folder, "image")], check=True, capture_output=True)
        with open(os.path.join(self.folder, "image", "config.json"), encoding="utf-8") as f:
            self.template = json.load(f)
        self.running = []
        atexit.register(self.close)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        for container in reversed(self.running):
            container.kill()
        self.running.clear()
        shutil.rmtree(self.folder, ignore_errors=True)

    def run(self, *argv, user=NOBODY, capabilities=(), namespace=None, env=(), mounts=()):
        """`mounts` are pairs: the path inside, and the folder outside, which is read only; None makes an empty one."""
        name = f"{os.path.basename(self.folder)}-{len(self.running)}"
        bundle = os.path.join(self.folder, name)
        os.mkdir(bundle)
        config = self._config(argv, user, [f"CAP_{c}" for c in capabilities], namespace, dict(env), mounts)
        with open(os.path.join(bundle, "config.json"), "w", encoding="utf-8") as f:
            json.dump(config, f)
        self.running.append(Container(name, bundle))
        return self.running[-1].start()

    def _config(self, argv, user, capabilities, namespace, env, mounts):
        network = [{"type": "network", "path": f"/run/netns/{namespace}"}] if namespace else [{"type": "network"}]
        sets = ("bounding", "effective", "permitted")
        process = {"args": argv, "env": [f"{k}={v}" for k, v in env.items()], "cwd": "/", "noNewPrivileges": True,
                   "user": {"uid": user, "gid": user}, "capabilities": {s: capabilities for s in sets}}
        return {"ociVersion": self.template["ociVersion"], "process": process,
                "root": {"path": os.path.join(self.folder, "image", "rootfs"), "readonly": True},
                "mounts": [m for m in self.template["mounts"] if m["type"] != "cgroup"] + [_mount(*m) for m in mounts],
                "linux": {"namespaces": [{"type": t} for t in ("pid", "ipc", "uts", "mount")] + network,
                          "seccomp": json.loads(PROFILE.read_text())}}


def _mount(inside, outside):
    if outside is None:
        return {"destination": inside, "type": "tmpfs", "source": "tmpfs", "options": ["nosuid", "nodev", "mode=755"]}
    return {"destination": inside, "type": "bind", "source": str(outside), "options": ["bind", "ro"]}


def _remove_leftovers():
    """Deletes the containers of test runs that were killed."""
    for name in _runc("list", "--quiet").stdout.split():
        pid = name[len(PREFIX):].split("-")[0] if name.startswith(PREFIX) else ""
        if pid.isdigit() and not os.path.exists(f"/proc/{pid}"):
            _runc("delete", "--force", name)

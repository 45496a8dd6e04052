# SPDX-License-Identifier: Apache-2.0
"""Control groups below which the kubelets make those of their Pods, in version 1 or 2."""
import contextlib
import errno
import fnmatch
import os
import pathlib

from lab import netns

TOP = pathlib.Path("/sys/fs/cgroup")
CONTROLLERS = ("cpu", "cpuset", "memory", "pids")
OPTIONAL = ("hugetlb",)  # in version 2, a kubelet exits if the machine has one of these and its cgroupRoot does not
PATIENCE = 10


def hierarchies():
    """One in version 2, one for each controller in version 1."""
    if (TOP / "cgroup.controllers").exists():
        return [TOP]
    return sorted({path.resolve() for path in TOP.glob("*") if (path / "cgroup.procs").exists()})


def version_2():
    """The hierarchy of version 2, which may exist beside those of version 1; or None."""
    return next((top for top in hierarchies() if (top / "cgroup.controllers").exists()), None)


def missing():
    """Why cgroups are unavailable here, or None."""
    version_2 = TOP / "cgroup.controllers"
    found = version_2.read_text().split() if version_2.exists() else [path.name for path in TOP.glob("*")]
    lost = [name for name in CONTROLLERS if name not in found]
    if lost:
        return f"there is no cgroup controller {' '.join(lost)}"
    probe = f"{netns.PREFIX}{os.getpid()}-probe"
    try:
        make(probe + "/node")
    except OSError as error:
        if error.errno == errno.EBUSY:  # cgroups(7): the "no internal processes" rule exempts only the machine's own root
            return "the root cgroup of this container has processes, so it cannot delegate controllers; start it with --cgroupns=host"
        return f"cannot make a cgroup: {error}"
    finally:
        remove(probe)
    return None


def make(name):
    for top in hierarchies():
        group = top
        for part in name.split("/"):
            if top == TOP:
                _delegate(group)
            parent, group = group, group / part
            group.mkdir(exist_ok=True)
            if top.name == "cpuset":  # cgroup v1: no process can join while these are empty
                for file in ("cpuset.cpus", "cpuset.mems"):
                    (group / file).write_text((parent / file).read_text())


def _delegate(group):
    """Enables the controllers for the children of a group. One write enables all or none: `cpu` alone would succeed in a group that has
    processes, and make it the root of a threaded subtree."""
    available = (group / "cgroup.controllers").read_text().split()
    wanted = [*CONTROLLERS, *(name for name in OPTIONAL if name in available)]
    (group / "cgroup.subtree_control").write_text(" ".join("+" + name for name in wanted))


def processes(name, below):
    """Ids of the processes in a group called `below`, somewhere in `name`. `below` may have wildcards."""
    found = set()
    for top in hierarchies():
        for folder, _, _ in os.walk(top / name):
            if fnmatch.filter(pathlib.Path(folder).relative_to(top / name).parts, below):
                with contextlib.suppress(OSError):  # the group of a container that has just ended
                    found.update(map(int, pathlib.Path(folder, "cgroup.procs").read_text().split()))
    return found


def cpu_seconds(name, group):
    """The CPU time of a group called `group`, somewhere in `name`. It includes that of processes which have ended."""
    for top in hierarchies():
        for folder in (top / name).rglob(group):
            if (folder / "cpuacct.usage").exists():
                return int((folder / "cpuacct.usage").read_text()) / 1e9
            if top == TOP:
                return int(dict(map(str.split, (folder / "cpu.stat").read_text().splitlines()))["usage_usec"]) / 1e6
    raise AssertionError(f"no cgroup counts the CPU time of {group}")


def remove(name):
    """Removes a group recursively. Retries, because the kernel needs a moment after the last process exits."""
    for top in hierarchies():
        for folder, _, _ in os.walk(top / name, topdown=False):
            netns.until(lambda folder=folder: _is_removed(folder), PATIENCE, f"{folder} is empty")


def _is_removed(folder):
    try:
        os.rmdir(folder)
    except FileNotFoundError:
        pass
    except OSError:
        return False
    return True


def remove_leftovers():
    """Removes the groups of killed runs, identified by the PID in their name."""
    for name in {path.name for top in hierarchies() for path in top.glob(netns.PREFIX + "*")}:
        pid = name[len(netns.PREFIX):].split("-")[0]
        if pid.isdigit() and not os.path.exists(f"/proc/{pid}"):
            remove(name)

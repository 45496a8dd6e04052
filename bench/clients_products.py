# SPDX-License-Identifier: Apache-2.0
"""The load balancers that clients.py compares: their charts, values and images."""
import dataclasses
import pathlib
import re
import subprocess

import common
from lab import earlier, images
from lab.netns import ENV
from lab.peers import FRR_DAEMONS
from lab.programs import folder_of, is_prebuilt, kube_command, usual_helm

TITLES = {"steellb": "SteelLB", "no-netadmin": "SteelLB, `speaker.netAdmin: false`",
          "metallb": "MetalLB, frr-k8s", "metallb-native": "MetalLB, native",
          **{commit: "SteelLB " + commit for commit in earlier.COMMITS}}
METALLB = {"metallb": (), "metallb-native": ("--set=frrk8s.enabled=false",)}  # the flags for Helm; frr-k8s is the chart's default
ROLES = ("controller", "speaker")
OUR_IMAGE = "steellb:" + images.VERSION


@dataclasses.dataclass(frozen=True)
class Product:
    name: str
    chart: pathlib.Path
    flags: tuple[str, ...]  # for Helm


def _image_flag(key: str, program: str) -> str:
    repository, tag = images.name_of(program).split(":")
    return f"--set-string={key}.repository={repository},{key}.tag={tag}"


def product(name: str, values: list[str]) -> Product:
    """`values` apply only to the chart of this tree."""
    if name in METALLB:
        flags = (*METALLB[name], *(_image_flag(role + ".image", "metallb-" + role) for role in ROLES))
        return Product(name, folder_of("metallb-chart") / "chart", flags)
    if name in earlier.COMMITS:
        return Product(name, earlier.deploy_of(name) / "chart" / "steellb", (_image_flag("image", "steellb-" + name),))
    own = ["speaker.netAdmin=false"] if name == "no-netadmin" else []
    return Product(name, common.ROOT / "deploy" / "chart" / "steellb", tuple("--set=" + value for value in own + values))


def modules(names: list[str]) -> list[str]:
    """The modules of tools/build-cluster that a cluster with these products needs."""
    return [*(["kube-1.34", "etcd"] if is_prebuilt() else ["kube"]), "kubectl", usual_helm(),
            *(["metallb", "metallb-chart"] if METALLB.keys() & names else []), *(["frr-k8s"] if "metallb" in names else [])]


def versions(names: list[str], has_bird: bool = False) -> str:
    """Names the versions of Kubernetes and the routers, which depend on this machine."""
    def version_of(*command: object) -> str:
        said = subprocess.run([*map(str, command), "--version"], check=True, capture_output=True, text=True, env=ENV)
        return re.findall(r"\d+(?:\.\d+)+", said.stdout or said.stderr)[0]

    users = "The router and MetalLB's frr-k8s Pods run" if "metallb" in names else "The router runs"
    bird = f" In `death-bird`, the router runs BIRD {version_of('bird')}." if has_bird else ""
    return f"The nodes run Kubernetes {version_of(*kube_command('kubelet'))}. {users} FRR {version_of(FRR_DAEMONS + '/bgpd')}.{bird}"


def _copy(archive: pathlib.Path, target: pathlib.Path, name: str) -> None:
    subprocess.run(["skopeo", "--insecure-policy", "copy", "--quiet", f"docker-archive:{archive}", f"docker-archive:{target}:{name}"],
                   check=True)


def pack(folder: pathlib.Path, names: list[str], our_image: pathlib.Path | None) -> None:
    """Writes the images for the nodes. That of this tree is always among them, because upgrades lead to it."""
    images.make("echo", folder)
    if our_image:
        _copy(our_image, folder / images.OURS, OUR_IMAGE)
    else:
        images.make_ours(folder)
    for commit in set(names) & set(earlier.COMMITS):
        _copy(earlier.image_of(commit), folder / f"{commit}.tar", images.name_of("steellb-" + commit))
    for role in ROLES if METALLB.keys() & names else ():
        images.pack(folder / f"metallb-{role}.tar", images.name_of("metallb-" + role), {role: folder_of("metallb") / role})
    if "metallb" in names:
        from lab import frr_images  # the import needs MetalLB's chart
        frr_images.pack_frr_k8s(folder)

# SPDX-License-Identifier: Apache-2.0
"""The load balancers that clients.py compares: their charts, values and images."""
import dataclasses
import pathlib
import subprocess

import common
from lab import earlier, images
from lab.programs import folder_of

TITLES = {"steellb": "SteelLB", "no-netadmin": "SteelLB, `speaker.netAdmin: false`", "metallb": "MetalLB",
          **{commit: "SteelLB " + commit for commit in earlier.COMMITS}}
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
    if name == "metallb":
        flags = ("--set=frrk8s.enabled=false", *(_image_flag(role + ".image", "metallb-" + role) for role in ROLES))
        return Product(name, folder_of("metallb-chart") / "chart", flags)
    if name in earlier.COMMITS:
        return Product(name, earlier.deploy_of(name) / "chart" / "steellb", (_image_flag("image", "steellb-" + name),))
    own = ["speaker.netAdmin=false"] if name == "no-netadmin" else []
    return Product(name, common.ROOT / "deploy" / "chart" / "steellb", tuple("--set=" + value for value in own + values))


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
    for role in ROLES if "metallb" in names else ():
        images.pack(folder / f"metallb-{role}.tar", images.name_of("metallb-" + role), {role: folder_of("metallb") / role})

# SPDX-License-Identifier: Apache-2.0
"""What `make release` has put into the folder and into the registry, read with the programs of its users."""
import base64
import json
import os
import shutil
import subprocess
import tarfile

import pytest

import commands
from bundles import sha256
from lab import helm, netns
from lab.programs import ROOT, Program, folder_of
from lab.registry import Registry
from lab.releases import SOURCE_URL, clone, make, run

PLATFORMS = {"amd64": ("amd64", None), "arm64": ("arm64", None), "armv7": ("arm", "v7")}


def output(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, check=False, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def index_of(registry, version):
    return json.loads(output("skopeo", "inspect", "--raw", "--tls-verify=false", f"docker://{registry.host}/steellb:{version}"))


def cosign(command, key, *args):
    return subprocess.run([commands.pinned("cosign"), command, "--key", key, "--insecure-ignore-tlog", *args], capture_output=True,
                          text=True, check=False)


def images_of(objects):
    return {helm.container(o)["image"] for o in objects if o["kind"] in ("Deployment", "DaemonSet")}


def test_checksums_cover_every_file(release):
    checked = output("sha256sum", "--check", "--strict", "SHA256SUMS", cwd=release)
    assert {line.split(":")[0] for line in checked.splitlines()} == {f.name for f in release.iterdir() if f.is_file()} - {"SHA256SUMS"}


@pytest.mark.parametrize("arch", PLATFORMS)
def test_image_has_the_published_program(release, registry, version, arch, tmp_path):
    architecture, variant = PLATFORMS[arch]
    output("skopeo", "--insecure-policy", "--override-arch", architecture, *(["--override-variant", variant] if variant else []), "copy",
           "--src-tls-verify=false", f"docker://{registry.host}/steellb:{version}", f"dir:{tmp_path}")
    manifest = json.loads((tmp_path / "manifest.json").read_text())
    config = json.loads((tmp_path / manifest["config"]["digest"].split(":")[1]).read_text())
    assert (config["architecture"], config.get("variant")) == (architecture, variant)
    for labels in config["config"]["Labels"], index_of(registry, version)["annotations"]:
        assert labels["org.opencontainers.image.source"] == SOURCE_URL
    with tarfile.open(tmp_path / manifest["layers"][0]["digest"].split(":")[1]) as layer:
        assert layer.extractfile("steellb").read() == (release / f"steellb-linux-{arch}").read_bytes()
        assert layer.extractfile("usr/share/doc/steellb/NOTICE").read() == (release / "NOTICE").read_bytes()


def test_signature(release, registry, version, tmp_path):
    image = f"{registry.host}/steellb"
    for reference in (":" + version, *("@" + m["digest"] for m in index_of(registry, version)["manifests"])):
        done = cosign("verify", release / "cosign.pub", image + reference)
        assert done.returncode == 0, done.stderr
    output(commands.pinned("cosign"), "generate-key-pair", cwd=tmp_path, env=dict(os.environ, COSIGN_PASSWORD=""))
    assert cosign("verify", tmp_path / "cosign.pub", f"{image}:{version}").returncode != 0


def test_each_image_has_its_bill_of_materials(release, registry, version):
    for arch, manifest in zip(PLATFORMS, index_of(registry, version)["manifests"], strict=True):
        done = cosign("verify-attestation", release / "cosign.pub", "--type", "spdxjson", f"{registry.host}/steellb@{manifest['digest']}")
        assert done.returncode == 0, done.stderr
        bill = json.loads(base64.b64decode(json.loads(done.stdout.splitlines()[0])["payload"]))["predicate"]
        assert bill == json.loads((release / f"steellb-image-{arch}.spdx.json").read_text())
        assert bill["packages"][0]["checksums"][0]["checksumValue"] == sha256(release / f"steellb-linux-{arch}")


@pytest.mark.parametrize("module", ["helm-3", "helm-4"])
def test_chart_names_the_image_that_was_pushed(registry, version, module):
    chart = f"oci://{registry.host}/charts/steellb"
    text = helm.run("helm", "template", "metallb", chart, "--version", version, "--plain-http", "--kube-version=1.38.0", module=module)
    assert images_of(o for o in helm.objects(text) if "kind" in o) == {f"{registry.host}/steellb:{version}"}


def test_one_file(release, registry, version):
    objects = helm.objects((release / "steellb.yaml").read_text())
    assert images_of(objects) == {f"{registry.host}/steellb:{version}"}
    assert objects[0]["kind"] == "Namespace" and objects[0]["metadata"]["labels"]["pod-security.kubernetes.io/enforce"] == "privileged"


def test_krew_validates_and_installs_it(release, version, tmp_path):
    """The validator downloads and installs the plugin for each platform."""
    manifest, krew = release / "krew" / "steellb.yaml", folder_of("krew")
    [plugin] = helm.objects(manifest.read_text())
    assert len(plugin["spec"]["platforms"]) == 5
    port = plugin["spec"]["platforms"][0]["uri"].split("/")[2].split(":")[1]
    (tmp_path / "kubectl-krew").symlink_to(krew / "krew")
    env = ["env", f"PATH={tmp_path}:{tmp_path}/krew/bin:{folder_of('kubectl')}:{netns.ENV['PATH']}", f"KREW_ROOT={tmp_path}/krew"]
    with netns.Net() as net:
        net.add_ns("desk")
        serve = ["python3", "-u", "-m", "http.server", "-b", "127.0.0.1", "-d", release, port]
        server = Program("downloads", serve, tmp_path / "log", net, "desk")
        try:
            server.start().until_log("Serving")
            output(*net.command("desk", *env, krew / "validate-krew-manifest", "-manifest", manifest))
            output(*net.command("desk", *env, "kubectl", "krew", "install", "--manifest", manifest))
        finally:
            server.kill()
    assert output(*env, "kubectl", "steellb", "version").startswith(f"steellb {version}\n")


class TestAgain:
    def test_version_is_not_replaced(self, checkout, registry):
        before = registry.blobs()
        done = make(checkout, "release", REGISTRY=registry.host)
        assert done.returncode != 0 and "is already there" in done.stdout and registry.blobs() == before

    @pytest.mark.portability
    def test_another_folder_gives_the_same_bytes(self, checkout, release, registry, downloads, version, tmp_path):
        """It also completes a push that broke off before the chart: the registry has the image already, with the same digest."""
        tree = clone(checkout, tmp_path / "elsewhere")
        shutil.copytree(checkout.with_name("config"), tree.with_name("config"))
        chart = f"docker://{registry.host}/charts/steellb:{version}"
        first = output("skopeo", "inspect", "--raw", "--tls-verify=false", chart)
        output("skopeo", "delete", "--tls-verify=false", chart)
        done = run(tree, "sh", "-c", f"umask 077; make release REGISTRY={registry.host} DOWNLOADS={downloads}", TZ="Asia/Tokyo")
        assert done.returncode == 0, done.stdout
        for name in ("SHA256SUMS", "krew/steellb.yaml"):
            assert (tree / "build" / "release" / name).read_text() == (release / name).read_text()
        assert json.loads(output("skopeo", "inspect", "--raw", "--tls-verify=false", chart))["layers"] == json.loads(first)["layers"]
        shutil.rmtree(tree)

    def test_image_of_that_version_is_not_replaced(self, release, version, tmp_path):
        """One that was pushed by hand."""
        with Registry(tmp_path / "storage") as other:
            output("skopeo", "--insecure-policy", "copy", "--dest-tls-verify=false", f"docker-archive:{release}/steellb-image-amd64.tar",
                   f"docker://{other.host}/steellb:{version}")
            before = other.blobs()
            done = make(clone(ROOT, tmp_path / "steellb"), "release", REGISTRY=other.host)
            assert done.returncode != 0 and f"/steellb:{version} is already there" in done.stdout and other.blobs() == before

# SPDX-License-Identifier: Apache-2.0
"""tools/check-chart finds copies that differ from their source, and updates them."""
import pathlib
import shutil
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
CRD = "crds/metallb.io_communities.yaml"


@pytest.fixture
def tree(tmp_path):
    shutil.copytree(ROOT / "deploy", tmp_path / "deploy", symlinks=True)
    shutil.copy(ROOT / "VERSION", tmp_path)
    return tmp_path


def check(tree, *args):
    done = subprocess.run([ROOT / "tools" / "check-chart", *args, tree], text=True, stdout=subprocess.PIPE, check=False)
    return done.returncode, done.stdout


def change(copy, source):
    source.write_text(source.read_text() + "# more\n")


def remove(copy, source):
    copy.unlink()


def link(copy, source):
    copy.unlink()
    copy.symlink_to(source)


def add(copy, source):
    copy.with_name("another.yaml").write_text("{}\n")


@pytest.mark.parametrize("harm", [change, remove, link, add], ids=lambda f: f.__name__)
def test_finds_and_mends(tree, harm):
    assert check(tree)[0] == 0
    harm(tree / "deploy/chart/steellb/files" / CRD, tree / "deploy" / CRD)
    status, said = check(tree)
    assert status == 1 and said.count("\n") == 1 and "deploy/chart/steellb/files/crds/" in said
    assert check(tree, "--update")[0] == 0
    assert check(tree)[0] == 0


def test_a_new_default(tree):
    values = tree / "deploy/chart/steellb/values.yaml"
    values.write_text(values.read_text().replace("\nrbac:\n", "\nrbac:\n  more: false\n"))
    status, said = check(tree)
    assert status == 1 and "charts/defaults/values.yaml" in said
    assert check(tree, "--update")[0] == 0
    assert "\n    rbac:\n      more: false\n" in (values.parent / "charts/defaults/values.yaml").read_text()


def test_versions_follow_the_file(tree):
    (tree / "VERSION").write_text("7.8.9\n")
    status, said = check(tree)
    assert status == 1 and "Chart.yaml" in said and "kustomization.yaml" in said
    assert check(tree, "--update")[0] == 0
    assert "\nversion: 7.8.9\nappVersion: 7.8.9\n" in (tree / "deploy/chart/steellb/Chart.yaml").read_text()
    assert "newTag: 7.8.9\n" in (tree / "deploy/layer2/kustomization.yaml").read_text()

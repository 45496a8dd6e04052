# SPDX-License-Identifier: Apache-2.0
"""The pipelines of docs/manifests-in-git.md, with a release on loopback in place of OWNER's."""
import re
import subprocess

import pytest
import yaml

from lab.forge import GROWN, MOVE, MOVED, NAME, TAG, forge_fixture  # noqa: F401
from lab.pages import ROOT, blocks

PAGE = ROOT / "docs" / "manifests-in-git.md"
CHANGES = pytest.mark.parametrize("files, moves", [(GROWN, False), (MOVED, True)], ids=["stays", "moves"])


def text_of(section):
    [block] = [b for b in blocks(PAGE) if b.section == section and b.language == "yaml"]
    assert len(block.text.splitlines()) <= 12, "it is meant to be short"
    return block.text


def pipeline(section, forge):
    return yaml.safe_load(text_of(section).replace("https://github.com", forge.url).replace("vX.Y.Z", TAG))


@CHANGES
def test_github(forge, files, moves):
    [job] = pipeline("GitHub Actions", forge)["jobs"].values()
    checkout, step = job["steps"]
    assert list(checkout) == ["uses"] and step["uses"] == f"{NAME}@{TAG}"
    github = forge.pull_request(forge.user.branch("edit", files))
    forge.checkout(github["sha"])
    status, _, summary = forge.action(github, step["with"])
    assert (status, MOVE in summary) == (3 if moves else 0, moves)


def test_workflow_and_action_pass_actionlint(forge):
    """actionlint reads an action only where a workflow uses it as a folder."""
    forge.project.write({".github/workflows/addresses.yaml": text_of("GitHub Actions").replace(NAME + "@vX.Y.Z", "./")})
    run = subprocess.run([ROOT / "tools" / "check-workflows", forge.project.path], stdout=subprocess.PIPE, text=True, check=False)
    if run.returncode == 77:
        pytest.skip(run.stdout)
    assert run.stdout == "workflows: 1 files, clean\n"


def test_table_has_the_inputs():
    table = PAGE.read_text().split("| input |")[1].split("\n\n")[0]
    assert re.findall(r"^\| `(\S+)`", table, re.MULTILINE) == list(yaml.safe_load((ROOT / "action.yml").read_text())["inputs"])


@CHANGES
def test_pre_commit(forge, files, moves):
    forge.install_hook(pipeline("pre-commit", forge))
    forge.user.write(files)
    status, output = forge.user.run("git", "commit", "--all", "--message=edit")
    assert (status, MOVE in output) == (int(moves), moves)


@CHANGES
def test_gitlab(forge, files, moves):
    [job] = pipeline("GitLab CI", forge).values()
    base = forge.user.git("rev-parse", "main")
    work = forge.checkout(forge.user.branch("edit", files))
    status, output = work.run("sh", "-ec", "\n".join(job["script"]), CI_MERGE_REQUEST_DIFF_BASE_SHA=base)
    assert (status, MOVE in output) == (3 if moves else 0, moves)

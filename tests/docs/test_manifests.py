# SPDX-License-Identifier: Apache-2.0
"""Each manifest of the guides passes `steellb check` without a warning, beside the other objects of its page."""
import pytest
import yaml

from lab.folder import steellb
from lab.pages import ROOT, blocks

pytestmark = pytest.mark.ci

GUIDES = [ROOT / "docs" / name for name in ("getting-started.md", "services.md", "layer2.md", "bgp.md")]
MANIFESTS = [block for page in GUIDES for block in blocks(page) if block.language == "yaml"]


def objects(block):
    found = [item for document in yaml.safe_load_all(block.text) for item in document.get("items", [document])]
    return {(o["kind"], o["metadata"].get("namespace"), o["metadata"]["name"]): o for o in found}


@pytest.mark.parametrize("block", MANIFESTS, ids=lambda block: block.place)
def test_check(block, tmp_path):
    others = {key: o for other in MANIFESTS if other.page == block.page for key, o in objects(other).items() if key not in objects(block)}
    (tmp_path / "others.yaml").write_text(yaml.safe_dump_all(others.values()))
    (tmp_path / "block.yaml").write_text(block.text)
    checked = steellb("check", "-f", tmp_path)
    said = [line for line in (checked.stdout + checked.stderr).splitlines() if not line.startswith("assumed:")]
    assert (checked.returncode, said) == (0, ["no faults"])

# SPDX-License-Identifier: Apache-2.0
"""Examples that only read files print what their page shows, and the table of endpoint conditions agrees with `plan`."""
import json

import pytest
import yaml

from lab.folder import steellb
from lab.pages import ROOT, blocks
from tables import rows
from test_commands import OFFLINE, PLACES, as_shown, files_of

pytestmark = pytest.mark.ci

EXAMPLES = [block for page, sections in PLACES.items() for block in blocks(ROOT / page)
            if block.commands() and sections.get(block.section) == OFFLINE]
READINESS = ROOT / "docs" / "readiness.md"


@pytest.mark.parametrize("block", EXAMPLES, ids=lambda block: block.place)
def test_output(block, tmp_path):
    files = dict(files_of(ROOT / block.page, block.section))
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    for command, shown in block.commands():
        done = steellb(*(tmp_path / word if word in files else word for word in command.removeprefix("steellb ").split()))
        assert done.returncode == 0 and "warning" not in done.stderr + done.stdout, done.stderr + done.stdout
        assert as_shown(shown, done.stdout), done.stdout


@pytest.mark.parametrize("row", rows(READINESS, "Which endpoints count"), ids=lambda row: row["Pod"])
def test_endpoint_conditions(row, tmp_path):
    objects = {o["kind"]: o for _, text in files_of(READINESS, "Check a Service") for o in yaml.safe_load_all(text)}
    objects["EndpointSlice"]["endpoints"][0]["conditions"] = {
        name: json.loads(row[f"`{name}`"]) for name in ("ready", "serving", "terminating") if row[f"`{name}`"] != "unset"}
    (tmp_path / "all.yaml").write_text(yaml.safe_dump_all(objects.values()))
    [service] = json.loads(steellb("plan", "-f", tmp_path, "-o", "json").stdout)["services"]
    [endpoint] = service["endpoints"]
    counts = {"SteelLB, MetalLB 0.14.5 and later": endpoint["counts"],
              "MetalLB 0.14.0 to 0.14.4": endpoint["earlier"]["0.14.3"],
              "MetalLB up to 0.13.12": endpoint["earlier"]["0.13.12"]}
    assert {column: row[column] == "yes" for column in counts} == counts
    assert any(address.get("node") for address in service["layer2"]) == endpoint["counts"]

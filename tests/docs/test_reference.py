# SPDX-License-Identifier: Apache-2.0
"""The tables of docs/reference.md list what the source has, and nothing else."""
import json
import re
import subprocess

import pytest
import yaml

from lab import crd_schema, programs
from lab.folder import binary
from lab.netns import ENV
from lab.pages import ROOT
from tables import quoted, rows

pytestmark = pytest.mark.ci

PAGE = ROOT / "docs" / "reference.md"
STRING_OR_COMMENT = re.compile(r"""("(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])')|/\*.*?\*/""", re.DOTALL)
FILES = [STRING_OR_COMMENT.sub(lambda found: found[1] or "", path.read_text()) for path in sorted((ROOT / "src").rglob("*.[ch]"))]
SOURCE = "\n".join(FILES)  # without comments


def steellb(*words, text=""):
    return subprocess.run([binary(), *words], env=ENV, input=text, text=True, capture_output=True, timeout=60, check=False)


# --- annotations and labels ---

# The version and the spec of a valid object.
KINDS = {
    "Service": ("v1", {"type": "LoadBalancer", "ports": [{"port": 80}]}),
    "Node": ("v1", {}),
    "IPAddressPool": ("metallb.io/v1beta1", {"addresses": ["192.0.2.0/24"]}),
    "BGPAdvertisement": ("metallb.io/v1beta1", {}),
}


def manifest(kind, annotations=(), **spec):
    version, rest = KINDS[kind]
    metadata = {"name": "one", "namespace": "metallb-system", "annotations": dict(annotations)}
    return json.dumps({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": {**rest, **spec}})


def test_names_of_annotations_and_labels():
    found = set(re.findall(r'"((?:steellb|metallb)\.io/(?!v1beta)[\w-]+)"', SOURCE))
    found |= {"metallb.io/" + key for key in re.findall(r'#define ANNOTATION_\w+ +"([\w-]+)"', SOURCE)}  # these have two prefixes
    for endings in re.findall(r'"%s\.steellb\.io/%s"[^;]*\?([^;]*);', SOURCE):
        found |= {"NAME.steellb.io/" + ending for ending in re.findall(r'"(\w+)"', endings)}
    assert {name for row in rows(PAGE, "Annotations and labels") for name in quoted(row["name"])} == found


@pytest.mark.parametrize("kind", ["Service", "Node"])
def test_kinds_of_annotations(kind):
    """On these two kinds, `check` reports each annotation of another kind, and says where one of SteelLB's belongs."""
    listed = {quoted(row["name"])[0]: row["kind"].split(", ") for row in rows(PAGE, "Annotations that you set")}
    printed = steellb("check", "-f", "-", text=manifest(kind, dict.fromkeys(listed, "x"))).stdout
    unknown = dict(re.findall(r"annotation (\S+) is unknown.*?(?:belongs on the (\w+))?$", printed, re.MULTILINE))
    assert set(unknown) == {name for name, kinds in listed.items() if kind not in kinds}
    assert [name for name, place in unknown.items() if name.startswith("steellb.io/") and place not in listed[name]] == []


# --- fields ---

def fields_of(schema, path=""):
    for name, field in schema.get("properties", {}).items():
        yield path + name, field
        yield from fields_of(field.get("items", field), f"{path}{name}.")


def all_fields(folder):
    crds = [yaml.safe_load(path.read_text()) for path in folder.glob("metallb.io_*.yaml")]
    return {(crd["spec"]["names"]["kind"], version, path): field for crd in crds for version, schema in crd_schema.versions(crd).items()
            for path, field in fields_of(schema)}


def test_fields_beyond_those_of_metallb():
    ours = all_fields(crd_schema.FOLDER)
    theirs = all_fields(programs.folder_or_skip("metallb-source") / "config" / "crd" / "bases")
    assert set(theirs) - set(ours) == set()
    added = {key: "{minimum} to {maximum}".format(**field) for key, field in ours.items() if key not in theirs}
    assert {(row["kind"], row["version"], *quoted(row["field"])): row["values"] for row in rows(PAGE, "Fields") if "field" in row} == added


def test_forms_of_communities_are_accepted():
    forms = [form for row in rows(PAGE, "Fields") if "form" in row for form in quoted(row["form"])]
    assert forms
    for communities, status in [*(([form], 0) for form in forms), (["rt:192.0.2.1:65536"], 1), (["rt:64512:65536"], 0)]:
        objects = manifest("IPAddressPool") + "\n---\n" + manifest("BGPAdvertisement", communities=communities)
        assert steellb("check", "-f", "-", text=objects).returncode == status, communities


# --- metrics ---

FAMILY = re.compile(r'\{"(\w+)",\s*METRIC_(COUNTER|GAUGE|HISTOGRAM),')


def test_metric_families_and_their_types():
    found = [(name, kind.lower()) for name, kind in FAMILY.findall(SOURCE)]
    assert sorted((*quoted(row["name"]), row["type"]) for row in rows(PAGE, "Metrics")) == sorted(found)


def test_sets_of_metric_labels():
    samples = [sample for text in FILES if FAMILY.search(text) for sample in re.findall(r"\bexposition_\w+\((.*?)\);", text, re.DOTALL)]
    found = {tuple(re.findall(r'\{"(\w+)",', sample)) for sample in samples}
    assert {tuple(quoted(row["labels"])) for row in rows(PAGE, "Metrics")} == found


# --- Events ---

# In a call: the type or a choice between two, and the reason, which is a string, a macro, a variable or the result of a function.
RECORDED = re.compile(r'KUBE_EVENT_(\w+)(?:\s*:\s*KUBE_EVENT_(\w+))?,\s*(?!KUBE_EVENT_)("[^"]+"|\w+\(?)')


def returned_by(function, text):
    """(reason, type or None) for each reason that a function returns, as a string or from a table of reasons and `is_warning`."""
    definition = re.compile(rf"const char \*{function}\([^)]*\)\n\{{\n(.*?)^\}}", re.MULTILINE | re.DOTALL)
    text = next(candidate for candidate in (text, *FILES) if definition.search(candidate))
    body = definition.search(text)[1]
    if table := re.search(r"return (\w+)\[", body):
        entries = re.search(rf"\b{table[1]}\[\] = \{{(.*?)^\}};", text, re.MULTILINE | re.DOTALL)[1]
        return [(reason, "Warning" if warns == "true" else "Normal") for reason, warns in re.findall(r'\{"([^"]+)", (\w+)\}', entries)]
    return [(reason, None) for reason in re.findall(r'return "([^"]+)";', body)]


def reasons_of(word, text):
    if word.startswith('"'):
        return [(word.strip('"'), None)]
    if word.endswith("("):
        return returned_by(word[:-1], text)
    return reasons_of(re.search(rf'(?:#define {word} +|\*{word} = )("[^"]+"|\w+\()', text)[1], text)


def test_reasons_of_events_and_their_types():
    listed = {quoted(row["reason"])[0]: set(row["type"].split(", ")) for row in rows(PAGE, "Events")}
    exact, possible = {}, {}
    for text in FILES:
        for one, other, word in RECORDED.findall(text):
            types = {one.title(), other.title()} - {""}
            reasons = reasons_of(word, text)
            assert reasons, word
            for reason, its_type in reasons:
                # Where a function gives the reason and the caller chooses the type, the source does not show which goes with which.
                (exact if its_type or len(reasons) == 1 else possible).setdefault(reason, set()).update({its_type} if its_type else types)
    assert set(listed) == {*exact, *possible}
    assert {reason: listed[reason] for reason in exact} == exact
    assert [reason for reason, types in possible.items() if not listed[reason] <= types] == []


def test_which_events_metallb_has():
    source = programs.folder_or_skip("metallb-source")
    theirs = {reason for path in source.rglob("*.go") if not path.name.endswith("_test.go")
              for reason in re.findall(r'client\.(?:Infof|Errorf)\(\w+, "([^"]+)"', path.read_text())}
    listed = {quoted(row["reason"])[0]: row["MetalLB"] for row in rows(PAGE, "Events")}
    assert listed == {reason: "yes" if reason in theirs else "no" for reason in listed}
    assert theirs - set(listed) == {"InternalError"}  # for states that its own code excludes


# --- ports ---

OF_OTHER_PROGRAMS = ("ISTIO_", "RKE2_")


def test_default_ports():
    constants = re.findall(r"(?:\b|\.)((?:\w+_)?(?:PORT|port))(?: =)? +(\d{3,})\b", re.sub(r'"(?:\\.|[^"\\\n])*"', "", SOURCE))
    found = {int(number) for name, number in constants if not name.startswith(OF_OTHER_PROGRAMS)}
    listed = rows(PAGE, "Ports")
    heartbeats = {int(row["port"]) for row in listed if row["set by"] == "the gossip port plus 1"}
    assert heartbeats == {int(row["port"]) + 1 for row in listed if row["purpose"].startswith("gossip")}
    assert {int(row["port"]) for row in listed} - heartbeats == found


@pytest.mark.parametrize("command", ["controller", "speaker"])
def test_ports_in_the_help_of_a_role(command):
    said = re.findall(r"^  (-[\w-]*port) \w+\n.*default \"?([1-9]\d*)", steellb(command, "--help").stderr, re.MULTILINE)
    listed = {("-" + option, row["port"]) for row in rows(PAGE, "Ports") if command in row["process"].split(", ")
              for option in re.findall(r"--([\w-]+)", row["set by"])}
    assert said and set(said) <= listed


# --- exit statuses ---

COMMANDS = sorted(path.stem.removeprefix("steellb-") for path in (ROOT / "man").glob("steellb-*.1"))


def commands_in(cell):
    return set(COMMANDS) - set(quoted(cell)) if cell.startswith("all") else set(quoted(cell))


def test_exit_statuses():
    statuses = re.search(r"enum \w* ?\{(\s*CLI_OK = 0,.*?)\}", SOURCE, re.DOTALL)[1]
    found = [*re.findall(r"= (\d+)", statuses), re.search(r"\bSIGNALLED = (\d+)", SOURCE)[1] + " + N"]
    assert [row["status"] for row in rows(PAGE, "Exit statuses")] == found


@pytest.mark.parametrize("command", [*COMMANDS, None])
def test_manual_page_has_the_same_statuses(command):
    text = (ROOT / "man" / (f"steellb-{command}.1" if command else "steellb.1")).read_text()
    section = re.search(r"^\.Sh EXIT STATUS\n(.*?)^\.Sh ", text, re.MULTILINE | re.DOTALL)[1]
    listed = [row["status"] for row in rows(PAGE, "Exit statuses") if not command or command in commands_in(row["commands"])]
    assert re.findall(r"^\.It (.*)$", section, re.MULTILINE) == listed


@pytest.mark.parametrize("command", COMMANDS)
def test_wrong_command_line_gives_2(command):
    assert steellb(command, "no-such-command" if command == "help" else "--no-such-option").returncode == 2

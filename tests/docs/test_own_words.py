# SPDX-License-Identifier: Apache-2.0
"""No help text of ours equals or nearly equals one of MetalLB's, as NOTICE says: flags, metrics, resources, chart and alerts."""
import difflib
import re

import pytest

from lab import programs
from lab.pages import ROOT

SHORTEST = 4  # words; shorter texts are names
ALIKE = 0.75  # the share of their words that two sentences have in common, in the same order
RUN = 8  # as many equal words in a row are a copy, in sentences of any length

STRING = r'"(?:\\.|[^"\\\n])*"'
JOINED = rf"{STRING}(?:[\s+]*{STRING})*"  # adjacent in C, with + in Go
GO_HELP = re.compile(rf"""(?: \bflag\.\w+\(\s*{STRING},\s*(?:[^,"]|{STRING})+,\s*(?:fmt\.Sprintf\()?
                            | \bHelp:\s*
                            | \bNewDesc\(\s*.*,\n\s*) ({JOINED})""", re.VERBOSE)
METRIC_HELP = re.compile(rf"METRIC_(?:COUNTER|GAUGE|HISTOGRAM),\s*({JOINED})")
FLAG_HELP = re.compile(rf"(?:FLAG_(?:STRING|BOOL|INT),[^,]+,\s*(?:\.help =|[^,]+,)|_FLAG_HELP\b)[\s\\]*({JOINED})")
# In YAML, JSON and templates, which no parser reads before they are rendered: a key with its indented lines, and comments.
PROSE_KEY = re.compile(r"""^([ -]*)"?(?:description|summary)"?:(.*(?:\n\1 +.*|\n(?=\n))*)""", re.MULTILINE)
COMMENT = re.compile(r"((?:(?:^| +)#.*\n)+)|\{\{-? */\*((?s:.*?))\*/", re.MULTILINE)


def in_code(folder, suffix, pattern):
    """(file, text) for each match of a pattern whose group is a row of string literals."""
    return [(path, "".join(part[1:-1] for part in re.findall(STRING, found)).replace("\\n", "\n"))
            for path in sorted(folder.rglob("*" + suffix)) if not path.name.endswith("_test.go")
            for found in pattern.findall(path.read_text())]


def in_manifests(*folders):
    found = []
    for path in sorted(path for folder in folders for path in folder.rglob("*")):
        if path.suffix in (".yaml", ".json", ".tpl"):
            text = path.read_text()
            found += [(path, value) for _, value in PROSE_KEY.findall(text)]
            found += [(path, comment or in_template) for comment, in_template in COMMENT.findall(text)]
        elif path.name == "NOTES.txt":
            found.append((path, path.read_text()))
    return found


def in_manuals():
    """The paragraphs of the manual pages, without their macros."""
    return [(path, re.sub(r"^\..*$", "", path.read_text(), flags=re.MULTILINE)) for path in sorted((ROOT / "man").glob("*.1"))]


def sentences(texts):
    """The file of each sentence, which is a tuple of words. What a template or Prometheus fills in is no word."""
    found = {}
    for path, text in texts:
        text = re.sub(r"\{\{.*?\}\}+|SPDX-License-Identifier.*", " ", text)
        for sentence in re.split(r"[.;]\s|\n\n", text):
            words = tuple(re.findall(r"[a-z0-9]+(?:[-_./:]+[a-z0-9]+)*", sentence.lower()))
            if len(words) >= SHORTEST:
                found.setdefault(words, path)
    return found


def is_alike(one, other):
    if len(set(one) & set(other)) < SHORTEST - 1:
        return False
    match = difflib.SequenceMatcher(None, one, other, autojunk=False)
    return match.ratio() >= ALIKE or match.find_longest_match().size >= RUN


@pytest.fixture(scope="module")
def theirs():
    source = programs.folder_or_skip("metallb-source")
    in_programs = in_code(source, ".go", GO_HELP)
    assert len(in_programs) > 80, "the pattern misses help texts"
    return sentences(in_programs + in_manifests(source / "charts", source / "config"))


OURS = {
    "flags": lambda: in_code(ROOT / "src", ".[ch]", FLAG_HELP),
    "metrics": lambda: in_code(ROOT / "src", ".c", METRIC_HELP),
    "manuals": in_manuals,
    "manifests": lambda: in_manifests(ROOT / "deploy"),
}


@pytest.mark.parametrize("kind", OURS)
def test_no_sentence_is_like_one_of_metallb(kind, theirs):
    ours = sentences(OURS[kind]())
    assert len(ours) > 40, "the pattern misses help texts"
    alike = [f"{path.relative_to(ROOT)}: {' '.join(one)}\n    MetalLB: {' '.join(other)}"
             for one, path in ours.items() for other in theirs if is_alike(one, other)]
    if alike:
        pytest.fail("write these anew:\n" + "\n".join(alike), pytrace=False)


def test_no_help_of_a_metric_is_in_the_speaker_of_metallb():
    """That program also has the texts of its libraries, such as those of `process_*`."""
    speaker = (programs.folder_or_skip("metallb") / "speaker").read_bytes()
    assert b"Resident memory size" in speaker
    assert [text for _, text in OURS["metrics"]() if text.encode() in speaker] == []

# SPDX-License-Identifier: Apache-2.0
"""The Action finds the base of each event, and reports the plan."""
import os
import re

import pytest

from lab.forge import BROKEN, FIRST, GROWN, MOVE, MOVED, NO_COMMIT, SERVICE, push

NOTE = {"README": "more\n"}


def pushed(forge, files, inputs=(), **env):
    before, after = forge.user.git("rev-parse", "HEAD"), forge.user.commit(files)
    forge.checkout(after)
    return forge.action(push(before, after), inputs, **env)


# --- the base ---

@pytest.mark.parametrize("files, status, verdict, text", [
    (GROWN, 0, "passed", "changed  IPAddressPool home"),
    (MOVED, 3, "an address in use would move", MOVE),
    ({"k8s/pool.yaml": None}, 3, "an address in use would move", "192.0.2.240 -> no address"),
    (BROKEN, 1, "the configuration has errors", "invalid CIDR"),
])
def test_pull_request(forge, files, status, verdict, text):
    github = forge.pull_request(forge.user.branch("edit", files))
    forge.checkout(github["sha"])
    got, log, summary = forge.action(github)
    assert got == status and text in log and text in summary
    assert summary.startswith("### SteelLB: " + verdict)
    assert ("::error title=SteelLB::" + verdict in log) == (status != 0)


@pytest.mark.parametrize("whole", [False, True])
@pytest.mark.parametrize("checked_out", ["merge", "head"])
def test_later_changes_of_the_target_are_not_the_pull_request(forge, checked_out, whole):
    forge.user.branch("edit", NOTE)
    forge.user.git("checkout", "--quiet", "edit")
    head = forge.user.commit({"other": ""})
    forge.user.git("checkout", "--quiet", "main")
    forge.user.commit(MOVED)
    github = forge.pull_request(head)
    forge.user.commit(GROWN)
    work = forge.checkout(github["sha"] if checked_out == "merge" else head, whole=whole)
    if whole:
        work.git("remote", "set-url", "origin", "/nowhere")  # as without credentials
    status, log, _ = forge.action(github)
    assert status == 0 and "No address or route of a Service in these files changes" in log and "is new" not in log


def test_head_of_a_pull_request_that_moves(forge):
    head = forge.user.branch("edit", MOVED)
    forge.checkout(head)
    assert forge.action(forge.pull_request(head))[0] == 3


def test_checkout_without_the_pull_request(forge):
    """As with pull_request_target, which would otherwise always pass."""
    main = forge.user.git("rev-parse", "main")
    github = dict(forge.pull_request(forge.user.branch("edit", MOVED)), ref="refs/heads/main", sha=main)
    forge.checkout(main)
    status, _, summary = forge.action(github)
    assert status == 2 and '"on: pull_request"' in summary


@pytest.mark.parametrize("event", ["push", "merge_group", "new branch", "workflow_dispatch"])
def test_several_commits(forge, event):
    before = forge.user.git("rev-parse", "main")
    forge.user.branch("edit", MOVED)
    forge.user.git("checkout", "--quiet", "edit")
    after = forge.user.commit(NOTE)
    forge.checkout(after)
    events = {"push": {"before": before}, "merge_group": {"merge_group": {"base_sha": before}}, "new branch": {"before": NO_COMMIT},
              "workflow_dispatch": {}}
    status, log, _ = forge.action({"ref": "refs/heads/edit", "sha": after, "event": events[event]})
    assert status == 3 and MOVE in log and "Base: " + before in log


def test_first_push(forge):
    first = forge.user.git("rev-parse", "main")
    forge.checkout(first)
    status, log, _ = forge.action(push(NO_COMMIT, first))
    assert status == 0 and "shop/web  gets 192.0.2.240" in log


@pytest.mark.parametrize("whole", [False, True])
def test_named_base(forge, whole):
    forge.user.git("tag", "deployed")
    before, after = forge.user.commit(MOVED), forge.user.commit(NOTE)
    work = forge.checkout(after, whole=whole)
    assert forge.action(push(before, after))[0] == 0
    assert forge.action(push(before, after), {"base": "deployed"})[0] == 3
    assert work.git("rev-parse", "--is-shallow-repository") == str(not whole).lower()
    assert work.git("status", "--porcelain") == ""


# --- paths ---

def test_folder_that_the_base_lacks(forge):
    status, log, _ = pushed(forge, {"new cluster/all.yaml": FIRST["k8s/pool.yaml"] + "---\n" + SERVICE}, {"path": "new cluster"})
    assert status == 0 and "new cluster is new." in log and "gets 192.0.2.240" in log


def test_renamed_folder(forge):
    forge.user.git("mv", "k8s", "home")
    status, log, _ = pushed(forge, {"home/pool.yaml": MOVED["k8s/pool.yaml"]}, {"path": "./home/"})
    assert status == 3 and "home was k8s." in log and MOVE in log


def test_several_paths_and_a_renamed_file(forge):
    files = {"k8s/pool.yaml": None, "pool.yaml": MOVED["k8s/pool.yaml"], "not-read.yaml": BROKEN["k8s/pool.yaml"].replace("home", "b") * 3}
    status, log, _ = pushed(forge, files, {"path": "pool.yaml\nk8s/web.yaml\n"})
    assert status == 3 and "pool.yaml was k8s/pool.yaml." in log


def test_whole_repository_with_an_object_at_its_top(forge):
    forge.user.commit({"namespace.yaml": "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}",
                       ".gitattributes": "k8s export-ignore"})
    assert pushed(forge, MOVED)[0] == 3


def test_sparse_checkout_in_another_folder(forge):
    before, after = forge.user.commit({"other/a": ""}), forge.user.commit(NOTE)
    forge.checkout(after, into="work/config").git("sparse-checkout", "set", "other")
    status, log, _ = forge.action(push(before, after), {"working-directory": "config"})
    assert status == 0 and "1 Service has" in log and "No address or route of a Service in these files changes" in log


def test_checkout_of_another_user(forge):
    """As in a job with a container."""
    before, after = forge.user.git("rev-parse", "HEAD"), forge.user.commit(MOVED)
    path = forge.checkout(after).path
    try:
        os.chown(path, 1002 if os.geteuid() == 1001 else 1001, 1001)
    except OSError:
        pytest.skip("giving files away needs CAP_CHOWN")
    assert forge.action(push(before, after))[0] == 3


# --- commands and errors ---

def test_check(forge):
    assert pushed(forge, MOVED, {"command": "check"})[0] == 0
    assert pushed(forge, BROKEN, {"command": "check"})[0] == 1


def test_options(forge):
    status, log, _ = pushed(forge, MOVED, {"options": "--recursive  --lb-class=edge"})
    assert status == 4 and MOVE not in log


def test_repair_passes(forge):
    forge.user.commit(BROKEN)
    assert pushed(forge, NOTE)[0] == 1
    status, _, summary = pushed(forge, FIRST)
    assert status == 0 and "Only the base has errors" in summary


@pytest.mark.parametrize("inputs, text", [
    ({"path": "k9s"}, 'Git tracks no file in "k9s"'),
    ({"path": "../user"}, "begins at the top of the repository"),
    ({"path": "k8*"}, 'Git tracks no file in "k8*"'),
    ({"path": '$(touch "$HOME/ran")'}, "Git tracks no file"),
    ({"command": "run"}, "the command is check or plan"),
    ({"base": "mian"}, '"mian" cannot be fetched'),
    ({"options": "--lb-class edge"}, "--NAME=VALUE"),
    ({"options": "--no-such"}, "--no-such"),
    ({"program": "/nowhere/steellb"}, "is not an executable file"),
])
def test_bad_input(forge, inputs, text):
    status, _, summary = pushed(forge, GROWN, inputs)
    assert status == 2 and summary.startswith("### SteelLB: could not run") and text in summary
    assert not (forge.folder / "ran").exists()


def test_no_checkout(forge):
    (forge.folder / "work").mkdir()
    (forge.folder / "work" / ".git").write_text("")
    status, log, _ = forge.action(push(NO_COMMIT, NO_COMMIT))
    assert status == 2 and "run actions/checkout first" in log


# --- the report ---

def test_output_is_neither_markdown_nor_a_command(forge):
    program = forge.command("mock", r"printf '```\n# title\r<b>\n::warning::text'")
    _, log, summary = pushed(forge, NOTE, {"program": str(program)})
    assert summary.endswith("    ```\n    # title\n    <b>\n    ::warning::text\n")
    assert re.fullmatch(r"::stop-commands::(\w{32})\n.*::warning::text\n::\1::\n", log, re.DOTALL)


def test_long_plan(forge):
    program = forge.command("mock", "yes äääääääääääääääääääääääääääääää | head -n 30000; exit 3")
    status, log, summary = pushed(forge, NOTE, STEELLB=str(program))
    assert status == 3 and log.count("ä\n") == 30000
    assert 900_000 < len(summary.encode()) < 1 << 20
    assert summary.endswith("\n\n%d more lines are in the log of this step.\n" % (30000 - summary.count("ä\n")))

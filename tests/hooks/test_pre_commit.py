# SPDX-License-Identifier: Apache-2.0
"""The hooks under the real pre-commit, started by Git."""
import pytest

from lab.forge import BROKEN, FIRST, GROWN, MOVE, MOVED, NAME, TAG, Repository


def install(forge, hook="steellb-plan", stage="pre-commit", **more):
    forge.install_hook({"repos": [{"repo": f"{forge.url}/{NAME}", "rev": TAG, "hooks": [dict(more, id=hook)]}]}, stage)


def commit(forge, staged, *options, **env):
    forge.user.write(staged)
    for name in staged:
        forge.user.git("add", "--", name)
    return forge.user.run("git", "commit", "--message=edit", *options, **env)


def test_plan(forge):
    install(forge)
    status, output = commit(forge, MOVED)
    assert status == 1 and MOVE in output and "SKIP=steellb-plan" in output
    assert commit(forge, GROWN)[0] == 0
    assert commit(forge, MOVED, SKIP="steellb-plan")[0] == 0
    assert len(forge.requests) == 2, "the program and the checksums, once"


def test_check(forge):
    install(forge, "steellb-check", args=["k8s", "--lb-class=edge"])
    status, output = commit(forge, BROKEN)
    assert status == 1 and "invalid CIDR" in output
    assert commit(forge, MOVED | {"not-read.yaml": BROKEN["k8s/pool.yaml"]})[0] == 0


def test_only_what_is_committed_counts(forge):
    install(forge)
    forge.user.write(MOVED | {"k8s/untracked.yaml": BROKEN["k8s/pool.yaml"]})
    assert commit(forge, {"README": "1"})[0] == 0
    assert MOVE in commit(forge, {}, "--all")[1]
    assert MOVE in commit(forge, {}, "k8s/pool.yaml")[1]
    assert MOVE in forge.pre_commit("run", "--all-files")[1]
    assert forge.user.git("diff", "--staged") == ""

    forge.user.git("add", "k8s/pool.yaml")
    forge.user.write(FIRST)
    assert MOVE in commit(forge, {})[1]
    assert commit(forge, {"README": "2"}, "README")[0] == 0


def test_deleted_file(forge):
    install(forge)
    status, output = commit(forge, {"k8s/pool.yaml": None})
    assert status == 1 and "192.0.2.240 -> no address" in output


def test_first_commit(forge):
    install(forge)
    forge.user.git("checkout", "--quiet", "--orphan", "fresh")
    assert "invalid CIDR" in commit(forge, BROKEN)[1]
    assert commit(forge, MOVED)[0] == 0


def test_linked_worktree(forge):
    """There, Git gives a hook GIT_DIR."""
    install(forge)
    forge.user.git("worktree", "add", "--quiet", "../second")
    forge.user = Repository(forge.folder / "second", forge.env)
    assert MOVE in commit(forge, MOVED)[1]


def test_range(forge):
    install(forge)
    forge.user.branch("note", {"README": "1"})
    forge.user.branch("move", MOVED)
    forge.user.commit({"k8s/pool.yaml": MOVED["k8s/pool.yaml"].replace("244", "246")})
    assert forge.pre_commit("run", "--from-ref=main", "--to-ref=note")[0] == 0
    assert MOVE in forge.pre_commit("run", "--from-ref=main", "--to-ref=move")[1]


@pytest.mark.parametrize("forced", [False, True])
def test_push(forge, forced):
    install(forge, stage="pre-push")
    forge.user.git("init", "--quiet", "--bare", "../remote")
    forge.user.git("remote", "add", "origin", "../remote")
    forge.user.commit(MOVED)
    forge.user.git("push", "origin", "main")
    if forced:
        forge.user.git("reset", "--quiet", "--hard", "HEAD^")
    forge.user.commit({"k8s/pool.yaml": FIRST["k8s/pool.yaml"].replace("249", "243")})
    forge.user.commit({"README": "1"})
    status, output = forge.user.run("git", "push", "--force", "origin", "main")
    assert status == 1 and "192.0.2.244 -> 192.0.2.240" in output

# SPDX-License-Identifier: Apache-2.0
"""What the Action and the pre-commit hooks meet: a server with SteelLB's repository and release, a user's repository, and a runner."""
import functools
import hashlib
import http.server
import os
import re
import shutil
import subprocess
import sys
import threading

import pytest
import yaml

import pypi
import source
from lab.netns import ENV
from lab.pages import ROOT

PRE_COMMIT = "pre-commit==4.7.0"
NAME = "OWNER/steellb"
TAG = "v" + (ROOT / "VERSION").read_text().strip()
PROGRAMS = ("linux-amd64", "linux-arm64", "linux-armv7", "darwin-amd64", "darwin-arm64")
NO_COMMIT = "0" * 40

POOL = """apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: {name: home, namespace: metallb-system}
spec: {addresses: [%s]}
---
apiVersion: metallb.io/v1beta1
kind: L2Advertisement
metadata: {name: lan, namespace: metallb-system}
"""
SERVICE = """apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 80}]}
"""
FIRST = {"k8s/pool.yaml": POOL % "192.0.2.240-192.0.2.249", "k8s/web.yaml": SERVICE}
GROWN = {"k8s/pool.yaml": POOL % "192.0.2.240-192.0.2.250"}
MOVED = {"k8s/pool.yaml": POOL % "192.0.2.244-192.0.2.249"}
BROKEN = {"k8s/pool.yaml": POOL % "192.0.2.240-192.0.2.1"}
MOVE = "shop/web  192.0.2.240 -> 192.0.2.244"


class Repository:
    def __init__(self, path, env):
        self.path, self.env = path, env
        if not path.exists():
            path.mkdir(parents=True)
            self.git("init", "--quiet", "--initial-branch=main")

    def run(self, *command, **env):
        """(exit status, output)"""
        done = subprocess.run(command, cwd=self.path, env=dict(self.env, **env), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, check=False)
        return done.returncode, done.stdout

    def git(self, *words):
        status, output = self.run("git", *words)
        assert status == 0, output
        return output.strip()

    def write(self, files):
        """None deletes a file."""
        for name, text in files.items():
            path = self.path / name
            path.parent.mkdir(parents=True, exist_ok=True)
            if text is None:
                path.unlink()
            else:
                path.write_text(text)

    def commit(self, files=()):
        self.write(dict(files))
        self.git("add", "--all")
        self.git("commit", "--quiet", "--no-verify", "--allow-empty", "--message=edit")
        return self.git("rev-parse", "HEAD")

    def branch(self, name, files):
        """A branch from main with one commit; main stays checked out."""
        self.git("checkout", "--quiet", "-b", name, "main")
        commit = self.commit(files)
        self.git("checkout", "--quiet", "main")
        return commit


class Forge:
    """`project` has the files of this tree that the hooks need, with the tag of a release. curl gets the release's files from a server
    on loopback; git is led from that server's URL to the folder."""

    def __init__(self, folder):
        self.folder, self.requests = folder, []
        self.release = folder / "www" / NAME / "releases" / "download" / TAG
        self.server = self._serve(folder / "www")
        self.url = "http://127.0.0.1:%d" % self.server.server_port
        self.env = dict(ENV, HOME=str(folder), PATH=f"{folder}/bin:{ENV['PATH']}", GIT_CONFIG_NOSYSTEM="1")
        (folder / "bin").mkdir()
        (folder / ".gitconfig").write_text("[user]\nname = a\nemail = a@example.com\n[advice]\ndetachedHead = false\n")
        self.user = Repository(folder / "user", self.env)
        self.project = Repository(folder / "project", self.env)
        self.alias(f"{self.url}/{NAME}")
        shutil.copytree(ROOT / "hooks", self.project.path / "hooks")
        (self.project.path / "tools").mkdir()
        for name in ("action.yml", ".pre-commit-hooks.yaml", ".gitattributes", "VERSION", "tools/version"):
            shutil.copy(ROOT / name, self.project.path / name)
        self.project.commit()
        self.project.git("tag", "--annotate", "--message=release", TAG)

    def _serve(self, www):
        requests = self.requests

        class Handler(http.server.SimpleHTTPRequestHandler):
            def log_request(self, *_):
                requests.append(self.path.rsplit("/", 1)[-1])

            def log_error(self, *_):
                pass

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(Handler, directory=www))
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        return server

    def close(self):
        self.server.shutdown()
        self.server.server_close()

    def alias(self, url):
        self.user.git("config", "--global", "--add", f"url.file://{self.project.path}.insteadOf", url)

    def publish(self, program):
        """A release whose file for every system runs `program`."""
        self.release.mkdir(parents=True)
        with open(self.release / "SHA256SUMS", "w") as sums:
            for name in ("steellb-" + system for system in PROGRAMS):
                text = f'#!/bin/sh\n# {name}\nexec {program} "$@"\n'
                (self.release / name).write_text(text)
                print(hashlib.sha256(text.encode()).hexdigest(), "", name, file=sums)

    def command(self, name, script):
        """Puts a mock on PATH."""
        path = self.folder / "bin" / name
        path.write_text(f"#!/bin/sh\n{script}\n")
        path.chmod(0o755)
        return path

    # --- pre-commit ---

    def pre_commit(self, *words, **env):
        try:
            self.env["PYTHONPATH"] = str(pypi.install(PRE_COMMIT))
        except source.Cannot as reason:
            pytest.skip(str(reason))
        return self.user.run(sys.executable, "-m", "pre_commit", *words, **env)

    def install_hook(self, config, stage="pre-commit"):
        self.user.commit({".pre-commit-config.yaml": yaml.safe_dump(config)})
        status, output = self.pre_commit("install", "--hook-type", stage)
        assert status == 0, output

    # --- GitHub's runner ---

    def checkout(self, commit, *, whole=False, into="work"):
        """As actions/checkout: one commit, or all branches."""
        shutil.rmtree(self.folder / "work", ignore_errors=True)
        work = Repository(self.folder / into, self.env)
        work.git("remote", "add", "origin", f"file://{self.user.path}")
        work.git("fetch", "--quiet", "--no-tags", "origin", commit, "+refs/heads/*:refs/remotes/origin/*" if whole else "--depth=1")
        work.git("checkout", "--quiet", commit)
        return work

    def pull_request(self, head):
        """The context `github` of a pull request into main, with the trial merge that GitHub makes."""
        self.user.git("checkout", "--quiet", "--detach", "main")
        self.user.git("merge", "--quiet", "--no-ff", "--message=merge", head)
        self.user.git("update-ref", "refs/pull/1/merge", "HEAD")
        self.user.git("checkout", "--quiet", "main")
        # `before` is the head before the last push to the pull request.
        event = {"before": head, "pull_request": {"base": {"ref": "main"}, "head": {"sha": head}}}
        return {"ref": "refs/pull/1/merge", "sha": self.user.git("rev-parse", "refs/pull/1/merge"), "event": event}

    def action(self, github, inputs=(), *, ref=TAG, **env):
        """Runs the steps of action.yml in the last checkout, from an archive of the project. Returns (exit status, log, summary)."""
        folder, summary, script = self.folder / "action", self.folder / "summary", self.folder / "step"
        shutil.rmtree(folder, ignore_errors=True)
        self.project.git("archive", "--prefix=action/", f"--output={folder}.tar", ref)
        subprocess.run(["tar", "-xf", f"{folder}.tar"], cwd=self.folder, check=True)
        action = yaml.safe_load((folder / "action.yml").read_text())
        assert set(inputs) <= set(action["inputs"])
        contexts = {"inputs": {name: about["default"] for name, about in action["inputs"].items()} | dict(inputs), "env": env,
                    "github": dict(github, server_url=self.url, action_repository=NAME, action_ref=ref,
                                   event=dict(github["event"], repository={"default_branch": "main"}))}
        [step] = action["runs"]["steps"]
        assert "${{" not in step["run"], "it would be read as shell code"
        script.write_text(step["run"])
        summary.write_text("")
        env = dict(env, GITHUB_ACTION_PATH=str(folder), GITHUB_STEP_SUMMARY=str(summary), GITHUB_SHA=github["sha"],
                   GITHUB_REF=github["ref"], RUNNER_TEMP=str(self.folder), RUNNER_TOOL_CACHE=str(self.folder / "tool-cache"),
                   **{name: evaluate(value, contexts) for name, value in step["env"].items()})
        place = Repository(self.folder / "work" / evaluate(step["working-directory"], contexts), self.env)
        status, log = place.run(step["shell"], "-e", os.fspath(script), **env)
        return status, log, summary.read_bytes().decode()


def push(before, after, branch="main"):
    """The context `github` of a push."""
    return {"ref": "refs/heads/" + branch, "sha": after, "event": {"before": before}}


def evaluate(text, contexts):
    """An expression of GitHub, as far as action.yml has them: properties, &&, || and format()."""
    def value_of(path):
        return functools.reduce(lambda value, name: (value or {}).get(name), path.split("."), contexts)

    code = re.fullmatch(r"\$\{\{ (.*) \}\}", text)[1].replace("&&", "and").replace("||", "or")
    code = re.sub(r"\b(?:github|inputs|env)\.[\w.-]+", lambda found: repr(value_of(found[0])), code)
    return eval(code, {"format": str.format}) or ""


@pytest.fixture(name="forge")
def forge_fixture(tmp_path):
    """A forge with a release of the program under test, and a user whose branch main has FIRST."""
    forge = Forge(tmp_path)
    forge.publish(os.path.abspath(os.environ["STEELLB"]))
    forge.user.commit(FIRST)
    yield forge
    forge.close()

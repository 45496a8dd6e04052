# SPDX-License-Identifier: Apache-2.0
"""The real helm and kubectl, the charts that they install, and the objects that come out.

    chart(OURS, {"image": {"repository": "registry.example/steellb"}})
    kustomize("full")
"""
import atexit
import functools
import os
import subprocess
import tempfile

import yaml

from lab import images
from lab.netns import ENV
from lab.programs import PATIENCE, ROOT, clients_path, folder_of

DEPLOY = ROOT / "deploy"
OURS = DEPLOY / "chart" / "steellb"
THEIRS = folder_of("metallb-chart") / "chart"
MANIFESTS = folder_of("metallb-chart") / "manifests"
VERSION = images.VERSION
NAMESPACE = "metallb-system"
VALUES = {path.stem: yaml.safe_load(path.read_text())  # one file for each group of values
          for path in sorted((ROOT / "tests" / "deploy" / "values").glob("*.yaml"))}

_home = tempfile.TemporaryDirectory(prefix="steellb-home-")
atexit.register(_home.cleanup)


class Refused(Exception):
    """The program failed; the message is its stderr."""


def run(program, *args, config=os.devnull, stdin=None, folder=None, module=None):
    """Returns the program's output; `config` is a kubeconfig. The program can be `sh`, with kubectl and Helm on its PATH.
    `module` selects `helm-3` or `helm-4`."""
    env = dict(ENV, HOME=_home.name, KUBECONFIG=str(config), PATH=f"{clients_path(module)}:{ENV['PATH']}")
    done = subprocess.run([program, *map(str, args)], env=env, input=stdin, text=True, timeout=5 * PATIENCE, cwd=folder,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    if done.returncode != 0:
        raise Refused(done.stderr)
    return done.stdout


def objects(text):
    return [o for o in yaml.load_all(text, Loader=getattr(yaml, "CSafeLoader", yaml.SafeLoader)) if o]


def helm(command, folder, values, *flags, name="metallb", **where):
    """`values` is the content of a values file."""
    return run("helm", command, name, folder, "--namespace", NAMESPACE, "--values", "-", *flags,
               stdin=yaml.safe_dump(values), **where)


def chart(folder, values, name="metallb"):
    """The objects that an installation would make. They are shared: not to be changed."""
    return _chart(folder, yaml.safe_dump(values), name)


@functools.cache
def _chart(folder, values, name):
    return objects(helm("template", folder, yaml.safe_load(values), "--kube-version=1.36.0", name=name))


def notes(values, config):
    """The NOTES that `helm install` would print in a cluster that has the CRDs."""
    values = merged(values, {"crds": {"enabled": False}})
    return helm("install", OURS, values, "--dry-run=client", config=config).split("\nNOTES:\n")[1]


def kustomize(base):
    return objects(run("kubectl", "kustomize", DEPLOY / base))


def one(made, kind, end=""):
    """The only object of that kind whose name ends with `end`."""
    found = [o for o in made if o["kind"] == kind and o["metadata"]["name"].endswith(end)]
    assert len(found) == 1, f"{len(found)} objects {kind} *{end}"
    return found[0]


def container(workload):
    """Our container of a workload, to which a user may have added others."""
    return workload["spec"]["template"]["spec"]["containers"][0]


def merged(values, more):
    """Merges two values files as helm does; `more` takes precedence."""
    both = {k: merged(values.get(k) or {}, more[k]) for k in more if isinstance(more[k], dict)}
    return {**values, **more, **both}

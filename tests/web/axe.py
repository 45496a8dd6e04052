# SPDX-License-Identifier: Apache-2.0
"""axe-core, which checks a page against WCAG. It comes from the registry that npm uses, is pinned by its hash, and cached."""
import base64
import functools
import hashlib
import pathlib
import shutil
import subprocess
import tarfile
import tempfile

from source import CACHE, Cannot

VERSION = "4.14.1"
SHA512 = "FHfa+lmNjQZfJz1q8wKqIDwC6DExcHt/pkjNQb09a3NPjCKg2rhu5qb2S4r76ASyFNNtuFooJpZe37OgudVGtQ=="
RUN = """return axe.run({preload: false, resultTypes: ['violations'], rules: {'target-size': {enabled: true}}}).then(result =>
    result.violations.flatMap(rule => rule.nodes.map(node => `${rule.id}: ${node.target}: ${node.failureSummary}`)))"""


def is_pinned(file):
    return file.exists() and base64.b64encode(hashlib.sha512(file.read_bytes()).digest()).decode() == SHA512


@functools.cache
def source():
    file = CACHE / f"axe-core-{VERSION}.tgz"
    if not is_pinned(file):
        if shutil.which("npm") is None:
            raise Cannot("npm is not installed")
        CACHE.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
            got = subprocess.run(["npm", "pack", "--ignore-scripts", f"axe-core@{VERSION}"], cwd=scratch, capture_output=True, text=True,
                                 check=False)
            if got.returncode != 0:
                raise Cannot(f"axe-core cannot be had from npm: {got.stderr.strip()}")
            part = pathlib.Path(scratch, file.name)
            assert is_pinned(part), f"{file.name} does not have the pinned hash"
            part.rename(file)
    with tarfile.open(file) as archive:
        return archive.extractfile("package/axe.min.js").read().decode()


def violations(browser):
    """Of the page as it is now, a line for each."""
    if not browser.script("return 'axe' in window"):
        browser.devtools("Runtime.evaluate", expression=source())
    return browser.script(RUN)

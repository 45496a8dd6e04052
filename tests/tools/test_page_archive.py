# SPDX-License-Identifier: Apache-2.0
"""The archive of the static page, with a stand-in for the module. tests/release/test_page.py runs the real one."""
import os
import re
import shutil
import tarfile

import pytest
from tree import write

import bundles
from source import Cannot


def made(folder, web=bundles.WEB):
    write(folder, {"module": "\0asm", "licences": "of the libraries"})
    return bundles.page(folder, folder / "module", folder / "licences", web)


def test_content(tmp_path):
    with tarfile.open(made(tmp_path)) as tar:
        files = {member.name.removeprefix("steellb-page/"): tar.extractfile(member).read().decode() for member in tar}
    assert files["backend.js"] == (bundles.WEB / "static/backend.js").read_text()
    assert (files["steellb.wasm"], files["licenses.txt"]) == ("\0asm", "of the libraries") and {"LICENSE", "NOTICE"} <= set(files)
    assert not {"head.html", "documents.d.ts"} & set(files)
    needed = set(re.findall(r'(?:from "\./|download\("|<(?:link|script) .*(?:href|src)=")(.+?)"', "".join(files.values())))
    assert {"app.js", "framing.js", "worker.js"} <= needed <= set(files)
    assert re.search(r"<(link|script|meta http-equiv)", files["index.html"])[1] == "meta http-equiv"


def test_another_checkout_gives_the_same_bytes(tmp_path):
    web = shutil.copytree(bundles.WEB, tmp_path / "web")
    (web / "page/.app.js.swp").touch()
    for file in web.glob("*/*"):
        file.chmod(0o600)
        os.utime(file, (1, 1))
    assert made(tmp_path / "a").read_bytes() == made(tmp_path / "b", web).read_bytes()


def test_no_archive_without_the_policy(tmp_path):
    web = shutil.copytree(bundles.WEB, tmp_path / "web")
    (web / "page/index.html").write_text("<html>\n")
    with pytest.raises(Cannot, match="index.html has no line"):
        made(tmp_path, web)

# SPDX-License-Identifier: Apache-2.0
"""One browser and one cluster for all tests."""
import contextlib

import pytest

import scene
from lab import browser, netns, programs, tiers
from lab.folder import Folder
from lab.plane import build_lab
from page import Page


def pytest_itemcollected(item):
    tiers.default(item, pytest.mark.full)


@pytest.fixture(scope="session", autouse=True)
def web_prerequisites():
    if reason := browser.missing() or netns.missing(("ip",)):
        pytest.skip(reason)


@pytest.fixture(scope="session")
def net():
    """The browser and `steellb web` are in the namespace "plane"."""
    with netns.Net() as made:
        build_lab(made)
        yield made


@pytest.fixture(scope="session")
def shared_page(net):
    with Page(net, "plane") as made:
        yield made


@pytest.fixture
def page(shared_page):
    """A test fails if it leaves an error in the console."""
    shared_page.resize(1280, 800)
    shared_page.prefer()
    shared_page.errors()
    yield shared_page
    errors = shared_page.errors()
    shared_page.open("about:blank")
    assert errors == []


@pytest.fixture(scope="session")
def cluster(net):
    try:
        programs.kube_command("kube-apiserver")
    except programs.Cannot as reason:
        pytest.skip(str(reason))
    if reason := scene.missing():
        pytest.skip(reason)
    with scene.built(net) as made:
        yield made


@pytest.fixture(scope="session")
def web(cluster, shared_page):
    """`steellb web` for the cluster, as a viewer."""
    with cluster.web() as made:
        shared_page.show(made)
        shared_page.until_settled()
        yield made


@pytest.fixture
def folder(tmp_path):
    return Folder(str(tmp_path / "manifests"))


@pytest.fixture
def serve(net, page, tmp_path):
    """serve(FLAG...) starts `steellb web`, which ends with the test."""
    with contextlib.ExitStack() as stack:
        yield lambda *flags: stack.enter_context(scene.Web(tmp_path, *flags, net=net, ns="plane"))
        page.open("about:blank")

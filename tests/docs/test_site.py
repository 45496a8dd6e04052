# SPDX-License-Identifier: Apache-2.0
"""tools/site builds the manual with working links and a search index, and rejects broken links."""
import collections
import json
import os
import re
import shutil
import subprocess
import sys

import pytest
import yaml

from lab import browser as chromium
from lab.pages import PAGES, ROOT, anchors
from lab.programs import Program
from lab.registry import free_port

REPOSITORY = {"GITHUB_SERVER_URL": "https://git.example", "GITHUB_REPOSITORY": "owner/steellb", "GITHUB_SHA": "abc"}
MENU = ".md-nav--primary"
IS_IN_WINDOW = "return arguments[0].getBoundingClientRect().bottom <= innerHeight"
# Loads the given pages, and returns each link or image on this server whose file or anchor is missing.
BROKEN_LINKS = """return (async () => {
    const pages = new Map(), broken = [];
    async function load(path) {
        if (!pages.has(path)) {
            const reply = await fetch(path), text = await reply.text();
            pages.set(path, reply.ok && new DOMParser().parseFromString(path.endsWith(".html") ? text : "", "text/html"));
        }
        return pages.get(path);
    }
    for (const from of arguments[0]) {
        for (const link of (await load(new URL(from).pathname)).querySelectorAll("a[href], img")) {
            const to = new URL(link.getAttribute("href") ?? link.getAttribute("src"), from);
            if (to.origin !== location.origin) continue;
            const page = await load(to.pathname);
            if (!page || (to.hash && !page.getElementById(decodeURIComponent(to.hash.slice(1))))) broken.push(`${from}: ${to}`);
        }
    }
    return broken;
})()"""


def build(*arguments):
    done = subprocess.run([ROOT / "tools" / "site", *arguments], env={**os.environ, **REPOSITORY}, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode == 77:
        pytest.skip(done.stdout)
    return done


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("site")
    done = build(folder)
    assert done.returncode == 0, done.stdout
    return folder


@pytest.fixture(scope="module")
def url(site, tmp_path_factory):
    """The site is below a path, as on GitHub Pages."""
    folder, port = tmp_path_factory.mktemp("server"), free_port()
    (folder / "docs").symlink_to(site)
    server = Program("server", [sys.executable, "-um", "http.server", "--bind=127.0.0.1", f"--directory={folder}", str(port)],
                     folder / "log")
    try:
        server.start().until_log("Serving")
        yield f"http://127.0.0.1:{port}/docs/"
    finally:
        server.kill()


@pytest.fixture(scope="module")
def browser():
    if reason := chromium.missing():
        pytest.skip(reason)
    with chromium.Browser() as started:
        yield started


def test_all_links_work_in_a_browser(site, url, browser):
    """MkDocs does not check the links in the HTML of the man pages."""
    browser.open(url + "index.html")
    pages = [f"{url}{page.relative_to(site)}" for page in site.rglob("*.html") if page.name != "404.html"]
    assert browser.script(BROKEN_LINKS, pages) == []
    for link, title in (("commands/steellb.html", "steellb"), ("steellb-drain.html", "steellb drain")):
        browser.click(f'article a[href="{link}"]')
        browser.until(lambda title=title: browser.driver.title == title + " - SteelLB", title)
    assert browser.errors() == []


def test_the_first_screen_has_the_first_commands(url, browser):
    browser.open(url + "index.html")
    for selector, text in (("pre", "make demo"), ("pre", "make test"), ("p", "readiness"), ("p", "not been used in production")):
        assert browser.script(IS_IN_WINDOW, browser.find("article " + selector, text)), text


def test_the_menu_fits_the_window_and_unfolds(url, browser):
    browser.open(url + "index.html")
    sections = browser.all(MENU + " > ul > li")
    assert all(browser.script(IS_IN_WINDOW, section) for section in sections)
    assert "Coming from MetalLB" in [section.text for section in sections[:3]]
    for section, page in (("Coming from MetalLB", "Migrate from MetalLB"), ("Optional features", "Node IPs")):
        assert not browser.find(MENU + " a", page).is_displayed()
        browser.click(MENU + " label", section)
        browser.until(lambda: not browser.script("return document.getAnimations().length"), "the section has unfolded")
        browser.click(MENU + " a", page)
        browser.until_text(page, "h1")


@pytest.mark.parametrize(("query", "place"), [
    ("asPathPrepend", "crds.html"), ("passiveMode", "crds.html"), ("NO_COLOR", "commands/steellb.html"),
    ("steellb drain", "commands/steellb-drain.html"), ("--drain-delay", "commands/steellb-speaker.html"),
    ("--respawn", "commands/steellb-run.html"), ("Idle timeout", "connections.html"), ("Migrate", "upgrade-from-metallb.html")])
def test_the_search_finds_fields_and_options(url, browser, query, place):
    browser.open(url + "index.html")
    browser.click(".md-search__input")
    browser.until_text("Type to start searching", ".md-search-result__meta")
    browser.press(query)
    browser.click(f'.md-search-result__item a[href^="{url}{place}"]')
    browser.until(lambda: browser.driver.current_url.startswith(url + place), place)
    browser.until_text(query, "article")


@pytest.mark.parametrize(("query", "place"), [
    ("client ip", "services.html"), ("service unreachable", "troubleshooting.html"), ("external ip pending", "troubleshooting.html"),
    ("requirements", "networks.html"), ("how do I reboot a node?", "maintenance.html"), ("k3s", "networks.html")])
def test_the_first_result_answers_a_common_question(url, browser, query, place):
    def first():
        return browser.script('return document.querySelector(".md-search-result__item a")?.href ?? ""')

    browser.open(url + "index.html")
    browser.click(".md-search__input")
    browser.until_text("Type to start searching", ".md-search-result__meta")
    # The query arrives at once, so that the results for a part of it cannot pass the test.
    browser.script('document.querySelector(".md-search__input").value = arguments[0]', query[:-1])
    browser.press(query[-1])
    browser.until(first, "a result")
    assert first().startswith(url + place)


def test_the_command_reference_has_every_word_of_the_man_pages(site):
    def words(html):
        return collections.Counter(re.findall(r"\w+", re.sub(r"<[^>]*>|&#?\w+;", " ", html).lower()))

    for source in (ROOT / "man").glob("*.1"):
        original = subprocess.check_output(["mandoc", "-T", "html", source], text=True)
        shown = (site / "commands" / f"{source.stem}.html").read_text()
        body = re.search(r'</section>(.*)<table class="foot">', original, re.DOTALL)[1]
        assert not words(body) - words(re.search(r"<article.*</article>", shown, re.DOTALL)[0]), source.name


def test_every_field_is_listed_under_its_kind(site):
    def fields(schema):
        for name, field in schema.get("items", schema).get("properties", {}).items():
            if name not in ("matchLabels", "matchExpressions", "apiVersion", "kind", "metadata"):
                yield from (name, *fields(field))

    sections = {part.partition('"')[0]: part for part in (site / "crds.html").read_text().split('<h2 id="')}
    for source in (ROOT / "deploy" / "crds").glob("metallb.io_*.yaml"):
        definition = yaml.safe_load(source.read_text())["spec"]
        listed = re.findall(r"<code>(\w+)</code></td>", sections[definition["names"]["kind"].lower()])
        assert {*listed, "spec", "status"} == {*fields(definition["versions"][-1]["schema"]["openAPIV3Schema"]), "spec"}


def test_anchors_are_the_same_as_on_github(site):
    for page in PAGES[1:]:
        html = (site / page.relative_to(ROOT / "docs")).with_suffix(".html").read_text()
        assert anchors(page) <= set(re.findall(r' id="([^"]+)"', html)), page.name


def test_links_that_leave_the_docs(site):
    html = (site / "install.html").read_text()
    assert '<a href="values.html">values.yaml</a>' in html
    assert 'href="https://git.example/owner/steellb/blob/abc/deploy"' in html
    html = (site / "internals" / "dependencies.html").read_text()
    assert 'href="https://git.example/owner/steellb/blob/abc/deploy/image/README.md#the-static-program"' in html


def test_diagrams_in_a_subdirectory_find_their_script(site):
    assert '<script src="../assets/mermaid.min.js">' in (site / "internals" / "protocol.html").read_text()


def test_the_search_leaves_out_the_pages_for_contributors(site):
    sections = json.loads((site / "search" / "search_index.json").read_text())["docs"]
    pages = {section["location"].partition("#")[0] for section in sections}
    assert "install.html" in pages
    assert [page for page in pages if page.startswith("internals/") or page == "protocol.html"] == []


def test_the_search_index_has_common_terms(site):
    sections = json.loads((site / "search" / "search_index.json").read_text())["docs"]
    text = " ".join(f"{section['title']} {section['text']}" for section in sections).lower()
    terms = ("subnet", "source ip", "virtual ip", "split brain", "high availability", "web ui", "log level", "strictarp", "uninstall",
             "not reachable from outside", "rp_filter", "pfsense", "calico", "frrk8s_")
    assert [term for term in terms if term not in text] == []


def test_broken_links_and_unlisted_pages_fail_the_build(tmp_path):
    for name in ("tools", "deploy", "man"):
        (tmp_path / name).symlink_to(ROOT / name)
    shutil.copy(ROOT / "mkdocs.yml", tmp_path)
    (tmp_path / "docs" / "internals").mkdir(parents=True)
    for name in (*(page.relative_to(ROOT / "docs") for page in PAGES[1:]), "unlisted.md"):
        (tmp_path / "docs" / name).write_text("# Title\n")
    (tmp_path / "README.md").write_text("[a](docs/absent.md) [b](docs/faq.md#absent) [c](src/absent.c) `[d](code)`\n")
    done = build("--tree", tmp_path, tmp_path / "site")
    assert done.returncode == 1 and "4 warnings" in done.stdout, done.stdout
    assert [name for name in ("absent.md", "faq.md#absent", "src/absent.c", "unlisted.md") if name not in done.stdout] == []


def test_other_files_are_not_deleted(tmp_path):
    (tmp_path / "index.html").touch()
    assert build(tmp_path).returncode == 2 and (tmp_path / "index.html").exists()

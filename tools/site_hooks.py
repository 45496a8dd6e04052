# SPDX-License-Identifier: Apache-2.0
"""MkDocs hooks that turn the repository's plain Markdown into a site. See tools/site."""
import logging
import os
import pathlib
import re
from typing import Any

from mkdocs.structure.files import File  # type: ignore  # tools/site installs it in the cache

import site_commands
import site_crds

LOG = logging.getLogger("mkdocs.hooks")
VALUES = "deploy/chart/steellb/values.yaml"
TOOLS = pathlib.Path(__file__).parent
MAN_PAGES = {f"man/{name}.1": f"commands/{name}.md" for name in sorted(path.stem for path in TOOLS.parent.glob("man/*.1"))}
# Files outside docs/ that are pages of the site.
GENERATED = {"README.md": "index.md", VALUES: "values.md", "man": "commands/steellb.md", **MAN_PAGES}
SCHEMA_LINE = re.compile(r"^.*\]\(\.\./(deploy/crds/\S+\.yaml)\).*$", re.MULTILINE)
# Code is matched first, so that text in it is never taken for a link.
CODE_OR_LINK = re.compile(r"^```.*?^```$|`[^`]+`|\[(?P<text>[^\[\]]*)\]\((?P<path>[^):#\s]+)(?P<anchor>#[^)\s]*)?\)",
                          re.MULTILINE | re.DOTALL)


def on_config(config: Any) -> None:
    [section] = [section for section in config.nav if "Commands" in section]
    section["Commands"] = list(MAN_PAGES.values())


def on_files(files: Any, config: Any) -> None:
    root = pathlib.Path(config.docs_dir).parent
    values = f"# Helm values\n\nThese are the default values of the chart.\n\n```yaml\n{(root / VALUES).read_text()}```\n"
    files.append(File.generated(config, "index.md", content=(root / "README.md").read_text()))
    files.append(File.generated(config, "values.md", content=values))
    for source, name in MAN_PAGES.items():
        files.append(File.generated(config, name, content=site_commands.markdown(root / source)))
    for name in ("site.css", "site.js"):
        files.append(File.generated(config, "assets/" + name, abs_src_path=str(TOOLS / name)))
    files.append(File.generated(config, "assets/mermaid.min.js", abs_src_path=os.environ["MERMAID_SCRIPT"]))


def source_link(text: str, target: str) -> str:
    server, repository, commit = (os.environ.get("GITHUB_" + name) for name in ("SERVER_URL", "REPOSITORY", "SHA"))
    return f"[{text}]({server}/{repository}/blob/{commit}/{target})" if server and repository and commit else text


def on_page_markdown(markdown: str, page: Any, config: Any, **_: Any) -> str:
    """Adds the fields of the CRDs, rewrites the links that enter or leave docs/, and keeps the pages for contributors out of the search."""
    root = pathlib.Path(config.docs_dir).parent
    here = os.path.dirname(page.file.src_uri)
    folder = "" if page.file.src_uri == "index.md" else os.path.join("docs", here)
    if here == "internals" or not page.file.inclusion.is_in_nav():
        page.meta["search"] = {"exclude": True}
    if page.file.src_uri == "index.md":
        page.meta["hide"] = ["toc"]  # with the wider column, the comparison and the first commands fit on one screen
    if page.file.src_uri == "crds.md":
        markdown = SCHEMA_LINE.sub(lambda line: site_crds.markdown(root / line[1]), markdown)

    def rewrite(match: re.Match[str]) -> str:
        if not match["path"]:
            return match[0]
        path, anchor = os.path.normpath(os.path.join(folder, match["path"])), match["anchor"] or ""
        if path in GENERATED or path.startswith("docs/"):
            target = GENERATED.get(path, path.removeprefix("docs/"))
            return f"[{match['text']}]({os.path.relpath(target, here or '.')}{anchor})"
        if not (root / path).exists():
            LOG.warning("%s links to %s, which does not exist", page.file.src_uri, path)
        return source_link(match["text"], path + anchor)

    return CODE_OR_LINK.sub(rewrite, markdown)


def on_page_content(html: str, page: Any, **_: Any) -> str:
    """Loads our copy of Mermaid on pages with a diagram. The theme would otherwise load it from another host."""
    script = "../" * page.file.src_uri.count("/") + "assets/mermaid.min.js"
    return html + f'<script src="{script}"></script>' if 'class="mermaid"' in html else html

# SPDX-License-Identifier: Apache-2.0
"""Turns a man page into a page of the site.

The text is mandoc's HTML, because its Markdown has no links or definition lists. The headings are Markdown, so that MkDocs
puts them into the table of contents and the search index.
"""
import html
import pathlib
import re
import subprocess
from collections.abc import Iterator
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

# Man pages have their headings in capitals. These words keep their own spelling.
NAMES = {name.lower(): name for name in ("API", "BFD", "BGP", "IP", "IPs", "JSON", "kubectl", "MetalLB", "nftables", "Pods", "TCP", "UDP")}


def text_of(element: Element) -> str:
    return " ".join("".join(element.itertext()).split())


def sentence_case(heading: str) -> str:
    return " ".join(NAMES.get(word.lower(), word) for word in heading.capitalize().split())


def fix_links(body: Element) -> None:
    """Removes mandoc's anchors, which could collide with those of the headings, and its links to other programs."""
    for element in body.iter():
        element.attrib.pop("id", None)
        if element.tag == "a" and not element.get("href", "").startswith("steellb"):
            element.tag, element.attrib = "span", {}
        elif element.tag == "code" and (page := re.fullmatch(r"docs/([\w/-]+)\.md(#[\w-]+)?", text_of(element))):
            element.tag, element.attrib = "a", {"href": f"../{page[1]}.html{page[2] or ''}"}


def blocks(section: Element) -> Iterator[str]:
    for element in section:
        if element.tag == "section":
            yield from blocks(element)
        elif element.tag == "h1":
            yield "## " + sentence_case(text_of(element))
        elif element.tag == "h2":
            yield "### " + text_of(element)
        elif element.get("class") == "Nm":  # one form of the synopsis
            for placeholder in element.iter("var"):
                placeholder.text = text_of(placeholder).upper()
            yield f"<p><code>{html.escape(text_of(element))}</code></p>"
        elif (example := element.find("pre")) is not None:
            yield f"```text\n{''.join(example.itertext()).strip()}\n```"
            yield html.escape(element.tail or "")
        else:
            for empty in [item for item in element.findall("dd") if not text_of(item)]:
                element.remove(empty)
            yield f"<div>{ElementTree.tostring(element, encoding='unicode', method='html')}</div>"


def markdown(source: pathlib.Path) -> str:
    output = subprocess.check_output(["mandoc", "-T", "html", "-O", "fragment,man=%N.html", source], text=True)
    _header, body, _footer = ElementTree.fromstring(f"<page>{output}</page>")
    fix_links(body)
    name, *sections = body
    summary = text_of(name).partition("\N{EM DASH} ")[2]
    title = ["# " + source.stem.replace("-", " ", 1), f"*{summary[0].upper()}{summary[1:]}*"]
    return "\n\n".join(title + [block for section in sections for block in blocks(section)]) + "\n"

# SPDX-License-Identifier: Apache-2.0
"""Turns the schema of a CustomResourceDefinition into a Markdown table of its fields."""
import html
import json
import pathlib
from collections.abc import Iterator
from typing import Any

import yaml  # type: ignore  # tools/site installs it in the cache

Schema = dict[str, Any]


def is_selector(schema: Schema) -> bool:
    return set(schema.get("properties", ())) == {"matchLabels", "matchExpressions"}


def type_of(schema: Schema, plural: str = "") -> str:
    if schema["type"] == "array":
        return "list of " + type_of(schema["items"], "s")
    return f"[label selector{plural}](#label-selectors)" if is_selector(schema) else f"{schema['type']}{plural}"


def sentences(schema: Schema, is_required: bool) -> Iterator[str]:
    if is_required:
        yield "**Required.**"
    yield html.escape(" ".join(schema["description"].split()), quote=False).replace("|", r"\|")
    if "enum" in schema:
        yield "Values: " + ", ".join(f"`{value}`" for value in schema["enum"]) + "."
    for key in ("minimum", "maximum", "default"):
        if key in schema:
            yield f"{key.capitalize()}: `{json.dumps(schema[key])}`."


def rows(schema: Schema, is_spec: bool, prefix: str = "") -> Iterator[str]:
    for name, field in schema.get("properties", {}).items():
        path = f"{prefix}`{name}`"
        yield f"| {path} | {type_of(field)} | {' '.join(sentences(field, is_spec and name in schema.get('required', ())))} |"
        if not is_selector(inner := field.get("items", field)):
            yield from rows(inner, is_spec, path + ".<wbr>")


def markdown(source: pathlib.Path) -> str:
    """Describes the version in which the objects are stored."""
    definition = yaml.safe_load(source.read_text())["spec"]
    [version] = [version for version in definition["versions"] if version["storage"]]
    schema = version["schema"]["openAPIV3Schema"]
    lines = [f"{schema['description']} Its `apiVersion` is `{definition['group']}/{version['name']}`."]
    for part in ("spec", "status"):
        if table := list(rows(schema["properties"].get(part, {}), part == "spec")):
            lines += ["", f"| Field of `{part}` | Type | Description |", "|---|---|---|", *table]
    return "\n".join(lines)

"""Writes YAML with one field on each line, so that a line number identifies a field."""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass

from .fields import Field, FieldPath

PLAIN = re.compile(r"(?!(true|false|yes|no|on|off|null|y|n)$)-*[a-z/][\w./=:-]*(?<!:)", re.IGNORECASE)


@dataclass(frozen=True)
class Line:
    """A line of a file, and the innermost field on it."""

    text: str
    path: FieldPath


def render(file: Field) -> list[Line]:
    """Return the lines of a file, whose value is a list of documents."""
    lines = []
    for document in file.find("*"):
        lines += [Line("---", file.path), *_collection(document)]
    return lines[1:]


def _collection(collection: Field) -> Iterator[Line]:
    for field in collection.find("*"):
        is_item = isinstance(field.key, int)
        head = "-" if is_item else f"{field.key}:"
        value = field.value
        if isinstance(value, str) and "\n" in value:
            yield Line(f"{head} |", field.path)
            yield from (Line(f"  {text}", field.path) for text in value.splitlines())
        elif not field.find("*"):
            is_plain = isinstance(value, str) and PLAIN.fullmatch(value)
            yield Line(f"{head} {value if is_plain else json.dumps(value)}", field.path)
        elif is_item:
            first, *rest = _collection(field)
            yield Line(f"- {first.text}", first.path)
            yield from (Line(f"  {line.text}", line.path) for line in rest)
        else:
            indent = "" if isinstance(value, list) else "  "
            yield Line(head, field.path)
            yield from (Line(indent + line.text, line.path) for line in _collection(field))

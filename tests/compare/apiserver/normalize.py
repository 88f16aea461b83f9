"""Replaces what a server is free to choose, such as UIDs, the current time and allocated addresses."""

import re
from collections.abc import Iterator

from .edits import Json

# Every time in a request is in 2020.
GENERATED = re.compile(
    r"(?P<uid>[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})"
    r"|(?P<time>(?!2020)2\d{3}-\d\d-\d\dT[\d:.]+Z)"
    r"|(?P<address>127\.96\.\d+\.\d+)"
    r"|(?P<name>[gG]en[-_][a-z0-9]{5})"
    r"|(?P<credential>eyJ.{40,}|X509SHA256=.*)"
)
NODE_PORTS = range(30000, 32768)


def normalize(value: Json, name: str = "") -> Json:
    """Return the comparable form of a value, where `name` is the name of its field."""
    if isinstance(value, dict):
        return {key: normalize(field, key) for key, field in value.items()}
    if isinstance(value, list):
        return _owners(value) if name == "managedFields" else [normalize(item, name) for item in value]
    if name in ("resourceVersion", "continue") and value:
        return f"<{name}>"
    if name in ("nodePort", "healthCheckNodePort") and value in NODE_PORTS:
        return "<port>"
    if isinstance(value, str) and (match := GENERATED.fullmatch(value)):
        return f"<{match.lastgroup}>"
    return value


def _owners(entries: list[Json]) -> Json:
    """Return the managers of each field. The order of the entries depends on the clock."""
    owners: dict[str, str] = {}
    parts = ("manager", "operation", "apiVersion", "subresource")
    by_manager = {" ".join(filter(None, map(entry.get, parts))): entry.get("fieldsV1", {}) for entry in entries}
    for manager, fields in sorted(by_manager.items()):
        for path in _paths(fields, ""):
            owners[path] = f"{owners[path]}, {manager}" if path in owners else manager
    return owners


def _paths(fields: Json, path: str) -> Iterator[str]:
    if not fields:
        yield path.lstrip(".")
    for key, children in fields.items():
        suffix = "" if key == "." else f".{key[2:]}" if key.startswith("f:") else f"[{key[2:]}]"
        yield from _paths(children, path + suffix)

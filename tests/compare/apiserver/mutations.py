"""Chooses an edit of an object from the object's schema. The result is either valid or slightly wrong.

No value here is an HTTPS URL or the name of a Service that exists, so a server never has a webhook to connect to.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from random import Random

from .catalog import Schema
from .edits import REMOVE, Edit, FieldPath, Json

WORDS = ["alpha", "beta", "web"]
STRINGS = [
    *WORDS,
    "",
    "",
    "Not Valid!",
    "UPPER",
    "a.b",
    "example.com/x",
    "/abs",
    "../up",
    "*",
    "7",
    "x" * 64,
    "y" * 254,
]
INTEGERS = [0, 0, -1, 1, 2, 10, 101, 3600, 65536, 2**31 - 1]
KEYS = ["extra", "extra", "example.com/extra", "cpu", "not valid!", ""]
WRONG_TYPES: list[Json] = ["text", 5, 1.5, True, [], {}, ["text"]]
# Values by the name or format of their type. The first of each is valid.
SPECIAL: dict[str, list[Json]] = {
    "Quantity": ["1", "0", "-1", "1500m", "0.5", "1024Mi", "1e3", "0.0001", 2, 0.25, "1GB", ""],
    "IntOrString": [1, 0, -1, 70000, "25%", "0%", "110%", "http", "80", ""],
    "Time": ["2020-01-02T03:04:05Z", "2020-01-02T03:04:05.678+02:00", "2020-01-02", ""],
    "MicroTime": ["2020-01-02T03:04:05.000006Z", "2020-01-02T03:04:05.000000+02:00", "2020-01-02T03:04:05Z"],
    "byte": ["YWJj", "", "YQ==", "not base64"],
}
MAX_DEPTH = 4
# An episode depends on these fields, so it changes them only on purpose.
IDENTITY = {("apiVersion",), ("kind",), ("metadata",)} | {
    ("metadata", name) for name in ("name", "namespace", "resourceVersion")
}


@dataclass
class Site:
    """A field that an object has, or could have, in which case the value is None."""

    path: FieldPath
    schema: Schema
    value: Json


def sites(schema: Schema, value: Json, path: FieldPath = ()) -> Iterator[Site]:
    """Yield the fields of a value, and the absent fields of its structs."""
    if path and path not in IDENTITY:
        yield Site(path, schema, value)
    if isinstance(value, dict):
        for name, field in schema.fields.items():
            if name != "managedFields":
                yield from sites(field, value.get(name), (*path, name))
    if schema.element and isinstance(value, dict | list):
        for key, element in value.items() if isinstance(value, dict) else enumerate(value):
            yield from sites(schema.element, element, (*path, key))


def mutate(random: Random, schema: Schema, document: Json, focus: FieldPath = ()) -> Edit:
    """Choose an edit, most often of a field under `focus`."""
    candidates = list(sites(schema, document))
    site = random.choices(candidates, [_weight(site, focus) for site in candidates])[0]
    roll = random.random()
    if roll < 0.03:
        return Edit(site.path, random.choice(WRONG_TYPES))
    if roll < 0.07:
        return Edit(site.path, None)
    if roll < 0.25 and site.value is not None:
        return Edit(site.path, REMOVE)
    if roll < 0.7 and site.schema.element and site.value:
        element = _value(random, site.schema.element)
        if isinstance(site.value, list):
            return Edit((*site.path, len(site.value)), random.choice([site.value[0], element]))
        return Edit((*site.path, random.choice(KEYS)), element)
    if roll < 0.35 and site.schema.fields and site.value:
        return Edit((*site.path, "unknownField"), "alpha")
    return Edit(site.path, _value(random, site.schema))


def _weight(site: Site, focus: FieldPath) -> float:
    weight = 0.4 if site.value is None else 1.0
    if focus:
        return weight if site.path[: len(focus)] == focus else weight / 100
    # Many kinds share these parts, so each kind spends most of its requests on its own fields.
    is_shared = site.path[0] == "status" or "metadata" in site.path or "template" in site.path[1:-2]
    return weight / 5 if is_shared else weight


def _value(random: Random, schema: Schema, depth: int = 0) -> Json:
    """Generate a value of the right type. Nested values are mostly plausible, so that few errors come together."""
    plausible = depth > 0 and random.random() < 0.85
    if special := SPECIAL.get(schema.name) or SPECIAL.get(schema.node.get("format", "")):
        return special[0] if plausible else random.choice(special)
    if choices := schema.node.get("enum"):
        return random.choice(choices if plausible else [*choices, "", "Other"])
    if schema.type == "boolean":
        return random.random() < 0.5
    if schema.type in ("integer", "number"):
        return 1 if plausible else random.choice(INTEGERS)
    if schema.type not in ("array", "object"):
        return random.choice(WORDS if plausible else STRINGS)
    if depth >= MAX_DEPTH or (not plausible and random.random() < 0.25):
        return [] if schema.type == "array" else {}
    if schema.element:
        element = _value(random, schema.element, depth + 1)
        return [element] if schema.type == "array" else {random.choice(KEYS): element}
    required = schema.node.get("required", [])
    return {
        name: _value(random, field, depth + 1)
        for name, field in schema.fields.items()
        if name in required or (name != "managedFields" and random.random() < 1.2 / len(schema.fields))
    }

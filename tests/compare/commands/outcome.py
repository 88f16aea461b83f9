"""What a command did, without what the server assigns and what kubectl leaves to chance."""

import json
import re
from dataclasses import dataclass, replace

from .generate import Step
from .objects import Json

ASSIGNED = [
    (r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "UID"),
    (r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(Z|[+-]\d\d:\d\d)", "TIME"),
    (r'(resourceVersion"?: ?")\d+', r"\1VERSION"),
    (r"127\.96\.(?!0\.77\b)\d+\.\d+", "ADDRESS"),
    (r'(?<=[": ])3(?!0077)[0-2]\d{3}\b', "30000"),
]


@dataclass(frozen=True)
class Outcome:
    """The result of one command with one client."""

    code: int
    stdout: str
    stderr: str
    objects: dict[str, Json]
    has_written: bool


def masked(text: str) -> str:
    """Replace the values that the server assigns."""
    for pattern, mask in ASSIGNED:
        text = re.sub(pattern, mask, text)
    return text


def comparable(step: Step, outcome: Outcome) -> Outcome:
    """Return an outcome that is the same in each run."""
    stdout = masked(outcome.stdout)
    if is_table(step):
        stdout = re.sub(r"(?m)(?<=   )(\d+m)?\d+[ms]( {3,}|$)", "AGE   ", stdout)
        # The width of an address varies.
        stdout = re.sub(" +", " ", stdout) if "ADDRESS" in stdout else stdout
    if step.is_set("list") and step.command in ("label", "annotate"):
        # kubectl iterates over a Go map.
        stdout = "\n".join(sorted(stdout.splitlines()))
    if has_random_order(step):
        stdout = "\n".join(sorted(re.split(r"[\s,]+", stdout)))
    objects = {key: _ordered(step, json.loads(masked(json.dumps(one)))) for key, one in outcome.objects.items()}
    return replace(outcome, stdout=stdout, objects=objects)


def is_table(step: Step) -> bool:
    """Return whether a command prints the columns of the server."""
    return step.command == "get" and step.value("output") in (None, "wide")


def has_random_order(step: Step) -> bool:
    """Return whether kubectl iterates over a Go map, or the server orders by the second of a write."""
    return imports_variables(step) or step.is_set("show-managed-fields")


def imports_variables(step: Step) -> bool:
    """Return whether kubectl writes variables in a random order."""
    return step.command == "set env" and step.value("from") is not None


def _ordered(step: Step, value: Json) -> Json:
    value["metadata"].get("managedFields", []).sort(key=lambda entry: json.dumps(entry, sort_keys=True))
    if not imports_variables(step):
        return value

    def sort_variables(fields: Json) -> Json:
        return fields | ({"env": sorted(fields["env"], key=json.dumps)} if "env" in fields else {})

    return dict(json.loads(json.dumps(value), object_hook=sort_variables))

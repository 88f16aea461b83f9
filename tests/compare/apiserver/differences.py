"""Compares the responses of the two servers. A *signature* names a difference without the details of its request."""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass

from .connection import Response
from .edits import Json, lookup
from .normalize import normalize
from .steps import METHODS, Episode, Step

ABSENT = "<absent>"
OWNERS = "metadata.managedFields"


@dataclass
class Difference:
    """One way in which the responses to a step differ."""

    signature: str
    kubernetes: str
    squall: str


def compare(episode: Episode, kubernetes: list[Response], squall: list[Response]) -> Iterator[list[Difference]]:
    """Yield the new differences of each step. Stops once the servers have stored different objects."""
    seen: set[str] = set()
    versions: tuple[Json, Json] = (None, None)
    for step, theirs, ours in zip(episode.steps, kubernetes, squall, strict=True):
        found = list(_responses(theirs, ours))
        if theirs.ok and ours.ok and _is_write(step) and step.verb != "deletecollection":
            previous, versions = versions, (_version(theirs), _version(ours))
            changed = [old != new for old, new in zip(previous, versions, strict=True)]
            if not found and not seen and changed[0] != changed[1]:
                found.append(Difference(f"new resourceVersion: {changed[0]} -> {changed[1]}", "", ""))
        yield list({one.signature: one for one in found if one.signature not in seen}.values())
        seen.update(one.signature for one in found if theirs.ok and ours.ok)
        has_other_fields = any(_affects_later_steps(one.signature) for one in found)
        if _is_write(step) and (theirs.ok != ours.ok or has_other_fields):
            return


def _affects_later_steps(signature: str) -> bool:
    # Every CertificateSigningRequest differs in `spec.extra`, which only records the requester's credential.
    return signature.startswith("field") and OWNERS not in signature and not signature.endswith(": spec.extra")


def _is_write(step: Step) -> bool:
    return METHODS[step.verb] != "GET" and step.query.get("dryRun") != "All"


def _version(response: Response) -> Json:
    return lookup(response.body, ("metadata", "resourceVersion"))


def _responses(theirs: Response, ours: Response) -> Iterator[Difference]:
    messages = [_outcome(one) + ("" if one.ok else f": {one.body.get('message')}") for one in (theirs, ours)]
    if _outcome(theirs) != _outcome(ours):
        yield Difference(
            f"status {_outcome(theirs)} -> {_outcome(ours)}: {_why(ours if theirs.ok else theirs)}", *messages
        )
    elif not theirs.ok:
        expected, actual = _causes(theirs), _causes(ours)
        for label, causes in (("missing", expected - actual), ("extra", actual - expected)):
            for cause in sorted(causes):
                yield Difference(f"cause {label}: {_general(cause)}", *messages)
    else:
        fields = list(_fields(normalize(theirs.body), normalize(ours.body), ""))
        # A field that differs usually has different owners too, and another kind has other fields.
        kinds = [one for one in fields if one.signature == "field differs: kind"]
        yield from kinds or [one for one in fields if OWNERS not in one.signature] or fields[:3]
        if len(theirs.warnings) > len(ours.warnings):
            warning = next((one for one in theirs.warnings if one not in ours.warnings), theirs.warnings[0])
            text = warning.partition('"')[2].removesuffix('"').replace('\\"', '"')
            yield Difference(f"warning missing: {_gist(text)}", str(theirs.warnings), str(ours.warnings))


def _outcome(response: Response) -> str:
    return str(response.code) if response.ok else f"{response.code} {response.body.get('reason', '')}".strip()


def _causes(response: Response) -> set[str]:
    causes = lookup(response.body, ("details", "causes")) or []
    return {f"{cause.get('field', '')} {cause.get('reason', '').removeprefix('FieldValue')}" for cause in causes}


def _why(response: Response) -> str:
    if response.ok:
        return "success"
    causes = _causes(response) - {" "}
    return _general(min(causes)) if causes else _gist(response.body.get("message", ""))


def _gist(message: str) -> str:
    """Reduce a message to the words that do not depend on the object."""
    message = message.partition(" map[")[0]
    message = re.sub(r'\S+ (in version )?"[^"]*" (cannot be handled as a \w+)?|"[^"]*"|\([^)]*\)|\d+', "", message)
    return " ".join(_general(message).split())[:70]


def _general(path: str) -> str:
    """Remove the indexes and keys from a path, and the prefixes of lists, events and pod templates."""
    path = re.sub(r"\[[^\]]*\]", "[]", path)
    path = re.sub(r"^(items\[\]|events\[\]\.object)\.", "", path)
    return re.sub(r"(spec\.jobTemplate\.)?(spec\.)?template\.spec\.", "spec.", path)


def _fields(theirs: Json, ours: Json, path: str) -> Iterator[Difference]:
    if theirs == ours:
        return
    if isinstance(theirs, dict) and isinstance(ours, dict):
        for key in sorted(theirs.keys() | ours.keys()):
            yield from _fields(theirs.get(key, ABSENT), ours.get(key, ABSENT), f"{path}.{key}" if path else key)
    elif isinstance(theirs, list) and isinstance(ours, list) and len(theirs) == len(ours):
        for index, (expected, actual) in enumerate(zip(theirs, ours, strict=True)):
            yield from _fields(expected, actual, f"{path}[{index}]")
    else:
        label = "missing" if ours == ABSENT else "extra" if theirs == ABSENT else "differs"
        values = [json.dumps(value) for value in (theirs, ours)]
        is_empty = all(value in (ABSENT, None, "", 0, [], {}) for value in (theirs, ours))
        yield Difference(f"{'empty ' if is_empty else ''}field {label}: {_general(path)}", *values)

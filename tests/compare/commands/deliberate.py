"""Undoes each deliberate difference that the manual lists. A rule takes and returns the outcomes of both clients."""

import json
import re
from collections import Counter
from collections.abc import Callable
from dataclasses import replace

from .cluster import LAST_APPLIED
from .generate import Step
from .objects import Json, go_json
from .outcome import Outcome, imports_variables, is_table, masked

Pair = tuple[Outcome, Outcome]
CHANGE = "squall.dev/change"
INVALID_TEMPLATES = ("{metadata.name}", "name: {.metadata.name", "{.kind}{end}")


def change_annotation(step: Step, ours: Outcome, theirs: Outcome) -> Pair:
    """Remove the annotation, and whatever exists only to hold it."""
    if step.command == "rollout history" and step.value("output") == "wide":
        return replace(ours, code=theirs.code, stdout=theirs.stdout), theirs
    objects = {key: _without_change(one) if CHANGE in json.dumps(one) else one for key, one in ours.objects.items()}
    lines = ours.stdout.splitlines(keepends=True)
    while found := [index for index, line in enumerate(lines) if re.match(rf'[ +-]*"?(f:)?{CHANGE}', line)]:
        _remove_entry(lines, found[0], is_diff=step.command == "diff")
    return replace(ours, stdout=re.sub(r",(\n *[}\]])", r"\1", "".join(lines)), objects=objects), theirs


def key_order(step: Step, ours: Outcome, theirs: Outcome) -> Pair:
    """Sort the keys in the JSON of kubectl."""

    def sort(text: str) -> str:
        return go_json(json.loads(text)) + "\n"

    def sort_annotation(fields: Json) -> Json:
        text = fields.get(LAST_APPLIED)
        return fields | ({LAST_APPLIED: sort(text)} if isinstance(text, str) and text.startswith('{"kind"') else {})

    def sort_document(found: re.Match[str]) -> str:
        return go_json(json.loads(found[0], object_hook=sort_annotation), indent=4)

    stdout = re.sub(r'(?m)(?<=  )\{"kind".*\n', lambda found: sort(found[0]), theirs.stdout)
    if step.value("output") == "json" and re.match("set |expose|rollout |create |apply$", step.command):
        stdout = re.sub(r"(?ms)^\{$.*?^\}$", sort_document, stdout)
    objects = json.loads(json.dumps(theirs.objects), object_hook=sort_annotation)
    return ours, replace(theirs, stdout=stdout, objects=objects)


def emptied_map(step: Step, ours: Outcome, theirs: Outcome) -> Pair:
    """Remove the empty map that kubectl prints after it has removed the last label or annotation."""
    field = {"label": "labels", "annotate": "annotations"}.get(step.command)
    if field is None:
        return ours, theirs
    return ours, replace(theirs, stdout=re.sub(rf'(?m)^ *"?{field}"?: \{{\}},?\n', "", theirs.stdout))


def forgotten_marks(step: Step, ours: Outcome, theirs: Outcome) -> Pair:
    """Remove the separators and the notes of a dry run that kubectl forgets."""
    forgets = ("label", "patch", "apply view-last-applied", "rollout pause", "rollout resume", "rollout restart")
    stdout = re.sub(r"(?m)^---\n", "", ours.stdout) if step.command in forgets or step.is_set("prune") else ours.stdout
    stdout = re.sub(r" \((server )?dry run\)", "", stdout) if step.command == "patch" else stdout
    return replace(ours, stdout=stdout), theirs


def diff_format(step: Step, ours: Outcome, theirs: Outcome) -> Pair:
    """Keep the lines that a diff adds and removes, by object."""

    def changes(text: str) -> str:
        counts: Counter[tuple[str, str]] = Counter()
        name = ""
        # The time of a managed field changes only if a second has passed.
        for line in masked(text).splitlines():
            if line.startswith(("--- ", "+++ ")):
                name = line.split()[1].rsplit("/", 1)[1].replace("..", ".")
            elif line.startswith(("+", "-")) and not (
                ".Secret." in name and re.match(r". *({|null$|.*last-applied)", line)
            ):
                counts[name, line[1:]] += 1 if line[0] == "+" else -1
        return "".join(f"{name} {count:+} {line}\n" for (name, line), count in sorted(counts.items()) if count)

    if step.command != "diff":
        return ours, theirs
    return replace(ours, stdout=changes(ours.stdout)), replace(theirs, stdout=changes(theirs.stdout))


def undo_diff(step: Step, ours: Outcome, theirs: Outcome) -> Pair:
    """Ignore the output of a client dry run of `rollout undo`."""
    is_meant = step.command == "rollout undo" and step.value("dry-run") == "client"
    return replace(ours, stdout=theirs.stdout) if is_meant else ours, theirs


def usage_code(_step: Step, ours: Outcome, theirs: Outcome) -> Pair:
    """Accept the exit code 2 for an invalid command line."""
    is_meant = (ours.code, theirs.code) == (2, 1) and re.search("Usage: |--help'|-h' for help", ours.stderr)
    return replace(ours, code=1) if is_meant else ours, theirs


def forced_replacement(_step: Step, ours: Outcome, theirs: Outcome) -> Pair:
    """Accept that `ctl` keeps an object which kubectl deletes and then cannot create."""
    kept = ours.objects.keys() - theirs.objects.keys()
    is_meant = kept and ours.code == theirs.code == 1 and "--force deleted nothing" in ours.stderr
    return theirs if is_meant else ours, theirs


def early_refusal(step: Step, ours: Outcome, theirs: Outcome) -> Pair:
    """Accept that `ctl` writes nothing if the output format is invalid."""
    name, _, template = (step.value("output") or "").partition("=")
    is_invalid = template in INVALID_TEMPLATES if name == "jsonpath" else step.command != "get"
    errors = "error: (error parsing jsonpath" + (")" if name == "jsonpath" else '|unable to match .*"(wide|custom))')
    is_meant = is_invalid and not ours.has_written and re.match(errors, ours.stderr)
    return theirs if is_meant and (theirs.has_written or ours.code != theirs.code) else ours, theirs


def accidents(step: Step, ours: Outcome, theirs: Outcome) -> Pair:
    """Accept that `ctl` does what the help says, where kubectl does not."""
    is_typed = step.command.split()[0] in ("set", "expose", "rollout") or step.command.startswith("create ")
    if is_typed and ">=80" in (step.value("output") or "") and "incompatible types" in theirs.stderr:
        return replace(ours, code=theirs.code, stdout=theirs.stdout), theirs
    errors = "at least one environment variable must|when passing resource/name|when a path is|you may not specify"
    has_variables = step.command == "set env" and (imports_variables(step) or step.value("env") is not None)
    is_meant = (
        (step.command == "expose" and step.count > 1)
        or (step.command.startswith("create service ") and step.is_set("save-config"))
        or (has_variables and re.search(errors, theirs.stderr))
        or (step.is_set("all-namespaces") and step.value("filename") and theirs.code != 0)
        or (step.command == "wait" and step.value("filename") == "-" and step.value("for") == "create")
        or (step.command.startswith("rollout ") and re.search(r'no kind "\w+List" is registered', theirs.stderr))
        or (ours.stdout and "couldn't find any field" in theirs.stderr and is_table(step))
        or (theirs.code == 0 and "no last-applied-configuration annotation" in ours.stderr)
        or (step.command == "rollout history" and theirs.code == 0 and "error executing jsonpath" in ours.stderr)
    )
    return theirs if is_meant else ours, theirs


RULES: dict[str, Callable[[Step, Outcome, Outcome], Pair]] = {
    rule.__name__.replace("_", "-"): rule
    for rule in (
        *(change_annotation, key_order, emptied_map, forgotten_marks, diff_format),
        *(undo_diff, usage_code, forced_replacement, early_refusal, accidents),
    )
}
# These accept any outcome, so the command is not compared, and the two clusters may differ after it.
ENDING = ("forced-replacement", "early-refusal", "accidents")


def _without_change(value: Json) -> Json:
    def strip(fields: Json) -> Json:
        kept = {key: inner for key, inner in fields.items() if CHANGE not in key and inner is not None}
        return None if kept != fields and kept.keys() <= {"."} else kept  # type: ignore[return-value]

    metadata = json.loads(json.dumps(value["metadata"]), object_hook=strip)
    metadata["managedFields"] = [entry for entry in metadata["managedFields"] if "fieldsV1" in entry]
    return value | {"metadata": metadata}


def _remove_entry(lines: list[str], index: int, *, is_diff: bool) -> None:
    """Remove an entry of a map in YAML or JSON, and the map too if nothing else is in it."""

    def depth(at: int) -> int:
        text = lines[at][is_diff:] if at < len(lines) else ""
        return len(text) - len(text.lstrip(" "))

    level, end = depth(index), index + 1
    while depth(end) > level:
        end += 1
    del lines[index : end + (lines[index].endswith("{\n"))]
    index -= bool(re.match(r'[ +-]*"?\."?: \{\}', lines[index - 1])) and depth(index) < level
    # A hunk of a diff can start in the middle of a map.
    is_first = depth(index - 1) < level and not lines[index - 1].startswith("@@")
    if is_first and depth(index + bool(re.match(r'[ +-]*"?\."?:', lines[index]))) < level:
        _remove_entry(lines, index - 1, is_diff=is_diff)

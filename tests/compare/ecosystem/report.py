"""Compares the results of two builds, and writes the differences as text."""

from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import zip_longest
from textwrap import indent

from .builds import Result

SIGNS = {"+": "appeared", "-": "disappeared", "~": "changed"}


@dataclass(frozen=True)
class Comparison:
    """The results of both builds for one repository."""

    repository: str
    old: Result
    new: Result

    @property
    def is_complete(self) -> bool:
        """Whether both builds gave a report."""
        return not (self.old.failure or self.new.failure)


@dataclass(frozen=True)
class Finding:
    """A finding in a report. Its wording and its line are not compared."""

    rule: str
    severity: str
    fix: str | None
    text: str = field(compare=False)


@dataclass(frozen=True)
class Change:
    """A finding that differs between the builds. `sign` is one of `SIGNS`."""

    repository: str
    sign: str
    label: str
    finding: Finding


def render(comparisons: list[Comparison]) -> str:
    """Return a summary, the failed runs, the tables, and then every difference."""
    complete = [each for each in comparisons if each.is_complete]
    changes = [change for each in complete for change in _changes(each)]
    by_rule: dict[str, list[Change]] = defaultdict(list)
    for change in changes:
        by_rule[change.finding.rule].append(change)
    rules = sorted(by_rule, key=lambda rule: (-len(by_rule[rule]), rule))

    totals = ", ".join(f"{count} {word}" for count, word in zip(_counts(changes), SIGNS.values(), strict=True))
    blocks = [f"Findings: {totals}; {len(complete)} of {len(comparisons)} repositories compared"]
    blocks += _section("Failed runs", [line for each in comparisons for line in _failures(each)])
    exits = [each for each in complete if each.old.exit_code != each.new.exit_code]
    blocks += _section(
        "Changed exit codes",
        [f"{it.repository}: {it.old.exit_code} -> {it.new.exit_code} ({it.new.report['sentence']})" for it in exits],
    )
    rows = [["repository", *SIGNS.values(), "old CPU", "new CPU"]]
    for each in complete:
        own = [change for change in changes if change.repository == each.repository]
        rows.append([each.repository, *_counts(own), *_cpu_times([each])])
    blocks.append(_table([*rows, ["total", *_counts(changes), *_cpu_times(complete)]]))
    if rules:
        blocks.append(_table([["rule", *SIGNS.values()], *([rule, *_counts(by_rule[rule])] for rule in rules)]))
    for rule in rules:
        blocks += _section(rule, [f"{it.sign} {it.label}: {it.repository}/{it.finding.text}" for it in by_rule[rule]])
    # A finding also disappears if its workload is no longer tested, or if a simulation crashed.
    for title, key in {"Not tested": "untested", "Warnings": "doubts"}.items():
        blocks += _section(title, [line for each in complete for line in _changed_sentences(each, key)])
    return "\n\n".join(blocks)


def _changes(comparison: Comparison) -> Iterator[Change]:
    before, after = _findings(comparison.old), _findings(comparison.new)
    for key in sorted(before.keys() | after.keys()):
        for old, new in zip_longest((before[key] - after[key]).elements(), (after[key] - before[key]).elements()):
            if old is None:
                yield Change(comparison.repository, "+", new.severity, new)
            elif new is None:
                yield Change(comparison.repository, "-", old.severity, old)
            else:
                label = new.severity if old.severity == new.severity else f"{old.severity} -> {new.severity}"
                if old.fix != new.fix:
                    label += ", fix " + ("added" if not old.fix else "changed" if new.fix else "removed")
                yield Change(comparison.repository, "~", label, new)


def _findings(result: Result) -> defaultdict[str, Counter[Finding]]:
    """Return the findings by the identifier that baselines use. Several findings can have the same identifier."""
    findings: defaultdict[str, Counter[Finding]] = defaultdict(Counter)
    for each in result.report["findings"]:
        severity = each["severity"] if each["status"] == "new" else f"{each['severity']} ({each['status']})"
        location = f"{each['file']}:{each['line']}" if each["line"] else each["file"]
        text = f"{location} {each['object']}: {each['message']}"
        findings[each["id"]][Finding(each["rule"], severity, (each["fix"] or {}).get("yaml"), text)] += 1
    return findings


def _failures(comparison: Comparison) -> list[str]:
    failures = {"old": comparison.old.failure, "new": comparison.new.failure}
    lines = [f"{comparison.repository}: the {name} build {failure}" for name, failure in failures.items() if failure]
    return [line.replace("\n", "\n  ") for line in lines]


def _changed_sentences(comparison: Comparison, key: str) -> list[str]:
    old, new = set(comparison.old.report[key]), set(comparison.new.report[key])
    return [f"{'+' if text in new else '-'} {comparison.repository}: {text}" for text in sorted(old ^ new)]


def _counts(changes: list[Change]) -> list[str]:
    return [str(sum(change.sign == sign for change in changes)) for sign in SIGNS]


def _cpu_times(comparisons: list[Comparison]) -> list[str]:
    old, new = sum(each.old.cpu_seconds for each in comparisons), sum(each.new.cpu_seconds for each in comparisons)
    return [f"{old:.1f} s", f"{new:.1f} s"]


def _section(title: str, lines: list[str]) -> list[str]:
    return [f"{title}\n" + indent("\n".join(lines), "  ")] if lines else []


def _table(rows: list[list[str]]) -> str:
    first, *others = (max(map(len, column)) for column in zip(*rows, strict=True))
    return "\n".join("  ".join([row[0].ljust(first), *map(str.rjust, row[1:], others)]) for row in rows)

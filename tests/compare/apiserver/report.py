"""Groups differences by signature, and sets aside those that the files in `known` list."""

import json
import re
import tomllib
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import urlencode

from .differences import Difference
from .edits import lookup
from .steps import Episode, Step

KNOWN = Path(__file__).with_name("known")
MAX_LINE = 420


@dataclass(eq=False)
class Known:
    """A listed difference. All of its conditions must hold."""

    reason: str
    signatures: list[str]
    """Regular expressions, of which one must match the whole signature."""
    kinds: list[str] = field(default_factory=list)
    request: str = ""
    """A regular expression to find in the report's line of the same name, like `kubernetes` and `squall`."""
    kubernetes: str = ""
    squall: str = ""

    def covers(self, episode: Episode, step: Step, difference: Difference) -> bool:
        """Return whether this entry lists the difference."""
        return bool(
            (not self.kinds or episode.resource.kind in self.kinds)
            and any(re.fullmatch(pattern, difference.signature) for pattern in self.signatures)
            and re.search(self.request, describe(episode, step))
            and re.search(self.kubernetes, difference.kubernetes)
            and re.search(self.squall, difference.squall)
        )


@dataclass
class Occurrence:
    """A difference that is not listed, at the step with the given index."""

    episode: Episode
    index: int
    difference: Difference

    @property
    def step(self) -> Step:
        """The step whose responses differ."""
        return self.episode.steps[self.index]


class Report:
    """The result of a run."""

    def __init__(self) -> None:
        """Read the known differences."""
        files = [tomllib.loads(path.read_text()) for path in sorted(KNOWN.glob("*.toml"))]
        self._known = {Known(**entry): 0 for file in files for entry in file.get("difference", [])}
        self._groups: dict[str, list[Occurrence]] = {}
        self.requests: Counter[str] = Counter()

    def add(self, episode: Episode, index: int, differences: list[Difference]) -> None:
        """Count a compared request."""
        step = episode.steps[index]
        entries = [
            next((one for one in self._known if one.covers(episode, step, found)), None) for found in differences
        ]
        for entry in set(filter(None, entries)):
            self._known[entry] += 1
        for difference, listed in zip(differences, entries, strict=True):
            if not listed:
                self._groups.setdefault(difference.signature, []).append(Occurrence(episode, index, difference))
        self.requests["unlisted" if None in entries else "known" if entries else "equal"] += 1

    def failed_episodes(self) -> list[str]:
        """Return the names of the episodes with a difference that is not listed."""
        return sorted({one.episode.name for group in self._groups.values() for one in group})

    def __str__(self) -> str:
        """Format the groups with the most frequent first, then the known differences and the totals."""
        groups = [_format(group) for group in sorted(self._groups.values(), key=len, reverse=True)]
        known = [f"known {count:>5}  {' '.join(one.reason.split())[:105]}" for one, count in self._known.items()]
        totals = (
            f"{self.requests.total()} requests: {self.requests['equal']} equal, {self.requests['known']} with known "
            f"differences, {self.requests['unlisted']} with differences that are not listed ({len(groups)} signatures)"
        )
        return "\n".join([*groups, *known, totals])


def describe(episode: Episode, step: Step) -> str:
    """Describe a request by how it departs from the episode's valid object."""
    is_whole = lookup(step.body, ("kind",)) and lookup(step.body, ("metadata", "labels", "episode"))
    body = "" if step.body is None or is_whole else json.dumps(step.body)
    parts = [episode.client, step.action, urlencode(step.query, safe="$=,!"), step.accept, *map(str, step.edits), body]
    return " ".join(filter(None, parts))


def _format(group: list[Occurrence]) -> str:
    """Show the example with the fewest earlier steps and the shortest request."""
    example = min(group, key=lambda one: (one.index, len(describe(one.episode, one.step))))
    kinds = sorted({one.episode.resource.kind for one in group})
    actions = sorted({one.step.action for one in group})
    lines = [
        f"{example.difference.signature}",
        f"  {len(group)} in {_some(kinds)}; {_some(actions)}; --episode {example.episode.name} step {example.index}",
        f"  request:    {describe(example.episode, example.step)}",
        f"  kubernetes: {example.difference.kubernetes}",
        f"  squall:     {example.difference.squall}",
    ]
    return "".join(re.sub(r"(\w)\1{20,}", r"\1\1\1...", line).replace("\n", " ")[:MAX_LINE] + "\n" for line in lines)


def _some(names: list[str], limit: int = 4) -> str:
    return ",".join(names[:limit]) + (f" and {len(names) - limit} more" if len(names) > limit else "")

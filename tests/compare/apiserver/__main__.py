"""Sends the same generated requests to Squall and to kube-apiserver, and fails on a difference that is not listed.

Both servers are started here, on loopback. It needs OpenSSL and PyYAML, and Go to build what --binaries lacks.
"""

import argparse
import contextlib
import itertools
import json
import math
import signal
import sys
from collections.abc import Iterator
from pathlib import Path

from . import catalog, episodes
from .catalog import Resource
from .connection import Response
from .differences import compare
from .edits import Json
from .player import play
from .recordings import Recordings
from .report import Report, describe
from .servers import Servers
from .steps import METHODS, Episode

KUBERNETES = "1.36.3"
FAILED = Path(__file__).resolve().parents[3] / "target/compare-apiserver-failed.json"


def arguments() -> argparse.Namespace:
    """Parse the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("squall", type=Path, help="the squall or apiserver binary")
    add("--requests", type=int, default=100_000, help="requests to compare, before filters (default: %(default)s)")
    add("--seed", type=int, default=1, help="the seed of all requests (default: %(default)s)")
    add("--kind", nargs="+", default=[], help="run only the episodes of these kinds, such as Pod")
    add("--verb", choices=METHODS, help="run only the episodes with this verb")
    add("--episode", nargs="+", default=[], metavar="NAME", help="run only these episodes, such as pods-v1/7")
    add("--failed", action="store_true", help="run only the episodes that failed when they last ran")
    add("--verbose", action="store_true", help="print every request and both responses")
    add("--record", action="store_true", help="ask kube-apiserver again, and replace its recorded responses")
    cache = Path.home() / ".cache/squall/compare-apiserver"
    add("--cache", type=Path, default=cache, metavar="DIR", help="where responses are recorded (default: %(default)s)")
    add("--binaries", type=Path, metavar="DIR", help="where etcd and kube-apiserver are (default: in the cache)")
    return parser.parse_args()


def main() -> int:
    """Print the report, and return the exit code."""
    args = arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    failed = json.loads(FAILED.read_text()) if FAILED.exists() else {}
    earlier = set(failed.get(str(args.seed), []))
    names = set(args.episode) or (earlier if args.failed else None)
    with contextlib.ExitStack() as stack:
        run = Run(args, stack)
        played = {run.compare(episode) for episode in run.episodes(names)}
    if not played:
        sys.exit("no episode matches the filters")
    failed[str(args.seed)] = sorted((earlier - played).union(run.report.failed_episodes()))
    FAILED.parent.mkdir(exist_ok=True)
    FAILED.write_text(json.dumps(failed))
    print(run.report)
    return int(run.report.requests["unlisted"] > 0)


class Run:
    """The servers, the recordings and the report of one run."""

    def __init__(self, args: argparse.Namespace, stack: contextlib.ExitStack) -> None:
        """Open the cache."""
        args.cache.mkdir(parents=True, exist_ok=True)
        binaries = args.binaries or args.cache / f"bin-{KUBERNETES}"
        self.report = Report()
        self._args = args
        self._servers = Servers(stack, args.squall.resolve(), binaries.resolve())
        self._recordings = Recordings(args.cache / f"responses-{KUBERNETES}.sqlite")

    def episodes(self, names: set[str] | None) -> Iterator[Episode]:
        """Yield the episodes that pass the filters, one resource after the other."""
        resources = list(catalog.discover(self._document))
        per_share = self._args.requests / sum(map(episodes.share, resources))
        for resource in resources:
            if self._args.kind and resource.kind not in self._args.kind:
                continue
            if names is None:
                chosen = self._fill(resource, math.ceil(per_share * episodes.share(resource)))
            else:
                numbers = [int(name.partition("/")[2]) for name in names if name.startswith(f"{resource.name}/")]
                chosen = (episodes.generate(self._args.seed, resource, number) for number in sorted(numbers))
            yield from (one for one in chosen if self._args.verb in (None, *(step.verb for step in one.steps)))

    def compare(self, episode: Episode) -> str:
        """Add an episode to the report, and return its name."""
        fetch = self._recordings.record if self._args.record else self._recordings.get
        content = f"{episode.client} {episode.steps}"
        recorded = fetch(content, lambda: [vars(one) for one in play(self._servers.kubernetes, episode)])
        theirs, ours = [Response(**one) for one in recorded], play(self._servers.squall, episode)
        first = episode.steps[0]
        is_valid = first.verb == "create" and not first.edits and episode.client == "plain"
        if is_valid and not theirs[0].ok and "get" in episode.resource.verbs:
            print(f"{episode.name}: kube-apiserver rejects the valid object: {theirs[0].body}", file=sys.stderr)
        for index, differences in enumerate(compare(episode, theirs, ours)):
            self.report.add(episode, index, differences)
            if self._args.verbose:
                print(f"{episode.name} step {index}: {describe(episode, episode.steps[index])}")
                print(f"  kubernetes: {json.dumps(vars(theirs[index]))}\n  squall:     {json.dumps(vars(ours[index]))}")
        return episode.name

    def _fill(self, resource: Resource, requests: int) -> Iterator[Episode]:
        print(f"{self.report.requests.total():>7} requests compared; next: {resource.name}", file=sys.stderr)
        for number in itertools.count():
            if requests <= 0:
                return
            episode = episodes.generate(self._args.seed, resource, number)
            before = self.report.requests.total()
            yield episode
            # Requests after a divergence are not compared, so they do not count. Those of a filtered episode do.
            requests -= self.report.requests.total() - before or len(episode.steps)

    def _document(self, url: str) -> Json:
        return self._recordings.get(url, lambda: self._servers.kubernetes.call("GET", url).body)


if __name__ == "__main__":
    sys.exit(main())

"""Compares the check `application` with what changes do to a real three-tier app, and prints a Markdown table.

Exits with 1 if they differ, and with 2 if the comparison could not run. The programs need the namespace sandbox, and
python3 and curl in a system directory.
"""

import argparse
import shutil
import signal
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from .changes import CHANGES, Change, Outcome
from .cluster import start
from .observe import observe
from .predict import RULES, predict

PARALLEL_CHANGES = 4


def main() -> int:
    """Run the comparison, and return the exit code."""
    options = _options()
    # Stop the cluster after SIGTERM as after Ctrl-C.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    changes = [change for change in CHANGES if not options.only or change.name in options.only]
    work = Path(tempfile.mkdtemp(prefix="squall-application-"))
    print(f"working in {work}, which is kept after an error or a difference", file=sys.stderr)
    for change in changes:
        change.write(work / change.name)
    outcomes = _observe_all(options.squall, work, changes)
    if options.observe_only:
        for change, outcome in outcomes.items():
            print(f"{change.name}: {outcome.value}")
    elif not _compare(options.squall, work, outcomes):
        return 1
    shutil.rmtree(work)
    return 0


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("squall", type=lambda path: str(Path(shutil.which(path) or path).absolute()), help="the binary")
    names = [change.name for change in CHANGES]
    parser.add_argument("--only", action="append", choices=names, help="compare only this change; can be repeated")
    parser.add_argument("--observe-only", action="store_true", help="print only what happens to the real programs")
    return parser.parse_args()


def _observe_all(squall: str, work: Path, changes: list[Change]) -> dict[Change, Outcome]:
    # The cluster stops first, so that the threads end quickly after an error.
    with ThreadPoolExecutor(PARALLEL_CHANGES) as pool, start(squall, work) as cluster:
        return dict(zip(changes, pool.map(partial(observe, cluster), changes), strict=True))


def _compare(squall: str, work: Path, outcomes: dict[Change, Outcome]) -> bool:
    """Print the table, and tell whether all rows agree."""
    print("| Change | Real programs | New errors | Agree |\n| --- | --- | --- | --- |")
    all_agree = True
    for change, outcome in outcomes.items():
        rules = predict(squall, work / change.name)
        agrees = rules == RULES[outcome]
        all_agree &= agrees
        print(
            f"| {change.name} | {outcome.value} | {', '.join(sorted(rules)) or 'none'} | {'yes' if agrees else 'no'} |"
        )
    return all_agree


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (OSError, RuntimeError) as error:
        print(f"error: {error}", file=sys.stderr)
        sys.exit(2)

"""Runs generated commands with `ctl` and with kubectl on equal clusters.

It compares the exit codes, the standard output and the resulting objects, and exits with 1 if any differ. Every server
is started here, on loopback. It needs OpenSSL and kubectl 1.36.
"""

import argparse
import itertools
import sys
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from pathlib import Path

from .deliberate import RULES
from .generate import LENGTH
from .manual import Manual
from .trial import EXCUSED, FAILED, REFUSED, SUCCEEDED, Verdict, compare


def main() -> int:
    """Print each difference and the counts, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("squall", type=resolved, help="the binary of the apiserver, and by default of the client")
    parser.add_argument("--ctl", type=resolved, help="another binary for the client")
    parser.add_argument("--kubectl", type=resolved, required=True, help="the kubectl binary")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=1000, help="the number of commands to compare")
    parser.add_argument("--only", type=int, nargs="+", metavar="SEQUENCE", help="repeat only these sequences")
    parser.add_argument("--jobs", type=int, default=4)
    parser.add_argument("--verbose", action="store_true", help="print each command, with its result")
    args = parser.parse_args()
    if unknown := set(Manual().differences) ^ set(RULES):
        sys.exit(f"the manual and deliberate.py do not both have {', '.join(unknown)}")
    results: Counter[str] = Counter()
    excuses: Counter[str] = Counter()
    for verdict in verdicts(args):
        results[verdict.result] += 1
        excuses.update(verdict.excuses)
        print(verdict.report, end="", flush=True)
        if results.total() - results[REFUSED] - results[EXCUSED] == args.count:
            break
    print(f"seed {args.seed}:", "; ".join(f"{count} {result}" for result, count in results.most_common()))
    print("deliberate differences:", ", ".join(f"{name} {count}" for name, count in excuses.most_common()) or "none")
    return int(not results.keys() <= {SUCCEEDED, FAILED, REFUSED, EXCUSED})


def resolved(path: str) -> str:
    """Return a path that is valid in any directory."""
    return str(Path(path).absolute())


def verdicts(args: argparse.Namespace) -> Iterator[Verdict]:
    """Yield the verdicts of one sequence after the other."""
    pool = ProcessPoolExecutor(args.jobs)
    try:
        # A sequence that ends at once still has one verdict.
        numbers = args.only or range(args.count + LENGTH)
        yield from itertools.chain.from_iterable(pool.map(partial(compare, args), numbers))
    finally:
        pool.shutdown(cancel_futures=True)


if __name__ == "__main__":
    sys.exit(main())

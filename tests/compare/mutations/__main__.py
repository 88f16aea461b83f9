"""Changes one field of a working application at a time, and checks that `squall test` fails only for harmful changes.

Exits with 1 if fewer than 90% of the harmful mutants get an error at the mutated line, or if more than 1% of the
harmless mutants do not pass. Exits with 2 if the evaluation could not run. The mutants are model-labelled.
Line numbers refer to the generated files, which --keep saves.
"""

import argparse
import random
import shutil
import signal
import sys
import tempfile
from collections import Counter
from pathlib import Path

from .mutants import Mutant, generate
from .operators import OPERATORS, Label
from .verdict import miss, run_test

MIN_FOUND_PERCENT = 90
MAX_FALSE_ALARM_PERCENT = 1


def main() -> int:
    """Run the evaluation, and return the exit code."""
    options = _options()
    # Remove the temporary files after SIGTERM as after Ctrl-C.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    mutants = generate([each for each in OPERATORS if not options.operator or each.name in options.operator])
    if options.sample:
        generator = random.Random(options.seed)
        mutants = generator.sample(mutants, min(options.sample, len(mutants)))
    if options.list:
        for mutant in mutants:
            print(f"{mutant.operator.label}: {mutant} ({mutant.operator.source})")
        return 0
    misses: Counter[Label] = Counter()
    with tempfile.TemporaryDirectory(prefix="squall-mutations-") as work:
        for mutant in mutants:
            # The test does not run in the directory of --keep, where a repository's ignore rules could hide the files.
            directory = Path(work, mutant.name)
            mutant.write(directory)
            result = run_test(options.squall, directory, options.checks)
            if options.keep:
                shutil.copytree(directory, options.keep / mutant.name, dirs_exist_ok=True)
            if reason := miss(mutant, result):
                misses[mutant.operator.label] += 1
                print(f"{reason}: {mutant}: {result}", flush=True)
    return _summarize(mutants, misses)


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("squall", type=lambda path: str(Path(shutil.which(path) or path).absolute()), help="the binary")
    parser.add_argument("--sample", type=int, metavar="N", help="test only N random mutants")
    parser.add_argument("--seed", type=int, default=0, help="the seed of the sample (default: %(default)s)")
    names = [operator.name for operator in OPERATORS]
    parser.add_argument(
        "--operator", action="append", choices=names, metavar="NAME", help="apply only this operator; can be repeated"
    )
    parser.add_argument("--checks", metavar="LIST", help="run only these checks, separated by commas")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="save the manifests and the result of each mutant")
    parser.add_argument("--list", action="store_true", help="print the mutants instead of testing them")
    options = parser.parse_args()
    if options.sample is not None and options.sample < 1:
        parser.error("--sample must be at least 1")
    return options


def _summarize(mutants: list[Mutant], misses: Counter[Label]) -> int:
    totals = Counter(mutant.operator.label for mutant in mutants)
    harmful, harmless = totals[Label.HARMFUL], totals[Label.HARMLESS]
    found, false_alarms = harmful - misses[Label.HARMFUL], misses[Label.HARMLESS]
    if harmful:
        print(f"harmful: {found} of {harmful} found at the right line ({found / harmful:.1%})")
    if harmless:
        print(f"harmless: {false_alarms} of {harmless} did not pass ({false_alarms / harmless:.1%})")
    passes = 100 * found >= MIN_FOUND_PERCENT * harmful and 100 * false_alarms <= MAX_FALSE_ALARM_PERCENT * harmless
    return 0 if passes else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (OSError, RuntimeError, ValueError) as error:
        print(f"error: {error}", file=sys.stderr)
        sys.exit(2)

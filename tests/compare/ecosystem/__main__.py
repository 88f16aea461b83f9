"""Runs two builds of `squall test` on checked-out repositories, and prints how their findings differ, by rule.

Each subdirectory of DIRECTORY is one repository. The optional file DIRECTORY/ecosystem.toml says how to test it:

    ["shop"]
    paths = ["deploy/chart"]                  # default: ["."]
    flags = ["--values", "deploy/prod.yaml"]  # only flags that select or render the input

The tests run offline, and run no program of a repository. The JSON reports are kept in DIRECTORY/.results. A report is
reused until the binary, the flags, a rendering tool or a file of the repository changes.

Exits with 0 even if findings differ, with 1 if a build crashed, timed out or gave no report, and with 2 if the
comparison could not run.
"""

import argparse
import signal
import sys
from pathlib import Path

from .builds import Build
from .report import Comparison, render
from .repositories import find_repositories


def main() -> int:
    """Run the comparison, and return the exit code."""
    options = _options()
    # Stop the running test after SIGTERM as after Ctrl-C.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    repositories = find_repositories(options.directory, options.repository)
    old, new = (Build(binary, options.directory / ".results") for binary in (options.old, options.new))
    comparisons = [
        Comparison(each.name, old.test(each, options.timeout), new.test(each, options.timeout)) for each in repositories
    ]
    print(render(comparisons))
    print(f"\nOld reports: {old.results}\nNew reports: {new.results}")
    return 0 if all(each.is_complete for each in comparisons) else 1


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", help="the binary before the change")
    parser.add_argument("new", help="the binary after the change")
    parser.add_argument("directory", type=Path, help="the directory with the repositories")
    parser.add_argument(
        "--repository", action="append", default=[], metavar="NAME", help="test only this repository; may be repeated"
    )
    parser.add_argument(
        "--timeout", type=float, default=900, metavar="SECONDS", help="the limit for one test (default: %(default)s)"
    )
    return parser.parse_args()


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (OSError, ValueError) as error:
        print(f"error: {error}", file=sys.stderr)
        sys.exit(2)
    except KeyboardInterrupt:
        sys.exit(130)

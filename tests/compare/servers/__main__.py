"""Compares the predictions of `squall test` with rollouts of real servers, and prints a Markdown table.

Exits with 1 if too few predictions are right, or if one misses failures, and with 2 if the comparison could not run.
See docs/reference/evidence.md.
"""

import argparse
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from dataclasses import asdict
from pathlib import Path

from .cells import CLIENTS, SERVERS, SETUPS, Setup
from .measure import measure, prepare
from .verdict import Cell, passes, predict, table

TOOLS = ("go", "gunicorn", "h2load", "nginx", "node", "openssl", "traefik", "wrk")


def main() -> int:
    """Run the comparison, and return the exit code."""
    options = _options()
    # Stop the cluster after SIGTERM as after Ctrl-C.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    setups = [setup for setup in SETUPS if not options.only or setup.server.name in options.only]
    if options.measure_in:
        results = measure(options.squall, options.measure_in, setups, options.runs, options.jobs)
        # Keep the measurements of the servers that `--only` leaves out.
        saved = json.loads(options.measurements.read_text()) if options.measurements.exists() else {}
        options.measurements.write_text(json.dumps(saved | results, default=asdict, indent=1) + "\n")
        return 0
    work = Path(tempfile.mkdtemp(prefix="squall-servers-"))
    print(f"working in {work}, which is kept after an error", file=sys.stderr)
    if not options.predict_only:
        _measure_in_child(work)
    cells = _cells(options.squall, work, setups, options.measurements)
    shutil.rmtree(work)
    print(table(cells))
    return 0 if passes(cells) else 1


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("squall", type=lambda path: str(Path(shutil.which(path) or path).absolute()), help="the binary")
    parser.add_argument("--predict-only", action="store_true", help="compare with the saved measurements")
    parser.add_argument(
        "--measurements",
        type=Path,
        default=Path(__file__).with_name("measurements.json"),
        help="the file in which measurements are saved (default: %(default)s)",
    )
    names = [server.name for server in SERVERS]
    parser.add_argument("--only", action="append", choices=names, help="compare only this server; can be repeated")
    parser.add_argument("--runs", type=int, default=3, help="rollouts of each setup (default: %(default)s)")
    parser.add_argument("--jobs", type=int, default=3, help="setups that run at the same time (default: %(default)s)")
    parser.add_argument("--measure-in", type=Path, help=argparse.SUPPRESS)
    return parser.parse_args()


def _measure_in_child(work: Path) -> None:
    """Measure in a child process, which gets its own network namespace if the user may create one."""
    os.environ["PATH"] += ":/usr/sbin"
    if missing := [tool for tool in TOOLS if not shutil.which(tool)]:
        raise RuntimeError(f"not in $PATH: {', '.join(missing)}")
    # Go downloads modules, so it cannot run in the namespace.
    prepare(work)
    isolate = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
    if not shutil.which("unshare") or subprocess.run([*isolate, "true"], capture_output=True, check=False).returncode:
        print("cannot create a network namespace, so the servers use this machine's loopback", file=sys.stderr)
        isolate = []
    command = [str(Path(__file__).parents[1] / "run"), "servers", *sys.argv[1:], f"--measure-in={work}"]
    with subprocess.Popen([*isolate, *command]) as child:
        try:
            child.wait()
        except KeyboardInterrupt:
            child.terminate()
            child.wait()
    if child.returncode != 0:
        raise RuntimeError("the measurement did not finish")


def _cells(squall: str, work: Path, setups: list[Setup], measurements: Path) -> list[Cell]:
    saved = json.loads(measurements.read_text())
    cells = []
    for setup in setups:
        if setup.name not in saved:
            raise RuntimeError(f"{measurements} has no measurement of {setup.name}")
        predictions = predict(squall, work, setup)
        for client in CLIENTS:
            failures = [count["failed"] for count in saved[setup.name][client.name]]
            cells.append(Cell(setup, client, failures, predictions[client]))
    return cells


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (OSError, RuntimeError, subprocess.CalledProcessError) as error:
        print(f"error: {error}", file=sys.stderr)
        sys.exit(2)

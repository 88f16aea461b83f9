"""Compares Squall's simulated nodes with real kubelets, containerd and kube-proxy.

docs/reference/evidence.md describes the method. The exit code is 1 if too few predictions are right.
"""

import argparse
import json
import signal
import subprocess
import sys
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from pathlib import Path

from . import applications, diagnoses, fixes, real
from .course import Run
from .generate import chapter, control_plane, generate
from .predict import predict
from .scenario import Scenario
from .score import Comparison, describe, passes, report, report_control_plane

RECORDED = Path(__file__).with_name("measurements.jsonl")
RECORDED_SEED = 2
RECORDED_CONTROL_SEED = 20270105
# None of that seed's first twelve faults loses a request. These later ones have dead apiservers and a longer rollout.
MORE_CONTROL_FAULTS = (12, 18, 36, 60)
# A scenario whose first real run disagrees with the prediction runs this many more times.
REPEATS = 2


def main() -> int:
    """Run the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("squall", type=lambda text: Path(text).resolve(), help="the binary to test")
    parser.add_argument(
        "mode",
        choices=["recorded", "real", "fixes", "why"],
        help="compare with the recorded runs or with new runs, apply the verified fixes of `squall test` on real "
        "nodes, or judge `squall why` there",
    )
    parser.add_argument("--seed", type=int, help="by default, that of the recorded runs")
    parser.add_argument("--count", type=int, help="the number of scenarios to generate")
    parser.add_argument("--control-plane", action="store_true", help="generate faults of the control plane instead")
    parser.add_argument("--chapter", action="store_true", help="add the scenarios of the chapter")
    parser.add_argument("--only", nargs="+", metavar="NAME", help="run only these scenarios, and print their events")
    parser.add_argument("--processes", action="store_true", help="run the real app on Squall, in real time")
    parser.add_argument("--idle", action="store_true", help="turn off `lateServices`, which `squall test` uses")
    parser.add_argument("--jobs", type=int, default=2, help="the number of clusters that run at once")
    parser.add_argument("--measurements", type=Path, help="reuse the real runs in this file, and add new ones to it")
    is_control_plane = parser.parse_args().control_plane
    parser.set_defaults(seed=RECORDED_SEED, count=60)
    if is_control_plane:
        parser.set_defaults(seed=RECORDED_CONTROL_SEED, count=12, idle=True)
    args = parser.parse_args()
    # Exit through an exception, so that the clusters are removed.
    for number in (signal.SIGHUP, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    if args.mode != "recorded":
        real.install()
    return 0 if {"fixes": _try_fixes, "why": _diagnose}.get(args.mode, _compare)(args) else 1


def _compare(args: argparse.Namespace) -> bool:
    make = control_plane if args.control_plane else generate
    more = MORE_CONTROL_FAULTS if args.control_plane and args.seed == RECORDED_CONTROL_SEED else ()
    scenarios = [make(args.seed, index) for index in sorted({*range(args.count), *more})]
    scenarios += chapter() if args.chapter else []
    scenarios = [scenario for scenario in scenarios if not args.only or scenario.name in args.only]
    runs = _read(args.measurements or (RECORDED if args.mode == "recorded" else None))

    def measure(missing: list[Scenario]) -> None:
        for scenario, run in real.measure(missing, args.jobs) if args.mode == "real" else []:
            print(f"measured {scenario.name}: {describe(run)}", file=sys.stderr)
            runs[scenario.name].append(run)
            if args.measurements:
                with args.measurements.open("a") as file:
                    print(json.dumps({"scenario": scenario.name, **asdict(run)}, separators=(",", ":")), file=file)

    first_runs = 2 if args.control_plane else 1
    measure([scenario for done in range(first_runs) for scenario in scenarios if len(runs[scenario.name]) <= done])
    if not scenarios or not all(runs[scenario.name] for scenario in scenarios):
        sys.exit("these scenarios have no real runs; check --only and --seed, or use the mode `real`")
    if args.processes:
        real.build_app()

    def compare(scenario: Scenario) -> Comparison:
        return Comparison(
            scenario.name,
            predict(args.squall, scenario, real.APP if args.processes else None, late=not args.idle),
            runs[scenario.name],
        )

    with ThreadPoolExecutor(args.jobs) as pool:
        comparisons = list(pool.map(compare, scenarios))
    doubtful = {one.name for one in comparisons if not one.agrees and len(one.real) == 1}
    measure([scenario for scenario in scenarios if scenario.name in doubtful] * REPEATS)
    for one in comparisons if args.only else []:
        for source, run in [("predicted", one.predicted), *(("real", run) for run in one.real)]:
            print(f"{one.name}, {source}:")
            for subject, events in run.course.items():
                print(f"  {subject}:", ", ".join(f"{time} {event}" for time, event in events))
    lines, is_right = (
        report_control_plane(comparisons) if args.control_plane else (report(comparisons), passes(comparisons))
    )
    print("\n".join(lines))
    return is_right


def _diagnose(args: argparse.Namespace) -> bool:
    generated = [applications.generate(args.seed, index) for index in range(args.count)]
    return diagnoses.compare(args.squall, [one for one in generated if not args.only or one.namespace in args.only])


def _read(file: Path | None) -> dict[str, list[Run]]:
    runs: dict[str, list[Run]] = defaultdict(list)
    for line in file.read_text().splitlines() if file and file.exists() else []:
        fields = json.loads(line)
        runs[fields.pop("scenario")].append(Run(**fields))
    return runs


def _try_fixes(args: argparse.Namespace) -> bool:
    cases = [(check, case) for check, case in fixes.cases() if not args.only or case.name in args.only]
    runs = real.measure(
        [one for check, case in cases for one in (case, fixes.fixed(args.squall, check, case))], args.jobs
    )
    print("| Rule | Without the fix | With it | Works |\n| --- | --- | --- | --- |")
    results = []
    for (case, before), (_, after) in zip(runs, runs, strict=True):
        results.append(fixes.works(case, before, after))
        print(
            f"| `{case.name}` | {describe(before)} | {describe(after)} | {'yes' if results[-1] else 'no'} |", flush=True
        )
    return bool(results) and all(results)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (RuntimeError, subprocess.CalledProcessError) as error:
        sys.exit(str(error))

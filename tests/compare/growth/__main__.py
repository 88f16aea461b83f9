"""Measures each command at a usual size and at ten times that, and prints the worst ratio first.

It counts the CPU time and the peak memory of the client and of each server, and exits with 1 if any grows more than 13
times or a command fails. Other work on the machine only adds to a cost, so each size counts with its cheapest round.
Every server is started here, on loopback. It needs Linux, and uses kubectl and grpcurl if they are in $PATH.
"""

import argparse
import re
import shutil
import signal
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

from . import shapes, steps
from .cluster import CLIENT, Cluster, Cost, Costs, StepError

FACTOR, LIMIT = 10, 13
# A smaller cost counts as this much. Less CPU time is noise, and a client's peak includes that of this program.
FLOOR = Cost(cpu_seconds=0.02, peak_mib=32)
# A node has room for 110 pods, and a rollout needs room for twice the pods.
PODS_PER_NODE = 50
# After these commands, the servers still have work to do.
WRITING = re.compile(r"squall (apply (-f|--server-side)|label|patch|set|drain|fault (unready|heal)|scale|delete|ui)")
# These commands delete pods, and the servers are idle during the grace period.
DELETING_PODS = re.compile(r"squall (set|drain|scale|delete)")


def main() -> int:
    """Print the ratios and what is not measured, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("squall", type=Path, help="the binary to measure")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--size", type=int, default=200, help="the usual size [default: 200]")
    parser.add_argument("--rounds", type=int, default=3, help="how often each size is measured [default: 3]")
    described = "; ".join(f"{name}: {text}" for name, text in shapes.SHAPES.items())
    parser.add_argument("--shape", nargs="+", choices=shapes.SHAPES, default=list(shapes.SHAPES), help=described)
    parser.add_argument("--only", default="", metavar="REGEX", help="measure only the commands that match")
    parser.add_argument("--rows", type=int, default=30, help="the number of ratios to print [default: 30]")
    args = parser.parse_args()
    # Stop the cluster on SIGTERM too.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    omitted = steps.omitted()
    if "" in omitted:
        sys.exit(f"steps.py neither measures nor omits {', '.join(omitted[''])}")
    programs = {name: path for name in ("kubectl", "grpcurl") if (path := shutil.which(name))}
    omitted["it is not in $PATH"] = sorted({"kubectl", "grpcurl"} - programs.keys())
    programs["squall"] = str(args.squall.absolute())

    rows: list[tuple[float, str]] = []
    failures: list[str] = []
    for shape in args.shape:
        small: dict[tuple[str, str], Cost] = {}
        large: dict[tuple[str, str], Cost] = {}
        for least, scale in [(small, 1), (large, FACTOR)] * args.rounds:
            for step, costs in measure(args, programs, shape, args.size * scale, failures):
                for process, cost in costs.items():
                    least[step, process] = cost.least(least.get((step, process), cost))
        rows += [row(f"{shape} | `{key[0]}` | {key[1]}", small[key], large[key]) for key in small if key in large]
    rows.sort(reverse=True)
    print(
        "| Shape | Command | Process | CPU ratio | CPU, ms | Memory ratio | Peak, MiB |", "| --- " * 7 + "|", sep="\n"
    )
    print(*(text for _, text in rows[: args.rows]), sep="\n")
    above = sum(ratio > LIMIT for ratio, _ in rows)
    print(f"\nseed {args.seed}, sizes {args.size} and {args.size * FACTOR}: {above} of {len(rows)} rows exceed {LIMIT}")
    for reason, commands in omitted.items():
        if commands:
            print(f"not measured, because {reason}: {', '.join(commands)}")
    print(*failures, sep="\n")
    return int(above > 0 or bool(failures))


def row(title: str, small: Cost, large: Cost) -> tuple[float, str]:
    """Return the worse of the two ratios, and the row of the table."""
    cpu = large.cpu_seconds / max(small.cpu_seconds, FLOOR.cpu_seconds)
    memory = large.peak_mib / max(small.peak_mib, FLOOR.peak_mib)
    times = f"{small.cpu_seconds * 1e3:,.0f} to {large.cpu_seconds * 1e3:,.0f}"
    peaks = f"{small.peak_mib:,.0f} to {large.peak_mib:,.0f}"
    return max(cpu, memory), f"| {title} | {cpu:.1f} | {times} | {memory:.1f} | {peaks} |"


def measure(
    args: argparse.Namespace, programs: dict[str, str], shape: str, size: int, failures: list[str]
) -> Iterator[tuple[str, Costs]]:
    """Yield the costs of the selected steps on a new cluster, and add those that fail to `failures`."""

    def selected(commands: list[str]) -> list[str]:
        return [step for step in commands if re.search(args.only, step) and step.split()[0] in programs]

    def attempt(cluster: Cluster, step: str) -> Iterator[tuple[str, Costs]]:
        try:
            with cluster.measuring() as costs:
                perform(cluster, step, costs, ui)
        except (StepError, OSError) as error:
            failures.append(f"failed: {shape} {size}: {step}: {error}")
        else:
            used = ", ".join(f"{name} {cost.cpu_seconds:.2f} s" for name, cost in costs.items())
            print(f"{shape} {size}: {step}: {used}", file=sys.stderr)
            yield re.sub(r"^grpcurl .* ", "grpcurl ", step), costs

    with ExitStack() as stack, ExitStack() as ui:
        cluster = Cluster(stack, programs)
        if shape != "history":
            shapes.write(cluster.directory / "small", shapes.workloads(shape, size // FACTOR, args.seed))
            (cluster.directory / "small/scenario.yaml").write_text(steps.SCENARIO)
            for step in selected(steps.SIMULATED):
                # The arm of a scenario has only one namespace.
                if shape != "namespaces" or not step.startswith("squall chaos run"):
                    yield from attempt(cluster, step)
        if not selected([steps.CREATE, *steps.ON_CLUSTER]):
            return
        shapes.write(cluster.directory, shapes.workloads(shape, size, args.seed))
        # Both sizes get the same nodes, so that only the objects differ.
        cluster.start(max(4, args.size * FACTOR // PODS_PER_NODE), shapes.NAMESPACE)
        yield from attempt(cluster, steps.CREATE)
        for number in range(size * 10 // shapes.PODS_WITH_HISTORY if shape == "history" else 0):
            cluster.run(f"squall label pods --all --overwrite round={number}")
        cluster.rest()
        for step in selected(steps.ON_CLUSTER):
            if step not in (steps.UI_PAGE, steps.UI_UPDATES):
                ui.close()
            if step == steps.TOP:
                cluster.wait_for_success(step)
            yield from attempt(cluster, step)


def perform(cluster: Cluster, step: str, costs: Costs, ui: ExitStack) -> None:
    """Run a step until its work is done. The web UI runs until `ui` is closed."""
    if step in (steps.UI_PAGE, steps.UI_UPDATES):
        cluster.open_ui(ui)
    if step != steps.UI_PAGE:
        costs[CLIENT] = cluster.run(steps.UI_CHANGE if step == steps.UI_UPDATES else step)
    if step == steps.CREATE:
        cluster.run(steps.AWAIT)
    if WRITING.match(step):
        cluster.rest()
    while DELETING_PODS.match(step) and cluster.has_terminating_pods():
        cluster.rest()


if __name__ == "__main__":
    sys.exit(main())

"""Measures how far `squall chaos sweep` can be trusted, and what it costs. Run it on an otherwise idle machine."""

import argparse
import json
import resource
import shlex
import subprocess
import sys
import tempfile
import time
from collections import Counter
from dataclasses import dataclass
from pathlib import Path
from typing import Any

NEW_IMAGE = "web=luksa/kubia:v2"
UPDATES = {
    "chapter": "",
    "deployment": f"-f deployment.yaml -- set image deployment/web {NEW_IMAGE}",
    "statefulset": f"-f statefulset.yaml -- set image statefulset/web {NEW_IMAGE}",
    "scale": "-f statefulset.yaml -- scale statefulset/web --replicas=5",
    "growth": "-f deployment.yaml -- scale deployment/web --replicas=7",
    "daemonset": f"-f daemonset.yaml -- set image daemonset/web {NEW_IMAGE}",
    "volume": f"-f volume.yaml -- set image deployment/web {NEW_IMAGE}",
    "job": """-f job.yaml -- patch job/work -p '{"spec": {"suspend": false}}'""",
}
EVICTION = "--fault isolate-node --for 40s --sample 4"
# The update on which each mutant shows, and the part of the sweep that is enough to find it.
MUTANTS = {
    "stale-reads": ("deployment", "--sample 40"),
    "no-fencing": ("growth", "--fault freeze-controller --check-store"),
    "no-conflicts": ("deployment", "--check-store --sample 4"),
    "no-readiness": ("deployment", "--fault lose-response --sample 2"),
    "no-draining": ("chapter", "--arm deployment --fault kill-controller"),
    "no-sync": ("deployment", "--fault 'kill: apiservers' --check-store --sample 4"),
    "local-reads": ("deployment", "--fault isolate-raft-leader --check-store --sample 6"),
    "keep-zombies": ("deployment", "--fault 'delete: {pods: pods, gracePeriod: 0}' --sample 4"),
    "trust-clocks": ("deployment", "--fault 'clock: {of: kubelets, skew: -1h}' --sample 4"),
    "trust-status": ("deployment", "--fault kill-controller"),
    "no-floor": ("deployment", "--sample 2"),
    "force-away": ("statefulset", EVICTION),
    "no-limit": ("statefulset", "--fault kill-node"),
    "no-order": ("scale", "--sample 2"),
    "count-again": ("job", "--fault kill-controller --all-writes"),
    "let-go": ("job", "--fault kill-controller --all-writes"),
    "two-daemons": ("daemonset", "--sample 2"),
    "share-volumes": ("volume", EVICTION),
}
HARMLESS = ("noEffect", "finished")
FAILURES = ("unmet", "violation")


@dataclass
class Sweep:
    """The cells of a sweep by their names, and its cost."""

    cells: dict[str, dict[str, Any]]
    seconds: float
    peak_mib: float


def memory_kib(pid: str) -> int:
    """Return the memory of a process and its descendants. Shared pages count once."""
    try:
        own = int(Path(f"/proc/{pid}/smaps_rollup").read_text().split("Pss:")[1].split()[0])
        children = [
            child for file in Path(f"/proc/{pid}/task").glob("*/children") for child in file.read_text().split()
        ]
    except (OSError, IndexError):
        return 0  # The process has just exited.
    return own + sum(map(memory_kib, children))


def sweep(squall: Path, flags: str, update: str = "chapter", *, measure_memory: bool = False) -> Sweep:
    """Sweep one of the updates, or else the one with these arguments in the working directory."""
    command = [str(squall), "chaos", "sweep", "-o", "json", *shlex.split(f"{flags} {UPDATES.get(update, update)}")]
    directory = Path(__file__).parent if update in UPDATES else None
    start, peak = time.monotonic(), 0
    with tempfile.TemporaryFile("w+") as output, tempfile.TemporaryFile("w+") as log:
        process = subprocess.Popen(command, cwd=directory, stdout=output, stderr=log)
        while measure_memory and process.poll() is None:
            peak = max(peak, memory_kib(str(process.pid)))
            time.sleep(0.25)
        process.wait()
        output.seek(0)
        log.seek(0)
        result = json.loads(output.read() or sys.exit(f"{shlex.join(command)}: {log.read()}"))
    cells = {cell["id"]: cell for grid in result["updates"] for cell in grid["cells"]}
    return Sweep(cells, time.monotonic() - start, peak / 1024)


def backends(squall: Path, count: int, seed: int, update: str = "chapter") -> bool:
    """Run the same cells in the simulation and on real processes."""

    def end(cell: dict[str, Any]) -> str:
        return str(cell.get("secondRun", {}).get("result", cell["outcome"]))

    flags = f"--sample {count} --seed {seed}"
    simulated, real = sweep(squall, flags, update), sweep(squall, f"{flags} --backend processes", update)
    same = 0
    for name, cell in real.cells.items():
        other = end(simulated.cells[name]) if name in simulated.cells else "nothing"
        same += end(cell) == other or {end(cell), other} == set(HARMLESS)
        if end(cell) != other:
            print(f"{name}: simulated {other}, real {end(cell)} {cell['detail']}")
    print(f"{same} of {count} agree; {simulated.seconds:.0f} s simulated, {real.seconds:.0f} s on processes")
    return same == count


def memory(squall: Path, count: int, seed: int) -> bool:
    """Run ten times as many cells."""
    few, many = (
        sweep(squall, f"--sample {size} --seed {seed}", measure_memory=True).peak_mib for size in (count, 10 * count)
    )
    print(f"{count} cells need {few:.0f} MiB, and {10 * count} need {many:.0f} MiB")
    return many <= 2 * few


def mutants(squall: Path, _count: int, seed: int) -> bool:
    """Look for cells that are worse with a mutant than without it."""

    def weight(cell: dict[str, Any]) -> int:
        return 2 if cell["outcome"] in FAILURES else int(cell["outcome"] == "lostRequests")

    missed = []
    for mutant, (update, flags) in MUTANTS.items():
        worst = max(sweep(squall, f"{flags} --seed {seed} --mutant {mutant}", update).cells.values(), key=weight)
        usual = max(map(weight, sweep(squall, f"{flags} --seed {seed}", update).cells.values()))
        if weight(worst) > usual:
            print(f"{mutant}: {worst['id']}: {worst['detail'][:160]}", flush=True)
        else:
            missed.append(mutant)
    print("missed:", ", ".join(missed) or "none")
    return not missed


def pairs(squall: Path, count: int, seed: int) -> bool:
    """Try pairs of faults on each update."""
    troubles = []
    for update in UPDATES:
        cells = sweep(squall, f"--pairs --sample {count} --seed {seed}", update).cells.values()
        found = [cell for cell in cells if cell["outcome"] in (*FAILURES, "inconclusive")]
        print(
            update,
            dict(Counter(cell["outcome"] for cell in cells)),
            *(f"\n  {cell['replay']}: {cell['detail']}" for cell in found),
            flush=True,
        )
        troubles += found
    return not troubles


def cost(squall: Path, earlier: Path) -> bool:
    """Compare the CPU time of the default sweep with that of an earlier build."""

    def cpu_seconds(binary: Path, flags: str) -> float:
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        cells = sweep(binary, flags).cells
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        seconds = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
        print(f"{binary} {flags}: {len(cells)} cells, {seconds:.0f} CPU seconds", flush=True)
        return seconds

    quick, old, whole = (
        cpu_seconds(squall, "--no-repair --quick"),
        cpu_seconds(earlier, ""),
        cpu_seconds(squall, "--no-repair"),
    )
    print(f"the whole sweep takes {whole / old:.2f} of that, and the quick one {quick / old:.2f}")
    return whole < old


def main() -> int:
    """Run the measurement that the command line names."""
    commands = {command.__name__: command for command in (memory, mutants, pairs)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("squall", type=Path, help="the binary; for mutants, that of ./check")
    parser.add_argument("command", choices=["backends", *commands, "cost"])
    parser.add_argument("--earlier", type=Path, help="for cost, the binary to compare with")
    parser.add_argument("--count", type=int, default=30, help="the number of cells")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--update", default="chapter", help="for backends, the arguments of another sweep")
    args = parser.parse_args()
    if args.command == "backends":
        return 0 if backends(args.squall.resolve(), args.count, args.seed, args.update) else 1
    if args.command == "cost":
        return 0 if cost(args.squall.resolve(), (args.earlier or parser.error("cost needs --earlier")).resolve()) else 1
    return 0 if commands[args.command](args.squall.resolve(), args.count, args.seed) else 1


if __name__ == "__main__":
    sys.exit(main())

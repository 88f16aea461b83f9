"""Runs scenarios on Squall."""

import json
import os
import re
import subprocess
import tempfile
from datetime import datetime
from pathlib import Path

from .course import Run, Write, summarize
from .scenario import (
    CLIENT,
    RATE,
    REPOSITORY,
    VICTIM,
    Apply,
    Await,
    Command,
    Fault,
    FaultKind,
    Json,
    Scenario,
    Sleep,
    Step,
    rolled_out,
)

FAULTS: dict[FaultKind, Json] = {
    "container": {"kill": f"1 of pods on {VICTIM} container web"},
    "kubelet": {"kill": VICTIM.replace("node", "kubelet")},
    "runtime": {"hang": VICTIM},
    "node": {"kill": VICTIM},
    "partition": {"cut": {"from": VICTIM, "to": "any"}},
    "apiserver": {"pause": "apiservers"},
    "control-network": {"cut": {"from": "kubelets", "to": "apiservers"}},
    "dead-apiservers": {"kill": "apiservers"},
    "frozen-apiservers": {"pause": "apiservers"},
    "lost-quorum": {"kill": "quorum"},
    "dead-controllers": {"kill": "controller-managers"},
    "dead-leader": {"kill": "controller-leader"},
    "frozen-leader": {"pause": "controller-leader"},
}
# The number of seeds for a scenario whose outcome depends on a race.
SEEDS = 8
SECONDS_PER_UNIT = {"h": 3600, "m": 60, "s": 1, "ms": 1e-3, "µs": 1e-6, "ns": 1e-9}


def predict(squall: Path, scenario: Scenario, app: Path | None = None, *, late: bool = True) -> list[Run]:
    """Run a scenario in a simulation, with several seeds if it has a race, or on real processes with the real `app`."""
    setup = [
        {"apply": scenario.objects},
        *_steps(rolled_out(scenario.workload)),
        {"sleep": f"{scenario.warm_up}s"},
        {"load": {"service": "web", "node": CLIENT, "rate": RATE}},
        # This write marks the start in the history.
        {"ctl": "create configmap start"},
    ]
    steps = [own for step in scenario.steps for own in _steps(step)]
    history = {"ctl": "history configmaps,pods,nodes,events,endpointslices -o json"}
    document = {
        "name": scenario.name,
        "title": "A comparison with real nodes",
        "explain": "",
        "limit": "20m",
        "cluster": {
            "apiservers": 3 if scenario.is_replicated else 1,
            "controllerManagers": 2 if scenario.is_replicated else 1,
            "nodes": 2,
            "lateServices": late,
            "links": any("cut" in step.get("fault", {}) for step in steps),
        },
        "images": [
            {"name": f"{REPOSITORY}:{tag}", **({"process": {"command": [str(app), tag]}} if app else entry)}
            for tag, entry in scenario.images.items()
        ],
        "arms": [
            {"name": "main", "clientsMayFail": True, "rolloutsMayBeStuck": True, "steps": [*setup, *steps, history]},
        ],
    }
    seeds = range(1, 1 + (SEEDS if scenario.has_race and not app else 1))
    backend = "processes" if app else "simulation"
    return [_summarize(*_run(squall, document, backend, seed), first_step=len(setup)) for seed in seeds]


def _summarize(arm: Json, changes: list[Json], first_step: int) -> Run:
    origin = next(change["time"] for change in changes if change["object"] == "configmap/start")
    start, end = _seconds(arm["steps"][first_step]["from"]), _seconds(arm["steps"][-1]["from"])
    failures = [_seconds(failure["at"]) - start for failure in arm["requests"]["failures"]]
    complete = not any(step.get("missed") for step in arm["steps"])
    return summarize(_writes(changes, datetime.fromisoformat(origin)), failures, end - start, complete=complete)


def _steps(step: Step) -> list[Json]:
    match step:
        case Apply(objects):
            return [{"apply": objects}]
        case Command(line):
            return [{"ctl": line}]
        case Sleep(seconds):
            return [{"sleep": f"{seconds}s"}]
        case Await(line, seconds):
            return [{"ctl": f"{line} --timeout={seconds}s", "exit": "any"}]
        case Fault(kind, seconds):
            healing = {} if kind == "node" else {"for": f"{seconds}s"}
            return [{"fault": FAULTS[kind], **healing}, {"sleep": f"{seconds}s"}]


def _run(squall: Path, document: Json, backend: str, seed: int) -> tuple[Json, list[Json]]:
    """Return the record of the only arm, and the output of its last command."""
    with tempfile.TemporaryDirectory() as directory:
        file = Path(directory, "scenario.yaml")
        file.write_text(json.dumps(document))
        command = [
            str(squall),
            "chaos",
            "run",
            str(file),
            f"--backend={backend}",
            f"--seed={seed}",
            "--timing=k8s",
            "--no-shrink",
            "--keep",
            "-ojson",
        ]
        result = subprocess.run(
            command, env=os.environ | {"TMPDIR": directory}, capture_output=True, text=True, check=False
        )
        record = json.loads(result.stdout or "[{}]")[0]
        if not record or record["arms"][0]["stopped"] or not all(fault["receipt"]["bit"] for fault in record["faults"]):
            message = f"{document['name']} did not run to its end:\n{result.stderr}{record.get('verdict', '')}"
            raise RuntimeError(message)
        log = max(Path(directory).glob("*/cluster/logs/main-*.log"), key=lambda path: int(path.stem.split("-")[1]))
        return record["arms"][0], [json.loads(line) for line in log.read_text().splitlines()]


def _writes(changes: list[Json], origin: datetime) -> list[Write]:
    latest: dict[str, Json] = {}
    writes = []
    for change in changes:
        latest[change["object"]] = change["after"] or latest[change["object"]]
        time = (datetime.fromisoformat(change["time"]) - origin).total_seconds()
        writes.append(Write(time, latest[change["object"]], is_removed=not change["after"]))
    return writes


def _seconds(text: str) -> float:
    return sum(float(number) * SECONDS_PER_UNIT[unit] for number, unit in re.findall(r"([\d.]+)([^\d.]+)", text))

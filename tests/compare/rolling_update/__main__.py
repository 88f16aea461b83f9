"""Compares `rolling-update` with the original, kubectl 1.17, under each fault at each write.

Both clients run on real processes of Squall. A cell agrees if the exit codes and the remaining objects are the same.
Each distinct state that a killed client leaves is also resumed and rolled back, by both clients.
"""

import argparse
import json
import os
import queue
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

# The writes of an update of one pod, in order.
WRITES = (
    "PUT replicationcontrollers #1",
    "PUT pods #1",
    "PUT replicationcontrollers #2",
    "POST replicationcontrollers #1",
    "PUT replicationcontrollers #3",
    "PUT replicationcontrollers/scale #1",
    "PUT replicationcontrollers/scale #2",
    "PUT replicationcontrollers #4",
    "DELETE replicationcontrollers #1",
)
# The arguments of `fault`, which end with a flag that takes the write.
FAULTS = {
    "lost response": "lose-response",
    "504": "api --user admin --answer 504 --request",
    "reset": "cut client any --reset --for 2s --at",
    "cut": "cut client any --for 3s --at",
    "cut, with a timeout": "cut client any --at",
    "kill": "cut client any --at",
}
UPDATE = ("--image=luksa/kubia:v2",)
FOLLOW_UPS = {"resume": UPDATE, "rollback": ("--rollback",)}
CONTROLLER = {
    "apiVersion": "v1",
    "kind": "ReplicationController",
    "metadata": {"name": "old"},
    "spec": {
        "replicas": 1,
        "template": {
            "metadata": {"labels": {"app": "web"}},
            "spec": {"containers": [{"name": "web", "image": "luksa/kubia:v1"}]},
        },
    },
}
REPEATS = 3
TIMEOUT_SECONDS = 120


@dataclass(frozen=True)
class Cell:
    """One fault at one write, and optionally a second command by a client."""

    fault: str
    write: str
    client: str = "kubectl"
    follow_up: str = ""
    second_client: str = "kubectl"

    def reference(self) -> "Cell":
        """Return the same cell with only kubectl."""
        return replace(self, client="kubectl", second_client="kubectl")


@dataclass(frozen=True)
class Result:
    """The exit code of the last command, and the objects that are left."""

    code: int
    objects: tuple[str, ...]


def wait_for(what: str, holds: Callable[[], object]) -> None:
    """Wait until a condition holds."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not holds():
        if time.monotonic() > deadline:
            message = f"timed out waiting for {what}"
            raise TimeoutError(message)
        time.sleep(0.3)


def describe(item: dict[str, Any]) -> str:
    """Describe an object without its hashes and generated names."""
    meta, spec = item["metadata"], item["spec"]
    if item["kind"] == "Pod":
        owners = [owner["name"] for owner in meta.get("ownerReferences", [])]
        return f"pod of {owners} with {spec['containers'][0]['image']}, labels {sorted(meta['labels'])}"
    annotations = sorted(key.rpartition("/")[2] for key in meta.get("annotations", {}))
    labels = sorted(spec["template"]["metadata"]["labels"])
    return f"{meta['name']} x{spec['replicas']}, selector {sorted(spec['selector'])}, labels {labels}, {annotations}"


def is_settled(item: dict[str, Any]) -> bool:
    """Return whether no controller has work to do on an object."""
    meta, status = item["metadata"], item["status"]
    if item["kind"] == "Pod":
        return "deletionTimestamp" not in meta
    is_ready = status["replicas"] == status.get("readyReplicas", 0) == item["spec"]["replicas"]
    return is_ready and status.get("observedGeneration") == meta["generation"] and "deletionTimestamp" not in meta


class Cluster:
    """A cluster that runs one cell at a time, each in a new namespace."""

    def __init__(self, programs: dict[str, Path], directory: Path) -> None:
        """Prepare a cluster without starting it."""
        self.programs, self.directory, self.cells, self.namespace = programs, directory, 0, "default"
        self.environment = {**os.environ, "HOME": str(directory), "KUBECONFIG": str(directory / ".squall/kubeconfig")}
        directory.mkdir()

    def start(self, client: str, *arguments: str) -> "subprocess.Popen[str]":
        """Start a command in the current namespace."""
        command = [str(self.programs[client]), "-n", self.namespace, *arguments]
        pipe = subprocess.PIPE
        return subprocess.Popen(command, cwd=self.directory, env=self.environment, text=True, stdout=pipe, stderr=pipe)

    def squall(self, *arguments: str) -> str:
        """Run a command that must succeed, and return its output."""
        command = self.start("squall", *arguments)
        output, errors = command.communicate(timeout=TIMEOUT_SECONDS)
        if command.returncode:
            message = f"{' '.join(arguments)}: {errors}"
            raise RuntimeError(message)
        return output

    def objects(self) -> tuple[str, ...]:
        """Wait until the objects have settled, and describe them."""
        items: list[dict[str, Any]] = []

        def have_settled() -> bool:
            items[:] = json.loads(self.squall("get", "rc,pods", "-o", "json"))["items"]
            return all(map(is_settled, items))

        wait_for("the objects to settle", have_settled)
        return tuple(sorted(map(describe, items)))

    def update(self, client: str, *flags: str) -> "subprocess.Popen[str]":
        """Start `rolling-update`."""
        return self.start(client, "rolling-update", "old", "new", "--update-period=1s", "--poll-interval=1s", *flags)

    def is_client_held(self) -> bool:
        """Return whether a cut has held back traffic."""
        faults = json.loads(self.squall("fault", "list", "-o", "json"))
        return any(not fault["armed"] and "held back" in fault["receipt"] for fault in faults)

    def run(self, cell: Cell) -> Result:
        """Run a cell."""
        self.cells += 1
        self.namespace = f"cell-{self.cells}"
        self.squall("create", "namespace", self.namespace)
        (self.directory / "old.json").write_text(json.dumps(CONTROLLER))
        self.squall("create", "-f", "old.json")
        self.objects()
        fault = self.start("squall", "fault", *FAULTS[cell.fault].split(), cell.write)
        if not (fault.stdout and fault.stdout.readline()):
            message = f"{cell}: the fault did not start: {fault.communicate()[1]}"
            raise RuntimeError(message)
        timeout = ["--request-timeout=3s"] if cell.fault == "cut, with a timeout" else []
        client = self.update(cell.client, *UPDATE, *timeout)
        if cell.fault == "kill":
            wait_for(cell.write, self.is_client_held)
            client.kill()
        client.communicate(timeout=TIMEOUT_SECONDS)
        faults = json.loads(self.squall("fault", "list", "-o", "json"))
        report = self.squall("fault", "heal", "--all") + fault.communicate(timeout=TIMEOUT_SECONDS)[0]
        if any(fault["armed"] for fault in faults) or "no effect" in report:
            message = f"{cell}: the fault found nothing to hit: {report}"
            raise RuntimeError(message)
        objects = self.objects()
        if cell.follow_up:
            client = self.update(cell.second_client, *FOLLOW_UPS[cell.follow_up])
            client.communicate(timeout=TIMEOUT_SECONDS)
            objects = self.objects()
        self.squall("delete", "namespace", self.namespace, "--wait=false")
        return Result(client.returncode, objects)


def compare(run: Callable[[list[Cell]], list[Result]], writes: list[str], faults: list[str]) -> bool:
    """Print the cells that differ, and return whether there is none."""
    cells = [Cell(fault, write, client) for fault in faults for write in writes for client in ("kubectl", "squall")]
    results = dict(zip(cells, run(cells), strict=True))
    killed = [cell for cell in cells if cell.fault == "kill" and cell.client == "kubectl"]
    follow_ups = [
        replace(cell, client=first, follow_up=follow_up, second_client=second)
        for cell in {results[cell].objects: cell for cell in killed}.values()
        for follow_up in FOLLOW_UPS
        for first in ("kubectl", "squall")
        for second in ("kubectl", "squall")
    ]
    results |= zip(follow_ups, run(follow_ups), strict=True)
    for fault in faults:
        print(f"{fault:20} kubectl's exit codes:", *(results[Cell(fault, write)].code for write in writes))
    compared = [cell for cell in results if cell != cell.reference()]
    suspects = [cell for cell in compared if results[cell] != results[cell.reference()]]
    repeats = run([cell.reference() for cell in suspects for _ in range(REPEATS)])
    differences = 0
    for index, cell in enumerate(suspects):
        originals = {results[cell.reference()], *repeats[index * REPEATS : (index + 1) * REPEATS]}
        is_different = results[cell] not in originals
        differences += is_different
        print(f"\n{'DIFFERENT' if is_different else 'kubectl varies'}: {cell}\n  here:    {results[cell]}")
        print(*(f"  kubectl: {original}" for original in originals), sep="\n")
    agreed, varying = len(compared) - len(suspects), len(suspects) - differences
    print(f"\nOf {len(compared)} cells, {agreed} agree, {varying} match a repeat of kubectl, and {differences} differ.")
    return not differences


def main() -> int:
    """Start the clusters, and compare the clients."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("squall", type=Path)
    parser.add_argument("kubectl", type=Path, help="kubectl 1.17, such as conda-forge's kubernetes-client=1.17.5")
    parser.add_argument("--jobs", type=int, default=8, help="the number of clusters")
    parser.add_argument("--fault", action="append", choices=FAULTS)
    parser.add_argument("--write", action="append", choices=WRITES)
    args = parser.parse_args()
    programs = {"squall": args.squall.absolute(), "kubectl": args.kubectl.absolute()}
    with tempfile.TemporaryDirectory() as scratch:
        clusters = [Cluster(programs, Path(scratch, str(number))) for number in range(args.jobs)]
        idle: queue.Queue[Cluster] = queue.Queue()

        def run_cell(cell: Cell) -> Result:
            cluster = idle.get()
            try:
                return cluster.run(cell)
            finally:
                idle.put(cluster)

        try:
            for cluster in clusters:
                cluster.squall("cluster", "up", "--detach", "--controller-managers=1", "--nodes=1")
                idle.put(cluster)
            with ThreadPoolExecutor(args.jobs) as pool:
                writes, faults = args.write or list(WRITES), args.fault or list(FAULTS)
                return int(not compare(lambda cells: list(pool.map(run_cell, cells)), writes, faults))
        finally:
            for cluster in clusters:
                cluster.start("squall", "cluster", "down", "--delete").communicate()


if __name__ == "__main__":
    sys.exit(main())

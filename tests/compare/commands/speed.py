"""Times each command with `ctl` and with kubectl, on 10 and on 1,000 Deployments. Exits with 1 if `ctl` is slower.

Usage: run commands.speed SQUALL KUBECTL [RUNS]
"""

import json
import os
import statistics
import subprocess
import sys
import time
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from random import Random

from .cluster import Cluster
from .objects import KINDS, NAMESPACE, manifest

SIZES = (10, 1000)
# On 1,000 objects, kubectl limits its own rate and can take minutes.
KUBECTL_SECONDS = 5
# Together, they leave the namespace empty. Each command that writes changes every object.
COMMANDS = [
    "create -f old.yaml --save-config",
    "get deployments",
    "get deployments -o yaml",
    "diff -f new.yaml",
    "apply -f new.yaml",
    "replace -f old.yaml",
    'patch -f old.yaml -p {"spec":{"minReadySeconds":7}}',
    "set image deployments --all app=shop/app:9",
    "scale deployments --all --replicas=5",
    "label deployments --all stage=live",
    "annotate deployments --all stage=live",
    "expose deployment web-0 --port=80 --dry-run=server",
    "rollout restart deployments",
    "wait deployments --all --for=jsonpath={.spec.replicas}=5",
    "auth can-i get deployments",
    "delete deployments --all",
]


def main(squall: str, kubectl: str, runs: str = "3") -> int:
    """Print a table of the median times."""
    clients = [str(Path(path).absolute()) for path in (squall, kubectl)]
    times: dict[tuple[str, int, str], list[float]] = {}
    with ExitStack() as stack:
        cluster = Cluster(stack, Path())
        cluster.serve(Path(clients[0]))
        cluster.call("POST", KINDS["Namespace"].path(), {"metadata": {"name": NAMESPACE}})
        for size in SIZES:
            write_manifests(cluster.directory, size)
            for client in clients * int(runs):
                for command in COMMANDS:
                    took = seconds(cluster.directory, client, command, ctl=clients[0])
                    times.setdefault((command, size, client), []).append(took)
                    print(size, Path(client).name, f"{took:.3f}", command, file=sys.stderr)
    print("| Command |", *(f"{size:,}: `ctl`, ms | kubectl | Ratio |" for size in SIZES))
    ratios = []
    for command in COMMANDS:
        pairs = [[statistics.median(times[command, size, client]) for client in clients] for size in SIZES]
        ratios += [ours / theirs for ours, theirs in pairs]
        print(f"| `{command}` |", *(f"{ours * 1e3:,.0f} | {it * 1e3:,.0f} | {ours / it:.2f} |" for ours, it in pairs))
    print(f"kubectl is cut off after {KUBECTL_SECONDS} s; its ratio is then an upper limit.")
    return int(max(ratios) > 1)


def write_manifests(directory: Path, size: int) -> None:
    """Write two versions of each Deployment."""
    for version in ("old", "new"):
        objects = [manifest(Random(f"{version}{index}"), "Deployment", f"web-{index}") for index in range(size)]
        for one in objects:
            one["spec"].pop("paused", None)
        (directory / f"{version}.yaml").write_text("".join(f"---\n{json.dumps(one)}\n" for one in objects))


def seconds(directory: Path, client: str, command: str, *, ctl: str) -> float:
    """Run a command, which must succeed, and return its time. If kubectl is cut off, `ctl` does the rest."""
    env = {"PATH": os.environ["PATH"], "HOME": str(directory), "KUBECONFIG": str(directory / "admin")}
    run = partial(subprocess.run, cwd=directory, env=env, capture_output=True, text=True, check=False)
    start = time.monotonic()
    try:
        done = run([client, *command.split()], timeout=None if client == ctl else KUBECTL_SECONDS)
    except subprocess.TimeoutExpired:
        run([ctl, *command.split()])
        return KUBECTL_SECONDS
    if done.returncode != command.startswith("diff"):
        sys.exit(f"{client} {command}: {done.stderr[:300]}")
    return time.monotonic() - start


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))

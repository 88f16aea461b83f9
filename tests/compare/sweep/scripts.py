"""Writes deploy scripts with one known defect or none, and checks what the row `kill-client` says about each."""

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from random import Random
from typing import Any

DEGRADED = 3
# The share of the sound scripts that may be blamed.
TOLERANCE = 0.02

OLD = """
{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {MODE: old, ca.crt: old}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: routes}, data: {order: "127.1"}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: example/web:0.127.0
        envFrom: [configMapRef: {name: settings}]
        ports: [containerPort: 8080]
        readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1}
        lifecycle: {preStop: {sleep: {seconds: 5}}}
"""
# The objects that no update may replace.
LASTING = {
    "Service": "metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}",
    "Secret": "metadata: {name: login}, stringData: {password: correct-horse}",
    "PersistentVolumeClaim": "metadata: {name: orders}, "
    "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}",
}
APPLY = "--dry-run=client -o yaml | k apply -f -"
SETTINGS = [
    f"k create configmap settings --from-literal=MODE=new --from-literal=ca.crt=old {APPLY}",
    """k patch configmap settings -p '{"data": {"MODE": "new"}}'""",
    """k patch configmap settings -p '{"data": {"ca.crt": "new"}}'""",
]
ROUTES = [
    f"k create configmap routes --from-literal=order=127.2 {APPLY}",
    """k patch configmap routes -p '{"data": {"order": "127.2"}}'""",
]
ROLLOUTS = [
    "k set image deployment/web web=example/web:0.127.1",
    "k patch deployment web -p '{spec: {template: {spec: {containers: [{name: web, image: next}]}}}}'",
    "k rollout restart deployment/web",
]
AWAIT_JOB = "k wait --for=condition=complete --timeout=60s"
RUN_JOB = (
    f"k delete job migrate --ignore-not-found; k create job migrate --image=busybox -- true; {AWAIT_JOB} job/migrate"
)
EXPIRING_JOB = (
    "{apiVersion: batch/v1, kind: Job, metadata: {generateName: migrate-}, spec: {ttlSecondsAfterFinished: 20, "
    "template: {spec: {restartPolicy: Never, containers: [{name: m, image: busybox, command: [sh, -c, exit]}]}}}}"
)
MIGRATIONS = [
    RUN_JOB,
    f"{RUN_JOB}; k delete job migrate",
    f"{AWAIT_JOB} $(echo '{EXPIRING_JOB}' | k create -f - -o name)",
]
# These write something else in every run.
RECORDS = [
    "k annotate deployment web --overwrite deployed-at=$(date +%s%N)",
    "k annotate service web --overwrite runs=$(( $(k get service web -o jsonpath={.metadata.annotations.runs}) + 1 ))",
    "k create configmap log-$(date +%s%N) --from-literal=by=ci",
]
MARK = f"k create configmap deploying {APPLY}"
UNMARK = "k delete configmap deploying"
IS_MARKED = "k get configmap deploying >/dev/null 2>&1"


@dataclass
class Script:
    """The lines of a deploy script."""

    lines: list[str]
    defect: str = "none"
    # What the JSON of some cell must match if the defect is found.
    evidence: str = ""


def sound(random: Random) -> Script:
    """Return a script that can be killed anywhere and run again."""
    lines = [random.choice(parts) for parts in (SETTINGS, ROUTES, MIGRATIONS, RECORDS) if random.randrange(2)]
    random.shuffle(lines)
    lines.append(random.choice(ROLLOUTS))
    lines += random.choice([[], [], ["k rollout status deployment/web"], [random.choice(RECORDS)]])
    return Script([MARK, *lines, UNMARK] if random.randrange(3) == 0 else lines)


def without(lines: list[str], parts: list[str]) -> list[str]:
    """Return the other lines."""
    return [line for line in lines if line not in parts]


def skipped_step(random: Random) -> Script:
    """Take the first of two steps as proof that both have been done."""
    parts, evidence = random.choice(
        [
            (ROUTES, "ConfigMap default/routes has"),
            (MIGRATIONS, "Job default/migrate.* has never completed"),
            (ROLLOUTS, "Deployment default/web (has|lacks|still has)"),
        ]
    )
    guarded = f"k get serviceaccount release-2 || {{ k create serviceaccount release-2; {random.choice(parts)}; }}"
    return Script([*without(sound(random).lines, parts), guarded], evidence=f'"left": .*{evidence}')


def with_recovery(random: Random, recovery: str) -> list[str]:
    """Return a sound script that first runs `recovery` if an earlier run was interrupted."""
    return [f"if {IS_MARKED}; then {recovery}; fi", MARK, *without(sound(random).lines, [MARK, UNMARK]), UNMARK]


def destructive_recovery(random: Random) -> Script:
    """Recover by replacing an object that must last."""
    kind = random.choice(sorted(LASTING))
    recovery = random.choice([f"k delete -f {kind}.yaml; k apply -f {kind}.yaml", f"k replace --force -f {kind}.yaml"])
    return Script(with_recovery(random, recovery), evidence=f'"damage": \\["{kind} default/')


def wrong_order(random: Random) -> Script:
    """Start the rollout before changing what its pods read."""
    lines = without(sound(random).lines, SETTINGS + ROLLOUTS + [MARK, UNMARK])
    # A restart would be repeated, and would then repair the pods.
    lines += [random.choice(ROLLOUTS[:2]), random.choice(SETTINGS)]
    return Script(lines, evidence='"left": .*runs with an older .* of ConfigMap default/settings')


def leftover(random: Random) -> Script:
    """Use an object whose name the next run does not know."""
    kind, flags = random.choice(
        [("configmap", ""), ("serviceaccount", ""), ("secret", ""), ("job", "--image=busybox -- true")]
    )
    create = f"k create {'secret generic' if kind == 'secret' else kind} $name {flags}"
    lines = ["name=scratch-$RANDOM$RANDOM", create, *sound(random).lines, f"k delete {kind} $name"]
    return Script(lines, evidence=r'"left": .*default/scratch-\S+ is left over')


def outage(random: Random) -> Script:
    """Recover by taking the Service down for a moment."""
    recovery = random.choice(
        [
            "k set selector service web app=none; sleep 2; k set selector service web app=web",
            "k scale deployment web --replicas=0; sleep 7; k scale deployment web --replicas=2",
            "k delete pods -l app=web --grace-period=0 --force",
        ]
    )
    return Script(with_recovery(random, recovery), evidence='"failedRequests": [1-9]')


DEFECTS: list[Callable[[Random], Script]] = [skipped_step, destructive_recovery, wrong_order, leftover, outage]


def generate(count: int, seed: int) -> list[Script]:
    """Return `count` defective scripts, and as many sound ones."""
    random = Random(seed)
    scripts = []
    for index in range(count):
        plant = DEFECTS[index % len(DEFECTS)]
        script = plant(random)
        scripts += [Script(script.lines, plant.__name__, script.evidence), sound(random)]
    return scripts


def misjudgment(squall: Path, client: Path, script: Script) -> str | None:
    """Sweep a script, and describe the result unless it is the right one."""
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        lasting = {kind: f"{{apiVersion: v1, kind: {kind}, {rest}}}" for kind, rest in LASTING.items()}
        for kind, text in {**lasting, "old": "\n---\n".join([OLD, *lasting.values()])}.items():
            (directory / f"{kind}.yaml").write_text(text)
        source = "\n".join(["set -e", f'k() {{ {client.name} "$@"; }}', *script.lines, ""])
        (directory / "deploy.sh").write_text(source)
        flags = "-o json --quick --fault kill-client --fail-on needs-person,added-loss -f old.yaml -- bash deploy.sh"
        result = subprocess.run(
            [squall, "chaos", "sweep", *flags.split()],
            cwd=directory,
            env={**os.environ, "PATH": f"{client.parent}:{os.environ['PATH']}"},
            capture_output=True,
            text=True,
            check=False,
        )
    grid: dict[str, Any] = json.loads(result.stdout)["updates"][0] if result.stdout else {"cells": []}
    cells = [json.dumps({**cell, "replay": None}) for cell in grid["cells"]]
    if script.evidence:
        is_right = result.returncode == DEGRADED and any(re.search(script.evidence, cell) for cell in cells)
    else:
        is_right = result.returncode == 0
    report = [f"defect: {script.defect}; exit code {result.returncode}", source, *(cells or [result.stderr])]
    return None if is_right else "\n".join(report)


def main() -> int:
    """Sweep the scripts of one seed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("squall", type=Path)
    parser.add_argument("--client", type=Path, help="the kubectl that the scripts run; the default is squall")
    parser.add_argument("--count", type=int, default=100, help="the number of defective scripts, and of sound ones")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--jobs", type=int, default=3)
    args = parser.parse_args()
    squall, scripts = args.squall.absolute(), generate(args.count, args.seed)
    client = (args.client or squall).absolute()
    missed = blamed = 0
    with tempfile.TemporaryDirectory() as programs, ThreadPoolExecutor(args.jobs) as pool:
        # The sandbox of a sweep shows only the small directories in PATH.
        link = Path(programs) / client.name
        link.symlink_to(client)
        for script, wrong in zip(scripts, pool.map(lambda it: misjudgment(squall, link, it), scripts), strict=True):
            if wrong:
                print(wrong, end="\n\n", flush=True)
                missed += bool(script.evidence)
                blamed += not script.evidence
    print(f"seed {args.seed}: {args.count - missed} of {args.count} defects found, {blamed} sound scripts blamed")
    return 0 if missed == 0 and blamed <= TOLERANCE * args.count else 1


if __name__ == "__main__":
    sys.exit(main())

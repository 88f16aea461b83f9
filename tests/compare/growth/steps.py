"""The commands that are measured, in their order, and the reasons why the others are not."""

import json
import re
from pathlib import Path

from .shapes import FIRST, NAMESPACE

MANUAL = Path(__file__).resolve().parents[3] / "docs/reference/cli.md"

CREATE = "squall apply -f all.yaml"
AWAIT = "squall wait --for=condition=Available -f deployments.yaml --timeout=5m"
# The web UI is measured from its start until it has sent the first view, and then while it follows `UI_CHANGE`.
UI_PAGE, UI_UPDATES = "squall ui (page)", "squall ui (updates)"
UI_CHANGE = "squall annotate pods --all -A shown=yes"
# This command fails until the kubelets have sampled their pods twice.
TOP = "squall top pod -A"
PODS = json.dumps({"resource": {"version": "v1", "plural": "pods"}}, separators=(",", ":"))
GRPC = "grpcurl -cacert grpc/ca.crt -cert grpc/client.crt -key grpc/client.key -max-msg-sz 1000000000"

ON_CLUSTER = [
    "squall get pods -A",
    "squall get all -A -o yaml",
    "squall describe -f deployments.yaml",
    "squall describe nodes",
    "squall events -A",
    f"squall history deployment/{FIRST}",
    f"squall logs deployment/{FIRST}",
    "squall diff -f all.yaml",
    "squall apply --server-side -f all.yaml",
    f"squall apply view-last-applied deployment/{FIRST}",
    "squall rollout status -f deployments.yaml",
    "squall rollout history -f deployments.yaml",
    "squall why -A --no-verify",
    f"squall why deployment/{FIRST}",
    "kubectl get pods -A",
    "kubectl get deployments,services -A -o json",
    f"kubectl describe deployment/{FIRST}",
    f"{GRPC} -d {PODS} ADDRESS squall.api.v1.Objects/List",
    "squall label pods --all -A checked=yes",
    'squall patch -f deployments.yaml -p {"spec":{"minReadySeconds":1}}',
    UI_PAGE,
    UI_UPDATES,
    TOP,
    "squall top node",
    "squall set image -f deployments.yaml main=luksa/kubia:v2",
    "squall drain node-1 --ignore-daemonsets",
    f"squall fault unready deployment/{FIRST} -n {NAMESPACE}",
    "squall fault list",
    "squall fault heal --all",
    "squall cluster status",
    "squall cluster check",
    "squall cluster metrics apiserver-0",
    "squall snapshot save snapshot",
    "squall snapshot status snapshot",
    "squall scale -f deployments.yaml --replicas=0",
    "squall delete -f all.yaml --ignore-not-found",
    "squall chaos judge",
    "squall chaos judge --report report.html",
]
# These commands simulate their own clusters, and get a tenth of the size.
SIMULATED = [
    "squall test small/all.yaml --offline",
    "squall chaos run small/scenario.yaml --backend simulation",
    "squall chaos run small/scenario.yaml --backend simulation --report report.html",
    f"squall chaos sweep -f small/all.yaml -n {NAMESPACE} --sample 2 -- set env deployment/{FIRST} VERSION=2",
]
SCENARIO = f"""
name: growth
title: Every Deployment is updated
explain: The cost of this run is measured.
arms:
- name: {NAMESPACE}
  steps:
  - ctl: apply -f all.yaml
  - ctl: wait --for=condition=Available -f deployments.yaml --timeout=5m
  - ctl: set image -f deployments.yaml main=luksa/kubia:v2
  - ctl: rollout status -f deployments.yaml
"""

OMITTED = {
    "its work does not depend on the objects in a cluster": """demo, envtest, chaos list, chaos explain, image, auth,
        explain, api-resources, version, doctor, grpc, config, link, completion, man-pages, cluster address,
        cluster certificates, cluster plan, cluster request""",
    "it writes one object": "create, edit, autoscale, expose, run, set selector, cordon, uncordon, taint",
    "it does the work of `patch` or `set image`": """replace, set env, set resources, rollout undo, rollout pause,
        rollout resume, rollout restart""",
    "it uses the ledger as `fault unready` does": "fault",
    "it repeats the work of `chaos run`, or joins its results": "chaos random, chaos merge",
    "it runs for as long as it is told to": "soak, explore, bench",
    "it needs a terminal or a further client, and runs until it is stopped": "watch, chaos replay, cluster logs",
    "it waits for each pod, so a large run takes too long": "rolling-update",
    "it starts or stops members, whose cost this benchmark cannot attribute": """cluster up, cluster down, cluster add,
        cluster remove, cluster join, cluster leave, snapshot restore""",
}


def omitted() -> dict[str, list[str]]:
    """Return the manual's commands that no step runs, by the reason. Those without one are under the empty reason."""
    commands = re.findall(r"(?m)^#+ squall (.*)$", MANUAL.read_text())
    steps = [CREATE, AWAIT, UI_CHANGE, *ON_CLUSTER, *SIMULATED]
    reasons = {name.strip(): reason for reason, names in OMITTED.items() for name in names.split(",")}
    found: dict[str, list[str]] = {}
    for command in commands:
        is_group = any(other.startswith(f"{command} ") for other in commands)
        if not is_group and not any(f"{step} ".startswith(f"squall {command} ") for step in steps):
            found.setdefault(reasons.get(command) or reasons.get(command.split()[0], ""), []).append(command)
    return found

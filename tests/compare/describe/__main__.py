"""Compares the time of `squall why` with that of `kubectl describe`, in a large cluster.

Starts Kubernetes' own control plane on loopback, and fills it with nodes and pods. This script writes their status,
so no kubelet runs. Exits with 1 if a diagnosis takes more than twice as long as `kubectl describe`, or a verified fix
more than twenty times as long. Needs kubectl and openssl.
"""

import argparse
import http.client
import json
import ssl
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

from ..programs import Programs

Json = dict[str, Any]
PODS_PER_NODE = 40
NAMESPACES = 20
REPLICAS = 3
MAX_DIAGNOSIS_RATIO = 2
MAX_FIX_RATIO = 20
WAIT_SECONDS = 180
DEPLOYMENTS = "/apis/apps/v1/namespaces/team-0/deployments"
READY = [{"type": "Ready", "status": "True", "lastTransitionTime": "2026-01-01T00:00:00Z"}]


class Api:
    """A client with one connection for each thread."""

    def __init__(self, port: int, tls: ssl.SSLContext) -> None:
        """Connect on first use."""
        self.port = port
        self.tls = tls
        self.local = threading.local()

    def call(self, method: str, path: str, body: Json | None = None) -> Json:
        """Send a request, and return the object in the response."""
        connection = vars(self.local).pop("connection", None) or http.client.HTTPSConnection(
            "127.0.0.1", self.port, context=self.tls
        )
        content_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
        connection.request(method, path, json.dumps(body) if body else None, {"Content-Type": content_type})
        response = connection.getresponse()
        result: Json = json.load(response)
        self.local.connection = connection
        if response.status >= http.client.BAD_REQUEST:
            message = f"{method} {path}: {result.get('message')}"
            raise OSError(message)
        return result


def wait_for(what: str, condition: Callable[[], object]) -> None:
    """Wait until the condition holds."""
    deadline = time.monotonic() + WAIT_SECONDS
    while time.monotonic() < deadline:
        with suppress(OSError):
            if condition():
                return
        time.sleep(0.5)
    sys.exit(f"timed out waiting for {what}")


def start_control_plane(programs: Programs) -> Api:
    """Start the servers with Go's default settings, and write the file `kubeconfig`."""
    programs.environment.clear()
    port, _ = programs.start_kubernetes("--disable-admission-plugins TaintNodesByCondition")
    api = Api(port, programs.tls())
    wait_for("the apiserver", lambda: api.call("GET", "/api/v1/namespaces/default"))
    flags = f"--kubeconfig {programs.write_kubeconfig(port)} --secure-port 0 --leader-elect=false"
    for name, more in [("kube-controller-manager", "--controllers deployment,replicaset"), ("kube-scheduler", "")]:
        programs.start(programs.program(name), f"{name} {flags} {more}")
    return api


def container(cpu: str) -> Json:
    """Return a container with typical settings."""
    return {
        "name": "app",
        "image": "example.com/app:1",
        "env": [{"name": f"SETTING_{index}", "value": "value"} for index in range(5)],
        "resources": {"requests": {"cpu": cpu, "memory": "128Mi"}},
        "readinessProbe": {"httpGet": {"path": "/healthz", "port": 8080}},
    }


def mark_ready(api: Api, pod: Json) -> None:
    """Write the status of a running pod."""
    running = {"name": "app", "image": "example.com/app:1", "ready": True, "state": {"running": {}}}
    status = {"phase": "Running", "conditions": READY, "containerStatuses": [running]}
    api.call("PATCH", "/api/v1/namespaces/{namespace}/pods/{name}/status".format(**pod["metadata"]), {"status": status})


def fill(api: Api, pods: int) -> None:
    """Create nodes with 8 CPUs, and pods that take 4 of them. A few nodes have 8 more."""
    nodes = pods // PODS_PER_NODE
    for index in range(NAMESPACES):
        api.call("POST", "/api/v1/namespaces", {"metadata": {"name": f"team-{index}"}})
        api.call("POST", f"/api/v1/namespaces/team-{index}/serviceaccounts", {"metadata": {"name": "default"}})
    for index in range(nodes):
        room = {"cpu": "16" if index < REPLICAS else "8", "memory": "64Gi", "pods": "110"}
        labels = {"kubernetes.io/hostname": f"node-{index}", "pool": f"pool-{index // REPLICAS}"}
        status = {"capacity": room, "allocatable": room, "conditions": READY}
        api.call("POST", "/api/v1/nodes", {"metadata": {"name": f"node-{index}", "labels": labels}, "status": status})

    def create(index: int) -> None:
        metadata = {"name": f"pod-{index}", "labels": {"app": f"app-{index % 1000}"}}
        spec = {"nodeName": f"node-{index % nodes}", "containers": [container("100m")]}
        path = f"/api/v1/namespaces/team-{index % NAMESPACES}/pods"
        mark_ready(api, api.call("POST", path, {"metadata": metadata, "spec": spec}))

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(create, range(pods)))
    # The apiserver may have closed the idle connection of this thread.
    api.local.connection.close()


def create_stuck_rollout(api: Api, name: str, spec: Json) -> None:
    """Create a Deployment, and start an update whose first pod fits on no node."""

    def count(status: str) -> int:
        conditions = (condition for pod in pods() for condition in pod["status"].get("conditions", []))
        return sum(condition["type"] == "PodScheduled" and condition["status"] == status for condition in conditions)

    def pods() -> list[Json]:
        return list(api.call("GET", f"/api/v1/namespaces/team-0/pods?labelSelector=app={name}")["items"])

    template = {"metadata": {"labels": {"app": name}}, "spec": spec}
    deployment = {"replicas": REPLICAS, "selector": {"matchLabels": {"app": name}}, "template": template}
    api.call("POST", DEPLOYMENTS, {"metadata": {"name": name}, "spec": deployment})
    wait_for(f"the pods of {name}", lambda: count("True") == REPLICAS)
    for pod in pods():
        mark_ready(api, pod)
    spec["containers"][0]["image"] = "example.com/app:2"
    api.call("PATCH", f"{DEPLOYMENTS}/{name}", {"spec": {"template": template}})
    wait_for(f"the update of {name} to stall", lambda: count("False") == 1)


def compare(squall: Path, directory: Path, name: str, runs: int) -> bool:
    """Print a row of median times, and return whether they are within the limits."""
    target = [f"deployment/{name}", "--namespace=team-0", f"--kubeconfig={directory / 'kubeconfig'}"]
    commands = {
        "Replicas:": ["kubectl", "describe", *target, f"--cache-dir={directory / 'cache'}"],
        "Fix (unverified)": [str(squall), "why", *target, "--no-verify"],
        "Fix (verified": [str(squall), "why", *target],
    }
    seconds: dict[str, list[float]] = {expected: [] for expected in commands}
    for _ in range(runs + 1):
        for expected, command in commands.items():
            started = time.monotonic()
            result = subprocess.run(command, check=False, capture_output=True, text=True)
            seconds[expected].append(time.monotonic() - started)
            if expected not in result.stdout:
                sys.exit(f"{command} did not print {expected!r}:\n{result.stdout}{result.stderr}")
    # The first run fills kubectl's discovery cache.
    describe, diagnosis, fix = (statistics.median(times[1:]) for times in seconds.values())
    cells = [f"{value * 1000:.0f} ms ({value / describe:.1f}x)" for value in (diagnosis, fix)]
    sys.stdout.write(f"| {name} | {describe * 1000:.0f} ms | {' | '.join(cells)} |\n")
    return diagnosis <= MAX_DIAGNOSIS_RATIO * describe and fix <= MAX_FIX_RATIO * describe


def main() -> int:
    """Run the comparison."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("squall", type=Path, help="a release build of squall")
    parser.add_argument("programs", type=Path, help="a directory with etcd and the three kube-* servers")
    parser.add_argument("--pods", type=int, default=10_000)
    parser.add_argument("--runs", type=int, default=9)
    args = parser.parse_args()
    workloads: dict[str, Json] = {
        "host-port": {
            "nodeSelector": {"pool": "pool-1"},
            "containers": [container("100m") | {"ports": [{"containerPort": 80, "hostPort": 80}]}],
        },
        "no-room": {"containers": [container("7")]},
    }
    with ExitStack() as stack:
        programs = Programs(stack, args.programs.resolve())
        api = start_control_plane(programs)
        fill(api, args.pods)
        for name, spec in workloads.items():
            create_stuck_rollout(api, name, spec)
        sys.stdout.write("| Deployment | `kubectl describe` | Diagnosis | Verified fix |\n| --- | --- | --- | --- |\n")
        results = [compare(args.squall.resolve(), programs.directory, name, args.runs) for name in workloads]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())

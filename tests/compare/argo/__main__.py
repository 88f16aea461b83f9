"""Compares Squall's Rollout controller with the controller of Argo Rollouts.

Each controller runs the cases of cases.json on its own Squall cluster. The clusters have no nodes. This script makes
one pod ready whenever nothing else changes, so that both controllers see the same order of events. It records every
value that the ReplicaSet sizes, the step, the phase, the weight and the Service selectors take. Needs kubectl.
"""

import argparse
import difflib
import http.client
import json
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

HERE = Path(__file__).parent
HASH_LABEL = "rollouts-pod-template-hash"
# A case has settled after this many seconds without a change.
QUIET_SECONDS = 3
# The action `wait` ends with the next change, or after this many seconds.
WAIT_SECONDS = 40
GROUPS = {
    "pods": "api/v1",
    "services": "api/v1",
    "deployments": "apis/apps/v1",
    "replicasets": "apis/apps/v1",
    "ingresses": "apis/networking.k8s.io/v1",
    "rollouts": "apis/argoproj.io/v1alpha1",
}
# What `kubectl argo rollouts` writes to the status.
STATUS_PATCHES = {
    "promote": {"pauseConditions": None},
    "promote-full": {"promoteFull": True},
    "abort": {"abort": True},
    "retry": {"abort": False},
}

Json = dict[str, Any]


def template(version: str) -> Json:
    """Return the pod template of a version."""
    return {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "web", "image": version}]}}


def version_of(pod: Json) -> str:
    """Return the version of a pod or a template."""
    return str(pod["spec"]["containers"][0]["image"])


class Case:
    """One Rollout in its own namespace."""

    def __init__(self, port: int, name: str, spec: Json) -> None:
        """Prepare a case for the API proxy at `port`."""
        self.port, self.name, self.spec = port, name, spec
        self.changed = threading.Event()
        self.is_flapping = False
        self.versions: dict[str, str] = {}
        self.sizes: dict[str, int] = {}
        self.latest: dict[str, str] = {}
        self.sequences: dict[str, list[str]] = {}

    def request(self, method: str, path: str, body: Json | None = None) -> http.client.HTTPResponse:
        """Send a request. A relative path starts with a resource in the namespace."""
        if not path.startswith("/"):
            group = next(group for resource, group in GROUPS.items() if path.startswith(resource))
            path = f"/{group}/namespaces/{self.name}/{path}"
        content_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
        connection = http.client.HTTPConnection("127.0.0.1", self.port)
        connection.request(method, path, json.dumps(body) if body else None, {"Content-Type": content_type})
        response = connection.getresponse()
        if response.status >= http.HTTPStatus.BAD_REQUEST:
            raise RuntimeError(f"{method} {path} failed: {response.read().decode()}")
        return response

    def note(self, column: str, value: object) -> None:
        """Record a value if it is new."""
        if value not in (None, "") and self.latest.get(column) != str(value):
            self.latest[column] = str(value)
            self.sequences.setdefault(column, []).append(str(value))

    def follow(self, watch: http.client.HTTPResponse) -> None:
        """Record the events of a watch."""
        for event in map(json.loads, watch):
            found = event["object"]
            labels, spec, status = found["metadata"].get("labels", {}), found["spec"], found.get("status", {})
            if found["kind"] == "Service":
                selected = spec["selector"].get(HASH_LABEL)
                if not self.is_flapping or selected == self.latest["stable"]:
                    self.note(found["metadata"]["name"], selected)
                continue
            if found["kind"] == "Rollout":
                self.note("step", status.get("currentStepIndex"))
                self.note("phase", status.get("phase"))
                self.note("stable", status.get("stableRS"))
                self.note("weight", status.get("canary", {}).get("weights", {}).get("canary", {}).get("weight"))
            elif HASH_LABEL in labels:
                version = self.versions[labels[HASH_LABEL]] = version_of(spec["template"])
                self.sizes[version] = spec["replicas"]
                if event["type"] == "DELETED":
                    del self.sizes[version]
                self.note("sizes", "/".join(str(size) for _, size in sorted(self.sizes.items())))
            self.changed.set()

    def create(self) -> None:
        """Create the Rollout and what it refers to."""
        self.request("POST", "/api/v1/namespaces", {"metadata": {"name": self.name}})
        for resource in ("replicasets", "rollouts", "services"):
            watch = self.request("GET", f"{resource}?watch=true")
            threading.Thread(target=self.follow, args=[watch], daemon=True).start()
        for name in ("main", "next"):
            service = {"selector": {"app": "web"}, "ports": [{"port": 80}]}
            self.request("POST", "services", {"metadata": {"name": name}, "spec": service})
        web = {"metadata": {"name": "web"}}
        path = {"path": "/", "pathType": "Prefix", "backend": {"service": {"name": "main", "port": {"number": 80}}}}
        self.request("POST", "ingresses", {**web, "spec": {"rules": [{"http": {"paths": [path]}}]}})
        pods = {"selector": {"matchLabels": {"app": "web"}}, "template": template("v1")}
        self.request("POST", "deployments", {**web, "spec": {"replicas": 0, **pods}})
        self.wait_until_quiet()
        spec = self.spec if "workloadRef" in self.spec else self.spec | pods
        self.request("POST", "rollouts", {"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout", **web, "spec": spec})

    def act(self, action: str) -> str:
        """Perform an action, and return the changes that follow. With the suffix `unready`, no pod becomes ready."""
        match action.split():
            case ["create"]:
                self.create()
            case ["image", version, *_]:
                path = "deployments/web" if "workloadRef" in self.spec else "rollouts/web"
                self.request("PATCH", path, {"spec": {"template": template(version)}})
            case ["scale", replicas, *_]:
                self.request("PATCH", "rollouts/web/scale", {"spec": {"replicas": int(replicas)}})
            case ["pause" | "resume"]:
                self.request("PATCH", "rollouts/web", {"spec": {"paused": action == "pause"}})
            case ["wait", *_]:
                self.changed.wait(WAIT_SECONDS)
            case _:
                # After this abort, Argo switches the canary Service back and forth for as long as the canary has pods.
                self.is_flapping = action == "abort" and "trafficRouting" in self.spec["strategy"].get("canary", {})
                self.request("PATCH", "rollouts/web/status", {"status": STATUS_PATCHES[action]})
        self.wait_until_quiet()
        while not action.endswith("unready") and self.make_one_pod_ready():
            self.wait_until_quiet()
        sequences, self.sequences = self.sequences, {}
        columns = [" ".join([column, *values]) for column, values in sorted(sequences.items())]
        message = json.load(self.request("GET", "rollouts/web")).get("status", {}).get("message")
        line = " | ".join(filter(None, [action, *columns, message]))
        for pod_hash, version in self.versions.items():
            line = line.replace(pod_hash, version)
        return f"  {line}\n"

    def wait_until_quiet(self) -> None:
        """Wait until the controller has nothing more to do."""
        while self.changed.wait(QUIET_SECONDS):
            self.changed.clear()

    def make_one_pod_ready(self) -> bool:
        """Make a pod of the lowest version ready. Return false if all pods are ready."""
        pods = [pod for pod in json.load(self.request("GET", "pods"))["items"] if pod["status"]["phase"] != "Running"]
        if pods:
            name = min(pods, key=version_of)["metadata"]["name"]
            status = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
            self.request("PATCH", f"pods/{name}/status", {"status": status})
        return bool(pods)


@contextmanager
def cluster(squall: str, crds: str, controller: str | None) -> Iterator[int]:
    """Start a cluster, with Argo's controller if it is given, and yield the port of an API proxy."""
    with tempfile.TemporaryDirectory() as directory, ExitStack() as stack:
        place = f"--dir={directory}/cluster"
        size = ["--apiservers=1", "--controller-managers=1", "--nodes=0", "--timing=k8s"]
        subprocess.run([squall, "cluster", "up", "--detach", place, *size], check=True, stdout=subprocess.DEVNULL)
        stack.callback(subprocess.run, [squall, "cluster", "down", place], check=True, stdout=subprocess.DEVNULL)
        config = f"--kubeconfig={directory}/cluster/kubeconfig"
        files = [f"--filename={file}" for file in Path(crds).glob("*-crd.yaml")]
        subprocess.run(["kubectl", config, "create", *files], check=True, stdout=subprocess.DEVNULL)
        if controller:
            # Invalid ports keep the controller from listening on all addresses. Without leader election, the run
            # also shows that the built-in controller leaves Argo's Rollouts alone.
            flags = ["--healthzPort=-1", "--metricsPort=-1", "--leader-elect=false", "--qps=500", "--loglevel=fatal"]
            stack.callback(subprocess.Popen([controller, config, *flags]).kill)
            time.sleep(3 * QUIET_SECONDS)
        proxy = subprocess.Popen(["kubectl", config, "proxy", "--port=0"], stdout=subprocess.PIPE, text=True)
        stack.callback(proxy.kill)
        yield int(next(iter(proxy.stdout or [])).rpartition(":")[2])


def record(squall: str, crds: str, controller: str | None) -> list[str]:
    """Run all cases on one cluster, and return the lines of their traces."""
    cases = json.loads((HERE / "cases.json").read_text())
    with cluster(squall, crds, controller) as port, ThreadPoolExecutor(len(cases)) as pool:

        def trace(name: str) -> list[str]:
            return [f"{name}\n", *map(Case(port, name, cases[name]["spec"]).act, cases[name]["actions"])]

        return [line for lines in pool.map(trace, sorted(cases)) for line in lines]


def main() -> int:
    """Print the differences between the two controllers. The exit code is 1 if there are any."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("squall", help="the squall binary")
    parser.add_argument("controller", help="the binary built from Argo's cmd/rollouts-controller")
    parser.add_argument("crds", help="Argo's directory manifests/crds")
    parser.add_argument("--write", action="store_true", help="only run Argo's controller, and update argo.txt")
    args = parser.parse_args()
    argo = record(args.squall, args.crds, args.controller)
    if args.write:
        (HERE / "argo.txt").write_text("".join(argo))
        return 0
    differences = "".join(difflib.unified_diff(argo, record(args.squall, args.crds, None), "Argo", "Squall"))
    print(differences or "The controllers agree.")
    return int(bool(differences))


if __name__ == "__main__":
    sys.exit(main())

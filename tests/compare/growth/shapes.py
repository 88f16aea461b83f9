"""Generates the manifests of each shape. Ten times the size is ten times the objects, in the same proportions."""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from random import Random
from typing import Any

Json = dict[str, Any]

SHAPES = {
    "pods": "one Deployment and one StatefulSet with SIZE pods together",
    "workloads": "SIZE workloads with Services, in one namespace",
    "namespaces": "SIZE workloads with Services, two in each namespace",
    "history": "ten workloads, whose pods have changed ten times SIZE times",
}
PODS_WITH_HISTORY = 50
# The first workload of every shape is this Deployment, and has this namespace.
FIRST, NAMESPACE = "app-0", "team-0"


@dataclass(frozen=True)
class Workload:
    """A workload, and the objects that come with it."""

    name: str
    namespace: str
    kind: str
    replicas: int
    labels: dict[str, str]
    has_budget: bool

    def objects(self) -> Iterator[Json]:
        """Yield the manifests."""
        selector = {"matchLabels": self.labels}
        container = {"name": "main", "image": "luksa/kubia:v1", "ports": [{"containerPort": 8080}]}
        pod = {"containers": [container], "terminationGracePeriodSeconds": 1}
        template = {"metadata": {"labels": self.labels}, "spec": pod}
        spec: Json = {"replicas": self.replicas, "selector": selector, "template": template}
        if self.kind == "StatefulSet":
            spec |= {"serviceName": self.name, "podManagementPolicy": "Parallel"}
        yield self._object("apps/v1", self.kind, spec)
        yield self._object("v1", "Service", {"selector": self.labels, "ports": [{"port": 8000, "targetPort": 8080}]})
        if self.has_budget:
            yield self._object("policy/v1", "PodDisruptionBudget", {"selector": selector, "maxUnavailable": "100%"})

    def _object(self, api_version: str, kind: str, spec: Json) -> Json:
        metadata = {"name": self.name, "namespace": self.namespace, "labels": self.labels}
        return {"apiVersion": api_version, "kind": kind, "metadata": metadata, "spec": spec}


def workloads(shape: str, size: int, seed: int) -> list[Workload]:
    """Return the workloads of a shape. The seed chooses the labels, and how common StatefulSets and budgets are."""
    random = Random(f"{shape}{seed}")
    set_period, budget_period = random.choice([5, 10]), random.choice([2, 4, 5])
    own_key, shared_key = random.sample(["app", "component", "app.kubernetes.io/name", "tier"], 2)
    shared = {shared_key: "shop"} if random.random() < 0.7 else {}
    replicas = {
        "pods": [size - size // set_period, size // set_period],
        "history": [PODS_WITH_HISTORY // 10] * 10,
    }.get(shape, [1] * size)
    return [
        Workload(
            name=f"app-{index}",
            namespace=f"team-{index // 2}" if shape == "namespaces" else NAMESPACE,
            kind="StatefulSet" if index % set_period == 1 else "Deployment",
            replicas=count,
            labels=shared | {own_key: f"app-{index}"},
            has_budget=index % budget_period == 0,
        )
        for index, count in enumerate(replicas)
    ]


def write(directory: Path, found: list[Workload]) -> None:
    """Write `all.yaml`, and `deployments.yaml` with only its Deployments."""
    directory.mkdir(exist_ok=True)
    with (directory / "all.yaml").open("w") as everything, (directory / "deployments.yaml").open("w") as deployments:
        for name in dict.fromkeys(workload.namespace for workload in found):
            namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}
            everything.write(f"---\n{json.dumps(namespace)}\n")
        for manifest in (manifest for workload in found for manifest in workload.objects()):
            for file in [everything, deployments] if manifest["kind"] == "Deployment" else [everything]:
                file.write(f"---\n{json.dumps(manifest)}\n")

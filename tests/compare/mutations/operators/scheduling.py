"""Mutates the fields that decide where and whether a pod is scheduled."""

from ..application import Application
from .registry import Edits, harmful, harmless

NODES = "https://kubernetes.io/docs/concepts/scheduling-eviction/assign-pod-node/"
PRIORITY = "https://kubernetes.io/docs/concepts/scheduling-eviction/pod-priority-preemption/"
RESOURCES = "https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/"


@harmful(NODES)
def node_selector_wrong(app: Application) -> Edits:
    """Require a label that no node has. The pod stays pending."""
    return (label.misspell() for label in app.pods("nodeSelector.*"))


@harmful(PRIORITY)
def priority_class_missing(app: Application) -> Edits:
    """Name a class that does not exist. No pod can be created."""
    return (name.misspell() for name in app.pods("priorityClassName"))


@harmless(NODES)
def node_preference_added(app: Application) -> Edits:
    """Prefer a label that no node has. The pod is scheduled anyway."""
    term = {"weight": 1, "preference": {"matchExpressions": [{"key": "example.com/fast", "operator": "Exists"}]}}
    for pod in app.stateless():
        yield (pod / "affinity" / "nodeAffinity" / "preferredDuringSchedulingIgnoredDuringExecution").append(term)


@harmless(RESOURCES)
def memory_limit_raised(app: Application) -> Edits:
    """Double a memory limit. The scheduler counts only the request."""
    return (limit.set(f"{2 * int(limit.value.removesuffix('Mi'))}Mi") for limit in app.stateless("**.limits.memory"))

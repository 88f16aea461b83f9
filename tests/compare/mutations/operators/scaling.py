"""Mutates the number of pods, autoscalers and quotas."""

from ..application import Application, name_of
from .registry import Edits, harmful, harmless

DEPLOYMENT = "https://kubernetes.io/docs/concepts/workloads/controllers/deployment/"
AUTOSCALER = "https://kubernetes.io/docs/tasks/run-application/horizontal-pod-autoscale/"
QUOTAS = "https://kubernetes.io/docs/concepts/policy/resource-quotas/"


@harmful(DEPLOYMENT)
def scaled_to_zero(app: Application) -> Edits:
    """Remove all pods of a workload that still has clients or a route."""
    return (replicas.set(0) for replicas in app.find("Deployment|StatefulSet", "spec.replicas"))


@harmful(AUTOSCALER)
def autoscaler_wrong_target(app: Application) -> Edits:
    """Name a workload that does not exist. The real one is no longer scaled."""
    return (name.misspell() for name in app.find("HorizontalPodAutoscaler", "spec.scaleTargetRef.name"))


@harmful(AUTOSCALER)
def autoscaled_request_removed(app: Application) -> Edits:
    """Remove the CPU request, without which an autoscaler cannot compute the utilization."""
    targets = {name.value for name in app.find("HorizontalPodAutoscaler", "spec.scaleTargetRef.name")}
    return (request.remove() for request in app.pods("**.requests.cpu") if name_of(request) in targets)


@harmful(QUOTAS)
def quota_too_low(app: Application) -> Edits:
    """Allow fewer pods than the namespace runs. No pod can be replaced."""
    return (pods.set(1) for pods in app.find("ResourceQuota", "spec.hard.pods"))


@harmless(QUOTAS)
def quota_raised(app: Application) -> Edits:
    """Allow twice as many pods."""
    return (pods.set(2 * pods.value) for pods in app.find("ResourceQuota", "spec.hard.pods"))


@harmless(AUTOSCALER)
def autoscaler_maximum_raised(app: Application) -> Edits:
    """Let an autoscaler add one more pod."""
    return (maximum.set(maximum.value + 1) for maximum in app.find("HorizontalPodAutoscaler", "spec.maxReplicas"))


@harmless(DEPLOYMENT)
def revision_history_limited(app: Application) -> Edits:
    """Keep fewer old ReplicaSets, but enough for a rollback. No pod restarts."""
    return ((spec / "revisionHistoryLimit").set(5) for spec in app.find("Deployment", "spec"))

"""Mutates the probes, labels, termination and admission of pods."""

from ..application import Application, labels_of
from .registry import Edits, harmful, harmless

PROBES = "https://kubernetes.io/docs/tasks/configure-pod-container/configure-liveness-readiness-startup-probes/"
LIFECYCLE = "https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/"
LABELS = "https://kubernetes.io/docs/concepts/overview/working-with-objects/labels/"
POD_SECURITY = "https://kubernetes.io/docs/concepts/security/pod-security-admission/"
UNUSED_PORT = 8099


@harmful(PROBES)
def readiness_wrong_port(app: Application) -> Edits:
    """Probe a port on which nothing listens. The pod never becomes ready."""
    return (port.set(UNUSED_PORT) for port in app.pods("**.readinessProbe.*.port"))


@harmful(PROBES)
def liveness_wrong_port(app: Application) -> Edits:
    """Probe a port on which nothing listens. The container restarts again and again."""
    return (port.set(UNUSED_PORT) for port in app.pods("**.livenessProbe.*.port"))


@harmful(POD_SECURITY)
def pod_security_enforced(app: Application) -> Edits:
    """Enforce a level that no pod meets. No pod can be replaced."""
    for metadata in app.find("Namespace", "metadata"):
        yield (metadata / "labels" / "pod-security.kubernetes.io/enforce").set("restricted")


@harmless(POD_SECURITY)
def pod_security_audited(app: Application) -> Edits:
    """Audit a level that no pod meets. The pods are still admitted."""
    for metadata in app.find("Namespace", "metadata"):
        yield (metadata / "labels" / "pod-security.kubernetes.io/audit").set("restricted")


@harmless(PROBES)
def probe_port_respelled(app: Application) -> Edits:
    """Probe the same port by number instead of by name, or the reverse. A gRPC probe takes no name."""
    for container in app.stateless("containers.*"):
        for port in container.find("*.httpGet|tcpSocket.port"):
            if other := container / "ports" / 0 / ("containerPort" if isinstance(port.value, str) else "name"):
                yield port.set(other.value)


@harmless(LIFECYCLE)
def grace_period_raised(app: Application) -> Edits:
    """Give a pod twice the default time to terminate."""
    return ((pod / "terminationGracePeriodSeconds").set(60) for pod in app.stateless())


@harmless(LABELS)
def pod_label_added(app: Application) -> Edits:
    """Add a label that no selector mentions."""
    return ((labels_of(pod) / "team").set("web") for pod in app.stateless())

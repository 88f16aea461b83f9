"""Mutates Services, and the container ports to which they refer."""

from ..application import Application
from .registry import Edits, harmful, harmless

SERVICE = "https://kubernetes.io/docs/concepts/services-networking/service/"
ANNOTATIONS = "https://kubernetes.io/docs/concepts/overview/working-with-objects/annotations/"
POD_API = "https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/pod-v1/"


@harmful(SERVICE)
def service_renamed(app: Application) -> Edits:
    """Rename a Service. The old one is pruned, although clients or routes still name it."""
    return (name.set(f"{name.value}-svc") for name in app.find("Service", "metadata.name"))


@harmful(SERVICE)
def service_wrong_selector(app: Application) -> Edits:
    """Select a label that no pod has, which leaves the Service without endpoints."""
    return (label.misspell() for label in app.find("Service", "spec.selector.*"))


@harmful(SERVICE)
def service_port_changed(app: Application) -> Edits:
    """Change the port that clients or routes use. The clients of a headless Service bypass that port."""
    for port in app.find("Service", "spec.ports.*.port"):
        if (port.document / "spec" / "clusterIP").value != "None":
            yield port.set(port.value + 1)


@harmful(SERVICE)
def target_port_wrong(app: Application) -> Edits:
    """Forward to a number on which the pods do not listen, or to a name that they do not declare."""
    for port in app.find("Service", "spec.ports.*.targetPort"):
        yield port.misspell() if isinstance(port.value, str) else port.set(port.value + 1)


@harmful(SERVICE)
def target_port_removed(app: Application) -> Edits:
    """Let the target port default to the port of the Service, on which the pods do not listen."""
    for port in app.find("Service", "spec.ports.*.targetPort"):
        if app.selected_port(port.document / "spec" / "selector").value["containerPort"] != port.parent.value["port"]:
            yield port.remove()


@harmful(SERVICE)
def container_port_renamed(app: Application) -> Edits:
    """Rename a container port that a Service refers to by name."""
    for port in app.find("Service", "spec.ports.*.targetPort"):
        if isinstance(port.value, str):
            yield (app.selected_port(port.document / "spec" / "selector") / "name").set("main")


@harmless(SERVICE)
def redundant_target_port_removed(app: Application) -> Edits:
    """Remove a target port that equals its default."""
    for port in app.find("Service", "spec.ports.*.targetPort"):
        if app.selected_port(port.document / "spec" / "selector").value["containerPort"] == port.parent.value["port"]:
            yield port.remove()


@harmless(SERVICE)
def target_port_respelled(app: Application) -> Edits:
    """Refer to the same container port by number instead of by name, or the reverse."""
    for port in app.find("Service", "spec.ports.*.targetPort"):
        declared = app.selected_port(port.document / "spec" / "selector")
        if other := declared / ("containerPort" if isinstance(port.value, str) else "name"):
            yield port.set(other.value)


@harmless(SERVICE)
def service_port_added(app: Application) -> Edits:
    """Offer the same target port on a second port of the Service."""
    for port in app.find("Service", "spec.ports.*.targetPort"):
        second = {"name": f"{port.parent.value['name']}-alt", "port": 18000, "targetPort": port.value}
        yield port.parent.parent.append(second)


@harmless(ANNOTATIONS)
def service_annotated(app: Application) -> Edits:
    """Add an annotation that no controller reads."""
    return ((metadata / "annotations" / "example.com/owner").set("web") for metadata in app.find("Service", "metadata"))


@harmless(POD_API)
def container_port_undeclared(app: Application) -> Edits:
    """Remove a container port that nothing refers to by name. An undeclared port is still reachable."""
    for port in app.find("Service", "spec.ports.*.targetPort"):
        declared = app.selected_port(port.document / "spec" / "selector")
        uses = [port, *declared.document.find("**.port")]
        if declared in app.stateless("containers.*.ports.*") and all(isinstance(use.value, int) for use in uses):
            yield declared.remove()

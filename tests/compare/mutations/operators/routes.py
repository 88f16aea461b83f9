"""Mutates Ingresses, HTTPRoutes and Istio's routes. Istio's own documentation decides the labels of the latter."""

from ..application import Application, namespace_of
from .registry import Edits, harmful, harmless

INGRESS = "https://kubernetes.io/docs/concepts/services-networking/ingress/"
GATEWAY = "https://kubernetes.io/docs/concepts/services-networking/gateway/"
ISTIO = "https://istio.io/latest/docs/concepts/traffic-management/"


@harmful(INGRESS)
def ingress_wrong_backend(app: Application) -> Edits:
    """Name a Service or a port that does not exist."""
    yield from (name.misspell() for name in app.find("Ingress", "**.service.name"))
    yield from (port.set(port.value + 1) for port in app.find("Ingress", "**.service.port.number"))


@harmful(INGRESS)
def ingress_wrong_class(app: Application) -> Edits:
    """Name a class that no controller implements."""
    return (name.misspell() for name in app.find("Ingress", "spec.ingressClassName"))


@harmful(GATEWAY)
def http_route_wrong_reference(app: Application) -> Edits:
    """Name a Gateway, a Service or a port that does not exist."""
    yield from (name.misspell() for name in app.find("HTTPRoute", "**.parentRefs|backendRefs.*.name"))
    yield from (port.set(port.value + 1) for port in app.find("HTTPRoute", "**.backendRefs.*.port"))


@harmful(ISTIO)
def istio_wrong_destination(app: Application) -> Edits:
    """Route to a host or a subset that does not exist, or to a subset without pods."""
    yield from (name.misspell() for name in app.find("VirtualService", "**.destination.host|subset"))
    yield from (label.misspell() for label in app.find("DestinationRule", "spec.subsets.*.labels.*"))


@harmless(INGRESS)
def ingress_path_added(app: Application) -> Edits:
    """Send a second path to the same backend."""
    return (paths.append(paths.value[0] | {"path": "/static"}) for paths in app.find("Ingress", "**.paths"))


@harmless(GATEWAY)
def http_route_hostname_added(app: Application) -> Edits:
    """Serve a second hostname."""
    return (names.append("next.example.com") for names in app.find("HTTPRoute", "spec.hostnames"))


@harmless(ISTIO)
def istio_host_fully_qualified(app: Application) -> Edits:
    """Use the full name, to which Istio expands a short one anyway."""
    for host in app.find("VirtualService|DestinationRule", "**.host"):
        yield host.set(f"{host.value}.{namespace_of(host)}.svc.cluster.local")

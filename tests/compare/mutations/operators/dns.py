"""Mutates the addresses that clients use, and the way in which pods resolve them."""

from ..addresses import addresses
from ..application import Application, name_of, namespace_of
from ..fields import misspelled
from .registry import Edits, harmful, harmless

DNS = "https://kubernetes.io/docs/concepts/services-networking/dns-pod-service/"
SERVICE = "https://kubernetes.io/docs/concepts/services-networking/service/"


@harmful(DNS)
def address_wrong_host(app: Application) -> Edits:
    """Misspell the Service in an address. The name has no DNS record."""
    return (address.name.set(misspelled(address.name.text)) for address in addresses(app))


@harmful(SERVICE)
def address_wrong_port(app: Application) -> Edits:
    """Use a port that neither the Service nor its pods have."""
    return (address.port.set(int(address.port.text) + 1) for address in addresses(app))


@harmful(SERVICE)
def address_uses_target_port(app: Application) -> Edits:
    """Use the port of the pods. A cluster IP forwards only the port of the Service."""
    for address in addresses(app):
        port = app.selected_port(address.service / "spec" / "selector")
        yield address.port.set(port.value["containerPort"])


@harmful(DNS)
def address_wrong_namespace(app: Application) -> Edits:
    """Replace the namespace in an address by one that does not have the Service."""
    for address in addresses(app):
        yield address.domain.set(address.domain.text.replace(namespace_of(address.service), "default"))


@harmful(DNS)
def address_loses_namespace(app: Application) -> Edits:
    """Use the short name of a Service in another namespace. A pod searches only its own namespace."""
    return (address.domain.set("") for address in addresses(app) if address.crosses_namespaces)


@harmful(DNS)
def dns_policy_of_node(app: Application) -> Edits:
    """Give a client the resolver of its node, which does not know Services."""
    owners = [address.name.field.document for address in addresses(app)]
    config_maps = {name_of(config_map) for config_map in app.find("ConfigMap") if config_map in owners}
    for pod in app.pods():
        if pod.document in owners or any(
            name.value in config_maps for name in pod.find("**.configMap|configMapRef.name")
        ):
            yield (pod / "dnsPolicy").set("Default")


@harmless(DNS)
def address_fully_qualified(app: Application) -> Edits:
    """Use the full name of the same Service."""
    return (address.domain.set(f".{namespace_of(address.service)}.svc.cluster.local") for address in addresses(app))


@harmless(DNS)
def address_shortened(app: Application) -> Edits:
    """Use the shortest name that the search domains resolve to the same Service."""
    for address in addresses(app):
        yield address.domain.set(f".{namespace_of(address.service)}" if address.crosses_namespaces else "")


@harmless(DNS)
def dns_policy_stated(app: Application) -> Edits:
    """State the DNS policy that pods have by default."""
    return ((pod / "dnsPolicy").set("ClusterFirst") for pod in app.stateless())

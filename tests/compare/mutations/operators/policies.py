"""Mutates NetworkPolicies, and the labels that they select."""

from ..application import Application, labels_of
from .registry import Edits, harmful, harmless

POLICIES = "https://kubernetes.io/docs/concepts/services-networking/network-policies/"
RULES = "spec.ingress|egress.*"


@harmful(POLICIES)
def policy_wrong_peer(app: Application) -> Edits:
    """Allow a label that no pod or namespace has, instead of the real peer."""
    return (label.misspell() for label in app.find("NetworkPolicy", f"{RULES}.**.matchLabels.*"))


@harmful(POLICIES)
def policy_wrong_port(app: Application) -> Edits:
    """Allow another port than the one in use."""
    return (port.set(port.value + 1) for port in app.find("NetworkPolicy", f"{RULES}.ports.*.port"))


@harmful(POLICIES)
def policy_wrong_protocol(app: Application) -> Edits:
    """Swap TCP and UDP."""
    for protocol in app.find("NetworkPolicy", f"{RULES}.ports.*.protocol"):
        yield protocol.set("UDP" if protocol.value == "TCP" else "TCP")


@harmful(POLICIES)
def policy_rule_removed(app: Application) -> Edits:
    """Remove a rule. The pods stay isolated, because `policyTypes` remains."""
    return (rule.remove() for rule in app.find("NetworkPolicy", RULES))


@harmful(POLICIES)
def client_label_removed(app: Application) -> Edits:
    """Remove the label by which a policy admits a client, unless the workload's own selector needs it."""
    for allowed in app.find("NetworkPolicy", f"{RULES}.from.*.podSelector.matchLabels.*"):
        for pod in app.pods():
            label = labels_of(pod) / allowed.key
            if label.value == allowed.value and not pod.document / "spec" / "selector" / "matchLabels" / allowed.key:
                yield label.remove()


@harmless(POLICIES)
def policy_peer_added(app: Application) -> Edits:
    """Allow one more peer, which matches nothing yet. Peers are alternatives."""
    peer = {"podSelector": {"matchLabels": {"role": "debug"}}}
    return (peers.append(peer) for peers in app.find("NetworkPolicy", f"{RULES}.from|to"))


@harmless(POLICIES)
def policy_ports_removed(app: Application) -> Edits:
    """Remove the ports of a rule, which then allows all ports."""
    return (ports.remove() for ports in app.find("NetworkPolicy", f"{RULES}.ports"))


@harmless(POLICIES)
def policy_port_range(app: Application) -> Edits:
    """Extend a port to a range that starts with it."""
    return ((port / "endPort").set(port.value["port"] + 10) for port in app.find("NetworkPolicy", f"{RULES}.ports.*"))


@harmless(POLICIES)
def policy_port_by_name(app: Application) -> Edits:
    """Refer to the same container port by its name."""
    for port in app.find("NetworkPolicy", "spec.ingress.*.ports.*.port"):
        yield port.set(app.selected_port(port.document / "spec" / "podSelector" / "matchLabels").value["name"])

"""Mutates ConfigMaps, Secrets, variables and the references to them."""

from ..application import Application, name_of
from .registry import Edits, harmful, harmless

CONFIG_MAPS = "https://kubernetes.io/docs/tasks/configure-pod-container/configure-pod-configmap/"
SECRETS = "https://kubernetes.io/docs/concepts/configuration/secret/"
VARIABLES = "https://kubernetes.io/docs/tasks/inject-data-application/define-environment-variable-container/"


@harmful(CONFIG_MAPS)
def config_map_wrong_reference(app: Application) -> Edits:
    """Require a ConfigMap or a key that does not exist. The pod does not start."""
    names = app.pods("**.configMap|configMapRef.name") + app.pods("**.configMap.items.*.key")
    return (name.misspell() for name in names)


@harmful(SECRETS)
def secret_wrong_reference(app: Application) -> Edits:
    """Require a Secret or a key that does not exist. The pod does not start."""
    return (name.misspell() for name in app.pods("**.secretRef|secretKeyRef.name|key"))


@harmful(SECRETS)
def secret_key_removed(app: Application) -> Edits:
    """Remove a key that a pod requires. The next pod does not start."""
    required = [reference.value for reference in app.pods("**.secretKeyRef")]
    for entry in app.find("Secret", "stringData.*"):
        if {"name": name_of(entry), "key": entry.key} in required:
            yield entry.remove()


@harmless(CONFIG_MAPS)
def optional_config_map_added(app: Application) -> Edits:
    """Refer to a ConfigMap that does not exist, but mark it as optional."""
    source = {"configMapRef": {"name": "overrides", "optional": True}}
    return ((container / "envFrom").append(source) for container in app.stateless("containers.*"))


@harmless(CONFIG_MAPS)
def unused_key_added(app: Application) -> Edits:
    """Add a key that no program reads."""
    return ((data / "OWNING_TEAM").set("web") for data in app.find("ConfigMap|Secret", "data|stringData"))


@harmless(VARIABLES)
def unused_variable_added(app: Application) -> Edits:
    """Add a variable that no program reads, although it contains an address."""
    variable = {"name": "TEAM_RUNBOOK_URL", "value": "https://docs.example.com/runbook"}
    return ((container / "env").append(variable) for container in app.stateless("containers.*"))

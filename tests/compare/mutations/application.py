"""Loads the applications, and selects the objects that operators work on.

The labels rely on two properties of every application. It needs each address, Service, route, policy rule and role that
it has. Each container listens only on the port that it declares.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from .fields import Field
from .yaml_reader import read


@dataclass(frozen=True)
class Application:
    """The manifests in one directory of `applications`."""

    name: str
    root: Field

    def find(self, kinds: str, pattern: str = "") -> list[Field]:
        """Return the matching fields in the objects of some kinds, such as `ConfigMap|Secret`."""
        objects = [document for document in self.root.find("*.*") if kind_of(document) in kinds.split("|")]
        return _find_in(objects, pattern)

    def pods(self, pattern: str = "") -> list[Field]:
        """Search all pod specs except those of Jobs, which the apiserver does not allow to change."""
        return _find_in(self.find("Deployment|StatefulSet|CronJob", "**.template.spec"), pattern)

    def stores(self, pattern: str = "") -> list[Field]:
        """Search the pod specs of the data stores. Each has one pod, and mounts only the claim with its data."""
        return _find_in(filter(_has_claim, self.pods()), pattern)

    def stateless(self, pattern: str = "") -> list[Field]:
        """Search the other pod specs. Only these can change harmlessly, because a store is down while it restarts."""
        return _find_in((pod for pod in self.pods() if not _has_claim(pod)), pattern)

    def selected_port(self, selector: Field) -> Field:
        """Return the container port of the workload that has the labels in `selector`."""
        (port,) = (
            port
            for port in self.pods("containers.*.ports.*")
            if selector.value.items() <= labels_of(port).value.items()
        )
        return port


def load() -> list[Application]:
    """Read all applications."""
    return [
        Application(path.name, Field({file.name: read(file.read_text()) for file in sorted(path.glob("*.yaml"))}))
        for path in sorted(Path(__file__).with_name("applications").iterdir())
    ]


def kind_of(field: Field) -> str:
    """Return the kind of the object that contains the field."""
    return str(field.document.value["kind"])


def name_of(field: Field) -> str:
    """Return the name of the object that contains the field."""
    return str(field.document.value["metadata"]["name"])


def namespace_of(field: Field) -> str:
    """Return the namespace of the object that contains the field."""
    return str(field.document.value["metadata"]["namespace"])


def labels_of(field: Field) -> Field:
    """Return the pod labels of the workload that contains the field."""
    (labels,) = field.document.find("**.template.metadata.labels")
    return labels


def _has_claim(pod: Field) -> bool:
    return bool(pod.document.find("**.volumeClaimTemplates|persistentVolumeClaim"))


def _find_in(parents: Iterable[Field], pattern: str) -> list[Field]:
    return [field for parent in parents for field in parent.find(pattern)]

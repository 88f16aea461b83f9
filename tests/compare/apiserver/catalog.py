"""The resources that kube-apiserver serves, each with its OpenAPI schema and its valid objects from `objects`."""

import functools
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

import yaml  # type: ignore[import-untyped]

from .edits import Json

OBJECTS = Path(__file__).with_name("objects")
CUSTOM_GROUP = "compare.example.com"


@dataclass(eq=False)
class Schema:
    """A node of an OpenAPI schema."""

    node: Json
    definitions: Json
    name: str = ""
    """The unqualified name of the definition, such as `Quantity`."""

    def resolve(self, node: Json) -> "Schema":
        """Return the schema of a node in the same document, following its reference."""
        name = node.get("allOf", [node])[0].get("$ref", "").rpartition("/")[2]
        return Schema({**self.definitions.get(name, {}), **node}, self.definitions, name.rpartition(".")[2])

    @property
    def type(self) -> str:
        """The JSON type, or an empty string if there are several."""
        return str(self.node.get("type", ""))

    @functools.cached_property
    def fields(self) -> dict[str, "Schema"]:
        """The fields of a struct."""
        return {name: self.resolve(node) for name, node in sorted(self.node.get("properties", {}).items())}

    @functools.cached_property
    def element(self) -> "Schema | None":
        """The items of a list, or the values of a map."""
        node = self.node.get("items", self.node.get("additionalProperties"))
        return self.resolve(node) if isinstance(node, dict) else None


@dataclass(eq=False)
class Resource:
    """One version of a kind."""

    api_version: str
    kind: str
    plural: str
    namespaced: bool
    verbs: list[str]
    subresources: list[str]
    schema: Schema
    objects: list[Json]

    @property
    def name(self) -> str:
        """A unique name, such as `deployments-apps-v1`. It also names the namespace of the resource's objects."""
        group, _, version = self.api_version.rpartition("/")
        return "-".join(filter(None, [self.plural, group.partition(".")[0], version]))

    @property
    def is_custom(self) -> bool:
        """Whether a CustomResourceDefinition adds the resource."""
        return self.api_version.startswith(CUSTOM_GROUP)

    def url(self, namespace: str | None = None) -> str:
        """Return the path of the collection. The empty namespace stands for all namespaces."""
        scope = f"/namespaces/{namespace or self.name}" if self.namespaced and namespace != "" else ""
        return f"{_prefix(self.api_version)}{scope}/{self.plural}"


def load(path: Path) -> list[Json]:
    """Read a YAML file that holds a list of objects."""
    return list(yaml.safe_load(path.read_text()))


def discover(get: Callable[[str], Json]) -> Iterator[Resource]:
    """Yield every resource that can be created. Fails if one has no valid object, so that none is left out."""
    objects = [one for path in sorted(OBJECTS.glob("*.yaml")) for one in load(path)]
    versions = sorted(version["groupVersion"] for group in get("/apis")["groups"] for version in group["versions"])
    for api_version in ["v1", *versions]:
        entries = get(_prefix(api_version))["resources"]
        definitions = get(f"/openapi/v3{_prefix(api_version)}")["components"]["schemas"]
        for entry in entries:
            plural, kind = entry["name"], entry["kind"]
            if "/" in plural or "create" not in entry["verbs"]:
                continue
            valid = [one for one in objects if (one["apiVersion"], one["kind"]) == (api_version, kind)]
            if not valid:
                message = f"{OBJECTS} has no {kind} of {api_version}; add a valid one"
                raise LookupError(message)
            subresources = [one["name"].partition("/")[2] for one in entries if one["name"].startswith(f"{plural}/")]
            schema = _schema(definitions, api_version, kind)
            yield Resource(api_version, kind, plural, entry["namespaced"], entry["verbs"], subresources, schema, valid)


def schema_of(resource: Resource, body: Json) -> Schema:
    """Return the schema of a body that is sent to a resource or to one of its subresources."""
    if body["kind"] == resource.kind:
        return resource.schema
    return _schema(resource.schema.definitions, body["apiVersion"], body["kind"])


def _schema(definitions: Json, api_version: str, kind: str) -> Schema:
    group, _, version = api_version.rpartition("/")
    wanted = {"group": group, "version": version, "kind": kind}
    node = next(one for one in definitions.values() if wanted in one.get("x-kubernetes-group-version-kind", []))
    return Schema(node, definitions, kind)


def _prefix(api_version: str) -> str:
    return "/api/v1" if api_version == "v1" else f"/apis/{api_version}"

"""Generates episodes. Each one is a function of the seed, its resource and its number."""

import functools
import json
from collections.abc import Iterator
from random import Random

from . import options
from .catalog import Resource, schema_of
from .clients import CLIENTS
from .edits import REMOVE, Edit, FieldPath, Json, lookup, pointer
from .mutations import mutate, sites
from .steps import CONTINUE, FIRST_VERSION, PATCH_TYPES, STORED, UID, VERSION, Episode, Step

# Shares of the requests, where the default is 1. A CustomResourceDefinition costs kube-apiserver far more than others.
SHARES = {"Pod": 8, "Service": 3, "Job": 2, "Deployment": 2, "Widget": 2, "CustomResourceDefinition": 0.6}
CREATE_ONLY_SHARE = 0.2
# The part of an object that each subresource writes. Subresources that connect to a node or a pod are left out.
PARTS: dict[str, FieldPath] = {
    "status": ("status",),
    "approval": ("status", "conditions"),
    "finalize": ("spec",),
    "resize": ("spec", "containers", 0, "resources"),
    "ephemeralcontainers": ("spec", "ephemeralContainers"),
}
# The subresources that take an object of another kind.
BODIES: dict[str, Json] = {
    "scale": {"apiVersion": "autoscaling/v1", "kind": "Scale", "spec": {"replicas": 4}},
    "binding": {"apiVersion": "v1", "kind": "Binding", "target": {"kind": "Node", "name": "node-a"}},
    "eviction": {"apiVersion": "policy/v1", "kind": "Eviction", "deleteOptions": {"gracePeriodSeconds": 5}},
    "token": {
        "apiVersion": "authentication.k8s.io/v1",
        "kind": "TokenRequest",
        "spec": {"audiences": ["web"], "expirationSeconds": 7200},
    },
}
FINALIZERS = ("metadata", "finalizers")


def share(resource: Resource) -> float:
    """Return the weight of a resource in the distribution of requests."""
    return SHARES.get(resource.kind, 1) if "get" in resource.verbs else CREATE_ONLY_SHARE


def generate(seed: int, resource: Resource, number: int) -> Episode:
    """Generate one episode."""
    name = f"{resource.name}/{number}"
    random = Random(f"{seed}/{name}")
    return Episode(name, resource, random.choice(CLIENTS), list(_Generator(random, resource, number).steps()))


class _Generator:
    def __init__(self, random: Random, resource: Resource, number: int) -> None:
        self.random = random
        self.resource = resource
        self.number = number
        self.template = random.choice(resource.objects)
        self.object = self.instance(0)
        self.name = self.object["metadata"].get("name", "")
        self.url = f"{resource.url()}/{self.name}"
        self.selector = {"labelSelector": f"episode=e{number}"}

    def steps(self) -> Iterator[Step]:
        if "get" not in self.resource.verbs:
            return self.reviews()
        plots = {self.dry_runs: 20, self.creation: 8, self.changes: 26, self.applies: 8, self.deletion: 7}
        plots |= {self.collection: 3, self.watch: 1, self.identities: 5, self.absence: 2}
        if set(self.resource.subresources) & {*PARTS, *BODIES}:
            plots[self.subresource] = 25
        return self.random.choices(list(plots), list(plots.values()))[0]()

    def reviews(self) -> Iterator[Step]:
        yield self.create(*self.sometimes(0.9, self.mutation()))

    def dry_runs(self) -> Iterator[Step]:
        for _ in range(8):
            step = self.create(self.mutation())
            step.query = {**self.write_options(), "dryRun": "All"}
            yield step
        yield Step("get", self.url)

    def creation(self) -> Iterator[Step]:
        step = self.create(self.mutation())
        step.query = self.write_options()
        yield step
        yield Step("get", self.url, accept=self.random.choice(options.OBJECT_FORMATS))
        yield self.random.choice([self.create(), Step("update", self.url, STORED)])

    def changes(self) -> Iterator[Step]:
        yield self.create()
        for _ in range(6):
            yield self.change(self.object)
        yield Step("get", self.url)

    def applies(self) -> Iterator[Step]:
        yield self.random.choice([self.create(), Step("apply", self.url, self.object, query={"fieldManager": "one"})])
        for _ in range(4):
            yield self.change(self.object, verb="apply")
        yield Step("get", self.url)

    def deletion(self) -> Iterator[Step]:
        yield self.create(*self.sometimes(0.5, Edit(FINALIZERS, ["example.com/hold"])))
        for _ in range(2):
            yield self.delete("delete", self.url)
            yield Step("get", self.url)
        finalizers = self.random.choice([None, [], ["example.com/late"]])
        patch = Step("merge-patch", self.url, {"metadata": {"finalizers": finalizers}})
        yield self.random.choice([patch, Step("update", self.url, STORED, [Edit(FINALIZERS, finalizers)])])
        yield Step("get", self.url)

    def collection(self) -> Iterator[Step]:
        url = self.resource.url()
        for index, tier in enumerate(["front", "back", REMOVE]):
            yield Step("create", url, self.instance(index), [Edit(("metadata", "labels", "tier"), tier)])
        for _ in range(6):
            scope = self.random.choice([url, self.resource.url("")])
            yield Step("list", scope, query=self.list_options(), accept=self.random.choice(options.LIST_FORMATS))
        yield Step("list", url, query={**self.selector, "limit": "2"})
        yield Step("list", url, query={**self.selector, "limit": "2", "continue": CONTINUE})
        step = self.delete("deletecollection", url)
        step.query["labelSelector"] = self.selector["labelSelector"] + self.random.choice(["", ",tier"])
        yield step
        yield Step("list", url, query=self.selector)

    def watch(self) -> Iterator[Step]:
        yield self.create()
        for _ in range(2):
            yield Step("merge-patch", self.url, {"metadata": {"annotations": {"seen": "yes"}}})
        unlabel = Step("merge-patch", self.url, {"metadata": {"labels": None}})
        yield self.random.choice([unlabel, Step("delete", self.url)])
        query = {**self.selector, "watch": "true", "resourceVersion": FIRST_VERSION, "timeoutSeconds": "5"}
        yield Step("watch", self.resource.url(), query=query | self.random.choice(options.WATCH))

    def identities(self) -> Iterator[Step]:
        for edits in self.random.sample(options.IDENTITIES, 3):
            yield Step("create", self.resource.url(), self.object, edits, {"dryRun": "All"})
        yield self.create()
        yield Step("merge-patch", self.url, {"metadata": {"annotations": {"seen": "yes"}}})
        for edits in self.random.sample(options.IDENTITIES, 4):
            verb, body = self.random.choice([("update", STORED), ("merge-patch", {}), ("apply", self.object)])
            yield Step(verb, self.url, body, edits, {"fieldManager": "one"})

    def absence(self) -> Iterator[Step]:
        yield Step("get", self.url)
        yield self.delete("delete", self.url)
        yield Step("create", self.resource.url("absent"), self.object, query={"dryRun": "All"})
        yield self.change(self.object, self.random.choice(["", "", "status"]))
        yield Step("update", self.url, self.object)

    def subresource(self) -> Iterator[Step]:
        names = [name for name in self.resource.subresources if name in PARTS or name in BODIES]
        name = self.random.choices(names, [3 if name == "status" else 1 for name in names])[0]
        yield self.create()
        if name in PARTS:
            part = PARTS[name]
            value = [{"name": "debug", "image": "shell:1"}] if name == "ephemeralcontainers" else None
            edit = Edit(part, value or lookup(self.template, part) or {})
            yield Step("update", self.url, STORED, [edit], subresource=name)
            for _ in range(6):
                yield self.change(edit.apply(self.object), name)
        else:
            body = {**BODIES[name], "metadata": {"name": self.name}}
            for _ in range(3):
                yield self.change(body, name, "" if name == "scale" else "create")
        yield Step("get", self.url, subresource=self.random.choice(["", "", name]))

    def instance(self, index: int) -> Json:
        """Return the episode's valid object under one of its names."""
        text = json.dumps(self.template).replace("$NAMESPACE", self.resource.name)
        name = f"e{self.number}n{index}"
        address = f"127.{200 + index}.{self.number // 256 % 256}.{self.number % 256}"
        document = json.loads(text.replace("$NAME", name).replace("$ADDRESS", address))
        metadata = document.setdefault("metadata", {})
        if "get" in self.resource.verbs:
            metadata.setdefault("name", name)
            metadata.setdefault("labels", {})["episode"] = f"e{self.number}"
        if self.random.random() < 0.85:
            document.pop("status", None)
        return document

    def create(self, *edits: Edit) -> Step:
        return Step("create", self.resource.url(), self.object, list(edits))

    def mutation(self) -> Edit:
        return mutate(self.random, self.resource.schema, self.object)

    def change(self, document: Json, subresource: str = "", verb: str = "") -> Step:
        """Return a write of one mutation of the document."""
        verb = verb or self.random.choice(["update", "update", "update", *PATCH_TYPES])
        edit = mutate(self.random, schema_of(self.resource, document), document, PARTS.get(subresource, ()))
        step = functools.partial(Step, verb, self.url, query=self.write_options(), subresource=subresource)
        unusual = self.random.random() < 0.2
        match verb:
            case "update":
                return step(document if unusual or subresource in BODIES else STORED, [edit])
            case "json-patch":
                return step(self.unusual_json_patch(edit, document) if unusual else edit.json_patch(document))
            case "strategic-patch" if unusual:
                return step(self.directive(document))
            case "merge-patch" | "strategic-patch":
                return step(edit.merge_patch(document))
            case "apply":
                query = self.random.choice(options.APPLY) | self.write_options()
                identity = {key: document[key] for key in ("apiVersion", "kind")}
                if unusual:
                    partial = Edit(("metadata", "name"), self.name).apply(identity | edit.merge_patch(document))
                    return step(partial, query=query)
                return step(document, [edit], query=query)
        return step(document, [edit])

    def unusual_json_patch(self, edit: Edit, document: Json) -> Json:
        path = pointer(edit.path)
        patches: list[Json] = [
            [{"op": "test", "path": path, "value": lookup(document, edit.path)}, *edit.json_patch(document)],
            [{"op": "test", "path": "/metadata/uid", "value": self.random.choice([UID, "other"])}],
            [{"op": "replace", "path": "/metadata/resourceVersion", "value": VERSION}],
            [{"op": "copy", "from": "/metadata/labels", "path": "/metadata/annotations"}],
            [{"op": "move", "from": "/metadata/labels/episode", "path": "/metadata/labels/moved"}],
            [{"op": self.random.choice(["add", "replace", "remove"]), "path": "/metadata/labels/new", "value": "a"}],
            [{"op": "add", "path": "/metadata/finalizers/-", "value": "example.com/hold"}],
            [{"op": "merge", "path": path}],
            edit.merge_patch(document),
            [],
        ]
        return self.random.choice(patches)

    def directive(self, document: Json) -> Json:
        """Return a strategic merge patch with a directive."""
        candidates = [
            site
            for site in sites(schema_of(self.resource, document), document)
            if site.value and isinstance(site.value, dict | list) and all(isinstance(key, str) for key in site.path)
        ]
        site = self.random.choice(candidates)
        name, value = site.path[-1], site.value
        patches: list[Json]
        if isinstance(value, dict):
            first = next(iter(value))
            patches = [{name: {"$patch": how, first: value[first]}} for how in ("replace", "delete", "other")]
            patches.append({name: {"$retainKeys": [first], first: value[first]}})
        elif key := site.schema.node.get("x-kubernetes-patch-merge-key"):
            patches = [
                {name: [{key: value[0][key], "$patch": "delete"}]},
                {name: [value[0], {"$patch": "replace"}]},
                {f"$setElementOrder/{name}": [{key: item[key]} for item in reversed(value)]},
            ]
        else:
            patches = [{f"$deleteFromPrimitiveList/{name}" if isinstance(value[0], str) else name: value[:1]}]
        return Edit(site.path[:-1], self.random.choice(patches)).apply({})

    def delete(self, verb: str, url: str) -> Step:
        if self.random.random() < 0.3:
            return Step(verb, url, query=dict(self.random.choice(options.DELETE_QUERIES)))
        choices = options.DELETE_BODIES + (options.PRECONDITIONS if verb == "delete" else [])
        return Step(verb, url, {"apiVersion": "v1", "kind": "DeleteOptions", **self.random.choice(choices)})

    def list_options(self) -> dict[str, str]:
        roll = self.random.random()
        if roll < 0.3:
            return {"labelSelector": f"episode=e{self.number},{self.random.choice(options.LABEL_SELECTORS)}"}
        if roll < 0.65:
            own = options.SELECTABLE_FIELDS.get(self.resource.kind, "").split()
            name = self.random.choice(["metadata.name", "metadata.namespace", "spec.other", *own])
            value = lookup(self.object, tuple(name.split(".")))
            operator = self.random.choice(["=", "==", "!="])
            return {**self.selector, "fieldSelector": f"{name}{operator}{value if isinstance(value, str) else ''}"}
        return self.selector | self.random.choice(options.LIST)

    def write_options(self) -> dict[str, str]:
        return self.random.choice(options.WRITE) if self.random.random() < 0.15 else {}

    def sometimes(self, probability: float, edit: Edit) -> list[Edit]:
        return [edit] if self.random.random() < probability else []

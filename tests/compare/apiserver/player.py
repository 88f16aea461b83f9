"""Sends the requests of an episode to one server, and then removes what they created."""

import dataclasses
import functools
import json
import time
from http import HTTPStatus

from . import clients
from .catalog import Resource
from .connection import Connection, Response
from .edits import Json, lookup
from .steps import CONTINUE, FIRST_VERSION, METHODS, STORED, UID, VERSION, Episode, Step

# Controllers inside kube-apiserver write the status of these kinds shortly after a client's write.
SELF_UPDATING = {"CustomResourceDefinition", "APIService"}
POLL_SECONDS = 0.05
MAX_POLLS = 40


def play(server: Connection, episode: Episode) -> list[Response]:
    """Return the response to each step."""
    resource = episode.resource
    _create_namespace(server, resource.name)
    state = _State(next(step.body for step in episode.steps if lookup(step.body, ("kind",)) == resource.kind))
    responses = []
    created = set()
    for step in episode.steps:
        request = clients.encode(episode, state.resolve(step), server.codec)
        response = server.watch(request) if step.verb == "watch" else server.send(request)
        responses.append(response)
        if step.verb == "list":
            state.values[CONTINUE] = lookup(response.body, ("metadata", "continue")) or ""
        is_write = response.ok and METHODS[step.verb] != "GET" and "dryRun" not in step.query
        if is_write and "get" in resource.verbs and response.body.get("kind") == resource.kind:
            url = f"{resource.url()}/{response.body['metadata']['name']}"
            created.add(url)
            state.remember(_settled(server, url, response.body) if resource.kind in SELF_UPDATING else response.body)
    for url in sorted(created):
        _remove(server, resource, url)
    return responses


class _State:
    """The values of the placeholders."""

    def __init__(self, initial: Json) -> None:
        self.stored = initial
        self.values = {UID: "unknown", VERSION: "1", FIRST_VERSION: "1", CONTINUE: ""}

    def remember(self, stored: Json) -> None:
        version = stored["metadata"].get("resourceVersion", "")
        if "uid" not in self.stored["metadata"]:
            self.values[FIRST_VERSION] = version
        self.values |= {UID: stored["metadata"].get("uid", ""), VERSION: version}
        self.stored = stored

    def resolve(self, step: Step) -> Step:
        body = self.stored if step.body == STORED else step.body
        for edit in step.edits:
            body = edit.apply(body)
        text = json.dumps([body, step.query])
        for placeholder, value in self.values.items():
            text = text.replace(placeholder, value)
        body, query = json.loads(text)
        return dataclasses.replace(step, body=body, query=query, edits=[])


@functools.cache
def _create_namespace(server: Connection, name: str) -> None:
    _require(server.call("POST", "/api/v1/namespaces", {"metadata": {"name": name}}), f"creating namespace {name}")


def _settled(server: Connection, url: str, stored: Json) -> Json:
    """Read an object until the server has acted on it, and it has stopped changing."""
    for _ in range(MAX_POLLS):
        time.sleep(POLL_SECONDS)
        response = server.call("GET", url)
        if not response.ok or (response.body == stored and _is_reconciled(stored)):
            break
        stored = response.body
    return stored


def _is_reconciled(stored: Json) -> bool:
    conditions = {one["type"]: one["status"] for one in lookup(stored, ("status", "conditions")) or []}
    if "deletionTimestamp" in stored["metadata"] and "Terminating" in conditions:
        return bool(conditions["Terminating"] == "False")
    return "Available" in conditions or conditions.get("Established") == "True"


def _remove(server: Connection, resource: Resource, url: str) -> None:
    response = server.call("DELETE", url, {"gracePeriodSeconds": 0, "propagationPolicy": "Background"})
    if lookup(response.body, ("metadata", "finalizers")):
        response = server.call("PATCH", url, {"metadata": {"finalizers": None}})
    if resource.kind == "Namespace" and response.ok and response.body["kind"] == resource.kind:
        server.call("PUT", f"{url}/finalize", {**response.body, "spec": {}})
    # What cannot be removed has a name and a label that no other episode uses.


def _require(response: Response, operation: str) -> None:
    if response.code != HTTPStatus.CREATED:
        message = f"{operation}: {response.body}"
        raise ConnectionError(message)

"""Encodes a request as each client library does. Go's encodings come from client-go itself, through `codec`."""

import base64
import json
from dataclasses import dataclass
from typing import IO
from urllib.parse import urlencode

from .catalog import Resource, Schema
from .edits import Edit, Json, lookup
from .steps import METHODS, PATCH_TYPES, Episode, Step

CLIENTS = ["plain", "plain", "go", "go-protobuf", "python", "java"]
JSON = "application/json"
PROTOBUF = "application/vnd.kubernetes.protobuf"
# Kubernetes rejects empty collections in these fields and types, so Java programs have to set them to null.
NEVER_EMPTY = {"overhead", "sharedCounters", "JSONSchemaProps"}


@dataclass
class Request:
    """An HTTP request."""

    method: str
    url: str
    headers: dict[str, str]
    body: bytes = b""


@dataclass
class Codec:
    """The pipes of a running `codec` program."""

    requests: IO[bytes]
    responses: IO[bytes]

    def convert(self, data: bytes, encoding: str) -> bytes | None:
        """Convert an object to "json" or "protobuf". Returns None if Go's types cannot hold the object."""
        self.requests.write(json.dumps({"data": base64.b64encode(data).decode(), "to": encoding}).encode() + b"\n")
        self.requests.flush()
        response = json.loads(self.responses.readline())
        return None if "error" in response else base64.b64decode(response["data"])


def encode(episode: Episode, step: Step, codec: Codec) -> Request:
    """Encode a step whose edits and placeholders are resolved."""
    client, query, body = episode.client, step.query, step.body
    if client == "python":
        query = {name: value.title() if value in ("true", "false") else value for name, value in query.items()}
    protobuf = client == "go-protobuf" and not episode.resource.is_custom and step.verb != "watch"
    headers = {"User-Agent": f"{client}/1.0", "Accept": step.accept or (f"{PROTOBUF}, {JSON}" if protobuf else JSON)}
    request = Request(METHODS[step.verb], f"{step.path}?{urlencode(query)}" if query else step.path, headers)
    if body is None:
        return request
    headers["Content-Type"] = PATCH_TYPES.get(step.verb, JSON) + ("; charset=utf-8" if client == "java" else "")
    if step.verb in PATCH_TYPES:
        request.body = json.dumps(body).encode()
        return request
    request.body = json.dumps(_shape(client, episode.resource, body)).encode()
    if protobuf and (data := codec.convert(request.body, "protobuf")):
        request.body, headers["Content-Type"] = data, PROTOBUF
    elif client == "go":
        typed = json.loads(codec.convert(request.body, "json") or request.body)
        request.body = json.dumps(_null_timestamps(typed)).encode()
    return request


def _shape(client: str, resource: Resource, body: Json) -> Json:
    is_object = body.get("kind") == resource.kind
    if client.startswith("go") and is_object and lookup(body, ("metadata", "name")):
        # Controllers set the namespace whether or not the kind has one.
        return Edit(("metadata", "namespace"), body["metadata"].get("namespace", resource.name)).apply(body)
    if client in ("python", "java") and is_object:
        body = _model(client, resource.schema, body)
    if client == "python" and not resource.is_custom:
        return {name: value for name, value in body.items() if name not in ("apiVersion", "kind")}
    return body


def _model(client: str, schema: Schema, value: Json) -> Json:
    """Imitate generated model classes: each has its own time format, and Java's collections start out empty."""
    if isinstance(value, str) and schema.name == "Time":
        return value.replace("Z", "+00:00" if client == "python" else ".000000Z")
    if isinstance(value, list) and schema.element:
        return [_model(client, schema.element, item) for item in value]
    if not isinstance(value, dict):
        return value
    result = dict(value)
    for name, field in schema.fields.items():
        if name in value:
            result[name] = _model(client, field, value[name])
        elif client == "java" and field.element and not {name, schema.name} & NEVER_EMPTY:
            result[name] = [] if field.type == "array" else {}
    return result


def _null_timestamps(value: Json) -> Json:
    """Add the `creationTimestamp: null` that client-go sends before version 0.34."""
    if not isinstance(value, dict):
        return value
    result = {name: _null_timestamps(field) for name, field in value.items()}
    if isinstance(result.get("metadata"), dict):
        result["metadata"].setdefault("creationTimestamp", None)
    return result

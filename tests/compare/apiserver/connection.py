"""A kept HTTPS connection to a server on loopback."""

import http.client
import json
import ssl
from dataclasses import dataclass

from .clients import JSON, PROTOBUF, Codec, Request
from .edits import Json, lookup
from .steps import PATCH_TYPES

TIMEOUT_SECONDS = 90
NO_RESPONSE = 599


@dataclass
class Response:
    """A decoded response."""

    code: int
    body: Json
    warnings: list[str]

    @property
    def ok(self) -> bool:
        """Whether the request succeeded."""
        return self.code < http.HTTPStatus.MULTIPLE_CHOICES


class Connection:
    """Sends requests to one server."""

    def __init__(self, port: int, tls: ssl.SSLContext, codec: Codec) -> None:
        """Prepare the connection, which the first request opens."""
        self.codec = codec
        self._http = http.client.HTTPSConnection("127.0.0.1", port, context=tls, timeout=TIMEOUT_SECONDS)

    def call(self, method: str, url: str, body: Json = None) -> Response:
        """Send plain JSON. A patch is a merge patch."""
        headers = {"Content-Type": PATCH_TYPES["merge-patch"] if method == "PATCH" else JSON}
        return self.send(Request(method, url, headers, b"" if body is None else json.dumps(body).encode()))

    def send(self, request: Request) -> Response:
        """Send a request, and read the whole response."""
        try:
            return self._read(self._start(request))
        except http.client.RemoteDisconnected:
            self.close()
            return Response(NO_RESPONSE, {"message": "the server closed the connection, as it does after a panic"}, [])

    def watch(self, request: Request) -> Response:
        """Read events up to the first that shows a deletion."""
        response = self._start(request)
        if response.status != http.HTTPStatus.OK:
            return self._read(response)
        events = []
        for event in map(json.loads, response):
            if event["type"] != "BOOKMARK":
                events.append(event)
            if event["type"] == "DELETED" or lookup(event, ("object", "metadata", "deletionTimestamp")):
                break
        self.close()
        return Response(response.status, {"events": events}, [])

    def close(self) -> None:
        """Close the connection. The next request opens a new one."""
        self._http.close()

    def _start(self, request: Request) -> http.client.HTTPResponse:
        try:
            return self._attempt(request)
        except (ConnectionError, ssl.SSLEOFError):
            # A server may close a kept connection between two requests.
            self.close()
            return self._attempt(request)

    def _attempt(self, request: Request) -> http.client.HTTPResponse:
        self._http.request(request.method, request.url, request.body or None, request.headers)
        return self._http.getresponse()

    def _read(self, response: http.client.HTTPResponse) -> Response:
        data = response.read()
        if response.getheader("Content-Type") == PROTOBUF:
            data = self.codec.convert(data, "json") or b"protobuf that client-go cannot decode"
        try:
            body = json.loads(data)
        except ValueError:
            body = {"message": data.decode(errors="replace")}
        return Response(response.status, body, response.headers.get_all("Warning", []))

"""Describes requests independently of the server that gets them."""

from dataclasses import dataclass, field

from .catalog import Resource
from .edits import Edit, Json

# Placeholders, which are replaced with values from the same server's earlier responses.
STORED = "$STORED"
UID = "$UID"
VERSION = "$VERSION"
FIRST_VERSION = "$FIRST_VERSION"
CONTINUE = "$CONTINUE"

PATCH_TYPES = {
    "json-patch": "application/json-patch+json",
    "merge-patch": "application/merge-patch+json",
    "strategic-patch": "application/strategic-merge-patch+json",
    "apply": "application/apply-patch+yaml",
}
METHODS = {
    "create": "POST",
    "update": "PUT",
    **dict.fromkeys(["get", "list", "watch"], "GET"),
    **dict.fromkeys(["delete", "deletecollection"], "DELETE"),
    **dict.fromkeys(PATCH_TYPES, "PATCH"),
}


@dataclass
class Step:
    """One request."""

    verb: str
    url: str
    body: Json = None
    edits: list[Edit] = field(default_factory=list)
    """Applied to the body. They are kept apart so that a report can show them."""
    query: dict[str, str] = field(default_factory=dict)
    subresource: str = ""
    accept: str = ""

    @property
    def action(self) -> str:
        """The verb with the subresource, such as `update/status`."""
        return f"{self.verb}/{self.subresource}" if self.subresource else self.verb

    @property
    def path(self) -> str:
        """The URL with the subresource."""
        return f"{self.url}/{self.subresource}" if self.subresource else self.url


@dataclass
class Episode:
    """A few requests that depend on no other episode."""

    name: str
    resource: Resource
    client: str
    steps: list[Step]

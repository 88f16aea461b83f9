"""Finds the addresses of Services in variables, arguments and ConfigMaps."""

import re
from collections.abc import Iterator
from dataclasses import dataclass

from .application import Application, name_of, namespace_of
from .fields import Edit, Field


@dataclass(frozen=True)
class Span:
    """A part of the string in a field."""

    field: Field
    start: int
    end: int

    @property
    def text(self) -> str:
        """The text of the part."""
        return str(self.field.value[self.start : self.end])

    def set(self, text: object) -> Edit:
        """Replace the part."""
        return self.field.set(f"{self.field.value[: self.start]}{text}{self.field.value[self.end :]}")


@dataclass(frozen=True)
class Address:
    """An address such as `orders.shop.svc:80`, whose domain is `.shop.svc`. The domain may be empty."""

    service: Field
    name: Span
    domain: Span
    port: Span

    @property
    def crosses_namespaces(self) -> bool:
        """Whether the client is in another namespace than the Service."""
        return namespace_of(self.service) != namespace_of(self.name.field)


def addresses(app: Application) -> Iterator[Address]:
    """Find each `HOST:PORT`, each `HOST PORT`, and each pair of variables `X_HOST` and `X_PORT`."""
    fields = app.pods("**.env.*.value") + app.pods("**.args|command.*") + app.find("ConfigMap", "data.*")
    for service in app.find("Service"):
        host = rf"\b({name_of(service)})((?:\.[a-z]+)*)"
        for field in fields:
            for match in re.finditer(rf"{host}[: ](\d+)", field.value):
                yield Address(service, *(Span(field, *match.span(group)) for group in (1, 2, 3)))
            if (whole := re.fullmatch(host, field.value)) and _variable(field).endswith("_HOST"):
                wanted = _variable(field).replace("_HOST", "_PORT")
                (port,) = (other for other in fields if other.document == field.document and _variable(other) == wanted)
                name, domain = Span(field, *whole.span(1)), Span(field, *whole.span(2))
                yield Address(service, name, domain, Span(port, 0, len(port.value)))


def _variable(field: Field) -> str:
    return str((field.parent / "name").value if field.key == "value" else field.key)

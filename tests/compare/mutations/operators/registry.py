"""Collects the operators together with their labels."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from enum import StrEnum

from ..application import Application
from ..fields import Edit

Edits = Iterable[Edit]
Mutation = Callable[[Application], Edits]


class Label(StrEnum):
    """Whether a mutation breaks the application."""

    HARMFUL = "harmful"
    HARMLESS = "harmless"


@dataclass(frozen=True)
class Operator:
    """A kind of mutation. `source` is the page that documents its effect."""

    name: str
    label: Label
    source: str
    edits: Mutation


OPERATORS: list[Operator] = []


def harmful(source: str) -> Callable[[Mutation], Mutation]:
    """Register a function as a harmful operator."""
    return lambda mutation: _register(mutation, Label.HARMFUL, source)


def harmless(source: str) -> Callable[[Mutation], Mutation]:
    """Register a function as a harmless operator."""
    return lambda mutation: _register(mutation, Label.HARMLESS, source)


def _register(mutation: Mutation, label: Label, source: str) -> Mutation:
    OPERATORS.append(Operator(mutation.__name__.replace("_", "-"), label, source, mutation))
    return mutation

"""Applies the operators to the applications, and finds the lines of each mutation."""

import json
from dataclasses import dataclass
from pathlib import Path

from .application import Application, load
from .fields import Edit, Field, FieldPath
from .operators import Operator
from .yaml_writer import Line, render


@dataclass(frozen=True)
class Mutant:
    """An application with one edit. The mutants of each operator are numbered from 1."""

    operator: Operator
    number: int
    app: Application
    edit: Edit

    def __str__(self) -> str:
        """Describe the mutant on one line."""
        path = ".".join(map(str, self.edit.field.path[2:]))
        line = self.lines()[0]
        if self.edit.value is None:
            change = "is removed"
        elif isinstance(self.edit.value, str) and "\n" in self.edit.value:
            change = f"has `{render(self.edit.apply() / self.file)[line - 1].text.strip()}`"
        else:
            change = f"= {json.dumps(self.edit.value)}"
        return f"{self.name} {self.app.name}/{self.file}:{line} {path} {change}"

    @property
    def name(self) -> str:
        """A name that is the same in every run."""
        return f"{self.operator.name}-{self.number}"

    @property
    def file(self) -> str:
        """The name of the mutated file."""
        return str(self.edit.field.path[0])

    def lines(self) -> list[int]:
        """Return the lines of the new file at which an error counts as correctly located."""
        field = self.edit.field
        old, new = render(self.app.root / self.file), render(self.edit.apply() / self.file)
        if self.edit.value is None:
            return _line_numbers(new, field.parent.path)[:1]
        if not field:
            return _line_numbers(new, field.path)
        return [number for number in _line_numbers(new, field.path) if new[number - 1] != old[number - 1]]

    def write(self, directory: Path) -> None:
        """Write the two versions to `old` and `new` in `directory`."""
        _write(self.app.root, directory / "old")
        _write(self.edit.apply(), directory / "new")


def generate(operators: list[Operator]) -> list[Mutant]:
    """Apply each operator at every place where it fits."""
    apps = load()
    mutants = []
    for operator in operators:
        edits = [(app, edit) for app in apps for edit in operator.edits(app) if edit.value != edit.field.value]
        if not edits:
            raise RuntimeError(f"the operator {operator.name} fits nowhere")
        mutants += [Mutant(operator, number, app, edit) for number, (app, edit) in enumerate(edits, 1)]
    return mutants


def _line_numbers(lines: list[Line], path: FieldPath) -> list[int]:
    return [number for number, line in enumerate(lines, 1) if line.path[: len(path)] == path]


def _write(root: Field, directory: Path) -> None:
    directory.mkdir(parents=True, exist_ok=True)
    for file in root.find("*"):
        (directory / str(file.key)).write_text("".join(f"{line.text}\n" for line in render(file)))

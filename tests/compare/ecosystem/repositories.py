"""Finds the repositories, and reads how each is tested."""

import os
import tomllib
from dataclasses import dataclass
from pathlib import Path

SETTINGS_FILE = "ecosystem.toml"
# Other flags could run a repository's programs, edit its files or read a cluster.
ALLOWED_FLAGS = {
    *("--exclude", "--only", "--skip", "--seed", "--exhaustive"),
    *("--from", "--from-values", "--from-set", "--deploy-tool"),
    *("--namespace", "--values", "--set", "--release", "--kube-version", "--pod-security", "--api-versions", "--var"),
}


@dataclass(frozen=True)
class Repository:
    """A checkout, with its arguments for `squall test`."""

    path: Path
    arguments: list[str]

    @property
    def name(self) -> str:
        """The name of the checkout's directory."""
        return self.path.name

    def files(self) -> list[Path]:
        """Return the files of the work tree, in order."""
        files: list[Path] = []
        for parent, directories, names in os.walk(self.path):
            directories[:] = [name for name in directories if name != ".git"]
            files += (Path(parent, name) for name in names)
        return sorted(files)


def find_repositories(directory: Path, selected: list[str]) -> list[Repository]:
    """Return the selected repositories in a directory, or all if none is selected."""
    names = {path.name for path in directory.iterdir() if path.is_dir() and not path.name.startswith(".")}
    file = directory / SETTINGS_FILE
    try:
        settings = tomllib.loads(file.read_text()) if file.exists() else {}
        arguments = {name: _arguments(name, table) for name, table in settings.items()}
    except ValueError as error:
        raise ValueError(f"reading {file}: {error}") from error
    if missing := {*selected, *settings} - names:
        raise ValueError(f"{directory} has no repository named {', '.join(sorted(missing))}")
    if not names:
        raise ValueError(f"{directory} has no repositories")
    return [Repository(directory / name, arguments.get(name, ["."])) for name in sorted(set(selected) or names)]


def _arguments(name: str, table: object) -> list[str]:
    if not isinstance(table, dict) or table.keys() - {"paths", "flags"}:
        raise ValueError(f"{name} must be a table with only the keys paths and flags")
    if not all(isinstance(value, list) and all(isinstance(item, str) for item in value) for value in table.values()):
        raise ValueError(f"the paths and flags of {name} must be lists of strings")
    arguments = [*table.get("paths", ["."]), *table.get("flags", [])]
    for argument in arguments:
        if argument.startswith("-") and argument.partition("=")[0] not in ALLOWED_FLAGS:
            raise ValueError(f"{name} cannot use {argument}; the allowed flags are {', '.join(sorted(ALLOWED_FLAGS))}")
    return arguments

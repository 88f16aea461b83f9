"""Reads from the manual what `ctl` refuses, and where it differs from kubectl on purpose."""

import re
from pathlib import Path

PAGE = Path(__file__).resolve().parents[3] / "docs/reference/compatibility/kubectl.md"


class Manual:
    """The two lists."""

    def __init__(self) -> None:
        """Read the page."""
        sections = dict(re.findall(r"(?ms)^## ([^\n]*)\n(.*?)(?=^## |\Z)", PAGE.read_text()))
        self.differences: list[str] = re.findall(r"(?m)^- `([a-z-]+)`:", sections["Deliberate differences"])
        refusals = sections["Not supported"]
        self._values = re.findall(r"`(?:([a-z]+) )?(--[a-z-]+=\w+|-o [a-z-]+)`", refusals)
        self._pairs = re.findall("`(--[a-z-]+)` with `(--[a-z-]+)`", refusals)
        self._flags = {
            (command, flag)
            for commands, flags in re.findall(r"(?m)^\| (.*) \| (.*) \|$", refusals)
            for command in re.findall("`(.*?)`", commands) or [""]
            for flag in re.findall("`--(.*?)`", flags)
        }

    def refuses(self, command: str, flag: str) -> bool:
        """Return whether a command refuses a flag."""
        return not self._flags.isdisjoint({(command, flag), ("", flag)})

    def refuses_form(self, command: str, args: list[str]) -> bool:
        """Return whether a command refuses one of these values, or two of these flags together."""
        listed = tuple(value.replace("-o ", "--output=") for owner, value in self._values if owner in ("", command))
        given = {arg.split("=")[0] for arg in args}
        return any(arg.startswith(listed) for arg in args) or any(given.issuperset(pair) for pair in self._pairs)

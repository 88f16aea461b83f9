"""Runs `squall test` on a mutant, and decides whether the result agrees with the label."""

import json
import re
import subprocess
from dataclasses import dataclass
from pathlib import Path

from .mutants import Mutant
from .operators import Label

LOCATION = re.compile(r"[\w./-]+\.yaml:\d+")
EXIT_USAGE = 2


@dataclass(frozen=True)
class Error:
    """A new error. Its locations have the form `FILE:LINE`: first its own, and then those in its details."""

    rule: str
    locations: list[str]


@dataclass(frozen=True)
class Result:
    """The result of `squall test`."""

    exit_code: int
    errors: list[Error]

    def __str__(self) -> str:
        """Describe the result on one line."""
        errors = dict.fromkeys(f"{error.rule} at {error.locations[0]}" for error in self.errors)
        return f"exit code {self.exit_code}, {', '.join(errors) or 'no new error'}"


def run_test(squall: str, directory: Path, checks: str | None) -> Result:
    """Test the change from `old` to `new` in `directory`, and save the output there."""
    command = [squall, "test", "new", "--from", "old", "--offline", "--deploy-tool", "kubectl-prune", "-o", "json"]
    if checks:
        command += ["--only", checks]
    process = subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)
    (directory / "result.json").write_text(process.stdout)
    (directory / "stderr.log").write_text(process.stderr)
    if process.returncode == EXIT_USAGE:
        raise RuntimeError(f"squall test did not run for {directory.name}:\n{process.stderr}")
    findings = json.loads(process.stdout)["findings"] if process.stdout else []
    errors = [
        Error(
            finding["rule"], [f"{finding['file']}:{finding['line']}", *LOCATION.findall(" ".join(finding["details"]))]
        )
        for finding in findings
        if finding["severity"] == "error" and finding["status"] == "new"
    ]
    return Result(process.returncode, errors)


def miss(mutant: Mutant, result: Result) -> str | None:
    """Return the way in which the result disagrees with the label, if it does."""
    if mutant.operator.label is Label.HARMLESS:
        return "false alarm" if result.exit_code != 0 else None
    if result.exit_code != 1 or not result.errors:
        return "not found"
    expected = {f"new/{mutant.file}:{line}" for line in mutant.lines()}
    return None if any(expected.intersection(error.locations) for error in result.errors) else "wrong line"

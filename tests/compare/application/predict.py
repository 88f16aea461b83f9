"""Asks the check `application` what a change breaks. The check sees only the manifests, and not the programs."""

import json
import subprocess
from pathlib import Path

from .changes import Outcome

# The rules that must report new errors for each outcome. Any other new error is a difference.
RULES: dict[Outcome, set[str]] = {
    Outcome.REQUESTS_FAIL: {"failed-calls"},
    Outcome.ROLLOUT_STUCK: {"cannot-start"},
    Outcome.VALUE_GONE: {"lost-data"},
    Outcome.NONE: set(),
}


def predict(squall: str, directory: Path) -> set[str]:
    """Return the rules of the new errors in the change from `old` to `new`, and save the output in `directory`."""
    command = [squall, "test", "new", "--from", "old", "--only", "application", "-o", "json"]
    result = subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)
    (directory / "result.json").write_text(result.stdout)
    if result.returncode not in (0, 1) or not result.stdout:
        raise RuntimeError(f"{directory.name}: squall test exited with {result.returncode}:\n{result.stderr}")
    findings = json.loads(result.stdout)["findings"]
    return {finding["rule"] for finding in findings if finding["severity"] == "error" and finding["status"] == "new"}

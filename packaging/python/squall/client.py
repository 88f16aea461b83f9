"""A wrapper around the `squall` command line."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sysconfig
from pathlib import Path
from typing import Any


class Failed(RuntimeError):
    """Raised when a command fails. The message is the command's output."""


def program() -> str:
    """Return the path of the binary: `$SQUALL`, else this package's binary, else the one on `PATH`."""
    bundled = Path(sysconfig.get_path("scripts")) / "squall"
    found = os.environ.get("SQUALL") or (str(bundled) if bundled.is_file() else shutil.which("squall"))
    if not found:
        message = "the squall binary was not found; install it or set SQUALL to its path"
        raise Failed(message)
    return found


class Client:
    """Runs commands with one kubeconfig in one namespace."""

    def __init__(self, kubeconfig: Path, name: str = "default") -> None:
        """Create a client that uses `kubeconfig` in the namespace `name`."""
        self.kubeconfig = kubeconfig
        self.name = name

    def run(self, *args: str, stdin: str | None = None) -> str:
        """Run a command, such as `run("rollout", "status", "deployment/web")`, and return its output."""
        command = [program(), f"--kubeconfig={self.kubeconfig}", f"--namespace={self.name}", *args]
        result = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
        if result.returncode != 0:
            raise Failed(result.stderr.strip() or result.stdout.strip() or f"{args[0]} exited with {result.returncode}")
        return result.stdout

    def get(self, *args: str) -> Any:  # noqa: ANN401 - arbitrary JSON
        """Return an object or a list as parsed JSON: `get("deployment", "web")["status"]`."""
        return json.loads(self.run("get", *args, "--output=json"))

    def apply(self, manifests: str | dict[str, Any] | list[dict[str, Any]]) -> str:
        """Apply manifests: YAML or JSON text, one object, or a list of objects."""
        if isinstance(manifests, list):
            manifests = {"apiVersion": "v1", "kind": "List", "items": manifests}
        text = manifests if isinstance(manifests, str) else json.dumps(manifests)
        return self.run("apply", "--filename=-", stdin=text)

    def why(self, *args: str) -> str:
        """Explain what is stuck, in the whole namespace or for one object: `why("deployment/web")`."""
        return self.run("why", *args)

    def logs(self, tail: int = 20) -> str:
        """Return the last `tail` log lines of every pod in the namespace."""
        pods = self.run("get", "pods", "--output=name").split()
        flags = ("--all-containers", "--prefix", "--ignore-errors", f"--tail={tail}")
        return "".join(self.run("logs", pod, *flags) for pod in pods)

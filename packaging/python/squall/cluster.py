"""Starts and stops clusters, injects faults, and creates service account clients."""

from __future__ import annotations

import contextlib
import json
import os
import secrets
import subprocess
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

from .client import Client, Failed, program

if TYPE_CHECKING:
    from collections.abc import Iterator
    from types import TracebackType


def new_folder() -> Path:
    """Return an unused path for a cluster directory. The cluster creates and removes the directory."""
    return Path(tempfile.gettempdir()) / f"squall-pytest-{secrets.token_hex(4)}"


class Lab(Client):
    """An admin client of a running cluster."""

    def __init__(self, folder: Path) -> None:
        """Connect to the cluster in the directory `folder`."""
        super().__init__(folder / "kubeconfig")
        self.folder = folder

    def kill(self, victim: str) -> None:
        """Kill a process without restarting it: "raft-leader", "controller-leader", "node-1"."""
        self._fault("kill", victim)

    @contextlib.contextmanager
    def fault(self, *args: str) -> Iterator[None]:
        """Inject a `squall fault` until the block exits: `with cluster.fault("pause", "raft-leader"): ...`."""
        name = f"test-{secrets.token_hex(4)}"
        self._fault(*args, f"--name={name}")
        try:
            yield
        finally:
            self._fault("heal", name)

    def _fault(self, *args: str) -> None:
        self.run("fault", *args, f"--dir={self.folder}")

    def account(self, name: str, namespace: str = "default") -> Client:
        """Return a client that acts as a service account, with its own kubeconfig."""
        # The default service account of a new namespace is created asynchronously.
        self.run("wait", "--for=create", f"serviceaccount/{name}", f"--namespace={namespace}", "--timeout=10s")
        token = self.run("create", "token", name, f"--namespace={namespace}").strip()
        config = json.loads(self.kubeconfig.read_text())
        for user in config["users"]:
            user["user"] = {"token": token}
        path = self.folder / "pki" / f"{namespace}-{name}.kubeconfig"
        path.touch(mode=0o600)
        path.write_text(json.dumps(config))
        return Client(path, namespace)

    def stop(self) -> None:
        """Stop the cluster and remove its data."""
        self.run("cluster", "down", "--delete", f"--dir={self.folder}")


class Cluster(Lab):
    """A cluster started by this object. It stops when its owner process exits, for any reason."""

    def __init__(self, *flags: str, folder: Path | None = None, end_with: int | None = None) -> None:
        """Start a cluster with the flags of `squall cluster up`, such as "--nodes=5".

        The cluster is stopped and removed when the process `end_with` (by default, this process) exits.
        """
        super().__init__(folder or new_folder())
        pid = end_with or os.getpid()
        self._process = subprocess.Popen(
            [program(), "cluster", "up", f"--dir={self.folder}", f"--exit-with={pid}", *flags],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            # Keep Ctrl-C from reaching the cluster; the owner decides when to stop it.
            start_new_session=True,
        )
        output = []
        for line in self._process.stdout or ():
            if line.startswith("the cluster ends with"):
                return
            output.append(line)
        self._process.wait()
        raise Failed("".join(output).strip())

    def stop(self) -> None:
        """Stop the cluster and remove its data."""
        self._process.terminate()
        self._process.communicate()

    def __enter__(self) -> Cluster:
        """Return the cluster."""
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        """Stop the cluster."""
        self.stop()

"""Starts Kubernetes' own apiserver on loopback, with the users and objects of the mock."""

import contextlib
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

from ..programs import Programs
from .pki import Pki


@contextlib.contextmanager
def apiserver(binaries: Path, pki: Pki, kubectl: str) -> Iterator[int]:
    """Run etcd and kube-apiserver from the directory `binaries`, and yield the apiserver's port."""
    tokens = "admin-token,admin,1,system:masters\nalice-token,alice,2\nbob-token,bob,3\n"
    (pki.directory / "tokens.csv").write_text(tokens)
    with contextlib.ExitStack() as stack:
        programs = Programs(stack, binaries, certificates=pki.directory)
        port, process = programs.start_kubernetes("--token-auth-file tokens.csv")
        programs.wait("kube-apiserver", process, lambda: _create_objects(port, pki, kubectl))
        yield port


def _create_objects(port: int, pki: Pki, kubectl: str) -> bool:
    """Apply the objects. That fails until the server is up and serves the custom kind."""
    login = [f"--server=https://127.0.0.1:{port}", "--token=admin-token", "--certificate-authority", pki.path("ca.crt")]
    command = [kubectl, *login, "apply", "--validate=false", "-f", str(Path(__file__).with_name("objects.yaml"))]
    env = {"HOME": str(pki.directory), "PATH": os.environ["PATH"]}
    return subprocess.run(command, env=env, capture_output=True, check=False).returncode == 0

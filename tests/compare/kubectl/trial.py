"""Runs one program with one kubeconfig form, in a home directory and with servers of its own."""

import contextlib
import json
import os
import pty
import re
import subprocess
import tempfile
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

from .apiserver import Json, Mock, Request, Script
from .pki import Pki
from .servers import Proxy, serve

LISTED = "configmap/one"
ERROR = "error"
HOME_CONFIG = ".kube/config"
# Mounts the directory "account" where a pod has its service account, in a private mount namespace.
IN_POD = """mount -t tmpfs none /var/run && mkdir -p /var/run/secrets/kubernetes.io &&
cp -r "$HOME/account" /var/run/secrets/kubernetes.io/serviceaccount && exec "$@" """
UNSHARE = ["unshare", "--map-root-user", "--mount"]


@dataclass
class Form:
    """A way to configure a client. In all texts, @HOME@, @SERVER@, @PORT@ and @PROXY@ are replaced."""

    name: str
    # The standard output, or "USER in NAMESPACE" if the server refuses that user, or ERROR.
    expected: str
    files: dict[str, Json | str]
    flags: str = ""
    env: dict[str, str] = field(default_factory=dict)
    command: str = "get configmaps -o name"
    encoding: str = "utf-8"
    # Text that Squall's standard error must contain.
    says: str = ""
    # What the user types. Standard input is a terminal only if this is set.
    typed: str = ""
    proxy_has_tls: bool = False
    in_pod: bool = False
    # The remaining settings need the mock. A script can have state, so each trial makes its own.
    script: Callable[[], Script] | None = None
    prefix: str = ""
    certificate: str | None = "server"
    mock_only: bool = False

    def needs_mock(self) -> bool:
        """Return whether a real apiserver cannot serve this form."""
        return bool(self.mock_only or self.script or self.prefix or self.certificate != "server")


@dataclass
class Result:
    """What a trial observed."""

    outcome: str
    stdout: str
    stderr: str
    requests: list[Request]
    home: Path


def run(form: Form, program: str, pki: Pki, real_port: int | None = None) -> Result:
    """Run a form against the real apiserver if there is one and the form allows it, or else against the mock."""
    home = Path(tempfile.mkdtemp(dir=pki.directory.parent))
    (home / "project").mkdir()
    mock = Mock(form.script() if form.script else None, form.prefix)
    with contextlib.ExitStack() as stack:
        tls = pki.server_context(form.certificate) if form.certificate else None
        port = real_port if real_port and not form.needs_mock() else stack.enter_context(serve(mock.handle, tls))
        proxy = Proxy(port)
        proxy_port = stack.enter_context(serve(proxy.handle, tls if form.proxy_has_tls else None))
        values = {
            "HOME": str(home),
            "SERVER": f"{'https' if tls else 'http'}://127.0.0.1:{port}{form.prefix}",
            "PORT": str(port),
            "PROXY": f"127.0.0.1:{proxy_port}",
        }

        def expand(text: str) -> str:
            return re.sub("@([A-Z]+)@", lambda match: values[match[1]], text)

        for name, content in form.files.items():
            (home / name).parent.mkdir(parents=True, exist_ok=True)
            (home / name).write_text(
                expand(content if isinstance(content, str) else json.dumps(content)), form.encoding
            )
            (home / name).chmod(0o700)
        # Without a server, kubectl would try localhost:8080. KUBERNETES_MASTER sends it to the proxy, which refuses.
        env = {"PATH": os.environ["PATH"], "HOME": "@HOME@", "KUBERNETES_MASTER": "http://@PROXY@", **form.env}
        wrapper = [*UNSHARE, "sh", "-c", IN_POD, "sh"] if form.in_pod else []
        done = subprocess.run(
            [*wrapper, program, *map(expand, f"{form.command} {form.flags}".split())],
            cwd=home / "project",
            env={name: expand(value) for name, value in env.items()},
            stdin=_terminal(stack, form.typed) if form.typed else subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )
    outcome = _outcome(done) + (" by proxy" if proxy.was_used else "")
    return Result(outcome, done.stdout, done.stderr, mock.requests, home)


def _terminal(stack: contextlib.ExitStack, typed: str) -> int:
    keyboard, terminal = pty.openpty()
    stack.callback(os.close, keyboard)
    stack.callback(os.close, terminal)
    os.write(keyboard, f"{typed}\n".encode())
    return terminal


def _outcome(done: subprocess.CompletedProcess[str]) -> str:
    if done.returncode == 0:
        return " ".join(done.stdout.split())
    if refusal := re.search(r'User "(.*?)" cannot list .*in the namespace "(.*?)"', done.stderr):
        return f"{refusal[1]} in {refusal[2]}"
    return ERROR if done.returncode == 1 else f"exit code {done.returncode}"

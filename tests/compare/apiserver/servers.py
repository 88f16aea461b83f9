"""Connects to the two apiservers."""

import contextlib
import functools
import subprocess
from pathlib import Path

from ..programs import Programs
from . import catalog
from .clients import Codec
from .connection import Connection


class Servers(Programs):
    """Starts each program at its first use, so that a run with recorded responses needs no kube-apiserver."""

    def __init__(self, stack: contextlib.ExitStack, squall: Path, binaries: Path) -> None:
        """Create the certificates."""
        super().__init__(stack, binaries)
        self._squall = squall

    @functools.cached_property
    def squall(self) -> Connection:
        """Squall's apiserver."""
        return self._connect("apiserver", *self.start_squall(self._squall))

    @functools.cached_property
    def kubernetes(self) -> Connection:
        """Kubernetes' apiserver."""
        return self._connect("kube-apiserver", *self.start_kubernetes())

    @functools.cached_property
    def _codec(self) -> Codec:
        process = subprocess.Popen([self.program("codec")], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self._stack.enter_context(process)
        assert process.stdin and process.stdout  # noqa: S101
        return Codec(process.stdin, process.stdout)

    def _connect(self, name: str, port: int, process: subprocess.Popen[bytes]) -> Connection:
        connection = Connection(port, self.tls(), self._codec)
        self.wait(name, process, lambda: _install_definitions(connection))
        return connection


def _install_definitions(connection: Connection) -> bool:
    """Create the custom kinds if the server is ready, and return whether it serves them."""
    try:
        if not connection.call("GET", "/readyz").ok:
            return False
    except OSError:
        connection.close()
        return False
    definitions = catalog.load(Path(__file__).with_name("definitions.yaml"))
    for definition in definitions:
        connection.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition)
    published = str(connection.call("GET", f"/openapi/v3/apis/{catalog.CUSTOM_GROUP}/v1").body)
    return all(definition["spec"]["names"]["kind"] in published for definition in definitions)

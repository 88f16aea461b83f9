"""Starts the two apiservers on loopback, without controllers, as envtest does."""

import contextlib
import functools
import os
import socket
import ssl
import subprocess
import tempfile
import time
from pathlib import Path

import catalog
from clients import Codec
from connection import Connection

HERE = Path(__file__).parent
STARTUP_SECONDS = 300
SERVICE_RANGE = "127.96.0.0/16"
# Both servers sync every write, which costs nothing in memory.
MEMORY = Path("/dev/shm")  # noqa: S108


class Servers:
    """Starts each program at its first use, so that a run with recorded responses needs no kube-apiserver."""

    def __init__(self, stack: contextlib.ExitStack, squall: Path, binaries: Path) -> None:
        """Create the certificates. `stack` stops the programs, and `binaries` gets those that must be built."""
        self._stack = stack
        self._squall = squall
        self._binaries = binaries
        self._directory = Path(
            stack.enter_context(tempfile.TemporaryDirectory(dir=MEMORY if MEMORY.is_dir() else None))
        )
        self._certificate("ca", "/CN=ca")
        signed = "-CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1"
        self._certificate("server", "/CN=apiserver", signed)
        self._certificate("admin", "/O=system:masters/CN=admin", signed)

    @functools.cached_property
    def squall(self) -> Connection:
        """Squall's apiserver."""
        [port] = _free_ports(1)
        command = f"""apiserver serve --name apiserver-0 --id 1 --listen 127.0.0.1:{port} --data-dir squall --bare
            --founder 1=https://127.0.0.1:{port} --ca ca.crt --cert server.crt --key server.key --journal-mib 0
            --service-cidr {SERVICE_RANGE} --service-account-key server.key"""
        return self._connect(port, "apiserver", self._start(self._squall, command))

    @functools.cached_property
    def kubernetes(self) -> Connection:
        """Kubernetes' apiserver. It has no watch cache, whose lag would make responses depend on timing."""
        etcd, apiserver = self._program("etcd"), self._program("kube-apiserver")
        port, etcd_port, peer_port = _free_ports(3)
        url = f"http://127.0.0.1:{etcd_port}"
        command = f"""etcd --data-dir etcd --listen-client-urls {url} --advertise-client-urls {url}
            --listen-peer-urls http://127.0.0.1:{peer_port} --unsafe-no-fsync --log-level error"""
        self._start(etcd, command)
        self._openssl("pkey -in server.key -pubout -out server.pub")
        command = f"""kube-apiserver --etcd-servers {url} --bind-address 127.0.0.1 --secure-port {port}
            --advertise-address 127.0.0.1 --endpoint-reconciler-type none --service-cluster-ip-range {SERVICE_RANGE}
            --tls-cert-file server.crt --tls-private-key-file server.key --client-ca-file ca.crt
            --authorization-mode RBAC --service-account-issuer https://kubernetes.default.svc.cluster.local
            --service-account-key-file server.pub --service-account-signing-key-file server.key --allow-privileged
            --disable-admission-plugins ServiceAccount --enable-aggregator-routing --watch-cache=false
            --enable-priority-and-fairness=false"""
        return self._connect(port, "kube-apiserver", self._start(apiserver, command))

    @functools.cached_property
    def _codec(self) -> Codec:
        process = subprocess.Popen([self._program("codec")], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self._stack.enter_context(process)
        assert process.stdin and process.stdout  # noqa: S101
        return Codec(process.stdin, process.stdout)

    def _program(self, name: str) -> Path:
        if not (self._binaries / name).exists():
            self._binaries.mkdir(parents=True, exist_ok=True)
            subprocess.run([HERE / "build", self._binaries, name], check=True)
        return self._binaries / name

    def _start(self, program: Path, command: str) -> subprocess.Popen[bytes]:
        words = command.split()
        # Requests come one at a time, so more threads and frequent garbage collection would only cost CPU.
        env = {**os.environ, "GOGC": "400", "GOMAXPROCS": "1"}
        with (self._directory / f"{words[0]}.log").open("w") as log:
            process = subprocess.Popen(words, executable=program, cwd=self._directory, env=env, stdout=log, stderr=log)
        self._stack.enter_context(process)
        self._stack.callback(process.kill)
        return process

    def _connect(self, port: int, name: str, process: subprocess.Popen[bytes]) -> Connection:
        tls = ssl.create_default_context(cafile=self._directory / "ca.crt")
        tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
        tls.load_cert_chain(self._directory / "admin.crt", self._directory / "admin.key")
        connection = Connection(port, tls, self._codec)
        deadline = time.monotonic() + STARTUP_SECONDS
        while not _install_definitions(connection):
            if process.poll() is not None or time.monotonic() > deadline:
                message = f"{name} did not become ready:\n{(self._directory / f'{name}.log').read_text()[-2000:]}"
                raise ChildProcessError(message)
            time.sleep(0.3)
        return connection

    def _certificate(self, name: str, subject: str, flags: str = "") -> None:
        key = f"-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout {name}.key"
        self._openssl(f"req -x509 {key} -out {name}.crt -subj {subject} {flags}")

    def _openssl(self, arguments: str) -> None:
        subprocess.run(["openssl", *arguments.split()], cwd=self._directory, check=True, capture_output=True)


def _install_definitions(connection: Connection) -> bool:
    """Create the custom kinds if the server is ready, and return whether it serves them."""
    try:
        if not connection.call("GET", "/readyz").ok:
            return False
    except OSError:
        connection.close()
        return False
    definitions = catalog.load(HERE / "definitions.yaml")
    for definition in definitions:
        connection.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition)
    published = str(connection.call("GET", f"/openapi/v3/apis/{catalog.CUSTOM_GROUP}/v1").body)
    return all(definition["spec"]["names"]["kind"] in published for definition in definitions)


def _free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]

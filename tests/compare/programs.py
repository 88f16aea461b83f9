"""Starts Squall's or Kubernetes' apiserver on loopback, without controllers, as envtest does."""

import contextlib
import json
import os
import socket
import ssl
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

HERE = Path(__file__).resolve().parent
STARTUP_SECONDS = 300
SERVICE_RANGE = "127.96.0.0/16"
# Both servers sync every write, which costs nothing in memory.
MEMORY = Path("/dev/shm")  # noqa: S108
# The lag of a watch cache would make responses depend on timing.
LIKE_ENVTEST = """--allow-privileged --disable-admission-plugins ServiceAccount --enable-aggregator-routing
    --watch-cache=false --enable-priority-and-fairness=false"""


class Programs:
    """The processes and the certificates of a comparison."""

    def __init__(self, stack: contextlib.ExitStack, binaries: Path, certificates: Path | None = None) -> None:
        """Prepare a directory. `stack` stops the programs, and `binaries` gets those that must be built.

        `certificates` is a directory with `ca.crt`, `server.crt` and `server.key`, to use instead of a new one.
        """
        self._stack = stack
        self._binaries = binaries
        # Most comparisons send one request at a time, so more threads and frequent garbage collection only cost CPU.
        self.environment = {"GOGC": "400", "GOMAXPROCS": "1"}
        if certificates:
            self.directory = certificates
            return
        self.directory = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=MEMORY if MEMORY.is_dir() else None)))
        self._certificate("ca", "/CN=ca")
        self.sign("server", "/CN=apiserver")
        self.sign("admin", "/O=system:masters/CN=admin")

    def sign(self, name: str, subject: str) -> None:
        """Write a key and a certificate that the server trusts."""
        # Squall's gRPC client checks the name, whatever the address is.
        names = "subjectAltName=IP:127.0.0.1,DNS:apiserver.squall"
        signed = f"-CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE -addext {names}"
        self._certificate(name, subject, signed)

    def start_squall(self, squall: Path) -> tuple[int, subprocess.Popen[bytes]]:
        """Start Squall's apiserver, and return its port."""
        [port] = _free_ports(1)
        command = f"""apiserver serve --name apiserver-0 --id 1 --listen 127.0.0.1:{port} --data-dir squall --bare
            --founder 1=https://127.0.0.1:{port} --ca ca.crt --cert server.crt --key server.key --journal-mib 0
            --service-cidr {SERVICE_RANGE} --service-account-key server.key --new-cluster"""
        return port, self.start(squall, command)

    def start_kubernetes(self, flags: str = LIKE_ENVTEST) -> tuple[int, subprocess.Popen[bytes]]:
        """Start etcd and kube-apiserver, and return the port of the latter."""
        etcd, apiserver = self.program("etcd"), self.program("kube-apiserver")
        port, etcd_port, peer_port = _free_ports(3)
        url = f"http://127.0.0.1:{etcd_port}"
        command = f"""etcd --data-dir etcd --listen-client-urls {url} --advertise-client-urls {url}
            --listen-peer-urls http://127.0.0.1:{peer_port} --unsafe-no-fsync --log-level error"""
        self.start(etcd, command)
        self._openssl("pkey -in server.key -pubout -out server.pub")
        command = f"""kube-apiserver --etcd-servers {url} --bind-address 127.0.0.1 --secure-port {port}
            --advertise-address 127.0.0.1 --endpoint-reconciler-type none --service-cluster-ip-range {SERVICE_RANGE}
            --tls-cert-file server.crt --tls-private-key-file server.key --client-ca-file ca.crt
            --authorization-mode RBAC --service-account-issuer https://kubernetes.default.svc.cluster.local
            --service-account-key-file server.pub --service-account-signing-key-file server.key {flags}"""
        return port, self.start(apiserver, command)

    def write_kubeconfig(self, port: int) -> Path:
        """Write the admin's kubeconfig, and return its path."""
        server = {"server": f"https://127.0.0.1:{port}", "certificate-authority": "ca.crt"}
        config = {
            "clusters": [{"name": "test", "cluster": server}],
            "users": [{"name": "test", "user": {"client-certificate": "admin.crt", "client-key": "admin.key"}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "current-context": "test",
        }
        path = self.directory / "kubeconfig"
        path.write_text(json.dumps(config))
        path.chmod(0o600)
        return path

    def tls(self) -> ssl.SSLContext:
        """Return the admin's TLS settings."""
        tls = ssl.create_default_context(cafile=self.directory / "ca.crt")
        tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
        tls.load_cert_chain(self.directory / "admin.crt", self.directory / "admin.key")
        return tls

    def wait(self, name: str, process: subprocess.Popen[bytes], is_ready: Callable[[], bool]) -> None:
        """Wait until a program is ready, or raise an error with its log."""
        deadline = time.monotonic() + STARTUP_SECONDS
        while not is_ready():
            if process.poll() is not None or time.monotonic() > deadline:
                message = f"{name} did not become ready:\n{(self.directory / f'{name}.log').read_text()[-2000:]}"
                raise ChildProcessError(message)
            time.sleep(0.3)

    def program(self, name: str) -> Path:
        """Return the path of a program, after building it if it is missing."""
        if not (self._binaries / name).exists():
            self._binaries.mkdir(parents=True, exist_ok=True)
            subprocess.run([HERE / "apiserver/build", self._binaries, name], check=True)
        return self._binaries / name

    def start(self, program: Path, command: str) -> subprocess.Popen[bytes]:
        """Start a program. The first word of the command names its log."""
        words = command.split()
        env = os.environ | self.environment
        with (self.directory / f"{words[0]}.log").open("w") as log:
            process = subprocess.Popen(words, executable=program, cwd=self.directory, env=env, stdout=log, stderr=log)
        self._stack.enter_context(process)
        self._stack.callback(process.kill)
        return process

    def _certificate(self, name: str, subject: str, flags: str = "") -> None:
        key = f"-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout {name}.key"
        self._openssl(f"req -x509 {key} -out {name}.crt -subj {subject} {flags}")

    def _openssl(self, arguments: str) -> None:
        subprocess.run(["openssl", *arguments.split()], cwd=self.directory, check=True, capture_output=True)


def _free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]

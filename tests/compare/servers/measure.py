"""Rolls out the real servers on real processes, and counts the failed requests of each client."""

import json
import os
import shutil
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from .cells import CLIENTS, HOST, PORT, Client, Json, Setup
from .load import Count, send_grpc, send_http

# The counts of each run, by the name of the client.
Runs = dict[str, list[Count]]

# How long the clients run before a rollout, and after the last old pod is gone. The second time outlasts the delays of
# kube-proxy and Traefik.
WARM_UP_SECONDS = 1
AFTERMATH_SECONDS = 4
CONTROL_SECONDS = 3
# A gRPC client keeps its connection for this long, which covers the exits of both old pods.
GRPC_KEEP_SECONDS = 20
TIMEOUT_SECONDS = 120
INGRESS_CLASS = {
    "apiVersion": "networking.k8s.io/v1",
    "kind": "IngressClass",
    "metadata": {"name": "traefik"},
    "spec": {"controller": "traefik.io/ingress-controller"},
}


@dataclass(frozen=True)
class Cluster:
    """A running cluster."""

    squall: str
    work: Path

    @property
    def environment(self) -> dict[str, str]:
        """The environment of the cluster's clients. It has nothing that points to another cluster."""
        kubeconfig = self.work / "cluster" / "kubeconfig"
        return {"PATH": os.environ["PATH"], "HOME": str(self.work), "KUBECONFIG": str(kubeconfig)}

    def run(self, *args: str, stdin: Json | None = None) -> str:
        """Run a `squall` command, and return its output."""
        result = subprocess.run(
            [self.squall, *args],
            input=json.dumps(stdin) if stdin else "",
            cwd=self.work,
            env=self.environment,
            capture_output=True,
            text=True,
            check=False,
        )
        if result.returncode != 0:
            raise RuntimeError(f"squall {' '.join(args)} exited with {result.returncode}:\n{result.stderr}")
        return result.stdout


def prepare(work: Path) -> None:
    """Put the servers and the other input files into `work`."""
    servers = shutil.copytree(Path(__file__).parent / "servers", work / "servers")
    subprocess.run(["go", "build", "-o", "bin/", "./..."], cwd=servers, check=True)
    # An empty, uncompressed gRPC message.
    (work / "message").write_bytes(bytes(5))
    # Without a default certificate, Traefik generates an RSA key for every update, which can take seconds.
    request = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
    request += ["-subj", f"/CN={HOST}", "-keyout", "tls.key", "-out", "tls.crt"]
    subprocess.run(request, cwd=work, capture_output=True, check=True)
    store = {"defaultCertificate": {"certFile": "tls.crt", "keyFile": "tls.key"}}
    (work / "tls.yaml").write_text(json.dumps({"tls": {"stores": {"default": store}}}))


def measure(squall: str, work: Path, setups: list[Setup], runs: int, jobs: int) -> dict[str, Runs]:
    """Roll out each setup `runs` times, `jobs` setups at a time. `work` must have been passed to `prepare`."""
    with _cluster(squall, work, setups) as cluster:
        pool = ThreadPoolExecutor(jobs)
        try:
            results = list(pool.map(lambda setup: _measure_setup(cluster, setup, runs), setups))
        finally:
            pool.shutdown(cancel_futures=True)
    return {setup.name: result for setup, result in zip(setups, results, strict=True)}


@contextmanager
def _cluster(squall: str, work: Path, setups: list[Setup]) -> Iterator[Cluster]:
    images = [
        {
            "name": server.image,
            "process": {"command": server.program, "workdir": "servers", "stopSignal": server.stop_signal},
        }
        for server in {setup.server.image: setup.server for setup in setups}.values()
    ]
    (work / "images.json").write_text(json.dumps({"images": images}))
    cluster = Cluster(squall, work)
    cluster.run(
        *("cluster", "up", "--detach", "--dir=cluster", "--images=images.json"),
        *("--apiservers=1", "--controller-managers=1", "--nodes=2", "--timing=k8s", "--late-services"),
        # Only in namespaces does a server run as PID 1.
        "--process-images=isolated",
    )
    try:
        cluster.run("apply", "-f", "-", stdin=INGRESS_CLASS)
        yield cluster
    finally:
        cluster.run("cluster", "down", "--dir=cluster")


def _measure_setup(cluster: Cluster, setup: Setup, runs: int) -> Runs:
    run = partial(cluster.run, f"--namespace={setup.name}")
    cluster.run("create", "namespace", setup.name)
    run("apply", "-f", "-", stdin=setup.manifest())
    run("rollout", "status", "deployment/web", f"--timeout={TIMEOUT_SECONDS}s")
    service = f"{json.loads(run('get', 'service/web', '-o', 'json'))['spec']['clusterIP']}:{PORT}"

    def pods() -> set[str]:
        return set(run("get", "pods", "-o", "name").split())

    def roll_out() -> None:
        old_pods = pods()
        time.sleep(WARM_UP_SECONDS)
        run("rollout", "restart", "deployment/web")
        run("rollout", "status", "deployment/web", f"--timeout={TIMEOUT_SECONDS}s")
        _wait_until(f"the old pods of {setup.name} are gone", lambda: not old_pods & pods())
        time.sleep(AFTERMATH_SECONDS)

    results: Runs = {client.name: [] for client in CLIENTS}
    with _traefik(cluster, setup) as traefik:
        addresses = {client: traefik if client.uses_traefik else service for client in CLIENTS}
        under_load = partial(_under_load, cluster.work, setup, addresses)
        for client, count in under_load(lambda: time.sleep(CONTROL_SECONDS), 0).items():
            if count.failed or not count.succeeded:
                raise RuntimeError(f"{setup.name}, {client.name}: requests fail without a rollout: {count}")
        for number in range(1, runs + 1):
            counts = under_load(roll_out, GRPC_KEEP_SECONDS)
            for client, count in counts.items():
                results[client.name].append(count)
            summary = ", ".join(f"{client.name} {count.failed}" for client, count in counts.items())
            print(f"{setup.name}, run {number}: {summary}", file=sys.stderr)
    cluster.run("delete", "namespace", setup.name, "--wait=false")
    return results


def _under_load(
    work: Path, setup: Setup, addresses: dict[Client, str], action: Callable[[], None], keep_seconds: float
) -> dict[Client, Count]:
    """Run `action` while all clients send requests."""
    stop = threading.Event()

    def send(client: Client) -> Count:
        if setup.server.is_grpc:
            return send_grpc(addresses[client], client, stop, work / "message", keep_seconds)
        return send_http(addresses[client], client, stop)

    with ThreadPoolExecutor(len(addresses)) as pool:
        counts = pool.map(send, addresses)
        try:
            action()
        finally:
            stop.set()
        return dict(zip(addresses, counts, strict=True))


@contextmanager
def _traefik(cluster: Cluster, setup: Setup) -> Iterator[str]:
    """Run Traefik, and return its address. Each setup has its own, because one update delays Traefik's next one."""
    with socket.create_server(("127.0.0.1", 0)) as unused:
        port = unused.getsockname()[1]
    command = [
        "traefik",
        f"--entrypoints.web.address=127.0.0.1:{port}",
        f"--providers.kubernetesingress.namespaces={setup.name}",
        "--providers.file.filename=tls.yaml",
        "--providers.file.watch=false",
        "--global.checknewversion=false",
        "--global.sendanonymoususage=false",
    ]
    with (
        (cluster.work / f"traefik-{setup.name}.log").open("w") as log,
        subprocess.Popen(command, cwd=cluster.work, env=cluster.environment, stdout=log, stderr=log) as traefik,
    ):
        try:
            _wait_until(f"Traefik has a route to {setup.name}", lambda: _has_route(port))
            yield f"127.0.0.1:{port}"
        finally:
            traefik.kill()


def _has_route(port: int) -> bool:
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=5) as connection:
            connection.sendall(f"GET / HTTP/1.1\r\nHost: {HOST}\r\n\r\n".encode())
            # A gRPC server rejects this request with 415.
            return connection.recv(12).endswith((b" 200", b" 415"))
    except OSError:
        return False


def _wait_until(what: str, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise RuntimeError(f"timed out waiting until {what}")
        time.sleep(1)

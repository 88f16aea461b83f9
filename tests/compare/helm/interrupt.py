"""Kills `helm upgrade` after each of its writes to a real kube-apiserver, and compares the results with a sweep.

Usage: run helm.interrupt SQUALL BINARIES CHART [FLAGS OF THE UPGRADE...]

BINARIES has etcd and kube-apiserver, which are built if they are missing. The `helm` in PATH is used.
"""

import contextlib
import json
import subprocess
import sys
import threading
from http import HTTPStatus
from http.client import HTTPSConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from .cluster import Cluster


class Proxy(ThreadingHTTPServer):
    """Forwards Helm's requests, and kills Helm in place of the response to one of its writes."""

    def __init__(self, cluster: Cluster, fatal_write: int) -> None:
        """Listen on loopback. Writes count from 1."""
        super().__init__(("127.0.0.1", 0), Handler)
        self.cluster, self.remaining = cluster, fatal_write
        self.helm: subprocess.Popen[bytes] | None = None
        self.fatal_request = ""


class Handler(BaseHTTPRequestHandler):
    """Handles one request for each connection."""

    server: Proxy

    def forward(self) -> None:
        """Pass a request on, and stream its response back."""
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        connection: HTTPSConnection = self.server.cluster.connect()
        connection.request(self.command, self.path, body, dict(self.headers))
        response = connection.getresponse()
        if self.command != "GET" and "dryRun" not in self.path and response.status < HTTPStatus.BAD_REQUEST:
            self.server.remaining -= 1
            if self.server.remaining == 0 and self.server.helm:
                self.server.fatal_request = f"{self.command} {self.path.split('?')[0]}"
                self.server.helm.kill()
                return
        self.send_response_only(response.status)
        for name in ("Content-Type", "Content-Encoding"):
            if value := response.getheader(name):
                self.send_header(name, value)
        self.end_headers()
        # Helm closes a watch when it has seen enough.
        with contextlib.suppress(ConnectionError, TimeoutError):
            while chunk := response.read1():
                self.wfile.write(chunk)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = forward  # noqa: N815


def on_kubernetes(cluster: Cluster, kubeconfig: Path, upgrade: list[str], write: int) -> tuple[str, str]:
    """Return the request at which Helm was killed, and the result in the words of a sweep."""
    namespace = ["--namespace", f"cell-{write}"]
    helm = ["helm", "--kubeconfig", str(kubeconfig), *namespace]
    subprocess.run([*helm, "install", *upgrade[1:3], "--create-namespace"], check=True, capture_output=True)
    with Proxy(cluster, write) as proxy:
        threading.Thread(target=proxy.serve_forever).start()
        command = [*helm, "--kube-apiserver", f"http://127.0.0.1:{proxy.server_port}", *upgrade]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as proxy.helm:
            proxy.helm.wait()
        proxy.shutdown()
    history = json.loads(subprocess.check_output([*helm, "history", upgrade[1], "--output", "json"]))
    if [revision["status"] for revision in history] == ["superseded", "deployed"]:
        return proxy.fatal_request, "finished"
    is_repaired = subprocess.run([*helm, *upgrade], check=False, capture_output=True).returncode == 0
    return proxy.fatal_request, "repaired" if is_repaired else "needsPerson"


def main(squall: str, binaries: str, chart: str, *flags: str) -> int:
    """Compare the row `kill-client`."""
    upgrade = ["upgrade", "web", chart, *flags]
    sweep = [squall, "chaos", "sweep", "--fault=kill-client", f"--install=helm install web {chart}", "-o", "json"]
    output = subprocess.run([*sweep, "--", "helm", *upgrade], check=False, stdout=subprocess.PIPE).stdout
    [grid] = json.loads(output)["updates"]
    differences = 0
    with contextlib.ExitStack() as stack:
        cluster = Cluster(stack, Path(binaries).resolve())
        kubeconfig = cluster.serve(squall=None)
        for number, (step, cell) in enumerate(zip(grid["steps"], grid["cells"], strict=False), 1):
            request, real = on_kubernetes(cluster, kubeconfig, upgrade, number)
            # The real apiserver has no pods that could lose requests.
            swept = cell.get("secondRun", {}).get("result", cell["outcome"].replace("lostRequests", "finished"))
            method, resource = step["position"].split()[:2]
            differences += real != swept or not (request.startswith(method) and f"/{resource}" in request)
            print(f"{step['position']}: {swept}; on Kubernetes, {request}: {real}", flush=True)
    print(f"{len(grid['cells']) - differences} of {len(grid['cells'])} cells agree")
    return int(differences > 0)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if sys.argv[3:] else __doc__)

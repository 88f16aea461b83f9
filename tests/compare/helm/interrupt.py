"""Interrupts `helm upgrade` after each of its writes to a real kube-apiserver, and compares the results with a sweep.

Usage: run helm.interrupt SQUALL BINARIES CHART [FLAGS OF THE UPGRADE...]

BINARIES has etcd and kube-apiserver, which are built if they are missing. The `helm` in PATH is used.
"""

import contextlib
import json
import os
import shlex
import signal
import subprocess
import sys
import tempfile
import threading
import time
import uuid
from collections.abc import Callable
from http import HTTPStatus
from http.client import HTTPSConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from .cluster import Cluster

Step = subprocess.Popen[bytes]


def kill(step: Step) -> None:
    """Kill the step's shell and Helm."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(step.pid, signal.SIGKILL)


def interrupt(step: Step) -> None:
    """Signal the process group, as GitLab's shell executor does."""
    os.killpg(step.pid, signal.SIGTERM)


def cancel(step: Step) -> None:
    """Signal only the step's shell, with the delays of GitHub's runner, and then end the job."""

    def escalate() -> None:
        try:
            step.wait(7.5)
        except subprocess.TimeoutExpired:
            step.terminate()
            time.sleep(5)
            kill(step)

    step.send_signal(signal.SIGINT)
    threading.Thread(target=escalate).start()


# Each row has its fault, and the delays of the response in its repeats. A signalled Helm races with itself.
ROWS: dict[str, tuple[Callable[[Step], None], list[float]]] = {
    "kill-client": (kill, [0.1]),
    "cancel-client": (cancel, [0]),
    "interrupt-client": (interrupt, [0, 0.01, 1]),
}


class Proxy(ThreadingHTTPServer):
    """Forwards Helm's requests, and lets a fault strike before the response to one of its writes."""

    def __init__(self, cluster: Cluster, write: int, strike: Callable[[], None]) -> None:
        """Listen on loopback. Writes count from 1."""
        super().__init__(("127.0.0.1", 0), Handler)
        self.cluster, self.remaining, self.strike = cluster, write, strike
        self.struck_request = ""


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
            if self.server.remaining == 0:
                self.server.struck_request = f"{self.command} {self.path.split('?')[0]}"
                self.server.strike()
        # Helm may be gone, and it closes a watch when it has seen enough.
        with contextlib.suppress(ConnectionError, TimeoutError):
            self.send_response_only(response.status)
            for name in ("Content-Type", "Content-Encoding"):
                if value := response.getheader(name):
                    self.send_header(name, value)
            self.end_headers()
            while chunk := response.read1():
                self.wfile.write(chunk)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = forward  # noqa: N815


def on_kubernetes(
    cluster: Cluster, kubeconfig: Path, upgrade: list[str], write: int, fault: tuple[Callable[[Step], None], float]
) -> tuple[str, str]:
    """Return the request at which the fault struck, and the result in the words of a sweep."""
    helm = ["helm", "--kubeconfig", str(kubeconfig), "--namespace", f"cell-{uuid.uuid4().hex}"]
    subprocess.run([*helm, "install", *upgrade[1:3], "--create-namespace"], check=True, capture_output=True)
    send, delay = fault

    def strike() -> None:
        send(step)
        time.sleep(delay)

    with Proxy(cluster, write, strike) as proxy, tempfile.NamedTemporaryFile("w") as script:
        threading.Thread(target=proxy.serve_forever, args=(0.05,)).start()
        command = [*helm, "--kube-apiserver", f"http://127.0.0.1:{proxy.server_port}", *upgrade]
        print(shlex.join(command), file=script, flush=True)
        # The output ends when Helm does, which may be after its shell.
        step = subprocess.Popen(
            ["bash", "-e", script.name], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True
        )
        step.communicate()
        proxy.shutdown()
    history = json.loads(subprocess.check_output([*helm, "history", upgrade[1], "--output", "json"]))
    if [revision["status"] for revision in history] == ["superseded", "deployed"]:
        return proxy.struck_request, "finished"
    is_repaired = subprocess.run([*helm, *upgrade], check=False, capture_output=True).returncode == 0
    return proxy.struck_request, "repaired" if is_repaired else "needsPerson"


def main(squall: str, binaries: str, chart: str, *flags: str) -> int:
    """Compare the rows that signal the client, at each of its writes."""
    upgrade = ["upgrade", "web", chart, *flags]
    faults = [f"--fault={row}" for row in ROWS]
    sweep = [squall, "chaos", "sweep", *faults, f"--install=helm install web {chart}", "-o", "json"]
    output = subprocess.run([*sweep, "--", "helm", *upgrade], check=False, stdout=subprocess.PIPE).stdout
    [grid] = json.loads(output)["updates"]
    cells = [cell for cell in grid["cells"] if grid["steps"][cell["strikes"][0]["step"]].get("byClient")]
    agreeing = 0
    with contextlib.ExitStack() as stack:
        cluster = Cluster(stack, Path(binaries).resolve())
        kubeconfig = cluster.serve(squall=None)
        for cell in cells:
            [strike] = cell["strikes"]
            send, delays = list(ROWS.values())[strike["fault"]]
            real = {on_kubernetes(cluster, kubeconfig, upgrade, strike["step"] + 1, (send, it)) for it in delays}
            # The real apiserver has no pods that could lose requests.
            swept = cell.get("secondRun", {}).get("result", cell["outcome"].replace("lostRequests", "finished"))
            position = grid["steps"][strike["step"]]["position"]
            method, resource = position.split()[:2]
            agreeing += any(
                result == swept and request.startswith(method) and f"/{resource}" in request for request, result in real
            )
            results = " or ".join(sorted({result for _, result in real}))
            print(f"{cell['id']}, {position}: {swept}; on Kubernetes: {results}", flush=True)
    print(f"{agreeing} of {len(cells)} cells agree")
    return int(agreeing < len(cells))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if sys.argv[3:] else __doc__)

"""Interrupts `helm upgrade` after each of its writes to a real kube-apiserver, and compares the results with a sweep.

Usage: run helm.interrupt [--script] SQUALL BINARIES CHART [FLAGS OF THE UPGRADE...]

BINARIES has etcd and kube-apiserver, which are built if they are missing. The `helm` in PATH is used. With --script,
examples/helm-deploy.sh runs the upgrade.
"""

import contextlib
import json
import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile
import threading
import time
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from http import HTTPStatus
from http.client import HTTPSConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from .cluster import Cluster

Step = subprocess.Popen[bytes]
SCRIPT = Path(__file__).resolve().parents[3] / "examples/helm-deploy.sh"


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
        self.holder: bytes | None = None

    def is_step(self, path: str, body: bytes) -> bool:
        """Return whether a successful write counts. That of a Lease must create it, or change its holder."""
        if "/leases" not in path:
            return "dryRun" not in path
        previous = self.holder
        self.holder = next(iter(re.findall(rb'"holderIdentity": ?"([^"]*)"', body)), previous or b"")
        return self.holder != previous


class Handler(BaseHTTPRequestHandler):
    """Handles one request for each connection."""

    server: Proxy

    def forward(self) -> None:
        """Pass a request on, and stream its response back."""
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        connection: HTTPSConnection = self.server.cluster.connect()
        connection.request(self.command, self.path, body, dict(self.headers))
        response = connection.getresponse()
        if self.command != "GET" and response.status < HTTPStatus.BAD_REQUEST and self.server.is_step(self.path, body):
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
    direct = {**os.environ, "KUBECONFIG": str(kubeconfig), "HELM_NAMESPACE": f"cell-{uuid.uuid4().hex}"}
    install = ["helm", "install", *upgrade[upgrade.index("web") :][:2], "--create-namespace"]
    subprocess.run(install, env=direct, check=True, capture_output=True)
    send, delay = fault

    def strike() -> None:
        send(step)
        time.sleep(delay)

    with Proxy(cluster, write, strike) as proxy, tempfile.TemporaryDirectory() as directory:
        threading.Thread(target=proxy.serve_forever, args=(0.05,)).start()
        script, proxied = Path(directory, "step.sh"), Path(directory, "kubeconfig")
        script.write_text(shlex.join(upgrade))
        config = json.loads(kubeconfig.read_text())
        config["clusters"][0]["cluster"] = {"server": f"http://127.0.0.1:{proxy.server_port}"}
        config["users"][0]["user"] = {}
        proxied.write_text(json.dumps(config))
        # The output ends when Helm does, which may be after its shell.
        step = subprocess.Popen(
            ["bash", "-e", script],
            env={**direct, "KUBECONFIG": str(proxied), "TMPDIR": directory},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )
        step.communicate()
        proxy.shutdown()

    def states() -> list[str]:
        history = subprocess.check_output(["helm", "history", "web", "--output", "json"], env=direct)
        return [revision["status"] for revision in json.loads(history)]

    if states() == ["superseded", "deployed"] and not proxy.holder:
        return proxy.struck_request, "finished"
    second = subprocess.run(upgrade, env=direct, check=False, capture_output=True)
    return proxy.struck_request, "repaired" if second.returncode == 0 and states()[-1] == "deployed" else "needsPerson"


def main(program: list[str], squall: str, binaries: str, chart: str, *flags: str) -> int:
    """Compare the rows that signal the client, at each of its writes."""
    upgrade = [*program, "web", chart, *flags]
    faults = [f"--fault={row}" for row in ROWS]
    sweep = [squall, "chaos", "sweep", *faults, f"--install=helm install web {chart}", f"--allow-path={SCRIPT}"]
    output = subprocess.run([*sweep, "-o", "json", "--", *upgrade], check=False, stdout=subprocess.PIPE).stdout
    [grid] = json.loads(output)["updates"]
    cells = [cell for cell in grid["cells"] if grid["steps"][cell["strikes"][0]["step"]].get("byClient")]
    agreeing = 0
    with contextlib.ExitStack() as stack:
        cluster = Cluster(stack, Path(binaries).resolve())
        kubeconfig = cluster.serve(squall=None)

        def repeat(strike: dict[str, int]) -> set[tuple[str, str]]:
            send, delays = list(ROWS.values())[strike["fault"]]
            return {on_kubernetes(cluster, kubeconfig, upgrade, strike["step"] + 1, (send, it)) for it in delays}

        # The second run of the script mostly waits for its Lease.
        pool = stack.enter_context(ThreadPoolExecutor(3))
        for cell, real in zip(cells, pool.map(repeat, [cell["strikes"][0] for cell in cells]), strict=True):
            [strike] = cell["strikes"]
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
    words = [word for word in sys.argv[1:] if word != "--script"]
    sys.exit(main([str(SCRIPT)] if "--script" in sys.argv else ["helm", "upgrade"], *words) if words[2:] else __doc__)

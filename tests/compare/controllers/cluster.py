"""A Squall cluster without kubelets or a scheduler, and a copy of its objects that watches keep up to date."""

import base64
import http.client
import json
import ssl
import subprocess
import tempfile
import threading
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any

Json = dict[str, Any]

APPS = ["deployments", "replicasets", "statefulsets", "daemonsets", "controllerrevisions"]
WATCHED = [*APPS, "replicationcontrollers", "pods", "nodes"]
GROUPS = dict.fromkeys(APPS, "apis/apps/v1") | {"leases": "apis/coordination.k8s.io/v1"}
# The apiserver closes idle connections.
MAX_IDLE_SECONDS = 3
SQUALL_FLAGS = "--detach --apiservers=1 --controller-managers=1 --nodes=0 --no-journal"
# The node timers are those of Squall's `--timing fast`. Squall reports `terminatingReplicas`. Without that field,
# Kubernetes may not notice that the old pods of a `Recreate` update are gone.
KUBERNETES_FLAGS = (
    "--secure-port=0 --leader-elect=false --kube-api-qps=1000 --kube-api-burst=1000 --node-monitor-period=500ms "
    "--node-monitor-grace-period=5s --node-eviction-rate=1 --controllers=deployment,replicaset,replicationcontroller,"
    "statefulset,daemonset,nodelifecycle,taint-eviction-controller,podgc,serviceaccount,garbagecollector "
    "--feature-gates=DeploymentReplicaSetTerminatingReplicas=true"
)


class Cluster:
    """A client with one connection for each thread."""

    def __init__(self, address: str, tls: ssl.SSLContext) -> None:
        """Start the watches."""
        self._address, self._tls = address, tls
        self._local = threading.local()
        self._objects: dict[tuple[str, str], dict[str, Json]] = defaultdict(dict)
        self._lock = threading.Lock()
        self.last_change = time.monotonic()
        for resource in WATCHED:
            threading.Thread(target=self._watch, args=[resource], daemon=True).start()

    def objects(self, namespace: str, resource: str) -> list[Json]:
        """Return the objects that the watch has delivered."""
        with self._lock:
            return list(self._objects[namespace, resource].values())

    def write(self, method: str, namespace: str, path: str, body: Json) -> None:
        """Send a request whose path starts with a resource. The object may be gone, or may exist already."""
        connection, last_use = vars(self._local).pop("connection", (None, 0))
        if time.monotonic() > last_use + MAX_IDLE_SECONDS or connection is None:
            connection = self._connect()
        content_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
        connection.request(method, _url(namespace, path), json.dumps(body), {"Content-Type": content_type})
        response = connection.getresponse()
        text = response.read().decode()
        self._local.connection = connection, time.monotonic()
        if not path.startswith("leases"):
            self.last_change = time.monotonic()
        if response.status >= http.client.BAD_REQUEST and response.status not in (404, 409):
            raise RuntimeError(f"{method} {namespace} {path} failed: {text}")

    def _connect(self) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection(self._address, context=self._tls)

    def _watch(self, resource: str) -> None:
        connection = self._connect()
        connection.request("GET", _url("", f"{resource}?watch=true&timeoutSeconds=3600"))
        # The watch breaks when the cluster stops.
        with suppress(OSError, http.client.HTTPException):
            for event in map(json.loads, connection.getresponse()):
                metadata = event["object"]["metadata"]
                with self._lock:
                    objects = self._objects[metadata.get("namespace", ""), resource]
                    objects[metadata["uid"]] = event["object"]
                    if event["type"] == "DELETED":
                        del objects[metadata["uid"]]
                    self.last_change = time.monotonic()


def _url(namespace: str, path: str) -> str:
    group = next((group for resource, group in GROUPS.items() if path.startswith(resource)), "api/v1")
    return f"/{group}/namespaces/{namespace}/{path}" if namespace else f"/{group}/{path}"


@contextmanager
def start(squall: Path, programs: Path, controllers: str) -> Iterator[Cluster]:
    """Start a cluster with the controllers of "Kubernetes" or of "Squall"."""
    with tempfile.TemporaryDirectory() as directory, ExitStack() as stack:
        place, kubeconfig = f"--dir={directory}/cluster", f"--kubeconfig={directory}/cluster/kubeconfig"
        without = "--without=scheduler" + (",controllers" if controllers == "Kubernetes" else "")
        stack.callback(lambda: subprocess.run([squall, "cluster", "down", place], check=False, capture_output=True))
        subprocess.check_output([squall, "cluster", "up", place, without, *SQUALL_FLAGS.split()])
        if controllers == "Kubernetes":
            command = [str(programs / "kube-controller-manager"), kubeconfig, *KUBERNETES_FLAGS.split()]
            stack.callback(stack.enter_context(subprocess.Popen(command, stderr=subprocess.DEVNULL)).kill)
        view = [str(programs / "kubectl"), kubeconfig, "config", "view", "--minify", "--flatten", "--output=json"]
        config = json.loads(subprocess.check_output(view))
        server, user = config["clusters"][0]["cluster"], config["users"][0]["user"]
        tls = ssl.create_default_context(cadata=base64.b64decode(server["certificate-authority-data"]).decode())
        identity = Path(directory, "identity.pem")
        identity.write_bytes(b"".join(base64.b64decode(user[f"client-{part}-data"]) for part in ("certificate", "key")))
        tls.load_cert_chain(identity)
        yield Cluster(server["server"].removeprefix("https://"), tls)

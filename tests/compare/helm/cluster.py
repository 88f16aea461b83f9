"""An apiserver for Helm, with threads that stand in for the controllers and the kubelets."""

import contextlib
import json
import threading
import time
from collections.abc import Callable
from http import HTTPStatus
from http.client import HTTPException, HTTPSConnection
from pathlib import Path
from typing import Any

from ..programs import Programs
from .charts import API_VERSIONS


class Cluster(Programs):
    """A hook Job succeeds if the objects that its pod needs exist. Otherwise it fails, so Helm need not time out.

    A claim is bound at once, and a StatefulSet is ready unless its image has the tag "missing".
    """

    NAME = "stand-in"

    def serve(self, squall: Path | None) -> Path:
        """Start the apiserver of `squall`, or else kube-apiserver, and return the path of its kubeconfig."""
        self._port, process = self.start_squall(squall) if squall else self.start_kubernetes()
        self._context = self.tls()
        self.wait("apiserver" if squall else "kube-apiserver", process, self._is_ready)
        for kind, react in [("Job", self._finish), ("PersistentVolumeClaim", self._bind), ("StatefulSet", self._roll)]:
            threading.Thread(target=self._watch, args=(kind, react), daemon=True).start()
        return self.write_kubeconfig(self._port)

    def objects(self, namespace: str) -> list[str]:
        """Return the objects of a namespace, without Helm's records."""
        lists = {kind: self.call("GET", path_of(kind, namespace)).get("items") or [] for kind in API_VERSIONS}
        titles = (f"{kind} {item['metadata']['name']}" for kind, items in lists.items() for item in items)
        return sorted(title for title in titles if "sh.helm.release" not in title)

    def connect(self) -> HTTPSConnection:
        """Return a connection as the admin."""
        return HTTPSConnection("127.0.0.1", self._port, context=self._context, timeout=60)

    def call(self, method: str, path: str, body: object = None) -> dict[str, Any]:
        """Return the response, which is empty if the object does not exist."""
        connection = self.connect()
        content = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Content-Type": content, "User-Agent": self.NAME}
        connection.request(method, path, json.dumps(body) if body else None, headers)
        response = connection.getresponse()
        text = response.read()
        connection.close()
        if response.status not in (HTTPStatus.OK, HTTPStatus.CREATED, HTTPStatus.NOT_FOUND):
            raise HTTPException(method, path, text)
        return {} if response.status == HTTPStatus.NOT_FOUND else dict(json.loads(text))

    def _is_ready(self) -> bool:
        try:
            with contextlib.closing(self.connect()) as connection:
                connection.request("GET", "/readyz")
                is_ready = connection.getresponse().status == HTTPStatus.OK
            return is_ready and bool(self.call("GET", "/api/v1/namespaces/default"))
        except (OSError, HTTPException):
            return False

    def _watch(self, kind: str, react: Callable[[dict[str, Any]], None]) -> None:
        """Call `react` for each new object, and for each new generation of it."""
        connection = HTTPSConnection("127.0.0.1", self._port, context=self._context)
        connection.request("GET", f"{path_of(kind)}?watch=true&timeoutSeconds=86400")
        seen = set()
        for event in map(json.loads, connection.getresponse()):
            metadata = event["object"]["metadata"]
            if (generation := (metadata["uid"], metadata.get("generation"))) not in seen:
                seen.add(generation)
                react(event["object"])

    def _bind(self, claim: dict[str, Any]) -> None:
        path = f"{path_of('PersistentVolumeClaim', claim['metadata']['namespace'])}/{claim['metadata']['name']}"
        self.call("PATCH", f"{path}/status", {"status": {"phase": "Bound"}})
        self.call("PATCH", path, {"metadata": {"finalizers": None}})

    def _roll(self, workload: dict[str, Any]) -> None:
        metadata, spec = workload["metadata"], workload["spec"]
        ready = 0 if spec["template"]["spec"]["containers"][0]["image"].endswith(":missing") else spec["replicas"]
        status = dict.fromkeys(["replicas", "currentReplicas", "updatedReplicas"], spec["replicas"])
        status |= {"readyReplicas": ready, "availableReplicas": ready, "observedGeneration": metadata["generation"]}
        path = f"{path_of('StatefulSet', metadata['namespace'])}/{metadata['name']}"
        self.call("PATCH", f"{path}/status", {"status": status})

    def _finish(self, job: dict[str, Any]) -> None:
        metadata, pod = job["metadata"], job["spec"]["template"]["spec"]
        namespace, now = metadata["namespace"], time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        status: dict[str, Any] = {"startTime": now, "failed": 1}
        conditions = ["FailureTarget", "Failed"]
        if "helm.sh/hook" not in metadata.get("annotations", {}) or self._can_start(pod, namespace):
            status = {"startTime": now, "completionTime": now, "succeeded": 1}
            conditions = ["SuccessCriteriaMet", "Complete"]
        status["conditions"] = [{"type": name, "status": "True"} for name in conditions]
        self.call("PATCH", f"{path_of('Job', namespace)}/{metadata['name']}/status", {"status": status})

    def _can_start(self, pod: dict[str, Any], namespace: str) -> bool:
        for variable in pod["containers"][0].get("env", []):
            for source, kind in [("secretKeyRef", "Secret"), ("configMapKeyRef", "ConfigMap")]:
                if need := variable.get("valueFrom", {}).get(source):
                    return need["key"] in self.call("GET", f"{path_of(kind, namespace)}/{need['name']}").get("data", {})
        account = pod.get("serviceAccountName")
        return not account or bool(self.call("GET", f"{path_of('ServiceAccount', namespace)}/{account}"))


def path_of(kind: str, namespace: str = "") -> str:
    """Return the path of a collection, in one namespace or in all."""
    version, scope = API_VERSIONS.get(kind, "v1"), namespace and f"/namespaces/{namespace}"
    return f"/{'api' if version == 'v1' else 'apis'}/{version}{scope}/{kind.lower()}s"

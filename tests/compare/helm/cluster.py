"""An apiserver for Helm, with a thread that stands in for the Job controller and the kubelets."""

import json
import threading
import time
from http import HTTPStatus
from http.client import HTTPException, HTTPSConnection
from pathlib import Path
from typing import Any

from ..programs import Programs
from .charts import API_VERSIONS


class Cluster(Programs):
    """A hook Job succeeds if the objects that its pod needs exist. Otherwise it fails, so Helm need not time out."""

    def serve(self, squall: Path | None) -> Path:
        """Start the apiserver of `squall`, or else kube-apiserver, and return the path of its kubeconfig."""
        self._port, process = self.start_squall(squall) if squall else self.start_kubernetes()
        self._context = self.tls()
        self.wait("apiserver" if squall else "kube-apiserver", process, self._is_ready)
        threading.Thread(target=self._run_jobs, daemon=True).start()
        return self.write_kubeconfig(self._port)

    def objects(self, namespace: str) -> list[str]:
        """Return the objects of a namespace, without Helm's records."""
        lists = {kind: self._call("GET", _path(kind, namespace)).get("items") or [] for kind in API_VERSIONS}
        titles = (f"{kind} {item['metadata']['name']}" for kind, items in lists.items() for item in items)
        return sorted(title for title in titles if "sh.helm.release" not in title)

    def connect(self) -> HTTPSConnection:
        """Return a connection as the admin."""
        return HTTPSConnection("127.0.0.1", self._port, context=self._context, timeout=60)

    def _is_ready(self) -> bool:
        try:
            return bool(self._call("GET", "/api/v1/namespaces/default"))
        except (OSError, HTTPException):
            return False

    def _call(self, method: str, path: str, body: object = None) -> dict[str, Any]:
        """Return the response, which is empty if the object does not exist."""
        connection = self.connect()
        headers = {"Content-Type": "application/merge-patch+json"} if body else {}
        connection.request(method, path, json.dumps(body) if body else None, headers)
        response = connection.getresponse()
        text = response.read()
        connection.close()
        if response.status not in (HTTPStatus.OK, HTTPStatus.NOT_FOUND):
            raise HTTPException(method, path, text)
        return dict(json.loads(text)) if response.status == HTTPStatus.OK else {}

    def _run_jobs(self) -> None:
        connection = HTTPSConnection("127.0.0.1", self._port, context=self._context)
        connection.request("GET", "/apis/batch/v1/jobs?watch=true&timeoutSeconds=86400")
        for event in map(json.loads, connection.getresponse()):
            if event["type"] == "ADDED":
                self._finish(event["object"])

    def _finish(self, job: dict[str, Any]) -> None:
        metadata, pod = job["metadata"], job["spec"]["template"]["spec"]
        namespace, now = metadata["namespace"], time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        status: dict[str, Any] = {"startTime": now, "failed": 1}
        conditions = ["FailureTarget", "Failed"]
        if "helm.sh/hook" not in metadata.get("annotations", {}) or self._can_start(pod, namespace):
            status = {"startTime": now, "completionTime": now, "succeeded": 1}
            conditions = ["SuccessCriteriaMet", "Complete"]
        status["conditions"] = [{"type": name, "status": "True"} for name in conditions]
        self._call("PATCH", f"{_path('Job', namespace)}/{metadata['name']}/status", {"status": status})

    def _can_start(self, pod: dict[str, Any], namespace: str) -> bool:
        for variable in pod["containers"][0].get("env", []):
            for source, kind in [("secretKeyRef", "Secret"), ("configMapKeyRef", "ConfigMap")]:
                if need := variable.get("valueFrom", {}).get(source):
                    return need["key"] in self._call("GET", f"{_path(kind, namespace)}/{need['name']}").get("data", {})
        account = pod.get("serviceAccountName")
        return not account or bool(self._call("GET", f"{_path('ServiceAccount', namespace)}/{account}"))


def _path(kind: str, namespace: str) -> str:
    version = API_VERSIONS[kind]
    return f"/{'api' if version == 'v1' else 'apis'}/{version}/namespaces/{namespace}/{kind.lower()}s"

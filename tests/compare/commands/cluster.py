"""An apiserver without controllers. It gets the objects that controllers would have written, so that two runs agree."""

import copy
import json
from http import HTTPStatus
from http.client import HTTPException, HTTPSConnection
from pathlib import Path
from random import Random

from ..programs import Programs
from .objects import APPLICATION, KINDS, NAMESPACE, OTHER_NAMESPACE, RBAC, WIDGETS, Json, go_json, manifest

LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
CONTENT_TYPES = {"PATCH": "application/merge-patch+json", "APPLY": "application/apply-patch+yaml"}
RULES = [
    {"apiGroups": [""], "resources": ["pods"], "verbs": ["get"], "resourceNames": ["solo"]},
    {"apiGroups": [""], "resources": ["pods/log", "configmaps"], "verbs": ["get", "list"]},
    {"apiGroups": ["apps"], "resources": ["deployments", "deployments/scale"], "verbs": ["get", "patch"]},
    {"apiGroups": ["example.com"], "resources": ["*"], "verbs": ["*"]},
    {"apiGroups": [""], "resources": ["nodes", "secrets"], "verbs": ["get", "list"]},
]


class Cluster(Programs):
    """Has a kubeconfig for the users `admin` and `robot`."""

    def serve(self, squall: Path) -> None:
        """Start the apiserver, and write the kubeconfig files."""
        port, process = self.start_squall(squall)
        self._connection = HTTPSConnection("127.0.0.1", port, context=self.tls(), timeout=60)
        self.wait("apiserver", process, self._is_ready)
        self.sign("robot", "/CN=robot")
        config = json.loads(self.write_kubeconfig(port).read_text())
        config["contexts"][0]["context"]["namespace"] = NAMESPACE
        # With this extension, `ctl` speaks gRPC, as it does with a cluster that it has started.
        extension = {"name": "squall.dev/endpoints", "extension": {"endpoints": [f"https://127.0.0.1:{port}"]}}
        config["clusters"][0]["cluster"]["extensions"] = [extension]
        for user in ("admin", "robot"):
            config["users"][0]["user"] = {"client-certificate": f"{user}.crt", "client-key": f"{user}.key"}
            (self.directory / user).write_text(json.dumps(config))

    def fill(self, random: Random) -> None:
        """Create the application, in the ways in which people do."""
        self.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", WIDGETS)
        for namespace in (NAMESPACE, OTHER_NAMESPACE):
            self.call("POST", KINDS["Namespace"].path(), {"metadata": {"name": namespace}})
        for kind in APPLICATION:
            for name in KINDS[kind].names.split():
                self._deploy(random, manifest(random, kind, name), NAMESPACE)
        for kind in ("Deployment", "ConfigMap"):
            self._deploy(random, manifest(random, kind, "web"), OTHER_NAMESPACE)
        robot = {"name": "robot"}
        self.call("POST", KINDS["Role"].path(NAMESPACE), {"metadata": robot, "rules": random.sample(RULES, 4)})
        reference = robot | {"apiGroup": RBAC.split("/")[0], "kind": "Role"}
        binding = {"metadata": robot, "roleRef": reference, "subjects": [robot | {"kind": "User"}]}
        self.call("POST", KINDS["RoleBinding"].path(NAMESPACE), binding)

    def revision(self) -> str:
        """Return the revision of the store."""
        # The server may have closed the idle connection while a command ran.
        self._connection.close()
        return str(self.call("GET", KINDS["Job"].path())["metadata"]["resourceVersion"])

    def objects(self) -> dict[str, Json]:
        """Return the objects by kind, namespace and name, without those that every cluster has."""
        # The apiserver restores these soon after a deletion.
        restored = ("kubernetes", "system-cluster-critical", "system-node-critical")
        names = ",".join(f"metadata.name!={name}" for name in restored)
        own = f"labelSelector=!kubernetes.io/bootstrapping&fieldSelector={names}"
        lists = {
            name: self.call("GET", f"{kind.path()}?{own}{',metadata.namespace!=kube-system' * kind.is_namespaced}")
            for name, kind in KINDS.items()
        }
        return {
            f"{kind}/{item['metadata'].get('namespace', '')}/{item['metadata']['name']}": item
            for kind, found in lists.items()
            for item in found["items"]
        }

    def call(self, method: str, path: str, body: Json | None = None) -> Json:
        """Send a request that must succeed."""
        headers = {"Content-Type": CONTENT_TYPES.get(method, "application/json")}
        self._connection.request(method.replace("APPLY", "PATCH"), path, json.dumps(body) if body else None, headers)
        response = self._connection.getresponse()
        text = response.read()
        if response.status >= HTTPStatus.BAD_REQUEST:
            raise HTTPException(method, path, text)
        return dict(json.loads(text))

    def _is_ready(self) -> bool:
        try:
            return bool(self.call("GET", "/api/v1/namespaces/default"))
        except (OSError, HTTPException):
            self._connection.close()
            return False

    def _deploy(self, random: Random, wanted: Json, namespace: str) -> None:
        kind, metadata = KINDS[wanted["kind"]], wanted["metadata"]
        path = f"{kind.path(namespace)}/{metadata['name']}"
        manager = random.choice(["kubectl-client-side-apply"] * 4 + ["kubectl", "kubectl-create"])
        if manager == "kubectl-client-side-apply":
            metadata |= {"namespace": namespace} if kind.is_namespaced else {}
            metadata.setdefault("annotations", {})
            metadata["annotations"][LAST_APPLIED] = go_json(wanted) + "\n"
        if manager == "kubectl":
            stored = self.call("APPLY", f"{path}?fieldManager={manager}", wanted)
        else:
            stored = self.call("POST", f"{kind.path(namespace)}?fieldManager={manager}", wanted)
        status = self._control(random, wanted | stored, path)
        if status:
            self.call("PATCH", f"{path}/status?fieldManager=controller", {"status": status})

    def _control(self, random: Random, stored: Json, path: str) -> Json:
        """Write what a controller would, and return the status."""
        kind, count = stored["kind"], stored.get("spec", {}).get("replicas", 2)
        ready = count if random.random() < 0.9 else 0
        conditions = [{"type": "Available", "status": "True"}, {"type": "Ready", "status": str(bool(ready))}]
        if kind in ("Pod", "Widget"):
            return {"phase": "Running", "conditions": conditions}
        if kind not in ("Deployment", "StatefulSet", "DaemonSet"):
            return {}
        last = random.choice([1, 2, 2, 3, 3])
        for number in range(1, last + 1):
            self._revise(stored, number, last)
        if kind == "Deployment":
            annotations = {"deployment.kubernetes.io/revision": str(last)}
            stored = self.call("PATCH", f"{path}?fieldManager=controller", {"metadata": {"annotations": annotations}})
        counts = {"replicas": count, "updatedReplicas": count, "readyReplicas": ready, "availableReplicas": ready}
        if kind == "DaemonSet":
            counts = {"desiredNumberScheduled": 2, "updatedNumberScheduled": 2, "numberAvailable": ready}
        return counts | {"observedGeneration": stored["metadata"]["generation"], "conditions": conditions}

    def _revise(self, owner: Json, number: int, last: int) -> None:
        template, metadata = copy.deepcopy(owner["spec"]["template"]), owner["metadata"]
        if number < last:
            template["spec"]["containers"][0]["image"] += f"-rc{number}"
        labels = template["metadata"]["labels"]
        reference = {key: (owner | metadata)[key] for key in ("apiVersion", "kind", "name", "uid")}
        annotations = {"owner": "shop"} | ({"kubernetes.io/change-cause": "a new image"} if number == 2 else {})
        own = {"name": f"{metadata['name']}-{number}", "labels": labels, "annotations": annotations}
        body: Json = {"metadata": own | {"ownerReferences": [reference | {"controller": True}]}}
        if owner["kind"] == "Deployment":
            labels["pod-template-hash"] = f"hash{number}"
            annotations["deployment.kubernetes.io/revision"] = str(number)
            kind, body["spec"] = "ReplicaSet", {"selector": {"matchLabels": labels}, "template": template}
        else:
            kind, body["revision"] = "ControllerRevision", number
            body["data"] = json.loads(go_json({"spec": {"template": template | {"$patch": "replace"}}}))
        self.call("POST", f"{KINDS[kind].path(metadata['namespace'])}?fieldManager=controller", body)

"""One workload in its own namespace: the user's steps, its scheduler and kubelets, and a summary of its objects.

Each pod takes the lowest free *slot* of its owner. The slot decides the pod's node and its deletion cost. Without that,
two clusters would lose different pods with the same node, because a ReplicaSet breaks ties by UID.
"""

import itertools

from .cluster import Cluster, Json
from .generate import BAD_IMAGES
from .nodes import UNREACHABLE, ZONE_LABEL, Zone, ready_condition

COST = "controller.kubernetes.io/pod-deletion-cost"
ANNOTATION = "deployment.kubernetes.io/"
REPLICA_COUNTS = ["replicas", "readyReplicas", "availableReplicas"]
COUNTS = {
    "Deployment": [*REPLICA_COUNTS, "updatedReplicas", "unavailableReplicas"],
    "ReplicationController": [*REPLICA_COUNTS, "fullyLabeledReplicas"],
    "StatefulSet": [*REPLICA_COUNTS, "updatedReplicas", "currentReplicas"],
    "DaemonSet": [f"{word}NumberScheduled" for word in ("desired", "current", "updated")]
    + [f"number{word}" for word in ("Ready", "Available", "Unavailable", "Misscheduled")],
}


class Workload:
    """The workload of one sequence."""

    def __init__(self, cluster: Cluster, zone: Zone, namespace: str, kind: str) -> None:
        """Prepare a workload that the first step creates."""
        self.cluster, self.zone, self.namespace, self.kind = cluster, zone, namespace, kind
        self.resource = f"{kind.lower()}s"
        self.broken = set(BAD_IMAGES)
        self.template: Json = {}
        # The pods that a kubelet has written, with the version that it saw. It waits for the watch to pass that.
        self._written: set[tuple[str, str]] = set()
        self._slots: dict[str, int] = {}

    def act(self, step: str) -> None:
        """Perform a user's step. Any other step is ignored."""
        match step.split():
            case [self.kind, replicas, toleration, *options]:
                self._create(int(replicas), toleration, options)
            case ["image", image]:
                self._patch({"template": self._template(image)})
            case ["undo"]:
                for revision in self._history()[-2:-1]:
                    self._patch({"template": self._template(_image(revision))})
            case ["scale", replicas]:
                self._patch({"replicas": int(replicas)})
            case ["pause" | "resume"]:
                self._patch({"paused": step == "pause"})
            case ["strategy", *words]:
                self._patch(self._strategy(words))
            case ["history", limit]:
                self._patch({"revisionHistoryLimit": int(limit)})
            case ["min-ready", seconds]:
                self._patch({"minReadySeconds": int(seconds)})
            case ["break", image]:
                self.broken.add(image)
            case ["repair"]:
                self.broken.clear()
            case ["delete-pod"]:
                pods = [pod for pod in self._objects("pods") if _is_active(pod) and _node(pod) in self.zone.alive()]
                for pod in sorted(pods, key=lambda pod: (self._describe_pod(pod), _node(pod)))[-1:]:
                    self._write("DELETE", f"pods/{pod['metadata']['name']}", {})

    def run_pods(self) -> None:
        """Bind the new pods, report the readiness of the others, and remove those that are terminating."""
        alive, pods = self.zone.alive(), self._objects("pods")
        for pod in pods:
            metadata = pod["metadata"]
            path, version = f"pods/{metadata['name']}", (metadata["uid"], metadata["resourceVersion"])
            is_ready = _image(pod) not in self.broken
            if version in self._written or not alive or _node(pod) not in ("", *alive):
                continue
            if not _is_active(pod):
                self._write("DELETE", path, {"gracePeriodSeconds": 0, "preconditions": {"uid": metadata["uid"]}})
            elif "nodeName" not in pod["spec"]:
                slot = self._take_slot(pod, pods)
                binding = {"name": metadata["name"], "uid": metadata["uid"], "annotations": {COST: str(-slot)}}
                target = {"name": _node(pod) or alive[slot % len(alive)]}
                self._write("POST", f"{path}/binding", {"metadata": binding, "target": target})
            elif pod["status"]["phase"] == "Pending" or _is_ready(pod) != is_ready:
                status = {"phase": "Running", "conditions": [ready_condition(is_ready=is_ready)]}
                self._write("PATCH", f"{path}/status", {"metadata": {"resourceVersion": version[1]}, "status": status})
            else:
                continue
            self._written.add(version)

    def is_observed(self) -> bool:
        """Return whether the controllers have seen the last change, and have deleted the pods of removed nodes."""
        owners = self._objects(self.resource)
        return (
            bool(owners)
            and all(it["status"].get("observedGeneration") == it["metadata"]["generation"] for it in owners)
            and all(self.zone.states.get(pod["spec"].get("nodeName")) != "remove" for pod in self._objects("pods"))
        )

    def describe(self) -> str:
        """Return the revisions, the status and the pods, without names or times."""
        status = self._objects(self.resource)[0]["status"]
        images = {revision["metadata"]["name"]: _image(revision) for revision in self._history()}
        facts = [str(status.get(count, 0)) for count in COUNTS[self.kind]]
        facts += [images.get(status[field], "?") for field in ("currentRevision", "updateRevision") if field in status]
        # In Kubernetes, a race decides which of these two reasons a rollout in progress has.
        reasons = [condition["reason"] for condition in status.get("conditions", [])]
        facts += sorted(reason.replace("NewReplicaSetCreated", "ReplicaSetUpdated") for reason in reasons)
        pods = [self._describe_pod(pod) for pod in self._objects("pods")]
        if self.kind == "DaemonSet":
            by_node = itertools.groupby(sorted(self._objects("pods"), key=_node), _node)
            pods = ["+".join(sorted(map(self._describe_pod, group))) for _, group in by_node]
        return " | ".join(map(" ".join, [map(_describe_revision, self._history()), facts, sorted(pods)])).strip()

    def _describe_pod(self, pod: Json) -> str:
        """`?` marks an unready pod, and `!` a terminating one. The live nodes of a DaemonSet are interchangeable."""
        ordinal = pod["metadata"]["name"].removeprefix("web-") + ":" if self.kind == "StatefulSet" else ""
        marks = "?" * (not _is_ready(pod)) + "!" * (not _is_active(pod))
        node = "" if self.kind == "DaemonSet" and _node(pod) in self.zone.alive() else f"@{_node(pod)[-1:]}"
        return f"{ordinal}{_image(pod)}{marks}{node}"

    def _take_slot(self, pod: Json, pods: list[Json]) -> int:
        if self.kind == "StatefulSet":
            return int(pod["metadata"]["name"].removeprefix("web-"))
        siblings = [it for it in pods if it["metadata"]["generateName"] == pod["metadata"]["generateName"]]
        taken = {self._slots.get(it["metadata"]["uid"]) for it in siblings if _is_active(it)}
        return self._slots.setdefault(pod["metadata"]["uid"], next(it for it in itertools.count() if it not in taken))

    def _create(self, replicas: int, toleration: str, options: list[str]) -> None:
        self.cluster.write("POST", "", "namespaces", {"metadata": {"name": self.namespace}})
        self._write("POST", "serviceaccounts", {"metadata": {"name": "default"}})
        limit = {"tolerationSeconds": 0} if toleration == "evicted" else {}
        self.template = {
            "automountServiceAccountToken": False,
            "nodeSelector": {ZONE_LABEL: self.zone.name},
            "tolerations": [{"key": UNREACHABLE, "operator": "Exists", "effect": "NoExecute", **limit}],
        }
        spec: Json = {"replicas": replicas, "selector": {"matchLabels": {"app": "web"}}}
        match self.kind:
            case "Deployment":
                spec |= {"progressDeadlineSeconds": 100_000, **self._strategy(options)}
            case "StatefulSet":
                spec |= {"podManagementPolicy": options[0], **self._strategy(options[1:])}
            case "DaemonSet":
                spec = {"selector": spec["selector"], **self._strategy(options)}
            case _:
                spec["selector"] = {"app": "web"}
        spec["template"] = self._template("v1")
        self._write("POST", self.resource, {"metadata": {"name": "web"}, "spec": spec})

    def _template(self, image: str) -> Json:
        containers = [{"name": "web", "image": image}]
        return {"metadata": {"labels": {"app": "web"}}, "spec": {**self.template, "containers": containers}}

    def _strategy(self, words: list[str]) -> Json:
        strategy: Json = {"type": "RollingUpdate", "rollingUpdate": None}
        amounts = [int(word) if word.isdigit() else word for word in words]
        match amounts:
            case ["partition", partition]:
                strategy["rollingUpdate"] = {"partition": partition}
            case [surge, unavailable]:
                strategy["rollingUpdate"] = {"maxSurge": surge, "maxUnavailable": unavailable}
            case _:
                strategy["type"] = words[0]
        return {"strategy" if self.kind == "Deployment" else "updateStrategy": strategy}

    def _history(self) -> list[Json]:
        return sorted(self._objects("replicasets") + self._objects("controllerrevisions"), key=_revision)

    def _objects(self, resource: str) -> list[Json]:
        return self.cluster.objects(self.namespace, resource)

    def _patch(self, spec: Json) -> None:
        self._write("PATCH", f"{self.resource}/web", {"spec": spec})

    def _write(self, method: str, path: str, body: Json) -> None:
        self.cluster.write(method, self.namespace, path, body)


def _revision(revision: Json) -> int:
    return int(revision.get("revision") or revision["metadata"]["annotations"][f"{ANNOTATION}revision"])


def _describe_revision(revision: Json) -> str:
    """Return `image#revision`. A ReplicaSet that has replicas adds `=size(desired-replicas/max-replicas)`."""
    name = f"{_image(revision)}#{_revision(revision)}"
    if size := revision.get("spec", {}).get("replicas"):
        limits = [revision["metadata"]["annotations"][f"{ANNOTATION}{word}-replicas"] for word in ("desired", "max")]
        return f"{name}={size}({'/'.join(limits)})"
    return name


def _image(found: Json) -> str:
    """Return the image of a pod, a ReplicaSet or a ControllerRevision."""
    spec = found.get("data", found)["spec"]
    return str(spec.get("template", found)["spec"]["containers"][0]["image"])


def _node(pod: Json) -> str:
    """Return the node that a pod is bound to, or that its DaemonSet chose for it."""
    if affinity := pod["spec"].get("affinity"):
        terms = affinity["nodeAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]["nodeSelectorTerms"]
        return str(terms[0]["matchFields"][0]["values"][0])
    return str(pod["spec"].get("nodeName", ""))


def _is_active(pod: Json) -> bool:
    return "deletionTimestamp" not in pod["metadata"]


def _is_ready(pod: Json) -> bool:
    return any(it["type"] == "Ready" and it["status"] == "True" for it in pod["status"].get("conditions", []))

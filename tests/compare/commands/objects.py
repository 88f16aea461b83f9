"""Generates the objects of a small application, both for the cluster and for the files that commands read."""

import json
from dataclasses import dataclass
from random import Random
from typing import Any

Json = dict[str, Any]
NAMESPACE, OTHER_NAMESPACE = "shop", "bank"


@dataclass(frozen=True)
class Kind:
    """A kind, the ways to type it, and the names of its objects. The plural comes first."""

    name: str
    api_version: str
    spellings: str
    names: str = ""
    is_namespaced: bool = True

    def path(self, namespace: str = "") -> str:
        """Return the URL path of the collection, by default in all namespaces."""
        scope = f"/namespaces/{namespace}" if namespace and self.is_namespaced else ""
        root = "api" if self.api_version == "v1" else "apis"
        return f"/{root}/{self.api_version}{scope}/{self.spellings.split()[0]}"


RBAC = "rbac.authorization.k8s.io/v1"
KINDS = {
    kind.name: kind
    for kind in (
        Kind("Deployment", "apps/v1", "deployments deployment deploy deployments.apps deployment.v1.apps", "web api"),
        Kind("StatefulSet", "apps/v1", "statefulsets statefulset sts", "db"),
        Kind("DaemonSet", "apps/v1", "daemonsets ds DaemonSet", "agent"),
        Kind("CronJob", "batch/v1", "cronjobs cj cronjob.batch", "tick"),
        Kind("ReplicationController", "v1", "replicationcontrollers rc", "legacy"),
        Kind("Pod", "v1", "pods pod po", "solo duo"),
        Kind("Service", "v1", "services service svc", "web front"),
        Kind("ConfigMap", "v1", "configmaps configmap cm", "settings web"),
        Kind("Secret", "v1", "secrets secret", "keys"),
        Kind("Widget", "example.com/v1", "widgets widget wd widgets.example.com", "one two"),
        Kind("PriorityClass", "scheduling.k8s.io/v1", "priorityclasses pc", "high", is_namespaced=False),
        Kind("ReplicaSet", "apps/v1", "replicasets"),
        Kind("ControllerRevision", "apps/v1", "controllerrevisions"),
        Kind("Job", "batch/v1", "jobs"),
        Kind("Namespace", "v1", "namespaces", is_namespaced=False),
        Kind("ServiceAccount", "v1", "serviceaccounts"),
        Kind("ResourceQuota", "v1", "resourcequotas"),
        Kind("PodDisruptionBudget", "policy/v1", "poddisruptionbudgets"),
        Kind("Ingress", "networking.k8s.io/v1", "ingresses"),
        Kind("Role", RBAC, "roles"),
        Kind("RoleBinding", RBAC, "rolebindings"),
        Kind("ClusterRole", RBAC, "clusterroles", is_namespaced=False),
        Kind("ClusterRoleBinding", RBAC, "clusterrolebindings", is_namespaced=False),
    )
}
APPLICATION = [kind.name for kind in KINDS.values() if kind.names]
WITH_REVISIONS = ["Deployment", "StatefulSet", "DaemonSet"]
WITH_CONTAINERS = [*WITH_REVISIONS, "CronJob", "ReplicationController"]
TEXTS = ["on", "8080", "two words", "a<b && c>d", "line 1\nline 2\n", "naïve", "", "0.10"]

WIDGETS = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "widgets.example.com"},
    "spec": {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"plural": "widgets", "singular": "widget", "kind": "Widget", "shortNames": ["wd"]},
        "versions": [
            {
                "name": "v1",
                "served": True,
                "storage": True,
                "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}},
                "additionalPrinterColumns": [{"name": "Size", "type": "integer", "jsonPath": ".spec.replicas"}],
                "subresources": {
                    "status": {},
                    "scale": {"specReplicasPath": ".spec.replicas", "statusReplicasPath": ".status.replicas"},
                },
            }
        ],
    },
}


def some(random: Random, fields: Json, chance: float = 0.5) -> Json:
    """Return a random part of the fields."""
    return {key: value for key, value in fields.items() if random.random() < chance}


def manifest(random: Random, kind: str, name: str) -> Json:
    """Return a version of an object. Two versions differ only in fields that can be changed, except for pods."""
    labels = {"app": name, **some(random, {"tier": random.choice(["front", "back"]), "team": "a"}, 0.7)}
    annotations = {"owner": "shop", **some(random, {"note": random.choice(TEXTS), "example.com/port": "80"})}
    metadata = {"name": name, "labels": labels}
    if kind in WITH_REVISIONS or random.random() < 0.5:
        metadata["annotations"] = annotations
    return {"apiVersion": KINDS[kind].api_version, "kind": kind, "metadata": metadata, **_body(random, kind, name)}


def _body(random: Random, kind: str, name: str) -> Json:
    selector = {"app": name}
    template: Json = {"metadata": {"labels": selector}, "spec": _pod(random)}
    workload = {"selector": {"matchLabels": selector}, "template": template}
    replicas = some(random, {"replicas": random.randrange(4)}, 0.8)
    data = {"MODE": random.choice(TEXTS), **some(random, {"log.level": "debug", "limit": "10"})}
    job = {"template": {"spec": template["spec"] | {"restartPolicy": "Never"}}}
    ports = [{"name": "http", "port": 80, "targetPort": 8080}, {"name": "dns", "port": 53, "protocol": "UDP"}]
    bodies: dict[str, Json] = {
        "Deployment": {"spec": workload | replicas | some(random, {"minReadySeconds": 5, "paused": True}, 0.15)},
        "StatefulSet": {"spec": workload | replicas | {"serviceName": name}},
        "DaemonSet": {"spec": workload},
        "CronJob": {"spec": {"schedule": random.choice(["0 * * * *", "@daily"]), "jobTemplate": {"spec": job}}},
        "ReplicationController": {"spec": {"selector": selector, "template": template} | replicas},
        "Pod": {"spec": _pod(Random(name))},
        "Service": {"spec": {"selector": selector, "ports": ports[: random.randint(1, 2)]}},
        "ConfigMap": {"data": data},
        "Secret": {"stringData": data}
        if random.random() < 0.3
        else {"data": {"TOKEN": random.choice(["YQ==", "Yg=="])}},
        "Widget": {"spec": {"replicas": random.randrange(4), **some(random, {"parts": [1, 2.5], "on": True})}},
        "PriorityClass": {"value": 1000, **some(random, {"description": "important"})},
    }
    return bodies[kind]


def _pod(random: Random) -> Json:
    def container(name: str, ports: list[Json]) -> Json:
        variables = [
            {"name": "LEVEL", "value": random.choice(TEXTS)},
            {"name": "NODE", "valueFrom": {"fieldRef": {"fieldPath": "spec.nodeName"}}},
            {"name": "TOKEN", "valueFrom": {"secretKeyRef": {"name": "keys", "key": "TOKEN"}}},
            {"name": "CPUS", "valueFrom": {"resourceFieldRef": {"resource": "limits.cpu"}}},
        ]
        optional = {
            "env": random.sample(variables, random.randint(1, 3)),
            "resources": {"requests": {"cpu": random.choice(["10m", "0.05"])}},
            "args": ["--port", "8080"],
        }
        ported = some(random, {"ports": ports}, 0.8 * bool(ports))
        return {"name": name, "image": f"shop/{name}:{random.randint(1, 3)}", **ported, **some(random, optional)}

    containers = [container("app", [{"containerPort": 8080}])]
    if random.random() < 0.5:
        containers.append(container("app-proxy", [{"containerPort": 53, "protocol": "UDP"}, {"containerPort": 53}]))
    return {"containers": containers, **some(random, {"initContainers": [container("init", [])]})}


def go_json(value: object, indent: int | None = None) -> str:
    """Return the JSON that Go writes for maps."""
    text = json.dumps(
        value, sort_keys=True, ensure_ascii=False, indent=indent, separators=None if indent else (",", ":")
    )
    return text.replace("<", "\\u003c").replace(">", "\\u003e").replace("&", "\\u0026")

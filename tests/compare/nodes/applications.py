"""Generates the applications for `squall why` from a seed. Every second one has a mistake in one field."""

import json
from collections.abc import Callable
from copy import deepcopy
from dataclasses import dataclass
from random import Random
from typing import Literal

from .scenario import REPOSITORY, Json, http_probe, named, present, workload

# How far the second revision gets: it is rolled out, paused with one new pod, paused at once, or held by a quota.
Course = Literal["rolled-out", "paused", "paused-early", "no-quota"]
HELD: tuple[Course, ...] = ("paused", "paused-early", "no-quota")
SERVICE_PORT = 80
OTHER_PORT = 7070


@dataclass(frozen=True)
class Mistake:
    """Sets one field of a Service's spec, or of a pod template."""

    name: str
    edit: Callable[[Json], object]
    # Whether a reader of the objects and logs could see that requests fail.
    is_shown: bool = True


@dataclass(frozen=True)
class Application:
    """The Deployment and the Service `web` in their own namespace, before and after an update."""

    namespace: str
    first: list[Json]
    second: list[Json]
    course: Course
    mistake: Mistake | None


def _container(template: Json) -> Json:
    container: Json = template["spec"]["containers"][0]
    return container


def _listen(template: Json, port: int) -> None:
    _container(template)["env"][0]["value"] = str(port)


def _move_port(template: Json) -> None:
    """Change the one value of a chart that sets the app's port, its declaration and its probe."""
    container = _container(template)
    _listen(template, OTHER_PORT)
    container["ports"][0]["containerPort"] = OTHER_PORT
    if "readinessProbe" in container:
        container["readinessProbe"]["httpGet"]["port"] = OTHER_PORT


SERVICE_MISTAKES = (
    Mistake("selector value", lambda spec: spec["selector"].update(tier="back")),
    Mistake("selector key", lambda spec: spec["selector"].update(track="stable")),
    Mistake("targetPort number", lambda spec: spec["ports"][0].update(targetPort=OTHER_PORT)),
    Mistake("targetPort name", lambda spec: spec["ports"][0].update(targetPort="server")),
    Mistake("targetPort omitted", lambda spec: spec["ports"][0].pop("targetPort")),
    Mistake("protocol", lambda spec: spec["ports"][0].update(protocol="UDP")),
    Mistake("internalTrafficPolicy", lambda spec: spec.update(internalTrafficPolicy="Local")),
    Mistake("port", lambda spec: spec["ports"][0].update(port=OTHER_PORT), is_shown=False),
)
TEMPLATE_MISTAKES = (
    Mistake("label", lambda template: template["metadata"]["labels"].update(tier="back")),
    Mistake("port name", lambda template: _container(template)["ports"][0].update(name="server")),
    Mistake("port protocol", lambda template: _container(template)["ports"][0].update(protocol="UDP")),
    Mistake("containerPort", lambda template: _container(template)["ports"][0].update(containerPort=OTHER_PORT)),
    Mistake("PORT", lambda template: _listen(template, OTHER_PORT)),
    Mistake("moved port", _move_port),
    Mistake("probe", lambda template: _container(template).update(readinessProbe=http_probe(OTHER_PORT))),
    Mistake("image", lambda template: _container(template).update(image=f"{REPOSITORY}:absent")),
    Mistake("command", lambda template: _container(template).update(command=["sleep", "9999"])),
)


def generate(seed: int, index: int) -> Application:
    """Return one application of a seed. The mistakes take turns between a Service, a template and one revision."""
    random = Random(f"{seed}/{index}")
    first = _objects(random)
    deployment, service = second = deepcopy(first)
    template = deployment["spec"]["template"]
    _container(template)["image"] = f"{REPOSITORY}:v2"
    place = ("service", "template", "revision")[index // 2 % 3]
    mistake = random.choice(SERVICE_MISTAKES if place == "service" else TEMPLATE_MISTAKES) if index % 2 else None
    if mistake:
        mistake.edit(service["spec"] if place == "service" else template)
    course: Course = random.choice(HELD) if place == "revision" else "rolled-out"
    if course == "paused-early":
        deployment["spec"]["paused"] = True
    elif course == "paused":
        # This holds the rollout at its first new pod, until the runner pauses it.
        deployment["spec"]["minReadySeconds"] = 500
        # With one replica, a paused Deployment would still remove its old pod.
        first[0]["spec"]["replicas"] = deployment["spec"]["replicas"] = 2
    elif course == "no-quota":
        first.append(named("v1", "ResourceQuota", {"hard": {"pods": deployment["spec"]["replicas"]}}))
    namespace = f"app-{seed}-{index}"
    for item in (*first, *second):
        item["metadata"]["namespace"] = namespace
    first.insert(0, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}})
    return Application(namespace, first, second, course, mistake)


def _objects(random: Random) -> list[Json]:
    port = random.choice([3000, 8000, 8080])
    name = random.choice(["http", "http", "api", None])
    ports = [present({"name": name, "containerPort": port})]
    service_ports = [{"name": "web", "port": SERVICE_PORT, "targetPort": random.choice([port, name or port])}]
    if random.choice([True, False, False]):
        # Nothing listens on this port, as if a chart's metrics were switched off.
        ports.append({"name": "metrics", "containerPort": 9100})
        service_ports.append({"name": "metrics", "port": 9100, "targetPort": "metrics"})
    behavior = json.dumps({"logsPort": random.choice([True, False])})
    env = {"PORT": str(port), "IMAGE_v1": behavior, "IMAGE_v2": behavior}
    container = {
        "name": "web",
        "image": f"{REPOSITORY}:v1",
        "env": [{"name": key, "value": value} for key, value in env.items()],
        "ports": ports,
        "readinessProbe": random.choice([http_probe(port, periodSeconds=3, timeoutSeconds=5), None]),
    }
    pod = {"terminationGracePeriodSeconds": 1, "containers": [present(container)]}
    deployment = deepcopy(workload("Deployment", {"replicas": random.randint(1, 2)}, pod))
    # The Service selects a label that the Deployment does not, so that a new template can change it.
    labels = {"app": "web", "tier": "front"}
    deployment["spec"]["template"]["metadata"]["labels"] = labels
    spec = {"selector": dict(labels), "ports": service_ports}
    return [deployment, named("v1", "Service", spec | {"publishNotReadyAddresses": random.randrange(4) == 0})]

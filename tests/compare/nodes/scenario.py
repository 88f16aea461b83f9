"""A scenario: manifests, the behavior of their images, and steps that both kinds of cluster can perform."""

import json
from dataclasses import dataclass
from typing import Any, Literal, get_args

Json = dict[str, Any]
ControlFault = Literal[
    "dead-apiservers", "frozen-apiservers", "lost-quorum", "dead-controllers", "dead-leader", "frozen-leader"
]
FaultKind = Literal[
    "container", "kubelet", "runtime", "node", "partition", "apiserver", "control-network", ControlFault
]

REPOSITORY = "registry.test/web"
TAGS = ("v1", "v2", "init", "sidecar")
LABELS = {"app": "web"}
PORT = 8080
# Requests per second, each on a new connection.
RATE = 25
# Requests come from one node, and faults hit the other.
CLIENT, VICTIM = "node-0", "node-1"
# The time limit for deploying the first version, in seconds.
SETUP_SECONDS = 150


@dataclass(frozen=True)
class Command:
    """Runs kubectl, or Squall's command of the same name."""

    line: str


@dataclass(frozen=True)
class Sleep:
    """Waits for a fixed time."""

    seconds: float


@dataclass(frozen=True)
class Await:
    """Runs a command that waits. If the command fails or times out, the scenario counts as stuck."""

    line: str
    seconds: int


@dataclass(frozen=True)
class Fault:
    """Injects a fault, and heals it after a time. A dead node stays dead."""

    kind: FaultKind
    seconds: int


@dataclass(frozen=True)
class Apply:
    """Applies a new version of the objects."""

    objects: list[Json]


Step = Apply | Command | Sleep | Await | Fault


@dataclass(frozen=True)
class Scenario:
    """The steps begin once the first of `objects` is rolled out and its pods listen."""

    name: str
    objects: list[Json]
    # The catalog entry of each tag.
    images: dict[str, Json]
    steps: list[Step]

    @property
    def workload(self) -> str:
        """The workload, as kubectl names it."""
        return f"{self.objects[0]['kind'].lower()}/web"

    @property
    def is_replicated(self) -> bool:
        """Whether the scenario needs three members of the store, and two controller-managers that elect a leader."""
        return any(isinstance(step, Fault) and step.kind in get_args(ControlFault) for step in self.steps)

    @property
    def has_race(self) -> bool:
        """Whether the outcome can depend on the order in which nodes are updated, or on the jitter of a back-off."""
        faults = {step.kind for step in self.steps if isinstance(step, Fault)}
        is_unordered = bool(faults) and self.objects[0]["kind"] == "DaemonSet"
        return is_unordered or self.is_replicated or bool(faults & {"partition", "control-network"})

    @property
    def warm_up(self) -> float:
        """The time after which a ready pod listens, and every node knows about it."""
        return 2 + float(self.images["v1"]["startTime"].removesuffix("s"))


def as_file(objects: list[Json]) -> str:
    """Return the text of a manifest."""
    return "".join(f"---\n{json.dumps(item)}\n" for item in objects)


def container(name: str, tag: str, images: dict[str, Json], fields: Json) -> Json:
    """Return a container whose variables tell the real app how to behave."""
    env = [{"name": f"IMAGE_{key}", "value": json.dumps(entry)} for key, entry in images.items()]
    return {"name": name, "image": f"{REPOSITORY}:{tag}", "env": env, **present(fields)}


def present(fields: Json) -> Json:
    """Drop the fields whose value is `None`."""
    return {key: value for key, value in fields.items() if value is not None}


def workload(kind: str, spec: Json, pod: Json) -> Json:
    """Return the workload `web`."""
    template = {"metadata": {"labels": LABELS}, "spec": present(pod)}
    return named("apps/v1", kind, {"selector": {"matchLabels": LABELS}, "template": template, **present(spec)})


def service(**spec: object) -> Json:
    """Return the Service `web`."""
    return named("v1", "Service", {"type": "NodePort", "selector": LABELS, "ports": [{"port": PORT}], **spec})


def budget(**spec: object) -> Json:
    """Return the PodDisruptionBudget `web`."""
    return named("policy/v1", "PodDisruptionBudget", {"selector": {"matchLabels": LABELS}, **spec})


def named(version: str, kind: str, spec: Json) -> Json:
    """Return an object with the name `web`."""
    return {"apiVersion": version, "kind": kind, "metadata": {"name": "web"}, "spec": spec}


def http_probe(port: int = PORT, **timing: int) -> Json:
    """Return an HTTP probe."""
    return {"httpGet": {"path": "/healthz", "port": port}, **timing}


def sleep_hook(seconds: int) -> Json | None:
    """Return a hook that sleeps, or no hook for zero seconds."""
    return {"sleep": {"seconds": seconds}} if seconds else None


def roll_out(target: str) -> Command:
    """Return the step that starts a rollout."""
    return Command(f"set image {target} web={REPOSITORY}:v2")


def rolled_out(target: str, seconds: int = SETUP_SECONDS) -> Await:
    """Return the step that waits for a rollout."""
    return Await(f"rollout status {target}", seconds)


DRAIN = Await(f"drain {VICTIM} --ignore-daemonsets", 70)

# A scheduler breaks ties at random. With these fields, both clusters put the same number of pods on the victim.
PREFER_VICTIM = {
    "nodeAffinity": {
        "preferredDuringSchedulingIgnoredDuringExecution": [
            {
                "weight": 100,
                "preference": {
                    "matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [VICTIM]}]
                },
            }
        ]
    }
}
SPREAD = {
    "maxSkew": 1,
    "topologyKey": "kubernetes.io/hostname",
    "whenUnsatisfiable": "DoNotSchedule",
    "nodeTaintsPolicy": "Honor",
    "labelSelector": {"matchLabels": LABELS},
}

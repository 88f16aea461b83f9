"""Generates scenarios from a seed, and defines those of the chapter."""

from random import Random
from typing import get_args

from .scenario import (
    DRAIN,
    PORT,
    PREFER_VICTIM,
    SPREAD,
    Command,
    ControlFault,
    Fault,
    Json,
    Scenario,
    Sleep,
    Step,
    budget,
    container,
    http_probe,
    present,
    roll_out,
    rolled_out,
    service,
    sleep_hook,
    workload,
)

EVENTS = (
    "rollout",
    "undo",
    "drain",
    "killed-container",
    "rollout",
    "restarted-kubelet",
    "hung-runtime",
    "undo",
    "dead-node",
    "rollout",
    "partitioned-node",
    "lost-control-plane",
)
SIDECAR_PORT = 9000
NEVER_LISTENS: Json = {"startTime": "3600s"}
FAILS_FIFTH_REQUEST: Json = {
    "failAfterRequests": 4,
    "failure": {"status": 500, "body": "failed"},
    "sparesProbes": False,
}


def generate(seed: int, index: int) -> Scenario:
    """Return one scenario of a seed. The events take turns, and everything else is random."""
    random = Random(f"{seed}/{index}")
    event = EVENTS[index % len(EVENTS)]
    kind = random.choice(["Deployment"] * 3 + ["StatefulSet"] + ["DaemonSet"] * (event != "drain"))
    # Before Kubernetes 1.35, a restarted kubelet reports its pods as unready. A second pod prevents a loss.
    replicas = random.randint(2 if event == "restarted-kubelet" else 1, 3)
    starts = random.choice([0.05, 0.5, 1, 3, 4, 7])
    images = _images(random, event, starts)
    objects = [workload(kind, _spec(random, kind, replicas), _pod(random, kind, images, starts)), service()]
    if event == "drain":
        objects += random.choice([[], [], [budget(maxUnavailable=1)], [budget(minAvailable=replicas)]])
    steps = _steps(random, event, f"{kind.lower()}/web", images)
    return Scenario(f"{seed}-{index}-{event}", objects, images, [*steps, Sleep(starts + 6)])


def _images(random: Random, event: str, starts: float) -> dict[str, Json]:
    shutdown = random.choice(["immediate", "finish", "finish", "delay", "ignore"])
    current: Json = {
        "port": PORT,
        "startTime": f"{starts}s",
        "answerTime": "20ms",
        "sparesProbes": True,
        "shutdown": shutdown,
    }
    if shutdown == "delay":
        current["shutdownDelay"] = "3s"
    crashes = {"exitAfter": f"{random.choice([2, 8, 12])}s", "exitCode": 1}
    changes: dict[str, list[Json]] = {
        "rollout": [{}, {}, {}, {}, NEVER_LISTENS],
        "undo": [{}, crashes, crashes, {"startTime": "20s"}, FAILS_FIFTH_REQUEST],
    }
    return {
        "v1": current,
        "v2": current | random.choice(changes.get(event, [{}])),
        "init": {"port": SIDECAR_PORT + 1, "exitAfter": f"{random.choice([0.1, 2.5])}s"},
        "sidecar": {
            "port": SIDECAR_PORT,
            "startTime": "0.3s",
            "shutdown": random.choice(["immediate", "finish", "ignore"]),
        },
    }


def _spec(random: Random, kind: str, replicas: int) -> Json:
    surge, in_place = ({"rollingUpdate": {"maxSurge": n, "maxUnavailable": 1 - n}} for n in (1, 0))
    spec: Json = {"minReadySeconds": random.choice([0, 0, 0, 3, 6])}
    if kind == "DaemonSet":
        return spec | {"updateStrategy": random.choice([surge, in_place])}
    if kind == "StatefulSet":
        return spec | {
            "replicas": replicas,
            "serviceName": "web",
            "podManagementPolicy": random.choice(["OrderedReady", "Parallel"]),
        }
    return spec | {"replicas": replicas, "strategy": random.choice([None, surge, in_place, {"type": "Recreate"}])}


def _pod(random: Random, kind: str, images: dict[str, Json], starts: float) -> Json:
    hooks = present(
        {"preStop": sleep_hook(random.choice([0, 0, 2, 5])), "postStart": sleep_hook(random.choice([0, 0, 0, 2]))}
    )
    fields = {"ports": [{"containerPort": PORT}], "lifecycle": hooks or None, **_probes(random, starts)}
    containers = [container("web", "v1", images, fields)]
    init = random.choice([[], [], [container("init", "init", images, {})]])
    sidecar = container("sidecar", "sidecar", images, {})
    match random.choice(["none", "none", "none", "regular", "native"]):
        case "regular":
            containers.append(sidecar)
        case "native":
            init.append(
                sidecar | {"restartPolicy": "Always", "startupProbe": http_probe(SIDECAR_PORT, periodSeconds=1)}
            )
    pod = {
        "containers": containers,
        "initContainers": init or None,
        "terminationGracePeriodSeconds": random.choice([5, 8, 12]),
    }
    if kind == "DaemonSet":
        return pod
    impatient = [
        {"key": f"node.kubernetes.io/{key}", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 5}
        for key in ("unreachable", "not-ready")
    ]
    return pod | {
        "affinity": PREFER_VICTIM,
        "topologySpreadConstraints": [SPREAD],
        "tolerations": random.choice([None, impatient]),
    }


def _probes(random: Random, starts: float) -> Json:
    def probe(chance: float, **timing: int) -> Json | None:
        handler = random.choice([http_probe(), http_probe(), {"tcpSocket": {"port": PORT}}])
        fields = handler | {"periodSeconds": random.choice([1, 2, 5, 10]), **timing}
        return fields if random.random() < chance else None

    return {
        "readinessProbe": probe(
            0.75,
            initialDelaySeconds=random.choice([0, 0, 0, 3, 5]),
            successThreshold=random.choice([1, 1, 1, 2]),
            failureThreshold=random.choice([1, 3]),
        ),
        # These two probes leave the first version enough time to start.
        "livenessProbe": probe(0.4, initialDelaySeconds=int(starts) + 2, failureThreshold=random.choice([1, 3])),
        "startupProbe": probe(0.25, failureThreshold=10),
    }


def _steps(random: Random, event: str, target: str, images: dict[str, Json]) -> list[Step]:
    roll, done = roll_out(target), rolled_out(target)
    in_rollout: list[Step] = [roll, Sleep(3)]
    steps: dict[str, list[Step]] = {
        "rollout": [roll, done if images["v1"] == images["v2"] else rolled_out(target, 60)],
        "undo": [roll, Sleep(random.choice([18, 30])), Command(f"rollout undo {target}"), rolled_out(target, 90)],
        "drain": [DRAIN, done],
        "killed-container": [step for _ in range(random.randint(1, 2)) for step in (Fault("container", 4), done)],
        "restarted-kubelet": [Fault("kubelet", random.choice([1, 15])), Sleep(5), done],
        "hung-runtime": [*random.choice([[], in_rollout]), Fault("runtime", random.choice([15, 55])), done],
        "dead-node": [Fault("node", 65), rolled_out(target, 30)],
        "partitioned-node": [Fault("partition", random.choice([15, 65])), done],
        "lost-control-plane": [*in_rollout, Fault("apiserver", random.choice([8, 20])), done],
    }
    return steps[event]


def control_plane(seed: int, index: int) -> Scenario:
    """Return a fault of the control plane during a rollout that otherwise loses nothing. The faults take turns."""
    random = Random(f"{seed}/control/{index}")
    kinds = get_args(ControlFault)
    fault = Fault(kinds[index % len(kinds)], random.choice([8, 20, 45, 70]))
    image = {"port": PORT, "startTime": f"{random.choice([0.05, 1, 3])}s", "shutdown": "finish"}
    images = {"v1": image, "v2": image}
    fields = {
        "readinessProbe": http_probe(periodSeconds=random.choice([1, 2, 5])),
        "lifecycle": {"preStop": sleep_hook(random.choice([3, 5, 10]))},
    }
    spec = {
        "replicas": random.randint(2, 4),
        "minReadySeconds": random.choice([0, 3, 6]),
        "strategy": random.choice([None, {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}]),
    }
    objects = [workload("Deployment", spec, {"containers": [container("web", "v1", images, fields)]}), service()]
    target = "deployment/web"
    steps: list[Step] = [roll_out(target), Sleep(random.choice([1, 3, 6])), fault, rolled_out(target, 240), Sleep(15)]
    return Scenario(f"{seed}-{index}-{fault.kind}", objects, images, steps)


def chapter() -> list[Scenario]:
    """Return the Deployment updates of chapter 9, and the loss of the network between all nodes and the apiserver."""
    target = "deployment/web"
    roll, done, undo = roll_out(target), rolled_out(target), Command(f"rollout undo {target}")

    def kubia(name: str, change: Json, probe: Json | None, steps: list[Step]) -> Scenario:
        # As PID 1, the chapter's Node.js server ignores SIGTERM.
        current = {"port": PORT, "startTime": "0.05s", "shutdown": "ignore"}
        images = {"v1": current, "v2": current | change}
        pod = {"containers": [container("web", "v1", images, {"readinessProbe": probe})]}
        objects = [workload("Deployment", {"replicas": 3, "minReadySeconds": 10}, pod), service()]
        return Scenario(f"chapter-{name}", objects, images, [*steps, Sleep(5)])

    pause = [Command(f"rollout pause {target}"), Command(f"rollout resume {target}")]
    return [
        kubia("update", {}, None, [roll, done]),
        kubia("undo", FAILS_FIFTH_REQUEST, None, [roll, done, undo, done]),
        kubia("pause", {}, None, [roll, Sleep(3), pause[0], Sleep(15), pause[1], done]),
        kubia("blocked", FAILS_FIFTH_REQUEST, http_probe(periodSeconds=1), [roll, rolled_out(target, 30)]),
        kubia("all-nodes-cut", {}, http_probe(periodSeconds=1), [Fault("control-network", 70), done]),
    ]

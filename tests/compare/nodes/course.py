"""Reduces the writes to a cluster's objects to a course of events, in the same way for both kinds of cluster."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import NamedTuple

from .scenario import RATE, Json

# Only the first failures of each probe are kept, because a kubelet limits the rate of its Events.
MAX_FAILED_PROBES = 3


class Write(NamedTuple):
    """A change to an object. The time is relative to the first step."""

    time: float
    object: Json
    is_removed: bool


@dataclass
class Run:
    """What happened in one run of a scenario."""

    complete: bool
    # The number of failed requests, divided by the rate.
    lost: float
    # For each pod, each node and the clients, what happened when.
    course: dict[str, list[tuple[float, str]]]


def summarize(writes: Iterable[Write], failures: list[float], end: float, *, complete: bool) -> Run:
    """Keep what happened between the first step and `end`."""
    states: dict[tuple[str, str], str] = {}
    events: dict[str, list[tuple[float, str]]] = defaultdict(list)
    for write in sorted(writes, key=lambda write: write.time):
        for subject, aspect, state in _states(write):
            if states.get((subject, aspect), _INITIAL.get(aspect)) != state and 0 <= write.time <= end:
                events[subject].append((round(write.time, 1), state))
            states[subject, aspect] = state
    course = {}
    counts: dict[str, int] = defaultdict(int)
    for subject, own in events.items():
        group = "node" if subject.startswith("node-") else "new" if own[0][1] == "created" else "old"
        counts[group] += 1
        course[subject if group == "node" else f"{group}-{counts[group]}"] = own
    failures = sorted(time for time in failures if 0 <= time <= end)
    if failures:
        course["clients"] = [(round(failures[0], 1), "first loss"), (round(failures[-1], 1), "last loss")]
    return Run(complete, len(failures) / RATE, course)


_INITIAL = {"readiness": "unready", "endpoint": "endpoint removed"}


def _states(write: Write) -> Iterator[tuple[str, str, str]]:
    """Yield the subject, aspect and state of everything that a write shows."""
    item = write.object
    match item["kind"]:
        case "Pod":
            yield from ((item["metadata"]["uid"], aspect, state) for aspect, state in _pod_states(write))
        case "Node":
            yield item["metadata"]["name"], "condition", f"Ready={_ready(item)}"
        case "EndpointSlice":
            for endpoint in item.get("endpoints") or []:
                state = "endpoint added" if endpoint["conditions"].get("ready") else "endpoint removed"
                if "targetRef" in endpoint:
                    yield endpoint["targetRef"]["uid"], "endpoint", state
        case "Event" if item["involvedObject"].get("fieldPath") == "spec.containers{web}":
            count, uid = item.get("count", 1), item["involvedObject"]["uid"]
            aspect = f"{item['metadata']['name']} {count}"
            if item["reason"] == "Killing":
                yield uid, aspect, "stopping"
            elif item["reason"] == "Unhealthy" and count <= MAX_FAILED_PROBES:
                yield uid, aspect, f"{item['message'].split()[0].lower()} probe failed"


def _pod_states(write: Write) -> Iterator[tuple[str, str]]:
    pod = write.object
    yield (
        "life",
        "removed" if write.is_removed else "deleted" if pod["metadata"].get("deletionTimestamp") else "created",
    )
    for status in pod.get("status", {}).get("containerStatuses", []):
        if status["name"] == "web" and status.get("containerID"):
            attempt = status.get("restartCount", 0)
            yield (
                f"attempt {attempt}",
                "exited" if "running" not in status["state"] else "restarted" if attempt else "running",
            )
    yield "readiness", "ready" if _ready(pod) == "True" else "unready"


def _ready(item: Json) -> str:
    conditions = item.get("status", {}).get("conditions", [])
    return next((condition["status"] for condition in conditions if condition["type"] == "Ready"), "False")

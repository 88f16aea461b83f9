"""Deploys both versions as real programs, and observes what breaks."""

import json
import time
from collections.abc import Callable
from functools import partial
from http.client import HTTPException

from .changes import Change, Outcome
from .cluster import TIERS, Cluster
from .programs.serving import call

VALUE = b"stored by the old version"
TIMEOUT_SECONDS = 90
POLL_SECONDS = 0.3
# A rollout is stuck after this long, or after this multiple of the time that the whole old version took to start.
STUCK_SECONDS = 20
STUCK_FACTOR = 3
# Responses count once they have stayed the same for this long. That outlasts the updates of endpoints and policies.
STEADY_SECONDS = 4


def observe(cluster: Cluster, change: Change) -> Outcome:
    """Make the change in a namespace of its own. Its versions must be in the directory with the name of the change."""
    namespace = change.name
    run = partial(cluster.run, f"--namespace={namespace}")
    is_rolled_out = partial(_is_rolled_out, cluster, namespace)
    cluster.run("create", "namespace", namespace)
    started = time.monotonic()
    run("apply", "-f", f"{change.name}/old")
    front = f"http://{json.loads(run('get', 'service/front', '-o', 'json'))['spec']['clusterIP']}"

    def works() -> bool:
        return is_rolled_out() and _request(front, "PUT", VALUE) == VALUE and _request(front, "GET") == VALUE

    if not _wait_until(works, TIMEOUT_SECONDS):
        raise RuntimeError(f"{change.name}: the old version does not work:\n{run('get', 'pods,events')}")
    stuck_seconds = max(STUCK_SECONDS, STUCK_FACTOR * (time.monotonic() - started))
    run("apply", "-f", f"{change.name}/new")
    outcome = _steady_outcome(front) if _wait_until(is_rolled_out, stuck_seconds) else Outcome.ROLLOUT_STUCK
    cluster.run("delete", "namespace", namespace, "--wait=false")
    return outcome


def _is_rolled_out(cluster: Cluster, namespace: str) -> bool:
    """Tell whether each tier has one available pod of its current version, and all old pods are gone."""
    items = json.loads(cluster.run("get", "deployments,pods", f"--namespace={namespace}", "-o", "json"))["items"]
    return sum(item["kind"] == "Pod" for item in items) == len(TIERS) and all(
        item["status"].get("observedGeneration") == item["metadata"]["generation"]
        and all(item["status"].get(count) == 1 for count in ("replicas", "updatedReplicas", "availableReplicas"))
        for item in items
        if item["kind"] == "Deployment"
    )


def _steady_outcome(front: str) -> Outcome:
    last, since = _request(front, "GET"), time.monotonic()

    def is_steady() -> bool:
        nonlocal last, since
        if (response := _request(front, "GET")) != last:
            last, since = response, time.monotonic()
        return time.monotonic() - since >= STEADY_SECONDS

    if not _wait_until(is_steady, TIMEOUT_SECONDS):
        raise RuntimeError(f"the responses of {front} keep changing")
    if last is None:
        return Outcome.REQUESTS_FAIL
    return Outcome.NONE if last == VALUE else Outcome.VALUE_GONE


def _request(url: str, method: str, body: bytes = b"") -> bytes | None:
    try:
        return call(url, method, body)
    except (OSError, HTTPException):
        return None


def _wait_until(condition: Callable[[], bool], seconds: float) -> bool:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(POLL_SECONDS)
    return True

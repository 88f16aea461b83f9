"""Judges the diagnoses and the verified fixes of `squall why` by real requests."""

import json
import shlex
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from .applications import SERVICE_PORT, Application
from .real import APP, Cluster
from .scenario import CLIENT, SETUP_SECONDS, VICTIM, Json, as_file

# The number of applications that share the cluster at one time.
BATCH = 20
# Each node sends this many requests a second to each application, for `LOAD_SECONDS`.
RATE, LOAD_SECONDS = 15, 2
# Treat the cluster as settled after this long without a change of a pod.
QUIET_SECONDS = 10
# Two samples of one share below 1 can differ by this much, because kube-proxy chooses endpoints at random.
SAMPLING_ERROR = 0.25
MAX_BLAMED = 1


@dataclass
class Result:
    """What real requests and `squall why` say about one application."""

    application: Application
    # The share of the requests that succeeded.
    served: float
    of_service: Json
    of_deployment: Json
    # The same share after the first verified fix, if there is one.
    served_after_fix: float | None = None

    @property
    def fix(self) -> Json | None:
        """Return the first verified fix."""
        fixes = self.of_deployment["fixes"] + self.of_service["fixes"]
        return next((fix for fix in fixes if fix["status"] == "verified"), None)

    @property
    def is_missed(self) -> bool:
        """Return whether a diagnosis is complete, although requests fail for a cause that the objects show."""
        mistake = self.application.mistake
        is_complete = "complete" in (self.of_service["outlook"], self.of_deployment["outlook"])
        return self.served < 1 and (not mistake or mistake.is_shown) and is_complete

    @property
    def is_blamed(self) -> bool:
        """Return whether the Service is called broken, although all its requests succeed."""
        return self.served == 1 and self.of_service["outlook"] != "complete"

    @property
    def is_harmed(self) -> bool:
        """Return whether a verified fix lowered the share of served requests."""
        tolerance = SAMPLING_ERROR if self.served < 1 else 0
        return self.served_after_fix is not None and self.served_after_fix < self.served - tolerance

    def row(self) -> str:
        """Describe the result as a row of a table."""
        application = self.application
        after = "" if self.served_after_fix is None else f"{self.served_after_fix:.0%}"
        after += " (rollback)" if self.fix and self.fix["rollback"] else ""
        errors = {"missed": self.is_missed, "blamed": self.is_blamed, "harmed": self.is_harmed}
        cells = [
            application.namespace,
            application.mistake.name if application.mistake else "",
            application.course,
            f"{self.served:.0%}",
            *(f"{one['outlook']} {one['reason']}".strip() for one in (self.of_service, self.of_deployment)),
            after,
            " ".join(name for name, is_made in errors.items() if is_made),
        ]
        return f"| {' | '.join(cells)} |"


def compare(squall: Path, applications: list[Application]) -> bool:
    """Print a row for each application, and the score. Return whether the score is good enough."""
    print("| Application | Mistake | Rollout | Served | Service | Deployment | After a verified fix | Error |")
    print("| --- " * 8 + "|")
    results = []
    for result in _run(squall, applications):
        results.append(result)
        print(result.row(), flush=True)
    failing = [one for one in results if one.served < 1]
    fixed = [one for one in results if one.fix]
    missed, blamed, harmed = (
        [one for one in failing if one.is_missed],
        [one for one in results if one.is_blamed],
        [one for one in fixed if one.is_harmed],
    )
    print(f"Called complete for a cause that the objects show: {len(missed)} of {len(failing)} with failing requests.")
    print(f"Blamed: {len(blamed)} of {len(results) - len(failing)} whose requests all succeed.")
    print(f"Served fewer requests: {len(harmed)} of {len(fixed)} after a verified fix.")
    for one in missed + blamed + harmed:
        for report in (one.of_service, one.of_deployment):
            print(one.application.namespace, json.dumps(report["chain"] + report["otherCauses"]))
    return bool(results) and not missed and not harmed and len(blamed) <= MAX_BLAMED


def _run(squall: Path, applications: list[Application]) -> Iterator[Result]:
    for start in range(0, len(applications), BATCH):
        with tempfile.TemporaryDirectory(prefix="real-nodes-") as directory:
            cluster = Cluster(Path(directory))
            try:
                cluster.up()
                yield from _run_batch(cluster, squall, applications[start : start + BATCH])
            finally:
                cluster.down()


def _run_batch(cluster: Cluster, squall: Path, applications: list[Application]) -> list[Result]:
    def why(application: Application, kind: str) -> Json:
        command = shlex.join([str(squall), "why", f"{kind}/web", "-n", application.namespace, "-o", "json"])
        # Show the error output only after a failure, because each run names its context there.
        script = f"{command} --verify-timeout 5m 2>~/errors || {{ cat ~/errors >&2; false; }}"
        report: Json = json.loads(cluster.execute("sh", "-c", script))
        return report

    _deploy(cluster, applications)
    served = _served(cluster, applications)
    results = [Result(one, served[one.namespace], why(one, "service"), why(one, "deployment")) for one in applications]
    for result in results:
        if result.fix:
            cluster.execute("sh", "-ec", " && ".join(result.fix["commands"]))
    if fixed := [result for result in results if result.fix]:
        _settle(cluster)
        served = _served(cluster, [result.application for result in fixed])
        for result in fixed:
            result.served_after_fix = served[result.application.namespace]
    return results


def _deploy(cluster: Cluster, applications: list[Application]) -> None:
    """Roll out the first revision of each application, and take the second as far as its course says."""
    cluster.manifest.write_text(as_file([item for one in applications for item in one.first]))
    cluster.kubectl(f"create -f {cluster.manifest}")
    cluster.kubectl(f"wait deployments --all -A --for=condition=Available --timeout={SETUP_SECONDS}s")
    _settle(cluster)
    if broken := [name for name, share in _served(cluster, applications).items() if share < 1]:
        message = f"the first revision does not serve all requests in {broken}"
        raise RuntimeError(message)
    cluster.manifest.write_text(as_file([item for one in applications for item in one.second]))
    cluster.kubectl(f"replace -f {cluster.manifest}")
    _settle(cluster)
    pause = json.dumps({"spec": {"paused": True, "minReadySeconds": 0}})
    for application in applications:
        if application.course == "paused":
            cluster.kubectl(f"patch deployment web -n {application.namespace} -p '{pause}'")
    _settle(cluster)


def _settle(cluster: Cluster) -> None:
    """Wait until no pod has been created, started or removed, or has changed its readiness, for a while."""
    fields = "{.metadata.uid}{.metadata.deletionTimestamp}{.status.podIP}{.status.conditions[*].status}"
    deadline, last_change, last_state = time.monotonic() + SETUP_SECONDS, time.monotonic(), ""
    while time.monotonic() - last_change < QUIET_SECONDS:
        if time.monotonic() > deadline:
            message = "the pods did not settle"
            raise TimeoutError(message)
        time.sleep(2)
        state = cluster.kubectl(f"get pods -A -o 'jsonpath={{range .items[*]}}{fields}{{end}}'")
        if state != last_state:
            last_change, last_state = time.monotonic(), state


def _served(cluster: Cluster, applications: list[Application]) -> dict[str, float]:
    """Send requests from both nodes. Return the share that succeeded, for the namespace of each application."""
    services = json.loads(cluster.kubectl("get services -A --field-selector metadata.name=web -o json"))["items"]
    addresses = {one["metadata"]["namespace"]: one["spec"]["clusterIP"] for one in services}

    def share(namespace: str) -> float:
        load = shlex.join([str(APP), "load", f"{addresses[namespace]}:{SERVICE_PORT}", str(RATE)])
        outputs = [cluster.execute(node, "sh", "-c", f"sleep {LOAD_SECONDS} | {load}") for node in (CLIENT, VICTIM)]
        successes = [bool(json.loads(line)[1]) for output in outputs for line in output.splitlines()]
        return sum(successes) / len(successes)

    namespaces = [one.namespace for one in applications]
    with ThreadPoolExecutor(BATCH) as pool:
        return dict(zip(namespaces, pool.map(share, namespaces), strict=True))

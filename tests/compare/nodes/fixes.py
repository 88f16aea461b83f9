"""One faulty manifest for each kind of verified fix that real nodes can show, and the event that exposes its fault."""

import json
import os
import subprocess
import tempfile
from copy import deepcopy
from dataclasses import replace
from pathlib import Path

from .course import Run
from .real import KUBECTL
from .scenario import (
    DRAIN,
    LABELS,
    PORT,
    PREFER_VICTIM,
    REPOSITORY,
    Apply,
    Await,
    Command,
    Json,
    Scenario,
    Sleep,
    Step,
    as_file,
    budget,
    container,
    http_probe,
    named,
    roll_out,
    rolled_out,
    service,
    sleep_hook,
    workload,
)
from .score import BRIEF_SECONDS

TARGET = "deployment/web"
ROLLOUT: list[Step] = [roll_out(TARGET), rolled_out(TARGET, 110)]
BACKEND_PORT = 9000
VERSION = "app.kubernetes.io/version"
# Two rules need a second, well-known image. Real nodes run the app in its place.
LOG_SHIPPER = "fluent/fluent-bit:3"
HOOK = {"preStop": sleep_hook(5)}


def _case(rule: str, steps: list[Step], objects: list[Json] | None = None, **changes: Json) -> Scenario:
    """Return a healthy Deployment with `changes` to its `app`, `v2`, `web`, `backend`, `sidecar`, `pod` or `spec`."""
    app = {
        "port": PORT,
        "startTime": "2s",
        "answerTime": "20ms",
        "shutdown": "finish",
        "sparesProbes": True,
    } | changes.get("app", {})
    backend = {"port": BACKEND_PORT, "startTime": "0s", "shutdown": "finish"} | changes.get("backend", {})
    facts = {
        "starts-in": app["startTime"],
        "answers-in": app["answerTime"],
        "on-sigterm": app["shutdown"],
        "pulls-in": "0s",
        "singleton": "false",
        "users": "true",
    }
    roles: Json = {"web": {"shell": rule != "hook-program"}}
    if "sidecar" in changes:
        app["forwardsTo"] = [{"container": "sidecar", "port": BACKEND_PORT}]
        roles["sidecar"] = {"role": "backend", "startsIn": backend["startTime"], "onSigterm": "finish"}
    images = {"v1": app, "v2": app | changes.get("v2", {}), "sidecar": backend}
    web = {"ports": [{"containerPort": PORT}], "readinessProbe": http_probe(periodSeconds=2), "lifecycle": HOOK}
    containers = [container("web", "v1", images, web | changes.get("web", {}))]
    if "sidecar" in changes:
        containers.append(
            container("sidecar", "sidecar", images, {"ports": [{"containerPort": BACKEND_PORT}]} | changes["sidecar"])
        )
    deployment = workload(
        "Deployment", {"replicas": 2} | changes.get("spec", {}), {"containers": containers} | changes.get("pod", {})
    )
    facts["containers"] = json.dumps(roles)
    deployment["spec"]["template"]["metadata"]["annotations"] = {
        f"squall.dev/{key}": value for key, value in facts.items()
    }
    return Scenario(rule, [deployment, *(objects or [service()])], images, [*steps, Sleep(8)])


def cases() -> list[tuple[str, Scenario]]:
    """Return each faulty scenario with the check that finds its fault. The scenario has the name of the rule."""
    together = {"affinity": PREFER_VICTIM}
    drain: list[Step] = [DRAIN, rolled_out(TARGET)]
    neighbors = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": LABELS}}
    attraction = {
        "podAffinity": {
            "preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 100, "podAffinityTerm": neighbors}]
        }
    }
    slow = {"startTime": "8s"}
    in_rollout = [
        _case("pre-stop", ROLLOUT, web={"lifecycle": None}),
        _case("hook-program", ROLLOUT, web={"lifecycle": {"preStop": {"exec": {"command": ["sh", "-c", "sleep 5"]}}}}),
        _case("readiness", ROLLOUT, web={"readinessProbe": None}, app=slow),
        _case(
            "strategy",
            ROLLOUT,
            spec={"strategy": {"rollingUpdate": {"maxUnavailable": "100%", "maxSurge": 0}}},
            app=slow,
        ),
        _case("not-ready-addresses", ROLLOUT, [service(publishNotReadyAddresses=True)]),
        _case("container-exits-early", ROLLOUT, sidecar={}),
        _case("container-starts-late", ROLLOUT, sidecar={"lifecycle": {"preStop": sleep_hook(8)}}, backend=slow),
        _case(
            "long-requests",
            ROLLOUT,
            app={"answerTime": "4s"},
            web={"lifecycle": {"preStop": sleep_hook(2)}},
            pod={"terminationGracePeriodSeconds": 3},
        ),
        _case("deadline", ROLLOUT, spec={"progressDeadlineSeconds": 15}, v2={"startTime": "20s"}),
        _case(
            "grace-period",
            ROLLOUT,
            web={"lifecycle": {"preStop": {"exec": {"command": ["/bin/sleep", "5"]}}}},
            app={"answerTime": "4s"},
            pod={"terminationGracePeriodSeconds": 1},
        ),
        _case("host-port", ROLLOUT, web={"ports": [{"containerPort": PORT, "hostPort": PORT}]}),
        _case(
            "anti-affinity",
            ROLLOUT,
            pod={"affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [neighbors]}}},
        ),
        _shared_selector(),
        _case("selector", [], [service(selector={"app": "wbe"})]),
        _case("target-port", [], [service(ports=[{"port": PORT, "targetPort": "http"}])]),
    ]
    return [
        *(("slow-start" if case.name == "deadline" else "rollout", case) for case in in_rollout),
        (
            "slow-start",
            _case(
                "startup",
                ROLLOUT,
                web={"livenessProbe": http_probe(periodSeconds=2, initialDelaySeconds=3)},
                v2={"startTime": "20s"},
            ),
        ),
        (
            "crash",
            _case(
                "min-ready",
                [roll_out(TARGET), Sleep(30), Command(f"rollout undo {TARGET}"), rolled_out(TARGET)],
                v2={"exitAfter": "8s", "exitCode": 1},
            ),
        ),
        ("application", _unfinished_work()),
        ("upgrade", _service_change()),
        ("node-dies", _case("spread", drain, pod={"affinity": PREFER_VICTIM | attraction}, app=slow)),
        (
            "drain",
            _case(
                "replicas", drain, [service(), budget(maxUnavailable=1)], spec={"replicas": 1}, pod=together, app=slow
            ),
        ),
        ("drain", _case("budget", drain, pod=together, app=slow)),
        ("drain", _case("blocking-budget", drain, [service(), budget(minAvailable=2)], pod=together)),
    ]


def _labeled(deployment: Json, **labels: str) -> Json:
    copy = deepcopy(deployment)
    copy["spec"]["template"]["metadata"]["labels"] = LABELS | labels
    return copy


def _shared_selector() -> Scenario:
    case = _case("shared-selector", [])
    worker = workload(
        "Deployment",
        {},
        {"containers": [container("worker", "sidecar", case.images, {"ports": [{"containerPort": BACKEND_PORT}]})]},
    )
    worker = _labeled(worker, component="worker") | {"metadata": {"name": "worker"}}
    return replace(case, objects=[_labeled(case.objects[0], component="web"), worker, service()])


def _service_change() -> Scenario:
    case = _case("service-change", [rolled_out(TARGET)])
    old, new = (
        [_labeled(case.objects[0], **{VERSION: version}), service(selector=LABELS | {VERSION: version})]
        for version in ("v1", "v2")
    )
    return replace(case, objects=old, steps=[Apply(new), *case.steps])


def _unfinished_work() -> Scenario:
    case = _case("unfinished-work", [Await("wait job/web --for=condition=Complete", 30)])
    images = case.images | {"init": {"port": PORT, "exitAfter": "1s"}}
    pod = {
        "restartPolicy": "Never",
        "containers": [container("work", "init", images, {}), container("logs", "sidecar", images, {})],
    }
    job = named("batch/v1", "Job", {"template": {"spec": pod}})
    return replace(case, steps=[Apply([*case.objects, job]), *case.steps], images=images)


def fixed(squall: Path, check: str, case: Scenario) -> Scenario:
    """Return the scenario with the fix that `squall test` has verified for it, and with no other fix."""
    upgrade = case.steps[0].objects if isinstance(case.steps[0], Apply) else None
    own = f"{REPOSITORY}:sidecar"
    shown = LOG_SHIPPER if case.name in {"unfinished-work", "shared-selector"} else own
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "old.yaml").write_text(as_file(case.objects))
        Path(directory, "new.yaml").write_text(as_file(upgrade or case.objects).replace(own, shown))

        def run(*args: str) -> str:
            return subprocess.run(
                [squall, *args],
                cwd=directory,
                env=os.environ | {"TMPDIR": directory},
                stdout=subprocess.PIPE,
                text=True,
                check=False,
            ).stdout

        def verified_rules(ignored: set[str]) -> set[str]:
            ignore = [{"rule": rule, "reason": "It has a case of its own."} for rule in ignored]
            project = {"cluster": {"nodes": [{"count": 2}]}, "enforce": [case.name], "ignore": ignore}
            Path(directory, "squall.yaml").write_text(json.dumps(project))
            old = ["--from=old.yaml"] if upgrade else []
            report = json.loads(
                run("test", "new.yaml", *old, f"--only={check}", "--offline", "--fixed=fixed.yaml", "-ojson")
            )
            return {finding["rule"] for finding in report["findings"] if finding.get("fix")}

        rules = verified_rules(set())
        if rules != {case.name} and verified_rules(rules - {case.name}) != {case.name}:
            message = f"squall test verified fixes for {sorted(rules)}, but none for {case.name} alone"
            raise RuntimeError(message)
        # The standard library cannot read YAML.
        command = [str(KUBECTL), "label", "--local", "-f", "fixed.yaml", "none-", "-o", r'jsonpath={@}{"\n"}']
        lines = subprocess.check_output(command, cwd=directory, text=True).replace(shown, own).splitlines()
    objects = sorted(map(json.loads, lines), key=lambda item: item["kind"] != "Deployment")
    return replace(case, steps=[Apply(objects), *case.steps[1:]]) if upgrade else replace(case, objects=objects)


def works(case: Scenario, before: Run, after: Run) -> bool:
    """Return whether the fault showed, and the fix removed it."""
    # `minReadySeconds` keeps the working pods. The one new pod still loses requests each time that it crashes.
    allowed = BRIEF_SECONDS if case.name == "min-ready" else 0
    return (before.lost > allowed or not before.complete) and after.complete and after.lost <= allowed

"""Generates a chart, a user's settings and a sequence of deploys from a seed."""

import json
import random
from dataclasses import dataclass
from typing import Any, Literal

from .charts import EVENTS, GENERATED, LOOKED_UP

Outcome = Literal["succeeds", "times out", "dies", "is refused", "does not render", "is a dry run"]
Manifest = dict[str, Any]

OUTCOMES: list[Outcome] = [
    "succeeds",
    "succeeds",
    "succeeds",
    "times out",
    "dies",
    "dies",
    "is refused",
    "does not render",
    "is a dry run",
]
# Each entry has flags, variables, and the namespace of the kubeconfig's current context. The deploys are meant for the
# namespace NS, which the context "own" has. DECOY has a release of the same name.
NAMESPACES: list[tuple[str, dict[str, str], str]] = [
    ("-n NS", {}, "DECOY"),
    ("-nNS", {"HELM_NAMESPACE": "DECOY"}, "DECOY"),
    ("-in NS", {}, "DECOY"),
    ("--namespace=NS", {"HELM_NAMESPACE": "DECOY"}, "DECOY"),
    ("--namespace DECOY -n=NS", {}, "DECOY"),
    ("", {"HELM_NAMESPACE": "NS"}, "DECOY"),
    ("", {}, "NS"),
    ("--kube-context own", {"HELM_KUBECONTEXT": "unreachable"}, "DECOY"),
    ("", {"HELM_KUBECONTEXT": "own"}, "DECOY"),
    ("--kubeconfig OWN_KUBECONFIG", {}, "DECOY"),
]
# The account "deployer" has only the permissions that Helm needs, and those for Leases.
USERS: list[tuple[str, dict[str, str]]] = [
    ("", {}),
    ("", {"KUBERC": "SUGGESTED_KUBERC"}),
    ("", {"HELM_DRIVER": "secret", "HELM_MAX_HISTORY": "2"}),
    ("--kube-as-user ACCOUNT", {}),
    ("--kube-as-user=nobody --kube-as-group others --kube-as-group system:masters", {"HELM_KUBEASGROUPS": "x"}),
    (
        "-n NS --kube-context unreachable",
        {"HELM_KUBEAPISERVER": "SERVER", "HELM_KUBECAFILE": "CA_FILE", "HELM_KUBETOKEN": "TOKEN"},
    ),
    ("-n NS --kube-context unreachable --kube-apiserver SERVER --kube-insecure-skip-tls-verify --kube-token TOKEN", {}),
]
DELETE_POLICIES = ["before-hook-creation", "before-hook-creation,hook-succeeded", "hook-succeeded"]
CREATIONS = ["", "", "--create-namespace", "--create-namespace=true"]
FLAGS = ["--wait", "ATOMIC", "--cleanup-on-fail", "--reuse-values", "--no-hooks", "--description --dry-run", "-o json"]
# These are made between two deploys, as an autoscaler or a person would make them.
OUTSIDE_CHANGES: list[tuple[str, Manifest]] = [
    ("StatefulSet", {"spec": {"replicas": 10}}),
    ("ConfigMap", {"data": {"outside": "set"}}),
    ("Secret", {"metadata": {"labels": {"outside": "set"}}}),
]


@dataclass
class Deploy:
    """One run. After one that dies, the script finds a pending revision where Helm finds a failed one."""

    outcome: Outcome
    flags: list[str]
    values: dict[str, str]
    outside_change: tuple[str, Manifest] | None


@dataclass
class Sequence:
    """The words in capitals stand for what only the runner knows."""

    template: str
    flags: list[str]
    variables: dict[str, str]
    current_namespace: str
    deploys: list[Deploy]


def generate(seed: str) -> Sequence:
    """Return a sequence that ends with two deploys that are meant to succeed."""
    rng = random.Random(seed)
    (flags, variables, current), (user_flags, user_variables) = rng.choice(NAMESPACES), rng.choice(USERS)
    words = f"{flags} {user_flags} {rng.choice(CREATIONS)}".split()
    outcomes: list[Outcome] = [*rng.choices(OUTCOMES, k=rng.randint(2, 4)), "succeeds", "succeeds"]
    deploys = [_deploy(rng, outcome, outcomes[:number]) for number, outcome in enumerate(outcomes)]
    return Sequence(_template(rng), words, variables | user_variables, current, deploys)


def _deploy(rng: random.Random, outcome: Outcome, earlier: list[Outcome]) -> Deploy:
    flags = [word for flag in FLAGS if rng.randrange(4) == 0 for word in flag.split()]
    values = {"tag": f"v{len(earlier)}", "refused": "", "unrendered": ""}
    values |= {name: rng.choice(["", "", "set"]) for name in ("extra", "field", "replicas")}
    match outcome:
        case "times out" | "dies":
            values["tag"] = "missing"
            flags = [flag for flag in flags if flag != "ATOMIC" or outcome == "times out"]
            flags += ["--wait", "--timeout=SHORT"]
        case "is refused":
            values["refused"] = rng.choice(["class", "port"]) if "succeeds" in earlier else "port"
        case "does not render":
            values["unrendered"] = "set"
        case "is a dry run":
            flags.append(rng.choice(["--dry-run", "--dry-run=server"]))
        case "succeeds":
            pass
    return Deploy(outcome, flags, values, rng.choice([None, *OUTSIDE_CHANGES]))


def _template(rng: random.Random) -> str:
    def hook() -> Manifest:
        events, policy = rng.sample(EVENTS, rng.randint(1, 3)), rng.choices(DELETE_POLICIES, [6, 2, 1])[0]
        return {"helm.sh/hook": ",".join(events), "helm.sh/hook-delete-policy": policy}

    def password() -> Manifest:
        value = rng.choice([GENERATED, LOOKED_UP.replace("API", "v1").replace("KIND", "Secret").replace("NAME", "web")])
        return {"data": {"one": value}}

    pod = {"containers": [{"name": "web", "image": "web:{{ .Values.tag }}"}]}
    workload = {"selector": {"matchLabels": {"app": "web"}}, "serviceName": "web", "IF_REPLICAS": 0}
    workload["template"] = {"metadata": {"labels": {"app": "web"}}, "spec": pod}
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    job = {"spec": {"template": {"spec": pod | {"restartPolicy": "Never"}}}}
    labels = rng.choice([{}, {"app.kubernetes.io/managed-by": "someone"}])
    always = [
        _object("apps/v1 StatefulSet web", {"spec": workload}, labels=labels),
        _object("v1 ConfigMap web", {"data": {"IF_FIELD": 0, "tag": "{{ .Values.tag }}"}}),
        _object("v1 Secret web", password()),
        _object("v1 PersistentVolumeClaim web", {"spec": {"IF_CLASS": 0, **claim}}),
    ]
    hooks = [
        _object("v1 Secret hook", password(), annotations=hook()),
        _object("v1 PersistentVolumeClaim hook", {"spec": claim}, annotations=hook()),
        _object("batch/v1 Job hook", job, annotations=hook()),
    ]
    extra = _object("v1 ConfigMap extra", {}, annotations=rng.choice([{}, {"helm.sh/resource-policy": "keep"}]))
    invalid = _object("v1 Service invalid", {"spec": {"ports": [{"port": 0}]}})
    text = "".join(always + rng.sample(hooks, rng.randint(0, len(hooks))))
    for mark, condition, field in [
        ("IF_REPLICAS", ".Values.replicas", "replicas: 2"),
        ("IF_FIELD", ".Values.field", "field: set"),
        ("IF_CLASS", "eq .Values.refused `class`", "storageClassName: fast"),
    ]:
        text = text.replace(f'"{mark}": 0,', " " + _when(condition, f"{field},"))
    unrendered = _when(".Values.unrendered", "{{ fail `no` }}")
    return text + _when(".Values.extra", extra) + _when("eq .Values.refused `port`", invalid) + unrendered


def _object(title: str, body: Manifest, **metadata: Manifest) -> str:
    version, kind, name = title.split()
    manifest = {"apiVersion": version, "kind": kind, "metadata": {"name": name, **metadata}, **body}
    return "---\n" + "".join(f"{key}: {json.dumps(value)}\n" for key, value in manifest.items())


def _when(condition: str, text: str) -> str:
    return "{{ if " + condition + " }}" + text + "{{ end }}"

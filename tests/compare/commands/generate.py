"""Generates a short sequence of commands, in the forms of kubectl's help, and the files that they read."""

import json
import shlex
from collections.abc import Callable
from dataclasses import dataclass, field
from random import Random

from . import flags
from .manual import Manual
from .objects import APPLICATION, KINDS, NAMESPACE, OTHER_NAMESPACE, WITH_CONTAINERS, WITH_REVISIONS, Json, manifest

LENGTH = 8
SCALABLE = ["Deployment", "Deployment", "StatefulSet", "ReplicationController", "Widget"]
VARIABLES = "LEVEL=9\n# a note\nTITLE=two words\nURL=a=b\n"
CREATIONS = {
    "namespace": "",
    "serviceaccount": "",
    "deployment": "--image=shop/new:1",
    "configmap": "--from-literal=MODE=on",
    "secret generic": "--from-literal=TOKEN=a",
    "secret docker-registry": "--docker-username=anna --docker-password=a&b",
    "service clusterip": "--tcp=80:8080",
    "service nodeport": "--tcp=80",
    "service loadbalancer": "--tcp=80",
    "service externalname": "--external-name=shop.example",
    "job": "--image=shop/new:1",
    "cronjob": "--image=shop/new:1 --schedule=@daily",
    "role": "--verb=get --resource=pods",
    "clusterrole": "--verb=get --resource=pods",
    "rolebinding": "--role=robot",
    "clusterrolebinding": "--clusterrole=view",
    "poddisruptionbudget": "--selector=app=web --min-available=50%",
    "quota": "",
    "ingress": "--rule=shop.example/=web:80",
    "priorityclass": "",
}
PATCHES = [
    ("strategic", APPLICATION[:-2], "metadata: {labels: {tier: back, team: null}}"),
    ("merge", APPLICATION, '{"metadata": {"annotations": {"note": "patched"}}}'),
    ("merge", SCALABLE, '{"spec": {"replicas": 2}}'),
    ("json", APPLICATION, '[{"op": "add", "path": "/metadata/labels/team", "value": "a"}]'),
    ("json", APPLICATION, '[{"op": "remove", "path": "/metadata/labels/tier"}]'),
    ("json", WITH_REVISIONS, '[{"op": "replace", "path": "/spec/template/spec/containers/0/image", "value": "b:1"}]'),
    ("strategic", WITH_REVISIONS, "spec: {template: {spec: {containers: [{name: app, image: 'shop/app:2'}]}}}"),
    ("strategic", ["Widget", "Deployment"], '{"status": {"replicas": 7}}'),
]
CONDITIONS = [
    *("create", "create", "delete", "condition=Available", "condition=available=TRUE", "condition=Ready"),
    *("jsonpath={.metadata.labels.app}", "jsonpath={.metadata.namespace}=shop", "jsonpath=status.conditions[0].type"),
    *('jsonpath={.status.conditions[?(@.type=="Available")].status}=True', "jsonpath={.status.conditions[*].type}"),
    *("jsonpath={.metadata.labels}=web", "jsonpath={.status.conditions[5]}"),
]


@dataclass
class Step:
    """A command line."""

    command: str
    args: list[str] = field(default_factory=list)
    stdin: str = ""
    # The key of the first object that it names.
    subject: str = ""
    # How many objects it names.
    count: int = 1
    is_refused: bool = False
    # Whether kubectl runs it in both clusters, as when a user alternates between the clients.
    is_shared: bool = False

    def __str__(self) -> str:
        """Return the command line."""
        return f"{self.command} {shlex.join(self.args)}"

    def value(self, flag: str) -> str | None:
        """Return the last value of a flag."""
        prefix = f"--{flag}="
        return next((arg.removeprefix(prefix) for arg in reversed(self.args) if arg.startswith(prefix)), None)

    def is_set(self, flag: str) -> bool:
        """Return whether a switch is on."""
        return self.value(flag) == "true"


class Sequence:
    """Commands that work on one application."""

    def __init__(self, random: Random, kubectl: str, manual: Manual) -> None:
        """Generate the commands."""
        self.random, self.kubectl, self.manual = random, kubectl, manual
        self.files = {
            "template": flags.OF_OBJECT[1],
            "columns": "NAME APP\n.metadata.name {.metadata.labels.app}\n",
            "variables": VARIABLES,
            "manifests/note.txt": "not a manifest",
        }
        self.steps: list[Step] = []
        makers: dict[Callable[[], Step], int] = {
            **{self._apply: 14, self._create: 4, self._create_from_flags: 8, self._replace: 4, self._patch: 7},
            **{self._delete: 5, self._get: 16, self._set: 12, self._scale: 4, self._metadata: 8, self._expose: 4},
            **{self._rollout: 9, self._wait: 4, self._diff: 4, self._can_i: 3},
        }
        while len(self.steps) < LENGTH:
            [make] = random.choices(list(makers), list(makers.values()))
            step = self._decorate(make())
            # A second restart fails if it comes in the same second.
            if step.command != "rollout restart" or all(other.command != step.command for other in self.steps):
                self.steps.append(step)

    def _apply(self) -> Step:
        if self.random.random() < 0.05:
            return self._select("apply view-last-applied", APPLICATION)
        step = self._with_files(Step("apply"), APPLICATION, new=0.25)
        step.args += self.random.choice(
            [[]] * 5
            + [["--server-side=true"]] * 2
            + [["--server-side=true", "--force-conflicts=true"]] * 2
            + [["--prune=true", "--all=true"], ["--prune=true", "--selector=team=a"]]
        )
        step.is_shared = self.random.random() < 0.2
        return step

    def _create(self) -> Step:
        return self._with_files(Step("create"), APPLICATION, new=0.9)

    def _create_from_flags(self) -> Step:
        kind = self.random.choice([*CREATIONS, "deployment", "configmap", "secret generic", "job"])
        return Step(f"create {kind}", [self._new_name(), *CREATIONS[kind].split()])

    def _replace(self) -> Step:
        return self._with_files(Step("replace"), APPLICATION, new=0.05)

    def _diff(self) -> Step:
        return self._with_files(Step("diff"), APPLICATION, new=0.2)

    def _patch(self) -> Step:
        patch_type, kinds, patch = self.random.choice(PATCHES)
        step = self._select("patch", kinds)
        step.args += [f"--type={patch_type}"] * (patch_type != "strategic")
        from_file = self.random.random() < 0.2
        step.args.append(f"--patch-file={self._file('patch', patch)}" if from_file else f"--patch={patch}")
        return step

    def _delete(self) -> Step:
        return self._select("delete", APPLICATION)

    def _get(self) -> Step:
        return self._select("get", APPLICATION)

    def _set(self) -> Step:
        pick = self.random.choice
        command = pick(["image", "image", "env", "env", "env", "resources", "selector"])
        step = self._select(f"set {command}", ["Service"] if command == "selector" else WITH_CONTAINERS)
        arguments = {
            "image": [
                "app=shop/app:2",
                "app=shop/app:9",
                "*=shop/all:1",
                "app=a:1 init=b:1",
                "*=a:1 app=b:1",
                "a*=a:1",
            ],
            "env": ["LEVEL=1", "A=1 B=x=y LEVEL-", "NODE-", "A=1 A=2", "--env=-", "--from=cm/settings", "--list=true"],
            "resources": ["--limits=cpu=2,memory=0.5Gi", "--requests=cpu=0.1", "--requests=memory=1Gi --limits=cpu=1"],
            "selector": ["app=web", "app=api,tier=back", "app==api", "app!=api"],
        }
        step.args += pick(arguments[command]).split()
        return step

    def _scale(self) -> Step:
        step = self._select("scale", SCALABLE)
        step.args.append(f"--replicas={self.random.randrange(4)}")
        return step

    def _metadata(self) -> Step:
        step = self._select(self.random.choice(["label", "annotate"]), APPLICATION)
        pairs = ["stage=live", "team=a", "tier=back", "tier-", "note-", "example.com/a=", "stage=x_1", "note=a b"]
        step.args += self.random.sample(pairs, self.random.randint(1, 2))
        step.args += self.random.choice([[], [], ["--overwrite=true"], ["--overwrite=true"], ["--list=true"]])
        return step

    def _expose(self) -> Step:
        step = self._select("expose", ["Deployment", "Deployment", "ReplicationController", "Pod", "Service"])
        step.args += [f"--name={self._new_name()}"] * (self.random.random() < 0.7)
        return step

    def _rollout(self) -> Step:
        command = self.random.choice(["status", "history", "undo"] * 2 + ["pause", "resume", "restart"])
        step = self._select(f"rollout {command}", ["Deployment"] * 4 + WITH_REVISIONS)
        if command == "status":
            step.args.append(self.random.choice(["--watch=false", "--watch=false", "--timeout=3s"]))
        return step

    def _wait(self) -> Step:
        step = self._select("wait", ["Deployment", "Pod", "Widget"])
        conditions = self.random.sample(CONDITIONS, self.random.choice([1, 1, 1, 2]))
        step.args += [f"--for={condition}" for condition in conditions]
        step.args.append(self.random.choice(["--timeout=0", "--timeout=3s"]))
        return step

    def _can_i(self) -> Step:
        resources = "pods/solo po/duo pods/log cm deploy deployments.apps/web widgets nodes gadgets * /healthz /metrics"
        question = [self.random.choice(["get", "get", "list", "patch"]), self.random.choice(resources.split())]
        return Step("auth can-i", question if self.random.random() < 0.9 else ["--list=true"])

    def _select(self, command: str, kinds: list[str]) -> Step:
        """Select objects by names, by selectors or by files."""
        random, known = self.random, flags.of_command(self.kubectl, command)
        first, second = (KINDS[random.choice(kinds if random.random() < 0.96 else APPLICATION)] for _ in range(2))
        one, other = (random.choice(kind.spellings.split()) for kind in (first, second))
        name, other_name = (self._existing(kind.name) for kind in (first, second))
        subject = f"{first.name}/{NAMESPACE * first.is_namespaced}/{name}"
        types = random.choice([one, one, f"{one},{other}"])
        forms = [[one, name], [f"{one}/{name}"]] * 4
        forms += [[one, *first.names.split()]]
        forms += [[f"{one}/{name}", f"{other}/{other_name}"]] * ((first, name) != (second, other_name))
        for flag in ("selector", "selector", "field-selector", "all"):
            if flag in known and command != "expose" and not self.manual.refuses(command, flag):
                forms.append([types, f"--{flag}={random.choice(flags.values(command, flag, known[flag]))}"])
        if command == "get" or command.startswith("rollout"):
            forms += [[types]] * 2
        if command == "get":
            forms += [[types, "--all-namespaces=true"], [types], ["all"], ["deploy,svc", "web"]]
        if random.random() < 0.15 and not self.manual.refuses(command, "filename"):
            return self._with_files(Step(command), kinds, new=0.05)
        form = random.choice(forms)
        return Step(command, form, subject=subject, count=len(form) - ("/" not in form[0]))

    def _with_files(self, step: Step, kinds: list[str], new: float) -> Step:
        """Give manifests in one of the forms that `-f` reads."""
        random = self.random
        chosen = random.choices(kinds, k=random.choice([1, 1, 2, 3]))
        names = {(kind, self._new_name() if random.random() < new else self._existing(kind)): 0 for kind in chosen}
        objects = [self._manifest(kind, name) for kind, name in names]
        step.count = len(objects)
        stream = "".join(f"---\n{json.dumps(one)}\n" for one in objects)
        form = random.choice(["stream", "stream", "stdin", "list", "files", "directory", "tree"])
        if form == "stdin":
            step.stdin, paths = stream, ["-"]
        elif form == "stream":
            paths = [self._file("app.yaml", stream)]
        elif form == "list":
            paths = [self._file("list.json", json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))]
        elif form == "files":
            paths = [self._file("part.json", json.dumps(one)) for one in objects]
        else:
            paths = [f"directory-{len(self.files)}"]
            for index, one in enumerate(objects):
                self.files[f"{paths[0]}/{'deep/' * (index == 1)}{index}.json"] = json.dumps(one)
        step.args += [f"--filename={path}" for path in paths] + ["--recursive=true"] * (form == "tree")
        return step

    def _manifest(self, kind: str, name: str) -> Json:
        wanted, chance = manifest(self.random, kind, name), self.random.random()
        if chance < 0.2:
            wanted["metadata"]["namespace"] = NAMESPACE
        elif chance < 0.22:
            wanted["metadata"]["misspelled"] = True
        elif chance < 0.25 and kind in WITH_REVISIONS:
            wanted["spec"]["selector"]["matchLabels"]["immutable"] = "yes"
        return wanted

    def _decorate(self, step: Step) -> Step:
        """Add flags from kubectl's help."""
        random, known = self.random, flags.of_command(self.kubectl, step.command)
        refused = [flag for flag in known if self.manual.refuses(step.command, flag)]
        options = {flag: flags.values(step.command, flag, known[flag]) for flag in known if flag not in refused}
        weights = {flag: 0.1 if flag in flags.RARE else 1 for flag in options if options[flag]}
        chosen = random.choices(list(weights), list(weights.values()), k=random.choice([0, 0, 1, 1, 2]))
        chosen += [flag for flag, chance in (("output", 0.4), ("dry-run", 0.2)) if random.random() < chance]
        step.args += [f"--{flag}={random.choice(options[flag])}" for flag in dict.fromkeys(chosen) if flag in options]
        if random.random() < 0.1:
            step.args.append(f"--namespace={random.choice([NAMESPACE, NAMESPACE, OTHER_NAMESPACE])}")
        # The server's own objects differ between two clusters.
        step.args += ["--selector=app"] * (step.is_set("all-namespaces") and "selector" in known)
        if refused and random.random() < 0.02:
            step.args.append(f"--{random.choice(refused)}=true")
            step.is_refused = True
        step.is_refused |= self.manual.refuses_form(step.command, step.args)
        step.is_shared &= not step.is_refused
        if step.value("env") == "-":
            step.stdin = step.stdin or VARIABLES
        # No garbage collector removes the finalizer of such a deletion.
        if step.value("cascade") not in (None, "background"):
            step.args = [arg for arg in step.args if not arg.startswith(("--wait=", "--force="))] + ["--wait=false"]
        return step

    def _existing(self, kind: str) -> str:
        return self.random.choice(KINDS[kind].names.split()) if self.random.random() < 0.96 else "missing"

    def _new_name(self) -> str:
        return f"new-{len(self.steps)}"

    def _file(self, name: str, text: str) -> str:
        path = f"{len(self.files)}-{name}"
        self.files[path] = text
        return path

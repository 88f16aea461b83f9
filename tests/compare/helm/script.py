"""Runs generated sequences of deploys with examples/helm-deploy.sh and with the Helm on the PATH, and compares them.

After each deploy, the exit codes, Helm's records, the objects, and which objects have kept their UIDs and their
passwords must be the same. Only the Lease, and a namespace in which Helm has stored nothing, are not compared.
"""

import argparse
import base64
import contextlib
import difflib
import gzip
import json
import os
import re
import subprocess
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from .cluster import Cluster, path_of
from .sequences import Deploy, Manifest, Sequence, generate

SCRIPT = Path(__file__).resolve().parents[3] / "examples/helm-deploy.sh"
HELM = ["helm", "upgrade", "--install"]
KINDS = ["StatefulSet", "ConfigMap", "Secret", "PersistentVolumeClaim", "Job", "Service"]
RECORD = "helm.sh/release.v1"
# A UID, or a password in base64.
RANDOM = re.compile(r'[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|(?<="one": ")[^"]+')
RBAC = "rbac.authorization.k8s.io"
RULES = [
    (["", "apps", "batch"], ["configmaps", "services", "persistentvolumeclaims", "statefulsets", "jobs", "pods"], "*"),
    ([""], ["secrets"], "get list watch create update delete"),
    ([""], ["namespaces"], "create patch"),
    (["coordination.k8s.io"], ["leases"], "get create patch"),
]
KUBERC = """apiVersion: kubectl.config.k8s.io/v1beta1
kind: Preference
defaults:
- {command: apply, options: [{name: server-side, default: "true"}]}
- {command: delete, options: [{name: interactive, default: "true"}]}
- {command: get, options: [{name: show-managed-fields, default: "true"}]}
"""


@dataclass
class Step:
    """The result of one deploy."""

    code: int
    state: list[str]
    errors: str


def main() -> int:
    """Return 1 if a sequence differs."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("squall", type=Path)
    parser.add_argument("--seed", default="1")
    parser.add_argument("--count", type=int, default=50)
    parser.add_argument("--jobs", type=int, default=3, help="how many sequences run at once")
    parser.add_argument("--timeout", default="6s", help="that of the deploys which are meant to time out")
    parser.add_argument("--script", type=Path, default=SCRIPT)
    parser.add_argument("--kubernetes", type=Path, help="the directory of etcd and kube-apiserver, to use them")
    options = parser.parse_args()
    counts: Counter[str] = Counter()
    agreeing = 0
    with contextlib.ExitStack() as stack:
        cluster = Cluster(stack, (options.kubernetes or Path()).resolve())
        kubeconfig = cluster.serve(None if options.kubernetes else options.squall.resolve())
        words = prepare(cluster, kubeconfig) | {"SHORT": options.timeout}

        def compare(name: str) -> tuple[str, Sequence, list[Step], list[Step]]:
            sequence, script = generate(name), ["sh", str(options.script.resolve())]
            plain = Side(cluster, f"{name}-helm", HELM, sequence, words).run()
            return name, sequence, plain, Side(cluster, f"{name}-script", script, sequence, words).run()

        names = [f"sequence-{options.seed}-{number}" for number in range(options.count)]
        for name, sequence, plain, scripted in stack.enter_context(ThreadPoolExecutor(options.jobs)).map(
            compare, names
        ):
            steps = list(zip(sequence.deploys, plain, scripted, strict=True))
            counts.update(f"{deploy.outcome}, and Helm exits with {step.code}" for deploy, step, _ in steps)
            differing = [it for it in steps if (it[1].code, it[1].state) != (it[2].code, it[2].state)]
            agreeing += not differing
            for deploy, one, other in differing[:1]:
                print(f"{name}, with {sequence.flags} and {sequence.variables}: {deploy}")
                print(f"Helm exits with {one.code}: {one.errors}\nThe script exits with {other.code}: {other.errors}")
                print(
                    *difflib.unified_diff(one.state, other.state, "Helm", "script", lineterm=""), sep="\n", flush=True
                )
    for what, count in sorted(counts.items()):
        print(f"{count:4} deploys of the kind that {what}")
    print(f"{agreeing} of {options.count} sequences agree")
    return int(agreeing < options.count)


def prepare(cluster: Cluster, kubeconfig: Path) -> dict[str, str]:
    """Create what all sequences share, and return the values of the words in capitals."""
    named, default = {"metadata": {"name": "deployer"}}, {"storageclass.kubernetes.io/is-default-class": "true"}
    rules: list[Manifest] = [{"apiGroups": it[0], "resources": it[1], "verbs": it[2].split()} for it in RULES]
    rules.append({"apiGroups": [""], "resources": ["secrets"], "resourceNames": ["web", "hook"], "verbs": ["patch"]})
    subject = {"kind": "ServiceAccount", "name": "deployer", "namespace": "default"}
    binding = {"subjects": [subject], "roleRef": {"apiGroup": RBAC, "kind": "ClusterRole", "name": "deployer"}}
    storage = {"metadata": {"name": "usual", "annotations": default}, "provisioner": "example.com/none"}
    cluster.call("POST", "/apis/storage.k8s.io/v1/storageclasses", storage)
    cluster.call("POST", f"/apis/{RBAC}/v1/clusterroles", named | {"rules": rules})
    cluster.call("POST", f"/apis/{RBAC}/v1/clusterrolebindings", named | binding)
    cluster.call("POST", path_of("ServiceAccount", "default"), named)
    request = {"spec": {"expirationSeconds": 86400}}
    token = cluster.call("POST", f"{path_of('ServiceAccount', 'default')}/deployer/token", request)
    (cluster.directory / "kuberc").write_text(KUBERC)
    is_helm_3 = subprocess.check_output(["helm", "version", "--short"]).startswith(b"v3")
    return {
        "ATOMIC": "--atomic" if is_helm_3 else "--rollback-on-failure",
        "ACCOUNT": "system:serviceaccount:default:deployer",
        "TOKEN": token["status"]["token"],
        "SERVER": json.loads(kubeconfig.read_text())["clusters"][0]["cluster"]["server"],
        "CA_FILE": str(cluster.directory / "ca.crt"),
        "SUGGESTED_KUBERC": str(cluster.directory / "kuberc"),
    }


class Side:
    """One run of a sequence, in its own two namespaces."""

    def __init__(
        self, cluster: Cluster, name: str, program: list[str], sequence: Sequence, words: dict[str, str]
    ) -> None:
        """Write the chart and the kubeconfig files."""
        self._cluster, self._name, self._program, self._sequence = cluster, name, program, sequence
        self._words = words | {"NS": name, "DECOY": f"{name}-decoy"}
        self._words["OWN_KUBECONFIG"] = self._kubeconfig(f"{name}.own", name)
        current = self._kubeconfig(f"{name}.current", self._fill(sequence.current_namespace))
        self._env = {"PATH": os.environ["PATH"], "HOME": str(cluster.directory), "KUBECONFIG": current, "GOGC": "400"}
        self._chart = cluster.directory / name
        (self._chart / "templates").mkdir(parents=True)
        (self._chart / "Chart.yaml").write_text("{apiVersion: v2, name: web, version: 1.0.0}")
        (self._chart / "values.yaml").write_text("{tag: decoy, refused: ''}")
        (self._chart / "templates/all.yaml").write_text(sequence.template)
        # Each random value is replaced by the number of its first appearance.
        self._random: dict[str, str] = {}

    def run(self) -> list[Step]:
        """Return the result of each deploy."""
        decoy = [*HELM, "web", str(self._chart), "-n", self._words["DECOY"], "--create-namespace", "--no-hooks"]
        subprocess.run(decoy, env=self._env, check=True, capture_output=True)
        if not any(flag.startswith("--create-namespace") for flag in self._sequence.flags):
            self._cluster.call("POST", "/api/v1/namespaces", {"metadata": {"name": self._name}})
        deploys, steps = self._sequence.deploys, []
        for deploy, following in zip(deploys, [*deploys[1:], None], strict=True):
            steps.append(self._deploy(deploy))
            # A dry run changes nothing, so the revision would still be pending after it.
            if deploy.outcome == "dies" and self._program != HELM and following and following.outcome != "is a dry run":
                self._make_pending()
        return steps

    def _deploy(self, deploy: Deploy) -> Step:
        if deploy.outside_change:
            kind, patch = deploy.outside_change
            self._cluster.call("PATCH", f"{path_of(kind, self._name)}/web", patch)
        flags = map(self._fill, ["--timeout=30s", *self._sequence.flags, *deploy.flags])
        env = self._env | {name: self._fill(value) for name, value in self._sequence.variables.items()}
        command, values = [*self._program, "web", str(self._chart), "-f", "-", *flags], json.dumps(deploy.values)
        result = subprocess.run(command, env=env, input=values, text=True, capture_output=True, check=False)
        return Step(result.returncode, self._state(), result.stderr.strip())

    def _state(self) -> list[str]:
        objects = {}
        for namespace in (self._name, self._words["DECOY"]):
            for kind in KINDS:
                for item in self._cluster.call("GET", path_of(kind, namespace)).get("items") or []:
                    objects[f"{namespace} {kind} {item['metadata']['name']}"] = _comparable(item)
        if any(title.startswith(f"{self._name} ") for title in objects):
            objects["Namespace"] = self._cluster.call("GET", f"/api/v1/namespaces/{self._name}")["metadata"]["labels"]
        text = json.dumps(objects, indent=1, sort_keys=True).replace(self._name, "NS")
        return RANDOM.sub(lambda it: self._random.setdefault(it[0], f"random-{len(self._random)}"), text).splitlines()

    def _make_pending(self) -> None:
        """Turn the newest revision, if it has failed, into that of a run that was killed just before."""
        path = path_of("Secret", self._name)
        records = self._cluster.call("GET", f"{path}?labelSelector=owner%3Dhelm").get("items") or []
        newest = max(records, key=lambda it: int(it["metadata"]["labels"]["version"]), default=None)
        if newest and (record := _decode(newest))["info"]["status"] == "failed":
            record["info"]["status"] = status = "pending-install" if record["version"] == 1 else "pending-upgrade"
            text = base64.b64encode(gzip.compress(json.dumps(record, separators=(",", ":")).encode())).decode()
            patch = {"metadata": {"labels": {"status": status}}, "stringData": {"release": text}}
            self._cluster.call("PATCH", f"{path}/{newest['metadata']['name']}", patch)

    def _fill(self, text: str) -> str:
        return re.sub("|".join(self._words), lambda word: self._words[word[0]], text)

    def _kubeconfig(self, file: str, namespace: str) -> str:
        config = json.loads((self._cluster.directory / "kubeconfig").read_text())
        [current] = config["contexts"]
        config["contexts"] = [
            {"name": current["name"], "context": current["context"] | {"namespace": namespace}},
            {"name": "own", "context": current["context"] | {"namespace": self._name}},
            {"name": "unreachable", "context": {"cluster": "unreachable", "user": "anonymous"}},
        ]
        config["clusters"].append({"name": "unreachable", "cluster": {"server": "https://127.0.0.1:0"}})
        config["users"].append({"name": "anonymous", "user": {}})
        path = self._cluster.directory / file
        path.touch(0o600)
        path.write_text(json.dumps(config))
        return str(path)


def _comparable(item: Manifest) -> Manifest:
    metadata = item["metadata"]
    if item.get("type") == RECORD:
        record = _decode(item)
        return {"state": [metadata["labels"]["status"], record["info"]["status"]], "values": record.get("config")}
    writers = {it["manager"] for it in metadata.get("managedFields", []) if "subresource" not in it}
    kept = {key: metadata.get(key) for key in ("uid", "labels", "annotations")}
    return item | {"metadata": kept, "status": None, "writers": sorted(writers - {Cluster.NAME})}


def _decode(secret: Manifest) -> Manifest:
    return dict(json.loads(gzip.decompress(base64.b64decode(base64.b64decode(secret["data"]["release"])))))


if __name__ == "__main__":
    sys.exit(main())

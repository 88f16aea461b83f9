"""Upgrades and rolls back generated charts with the Helm on the PATH, and compares that with `squall test`."""

import argparse
import contextlib
import functools
import itertools
import json
import os
import subprocess
import sys
import tempfile
from collections import Counter
from pathlib import Path
from typing import Any

from . import charts
from .cluster import Cluster

# The rules whose errors say that the tool itself fails.
FAILURE_RULES = {"blocked-upgrade", "helm-ownership", "immutable-field"}

Deploy = dict[str, Any]


def main() -> int:
    """Return 1 if a prediction differs."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("squall", type=Path)
    parser.add_argument("--seed", default="1")
    parser.add_argument("--pairs", type=int, default=200, help="the number of pairs whose old version installs")
    parser.add_argument("--kubernetes", type=Path, help="the directory of etcd and kube-apiserver, to use them")
    parser.add_argument("--keep", type=Path, help="a directory for the charts and Helm's results, to reuse them")
    options = parser.parse_args()
    counts: Counter[str] = Counter()
    with contextlib.ExitStack() as stack:
        root = (options.keep or Path(stack.enter_context(tempfile.TemporaryDirectory()))).resolve()
        cluster = Cluster(stack, (options.kubernetes or root).resolve())
        kubeconfig = functools.cache(lambda: cluster.serve(None if options.kubernetes else options.squall.resolve()))
        for number in itertools.takewhile(lambda _: counts["pairs"] < options.pairs, itertools.count()):
            directory = root / f"pair-{options.seed}-{number}"
            record = directory / "helm.json"
            if not record.exists():
                old, new = charts.pair(directory.name)
                charts.write(old, 1, directory / "old")
                charts.write(new, 2, directory / "new")
                record.write_text(json.dumps(deploy(cluster, kubeconfig(), directory)))
            if real := json.loads(record.read_text()):
                found = differences(real, options.squall.resolve(), directory)
                counts.update(["pairs", *(f"failed {it['operation']}s" for it in real if not it["succeeds"])])
                counts["pairs with a difference"] += bool(found)
                sys.stdout.writelines(f"{directory.name}: {line}\n" for line in found)
                sys.stdout.flush()
    sys.stdout.write(", ".join(f"{count} {what}" for what, count in counts.items()) + "\n")
    return int(counts["pairs with a difference"] > 0)


def deploy(cluster: Cluster, kubeconfig: Path, directory: Path) -> list[Deploy]:
    """Return the results of the upgrade and the rollback, up to the first failure."""
    results = []
    env = {"PATH": os.environ["PATH"], "HOME": str(kubeconfig.parent), "KUBECONFIG": str(kubeconfig), "GOGC": "400"}
    for operation, *arguments in [["install", "old", "--create-namespace"], ["upgrade", "new"], ["rollback", "1"]]:
        command = ["helm", operation, "test", *arguments, "--namespace", directory.name, "--timeout", "60s"]
        helm = subprocess.run(command, cwd=directory, env=env, capture_output=True, text=True, check=False)
        succeeds, objects = helm.returncode == 0, cluster.objects(directory.name)
        results.append({"operation": operation, "succeeds": succeeds, "objects": objects, "error": helm.stderr})
        if not succeeds:
            # Any other failure of an installation is not the chart's fault, and would repeat forever.
            if operation == "install" and "-install" not in helm.stderr:
                raise ChildProcessError(helm.stderr)
            break
    return results[1:]


def differences(real: list[Deploy], squall: Path, directory: Path) -> list[str]:
    """Compare the success, the surviving objects and the findings."""
    command = [
        str(squall),
        "test",
        "new",
        "--from",
        "old",
        "--only",
        "upgrade",
        "--offline",
        "--no-cache",
        "-o",
        "json",
    ]
    env = {**os.environ, "TMPDIR": str(directory)}
    report = json.loads(subprocess.run(command, cwd=directory, env=env, capture_output=True, check=False).stdout)
    found = [] if report["change"]["deploys"] else ["no prediction"]
    for actual, predicted in zip(real, report["change"]["deploys"], strict=False):
        helm = (
            f"Helm's {actual['operation']} {'succeeds' if actual['succeeds'] else 'fails: ' + actual['error'][-300:]}"
        )
        if actual["succeeds"] != predicted["succeeds"]:
            found.append(f"wrong prediction; {helm}")
        elif others := set(actual["objects"]) ^ set(predicted["objects"]):
            found.append(f"{sorted(others)} survive on one side; {helm}")
    rules = {it["rule"] for it in report["findings"] if it["severity"] == "error" and it["status"] == "new"}
    # A chart that refuses every upgrade with these values gets advice.
    is_named = bool(rules) or any("cannot be rendered" in it["message"] for it in report["findings"])
    if rules & FAILURE_RULES if real[0]["succeeds"] else not is_named:
        found.append(f"the errors are {sorted(rules)}; Helm says: {real[0]['error'][-300:]}")
    return found


if __name__ == "__main__":
    sys.exit(main())

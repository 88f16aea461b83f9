"""Runs one sequence with both clients, and compares the outcomes."""

import argparse
import difflib
import json
import os
import subprocess
import sys
from contextlib import ExitStack
from dataclasses import dataclass, replace
from pathlib import Path
from random import Random

from .cluster import Cluster
from .deliberate import ENDING, RULES
from .flags import VERSION
from .generate import Sequence, Step
from .manual import Manual
from .outcome import Outcome, comparable, imports_variables

SUCCEEDED, FAILED, REFUSED = "agree", "agree, and fail with both", "are refused, as listed"
EXCUSED = "are not compared, as listed"
SHOWN_LINES = 24
# A command that hangs exits with 124.
PATIENCE = "30s"


@dataclass
class Verdict:
    """How the clients compare on one command."""

    result: str
    excuses: list[str]
    report: str = ""


def compare(args: argparse.Namespace, number: int) -> list[Verdict]:
    """Run a sequence with both clients, for as long as their clusters stay equal."""
    seed = f"{args.seed}/{number}"
    sequence, found = Sequence(Random(seed), args.kubectl, Manual()), []
    with ExitStack() as stack:
        ours, theirs = (User(stack, args, sequence, seed) for _ in range(2))
        for index, step in enumerate(sequence.steps):
            own = ours.run(step, args.kubectl if step.is_shared else args.ctl or args.squall)
            if step.is_refused:
                is_clean = own.code in (1, 2) and not own.has_written and not own.stdout
                verdict = Verdict(REFUSED if is_clean else "are not refused", [], "" if is_clean else own.stderr + "\n")
            else:
                other = theirs.run(step, args.kubectl)
                verdict = judge(step, *(replace(it, stdout="") if step.is_shared else it for it in (own, other)))
            if args.verbose:
                print(f"{verdict.result}: {step}", own.stderr.partition("\n")[0], sep="  # ", file=sys.stderr)
            if verdict.report:
                lines = map(str, sequence.steps[: index + 1])
                heading = f"=== --seed {args.seed} --only {number}: {verdict.result}"
                verdict.report = "\n    ".join([heading, *lines]) + f"\n{verdict.report}"
            found += [verdict] * (not step.is_shared or bool(verdict.report))
            if "write" in verdict.result or imports_variables(step) or set(verdict.excuses) & set(ENDING):
                break
    return found


def judge(step: Step, ours: Outcome, theirs: Outcome) -> Verdict:
    """Compare the outcomes of a command."""
    if ours.code not in (0, 1, 2):
        return Verdict("crash or hang", [], f"exit code {ours.code}\n{ours.stderr[:300]}\n")
    excuses = []
    for name, rule in RULES.items():
        excused = rule(step, ours, theirs)
        excuses += [name] * (excused != (ours, theirs))
        ours, theirs = excused
    ours, theirs = comparable(step, ours), comparable(step, theirs)
    changed = [key for key in ours.objects | theirs.objects if ours.objects.get(key) != theirs.objects.get(key)]
    own, other = (
        f"exit code {it.code}\n{it.stdout}\n" + json.dumps({key: it.objects.get(key) for key in changed}, indent=1)
        for it in (ours, theirs)
    )
    if own == other and set(excuses) & set(ENDING):
        return Verdict(EXCUSED, excuses)
    if own == other:
        # The exit code 1 is an answer of these commands.
        has_failed = ours.code > (step.command in ("diff", "auth can-i") and bool(ours.stdout))
        return Verdict(FAILED if has_failed else SUCCEEDED, excuses)
    result = "write other objects" if changed else "exit otherwise" if ours.code != theirs.code else "print otherwise"
    lines = list(difflib.unified_diff(other.splitlines(), own.splitlines(), "kubectl", "ctl", n=1, lineterm=""))
    errors = [f"{name}: {it.stderr[:300].strip()}" for name, it in (("kubectl", theirs), ("ctl", ours)) if it.code]
    return Verdict(result, excuses, "".join(f"{line}\n" for line in lines[:SHOWN_LINES] + errors))


class User:
    """Runs commands against a cluster of its own."""

    def __init__(self, stack: ExitStack, args: argparse.Namespace, sequence: Sequence, seed: str) -> None:
        """Start and fill the cluster, and write the files."""
        self.cluster = Cluster(stack, Path())
        self.cluster.serve(Path(args.squall))
        self.cluster.fill(Random(f"{seed}/objects"))
        self.revision, self.objects = self.cluster.revision(), self.cluster.objects()
        self.home = self.cluster.directory / "home"
        for name, text in sequence.files.items():
            (self.home / name).parent.mkdir(parents=True, exist_ok=True)
            (self.home / name).write_text(text)

    def run(self, step: Step, client: str) -> Outcome:
        """Run a command, and read the objects if it has written any."""
        version = self.objects.get(step.subject, {}).get("metadata", {}).get("resourceVersion", "1")
        kubeconfig = self.cluster.directory / ("robot" if step.command == "auth can-i" else "admin")
        done = subprocess.run(
            ["timeout", PATIENCE, client, *step.command.split(), *(arg.replace(VERSION, version) for arg in step.args)],
            cwd=self.home,
            env={"PATH": os.environ["PATH"], "HOME": str(self.home), "KUBECONFIG": str(kubeconfig), "GOGC": "off"},
            input=step.stdin,
            capture_output=True,
            text=True,
            check=False,
        )
        before, self.revision = self.revision, self.cluster.revision()
        if self.revision != before:
            self.objects = self.cluster.objects()
        return Outcome(done.returncode, done.stdout, done.stderr, self.objects, self.revision != before)

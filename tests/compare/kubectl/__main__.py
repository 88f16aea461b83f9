"""Runs Squall and kubectl with each form of kubeconfig, and fails unless both have the expected outcome.

Every server is started here, on loopback. It needs OpenSSL and kubectl.
"""

import argparse
import contextlib
import subprocess
import sys
import tempfile
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from . import real, trial
from .forms import Forms
from .guarantees import Guarantees
from .pki import Pki
from .trial import Form

WORKERS = 6


def main() -> int:
    """Print a line for each form and each guarantee, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("squall", type=program, help="the squall binary")
    parser.add_argument("--kubectl", type=program, default="kubectl", help="the kubectl binary")
    parser.add_argument("--real", type=Path, metavar="DIR", help="use etcd and kube-apiserver from this directory")
    parser.add_argument("--only", default="", metavar="TEXT", help="run only the cases whose name contains this")
    parser.add_argument("--no-pod", action="store_true", help="leave out the forms that need a user namespace")
    args = parser.parse_args()
    with contextlib.ExitStack() as stack:
        pki = Pki(Path(stack.enter_context(tempfile.TemporaryDirectory()), "pki"))
        port = stack.enter_context(real.apiserver(args.real.resolve(), pki, args.kubectl)) if args.real else None
        pool = stack.enter_context(ThreadPoolExecutor(WORKERS))
        forms = [form for form in Forms(pki).all() if args.only in form.name and not (form.in_pod and args.no_pod)]
        checks = [one for one in Guarantees(Forms(pki), args.squall, args.kubectl).all() if args.only in one.__name__]
        checked = pool.map(check, checks)
        lines = [*pool.map(lambda form: compare(form, args.squall, args.kubectl, pki, port), forms), *checked]
    failed = sum(not line.startswith("ok") for line in lines)
    on_real = sum(not form.needs_mock() for form in forms) if port else 0
    print(*lines, sep="\n")
    print(f"{len(forms)} forms ({on_real} on kube-apiserver) and {len(checks)} guarantees: {failed} failed")
    return int(failed > 0 or not lines)


def program(name: str) -> str:
    """Return a name that finds the program from any directory."""
    return str(Path(name).absolute()) if "/" in name else name


def compare(form: Form, squall: str, kubectl: str, pki: Pki, port: int | None) -> str:
    """Run a form with both programs."""
    ours, theirs = (trial.run(form, binary, pki, port) for binary in (squall, kubectl))
    if ours.outcome == theirs.outcome == form.expected and form.says in ours.stderr:
        return f"ok      {form.name:<42} {form.expected}"
    return (
        f"FAILED  {form.name}: expected {form.expected!r}, and {form.says!r} on standard error\n"
        f"  squall: {ours.outcome}\n{ours.stderr}  kubectl: {theirs.outcome}\n{theirs.stderr}"
    )


def check(guarantee: Callable[[], None]) -> str:
    """Run the check of a guarantee."""
    try:
        guarantee()
    except (AssertionError, subprocess.TimeoutExpired):
        return f"FAILED  {guarantee.__name__}\n{traceback.format_exc()}"
    return f"ok      {guarantee.__name__}"


if __name__ == "__main__":
    sys.exit(main())

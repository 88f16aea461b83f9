"""Runs one build of Squall on a repository, and keeps the result."""

import contextlib
import hashlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from .repositories import Repository

# Without Squall's own cache, the CPU times of two builds are comparable.
FLAGS = ["--offline", "--process-images", "off", "--no-real-images", "--no-cache", "--output", "json"]
RENDERING_TOOLS = ["helm", "kubectl", "kustomize"]
# The exit codes for a pass, for errors, and for no verdict.
EXIT_CODES_WITH_REPORT = {0, 1, 4}
SHOWN_LOG_LINES = 5


@dataclass(frozen=True)
class Result:
    """The result of `squall test`. If `failure` is set, it says why `report` is empty."""

    exit_code: int | None
    cpu_seconds: float
    report: dict[str, Any]
    failure: str | None = None


class Build:
    """A binary, and the directory with its results."""

    def __init__(self, binary: str, all_results: Path) -> None:
        """Identify the binary by its content, so that a copy has the same results."""
        self.binary = Path(shutil.which(binary) or binary).absolute()
        with self.binary.open("rb") as file:
            self.results = all_results / hashlib.file_digest(file, "sha256").hexdigest()[:12]

    def test(self, repository: Repository, timeout_seconds: float) -> Result:
        """Return the kept result for the same input, or run the test. A failed run is always repeated."""
        file, fingerprint = self.results / f"{repository.name}.json", _fingerprint(repository)
        with contextlib.suppress(FileNotFoundError, json.JSONDecodeError):
            kept = json.loads(file.read_text())
            if kept.pop("input") == fingerprint and not kept["failure"]:
                return Result(**kept)
        print(f"testing {repository.name} with {self.binary}", file=sys.stderr)
        self.results.mkdir(parents=True, exist_ok=True)
        result = self._run(repository, timeout_seconds, file.with_suffix(".log"))
        file.write_text(json.dumps({"input": fingerprint, **asdict(result)}, indent=2))
        return result

    def _run(self, repository: Repository, timeout_seconds: float, log: Path) -> Result:
        started = _cpu_seconds_of_children()
        with (
            tempfile.TemporaryDirectory(prefix="squall-", ignore_cleanup_errors=True) as work,
            tempfile.TemporaryFile() as stdout,
            log.open("wb") as stderr,
        ):
            process = subprocess.Popen(
                [self.binary, "test", *FLAGS, *repository.arguments],
                cwd=repository.path,
                env={**os.environ, "TMPDIR": work},
                stdin=subprocess.DEVNULL,
                stdout=stdout,
                stderr=stderr,
                start_new_session=True,
            )
            exit_code = _wait(process, timeout_seconds)
            stdout.seek(0)
            report = _parse(stdout.read())
        cpu_seconds = _cpu_seconds_of_children() - started
        if exit_code is None:
            failure = f"timed out after {timeout_seconds:g} s"
        elif exit_code < 0:
            failure = f"was killed by signal {-exit_code}"
        elif exit_code not in EXIT_CODES_WITH_REPORT or not report:
            failure = f"exited with code {exit_code}{'' if report else ' and no report'}"
        else:
            return Result(exit_code, cpu_seconds, report)
        last_lines = log.read_text(errors="replace").splitlines()[-SHOWN_LOG_LINES:]
        return Result(exit_code, cpu_seconds, {}, "\n".join([failure, *last_lines]))


def _wait(process: subprocess.Popen[bytes], timeout_seconds: float) -> int | None:
    """Return the exit code, or `None` after a timeout. The process's group is killed in any case."""
    try:
        return process.wait(timeout_seconds)
    except subprocess.TimeoutExpired:
        return None
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def _parse(output: bytes) -> dict[str, Any]:
    with contextlib.suppress(ValueError):
        report = json.loads(output)
        if isinstance(report, dict) and "findings" in report:
            return report
    return {}


def _fingerprint(repository: Repository) -> str:
    tools = [Path(path).resolve() for path in map(shutil.which, RENDERING_TOOLS) if path]
    files = {str(path.relative_to(repository.path)): path.lstat() for path in repository.files()}
    files |= {str(path): path.stat() for path in tools}
    versions = {name: [status.st_size, status.st_mtime_ns] for name, status in files.items()}
    return hashlib.sha256(json.dumps([FLAGS, repository.arguments, versions]).encode()).hexdigest()


def _cpu_seconds_of_children() -> float:
    times = os.times()
    return times.children_user + times.children_system

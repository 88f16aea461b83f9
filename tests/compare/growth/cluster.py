"""A cluster on loopback, and the CPU time and the peak memory of its processes. It needs Linux."""

import contextlib
import os
import re
import subprocess
import tempfile
import threading
import time
import urllib.request
from collections.abc import Iterator
from dataclasses import dataclass
from http.client import HTTPException
from pathlib import Path

CLIENT = "client"
# A command is killed after this time, and the servers get as long to come to rest.
TIMEOUT_SECONDS = 300
# The servers are at rest if they use less than this share of a core for this long. kube-proxy's rate limit is shorter.
REST_SHARE, REST_SECONDS = 0.05, 1.2
# A verdict or a finding is no failure of these commands.
JUDGING = ("squall chaos judge", "squall chaos sweep", "squall test", "squall why", "squall diff")


@dataclass(frozen=True)
class Cost:
    """What one process has used for one step."""

    cpu_seconds: float
    peak_mib: float

    def least(self, other: "Cost") -> "Cost":
        """Return the smaller of each figure."""
        return Cost(min(self.cpu_seconds, other.cpu_seconds), min(self.peak_mib, other.peak_mib))


Costs = dict[str, Cost]


class StepError(Exception):
    """A command has failed, or has not ended in time."""


class Cluster:
    """Runs commands in a temporary directory, and measures them together with the servers."""

    def __init__(self, stack: contextlib.ExitStack, programs: dict[str, str]) -> None:
        """Prepare the directory. `stack` stops all processes, and `programs` has the path of each client."""
        self._stack = stack
        self._programs = programs
        self._servers: dict[str, int] = {}
        self.directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self._environment = {"PATH": os.environ["PATH"], "HOME": str(self.directory)}
        self._environment["KUBECONFIG"] = str(self.directory / ".squall/kubeconfig")

    def start(self, nodes: int, namespace: str) -> None:
        """Start the servers."""
        flags = f"--apiservers 1 --controller-managers 1 --multi-node-kubelet --nodes {nodes} --timing k8s"
        self.run(f"squall cluster up --detach --dir .squall {flags}")
        self._stack.callback(self.run, "squall cluster down --delete --dir .squall")
        self.run(f"squall config set-context --current --namespace {namespace}")
        self.run("squall grpc credentials grpc")
        self.run("squall cluster status")
        members = re.findall(r"(?m)^([a-z-]+)-0 +\S+ +(\d+)", (self.directory / "output").read_text())
        self._servers = {role.replace("crowd", "kubelets"): int(pid) for role, pid in members}

    def run(self, command: str) -> Cost:
        """Run a command whose words have no spaces."""
        with self._spawn(command, "output") as process:
            timer = threading.Timer(TIMEOUT_SECONDS, process.kill)
            timer.start()
            _, status, usage = os.wait4(process.pid, 0)
            timer.cancel()
            process.returncode = os.waitstatus_to_exitcode(status)
        with (self.directory / "output").open("rb") as output:
            output.seek(max(0, output.seek(0, os.SEEK_END) - 400))
            end = output.read().decode(errors="replace")
        is_verdict = command.startswith(JUDGING) and process.returncode in (1, 3, 4) and "error: " not in end
        if process.returncode != 0 and not is_verdict:
            message = f"exit code {process.returncode}: {end.strip()}"
            raise StepError(message)
        return Cost(usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)

    def wait_for_success(self, command: str) -> None:
        """Repeat a command until it succeeds, or the time is up."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while time.monotonic() < deadline:
            with contextlib.suppress(StepError):
                self.run(command)
                return
            time.sleep(1)

    @contextlib.contextmanager
    def measuring(self) -> Iterator[Costs]:
        """Add the cost of each server to the yielded costs, including the work that they do after the block."""
        before = self._cpu_seconds()
        for pid in self._servers.values():
            # This resets the peak. Where that is not allowed, the peak is that of all steps so far.
            with contextlib.suppress(OSError):
                Path(f"/proc/{pid}/clear_refs").write_text("5")
        costs: Costs = {}
        yield costs
        for name, used in self._cpu_seconds().items():
            peak = re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{self._servers[name]}/status").read_text())
            costs[name] = Cost(used - before.get(name, 0), int(peak[0]) / 1024)

    def rest(self) -> None:
        """Wait until the servers have nothing left to do."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while time.monotonic() < deadline:
            before = sum(self._cpu_seconds().values())
            time.sleep(REST_SECONDS)
            if sum(self._cpu_seconds().values()) - before < REST_SHARE * REST_SECONDS:
                return
        message = "the servers did not come to rest"
        raise StepError(message)

    def has_terminating_pods(self) -> bool:
        """Return whether a pod is being deleted."""
        self.run("squall get pods -A")
        return "Terminating" in (self.directory / "output").read_text()

    def open_ui(self, stack: contextlib.ExitStack) -> None:
        """Start the web UI as a further server, load its page, and read its updates until `stack` is closed."""
        if "ui" in self._servers:
            return
        process = stack.enter_context(self._spawn("squall ui", "ui"))
        stack.callback(process.kill)
        self._servers["ui"] = process.pid
        stack.callback(self._servers.pop, "ui")
        while not (link := re.search(r"http://127\.0\.0\.1:\d+/open\S+(?=\s)", (self.directory / "ui").read_text())):
            if process.poll() is not None:
                raise StepError((self.directory / "ui").read_text())
            time.sleep(0.1)
        browser = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())
        with browser.open(link[0], timeout=TIMEOUT_SECONDS) as page:
            updates = browser.open(f"{page.url}live", timeout=TIMEOUT_SECONDS)
        updates.read(1)

        def discard() -> None:
            with updates, contextlib.suppress(OSError, HTTPException):
                while updates.read1(1 << 16):
                    pass

        threading.Thread(target=discard, daemon=True).start()

    def _spawn(self, command: str, log: str) -> subprocess.Popen[bytes]:
        if "ADDRESS" in command:
            command = command.replace("ADDRESS", (self.directory / "grpc/address").read_text())
        program, *args = command.split()
        with (self.directory / log).open("w") as output:
            return subprocess.Popen(
                [self._programs[program], *args],
                cwd=self.directory,
                env=self._environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )

    def _cpu_seconds(self) -> dict[str, float]:
        # This is the clock of `clock_getcpuclockid`, which Python lacks. /proc only counts in steps of 10 ms.
        return {name: time.clock_gettime(~pid << 3 | 2) for name, pid in self._servers.items()}

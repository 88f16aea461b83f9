"""Runs scenarios on real nodes."""

import json
import os
import shlex
import shutil
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from queue import SimpleQueue

from .course import Run, Write, summarize
from .scenario import (
    CLIENT,
    PORT,
    RATE,
    REPOSITORY,
    TAGS,
    VICTIM,
    Apply,
    Await,
    Command,
    Fault,
    FaultKind,
    Scenario,
    Sleep,
    Step,
    as_file,
    rolled_out,
)

HERE = Path(__file__).resolve().parent
TOOLS = HERE.parents[2] / "target/real-nodes"
KUBECTL = TOOLS / "conda/bin/kubectl"
APP = TOOLS / "image/app"
WATCHES = ("/api/v1/pods", "/api/v1/nodes", "/api/v1/events", "/apis/discovery.k8s.io/v1/endpointslices")
DROP_API_TRAFFIC = "INPUT -i lan -p tcp --dport 6443 -j DROP"
# The controller-manager that was elected last. A line of a log starts with its level, date and time.
LEADER = (
    "$(cd ~/../log; grep -i 'successfully acquired lease' hub-manager-* | sort -t: -k2 | tail -n 1 "
    "| sed 's/^hub-//; s/.log:.*//')"
)
AWAIT_APISERVER = "timeout 120 sh -c 'until kubectl get --raw /readyz 2>&1; do sleep 1; done'"


def _kill(names: str) -> tuple[list[str], str, str]:
    inject = f"for name in {names}; do touch /run/$name.down; kill -KILL $(cat /run/$name.pid); done"
    return [], inject, f"rm /run/*.down; {AWAIT_APISERVER}"


def _freeze(name: str) -> tuple[list[str], str, str]:
    return [], f"pid=$(cat /run/{name}.pid); kill -STOP $pid", f"kill -CONT $pid; {AWAIT_APISERVER}"


# Where each fault is injected, and the scripts that inject and heal it. They run inside the cluster's namespaces.
FAULTS: dict[FaultKind, tuple[list[str], str, str]] = {
    "container": (
        [VICTIM],
        f"id=$(kubectl get pods --field-selector spec.nodeName={VICTIM} --sort-by .metadata.name "
        """-o 'jsonpath={.items[0].status.containerStatuses[?(@.name=="web")].containerID}'); """
        "ctr -n k8s.io tasks kill -s KILL ${id#*//}",
        "",
    ),
    "kubelet": ([VICTIM], "touch /run/kubelet.down; kill -KILL $(cat /run/kubelet.pid)", "rm /run/kubelet.down"),
    "runtime": ([VICTIM], "kill -STOP $(cat /run/containerd.pid)", "kill -CONT $(cat /run/containerd.pid)"),
    "node": ([], f"ip link set {VICTIM} nomaster; kill -KILL $(cat ~/{VICTIM}.pid)", ""),
    "partition": ([], f"ip link set {VICTIM} nomaster", f"ip link set {VICTIM} master lan"),
    "apiserver": ([], "kill -STOP $(cat /run/apiserver.pid)", "kill -CONT $(cat /run/apiserver.pid)"),
    "control-network": ([], f"iptables -A {DROP_API_TRAFFIC}", f"iptables -D {DROP_API_TRAFFIC}"),
    "dead-apiservers": _kill("apiserver"),
    "frozen-apiservers": _freeze("apiserver"),
    "lost-quorum": _kill("etcd-1 etcd-2"),
    "dead-controllers": _kill("manager-0 manager-1"),
    "dead-leader": _kill(LEADER),
    "frozen-leader": _freeze(LEADER),
}
# After these faults, a node is gone, or its clients still back off. The next scenario then gets a new cluster.
LASTING = ("node", "partition", "control-network")


def build_app() -> None:
    """Compile the app."""
    subprocess.run(["go", "build", "-o", APP, HERE / "app/main.go"], env=os.environ | {"CGO_ENABLED": "0"}, check=True)


def install() -> None:
    """Prepare the tools and the files of the image."""
    subprocess.run([HERE / "cluster", "install", TOOLS], check=True)
    build_app()
    (APP.parent / "bin").mkdir(exist_ok=True)
    shutil.copy(TOOLS / "debian/bin/busybox", APP.parent / "bin/sleep")


def measure(scenarios: list[Scenario], jobs: int) -> Iterator[tuple[Scenario, Run]]:
    """Run each scenario once. A cluster runs one at a time, because kube-proxy's rate limit covers all Services."""
    idle: SimpleQueue[Cluster] = SimpleQueue()

    def run(scenario: Scenario) -> tuple[Scenario, Run]:
        cluster = idle.get()
        try:
            return scenario, cluster.run(scenario)
        except BaseException:
            cluster.down()
            raise
        finally:
            idle.put(cluster)

    with ExitStack() as stack:
        for _ in range(jobs):
            cluster = Cluster(Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="real-nodes-"))))
            stack.callback(cluster.down)
            idle.put(cluster)
        yield from stack.enter_context(ThreadPoolExecutor(jobs)).map(run, scenarios)


class Cluster:
    """A cluster that starts when it is needed."""

    def __init__(self, directory: Path) -> None:
        """Keep the cluster's files in `directory`."""
        self.directory = directory
        self.manifest = directory / "manifest.yaml"

    def run(self, scenario: Scenario) -> Run:
        """Deploy a scenario, perform its steps under load, and remove it."""
        self.up(replicated=scenario.is_replicated)
        self._perform(Apply(scenario.objects))
        if not self._perform(rolled_out(scenario.workload)):
            message = f"{scenario.name}: the first version did not start\n{self.kubectl('describe pods')}"
            raise RuntimeError(message)
        address = self.kubectl("get service web -o jsonpath={.spec.clusterIP}")
        with ExitStack() as stack:
            # The shell ends a watch when its input is closed.
            script = 'kubectl get --raw "$0?watch=true&resourceVersion=0" & cat; kill $!'
            # A watch does not outlast its apiserver.
            paths = () if scenario.is_replicated else WATCHES
            watches = [stack.enter_context(self._lines("sh", "-c", script, path)) for path in paths]
            self._wait_for_lines(watches)
            requests = stack.enter_context(self._lines(CLIENT, str(APP), "load", f"{address}:{PORT}", str(RATE)))
            time.sleep(scenario.warm_up)
            start = time.time()
            results = [self._perform(step) for step in scenario.steps]
            end = time.time() - start
        if scenario.is_replicated or any(isinstance(step, Fault) and step.kind in LASTING for step in scenario.steps):
            self.down()
        else:
            self._clean_up()
        changes = ((at - start, json.loads(line)) for lines in watches for at, line in lines if line.endswith("\n"))
        writes = [Write(at, change["object"], change["type"] == "DELETED") for at, change in changes]
        failures = [at - start for at, succeeded in (json.loads(line) for _, line in requests) if not succeeded]
        return summarize(writes, failures, end, complete=all(results))

    def up(self, *, replicated: bool = False) -> None:
        """Start the cluster with the app's images, unless it runs."""
        if not (self.directory / "state").exists():
            self._call("up", str(TOOLS), *["replicated"] * replicated)
            for tag in TAGS:
                self._call("image", f"{REPOSITORY}:{tag}", str(APP.parent), "/app", tag)

    def execute(self, *command: str) -> str:
        """Run a command beside the control plane, or on the node that its first word names. Return its output."""
        return self._call("exec", *command)

    def kubectl(self, line: str) -> str:
        """Run kubectl, and return its output."""
        return self.execute("kubectl", *shlex.split(line))

    def down(self) -> None:
        """Stop the cluster, if it runs."""
        self._call("down")

    def _perform(self, step: Step) -> bool:
        """Perform a step, and return whether it completed."""
        match step:
            case Apply(objects):
                self.manifest.write_text(as_file(objects))
                self.kubectl(f"apply -f {self.manifest}")
            case Command(line):
                self.kubectl(line)
            case Sleep(seconds):
                time.sleep(seconds)
            case Await(line, seconds):
                command = self._command("exec", "kubectl", *shlex.split(line), f"--timeout={seconds}s")
                return subprocess.run(command, capture_output=True, check=False).returncode == 0
            case Fault(kind, seconds):
                place, inject, heal = FAULTS[kind]
                self._call("exec", *place, "sh", "-ec", f"{inject}; sleep {seconds}; {heal}")
        return True

    @staticmethod
    def _wait_for_lines(watches: list[list[tuple[float, str]]]) -> None:
        deadline = time.monotonic() + 60
        while not all(watches):
            if time.monotonic() > deadline:
                message = "a watch did not list its objects"
                raise TimeoutError(message)
            time.sleep(0.1)

    def _clean_up(self) -> None:
        self.kubectl(f"delete -f {self.manifest}")
        while self.kubectl("get pods -o name"):
            self.kubectl("delete pods --all --now --timeout=60s")
        self.kubectl(f"uncordon {CLIENT} {VICTIM}")
        self.kubectl("wait nodes --all --for=condition=Ready --timeout=60s")
        while self.kubectl("get nodes -o jsonpath={..taints}"):
            time.sleep(1)
        self.kubectl("delete --raw /api/v1/namespaces/default/events")

    @contextmanager
    def _lines(self, *command: str) -> Iterator[list[tuple[float, str]]]:
        """Collect the lines that a command prints, with their times. The command must run until its input is closed."""
        lines: list[tuple[float, str]] = []
        reading, writing = os.pipe()
        with subprocess.Popen(
            self._command("exec", *command), stdin=reading, stdout=subprocess.PIPE, text=True
        ) as child:
            os.close(reading)
            reader = threading.Thread(target=lines.extend, args=[((time.time(), line) for line in child.stdout or [])])
            reader.start()
            try:
                yield lines
            finally:
                os.close(writing)
                reader.join()
        if child.returncode:
            raise subprocess.CalledProcessError(child.returncode, command)

    def _call(self, verb: str, *args: str) -> str:
        return subprocess.run(self._command(verb, *args), stdout=subprocess.PIPE, text=True, check=True).stdout

    def _command(self, verb: str, *args: str) -> list[str]:
        return [str(HERE / "cluster"), verb, str(self.directory), *args]

"""Plays many sequences on one cluster. All of them take each step together, so one wait serves them all."""

import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from . import cluster
from .generate import NODE_VERBS, Steps
from .nodes import Zone
from .workload import Workload

SETTLE_LIMIT_SECONDS = 600
STALL_SECONDS = 90
POLL_SECONDS = 0.05
WRITERS = 8


@dataclass
class Player:
    """Starts a new cluster for each batch of sequences."""

    squall: Path
    programs: Path
    quiet_seconds: float

    def play(self, controllers: str, sequences: list[Steps]) -> list[list[str]]:
        """Return the settled state after each step of each sequence."""
        with ExitStack() as stack:
            api = stack.enter_context(cluster.start(self.squall, self.programs, controllers))
            pool = stack.enter_context(ThreadPoolExecutor(WRITERS))
            schedules = [tuple(it for it in enumerate(steps) if it[1].startswith(NODE_VERBS)) for steps in sequences]
            # One zone never has a fault, because a cluster without any healthy node evicts no pods.
            stopped = threading.Event()
            stack.callback(stopped.set)
            zones = {it: Zone(api, f"zone{index}", stopped) for index, it in enumerate(sorted({(), *schedules}))}
            self._settle(api, lambda: [zone.name for zone in zones.values() if not zone.is_settled()])
            workloads = [
                Workload(api, zones[schedule], f"sequence{index}", steps[0].split()[0])
                for index, (steps, schedule) in enumerate(zip(sequences, schedules, strict=True))
            ]

            def pending() -> list[str]:
                names = [zone.name for zone in zones.values() if not zone.is_settled()]
                names += [
                    str(it) for it, workload in zip(sequences, workloads, strict=True) if not workload.is_observed()
                ]
                return [f"{controllers} in {name}" for name in names]

            def run_pods() -> list[str]:
                list(pool.map(Workload.run_pods, workloads))
                return pending()

            states = []
            for position in range(max(map(len, sequences))):
                for schedule, zone in zones.items():
                    if step := dict(schedule).get(position):
                        zone.act(step)
                list(pool.map(Workload.act, workloads, ["".join(it[position : position + 1]) for it in sequences]))
                # The kubelets wait for the controllers' first reaction, which would otherwise race with them.
                self._settle(api, pending)
                self._settle(api, run_pods)
                states.append([workload.describe() for workload in workloads])
            return [[state[index] for state in states[: len(steps)]] for index, steps in enumerate(sequences)]

    def _settle(self, api: cluster.Cluster, poll: Callable[[], list[str]]) -> None:
        """Wait until `poll` names nothing to wait for, and the cluster is quiet."""
        started = time.monotonic()
        while (pending := poll()) or time.monotonic() < max(started, api.last_change) + self.quiet_seconds:
            if time.monotonic() > min(api.last_change + STALL_SECONDS, started + SETTLE_LIMIT_SECONDS):
                raise TimeoutError(f"the cluster did not settle; waiting for {pending}")
            time.sleep(POLL_SECONDS)

"""Asks `squall test` for a prediction of each cell, and compares it with the measurements."""

import json
import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

from .cells import CLIENTS, HOOK_SECONDS, Client, Setup

REQUIRED_PERCENT = 95


@dataclass(frozen=True)
class Cell:
    """What happened to one client of one setup, and what the simulation predicts."""

    setup: Setup
    client: Client
    # The number of failed requests in each real run.
    failures: list[int]
    # `None` if the simulation sent no requests with such a client.
    predicts_failures: bool | None

    @property
    def mostly_fails(self) -> bool:
        """Whether requests failed in most runs."""
        return 2 * sum(failed > 0 for failed in self.failures) > len(self.failures)

    @property
    def agrees(self) -> bool:
        """Whether the prediction matches most runs."""
        return self.predicts_failures == self.mostly_fails

    @property
    def is_missed(self) -> bool:
        """Whether the simulation misses failures, which is worse than a false alarm."""
        return self.mostly_fails and not self.predicts_failures


def predict(squall: str, work: Path, setup: Setup) -> dict[Client, bool | None]:
    """Simulate a rollout of the setup's manifest, and return for each client whether it loses requests."""
    manifest = work / f"{setup.name}.json"
    manifest.write_text(json.dumps(setup.manifest()))
    command = [squall, "test", manifest.name, "--only=rollout", "--backend=simulation", "--fail-on=never", "-o", "json"]
    environment = {**os.environ, "TMPDIR": str(work)}
    result = subprocess.run(command, cwd=work, env=environment, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise RuntimeError(f"squall test of {setup.name} exited with {result.returncode}:\n{result.stderr}")
    (app,) = json.loads(result.stdout)["apps"]
    (row,) = app["rows"]
    losses = {"main": row, **{client["client"]: client for client in row.get("clients", [])}}
    loses = {name: loss["lost"] > 0 for name, loss in losses.items() if loss["requests"]}
    return {client: loses.get(_simulated_client(client)) for client in CLIENTS}


def passes(cells: list[Cell]) -> bool:
    """Return whether enough predictions are right, and none misses failures."""
    agreeing = sum(cell.agrees for cell in cells)
    return 100 * agreeing >= REQUIRED_PERCENT * len(cells) and not any(cell.is_missed for cell in cells)


def table(cells: list[Cell]) -> str:
    """Return the cells as a Markdown table, followed by the totals."""
    lines = [
        "| Server | preStop | Path | Connections | Failed requests in each run | Predicted | Agrees |",
        "| --- | --- | --- | --- | --- | --- | --- |",
    ]
    for cell in cells:
        columns = [
            f"`{cell.setup.server.name}`",
            f"{HOOK_SECONDS} s" if cell.setup.has_hook else "none",
            "Traefik" if cell.client.uses_traefik else "Service",
            "kept" if cell.client.keeps_connections else "new",
            ", ".join(map(str, cell.failures)),
            {True: "some", False: "none", None: "not simulated"}[cell.predicts_failures],
            "yes" if cell.agrees else "**no**",
        ]
        lines.append(f"| {' | '.join(columns)} |")
    agreeing = sum(cell.agrees for cell in cells)
    missed = sum(cell.is_missed for cell in cells)
    totals = f"{agreeing} of {len(cells)} predictions agree ({100 * agreeing / len(cells):.1f} %)."
    return "\n".join([*lines, "", totals, f"Cells that fail in most runs without a prediction of failures: {missed}."])


def _simulated_client(client: Client) -> str:
    """Return the matching client of `squall test`. An edge has its own connections to pods, whatever its clients do."""
    if client.uses_traefik:
        return "edge"
    return "kept" if client.keeps_connections else "main"

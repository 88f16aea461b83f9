"""Imitates the nodes of a zone: their registration, their heartbeats and their faults."""

import threading
from contextlib import suppress
from datetime import UTC, datetime

from .cluster import Cluster, Json
from .generate import NODES

UNREACHABLE = "node.kubernetes.io/unreachable"
ZONE_LABEL = "topology.kubernetes.io/zone"
# The effects of a node's taints, once the controller has noticed a step.
EFFECTS = {"return": set(), "kill": {"NoSchedule", "NoExecute"}}


def ready_condition(*, is_ready: bool) -> Json:
    """Return the condition `Ready` of a node or a pod, as of now."""
    return {"type": "Ready", "status": str(is_ready), "lastTransitionTime": f"{datetime.now(UTC):%FT%TZ}"}


class Zone:
    """The nodes of all sequences that have the same node faults."""

    def __init__(self, cluster: Cluster, name: str, stopped: threading.Event) -> None:
        """Register the nodes, and send their heartbeats until `stopped` is set."""
        self.cluster, self.name = cluster, name
        self.nodes = [f"{name}-{index}" for index in range(NODES)]
        # The last step that each node took.
        self.states = dict.fromkeys(self.nodes, "remove")
        self._seen_healthy: set[str] = set()
        for index, node in enumerate(self.nodes):
            self.act(f"return {index}")
            threading.Thread(target=self._send_heartbeats, args=[node, stopped], daemon=True).start()

    def alive(self) -> list[str]:
        """Return the nodes that send heartbeats."""
        return [node for node in self.nodes if self.states[node] == "return"]

    def act(self, step: str) -> None:
        """Kill a node, remove it, or let it return."""
        verb, index = step.split()
        node = self.nodes[int(index)]
        if verb == "return":
            metadata = {"name": node, "labels": {ZONE_LABEL: self.name}}
            condition = ready_condition(is_ready=True)
            status = {"conditions": [condition | {"lastHeartbeatTime": condition["lastTransitionTime"]}]}
            self.cluster.write("POST", "kube-node-lease", "leases", {"metadata": metadata, "spec": _renewal()})
            self.cluster.write("POST", "", "nodes", {"metadata": metadata, "status": status})
            self.cluster.write("PATCH", "", f"nodes/{node}/status", {"status": status})
        elif verb == "remove":
            self.cluster.write("DELETE", "", f"nodes/{node}", {})
        self.states[node] = verb
        self._seen_healthy.discard(node)

    def _send_heartbeats(self, node: str, stopped: threading.Event) -> None:
        while not stopped.wait(1):
            # If heartbeats keep failing, `is_settled` reports that.
            with suppress(OSError, RuntimeError):
                if node in self.alive():
                    self.cluster.write("PATCH", "kube-node-lease", f"leases/{node}", {"spec": _renewal()})

    def is_settled(self) -> bool:
        """Return whether exactly the dead nodes are tainted for eviction."""
        for node in self.cluster.objects("", "nodes"):
            effects = {taint["effect"] for taint in node["spec"].get("taints", [])}
            name = node["metadata"]["name"]
            if effects and name in self._seen_healthy:
                raise RuntimeError(f"the heartbeats of {name} were late; try fewer sequences, or an idle machine")
            if effects != EFFECTS.get(self.states.get(name, ""), effects):
                return False
            self._seen_healthy |= {name} & set(self.alive())
        return True


def _renewal() -> Json:
    return {"renewTime": f"{datetime.now(UTC):%FT%T.%fZ}"}

"""Generates sequences of steps from a seed. A step is a line of text, and the first step creates the workload."""

import random

Steps = tuple[str, ...]

KINDS = ["Deployment"] * 5 + ["ReplicationController"] + ["StatefulSet", "DaemonSet"] * 2
NODES = 3
NODE_VERBS = ("kill", "remove", "return")
# The pods of these images do not become ready until the step `repair`.
BAD_IMAGES = ["bad1", "bad2"]
GOOD_IMAGES = ["v1", "v2", "v3"]
# Kubernetes waits up to a minute before it deletes the pods of a removed node, and no flag shortens that. All
# schedules therefore remove nodes in the same step.
REMOVAL_STEP = 7
SEQUENCES_PER_SCHEDULE = 25
STRATEGIES = {
    "Deployment": ["25% 25%", "25% 25%", "1 0", "0 1", "2 1", "50% 0", "0 100%", "100% 50%", "Recreate", "Recreate"],
    "StatefulSet": ["partition 0", "partition 0", "partition 1", "partition 2", "OnDelete"],
    "DaemonSet": ["0 1", "0 1", "0 2", "0 50%", "1 0", "50% 0", "OnDelete"],
    "ReplicationController": [""],
}
COMMON_VERBS = ["image"] * 5 + ["undo", "strategy", "strategy", "repair", "break", "history", "min-ready", "delete-pod"]
VERBS = {
    "Deployment": COMMON_VERBS + ["scale"] * 5 + ["pause"] * 2,
    "StatefulSet": COMMON_VERBS + ["scale"] * 3 + ["delete-pod"],
    "DaemonSet": [*COMMON_VERBS, "delete-pod"],
    "ReplicationController": ["image", "scale", "delete-pod"] * 2 + ["repair", "break", "min-ready"],
}


def generate(seed: int, count: int, length: int) -> list[Steps]:
    """Return sequences with `length` steps after the first. Two thirds have one of a few schedules of node faults."""
    rng = random.Random(seed)
    schedules = [_schedule(rng, length) for _ in range(max(2, count // SEQUENCES_PER_SCHEDULE))]
    return [_sequence(rng, length, rng.choice(schedules) if rng.randrange(3) else {}) for _ in range(count)]


def _schedule(rng: random.Random, length: int) -> dict[int, str]:
    schedule = {}
    down: set[int] = set()
    for position in sorted({*rng.sample(range(1, length + 1), min(3, length)), REMOVAL_STEP}):
        node = rng.choice(sorted(down) if down and rng.randrange(3) else range(NODES))
        verb = "remove" if position == REMOVAL_STEP and rng.randrange(2) else "return" if node in down else "kill"
        down = down - {node} if verb == "return" else down | {node}
        schedule[position] = f"{verb} {node}"
    return schedule


def _sequence(rng: random.Random, length: int, schedule: dict[int, str]) -> Steps:
    kind = rng.choice(KINDS)
    max_replicas = 6 if kind == "Deployment" else 4
    options = [rng.choice(["evicted", "tolerant"])]
    options += [rng.choice(["OrderedReady", "Parallel"])] if kind == "StatefulSet" else []
    steps = [" ".join([kind, str(rng.randint(1, max_replicas)), *options, rng.choice(STRATEGIES[kind])]).strip()]
    images, is_paused = ["v1"], False
    for position in range(1, length + 1):
        # Kubernetes updates the nodes of a DaemonSet in random order. A later fault must not depend on that order.
        may_stall = kind != "DaemonSet" or all(at < position or "return" in step for at, step in schedule.items())
        verbs = [verb for verb in VERBS[kind] if may_stall or verb not in ("min-ready", "break")]
        verb = "resume" if is_paused and not rng.randrange(3) else rng.choice(verbs)
        candidates = GOOD_IMAGES + BAD_IMAGES * 2 * may_stall
        arguments = {
            "image": rng.choice([image for image in candidates if image != images[-1]]),
            "scale": rng.randint(0, max_replicas),
            "strategy": rng.choice(STRATEGIES[kind]),
            "break": rng.choice(images[-2:]),
            "history": rng.randrange(3),
            "min-ready": rng.choice([0, 50_000]),
        }
        steps.append(schedule.get(position, f"{verb} {arguments.get(verb, '')}".strip()))
        images += steps[-1].split()[1:] if steps[-1].startswith("image") else []
        is_paused = {"pause": True, "resume": False}.get(steps[-1], is_paused)
    return tuple(steps)


def simplifications(steps: Steps) -> list[Steps]:
    """Return the sequences in which some consecutive steps do nothing. The other steps keep their positions."""
    spans = [(start, end) for start in range(1, len(steps)) for end in range(start + 1, len(steps))]
    return sorted({steps[:start] + ("wait",) * (end - start) + steps[end:] for start, end in spans} - {steps})

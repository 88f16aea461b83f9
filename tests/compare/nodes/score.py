"""Compares predictions with real runs."""

from collections import defaultdict
from dataclasses import dataclass
from statistics import median

from .course import Run

# A longer loss of requests is an outage.
BRIEF_SECONDS = 2
TOLERANCE_SECONDS, TOLERANCE_SHARE = 2, 0.25
# The shares of the scenarios that must agree.
SAME_OUTCOME, SAME_LOSS = 0.95, 0.9
# The share of the faults of the control plane that may be false alarms.
FALSE_ALARMS = 0.25
# Pairs of events of one pod, node or the clients. "start" is the first step.
INTERVALS = (
    ("created", "running"),
    ("created", "startup probe failed"),
    ("running", "readiness probe failed"),
    ("running", "ready"),
    ("running", "liveness probe failed"),
    ("ready", "endpoint added"),
    ("deleted", "endpoint removed"),
    ("deleted", "stopping"),
    ("stopping", "exited"),
    ("deleted", "removed"),
    ("exited", "restarted"),
    ("start", "Ready=False"),
    ("start", "Ready=Unknown"),
    ("start", "first loss"),
)
# The events that a single object shows. Separate watches deliver the others in no reliable order.
POD_EVENTS = {"created", "running", "ready", "unready", "exited", "restarted", "deleted", "removed"}


def _loss_class(run: Run) -> int:
    return (run.lost > 0) + (run.lost > BRIEF_SECONDS)


def _severity(run: Run) -> tuple[bool, float]:
    return not run.complete, run.lost


@dataclass(frozen=True)
class Comparison:
    """The predictions for a scenario, one for each seed, and its real runs."""

    name: str
    seeds: list[Run]
    real: list[Run]

    @property
    def predicted(self) -> Run:
        """The median prediction."""
        return sorted(self.seeds, key=_severity)[len(self.seeds) // 2]

    @property
    def same_outcome(self) -> bool:
        """Whether a real run is as complete or stuck, and has the same kind of loss: none, brief or an outage."""
        return any(
            (run.complete, _loss_class(run)) == (self.predicted.complete, _loss_class(self.predicted))
            for run in self.real
        )

    @property
    def same_loss(self) -> bool:
        """Whether the predicted loss is within the tolerance of the real range."""
        losses = [run.lost for run in self.real]
        nearest = min(max(self.predicted.lost, min(losses)), max(losses))
        return abs(self.predicted.lost - nearest) <= max(TOLERANCE_SECONDS, TOLERANCE_SHARE * nearest)

    @property
    def misses_outage(self) -> bool:
        """Whether any real run has an outage, and no prediction has a loss."""
        return not any(run.lost for run in self.seeds) and any(run.lost > BRIEF_SECONDS for run in self.real)

    @property
    def covers_real_runs(self) -> bool:
        """Whether some prediction has an outage if a real run has one, and likewise for a stuck rollout."""
        harms = (lambda run: run.lost > BRIEF_SECONDS, lambda run: not run.complete)
        return all(any(map(harm, self.seeds)) for harm in harms if any(map(harm, self.real)))

    @property
    def is_false_alarm(self) -> bool:
        """Whether most predictions have a loss, and no real run has one."""
        return 2 * sum(run.lost > 0 for run in self.seeds) > len(self.seeds) and not any(run.lost for run in self.real)

    @property
    def agrees(self) -> bool:
        """Whether the prediction is right by every measure."""
        return self.same_outcome and self.same_loss and not self.misses_outage


def passes(comparisons: list[Comparison]) -> bool:
    """Return whether enough predictions are right."""
    return (
        sum(one.same_outcome for one in comparisons) >= round(SAME_OUTCOME * len(comparisons))
        and sum(one.same_loss for one in comparisons) >= round(SAME_LOSS * len(comparisons))
        and not any(one.misses_outage for one in comparisons)
    )


def describe(run: Run) -> str:
    """Return the outcome of a run."""
    return f"{run.lost:.2f} s{'' if run.complete else ' stuck'}"


def _describe_worst(runs: list[Run]) -> str:
    worst = max(runs, key=_severity)
    alike = sum((run.complete, _loss_class(run)) == (worst.complete, _loss_class(worst)) for run in runs)
    return describe(worst) + (f" in {alike} of {len(runs)} seeds" if len(runs) > 1 else "")


def report_control_plane(comparisons: list[Comparison]) -> tuple[list[str], bool]:
    """Return the outcomes of faults of the control plane as lines of Markdown, and whether enough are right."""
    missed = sum(not one.covers_real_runs for one in comparisons)
    alarms = sum(one.is_false_alarm for one in comparisons)
    lines = ["| Scenario | Worst predicted loss | Real loss | Agrees |", "| --- | --- | --- | --- |"]
    lines += [
        f"| {one.name} | {_describe_worst(one.seeds)} | {', '.join(map(describe, one.real))} "
        f"| {'missed' if not one.covers_real_runs else 'false alarm' if one.is_false_alarm else 'yes'} |"
        for one in comparisons
    ]
    total = f"Of {len(comparisons)} faults, {missed} have a missed outage or stall, and {alarms} a false alarm."
    return [*lines, "", total], not missed and alarms <= FALSE_ALARMS * len(comparisons)


def report(comparisons: list[Comparison]) -> list[str]:
    """Return the outcomes and the differences in the course of events, as lines of Markdown."""
    lines = ["| Scenario | Worst predicted loss | Real loss | Agrees |", "| --- | --- | --- | --- |"]
    lines += [
        f"| {one.name} | {_describe_worst(one.seeds)} | {', '.join(map(describe, one.real))} "
        f"| {'yes' if one.agrees else 'no'} |"
        for one in comparisons
    ]
    first = [Comparison(one.name, one.seeds, one.real[:1]) for one in comparisons]
    return [
        *lines,
        "",
        *_course_report(comparisons),
        f"First runs: {_totals(first)}",
        f"With repeats: {_totals(comparisons)}",
    ]


def _totals(comparisons: list[Comparison]) -> str:
    return (
        f"of {len(comparisons)} scenarios, {sum(one.same_outcome for one in comparisons)} have the same outcome, "
        f"{sum(one.same_loss for one in comparisons)} a loss within the tolerance, "
        f"and {sum(one.misses_outage for one in comparisons)} a missed outage."
    )


def _course_report(comparisons: list[Comparison]) -> list[str]:
    errors: dict[tuple[str, str], list[float]] = defaultdict(list)
    same_order = []
    for one in comparisons:
        for subject in one.real[0].course.keys() | one.predicted.course.keys():
            predicted, real = (run.course.get(subject, []) for run in (one.predicted, one.real[0]))
            if _order(predicted) or _order(real):
                same_order.append(_order(predicted) == _order(real))
            for interval in INTERVALS:
                ours, theirs = _duration(predicted, *interval), _duration(real, *interval)
                if ours is not None and theirs is not None:
                    errors[interval].append(ours - theirs)
    rows = [
        f"| {' → '.join(interval)} | {median(own):+.1f} s "
        f"| {sum(abs(error) <= TOLERANCE_SECONDS for error in own)} of {len(own)} |"
        for interval in INTERVALS
        if (own := errors[interval])
    ]
    order = f"{sum(same_order)} of {len(same_order)} pods go through the same states in the same order."
    return ["| Interval | Median of predicted minus real | Within 2 s |", "| --- | ---: | ---: |", *rows, "", order]


def _order(events: list[tuple[float, str]]) -> list[str]:
    return [event for _, event in events if event in POD_EVENTS]


def _duration(events: list[tuple[float, str]], first: str, second: str) -> float | None:
    start = next((time for time, event in [(0.0, "start"), *events] if event == first), None)
    return (
        None
        if start is None
        else next((time - start for time, event in events if event == second and time >= start), None)
    )

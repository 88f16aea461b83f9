//! Formats a scenario run as text for a terminal.

use std::collections::BTreeSet;
use std::time::Duration;

use super::updates::{side_by_side, updates};
use crate::runner::timeline;
use crate::runner::{ProgramLog, Record};
use squall_referee::evidence::ArmRecord;

/// The width of the timeline.
const COLUMNS: usize = 60;
const INDENT: usize = 14;

/// Formats the full report.
#[must_use]
pub fn text(record: &Record) -> String {
    let mut lines = vec![headline(record)];
    lines.extend(record.verdict.reasons.iter().map(|reason| format!("  {}: {}", reason.outcome, reason.text)));
    lines.extend(side_by_side(&updates(record)));
    let unfinished = record.verdict.tolerated_rollouts();
    if !unfinished.is_empty() {
        lines.push(String::new());
    }
    lines.extend(unfinished.iter().map(|rollout| format!("  NOTE: {}: {rollout}", rollout.namespace)));
    for arm in &record.arms {
        lines.push(String::new());
        lines.extend(arm_lines(record, arm));
    }
    lines.push(String::new());
    if !record.writes.is_empty() {
        lines.push("writes".to_owned());
        lines.extend(
            record
                .writes
                .iter()
                .map(|write| format!("  {:5.1} s  {}: {}", write.at.as_secs_f64(), write.arm, write.position)),
        );
        lines.push(String::new());
    }
    lines.push("faults".to_owned());
    for fault in &record.faults {
        let from = fault.from.as_secs_f64();
        let to = fault.to.as_secs_f64();
        let effect = if fault.receipt.took_effect { "took effect" } else { "no effect" };
        lines.push(format!(
            "  {from:5.1} to {to:5.1} s  {}: {} ({effect}): {}",
            if fault.arm.is_empty() { &fault.name } else { &fault.arm },
            fault.text,
            fault.receipt.text
        ));
    }
    lines.push(String::new());
    lines.extend(check_lines(record));
    lines.extend(record.differences.iter().map(|difference| format!("known difference: {difference}")));
    lines.join("\n") + "\n"
}

fn headline(record: &Record) -> String {
    let mutant = record.mutant.as_ref().map(|mutant| format!(", mutant {mutant}")).unwrap_or_default();
    let Record { scenario, title, timing, seconds, .. } = record;
    format!("{}  {scenario}: {title} ({seconds:.0} s, timing {timing}{mutant})", record.verdict.outcome)
}

fn arm_lines(record: &Record, arm: &ArmRecord) -> Vec<String> {
    let points = record.timeline(arm.namespace()).points;
    let mut lines = vec![arm.name.clone()];
    let versions: BTreeSet<&String> = points.iter().flat_map(|point| point.ready.keys()).collect();
    for version in versions {
        let cells = columns(record.duration, |time| {
            digit(timeline::at(&points, time).ready.get(version).copied().unwrap_or(0))
        });
        lines.push(row(&format!("{version} ready"), &cells));
    }
    if arm.load.is_some() {
        lines.push(row("clients", &columns(record.duration, |time| client_cell(record, arm, time))));
    }
    lines.push(row("faults", &columns(record.duration, |time| fault_cell(record, arm, time))));
    lines.push(row("", &axis(record.duration)));
    for expected in &arm.expected {
        lines.push(match &expected.instead {
            None => format!("  yes: {}", expected.text),
            Some(instead) => format!("  NO:  {}; {instead}", expected.text),
        });
        lines.extend(expected.why.iter().map(|why| format!("       {why}")));
    }
    let requests = &arm.requests;
    let succeeded: usize = requests.succeeded.values().sum();
    if succeeded + requests.failed > 0 {
        let by_version: Vec<String> =
            requests.succeeded.iter().map(|(version, count)| format!("{count} by {version}")).collect();
        lines.push(format!(
            "  requests: {} succeeded ({}), {} failed; median {:.1} ms, p99 {:.1} ms, max {:.0} ms",
            succeeded,
            by_version.join(", "),
            requests.failed,
            requests.median_ms,
            requests.p99_ms,
            requests.slowest_ms
        ));
    }
    if let Some((first, log)) = requests
        .failures
        .iter()
        .map(|failure| (failure, ProgramLog::lines_before(&record.logs, failure)))
        .find(|(_, log)| !log.is_empty())
    {
        lines.push(format!("  request failed at {:.2} s ({}); the pod logged:", first.at.as_secs_f64(), first.error));
        lines.extend(log.iter().map(|line| format!("    {line}")));
    }
    lines
}

fn row(label: &str, cells: &str) -> String {
    format!("  {label:<INDENT$}{cells}").trim_end().to_owned()
}

/// Returns one cell per time slot, computed at the middle of the slot.
fn columns(duration: Duration, cell: impl Fn(Duration) -> char) -> String {
    let middle = |column: usize| duration.mul_f64((column as f64 + 0.5) / COLUMNS as f64);
    (0..COLUMNS).map(|column| cell(middle(column))).collect()
}

fn digit(count: usize) -> char {
    match u32::try_from(count) {
        Ok(0) => '.',
        Ok(few @ 1..=9) => char::from_digit(few, 10).unwrap_or('+'),
        _ => '+',
    }
}

/// Returns the cell for the requests that started in this time slot: `x` if any failed, `-` if all succeeded.
fn client_cell(record: &Record, arm: &ArmRecord, time: Duration) -> char {
    let half = record.duration / u32::try_from(COLUMNS * 2).unwrap_or(1);
    let within = |at: Duration| at + half >= time && at < time + half;
    if arm.requests.failures.iter().any(|failure| within(failure.at)) {
        return 'x';
    }
    if arm.requests.all.iter().any(|request| within(request.at)) { '-' } else { ' ' }
}

fn fault_cell(record: &Record, arm: &ArmRecord, time: Duration) -> char {
    let half = record.duration / u32::try_from(COLUMNS * 2).unwrap_or(1);
    let in_arm = record.faults.iter().filter(|fault| fault.concerns(&arm.name));
    let mut active = in_arm.filter(|fault| fault.from <= time + half && time <= fault.to + half);
    if active.next().is_some() { '#' } else { ' ' }
}

fn axis(duration: Duration) -> String {
    let mut axis = vec![' '; COLUMNS];
    for part in 0..4 {
        let label = format!("|{:.0} s", duration.as_secs_f64() * f64::from(part) / 4.0);
        let at = COLUMNS / 4 * usize::try_from(part).unwrap_or(0);
        axis.iter_mut().skip(at).zip(label.chars()).for_each(|(cell, character)| *cell = character);
    }
    axis.into_iter().collect()
}

fn check_lines(record: &Record) -> Vec<String> {
    let verdict = &record.verdict;
    let mut lines = Vec::new();
    if let Some(referee) = &verdict.referee {
        lines.push(format!(
            "referee: {} changes in revisions {} to {} checked against {} invariants: {} violations",
            referee.changes,
            referee.revisions.start(),
            referee.revisions.end(),
            referee.invariants.len(),
            referee.violations.len()
        ));
    }
    lines.extend(verdict.outages.iter().map(|outage| {
        format!(
            "{}/{}: no ready endpoint between {:.1} s and {:.1} s, attributed to {}",
            outage.arm,
            outage.service,
            outage.from.as_secs_f64(),
            outage.to.as_secs_f64(),
            outage.attributed_to
        )
    }));
    lines.extend(verdict.dips.iter().map(|dip| {
        format!(
            "{}: {} of at least {} pods ready between {:.1} s and {:.1} s, attributed to {}",
            dip.workload,
            dip.fewest,
            dip.required,
            dip.from.as_secs_f64(),
            dip.to.as_secs_f64(),
            dip.attributed_to
        )
    }));
    if let Some(checked) = &verdict.checked {
        lines.push(format!(
            "checkers: {} writes acknowledged and {} without a response, {} reads, {} watch events, \
             {} counter steps, {} contested replies: {} violations",
            checked.acknowledged,
            checked.unknown,
            checked.reads,
            checked.watched,
            checked.steps,
            checked.replies,
            checked.violations.len()
        ));
    }
    if let Some((revision, hash)) = &verdict.agreed {
        lines.push(format!("members: all agree at revision {revision} on the state hash {hash}"));
    }
    lines.extend(verdict.cpu.iter().map(|worst| format!("machine: at worst, {worst}")));
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeline_has_one_cell_per_time_slot() {
        let cells = columns(Duration::from_secs(60), |time| digit(usize::try_from(time.as_secs() / 10).unwrap()));
        assert_eq!(cells.len(), COLUMNS);
        assert!(cells.starts_with("..........1111111111222"), "{cells}");
        assert!(axis(Duration::from_secs(40)).starts_with("|0 s           |10 s"));
    }

    #[test]
    fn series_at_returns_latest_point_before_time() {
        let point = |at, active| timeline::Point {
            at: Duration::from_secs(at),
            ready: std::collections::BTreeMap::new(),
            active,
            available: 0,
        };
        let points = [point(0, 1), point(5, 2)];
        let active = [0, 4, 5, 9].map(|second| timeline::at(&points, Duration::from_secs(second)).active);
        assert_eq!(active, [1, 1, 2, 2]);
    }
}

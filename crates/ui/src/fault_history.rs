//! The faults of the past, as the ledger tells them. It has each injected fault, whether or not the UI was running.

use std::collections::BTreeMap;

use squall_lab::faults::ledger::{ActiveFault, Entry, Log, Mechanism, Nature};

use crate::marks::{Mark, MarkKind, Stamp};

/// Every state that a fault has had, in the order of the timeline.
#[derive(Debug, Default)]
pub struct FaultHistory(Vec<(Stamp, Entry)>);

impl FaultHistory {
    /// Places the lines of a ledger. `estimate` places a time at which no apiserver told its revision.
    pub fn of(log: Log, estimate: impl Fn(i64) -> Stamp) -> Self {
        let mut next_known = u64::MAX;
        let mut versions = Vec::new();
        for (written, entry) in log.versions.into_iter().rev() {
            next_known = written.revision.unwrap_or(next_known);
            let revision = written.revision.unwrap_or_else(|| estimate(written.time).revision.min(next_known));
            versions.push((Stamp { revision, time: written.time }, entry));
        }
        versions.reverse();
        // The order of the lines is certain, but an apiserver that has just restarted tells an old revision.
        let mut last = Stamp::default();
        for (at, _) in &mut versions {
            last = Stamp { revision: at.revision.max(last.revision), time: at.time.max(last.time) };
            *at = last;
        }
        Self(versions)
    }

    /// Returns the points at which a fault changed, oldest first.
    pub fn stamps(&self) -> impl Iterator<Item = Stamp> {
        self.0.iter().map(|(at, _)| *at)
    }

    /// Returns the last of those points before a revision was written, and the first one after it.
    pub fn around(&self, revision: u64) -> impl Iterator<Item = Stamp> {
        let before = self.0.partition_point(|(at, _)| at.revision < revision);
        self.0[before.saturating_sub(1)..].iter().take(2).map(|(at, _)| *at)
    }

    /// Returns the faults that were armed or in force.
    pub fn at(&self, at: Stamp) -> Vec<ActiveFault> {
        let mut entries = BTreeMap::new();
        entries.extend(self.0.iter().take_while(|(written, _)| *written <= at).map(|(_, entry)| (entry.id, entry)));
        entries.into_values().filter(|entry| entry.state.is_open()).cloned().map(ActiveFault::recorded).collect()
    }

    /// Returns a mark for the start of each fault, and for the end of each that lasted.
    pub fn marks(&self) -> Vec<Mark> {
        let mut faults: BTreeMap<u64, (Stamp, Option<Stamp>, &Entry)> = BTreeMap::new();
        for (at, entry) in self.0.iter().filter(|(_, entry)| !entry.is_armed()) {
            let (_, end, last) = faults.entry(entry.id).or_insert((*at, None, entry));
            (*end, *last) = (end.or(entry.state.end().map(|_| *at)), entry);
        }
        let mut marks = Vec::new();
        for (start, end, entry) in faults.into_values().filter(|(.., entry)| was_injected(entry)) {
            marks.push(Mark { at: start, kind: MarkKind::FaultStarted(describe(entry)) });
            let end = end.filter(|_| entry.nature != Nature::Instant);
            marks.extend(end.map(|at| Mark { at, kind: MarkKind::FaultEnded(entry.text.clone()) }));
        }
        marks
    }
}

fn was_injected(entry: &Entry) -> bool {
    let has_failed = entry.victims.is_empty() && entry.receipt.as_ref().is_some_and(|receipt| receipt.failed);
    entry.state.start().is_some() && !has_failed
}

/// Describes a fault. A signal to a role, such as `raft-leader`, also names the member that had the role.
fn describe(entry: &Entry) -> String {
    match &entry.victims[..] {
        [victim] if entry.mechanism == Mechanism::Signal && !entry.text.contains(victim) => {
            format!("{} ({victim})", entry.text)
        }
        _ => entry.text.clone(),
    }
}

#[cfg(test)]
mod tests {
    use squall_cluster::ProcessState;

    use super::*;
    use crate::language::Language;

    /// Reads a ledger. A time without a revision gets a tenth of its value as the revision.
    fn history(lines: &str) -> FaultHistory {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("logs")).unwrap();
        std::fs::write(Log::path(dir.path()), lines).unwrap();
        let log = Log::read(dir.path()).unwrap();
        assert_eq!(log.damaged_lines, 0);
        FaultHistory::of(log, |time| Stamp { revision: time.cast_unsigned() / 10, time })
    }

    fn marks(history: &FaultHistory) -> Vec<String> {
        let describe = |Mark { at, kind }: Mark| format!("{} {}", at.revision, kind.describe(Language::English));
        history.marks().into_iter().map(describe).collect()
    }

    fn broken(history: &FaultHistory, at: Stamp) -> Vec<(String, Option<ProcessState>)> {
        history.at(at).into_iter().flat_map(|fault| fault.parts).map(|part| (part.name, part.state)).collect()
    }

    #[test]
    fn ledger_of_an_earlier_release_has_its_marks_and_periods() {
        let history = history(include_str!("../../../tests/data/fixtures/ledger-without-revisions.jsonl"));
        let starts = history.marks().into_iter().filter(|mark| matches!(mark.kind, MarkKind::FaultStarted(_)));
        let starts = Vec::from_iter(starts.map(|mark| (mark.kind.describe(Language::English), mark.at)));
        let texts = Vec::from_iter(starts.iter().map(|(text, _)| text.as_str()));
        assert_eq!(texts, ["pause apiserver-1", "cut client ↔ any", "restart apiserver-2", "kill node-0"]);
        assert_eq!(broken(&history, starts[0].1), [("apiserver-1".to_owned(), Some(ProcessState::Paused))]);
        assert_eq!(history.marks().len(), 6, "the restart is instant, and the node was never healed");
    }

    #[test]
    fn revisions_never_decrease_and_a_partial_healing_shows() {
        let line = |time: i64, revision: Option<u64>, members: &[&str], to: Option<i64>| {
            let entry = serde_json::json!({"id": 1, "text": "kill apiservers", "mechanism": "signal", "members": members,
                "from": 0, "to": to, "written": {"time": time, "revision": revision}});
            format!("{}\n", serde_json::json!({"entry": entry}))
        };
        let lines = [
            line(1_000, Some(7), &["apiserver-0", "apiserver-1"], None),
            line(2_000, None, &["apiserver-1"], None),
            line(3_000, Some(5), &[], Some(3_000)),
        ];
        let history = history(&lines.concat());
        assert_eq!(marks(&history), ["7 kill apiservers", "7 ended: kill apiservers"]);
        let count = |revision, time| broken(&history, Stamp { revision, time }).len();
        assert_eq!([count(6, 9_000), count(7, 1_000), count(7, 2_500), count(8, 0)], [0, 2, 1, 0]);
    }
}

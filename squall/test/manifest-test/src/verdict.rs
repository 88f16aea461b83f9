//! Gives the verdict of a test. It depends on nothing but the [`Account`], which says what became of each part of a change.

use schemars::JsonSchema;
use serde::Serialize;
use squall_manifest_files::gap::Cause;

/// Everything that the verdict depends on.
#[derive(Debug, Default)]
pub struct Account {
    /// Each changed file and object. Without an old version, the workloads and files that were skipped.
    pub entries: Vec<Entry>,
    /// The number of errors that are new, or worse, and not accepted. Each environment counts on its own.
    pub new_errors: usize,
    /// The number of problems that kept the test itself from working, such as a server that is down.
    pub doubts: usize,
    pub tested_workloads: usize,
    /// Whether the test is pointless without a workload. A change may well affect none.
    pub expects_workloads: bool,
}

/// A part of a change, and what became of it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[schemars(rename = "AccountEntry")]
pub struct Entry {
    /// Whether it was tested.
    #[serde(flatten)]
    pub state: State,
    /// The file, the object or the step, such as `the upgrade of apps/web`.
    pub what: String,
    /// The environment, or else the target. It is null for a file, which may belong to several.
    pub environment: Option<String>,
    /// The file.
    pub file: String,
    /// The line.
    pub line: u64,
    /// Why it has no effect or was not tested; empty if it was tested.
    pub reason: String,
}

/// Whether a part of a change was tested.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase", tag = "status", content = "cause")]
pub enum State {
    /// It may change a cluster, and was not tested.
    NotTested(Cause),
    /// It cannot change a cluster.
    NoEffect,
    /// It took part in a check, or has an error.
    Tested,
}

/// Whether a change may pass although it touches something that could not be tested before either.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ExistingGaps {
    /// The test is inconclusive.
    #[default]
    Block,
    /// The test may pass.
    Allow,
}

/// The verdict, with its ground. The first that applies is given.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Conclusion {
    /// There is a new error.
    Errors,
    /// The test did not work.
    Doubtful,
    /// A part of the change has a gap that [blocks](Entry::blocks).
    Blocked,
    /// No workload was tested, and nothing excuses that.
    NothingTested,
    /// No new error was found, but some parts were not tested.
    PartlyTested,
    /// Every part was tested or has no effect, and there is no new error.
    FullyTested,
}

/// Gives the verdict.
pub fn conclude(account: &Account, policy: ExistingGaps) -> Conclusion {
    let gaps = || account.entries.iter().filter(|entry| entry.is_gap());
    let is_excused = gaps().any(|entry| entry.blocks(ExistingGaps::Block));
    if account.new_errors > 0 {
        Conclusion::Errors
    } else if account.doubts > 0 {
        Conclusion::Doubtful
    } else if gaps().any(|entry| entry.blocks(policy)) {
        Conclusion::Blocked
    } else if account.expects_workloads && account.tested_workloads == 0 && !is_excused {
        Conclusion::NothingTested
    } else if gaps().next().is_some() {
        Conclusion::PartlyTested
    } else {
        Conclusion::FullyTested
    }
}

impl Entry {
    /// Whether the part was not tested.
    #[must_use]
    pub const fn is_gap(&self) -> bool {
        matches!(self.state, State::NotTested(_))
    }

    /// Whether the part keeps the test from passing. It does if the user can close the gap, and has not chosen to live with it.
    #[must_use]
    pub fn blocks(&self, policy: ExistingGaps) -> bool {
        let State::NotTested(cause) = self.state else { return false };
        match cause {
            Cause::NewObstacle => true,
            Cause::ExistingObstacle | Cause::NotRendered => policy == ExistingGaps::Block,
            Cause::NoOldVersion | Cause::UnknownPart | Cause::NoCheck | Cause::NotRead => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn entry() -> impl Strategy<Value = Entry> {
        use Cause::*;
        let causes = [NewObstacle, ExistingObstacle, NotRendered, NoOldVersion, UnknownPart, NoCheck, NotRead];
        let states = Vec::from_iter(causes.map(State::NotTested).into_iter().chain([State::NoEffect, State::Tested]));
        let (what, file, reason) = <(String, String, String)>::default();
        let entry = Entry { state: State::Tested, what, environment: None, file, line: 1, reason };
        proptest::sample::select(states).prop_map(move |state| Entry { state, ..entry.clone() })
    }

    proptest! {
        #[test]
        fn no_part_excuses_another(
            entries in proptest::collection::vec(entry(), 0..4),
            added in entry(),
            [new_errors, doubts] in [0..2_usize, 0..2_usize],
            policy in proptest::sample::select(vec![ExistingGaps::Block, ExistingGaps::Allow]),
        ) {
            let mut account = Account { entries, new_errors, doubts, ..Account::default() };
            let before = conclude(&account, policy);
            let is_clean = new_errors + doubts == 0 && !account.entries.iter().any(Entry::is_gap);
            prop_assert_eq!(before == Conclusion::FullyTested, is_clean);
            account.entries.push(added);
            prop_assert!(conclude(&account, policy) <= before);
            prop_assert!(conclude(&account, ExistingGaps::Block) <= conclude(&account, policy));
        }
    }
}

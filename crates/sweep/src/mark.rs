//! Classifies a cell for its reader: the symbol in the map, and whether it fails a CI job.

use clap::ValueEnum;

use crate::cell::{Finding, Outcome, Repair};

/// How many more requests than usual a cell may lose by chance.
const CHANCE_LOSS: usize = 3;

/// What a map shows for a cell, from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[expect(missing_docs, reason = "the legend describes each variant")]
pub enum Mark {
    NoEffect,
    Finished,
    UsualLoss,
    AddedLoss,
    TwoLeaders,
    Intact,
    Repaired,
    RolledBack,
    RepairedWithLoss,
    HalfDone,
    NeedsPerson,
    RepairedWithDamage,
    Inconclusive,
    Unmet,
    Violation,
}

/// A result that a user can choose to fail on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum FailOn {
    /// A second run does not repair an update, or either run destroys what the update keeps
    NeedsPerson,
    /// An update is left half done
    HalfDone,
    /// A fault during the update loses more requests than the fault and the update do separately, or a Service stays down
    AddedLoss,
    /// Any request is lost
    LostRequests,
    /// A deposed leader does harm
    TwoLeaders,
}

impl Mark {
    /// Classifies a result. `usual_loss` is what the cell's faults and the update lose separately.
    #[must_use]
    pub fn of(finding: &Finding, usual_loss: usize) -> Self {
        match (finding.outcome, finding.second_run.as_ref().map(|run| run.result)) {
            (Outcome::NoEffect, _) => Self::NoEffect,
            (Outcome::Finished, _) => Self::Finished,
            (Outcome::LostRequests, _) if usual_loss > 0 && !adds_loss(finding, usual_loss) => Self::UsualLoss,
            (Outcome::LostRequests, _) => Self::AddedLoss,
            (Outcome::TwoLeaders, _) => Self::TwoLeaders,
            (Outcome::RolledBack | Outcome::HalfDone, Some(Repair::NeedsPerson)) => Self::NeedsPerson,
            (Outcome::RolledBack | Outcome::HalfDone, Some(Repair::RepairedWithDamage)) => Self::RepairedWithDamage,
            (Outcome::RolledBack | Outcome::HalfDone, Some(Repair::Repaired)) if adds_loss(finding, usual_loss) => {
                Self::RepairedWithLoss
            }
            (Outcome::RolledBack, _) => Self::Intact,
            (Outcome::HalfDone, Some(Repair::Repaired)) => Self::Repaired,
            (Outcome::HalfDone, Some(Repair::RolledBack)) => Self::RolledBack,
            (Outcome::HalfDone, None) => Self::HalfDone,
            (Outcome::Inconclusive, _) => Self::Inconclusive,
            (Outcome::Unmet, _) => Self::Unmet,
            (Outcome::Violation, _) => Self::Violation,
        }
    }

    /// Returns the symbol in a map, and its meaning.
    #[must_use]
    pub const fn legend(self) -> (char, &'static str) {
        match self {
            Self::NoEffect => ('-', "nothing to hit"),
            Self::Finished => ('.', "finished"),
            Self::UsualLoss => ('o', "lost the usual requests"),
            Self::AddedLoss => ('x', "lost more requests"),
            Self::TwoLeaders => ('2', "two leaders wrote"),
            Self::Intact => ('b', "failed with the old version intact"),
            Self::Repaired => ('R', "repaired by a second run"),
            Self::RolledBack => ('B', "rolled back by the repair"),
            Self::RepairedWithLoss => ('X', "repaired, but lost more requests"),
            Self::HalfDone => ('H', "left half done"),
            Self::NeedsPerson => ('P', "needs a person"),
            Self::RepairedWithDamage => ('D', "repaired with damage"),
            Self::Inconclusive => ('?', "inconclusive"),
            Self::Unmet => ('E', "missed an expectation"),
            Self::Violation => ('!', "broke an invariant"),
        }
    }

    /// Says what an update does, as in "needs a person".
    #[must_use]
    pub const fn verb(self) -> &'static str {
        match self {
            Self::NoEffect | Self::Finished => "finishes",
            Self::UsualLoss | Self::AddedLoss => "loses requests",
            Self::TwoLeaders => "is harmed by a deposed leader",
            Self::Intact => "fails with the old version intact",
            Self::Repaired => "needs a second run",
            Self::RepairedWithLoss => "needs a second run and loses requests",
            Self::RolledBack => "is rolled back",
            Self::HalfDone => "is left half done",
            Self::NeedsPerson => "needs a person",
            Self::RepairedWithDamage => "is repaired with damage",
            Self::Inconclusive => "is inconclusive",
            Self::Unmet => "misses an expectation",
            Self::Violation => "breaks an invariant",
        }
    }
}

impl FailOn {
    /// Returns whether a result is of this kind.
    #[must_use]
    pub fn matches(self, finding: &Finding, usual_loss: usize) -> bool {
        let mark = Mark::of(finding, usual_loss);
        match self {
            // Without a second run, nothing shows that no person is needed.
            Self::NeedsPerson => matches!(mark, Mark::NeedsPerson | Mark::RepairedWithDamage | Mark::HalfDone),
            Self::HalfDone => finding.outcome == Outcome::HalfDone || Self::NeedsPerson.matches(finding, usual_loss),
            Self::AddedLoss => mark == Mark::AddedLoss || adds_loss(finding, usual_loss),
            Self::LostRequests => finding.has_loss(),
            Self::TwoLeaders => mark == Mark::TwoLeaders,
        }
    }
}

/// During an update, a node has a varying share of the pods, so a loss of up to twice the usual one says nothing.
const fn adds_loss(finding: &Finding, usual_loss: usize) -> bool {
    !finding.down.is_empty() || finding.failed_requests > if usual_loss == 0 { 0 } else { 2 * usual_loss + CHANCE_LOSS }
}

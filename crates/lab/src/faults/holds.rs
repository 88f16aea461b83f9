//! Counts the faults of a scenario that keep the same process stopped or frozen, so that only the last one to end
//! revives it. For faults by hand, the [ledger](super::ledger) does that across commands.

use parking_lot::Mutex;
use squall_cluster::MemberName;

/// A process that a fault holds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Held {
    /// A member with the PID of its frozen process, or without one if it is stopped.
    Member(MemberName, Option<i32>),
    /// A command that is frozen.
    FrozenCommand(String),
    /// A command that is stopped.
    StoppedCommand(String),
}

/// The holds of the active faults.
#[derive(Default)]
pub struct Holds(Mutex<Vec<Held>>);

impl Holds {
    pub(super) fn add(&self, held: Held) {
        self.0.lock().push(held);
    }

    /// Ends one hold. Other faults may have the same.
    pub(super) fn release(&self, held: &Held) {
        let mut all = self.0.lock();
        if let Some(index) = all.iter().position(|other| other == held) {
            all.swap_remove(index);
        }
    }

    pub(super) fn contains(&self, held: &Held) -> bool {
        self.0.lock().contains(held)
    }
}

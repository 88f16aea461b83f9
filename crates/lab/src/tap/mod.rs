//! Faults at the API. Each apiserver asks the lab about each step of the requests of some clients
//! (`squall_process::faults::taps`), so one place counts them, whichever member they come to.
//!
//! `position` names a request among a client's others, `aim` decides about each step, and `line` carries steps and rulings.

mod aim;
mod line;
mod position;

pub(crate) use aim::may_conflict;
pub use aim::{Aim, Deed, Side, Target};
pub use line::{Note, Question, Tap};
pub use position::{EVENT, LEADER, Position, is_bookkeeping, is_election, is_write, stem};

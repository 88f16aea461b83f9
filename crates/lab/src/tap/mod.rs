//! Injects faults into API requests. While a client is tapped, each apiserver reports every step of the client's
//! requests to the lab and waits for a verdict (see `squall_server::faults::taps`). The lab can therefore count
//! requests across all apiservers.
//!
//! - `position` identifies a request among the other requests of a client.
//! - `rule` decides the verdict for each step.
//! - `connection` exchanges steps and verdicts with the apiservers.

mod connection;
mod position;
mod rule;

pub use connection::{PendingStep, Tap, TapEntry};
pub use position::{EVENT, LEADER_ANNOTATION, Position, is_bookkeeping, is_election, is_write, name_pattern};
pub use rule::may_conflict;
pub use rule::{Action, CrashSide, FaultRule, Target};

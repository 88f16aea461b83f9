//! Injects faults into API requests through *taps*. A tap is a hook in an apiserver that intercepts the requests of
//! selected clients (see `squall_server::faults::taps`).
//!
//! At each stage of an intercepted request, the apiserver sends a *step* to this process, and waits. This process
//! replies with a *verdict*, such as "continue" or "fail with 500". A client may use any apiserver, so only this
//! process can count its requests, for example to find its second write.
//!
//! - `position` identifies a request among the other requests of a client, and `applied` a write among the writes.
//! - `rule` decides the verdict for each step.
//! - `connection` exchanges steps and verdicts with the apiservers.

mod applied;
mod connection;
mod position;
mod rule;

pub(crate) use applied::AppliedWrites;
pub use connection::{PendingStep, Tap, TapEntry};
pub use position::{EVENT, LEADER_ANNOTATION, Position, is_bookkeeping, is_election, is_write, name_pattern};
pub use rule::may_conflict;
pub use rule::{Action, CrashSide, FaultRule, Target};

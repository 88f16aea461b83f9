//! The rules that a controller must follow. They are checked against the recorded object changes, and against the
//! responses and events that the controller received. This module does no I/O.
//!
//! | Module | Rule names in reports |
//! | --- | --- |
//! | [`end_state`] | `same-end`, `left-over` |
//! | [`children`] | `second-child` |
//! | [`deletions`](mod@deletions) | `destroys` |
//! | [`loops`] | `rests` |
//! | [`leadership`] | `lease` |
//! | [`observations`] | `shown` |
//! | [`permissions`] | `rights` |
//! | [`custom`] | The CEL rules in `explore.yaml` |

mod children;
mod custom;
mod deletions;
mod end_state;
mod leadership;
mod loops;
mod observations;
mod permissions;
#[cfg(test)]
mod tests;
mod violation;

pub use children::{peaks, second_child};
pub use custom::custom_rules;
pub use deletions::{Deletions, deletions, destroys};
pub use end_state::{left_over, same_end};
pub use leadership::lease;
pub use loops::{endless_changes, looping, not_settled, repeated_rejection};
pub use observations::shown;
pub use permissions::rights;
pub use violation::Violation;

//! The pods that faults act on.
//!
//! - `selection` is the syntax that names pods, such as `50% of deployment/web revision 2`.
//! - `choice` picks the victims among the pods that exist, and `watch` keeps those pods up to date.
//! - `writes` has the faults that change the Pod objects.

mod choice;
mod selection;
mod watch;
pub mod writes;

pub use choice::{Choice, Victim};
pub use selection::{Amount, Pods, Source};
pub use watch::PodWatch;

//! Runs a scenario: starts a cluster with links and its observers, and runs the arms side by side.
//!
//! `play` is a run from beginning to end, `state` the state that its arms share and meet at, `arm` runs the steps of one (with the
//! conditions of `shared` and the drains of `drain`), `faults` runs each fault from its moment to its end. `destination` finds
//! where a load goes, if need be by an `ingress`. `lanes` records the leaders, `processor` whether processes got their turns,
//! `losses` knows which pods lost requests, `view` shows the run while it goes on, `blocked` recognizes a rollout that cannot
//! finish, `reasons` asks why a condition does not hold, `aftermath` inspects the final state,
//! `record` is the result.

mod aftermath;
mod arm;
mod blocked;
mod destination;
mod drain;
mod faults;
mod ingress;
mod lanes;
mod losses;
mod play;
mod processor;
mod reasons;
mod record;
mod shared;
mod state;
mod view;

pub use losses::{ProgramLine, ProgramLog};
pub use play::{RunOptions, play};
pub use record::{Note, NoteKind, Record};
pub use state::Audience;
pub use view::{VersionPods, View};

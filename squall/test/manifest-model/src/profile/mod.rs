//! The only code that guesses what an app is and does. It builds a *profile* for each workload: a set of facts, such as
//! whether the workload has users, each with its evidence.
//!
//! - `summary`: the type of a profile.
//! - `settings`, `leader_election`, `clues`: what the configuration of a workload or a container reveals.
//! - `app`, `apps`: a workload with its users and its dependencies.
//! - `traffic`: which port serves users.
//! - `service_selection`: which pods a Service selects by mistake.
//! - `users`, `state`, `role`, `protocol`: the facts about a whole app.
//! - `container_analysis`, `container_roles`: the path of a request through the pod's containers.
//! - `known_shutdown`: how each container stops.
//! - `old_version`: evidence for guesses, from the previous version of the workload.
//! - `lenient_guesses`: the guesses that could hide a failure if they are wrong.

pub(super) mod app;
pub(super) mod apps;
pub(super) mod clues;
pub(super) mod container_analysis;
pub(super) mod container_roles;
pub(super) mod known_shutdown;
pub(super) mod leader_election;
mod lenient_guesses;
pub(super) mod old_version;
mod protocol;
pub(super) mod role;
pub(super) mod service_selection;
pub(super) mod settings;
pub(super) mod state;
pub(super) mod summary;
#[cfg(test)]
mod tests;
pub(super) mod traffic;
pub(super) mod users;

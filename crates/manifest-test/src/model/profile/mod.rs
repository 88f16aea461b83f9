//! The only code that guesses. It builds one [`Profile`] for each workload, in which every [`Fact`] says how it is
//! known.
//!
//! - `knowledge` is the data about images, names, ports and flags, and `known_images` looks images up in it.
//! - `settings` and `clues` read the configuration of a workload and of a container.
//! - `traffic` finds the port that serves users, and `service_selection` the pods that get requests by mistake.
//! - `role` decides what kind of program a workload is, and `state` whether it keeps data.
//! - `container_analysis` follows a request through the pod: `container_roles` finds the proxies, and `known_shutdown`
//!   says how each container stops.
//! - `old_version` replaces guesses by what the previous version shows.
//! - `summary` defines the profile and prints it.

pub(super) mod clues;
pub(super) mod container_analysis;
pub(super) mod container_roles;
#[cfg(test)]
mod container_tests;
pub(super) mod fact;
pub mod knowledge;
pub(super) mod known_images;
pub(super) mod known_shutdown;
mod old_version;
pub(super) mod role;
pub(super) mod service_selection;
pub(super) mod settings;
pub(super) mod state;
pub(super) mod summary;
#[cfg(test)]
mod tests;
pub(super) mod traffic;

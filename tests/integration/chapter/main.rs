//! Tests of chapter 9 of *Kubernetes in Action* on real processes: both kinds of update, and what killing a process does
//! to them.

mod bad_version;
mod commands;
mod network;
mod node_loss;
mod outages;
mod recovery;
mod rolling_update;
mod rollout;

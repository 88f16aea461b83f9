//! Tests of chapter 9 of *Kubernetes in Action* on real processes: both kinds of update, and what killing a process does
//! to them.

mod bad_version;
mod node_loss;
mod rolling_update;
mod rollout;
mod transcripts;

//! The only place that starts Helm, kustomize, kubectl, git, helmfile and the commands in `squall.yaml`.
//!
//! An [`Invocation`] describes one run of such a tool. `environment` chooses the tool's environment variables,
//! `offline` keeps the tool off the network.

mod environment;
mod invocation;
mod offline;

pub use environment::{KUSTOMIZE_COMMANDS, Network, Tool};
pub use invocation::{Invocation, run_concurrently};

pub use crate::outcomes::Outcome;

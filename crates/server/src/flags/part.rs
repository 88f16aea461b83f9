//! The cluster components that can be replaced by external programs.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

/// A component that can be left out of a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Part {
    /// The built-in controllers, which kube-controller-manager can replace
    Controllers,
    /// The built-in scheduler, which kube-scheduler can replace
    Scheduler,
}

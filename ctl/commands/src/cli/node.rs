//! The flags of `squall cordon`, `uncordon`, `drain` and `taint`.

use std::time::Duration;

use clap::Args;

use super::DryRun;

#[derive(Debug, Args)]
pub struct CordonArgs {
    /// Names of nodes
    pub nodes: Vec<String>,
    /// Filter nodes by label selector
    #[arg(short = 'l', long)]
    pub selector: Option<String>,
    /// Validate the change without applying it
    #[arg(long, value_enum, default_value_t = DryRun::None, num_args = 0..=1, default_missing_value = "client", require_equals = true)]
    pub dry_run: DryRun,
}

#[derive(Debug, Args)]
pub struct DrainArgs {
    #[command(flatten)]
    pub nodes: CordonArgs,
    /// Evict pods even if no controller will replace them
    #[arg(long)]
    pub force: bool,
    /// Skip DaemonSet pods, which would be recreated immediately
    #[arg(long)]
    pub ignore_daemonsets: bool,
    /// Evict pods that use emptyDir volumes, although the data in those volumes is lost
    #[arg(long)]
    pub delete_emptydir_data: bool,
    /// Delete pods without checking disruption budgets
    #[arg(long)]
    pub disable_eviction: bool,
    /// Evict only pods that match this label selector
    #[arg(long)]
    pub pod_selector: Option<String>,
    /// Seconds that each pod has to terminate; -1 uses the pod's own grace period
    #[arg(long, default_value_t = -1, allow_negative_numbers = true)]
    pub grace_period: i64,
    /// Give up after this long; 0 waits forever
    #[arg(long, default_value = "0s", value_parser = squall_api::duration::parse)]
    pub timeout: Duration,
    /// Do not wait for pods whose deletion is overdue by this many seconds; 0 waits for all pods
    #[arg(long, value_name = "SECONDS", default_value_t = 0)]
    pub skip_wait_for_delete_timeout: i64,
}

#[derive(Debug, Args)]
pub struct TaintArgs {
    /// The nodes to change, followed by the taints to add or remove
    ///
    /// Select a node with "node NAME". To add a taint, pass KEY=VALUE:EFFECT. To remove a taint, add a trailing dash:
    /// "KEY:EFFECT-" removes one taint, and "KEY-" removes all taints with that key.
    #[arg(required = true)]
    pub args: Vec<String>,
    /// Filter nodes by label selector
    #[arg(short = 'l', long)]
    pub selector: Option<String>,
    /// Select all nodes
    #[arg(long)]
    pub all: bool,
    /// Overwrite an existing taint
    #[arg(long)]
    pub overwrite: bool,
    /// Validate the change without applying it
    #[arg(long, value_enum, default_value_t = DryRun::None, num_args = 0..=1, default_missing_value = "client", require_equals = true)]
    pub dry_run: DryRun,
}

//! The arguments of `squall why`.

use std::time::Duration;

use clap::Args;
use squall_why::ContainerOutput;

#[derive(Debug, Args)]
pub struct WhyArgs {
    /// What to explain, as NAME, TYPE, TYPE NAME, TYPE/NAME, release/NAME or URL... [default: everything that is stuck]
    pub resource: Vec<String>,
    /// Search all namespaces
    #[arg(short = 'A', long)]
    pub all_namespaces: bool,
    /// Output format: json
    #[arg(short, long)]
    pub output: Option<String>,
    /// Follow the rollout: exit with 0 when it completes, and with 1 as soon as it cannot succeed
    ///
    /// Without objects, this follows all Deployments, StatefulSets, DaemonSets, unfinished Jobs and pending Helm
    /// releases.
    #[arg(long)]
    pub wait: bool,
    /// With --wait: give up after this long; 0 waits forever [default: 0]
    #[arg(long, value_name = "DURATION", requires = "wait", value_parser = squall_api::duration::parse)]
    pub timeout: Option<Duration>,
    /// Do not try the fixes in a simulated copy of the cluster
    #[arg(long)]
    pub no_verify: bool,
    /// Do not read or print the logs of containers
    #[arg(long)]
    pub no_logs: bool,
    #[command(flatten)]
    pub container_output: ContainerOutputArgs,
    /// Stop trying fixes after this long
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = squall_api::duration::parse)]
    pub verify_timeout: Duration,
}

// The flag that `why`, `ui` and `watch` share.
#[derive(Debug, Default, Args)]
pub struct ContainerOutputArgs {
    /// Show what containers have written, which may contain passwords, instead of only the recognized errors
    #[arg(long)]
    show_container_output: bool,
}

impl ContainerOutputArgs {
    pub const fn selected(&self) -> ContainerOutput {
        if self.show_container_output { ContainerOutput::Verbatim } else { ContainerOutput::Recognized }
    }
}

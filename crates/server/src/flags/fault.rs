//! The fault injection flags of a process.

use std::path::PathBuf;

use clap::Args;

use crate::flags::arg_list::ArgList;
use crate::flags::recovery::Recovery;
use crate::flags::timing::TimingProfile;

/// The flags for fault injection and for mutants. A mutant is a process with one safety mechanism disabled.
#[derive(Debug, Clone, Default, PartialEq, Eq, Args)]
pub struct FaultFlags {
    /// Accept fault injection requests on this Unix socket
    #[arg(long, value_name = "FILE")]
    pub faults: Option<PathBuf>,

    /// Apply the link faults in this file to the connections of this process
    #[arg(long, value_name = "FILE", requires = "link_end", hide = true)]
    pub link_faults: Option<PathBuf>,

    /// Name of this process in link faults, such as kubelet-0
    #[arg(long, value_name = "NAME", requires = "link_faults", hide = true)]
    pub link_end: Option<String>,

    /// How to recover from faults
    #[arg(long, value_name = "MODE", value_enum, default_value_t)]
    pub recovery: Recovery,

    /// Timing profile of the delays in Kubernetes' recovery
    #[arg(long, value_name = "TIMING", value_enum, default_value_t)]
    pub kubernetes_recovery: TimingProfile,

    /// Disable this safety mechanism, to verify that the checks then fail
    #[arg(long, value_name = "NAME", hide = true)]
    pub mutant: Option<String>,
}

impl FaultFlags {
    /// Returns the flags of a member of a cluster with this recovery and timing.
    #[must_use]
    pub fn of(recovery: Recovery, timing: TimingProfile) -> Self {
        Self { recovery, kubernetes_recovery: timing, ..Self::default() }
    }

    /// Converts the flags to command-line arguments.
    #[must_use]
    pub fn to_args(&self) -> ArgList {
        let Self { faults, link_faults, link_end, recovery, kubernetes_recovery, mutant } = self;
        ArgList::default()
            .option("faults", faults.as_ref())
            .option("link-faults", link_faults.as_ref())
            .option("link-end", link_end.as_ref())
            .flag("recovery", recovery.as_str())
            .flag("kubernetes-recovery", kubernetes_recovery.as_str())
            .option("mutant", mutant.as_ref())
    }
}

#[cfg(test)]
pub fn example() -> FaultFlags {
    FaultFlags {
        faults: Some("run/a.faults".into()),
        link_faults: Some("run/link-faults".into()),
        link_end: Some("kubelet-0".to_owned()),
        recovery: Recovery::Squall,
        kubernetes_recovery: TimingProfile::K8s,
        mutant: Some("no-fence".to_owned()),
    }
}

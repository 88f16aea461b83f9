//! Enables fault injection for a process according to its flags.

use std::sync::Arc;

use crate::flags::{FaultFlags, Recovery};

use crate::faults::service::Target;
use crate::faults::{mutants, process, service};

/// Applies the flags. `--mutant` disables one safety mechanism. `--faults` starts the faults service, which runs until
/// the current runtime shuts down.
pub fn init(flags: &FaultFlags) -> anyhow::Result<()> {
    init_with(flags, process())
}

/// Like [`init`], but injects faults into `target` instead of the process's own registry.
pub fn init_with(flags: &FaultFlags, target: Arc<dyn Target>) -> anyhow::Result<()> {
    if let Some(name) = &flags.mutant {
        mutants::choose(name).map_err(anyhow::Error::msg)?;
    }
    if flags.recovery == Recovery::Kubernetes {
        crate::recovery::follow_kubernetes(flags.kubernetes_recovery);
    }
    if let (Some(file), Some(end)) = (&flags.link_faults, &flags.link_end) {
        crate::links::init(file, end)?;
    }
    flags.faults.as_deref().map_or(Ok(()), |socket| service::serve(socket, target))
}

//! Holds a command that a run has started to the cluster of that run.
//!
//! Such a command is a step of a scenario, a sweep or `explore`, a command of the web UI, or a part of a user's program.
//! It may have been copied from a deploy script, with the flags for a real cluster.

use std::path::Path;

use squall_cluster::RUN_KUBECONFIG;
use squall_platform::process;

use crate::cli::{Global, Scope};
use crate::cluster_selection::{describes, home_of, is_same_path, names_an_entry};
use crate::failure::{EXIT_USAGE, Failure};
use crate::kubeconfig;

/// If a run has started this command, makes the run's cluster the default, and refuses every other cluster.
pub fn confine(global: &mut Global) -> Result<(), Failure> {
    process::var(RUN_KUBECONFIG).map_or(Ok(()), |own| confine_to(Path::new(&own), global))
}

/// Returns the error for a command of a run that names another cluster.
pub fn refusal() -> Failure {
    Failure::error(
        "a command that Squall runs for you can use only the cluster of its run; omit --dir, --kubeconfig, --context, \
         --cluster and --server, and leave KUBECONFIG as it is",
    )
    .with_code(EXIT_USAGE)
}

/// Like [`confine`], for the run whose kubeconfig is `own`.
pub fn confine_to(own: &Path, global: &mut Global) -> Result<(), Failure> {
    let own_dir = || home_of(own).ok_or_else(refusal);
    let is_allowed = match (global.scope, &global.dir) {
        (Scope::None, _) => true,
        (Scope::Plan, _) => false,
        // `cluster_selection` checks that the other flags agree with `--dir`.
        (_, Some(dir)) => is_same_path(dir, &own_dir()?),
        (Scope::Local | Scope::Destructive, None) => {
            global.dir = Some(own_dir()?);
            true
        }
        (Scope::Api | Scope::Kubeconfig, None)
            if !names_an_entry(global) && kubeconfig::from_environment() == [own] =>
        {
            true
        }
        (Scope::Api | Scope::Kubeconfig, None) => match kubeconfig::target(global) {
            Ok(target) => describes(&target, &own_dir()?),
            // The command reports this error if it needs a cluster. `config` would edit the file nevertheless.
            Err(_) => global.scope == Scope::Api,
        },
    };
    if is_allowed { Ok(()) } else { Err(refusal()) }
}

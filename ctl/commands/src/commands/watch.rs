//! `squall watch`: shows the cluster in the terminal.

use std::io::IsTerminal;

use squall_cluster::{Cluster, Lifetime, own_name};
use squall_ui::terminal;
use squall_why::ContainerOutput;

use crate::cli::Global;
use crate::cluster_selection::local_cluster;
use crate::context::Context;
use crate::failure::Failure;
use crate::interruption::Interruption;

/// Shows a cluster until the user quits: either the local cluster in a directory, or an external cluster from the
/// kubeconfig.
pub async fn run(global: &Global, output: ContainerOutput) -> Result<(), Failure> {
    if !std::io::stdout().is_terminal() {
        return Err(Failure::error(format!(
            "standard output is not a terminal; in a script, use \"{} get --watch -o json\"",
            own_name()
        )));
    }
    // A local cluster takes precedence over `KUBECONFIG`, which may be set for other programs.
    let local = local_cluster(global);
    let is_local = local.as_ref().is_ok_and(|local| local.is_named || Cluster::exists(&local.dir));
    let external =
        if is_local { None } else { Some(Context::find(global).await?).filter(|context| context.is_external) };
    if let Some(context) = external {
        let mut interruption = Interruption::listen()?;
        let namespace = context.namespace.as_str();
        let namespaces: &[&str] = if context.explicit_namespace.is_some() { &[namespace] } else { &["", namespace] };
        return tokio::select! {
            result = terminal::watch_external(&context.client, namespaces, output) => Ok(result?),
            _ = interruption.wait() => Ok(()),
        };
    }
    let cluster = Cluster::open(&local?.dir, Lifetime::Detached)?;
    let mut interruption = Interruption::listen()?;
    // The terminal is restored in both cases: when the user quits, and when a signal cancels the view.
    tokio::select! {
        result = terminal::watch(&cluster, output) => Ok(result?),
        _ = interruption.wait() => Ok(()),
    }
}

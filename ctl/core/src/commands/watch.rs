//! `squall watch`: shows the cluster in the terminal.

use std::io::IsTerminal;

use squall_cluster::{Cluster, Lifetime, own_name};
use squall_ui::terminal;

use crate::cli::{Global, WatchArgs};
use crate::context::{Context, cluster_dir};
use crate::failure::Failure;
use crate::interruption::Interruption;

/// Shows a cluster until the user quits: either the local cluster in a directory, or an external cluster from the
/// kubeconfig.
pub async fn run(global: &Global, args: WatchArgs) -> Result<(), Failure> {
    if !std::io::stdout().is_terminal() {
        return Err(Failure::error(format!(
            "standard output is not a terminal; in a script, use \"{} get --watch -o json\"",
            own_name()
        )));
    }
    let dir = cluster_dir(&args.dir)?;
    // A local cluster takes precedence over `KUBECONFIG`, which may be set for other programs.
    let has_flags = global.kubeconfig.is_some() || !global.connection.to_args().is_empty();
    let uses_kubeconfig = args.dir.dir.is_none() && (has_flags || !Cluster::exists(&dir));
    let external =
        if uses_kubeconfig { Some(Context::find(global).await?).filter(|context| context.is_external) } else { None };
    if let Some(context) = external {
        let mut interruption = Interruption::listen()?;
        let namespace = context.namespace.as_str();
        let namespaces: &[&str] = if context.explicit_namespace.is_some() { &[namespace] } else { &["", namespace] };
        return tokio::select! {
            result = terminal::watch_external(&context.client, namespaces) => Ok(result?),
            _ = interruption.wait() => Ok(()),
        };
    }
    let cluster = Cluster::open(&dir, Lifetime::Detached)?;
    let mut interruption = Interruption::listen()?;
    // The terminal is restored in both cases: when the user quits, and when a signal cancels the view.
    tokio::select! {
        result = terminal::watch(&cluster) => Ok(result?),
        _ = interruption.wait() => Ok(()),
    }
}

//! The `link-proxy` binary, which forwards the connections within a cluster (its links) so that faults can delay or
//! break them. It runs in the cluster directory.

use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;

use clap::Parser;
use squall_server::flags::{LinkProxyFlags, ProcessFlags};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

use crate::cluster::Cluster;
use crate::links::Proxy;
use crate::process::Lifetime;

/// Forwards the connections between the processes of a cluster, and can delay or break them.
#[derive(Debug, Parser)]
#[command(name = "link-proxy", version)]
struct Arguments {
    #[command(flatten)]
    link_proxy: LinkProxyFlags,

    #[command(flatten)]
    process: ProcessFlags,
}

/// Parses the command line and runs the proxy.
#[must_use]
pub fn main() -> ExitCode {
    let arguments = Arguments::parse();
    squall_server::run(&arguments.process, |stopping| Box::pin(run(arguments.link_proxy, stopping)))
}

async fn run(flags: LinkProxyFlags, stopping: CancellationToken) -> anyhow::Result<()> {
    let proxy = Arc::new(Proxy::default());
    // SIGHUP means that an API server was added. Register the handler first, because that may happen at any time.
    let mut reload = signal(SignalKind::hangup())?;
    squall_server::faults::serve(&flags.faults, proxy.clone())?;
    tracing::info!(name = flags.name, "started");
    let connect = || Cluster::open(Path::new("."), Lifetime::Detached)?.connect_links(&proxy);
    connect()?;
    loop {
        tokio::select! {
            // Existing links keep working even if new ones fail.
            _ = reload.recv() => connect().unwrap_or_else(|error| tracing::error!("{error:#}")),
            () = stopping.cancelled() => return Ok(()),
        }
    }
}

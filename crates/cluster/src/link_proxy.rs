//! The `link-proxy` binary, which forwards the connections within a cluster (its links) so that faults can delay or
//! break them. It runs in the cluster directory.

use std::path::Path;
use std::pin::Pin;
use std::process::ExitCode;
use std::sync::Arc;

use clap::Parser;
use squall_platform::net::UnixListener;
use squall_platform::process::resolve;
use squall_server::flags::{LinkProxyFlags, ProcessFlags};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio_util::sync::CancellationToken;

use crate::cluster::Cluster;
use crate::cluster_dir::RELOAD_LINKS;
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

/// Runs the proxy as a simulated process.
#[must_use]
pub fn simulated() -> Pin<Box<dyn Future<Output = u8>>> {
    squall_server::simulate(|arguments: Arguments, stopping| Box::pin(run(arguments.link_proxy, stopping)))
}

async fn run(flags: LinkProxyFlags, stopping: CancellationToken) -> anyhow::Result<()> {
    let proxy = Arc::new(Proxy::default());
    // Listen for reloads first, because a member may be added at any time.
    let mut reload = Reloads::listen()?;
    squall_server::faults::serve(&flags.faults, proxy.clone())?;
    tracing::info!(name = flags.name, "started");
    let connect = || Cluster::open(&resolve("."), Lifetime::Detached)?.connect_links(&proxy);
    connect()?;
    loop {
        tokio::select! {
            // Existing links keep working even if new ones fail.
            () = reload.next() => connect().unwrap_or_else(|error| tracing::error!("{error:#}")),
            () = stopping.cancelled() => return Ok(()),
        }
    }
}

/// The source of notifications that a member was added.
enum Reloads {
    Hangups(Signal),
    /// A simulation has no signals.
    Connections(UnixListener),
}

impl Reloads {
    fn listen() -> std::io::Result<Self> {
        if squall_platform::is_simulated() {
            UnixListener::bind(Path::new(RELOAD_LINKS)).map(Self::Connections)
        } else {
            signal(SignalKind::hangup()).map(Self::Hangups)
        }
    }

    async fn next(&mut self) {
        match self {
            Self::Hangups(hangups) => hangups.recv().await.unwrap_or_default(),
            Self::Connections(listener) => drop(listener.accept().await),
        }
    }
}

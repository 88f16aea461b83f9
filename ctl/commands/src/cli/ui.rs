//! The flags of `squall ui` and `squall watch`.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Args;
use squall_cluster::own_name;
use squall_lab::help::examples_below;

use super::why::ContainerOutputArgs;

#[derive(Debug, Args)]
#[command(after_help = format!("Press q to quit. \"{} ui\" shows a more detailed view in a browser.", own_name()))]
pub struct WatchArgs {
    #[command(flatten)]
    pub container_output: ContainerOutputArgs,
}

#[derive(Debug, Default, Args)]
#[command(after_help = examples_below(
    "The UI has cluster-admin permissions. Each login link works once, in one browser; a new link is printed after \
     each use.\n\nTo connect from another machine: ssh -L 8080:127.0.0.1:8080 HOST",
    &["ui", "ui --port 8080", "ui --share 192.168.1.5:8080", "ui .squall/data/apiserver-0/journal --revision 500"],
))]
pub struct UiArgs {
    /// Show the history recorded in this journal instead of a running cluster
    ///
    /// Each apiserver records every change in a journal. Pass a journal directory or a single journal file.
    pub journal: Option<PathBuf>,
    /// Store revision (resourceVersion) to show first [default: the latest]
    #[arg(long)]
    pub revision: Option<u64>,
    /// Port to listen on, on 127.0.0.1 only [default: any free port]
    #[arg(long, default_value_t = 0, hide_default_value = true)]
    pub port: u16,
    /// Also serve a read-only view at this address
    ///
    /// The connection is not encrypted.
    #[arg(long, value_name = "IP:PORT")]
    pub share: Option<SocketAddr>,
    #[command(flatten)]
    pub container_output: ContainerOutputArgs,
}

//! The flags of the verbs that show a cluster as a picture.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Args;
use squall_cluster::own_name;
use squall_lab::help::examples_below;

use super::cluster::DirArgs;

#[derive(Debug, Args)]
#[command(after_help = format!("Press q to end. \"{} ui\" shows the same on a web page, and more.", own_name()))]
pub struct WatchArgs {
    #[command(flatten)]
    pub dir: DirArgs,
}

#[derive(Debug, Args)]
#[command(after_help = examples_below(
    "The page has the rights of the cluster's admin. Its link works once, for one browser; then the next one is \
     printed.\n\nFrom another machine: ssh -L 8080:127.0.0.1:8080 HOST",
    &["ui", "ui --port 8080", "ui --share 192.168.1.5:8080", "ui .squall/data/apiserver-0/journal --revision 500"],
))]
pub struct UiArgs {
    /// Journal of an earlier run, to look at instead of a running cluster: a folder, or one file
    pub journal: Option<PathBuf>,
    /// Revision to begin with [default: the present]
    #[arg(long)]
    pub revision: Option<u64>,
    /// Port on 127.0.0.1 [default: any that is free]
    #[arg(long, default_value_t = 0, hide_default_value = true)]
    pub port: u16,
    /// Let others watch at this address of the machine. They can change nothing; the connection is not encrypted
    #[arg(long, value_name = "IP:PORT")]
    pub share: Option<SocketAddr>,
    #[command(flatten)]
    pub dir: DirArgs,
}

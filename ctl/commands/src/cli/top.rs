//! The flags of `squall top`.

use clap::{Args, Subcommand, ValueEnum};
use squall_lab::help::examples;

#[derive(Debug, Subcommand)]
pub enum TopCommand {
    /// Show the CPU and memory usage of pods
    #[command(aliases = ["pods", "po"], after_help = examples(&[
        "top pod",
        "top pod kubia-59d857b444-2z5qd --containers",
        "top pod -A --sort-by=cpu --sum",
    ]))]
    Pod(TopPodArgs),
    /// Show the CPU and memory usage of nodes
    #[command(aliases = ["nodes", "no"], after_help = examples(&["top node", "top node node-0"]))]
    Node(TopNodeArgs),
}

/// The resources to sort by.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum SortResource {
    /// CPU usage
    Cpu,
    /// Memory usage
    Memory,
}

#[derive(Debug, Args)]
pub struct TopPodArgs {
    /// Name of a pod
    #[arg(conflicts_with_all = ["selector", "field_selector"])]
    pub name: Option<String>,
    /// Filter pods by label selector
    #[arg(short = 'l', long)]
    pub selector: Option<String>,
    /// Filter pods by field selector
    #[arg(long)]
    pub field_selector: Option<String>,
    /// Show all namespaces
    #[arg(short = 'A', long)]
    pub all_namespaces: bool,
    /// Show each container
    #[arg(long)]
    pub containers: bool,
    /// Show the total usage of all pods
    #[arg(long)]
    pub sum: bool,
    /// Sort by usage, highest first
    #[arg(long, value_enum)]
    pub sort_by: Option<SortResource>,
    /// Omit the column headings
    #[arg(long)]
    pub no_headers: bool,
    /// Output format: wide, which adds the node of each pod
    #[arg(short, long)]
    pub output: Option<String>,
}

#[derive(Debug, Args)]
pub struct TopNodeArgs {
    /// Name of a node
    #[arg(conflicts_with = "selector")]
    pub name: Option<String>,
    /// Filter nodes by label selector
    #[arg(short = 'l', long)]
    pub selector: Option<String>,
    /// Sort by usage, highest first
    #[arg(long, value_enum)]
    pub sort_by: Option<SortResource>,
    /// Omit the column headings
    #[arg(long)]
    pub no_headers: bool,
}

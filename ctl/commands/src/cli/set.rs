//! The flags of `squall set`.

use clap::{Args, Subcommand};
use squall_lab::help::examples;

use super::kubectl_flags::on_by_default;
use super::{ChangeArgs, FileArgs};

#[derive(Debug, Subcommand)]
pub enum SetCommand {
    /// Set the images of containers
    #[command(after_help = examples(&[
        "set image deployment kubia nodejs=luksa/kubia:v2",
        "set image deployments --all '*=luksa/kubia:v2'",
    ]))]
    Image(SetArgs),
    /// Set the pod selector of services
    #[command(after_help = examples(&["set selector svc kubia app=kubia-v2"]))]
    #[command(mut_arg("recursive", on_by_default))]
    Selector(SetArgs),
    /// Set, remove or list the environment variables of containers
    #[command(after_help = examples(&[
        "set env deployment/kubia COLOR=blue SIZE-",
        "set env deployment/kubia --from=configmap/settings",
        "set env deployment/kubia --list",
    ]))]
    Env(SetEnvArgs),
    /// Set the resource requests and limits of containers
    #[command(after_help = examples(&[
        "set resources deployment kubia --requests=cpu=100m --limits=cpu=200m,memory=64Mi",
    ]))]
    Resources(SetResourcesArgs),
}

#[derive(Debug, Args)]
pub struct SetEnvArgs {
    #[command(flatten)]
    pub set: SetArgs,
    /// Variable to set, as KEY=VALUE, or to remove, as KEY-; - reads them from standard input; may be repeated
    #[arg(short, long, value_name = "KEY=VALUE")]
    pub env: Vec<String>,
    /// List the environment variables
    #[arg(long)]
    pub list: bool,
    /// Name of the containers, in which * matches any text
    #[arg(short, long, default_value = "*")]
    pub containers: String,
    /// Import variables from a config map or secret, like configmap/NAME
    #[arg(long)]
    pub from: Option<String>,
    /// Import only these keys with --from
    #[arg(long, value_delimiter = ',')]
    pub keys: Vec<String>,
    /// Prefix for the names of the variables that are set
    #[arg(long, default_value = "")]
    pub prefix: String,
    /// Overwrite existing values
    #[arg(long, default_value_t = true, num_args = 0..=1, default_missing_value = "true", require_equals = true, action = clap::ArgAction::Set)]
    pub overwrite: bool,
}

#[derive(Debug, Args)]
pub struct SetResourcesArgs {
    #[command(flatten)]
    pub set: SetArgs,
    /// Name of the containers, in which * matches any text
    #[arg(short, long, default_value = "*")]
    pub containers: String,
    /// Resource limits, as RESOURCE=AMOUNT,...
    #[arg(long, default_value = "")]
    pub limits: String,
    /// Resource requests, as RESOURCE=AMOUNT,...
    #[arg(long, default_value = "")]
    pub requests: String,
}

#[derive(Debug, Args)]
pub struct SetArgs {
    /// The object to change, followed by the values to set
    ///
    /// Select the object with TYPE NAME or TYPE/NAME, and pass each value as KEY=VALUE.
    pub args: Vec<String>,
    /// Filter by label selector
    #[arg(short = 'l', long)]
    pub selector: Option<String>,
    #[command(flatten)]
    pub files: FileArgs,
    /// Select all objects of the type
    #[arg(long)]
    pub all: bool,
    #[command(flatten)]
    pub change: ChangeArgs,
}

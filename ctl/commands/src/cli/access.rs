//! The flags of `squall auth`, and of commands that create roles, bindings and tokens.

use std::time::Duration;

use clap::{Args, Subcommand, ValueEnum};
use squall_lab::help::examples;

use super::write::CreationArgs;

/// The policy rule of a role.
#[derive(Debug, Args)]
pub struct RuleArgs {
    /// Comma-separated verbs to allow, like get,list,watch
    #[arg(long, value_delimiter = ',')]
    pub verb: Vec<String>,
    /// Comma-separated resources that the rule applies to, like pods,deployments.apps/scale
    #[arg(long, value_delimiter = ',')]
    pub resource: Vec<String>,
    /// Limit the rule to the object with this name; may be repeated
    #[arg(long)]
    pub resource_name: Vec<String>,
}

#[derive(Debug, Args)]
pub struct CreateRoleArgs {
    /// Name of the role
    pub name: String,
    #[command(flatten)]
    pub rule: RuleArgs,
    #[command(flatten)]
    pub creation: CreationArgs,
}

#[derive(Debug, Args)]
pub struct CreateClusterRoleArgs {
    /// Name of the role
    pub name: String,
    #[command(flatten)]
    pub rule: RuleArgs,
    /// Comma-separated non-resource URLs to allow, like /healthz
    #[arg(long, value_delimiter = ',')]
    pub non_resource_url: Vec<String>,
    /// Aggregate the rules of the ClusterRoles that have these labels (KEY=VALUE)
    #[arg(long, conflicts_with_all = ["verb", "resource", "resource_name", "non_resource_url"])]
    pub aggregation_rule: Option<String>,
    #[command(flatten)]
    pub creation: CreationArgs,
}

#[derive(Debug, Args)]
pub struct CreateBindingArgs {
    /// Name of the binding
    pub name: String,
    /// ClusterRole to grant
    #[arg(long)]
    pub clusterrole: Option<String>,
    /// Role to grant
    #[arg(long)]
    pub role: Option<String>,
    /// User to grant the role to; may be repeated
    #[arg(long)]
    pub user: Vec<String>,
    /// Group to grant the role to; may be repeated
    #[arg(long)]
    pub group: Vec<String>,
    /// Service account to grant the role to, as NAMESPACE:NAME; may be repeated
    #[arg(long)]
    pub serviceaccount: Vec<String>,
    #[command(flatten)]
    pub creation: CreationArgs,
}

#[derive(Debug, Args)]
pub struct CreateTokenArgs {
    /// Name of the service account
    pub name: String,
    /// Lifetime of the token, at least 10m [default: 1h]
    #[arg(long, value_name = "DURATION", value_parser = squall_api::duration::parse)]
    pub duration: Option<Duration>,
    /// Audience of the token; may be repeated [default: the apiserver]
    #[arg(long)]
    pub audience: Vec<String>,
    /// Kind of the object to bind the token to: Pod, Secret or Node
    #[arg(long, requires = "bound_object_name")]
    pub bound_object_kind: Option<String>,
    /// Name of the object to bind the token to
    ///
    /// The token becomes invalid when the object is deleted.
    #[arg(long, requires = "bound_object_kind")]
    pub bound_object_name: Option<String>,
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<TokenOutput>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum TokenOutput {
    /// The full apiserver response
    Json,
    /// A kubeconfig that authenticates as the service account
    Kubeconfig,
}

#[derive(Debug, Subcommand)]
pub enum AuthCommand {
    /// Check whether an action is allowed
    ///
    /// Prints "yes" and exits with 0, or prints "no" and exits with 1.
    #[command(name = "can-i", after_help = examples(&[
        "auth can-i create pods",
        "auth can-i get deployments --subresource=scale -n kube-system",
        "auth can-i delete node node-0",
        "auth can-i --list",
    ]))]
    CanI(CanIArgs),
    /// Show your user name and groups, as the apiserver sees them
    Whoami(WhoamiArgs),
}

#[derive(Debug, Clone, Args)]
pub struct CanIArgs {
    /// Verb to check, like get, list, watch, create, update, patch, delete or deletecollection
    #[arg(required_unless_present = "list")]
    pub verb: Option<String>,
    /// Resource (pods), object (pods/kubia) or non-resource URL (/metrics)
    #[arg(required_unless_present = "list")]
    pub resource: Option<String>,
    /// Check access to only the object with this name
    pub name: Option<String>,
    /// Subresource to check, like log or scale
    #[arg(long, conflicts_with = "list")]
    pub subresource: Option<String>,
    /// Check all namespaces
    #[arg(short = 'A', long)]
    pub all_namespaces: bool,
    /// List all actions that are allowed in the namespace
    #[arg(long, conflicts_with_all = ["verb", "resource", "name", "quiet", "all_namespaces"])]
    pub list: bool,
    /// Print nothing, only set the exit code
    #[arg(short, long)]
    pub quiet: bool,
}

#[derive(Debug, Clone, Args)]
pub struct WhoamiArgs {
    /// Output format: json
    #[arg(short, long)]
    pub output: Option<String>,
}

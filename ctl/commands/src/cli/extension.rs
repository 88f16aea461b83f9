//! What the full command line adds to this crate. The `ctl` binary runs without it.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use clap::ArgMatches;
use futures_util::future::LocalBoxFuture;
use squall_kubeconfig::{Connection, Target, Warnings};
use squall_sweep::subject::Manifests;

use super::Global;
use crate::failure::Failure;

/// Runs the tool with this name.
type RunTool = for<'a> fn(&'a str, &'a Global, &'a ArgMatches) -> LocalBoxFuture<'a, Result<(), Failure>>;
/// Prepares a connection with a timeout for each request.
type Connect = fn(&Target, Option<Duration>, Warnings) -> anyhow::Result<Arc<dyn Connection>>;
/// Loads manifests with their stand-ins. The second argument is the namespace of the objects that name none.
type LoadManifests = for<'a> fn(&'a [PathBuf], &'a str) -> LocalBoxFuture<'a, Result<Manifests, Failure>>;

/// The entry points of the code that a local cluster does not need.
#[derive(Debug)]
pub struct Extension {
    /// Adds its arguments to the command of a tool, such as `test`.
    pub add_arguments: fn(clap::Command) -> clap::Command,
    pub run_tool: RunTool,
    /// The client for clusters other than Squall's.
    pub connect: Connect,
    /// The loader of `test`, for a sweep.
    pub load_manifests: LoadManifests,
}

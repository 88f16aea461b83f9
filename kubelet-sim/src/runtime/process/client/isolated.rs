//! Runs a client, such as a controller, that keeps everything but the host's network.
//!
//! The program gets the [network of a sandbox](squall_sandbox::network_only), with routes only to its cluster. The
//! [`NetProxy`] of pods serves that network, and makes the program's own ports reachable at the host's `127.0.0.1`.

use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsFd;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::Arc;

use anyhow::Context;
use squall_sandbox::netlink::Route;
use squall_sandbox::network_only::{self, ADDRESS};
use squall_server::flags::IsolateFlags;

use super::sandbox_failure;
use crate::runtime::process::net_proxy::{ALIASES, NetProxy, Owner};

/// Becomes the program. Standard input is the writing end of a pipe, which gets the error if the program cannot start.
/// Otherwise the pipe closes when the program starts.
pub fn run_isolated(flags: &IsolateFlags) -> anyhow::Result<()> {
    let mut errors = File::from(io::stdin().as_fd().try_clone_to_owned()?);
    execute(flags).or_else(|error| write!(errors, "{error:#}").context("reporting an error"))
}

fn execute(flags: &IsolateFlags) -> anyhow::Result<()> {
    let proxy_flags = IsolateFlags { network: flags.network.clone(), args: Vec::new() };
    network_only::enter(proxy_flags.to_args()).map_err(|error| sandbox_failure(&error))?;
    let Some((program, args)) = flags.args.split_first() else { return Ok(()) };
    let empty_input = io::pipe()?.0;
    Err(Command::new(program).args(args).stdin(empty_input).exec()).with_context(|| format!("starting {program:?}"))
}

/// Serves the network of the program that has started this process. Runs until it is killed, because the children of
/// the program may outlive the program.
pub fn run_proxy(flags: &IsolateFlags) -> anyhow::Result<()> {
    squall_server::raise_soft_file_limit().context("raising the limit on open files")?;
    let routes = flags.network.iter().map(|range| Route { network: range.network(), prefix_len: range.prefix_len() });
    let routes = Vec::from_iter(routes.chain([ALIASES]));
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
        let proxy = network_only::attach(&routes, |network, sockets| {
            NetProxy::open(Owner::Client(flags.network.clone()), ADDRESS, sockets, Arc::new(move || network.sockets()))
        })?;
        match proxy.as_ref().map(NetProxy::register_program) {
            Some(_program) => std::future::pending().await,
            None => Ok(()),
        }
    })
}

//! The program `kubelet-sim`: a kubelet, or the runtime beside it.

use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Parser, Subcommand};
use squall_process::flags::{KubeletFlags, ProcessFlags, RuntimeFlags};

use crate::agent::run_agent;
use crate::catalogue::Catalogue;
use crate::crowd::run_crowd;
use crate::keeper;
use crate::runtime::run_runtime;

/// A simulated node.
#[derive(Debug, Parser)]
#[command(name = "kubelet-sim", version)]
struct Arguments {
    #[command(subcommand)]
    role: Role,
}

#[derive(Debug, Subcommand)]
enum Role {
    /// Run the kubelet, which manages the pods of its node and reports on them, or those of many nodes
    Agent {
        #[command(flatten)]
        agent: KubeletFlags,
        #[command(flatten)]
        process: ProcessFlags,
    },
    /// Run the runtime, which runs the containers and forwards connections to services
    Runtime {
        #[command(flatten)]
        runtime: RuntimeFlags,
        #[command(flatten)]
        process: ProcessFlags,
    },
    /// Check whether an image catalogue is valid
    CheckImages {
        /// Image catalogue in YAML
        file: PathBuf,
    },
    /// Keep the real programs of the runtime at standard input
    #[command(hide = true)]
    Keeper,
    /// Become one of them
    #[command(hide = true)]
    Enter,
}

/// Does what the command line says.
#[must_use]
pub fn main() -> ExitCode {
    match Arguments::parse().role {
        Role::Agent { agent, process } => squall_process::run(&process, |stopping| match agent.nodes.clone() {
            Some(nodes) => run_crowd(agent, nodes.0, stopping),
            None => run_agent(agent, stopping),
        }),
        Role::Runtime { runtime, process } => squall_process::run(&process, |stopping| run_runtime(runtime, stopping)),
        Role::CheckImages { file } => told(Catalogue::load(Some(&file)).map(drop)),
        Role::Keeper => told(keeper::keep()),
        Role::Enter => told(keeper::enter()),
    }
}

fn told(result: anyhow::Result<()>) -> ExitCode {
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            // If writing fails, there is nowhere else to report it.
            drop(writeln!(std::io::stderr(), "{error:#}"));
            ExitCode::FAILURE
        }
    }
}

//! The command line of the `kubelet-sim` binary, which runs a kubelet or its runtime.

use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, bail};
use clap::{Parser, Subcommand};
use futures_util::future::LocalBoxFuture;
use squall_platform::process::resolve;
use squall_server::Work;
use squall_server::flags::{ClientFlags, IsolateFlags, KubeletFlags, ProcessFlags, RuntimeFlags};
use tokio_util::sync::CancellationToken;

use crate::agent::run_agent;
use crate::catalog::Catalog;
use crate::multi_node::run_multi_node;
use crate::runtime::{SandboxFeature, check_sandbox, run_client, run_isolated, run_proxy};
use crate::runtime_process::run_runtime;

const EXAMPLE: &str = r#""ctl cluster up" starts all processes of a cluster. To start this one by hand, run
"ctl cluster certificates . --apiservers 1" in an empty directory, and then:

  kubelet-sim runtime --socket node-0.sock &
  kubelet-sim agent --node node-0 --pod-cidr 127.63.64.0/24 --runtime node-0.sock \
    --apiserver https://127.63.48.1:6443 \
    --ca pki/ca.crt --cert pki/kubelet-0.crt --key pki/kubelet-0.key"#;

/// A simulated node, which runs pods and probes them.
#[derive(Debug, Parser)]
#[command(name = "kubelet-sim", version, after_help = EXAMPLE, arg_required_else_help = true)]
struct Arguments {
    #[command(subcommand)]
    role: Role,
}

#[derive(Debug, Subcommand)]
enum Role {
    /// Run the kubelet, which manages the pods of one or many nodes and reports their status
    Agent {
        #[command(flatten)]
        agent: KubeletFlags,
        #[command(flatten)]
        process: ProcessFlags,
    },
    /// Run the container runtime, which runs containers and proxies connections to Services
    Runtime {
        #[command(flatten)]
        runtime: RuntimeFlags,
        #[command(flatten)]
        process: ProcessFlags,
    },
    /// Validate an image catalog
    CheckImages {
        /// Path to the image catalog (YAML)
        file: PathBuf,
    },
    /// Try a feature of the sandbox on this host
    #[command(hide = true)]
    CheckSandbox { feature: SandboxFeature },
    /// Remove a directory that contains files of a container's users
    #[command(hide = true)]
    RemoveFiles { dir: PathBuf },
    /// Run a program as a confined client of a cluster
    #[command(hide = true)]
    Client(ClientFlags),
    /// Execute a program in a network from which it reaches only a cluster
    #[command(hide = true)]
    Isolate(IsolateFlags),
    /// Connect such a network to the cluster (started by "isolate")
    #[command(hide = true)]
    Proxy(IsolateFlags),
    /// Run the sandbox supervisor for the runtime connected to standard input
    #[command(hide = true)]
    Supervisor,
    /// Enter a sandbox and execute a program (started by the supervisor)
    #[command(hide = true)]
    Enter,
}

/// Parses the command line and runs the subcommand.
#[must_use]
pub fn main() -> ExitCode {
    match Arguments::parse().role {
        Role::Agent { agent, process } => squall_server::run(&process, |stopping| run_kubelet(agent, stopping)),
        Role::Runtime { runtime, process } => squall_server::run(&process, |stopping| run_runtime(runtime, stopping)),
        Role::CheckImages { file } => exit_code(Catalog::load(Some(&file)).map(drop)),
        Role::CheckSandbox { feature } => exit_code(check_sandbox(feature)),
        Role::RemoveFiles { dir } => {
            exit_code(squall_sandbox::remove_dir_all(&dir).with_context(|| format!("removing {}", dir.display())))
        }
        Role::Client(flags) => run_client(&flags).map_or_else(|error| exit_code(Err(error)), ExitCode::from),
        Role::Isolate(flags) => exit_code(run_isolated(&flags)),
        Role::Proxy(flags) => exit_code(run_proxy(&flags)),
        Role::Supervisor => exit_code(squall_sandbox::run_supervisor()),
        Role::Enter => exit_code(squall_sandbox::enter()),
    }
}

/// Like [`main`], for a simulated process.
#[must_use]
pub fn simulated() -> LocalBoxFuture<'static, u8> {
    squall_server::simulate(|arguments: Arguments, stopping| match arguments.role {
        Role::Agent { agent, .. } => run_kubelet(agent, stopping),
        Role::Runtime { runtime, .. } => run_runtime(runtime, stopping),
        Role::CheckImages { file } => Box::pin(async move { Catalog::load(Some(&resolve(file))).map(drop) }),
        Role::CheckSandbox { .. }
        | Role::RemoveFiles { .. }
        | Role::Client(_)
        | Role::Isolate(_)
        | Role::Proxy(_)
        | Role::Supervisor
        | Role::Enter => Box::pin(async { bail!("the sandbox cannot run in a simulation") }),
    })
}

fn run_kubelet(flags: KubeletFlags, stopping: CancellationToken) -> Work {
    match flags.nodes.clone() {
        Some(nodes) => run_multi_node(flags, nodes.0, stopping),
        None => run_agent(flags, stopping),
    }
}

fn exit_code(result: anyhow::Result<()>) -> ExitCode {
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            // If writing fails, there is nowhere else to report it.
            drop(writeln!(std::io::stderr(), "{error:#}"));
            ExitCode::FAILURE
        }
    }
}

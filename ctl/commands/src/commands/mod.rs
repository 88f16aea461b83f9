//! The command implementations, one module each.

mod api_resources;
mod apply;
mod auth;
mod autoscale;
mod change_cause;
mod chaos;
mod cluster;
mod config;
mod create;
mod delete;
mod demo;
mod describe;
mod diff;
mod doctor;
mod edit;
mod events;
mod explain;
mod expose;
mod fault;
mod get;
mod grpc;
mod history;
mod image;
mod link;
mod logs;
mod metadata;
mod node;
mod patch;
mod replace;
mod rolling_update;
mod rollout;
mod run;
mod scale;
mod set;
mod snapshot;
mod soak;
mod top;
mod ui;
mod version;
mod wait;
mod watch;
mod why;

use std::path::Path;

use squall_cluster::own_name;
use squall_lab::runner::Backend;
use squall_platform::is_simulated;

use crate::cli::{
    self, ChangeCommand, ChaosCommand, Cli, Command, Global, ReadCommand, RolloutCommand, Scope, ToolArgs,
    not_in_this_build,
};
use crate::cluster_selection::{local_cluster, select};
use crate::context::{Context, FIELD_MANAGER};
use crate::failure::{EXIT_USAGE, Failure};
use crate::output::{line_error, text};

/// Runs a command.
pub async fn run(mut cli: Cli) -> Result<(), Failure> {
    if let Some(name) = linux_command(&cli.command) {
        require_linux(name)?;
    }
    crate::run_cluster::confine(&mut cli.global)?;
    select(&mut cli)?.iter().for_each(|note| line_error(note));
    let Cli { command, global } = cli;
    if global.scope != Scope::Api || is_simulated() || matches!(command, Command::Ui(_) | Command::Watch(_)) {
        return Box::pin(dispatch(command, &global)).await;
    }
    tokio::select! {
        result = Box::pin(dispatch(command, &global)) => result,
        never = Box::pin(fault::notice::warn_while_cut_off(&global)) => match never {},
    }
}

async fn dispatch(command: Command, global: &Global) -> Result<(), Failure> {
    let namespace = global.namespace.as_deref();
    match command {
        Command::Bench(args) => tool("bench", global, args).await,
        Command::Chaos(command) => chaos::run(global, command).await,
        Command::Fault(command) => fault::run(command, &local_cluster(global)?.dir, namespace).await,
        Command::Soak(args) => soak::run(args).await,
        Command::Test(args) => tool("test", global, args).await,
        Command::Explore(args) => tool("explore", global, args).await,
        Command::Envtest(args) => tool("envtest", global, args).await,
        Command::Doctor(args) => doctor::run(&args),
        Command::Demo(args) => demo::run(args).await,
        Command::Ui(args) => ui::run(global, args).await,
        Command::Watch(args) => watch::run(global, args.container_output.selected()).await,
        Command::Cluster(command) => cluster::run(command, &local_cluster(global)?, namespace).await,
        Command::Snapshot(command) => snapshot::run(global, command).await,
        Command::Grpc(command) => grpc::run(global, command).await,
        Command::Image(command) => image::run(command),
        Command::Explain(args) => explain::run(global, &args).await,
        Command::ApiResources(args) => api_resources::run(global, &args).await,
        Command::Version(args) => version::run(global, args).await,
        Command::Config(command) => config::run(global, command),
        Command::Link { dir } => link::run(&dir),
        Command::Completion { shell } => completion(shell, cli::command(global.extension)),
        Command::ManPages { dir } => man_pages(&dir, cli::command(global.extension)),
        Command::Read(command) => read(&Context::find(global).await?, command).await,
        Command::Change(command) => change(global, command).await,
    }
}

async fn tool(name: &str, global: &Global, ToolArgs(matches): ToolArgs) -> Result<(), Failure> {
    match global.extension {
        Some(extension) => (extension.run_tool)(name, global, &matches).await,
        None => Err(Failure::error(not_in_this_build(&format!("the command {name:?}"))).with_code(EXIT_USAGE)),
    }
}

/// Refuses a command on systems other than Linux.
pub fn require_linux(command: &str) -> Result<(), Failure> {
    let refusal = |error| Failure::error(error).with_code(EXIT_USAGE);
    squall_platform::linux::require(&format!("\"{} {command}\"", own_name())).map_err(refusal)
}

/// Returns the name of a command that needs a cluster of real processes.
fn linux_command(command: &Command) -> Option<&'static str> {
    Some(match command {
        Command::Bench(_) => "bench",
        Command::Cluster(_) => "cluster",
        Command::Envtest(_) => "envtest",
        Command::Explore(_) => "explore",
        Command::Fault(_) => "fault",
        Command::Soak(_) => "soak",
        Command::Ui(_) => "ui",
        Command::Chaos(ChaosCommand::Run(args)) if args.backend == Backend::Processes => {
            "chaos run --backend processes"
        }
        Command::Chaos(ChaosCommand::Sweep(args)) if args.backend == Some(Backend::Processes) => {
            "chaos sweep --backend processes"
        }
        Command::Chaos(ChaosCommand::Sweep(args)) if args.ui => "chaos sweep --ui",
        Command::Chaos(ChaosCommand::Random(args)) if args.backend == Backend::Processes => {
            "chaos random --backend processes"
        }
        _ => return None,
    })
}

async fn read(context: &Context, command: ReadCommand) -> Result<(), Failure> {
    match command {
        ReadCommand::Get(args) => get::run(&context.as_of(args.at.as_deref()).await?, args).await,
        ReadCommand::Describe(args) => describe::run(&context.as_of(args.at.as_deref()).await?, args).await,
        ReadCommand::History(args) => history::run(context, args).await,
        ReadCommand::Why(args) => why::run(context, args).await,
        ReadCommand::Events(args) => events::run(context, args).await,
        ReadCommand::Logs(args) => logs::run(context, args).await,
        ReadCommand::Wait(args) => wait::run(context, args).await,
        ReadCommand::Diff(args) => diff::run(context, args).await,
        ReadCommand::Top(command) => top::run(context, command).await,
        ReadCommand::Auth(command) => auth::run(context, command).await,
    }
}

async fn change(global: &Global, command: ChangeCommand) -> Result<(), Failure> {
    // Report argument errors before connecting to a cluster.
    if let ChangeCommand::RollingUpdate(args) = &command {
        rolling_update::check(args)?;
    }
    let mut context = Context::find(global).await?;
    context.client = context.client.with_field_manager(field_manager(&command));
    let context = &context;
    match command {
        ChangeCommand::Create(args) => create::run(context, args).await,
        ChangeCommand::Apply(args) => apply::run(context, args).await,
        ChangeCommand::Replace(args) => replace::run(context, args).await,
        ChangeCommand::Delete(args) => delete::run(context, args).await,
        ChangeCommand::Edit(args) => edit::run(context, args).await,
        ChangeCommand::Scale(args) => scale::run(context, args).await,
        ChangeCommand::Set(command) => set::run(context, command).await,
        ChangeCommand::Run(args) => run::run(context, args).await,
        ChangeCommand::Expose(args) => expose::run(context, args).await,
        ChangeCommand::Autoscale(args) => autoscale::run(context, args).await,
        ChangeCommand::Patch(args) => patch::run(context, args).await,
        ChangeCommand::Label(args) => metadata::run(context, metadata::MetadataField::Label, args).await,
        ChangeCommand::Annotate(args) => metadata::run(context, metadata::MetadataField::Annotation, args).await,
        ChangeCommand::Rollout(command) => rollout::run(context, command).await,
        ChangeCommand::RollingUpdate(args) => rolling_update::run(context, args).await,
        ChangeCommand::Cordon(args) => node::cordon(context, args, node::Scheduling::Stopped).await,
        ChangeCommand::Uncordon(args) => node::cordon(context, args, node::Scheduling::Allowed).await,
        ChangeCommand::Drain(args) => node::drain(context, args).await,
        ChangeCommand::Taint(args) => node::taint(context, args).await,
    }
}

/// Returns the field manager that kubectl has in a command. With the same one, a user can alternate between the clients.
const fn field_manager(command: &ChangeCommand) -> &'static str {
    match command {
        ChangeCommand::Create(_) => "kubectl-create",
        ChangeCommand::Replace(_) => "kubectl-replace",
        ChangeCommand::Edit(_) => "kubectl-edit",
        ChangeCommand::Set(_) => "kubectl-set",
        ChangeCommand::Run(_) => "kubectl-run",
        ChangeCommand::Expose(_) => "kubectl-expose",
        ChangeCommand::Autoscale(_) => "kubectl-autoscale",
        ChangeCommand::Patch(_) => "kubectl-patch",
        ChangeCommand::Label(_) => "kubectl-label",
        ChangeCommand::Annotate(_) => "kubectl-annotate",
        ChangeCommand::Taint(_) => "kubectl-taint",
        ChangeCommand::Rollout(RolloutCommand::Pause(_) | RolloutCommand::Resume(_) | RolloutCommand::Restart(_)) => {
            "kubectl-rollout"
        }
        ChangeCommand::Apply(_)
        | ChangeCommand::Delete(_)
        | ChangeCommand::Scale(_)
        | ChangeCommand::Rollout(_)
        | ChangeCommand::RollingUpdate(_)
        | ChangeCommand::Cordon(_)
        | ChangeCommand::Uncordon(_)
        | ChangeCommand::Drain(_) => FIELD_MANAGER,
    }
}

fn completion(shell: clap_complete::Shell, mut command: clap::Command) -> Result<(), Failure> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command, own_name(), &mut script);
    text(&String::from_utf8_lossy(&script));
    Ok(())
}

/// Writes a man page for the binary and for each of its commands.
fn man_pages(dir: &Path, command: clap::Command) -> Result<(), Failure> {
    std::fs::create_dir_all(dir)
        .and_then(|()| clap_mangen::generate_to(command, dir))
        .map_err(|error| Failure::error(format!("writing to {}: {error}", dir.display())))
}

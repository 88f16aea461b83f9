//! `squall fault`: injects faults into a running cluster.

mod follower;

use std::path::Path;
use std::time::Duration;

use futures_util::future::join_all;
use serde_json::json;
use squall_api::manifest;
use squall_cluster::{Cluster, Lifetime, own_name};
use squall_lab::faults::chaos_mesh::{self, Experiment};
use squall_lab::faults::manual::{self, HealResult, InjectedFault};
use squall_lab::faults::manual_log::FaultLog;
use squall_lab::faults::{Commands, Fault, FaultContext};
use tokio::sync::Mutex;

use crate::cli::{ExperimentArgs, FaultCommand, FaultFlags, FaultListArgs, HealArgs, InjectArgs};
use crate::failure::{EXIT_USAGE, Failure};
use crate::interruption::Interruption;
use crate::output::{line, line_error, print_cells, text};

/// Runs a command.
pub async fn run(command: FaultCommand, dir: &Path, namespace: Option<&str>) -> Result<(), Failure> {
    let namespace = namespace.unwrap_or("default");
    match command {
        FaultCommand::Inject(InjectArgs { fault, flags }) => inject(&fault, flags, dir, namespace).await,
        FaultCommand::Disk(args) => {
            let InjectArgs { fault, flags } = args.into();
            inject(&fault, flags, dir, namespace).await
        }
        FaultCommand::Apply(args) => apply(&args, dir, namespace).await,
        FaultCommand::Follow { fault, flags } => {
            inject_here(&serde_json::from_str(&fault).map_err(Failure::error)?, flags, dir, namespace).await
        }
        FaultCommand::List(args) => list(&args, dir).await,
        FaultCommand::Heal(args) => heal(&args, dir).await,
    }
}

fn open(dir: &Path) -> Result<Cluster, Failure> {
    // Members restarted by these commands keep running after the command exits.
    Ok(Cluster::open(dir, Lifetime::Detached)?)
}

async fn apply(args: &ExperimentArgs, dir: &Path, namespace: &str) -> Result<(), Failure> {
    let experiments =
        chaos_mesh::read(&args.filename).map_err(|problem| Failure::error(problem).with_code(EXIT_USAGE))?;
    if args.dry_run {
        let step = |it: &Experiment| json!({"fault": it.fault, "name": it.name, "for": it.duration.map(squall_api::duration::format)});
        let mut steps = experiments.iter().map(step).collect();
        manifest::remove_nulls(&mut steps);
        text(&manifest::to_yaml(&steps));
        return Ok(());
    }
    let injections = experiments.iter().map(|Experiment { name, fault, duration }| {
        let name = Some(name.clone()).filter(|name| !name.is_empty());
        inject(fault, FaultFlags { name, duration: *duration }, dir, namespace)
    });
    Failure::all(join_all(injections).await.into_iter().filter_map(Result::err).collect())
}

/// Injects a fault, and heals it if it has a duration.
pub async fn inject(fault: &Fault, flags: FaultFlags, dir: &Path, namespace: &str) -> Result<(), Failure> {
    fault.check().map_err(|problem| Failure::usage("fault", &problem))?;
    if fault.follows_pods() && flags.duration.is_none() {
        return follower::start(fault, &flags, dir, namespace).await;
    }
    inject_here(fault, flags, dir, namespace).await
}

async fn inject_here(fault: &Fault, flags: FaultFlags, dir: &Path, namespace: &str) -> Result<(), Failure> {
    let cluster = open(dir)?;
    let before = manual::active_faults(&cluster).await;
    let name = flags.name.unwrap_or_else(|| manual::unused_name(&cluster, fault, &before));
    // A link proxy knows a client only by the addresses in this kubeconfig.
    let proxied_kubeconfig = cluster.options().links.then(|| cluster.client_kubeconfig(0)).transpose()?;
    let log = FaultLog::of(cluster.dir());
    let client = cluster.client()?;
    let commands = Commands::default();
    let cluster = Mutex::new(cluster);
    let target = FaultContext { cluster: &cluster, client: &client, commands: &commands, slot: 0, namespace };
    // The follower of a fault that was just healed must not clean up a new one with the same name.
    let id = if fault.is_on_pods() { format!("{name}/{}", fastrand::u32(..)) } else { name.clone() };
    let mut active = fault.inject(&id, &target).await?;
    log.started(&id, fault, &active).unwrap_or_else(warn);
    let remark = if fault.is_on_pods() && active.victims().is_empty() { " (no pod matches yet)" } else { "" };
    line(&format!("{name}: {fault}{remark}"));
    if fault.needs_links() && active.victims().is_empty() {
        line_error("warning: the fault has no effect, because both ends are the same member");
    }
    if let Some(kubeconfig) = proxied_kubeconfig.filter(|_| fault.is_on_client_link()) {
        line_error(&format!(
            "note: this cluster has a link proxy (--links), so the fault affects only clients with the kubeconfig {}",
            kubeconfig.display()
        ));
    }
    if flags.duration.is_none() && !fault.needs_polling() && !fault.is_on_pods() {
        return Ok(manual::record_fault_name(&*cluster.lock().await, &name, &before).await?);
    }
    let mut interruption = Interruption::listen()?;
    if flags.duration.is_none() && fault.needs_polling() {
        line_error("the fault is active until you press Ctrl-C");
    }
    let mut is_healed = false;
    // An interruption heals the fault early.
    let end = async {
        tokio::select! {
            _ = tokio::time::timeout(flags.duration.unwrap_or(Duration::MAX), interruption.wait()) => {}
            () = follower::healed(dir, &id), if fault.follows_pods() => is_healed = true,
        }
    };
    active.poll_during(&target, end).await;
    let (victims, harm) = (active.victims(), active.harm());
    let receipt = active.heal(&target).await?;
    log.summarize(&id, victims, harm, receipt.clone()).unwrap_or_else(warn);
    if is_healed {
        line(&format!("{name} was ended by another command"));
        return Ok(());
    }

    let ending = if fault.is_on_pods() && !fault.follows_pods() { "done" } else { "healed" };
    let no_effect = if receipt.took_effect || receipt.failed { "" } else { "no effect: " };
    line(&format!("{name} {ending}: {no_effect}{}", receipt.text));
    Ok(())
}

async fn list(args: &FaultListArgs, dir: &Path) -> Result<(), Failure> {
    let found = manual::active_faults(&open(dir)?).await;
    if args.output.is_some() {
        line(&serde_json::to_string_pretty(&found).map_err(Failure::error)?);
        return Ok(());
    }
    if found.is_empty() {
        line("no active faults");
        return Ok(());
    }
    let mut cells = vec![["NAME", "MEMBER", "FAULT", "EFFECT"].map(str::to_owned).to_vec()];
    cells.extend(found.into_iter().map(|fault| match fault.is_on_pods {
        true => vec![fault.shown_name(), "pods".to_owned(), fault.text, fault.receipt],
        false => vec![fault.name, fault.member.to_string(), fault.text, fault.receipt],
    }));
    print_cells(&cells, 3);
    Ok(())
}

async fn heal(args: &HealArgs, dir: &Path) -> Result<(), Failure> {
    let mut cluster = open(dir)?;
    let healed = manual::heal(&mut cluster, args.name.as_deref()).await;
    if healed.is_empty()
        && let Some(name) = &args.name
    {
        return Err(Failure::error(format!(
            "no fault named {name:?}; use \"{} fault list\" to list the active faults",
            own_name()
        )));
    }
    let mut failures = Vec::new();
    for HealResult { fault, receipt } in healed {
        let name = fault.shown_name();
        let InjectedFault { text, member, .. } = fault;
        match receipt {
            Ok(receipt) if receipt.is_empty() => line(&format!("{name} healed ({text})")),
            Ok(receipt) => line(&format!("{name} healed ({text}): {receipt}")),
            Err(error) => {
                failures.push(Failure::error(format!("healing {name} ({text}) on {member}: {error:#}")));
            }
        }
    }
    Failure::all(failures)
}

/// Reports that the log of faults could not be written. That must not keep a cluster from being operated.
#[expect(clippy::needless_pass_by_value, reason = "it is passed to `unwrap_or_else`")]
pub fn warn(error: anyhow::Error) {
    line_error(&format!("warning: \"chaos judge\" will not know of this: {error:#}"));
}

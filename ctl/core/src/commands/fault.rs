//! `squall fault`: injects faults into a running cluster.

use std::time::Duration;

use squall_cluster::{Cluster, Lifetime, own_name};
use squall_lab::faults::manual::{self, HealResult, InjectedFault};
use squall_lab::faults::{Commands, Fault, FaultContext};
use tokio::sync::Mutex;

use crate::cli::{DirArgs, FaultCommand, FaultFlags, FaultListArgs, HealArgs, InjectArgs};
use crate::context::cluster_dir;
use crate::failure::Failure;
use crate::interruption::Interruption;
use crate::output::{line, line_error, print_cells};

/// Runs a command.
pub async fn run(command: FaultCommand, namespace: Option<&str>) -> Result<(), Failure> {
    let namespace = namespace.unwrap_or("default");
    match command {
        FaultCommand::Inject(InjectArgs { fault, flags }) => inject(&fault, flags, namespace).await,
        FaultCommand::Disk(args) => {
            let InjectArgs { fault, flags } = args.into();
            inject(&fault, flags, namespace).await
        }
        FaultCommand::List(args) => list(&args).await,
        FaultCommand::Heal(args) => heal(&args).await,
    }
}

fn open(dir: &DirArgs) -> Result<Cluster, Failure> {
    // Members restarted by these commands keep running after the command exits.
    Ok(Cluster::open(&cluster_dir(dir)?, Lifetime::Detached)?)
}

async fn inject(fault: &Fault, flags: FaultFlags, namespace: &str) -> Result<(), Failure> {
    fault.check().map_err(|problem| Failure::usage("fault", &problem))?;
    let cluster = open(&flags.dir)?;
    let before = manual::active_faults(&cluster).await;
    let name = flags.name.unwrap_or_else(|| manual::unused_name(&cluster, fault, &before));
    // A link proxy knows a client only by the addresses in this kubeconfig.
    let proxied_kubeconfig = cluster.options().links.then(|| cluster.client_kubeconfig(0)).transpose()?;
    let client = cluster.client()?;
    let commands = Commands::default();
    let cluster = Mutex::new(cluster);
    let target = FaultContext { cluster: &cluster, client: &client, commands: &commands, slot: 0, namespace };
    let mut active = fault.inject(&name, &target).await?;
    line(&format!("{name}: {fault}"));
    if fault.needs_links() && active.victims().is_empty() {
        line_error("warning: the fault has no effect, because both ends are the same member");
    }
    if let Some(kubeconfig) = proxied_kubeconfig.filter(|_| fault.is_on_client_link()) {
        line_error(&format!(
            "note: this cluster has a link proxy (--links), so the fault affects only clients with the kubeconfig {}",
            kubeconfig.display()
        ));
    }
    if flags.duration.is_none() && !fault.needs_polling() {
        return Ok(manual::record_fault_name(&*cluster.lock().await, &name, &before).await?);
    }
    let mut interruption = Interruption::listen()?;
    if flags.duration.is_none() {
        line_error("the fault is active until you press Ctrl-C");
    }
    // An interruption heals the fault early.
    let end = async { drop(tokio::time::timeout(flags.duration.unwrap_or(Duration::MAX), interruption.wait()).await) };
    active.poll_during(&target, end).await;
    let receipt = active.heal(&target).await?;
    let no_effect = if receipt.took_effect || receipt.failed { "" } else { "no effect: " };
    line(&format!("{name} healed: {no_effect}{}", receipt.text));
    Ok(())
}

async fn list(args: &FaultListArgs) -> Result<(), Failure> {
    let found = manual::active_faults(&open(&args.dir)?).await;
    if args.output.is_some() {
        line(&serde_json::to_string_pretty(&found).map_err(Failure::error)?);
        return Ok(());
    }
    if found.is_empty() {
        line("no active faults");
        return Ok(());
    }
    let mut cells = vec![["NAME", "MEMBER", "FAULT", "EFFECT"].map(str::to_owned).to_vec()];
    cells.extend(found.into_iter().map(|fault| vec![fault.name, fault.member.to_string(), fault.text, fault.receipt]));
    print_cells(&cells, 3);
    Ok(())
}

async fn heal(args: &HealArgs) -> Result<(), Failure> {
    let mut cluster = open(&args.dir)?;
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
        let InjectedFault { name, text, member, .. } = fault;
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

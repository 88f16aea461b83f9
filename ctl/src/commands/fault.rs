//! `squall fault`: injects faults into a running cluster.

use std::time::Duration;

use squall_cluster::{Cluster, Lifetime, own_name};
use squall_lab::faults::by_hand::{self, Healed, Injected};
use squall_lab::faults::{Commands, Fault, Scene};
use tokio::sync::Mutex;

use crate::cli::{ByHand, DirArgs, FaultCommand, FaultFlags, FaultListArgs, HealArgs};
use crate::context::cluster_folder;
use crate::failure::Failure;
use crate::interruption::Interruption;
use crate::output::{line, line_error, print_cells};

/// Runs a command.
pub async fn run(command: FaultCommand) -> Result<(), Failure> {
    match command {
        FaultCommand::Inject(ByHand { fault, flags }) => inject(&fault, flags).await,
        FaultCommand::Disk(args) => {
            let ByHand { fault, flags } = args.into();
            inject(&fault, flags).await
        }
        FaultCommand::List(args) => list(&args).await,
        FaultCommand::Heal(args) => heal(&args).await,
    }
}

fn open(dir: &DirArgs) -> Result<Cluster, Failure> {
    // Members restarted by these commands keep running after the command exits.
    Ok(Cluster::open(&cluster_folder(dir)?, Lifetime::Detached)?)
}

async fn inject(fault: &Fault, flags: FaultFlags) -> Result<(), Failure> {
    fault.check().map_err(|problem| Failure::usage("fault", &problem))?;
    let cluster = open(&flags.dir)?;
    let before = by_hand::in_force(&cluster).await;
    let name = flags.name.unwrap_or_else(|| by_hand::unused_name(&cluster, fault, &before));
    // A client can be partitioned only if its kubeconfig routes through the link proxies.
    if cluster.options().links {
        cluster.client_kubeconfig(0)?;
    }
    let (client, commands, cluster) = (cluster.client()?, Commands::default(), Mutex::new(cluster));
    let scene = Scene { cluster: &cluster, client: &client, commands: &commands, slot: 0 };
    let mut active = fault.inject(&name, &scene).await?;
    line(&format!("{name}: {fault}"));
    if flags.lasting.is_none() && !fault.is_attended() {
        return Ok(by_hand::remember(&*cluster.lock().await, &name, &before).await?);
    }
    let mut interruption = Interruption::listen()?;
    if flags.lasting.is_none() {
        line_error("the fault is active until you press Ctrl-C");
    }
    // An interruption heals the fault early.
    let end = async { drop(tokio::time::timeout(flags.lasting.unwrap_or(Duration::MAX), interruption.wait()).await) };
    active.during(&scene, end).await;
    let receipt = active.heal(&scene).await?;
    line(&format!("{name} healed: {}", receipt.text));
    Ok(())
}

async fn list(args: &FaultListArgs) -> Result<(), Failure> {
    let found = by_hand::in_force(&open(&args.dir)?).await;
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
    let healed = by_hand::heal(&mut cluster, args.name.as_deref()).await;
    if healed.is_empty()
        && let Some(name) = &args.name
    {
        return Err(Failure::error(format!(
            "no fault named {name:?}; use \"{} fault list\" to list the active faults",
            own_name()
        )));
    }
    let mut failures = Vec::new();
    for Healed { fault, receipt } in healed {
        let Injected { name, text, member, .. } = fault;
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

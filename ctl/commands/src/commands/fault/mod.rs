//! `squall fault`: injects faults into a running cluster, lists them and heals them.
//!
//! `session` takes a fault through its life, in this process or in the one that `supervisor` starts. `notice` tells other
//! commands about faults.

pub mod notice;
mod session;
mod supervisor;

use std::path::Path;

use futures_util::future::join_all;
use serde_json::json;
use squall_api::manifest;
use squall_cluster::{Cluster, Lifetime, MemberName, Role, own_name};
use squall_lab::faults::chaos_mesh::{self, Experiment};
use squall_lab::faults::ledger::{self, ActiveFault, Healed, Selection, active_faults};
use squall_lab::faults::{Fault, Target, Victim};
use squall_server::Timing;

use crate::cli::{ExperimentArgs, FaultCommand, FaultFlags, FaultListArgs, HealArgs, InjectArgs};
use crate::failure::{EXIT_USAGE, Failure};
use crate::output::{line, line_error, print_cells, text};
use session::Session;

/// Runs a command.
pub async fn run(command: FaultCommand, dir: &Path, namespace: Option<&str>) -> Result<(), Failure> {
    let namespace = namespace.unwrap_or("default");
    match command {
        FaultCommand::Inject(InjectArgs { faults, flags }) => inject(&faults, flags, dir, namespace).await,
        FaultCommand::Apply(args) => apply(&args, dir, namespace).await,
        FaultCommand::Follow { faults, flags } => {
            let faults: Result<Vec<Fault>, _> = faults.iter().map(|fault| serde_json::from_str(fault)).collect();
            Box::pin(Session::open(dir, namespace)?.run(&faults.map_err(Failure::error)?, &flags, true)).await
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
        let step = |it: &Experiment| {
            let (time, is_cluster_time) = it.duration.map(|time| (squall_api::duration::format(time), true)).unzip();
            json!({"fault": it.fault, "name": it.name, "for": time, "clusterTime": is_cluster_time})
        };
        let mut steps = experiments.iter().map(step).collect();
        manifest::remove_nulls(&mut steps);
        text(&manifest::to_yaml(&steps));
        return Ok(());
    }
    let timing = Timing::of(open(dir)?.options().timing);
    let injections = experiments.iter().map(|Experiment { name, fault, duration }| {
        let name = Some(name.clone()).filter(|name| !name.is_empty());
        let flags = FaultFlags { name, duration: duration.map(|time| timing.real_time(time)), ..FaultFlags::default() };
        inject(std::slice::from_ref(fault), flags, dir, namespace)
    });
    Failure::all(join_all(injections).await.into_iter().filter_map(Result::err).collect())
}

/// Injects or arms faults, and waits for those that have a duration and no trigger.
async fn inject(faults: &[Fault], flags: FaultFlags, dir: &Path, namespace: &str) -> Result<(), Failure> {
    faults.iter().try_for_each(Fault::check).map_err(|problem| Failure::usage("fault", &problem))?;
    let faults = &with_whole_nodes(faults);
    // A fault on requests ends with the process that intercepts them.
    let outlasts_command = |fault: &Fault| fault.follows_pods() || (flags.duration.is_some() && !fault.needs_polling());
    match flags.trigger().is_some() || faults.iter().any(outlasts_command) {
        true => supervisor::start(faults, &flags, dir, namespace).await,
        false => Box::pin(Session::open(dir, namespace)?.run(faults, &flags, false)).await,
    }
}

/// Turns the same signal to a node's kubelet and to its runtime into one to the node, which also stops its containers.
fn with_whole_nodes(faults: &[Fault]) -> Vec<Fault> {
    let signals: [fn(Target) -> Fault; 3] =
        [|it| Fault::Kill(it.into()), |it| Fault::Terminate(it.into()), |it| Fault::Pause(it.into())];
    let mut merged = faults.to_vec();
    for runtime in faults.iter().flat_map(Fault::victims).filter_map(Victim::lone_runtime) {
        let kubelet = MemberName { role: Role::Kubelet, ..runtime };
        for signal in signals {
            let halves = [kubelet, runtime].map(|member| signal(Target::Members(Victim::Member(member))));
            if halves.iter().all(|half| merged.contains(half)) {
                merged.retain(|fault| !halves.contains(fault));
                merged.push(signal(Target::Members(Victim::Node(runtime.index))));
            }
        }
    }
    merged
}

async fn list(args: &FaultListArgs, dir: &Path) -> Result<(), Failure> {
    let faults = active_faults(&open(dir)?).await;
    if args.output.is_some() {
        let rows: Vec<_> = faults.iter().flat_map(ActiveFault::to_json).collect();
        line(&serde_json::to_string_pretty(&rows).map_err(Failure::error)?);
        return Ok(());
    }
    let (stopped, faults): (Vec<_>, Vec<_>) = faults.into_iter().partition(ActiveFault::is_stopped_cluster);
    stopped.iter().for_each(|fault| line_error(&format!("{}; {}", fault.entry.text, fault.effect())));
    if faults.is_empty() {
        line("no active faults");
        return Ok(());
    }
    let mut cells = vec![["NAME", "FAULT", "EFFECT"].map(str::to_owned).to_vec()];
    cells.extend(faults.iter().map(|fault| vec![fault.entry.name.clone(), fault.entry.text.clone(), fault.effect()]));
    print_cells(&cells, 3);
    Ok(())
}

async fn heal(args: &HealArgs, dir: &Path) -> Result<(), Failure> {
    let healed = ledger::heal(&mut open(dir)?, args.name.as_deref().map_or(Selection::All, Selection::Name)).await?;
    if healed.is_empty()
        && let Some(name) = &args.name
    {
        return Err(Failure::error(format!(
            "no fault named {name:?}; use \"{} fault list\" to list the active faults",
            own_name()
        )));
    }
    let report = |healed: Healed| healed.describe().map(|text| line(&text)).map_err(Failure::from).err();
    Failure::all(healed.into_iter().filter_map(report).collect())
}

/// Reports that the ledger could not be used. That must not keep a cluster from being operated.
#[expect(clippy::needless_pass_by_value, reason = "it is passed to `unwrap_or_else`")]
pub fn warn(error: anyhow::Error) {
    line_error(&format!("warning: \"chaos judge\" will not know of this: {error:#}"));
}

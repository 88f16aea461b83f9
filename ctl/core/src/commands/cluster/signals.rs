//! `squall cluster kill` and the like. They take the same victims as the faults.

use std::path::Path;

use squall_cluster::{Cluster, MemberName, ProcessState};
use squall_lab::faults::manual_log::FaultLog;
use squall_lab::faults::{Commands, Fault, FaultContext, Target, Victim};
use tokio::sync::Mutex;

use crate::cli::{FaultFlags, MemberArgs};
use crate::commands::fault;
use crate::failure::Failure;
use crate::output::line;

#[derive(Clone, Copy)]
pub enum Signal {
    Kill,
    Stop,
    Pause,
    Resume,
    Restart,
}

/// Resolves all victims, and only then signals each of them.
pub async fn send(signal: Signal, args: &MemberArgs, dir: &Path, namespace: Option<&str>) -> Result<(), Failure> {
    let namespace = namespace.unwrap_or("default");
    let mut cluster = Mutex::new(super::open(dir)?);
    let (mut members, mut faults) = (Vec::new(), Vec::new());
    for name in &args.members {
        match (name.parse().map_err(Failure::error)?, signal) {
            (Target::Members(Victim::Member(_) | Victim::Node(_)), _) => members.extend(cluster.get_mut().named(name)?),
            (Target::Members(role), _) => {
                let (client, commands) = (cluster.get_mut().client()?, Commands::default());
                let context =
                    FaultContext { cluster: &cluster, client: &client, commands: &commands, slot: 0, namespace };
                members.extend(context.members(&role).await?);
            }
            (pods @ Target::Pods(_), Signal::Kill) => faults.push(Fault::Kill(pods.into())),
            (pods @ Target::Pods(_), Signal::Stop) => faults.push(Fault::Terminate(pods.into())),
            (pods @ Target::Pods(_), Signal::Pause) => faults.push(Fault::Pause(pods.into())),
            (Target::Pods(_), Signal::Resume | Signal::Restart) => {
                return Err(Failure::error(format!("{name} is no member; use \"fault heal\" to end a fault on pods")));
            }
            (Target::Command(_) | Target::Client, _) => {
                return Err(Failure::error(format!("{name} exists only in a scenario")));
            }
        }
    }
    let mut failures = Vec::new();
    // Pods come first, because finding them needs the control plane.
    for fault in faults {
        let flags = FaultFlags { name: None, duration: None };
        failures.extend(fault::inject(&fault, flags, dir, namespace).await.err());
    }
    failures.extend(members.into_iter().filter_map(|member| send_to(cluster.get_mut(), member, signal).err()));
    Failure::all(failures)
}

fn send_to(cluster: &mut Cluster, member: MemberName, signal: Signal) -> Result<(), Failure> {
    let (sent, past_tense, state) = match signal {
        Signal::Kill => (cluster.kill(member), "killed", ProcessState::Stopped),
        Signal::Stop => (cluster.stop(member), "stopped", ProcessState::Stopped),
        Signal::Pause => (cluster.pause(member), "paused", ProcessState::Paused),
        Signal::Resume => (cluster.resume(member), "resumed", ProcessState::Running),
        Signal::Restart => (cluster.restart(member), "restarted", ProcessState::Running),
    };
    sent?;
    let text = format!("{member} {past_tense}");
    line(&text);
    FaultLog::of(cluster.dir()).member_changed(member, state, text, &cluster.members()).unwrap_or_else(fault::warn);
    Ok(())
}

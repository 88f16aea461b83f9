//! `squall cluster kill` and the like: aliases of the faults that send signals, and of healing them.

use std::path::Path;

use squall_cluster::{MemberName, ProcessState, own_name};
use squall_lab::faults::ledger::{Selection, active_faults};
use squall_lab::faults::{Fault, Restart, Target, Victim};

use crate::cli::{FaultFlags, MemberArgs};
use crate::commands::fault::{self, Session};
use crate::failure::Failure;
use crate::output::line;

#[derive(Clone, Copy, PartialEq, Eq)]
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
    let session = Session::open(dir, namespace)?;
    let (mut faults, mut to_heal) = (Vec::new(), Vec::new());
    for name in &args.members {
        match (name.parse().map_err(Failure::error)?, signal) {
            (Target::Command(_) | Target::Client, _) => {
                return Err(Failure::error(format!("{name} exists only in a scenario")));
            }
            (target, Signal::Kill) => faults.push(Fault::Kill(target.into())),
            (target, Signal::Stop) => faults.push(Fault::Terminate(target.into())),
            (target, Signal::Pause) => faults.push(Fault::Pause(target.into())),
            (Target::Pods(_), Signal::Resume | Signal::Restart) => {
                return Err(Failure::error(format!("{name} is no member; use \"fault heal\" to end a fault on pods")));
            }
            (Target::Members(victim), Signal::Resume) => to_heal.extend(frozen(&victim, &session).await?),
            (Target::Members(victim), Signal::Restart) => {
                let context = session.context(&[]);
                for member in context.members(&victim).await? {
                    match context.cluster.lock().await.state(member).0 {
                        _ if victim.lone_runtime().is_some() => to_heal.push(member),
                        ProcessState::Stopped => to_heal.push(member),
                        _ => faults.push(Fault::Restart(Restart::of(Victim::Member(member)))),
                    }
                }
            }
        }
    }
    let report = |member: &dyn std::fmt::Display| line(&format!("{member} {}", past_tense(signal)));
    let mut failures = Vec::new();
    // Pods come first, because finding them needs the control plane.
    let (on_pods, faults): (Vec<Fault>, Vec<Fault>) =
        fault::with_whole_nodes(&faults).into_iter().partition(Fault::is_on_pods);
    for fault in on_pods {
        failures.extend(fault::inject(&[fault], FaultFlags::default(), dir, namespace).await.err());
    }
    if !to_heal.is_empty() {
        let healed = fault::heal_selection(dir, Selection::Members(&to_heal)).await?;
        failures.extend(healed.iter().filter_map(|healed| healed.describe().err()).map(Failure::from));
        to_heal.iter().filter(|_| failures.is_empty()).for_each(|member| report(member));
    }
    for injected in Box::pin(session.inject(&faults, &FaultFlags::default(), None)).await? {
        failures.extend(injected.map(|(entry, _)| entry.victims.iter().for_each(|member| report(member))).err());
    }
    Failure::all(failures)
}

/// Returns the members to resume. A role, such as `raft-leader`, means whoever had it when it was frozen.
async fn frozen(victim: &Victim, session: &Session<'_>) -> Result<Vec<MemberName>, Failure> {
    let context = session.context(&[]);
    let faults = active_faults(&*context.cluster.lock().await).await;
    let target = Some(Target::Members(victim.clone()));
    let parts = || faults.iter().flat_map(|fault| fault.parts.iter().map(move |part| (&fault.entry, part)));
    let frozen = || parts().filter(|(_, part)| part.state == Some(ProcessState::Paused));
    let earlier = Vec::from_iter(frozen().filter(|(entry, _)| entry.target == target).map(|(_, part)| part.member));
    let is_fixed = matches!(victim, Victim::Member(_) | Victim::Node(_) | Victim::All(_));
    if !is_fixed && !earlier.is_empty() {
        return Ok(earlier);
    }
    let members = context.members(victim).await?;
    let heal = |member| format!("\"{} fault heal {member}\"", own_name());
    if let Some((_, part)) =
        parts().find(|(_, it)| it.state == Some(ProcessState::Stopped) && members.contains(&it.member))
    {
        return Err(Failure::error(format!("{0} is not running; start it with {1}", part.member, heal(part.member))));
    }
    match frozen().next().filter(|_| !is_fixed && frozen().all(|(_, part)| !members.contains(&part.member))) {
        Some((_, part)) => Err(Failure::error(format!(
            "{victim} is not frozen, but {0} is; resume it with {1}",
            part.member,
            heal(part.member)
        ))),
        None => Ok(members),
    }
}

const fn past_tense(signal: Signal) -> &'static str {
    match signal {
        Signal::Kill => "killed",
        Signal::Stop => "stopped",
        Signal::Pause => "paused",
        Signal::Resume => "resumed",
        Signal::Restart => "restarted",
    }
}

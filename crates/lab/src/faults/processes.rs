//! Faults that send signals to cluster processes (members), or to the background commands of a scenario.
//!
//! Healing a fault returns a *receipt*, which records whether the signal took effect.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::ensure;
use squall_cluster::{Cluster, MemberName, ProcessState};
use squall_platform::is_simulated;
use squall_platform::time::Instant;
use squall_referee::evidence::{Harm, Receipt};

use super::harm::process_harm;
use super::holds::Held;
use super::{Commands, FaultContext, NotRunning, Victim};

/// How long a signal may take to have its effect.
const EFFECT_TIMEOUT: Duration = Duration::from_secs(1);
/// The same in a simulation, where sending SIGTERM does not wait for the member to shut down.
const SIMULATED_EFFECT_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// A signal for members: how to send it, how to confirm its effect, and how to heal it.
pub struct Signal {
    /// The effect as described in a receipt, such as `frozen`.
    pub effect: &'static str,
    /// Describes how the signal affects Service requests to pods on the given nodes.
    pub harm: fn(BTreeSet<String>) -> Harm,
    /// Whether the members get the signal together or in turn.
    pub delivery: Delivery,
    /// Signals all members. If signalling one member fails, the others are still signalled and the error goes into the
    /// receipt.
    pub send: fn(&mut Cluster, &[MemberName]) -> Vec<anyhow::Error>,
    /// Returns whether the signal has taken effect on a member. The last argument is the member's PID before the
    /// signal.
    pub has_taken_effect: fn(&Cluster, MemberName, Option<i32>) -> bool,
    /// Heals one member.
    pub heal: fn(&mut Cluster, MemberName) -> anyhow::Result<()>,
}

/// How a signal is sent to several members.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Delivery {
    /// All members get it at the same time.
    Together,
    /// Each member gets it after it has taken effect on the previous one.
    InTurn,
}

/// A signal for a command.
pub struct CommandSignal {
    /// The effect as described in a receipt.
    pub effect: &'static str,
    /// Signals the command with the given name.
    pub send: fn(&Commands, &str) -> anyhow::Result<()>,
    /// How to heal the command.
    pub healing: CommandHealing,
}

/// How to heal a signalled command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CommandHealing {
    /// Send SIGCONT.
    Resume,
    /// Restart the command if a `run` step started it. A command from a `ctl` step is not restarted.
    Restart,
}

/// An active signal fault on members.
pub struct SignalFault {
    signal: &'static Signal,
    members: Vec<MemberName>,
    /// The members that other faults had stopped, and that this fault keeps stopped too.
    shared: Vec<MemberName>,
    holds: Vec<Held>,
    /// How the fault affects requests to Services.
    pub harm: Harm,
    pub since: Instant,
    /// The members on which the signal was confirmed to take effect.
    confirmed: Vec<String>,
    error_texts: Vec<String>,
}

/// An active signal fault on a command.
pub struct CommandSignalFault {
    signal: &'static CommandSignal,
    names: Vec<String>,
    pub since: Instant,
}

/// Calls `act` for each member and returns the errors.
pub fn for_each_member(
    members: &[MemberName],
    mut act: impl FnMut(MemberName) -> anyhow::Result<()>,
) -> Vec<anyhow::Error> {
    members.iter().filter_map(|member| Some(act(*member).err()?.context(member.to_string()))).collect()
}

/// Returns whether a member has exited.
pub fn has_exited(cluster: &Cluster, member: MemberName, _: Option<i32>) -> bool {
    cluster.state(member).0 == ProcessState::Stopped
}

/// Starts a member, unless another fault has already restarted it.
pub fn start_if_exited(cluster: &mut Cluster, member: MemberName) -> anyhow::Result<()> {
    match cluster.state(member).0 {
        ProcessState::Stopped => cluster.start(member),
        ProcessState::Running | ProcessState::Paused => Ok(()),
    }
}

/// Signals the members that `victim` currently resolves to.
pub async fn signal(
    signal: &'static Signal,
    victim: &Victim,
    context: &FaultContext<'_>,
) -> anyhow::Result<SignalFault> {
    let members = context.members(victim).await?;
    let mut cluster = context.cluster.lock().await;
    let (mut shared, members): (Vec<_>, Vec<_>) = members.into_iter().partition(|it| has_exited(&cluster, *it, None));
    ensure!(!members.is_empty(), NotRunning(victim.to_string()));
    let since = Instant::now();
    let group_size = match signal.delivery {
        Delivery::Together => members.len(),
        Delivery::InTurn => 1,
    };
    let mut confirmed = Vec::new();
    let mut error_texts = Vec::new();
    // The cluster stays locked, so that no other fault can start a member that is still shutting down.
    for group in members.chunks(group_size) {
        let pids_before: Vec<Option<i32>> = group.iter().map(|member| cluster.state(*member).1).collect();
        error_texts.extend((signal.send)(&mut cluster, group).iter().map(|error| format!("{error:#}")));
        let deadline = Instant::now() + if is_simulated() { SIMULATED_EFFECT_TIMEOUT } else { EFFECT_TIMEOUT };
        loop {
            let pairs = group.iter().zip(&pids_before);
            let affected =
                pairs.filter(|(member, pid_before)| (signal.has_taken_effect)(&cluster, **member, **pid_before));
            let affected: Vec<String> = affected.map(|(member, _)| member.to_string()).collect();
            if affected.len() == group.len() || Instant::now() >= deadline {
                confirmed.extend(affected);
                break;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
    let harm = process_harm(signal.harm, &members, &cluster.members());
    let stops_members = members.iter().any(|member| has_exited(&cluster, *member, None));
    shared.retain(|member| stops_members && context.holds.contains(&Held::Member(*member, None)));
    let states = members.iter().chain(&shared).map(|member| (*member, cluster.state(*member)));
    let holds = states.filter(|(_, (state, _))| *state != ProcessState::Running);
    let holds = Vec::from_iter(holds.map(|(member, (_, pid))| Held::Member(member, pid)));
    holds.iter().for_each(|held| context.holds.add(held.clone()));
    Ok(SignalFault { signal, members, shared, holds, harm, since, confirmed, error_texts })
}

impl SignalFault {
    /// Returns the names of the members.
    pub fn victims(&self) -> Vec<String> {
        self.members.iter().map(MemberName::to_string).collect()
    }

    /// Fails if a member could not be signalled.
    pub fn check(&self) -> anyhow::Result<()> {
        ensure!(self.error_texts.is_empty(), "{}", self.error_texts.join("; "));
        Ok(())
    }

    /// Heals the members that no other fault holds.
    pub async fn heal(mut self, context: &FaultContext<'_>) -> Receipt {
        let mut cluster = context.cluster.lock().await;
        self.holds.iter().for_each(|held| context.holds.release(held));
        let mut free = [&self.members[..], &self.shared].concat();
        free.retain(|member| !context.holds.contains(&Held::Member(*member, cluster.state(*member).1)));
        let errors = for_each_member(&free, |member| (self.signal.heal)(&mut cluster, member));
        self.error_texts.extend(errors.iter().map(|error| format!("{error:#}")));
        let failed = !self.error_texts.is_empty();
        let all_confirmed = self.confirmed.len() == self.members.len();
        let mut text = describe(&self.confirmed.join(", "), self.signal.effect, self.since);
        self.error_texts.iter().for_each(|error_texts| text.push_str(&format!("; {error_texts}")));
        Receipt { took_effect: all_confirmed && !failed, failed, text }
    }
}

/// Signals a command, or all `squall` commands.
pub fn signal_command(
    signal: &'static CommandSignal,
    name: Option<&str>,
    commands: &Commands,
) -> anyhow::Result<CommandSignalFault> {
    let since = Instant::now();
    let names = name.map_or_else(|| commands.running_clients(), |name| vec![name.to_owned()]);
    // A client may be between two commands.
    let has_interrupted = name.is_none() && signal.healing == CommandHealing::Restart && commands.interrupt_client();
    ensure!(has_interrupted || !names.is_empty(), NotRunning("the client".to_owned()));
    names.iter().try_for_each(|name| (signal.send)(commands, name))?;
    names.iter().for_each(|name| commands.holds.add(signal.hold(name)));
    Ok(CommandSignalFault { signal, names, since })
}

impl CommandSignal {
    fn hold(&self, name: &str) -> Held {
        match self.healing {
            CommandHealing::Resume => Held::FrozenCommand(name.to_owned()),
            CommandHealing::Restart => Held::StoppedCommand(name.to_owned()),
        }
    }
}

impl CommandSignalFault {
    /// Returns the names of the commands.
    pub fn victims(&self) -> Vec<String> {
        self.names.iter().map(|name| format!("command {name}")).collect()
    }

    /// Heals the commands that no other fault holds.
    pub async fn heal(self, context: &FaultContext<'_>) -> anyhow::Result<Receipt> {
        for name in &self.names {
            let held = self.signal.hold(name);
            context.commands.holds.release(&held);
            match self.signal.healing {
                _ if context.commands.holds.contains(&held) => {}
                CommandHealing::Resume => context.commands.resume(name)?,
                CommandHealing::Restart => {
                    context.commands.wait_for_exit(name).await?;
                    context.commands.restart(name, &*context.cluster.lock().await)?;
                }
            }
        }
        let victims = match self.names.as_slice() {
            [] => "the client".to_owned(),
            names => format!("the command {}", names.join(", ")),
        };
        let text = describe(&victims, self.signal.effect, self.since);
        Ok(Receipt { took_effect: true, failed: false, text })
    }
}

fn describe(victims: &str, effect: &str, since: Instant) -> String {
    format!("{victims} {effect}, for {:.1} s", since.elapsed().as_secs_f64())
}

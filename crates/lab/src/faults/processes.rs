//! Faults that send signals to members or to the commands that an arm started.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::ensure;
use squall_cluster::{Cluster, MemberName, ProcessState};
use squall_referee::evidence::{Harm, Receipt};

use super::harm::of_processes;
use super::{Commands, NotThere, Scene, Victim};

/// A signal takes a moment to take effect, so the process state is polled up to this many times.
const LOOKS: usize = 100;
const LOOK: Duration = Duration::from_millis(10);

/// A signal for members: how to send it, how to confirm its effect, and how to heal it.
pub struct Signal {
    /// The effect as described in a receipt, such as `frozen`.
    pub done: &'static str,
    /// Returns the harm to Service requests on the given nodes.
    pub harm: fn(BTreeSet<String>) -> Harm,
    /// Signals all members. If signalling one member fails, the others are still signalled and the error goes into the
    /// receipt.
    pub send: fn(&mut Cluster, &[MemberName]) -> Vec<anyhow::Error>,
    /// Returns whether the signal has taken effect on a member. The last argument is the member's PID before the
    /// signal.
    pub has_landed: fn(&Cluster, MemberName, Option<i32>) -> bool,
    /// Heals one member.
    pub heal: fn(&mut Cluster, MemberName) -> anyhow::Result<()>,
}

/// A signal for a command.
pub struct CommandSignal {
    /// The effect as described in a receipt.
    pub done: &'static str,
    /// Signals the command with the given name.
    pub send: fn(&Commands, &str) -> anyhow::Result<()>,
    /// How to heal the command.
    pub after: AfterCommand,
}

/// How to heal a signalled command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AfterCommand {
    /// Send SIGCONT.
    Resume,
    /// Restart the command if a `run` step started it. User commands are not restarted.
    StartAgain,
}

/// An active signal fault on members.
pub struct Signalled {
    signal: &'static Signal,
    members: Vec<MemberName>,
    /// How the fault affects requests to Services.
    pub harm: Harm,
    since: Instant,
    /// The members on which the signal was confirmed to take effect.
    landed: Vec<String>,
    trouble: Vec<String>,
}

/// An active signal fault on a command.
pub struct SignalledCommand {
    signal: &'static CommandSignal,
    name: String,
    since: Instant,
}

/// Calls `act` for each member and returns the errors.
pub fn each(members: &[MemberName], mut act: impl FnMut(MemberName) -> anyhow::Result<()>) -> Vec<anyhow::Error> {
    members.iter().filter_map(|member| Some(act(*member).err()?.context(member.to_string()))).collect()
}

/// Returns whether a member has exited.
pub fn has_ended(cluster: &Cluster, member: MemberName, _: Option<i32>) -> bool {
    cluster.state(member).0 == ProcessState::Stopped
}

/// Starts a member, unless another fault has already restarted it.
pub fn start_if_ended(cluster: &mut Cluster, member: MemberName) -> anyhow::Result<()> {
    match cluster.state(member).0 {
        ProcessState::Stopped => cluster.start(member),
        ProcessState::Running | ProcessState::Paused => Ok(()),
    }
}

/// Signals the members that `victim` currently resolves to.
pub async fn signal(signal: &'static Signal, victim: &Victim, scene: &Scene<'_>) -> anyhow::Result<Signalled> {
    let mut members = scene.members(victim).await?;
    let mut cluster = scene.cluster.lock().await;
    // Skip the members that another fault has stopped. That fault restarts them.
    members.retain(|member| cluster.state(*member).0 != ProcessState::Stopped);
    ensure!(!members.is_empty(), NotThere(victim.to_string()));
    let before: Vec<Option<i32>> = members.iter().map(|member| cluster.state(*member).1).collect();
    let since = Instant::now();
    let errors = (signal.send)(&mut cluster, &members);
    let trouble = errors.iter().map(|error| format!("{error:#}")).collect();
    let harm = of_processes(signal.harm, &members, &cluster.members());
    let mut signalled = Signalled { signal, members, harm, since, landed: Vec::new(), trouble };
    for _ in 0..LOOKS {
        let pairs = signalled.members.iter().zip(&before);
        let landed = pairs.filter(|(member, before)| (signal.has_landed)(&cluster, **member, **before));
        signalled.landed = landed.map(|(member, _)| member.to_string()).collect();
        if signalled.landed.len() == signalled.members.len() {
            break;
        }
        tokio::time::sleep(LOOK).await;
    }
    Ok(signalled)
}

impl Signalled {
    /// Returns the names of the members.
    pub fn victims(&self) -> Vec<String> {
        self.members.iter().map(MemberName::to_string).collect()
    }

    /// Heals the members.
    pub async fn heal(mut self, scene: &Scene<'_>) -> Receipt {
        let mut cluster = scene.cluster.lock().await;
        let errors = each(&self.members, |member| (self.signal.heal)(&mut cluster, member));
        self.trouble.extend(errors.iter().map(|error| format!("{error:#}")));
        let (failed, all_landed) = (!self.trouble.is_empty(), self.landed.len() == self.members.len());
        let mut text = in_words(&self.landed.join(", "), self.signal.done, self.since);
        self.trouble.iter().for_each(|trouble| text.push_str(&format!("; {trouble}")));
        Receipt { bit: all_landed && !failed, failed, text }
    }
}

/// Signals a command.
pub fn signal_command(
    signal: &'static CommandSignal,
    name: &str,
    commands: &Commands,
) -> anyhow::Result<SignalledCommand> {
    let since = Instant::now();
    (signal.send)(commands, name)?;
    Ok(SignalledCommand { signal, name: name.to_owned(), since })
}

impl SignalledCommand {
    /// Returns the command's name.
    pub fn victims(&self) -> Vec<String> {
        vec![format!("command {}", self.name)]
    }

    /// Heals the command.
    pub async fn heal(self, scene: &Scene<'_>) -> anyhow::Result<Receipt> {
        match self.signal.after {
            AfterCommand::Resume => scene.commands.resume(&self.name)?,
            AfterCommand::StartAgain => {
                scene.commands.ended(&self.name).await?;
                scene.commands.start_again(&self.name, &*scene.cluster.lock().await)?;
            }
        }
        let text = in_words(&format!("the command {}", self.name), self.signal.done, self.since);
        Ok(Receipt { bit: true, failed: false, text })
    }
}

fn in_words(victims: &str, done: &str, since: Instant) -> String {
    format!("{victims} {done}, for {:.1} s", since.elapsed().as_secs_f64())
}

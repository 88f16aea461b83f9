//! Runs a `client` step, and later its repair. Records the objects before and after each, which a sweep compares.

use std::fmt::{self, Display};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use futures_util::future::{OptionFuture, join};
use squall_platform::bridge;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::arm::{ArmRunner, is_tolerated};
use super::arm_state::UserActivity;
use super::faults::Directive;
use super::launcher::Started;
use super::overlap::{Overlapped, Peer};
use super::writes::{self, Write, Writer};
use crate::faults::CommandState;
use crate::objects::{Snapshot, changes_until, snapshots};
use crate::scenario::{Client, Condition, Exit, Scenario, Step};
use crate::tap::{Tap, TapEntry};

/// How long the load goes on after a repair has settled, with `fast` timing. The nodes hear late that a pod has gone.
const AFTERMATH: Duration = Duration::from_millis(500);

/// What a client has done.
#[derive(Debug, Clone)]
pub struct ClientRecord {
    /// When it started.
    pub from: Duration,
    /// When it ended.
    pub to: Duration,
    /// The most by which a simulation has trailed the real clock while the client's programs ran.
    pub lag: Duration,
    /// The objects at its start.
    pub before: Snapshot,
    /// The result of its steps, and of a client that has overlapped them.
    pub first: Attempt,
    /// How that client has ended, if it has started.
    pub overlapped: Option<Overlapped>,
    /// The result of its repair, if that has run.
    pub second: Option<Attempt>,
}

/// One run of a client.
#[derive(Debug, Clone, Default)]
pub struct Attempt {
    /// Why it did not complete its steps.
    pub failure: Option<ClientFailure>,
    /// When the cluster had settled.
    pub settled_at: Duration,
    /// The objects at that time.
    pub objects: Snapshot,
    /// Whether it has written any object but a Lease. Like the next field, this needs a `record` step.
    pub has_written: bool,
    /// The objects that it could not create because they existed.
    pub refused_creations: Vec<String>,
}

/// Why a client did not complete its steps.
#[derive(Debug, Clone, Default)]
pub struct ClientFailure {
    /// Which step failed, and how.
    pub text: String,
    /// What its command printed.
    pub output: String,
    /// Whether a fault sent a fatal signal to the client.
    pub is_interrupted: bool,
}

/// A client that has ended, and whose objects have not been read yet.
pub(super) struct ClientRun {
    client: Client,
    from: Duration,
    to: Duration,
    /// The revision at its start, and after each attempt that the cluster has settled from.
    revisions: Vec<u64>,
    /// How the steps have ended.
    failure: Option<ClientFailure>,
    overlapped: Option<Overlapped>,
    /// Those attempts, without their objects.
    attempts: Vec<Attempt>,
}

impl Display for ClientFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)?;
        self.output.trim_end().lines().try_for_each(|line| write!(f, "\n    {line}"))
    }
}

impl ClientFailure {
    fn new(text: String) -> Self {
        Self { text, ..Self::default() }
    }
}

impl ArmRunner {
    pub(super) async fn run_client(&mut self, client: &Client) -> anyhow::Result<()> {
        let (from, start_revision) = (self.state.runner.now(), self.revision().await);
        // What an earlier client has seen does not count.
        let _ = bridge::take_lag();
        let peer = OptionFuture::from(client.overlap.as_ref().map(|it| Peer::prepare(self, it))).await.transpose()?;
        let ended = CancellationToken::new();
        let own = async {
            let _guard = ended.drop_guard_ref();
            self.attempt(&client.steps, client.within).await
        };
        let (failure, overlapped) =
            join(own, OptionFuture::from(peer.map(|it| Box::pin(it.run(client, &ended))))).await;
        let overlapped = overlapped.transpose()?.flatten();
        match failure? {
            Some(failure) if !client.optional => bail!("{failure}"),
            failure => {
                let (to, revisions, attempts) = (self.state.runner.now(), vec![start_revision], Vec::new());
                let run = ClientRun { client: client.clone(), from, to, revisions, failure, overlapped, attempts };
                self.client = client.optional.then_some(run);
                Ok(())
            }
        }
    }

    /// Hands the recorded writes to the runner. Then runs the client's repair, if it needs one.
    pub(super) async fn repair(&mut self, settle: Duration) -> anyhow::Result<()> {
        let (runner, tap) = (self.state.runner.clone(), self.tap.take());
        let take_entries = || tap.as_ref().map(Tap::take_entries).unwrap_or_default();
        let entries = take_entries();
        let mut writes = writes::list(&entries, &self.state.name, runner.start);
        let Some(mut run) = self.client.take() else {
            runner.writes.lock().extend(writes);
            return Ok(());
        };
        // The lab promotes Argo Rollouts as the admin too.
        writes.retain(|write| write.writer != Writer::Client || write.at <= run.to);
        let made = writes.iter().filter(|write| write.writer == Writer::Client).count();
        runner.writes.lock().extend(writes);
        let (client, failure) = (run.client.clone(), run.failure.take());
        let needs_repair = failure.is_some() || client.writes.is_some_and(|usual| usual != made);
        self.add_attempt(&mut run, failure, &entries).await;
        if needs_repair && !client.repair.is_empty() {
            match client.repair.iter().any(|step| matches!(step, Step::Program(_))) {
                true => bridge::pause(client.repair_after).await,
                false => tokio::time::sleep(client.repair_after).await,
            }
            self.state.note("the second run starts".to_owned());
            let failure = self.attempt(&client.repair, client.within).await?;
            let entries = take_entries();
            drop(tap);
            let settling = [Step::until(Condition::AllSettled { promote: true }, settle)];
            let unsettled = self.attempt(&settling, Duration::MAX).await?;
            tokio::time::sleep(runner.scaled(AFTERMATH)).await;
            self.add_attempt(&mut run, failure.or(unsettled), &entries).await;
        }
        self.client = Some(run);
        Ok(())
    }

    /// Notes an attempt that the cluster has settled from. `entries` are the requests during that attempt.
    async fn add_attempt(&self, run: &mut ClientRun, failure: Option<ClientFailure>, entries: &[TapEntry]) {
        run.revisions.push(self.revision().await);
        let counts = |write: &Write| write.writer == Writer::Client && write.position.resource != "leases";
        run.attempts.push(Attempt {
            failure,
            settled_at: self.state.runner.now(),
            objects: Snapshot::default(),
            has_written: writes::list(entries, &self.state.name, self.state.runner.start).iter().any(counts),
            refused_creations: writes::refused_creations(entries),
        });
    }

    /// Hands the record of the client to the runner, if there was one.
    pub(super) async fn conclude(&mut self, scenario: &Scenario) -> anyhow::Result<()> {
        let runner = self.state.runner.clone();
        let Some(ClientRun { from, to, revisions, overlapped, attempts, .. }) = self.client.take() else {
            return Ok(());
        };
        let read =
            timeout(scenario.settle, changes_until(&runner.client, revisions.last().copied().unwrap_or(0))).await;
        let mut changes = read.unwrap_or_else(|late| Err(late.into())).context("reading the journal")?;
        // The clients that check the store write these as the admin too.
        changes.retain(|change| scenario.cluster.checkers == 0 || !change.key.starts_with("configmaps/default/"));
        let mut objects = snapshots(&changes, &revisions).into_iter();
        let before = objects.next().unwrap_or_default();
        let mut attempts = attempts.into_iter().zip(objects).map(|(attempt, objects)| Attempt { objects, ..attempt });
        let (first, second) = (attempts.next(), attempts.next());
        let lag = bridge::take_lag();
        *runner.client_record.lock() =
            first.map(|first| ClientRecord { from, to, lag, before, first, overlapped, second });
        Ok(())
    }

    async fn revision(&self) -> u64 {
        self.state.runner.catch_up().await;
        self.state.runner.state_reader.revision()
    }

    /// Runs steps until one fails. The faults on the client end with it. An error means that the run cannot go on.
    pub(super) async fn attempt(&mut self, steps: &[Step], within: Duration) -> anyhow::Result<Option<ClientFailure>> {
        let (state, arm) = (self.state.clone(), Arc::clone(&self.arm));
        let on_client = arm.steps.iter().filter_map(Step::fault).filter(|step| step.fault.is_on_client());
        let faults: Vec<_> =
            on_client.filter_map(|step| Some((&step.name, self.directives.get(&step.name)?.clone()))).collect();
        let heal = async || {
            let had_faults = faults.iter().any(|(name, _)| !state.healed.borrow().contains(*name));
            for (name, directives) in &faults {
                directives.send_replace(Directive::Heal);
                state.wait_until_healed(name).await;
            }
            had_faults
        };
        let interruption = CancellationToken::new();
        state.commands.set_client(Some(interruption.clone()));
        let ended = {
            let mut run = pin!(self.run_client_steps(steps, &interruption));
            match timeout(within, &mut run).await {
                Err(_) if heal().await => timeout(within, run).await,
                ended => ended,
            }
        };
        state.commands.set_client(None);
        let running = state.commands.running_clients();
        let result = ended.unwrap_or_else(|_| {
            let output = running.iter().map(|name| state.commands.output(name)).collect();
            Err(ClientFailure { output, ..ClientFailure::new(format!("the command did not end within {within:?}")) })
        });
        for name in running.iter().filter(|_| result.is_err()) {
            // This fails only if the command has just exited.
            state.commands.kill(name).ok();
        }
        heal().await;
        state.commands.reap_confined();
        self.launcher.check_workspace()?;
        let failure = result.err().map(|it| ClientFailure { is_interrupted: interruption.is_cancelled(), ..it });
        failure.iter().for_each(|failure| state.note(format!("the client has ended: {failure}")));
        Ok(failure)
    }

    async fn run_client_steps(
        &mut self,
        steps: &[Step],
        interruption: &CancellationToken,
    ) -> Result<(), ClientFailure> {
        let mut changing = Vec::new();
        for step in steps {
            let killed = || ClientFailure::new(format!("it was killed before the end of: {step}"));
            let failed = |error: anyhow::Error| ClientFailure::new(format!("{step}: {error:#}"));
            if interruption.is_cancelled() {
                return Err(killed());
            }
            match self.launcher.start_for_client(step).await.map_err(failed)? {
                Some(command) if !command.is_in_background => self.wait_for_command(step, &command).await?,
                Some(command) => changing.extend(step.is_mutating().then_some((step, command))),
                None => match interruption.run_until_cancelled(self.run_step(step)).await.ok_or_else(killed)? {
                    Err(error) if !is_tolerated(step, &error) => return Err(failed(error)),
                    _ => {}
                },
            }
            if step.is_mutating() {
                self.state.runner.catch_up().await;
            }
        }
        for (step, command) in changing {
            self.wait_for_command(step, &command).await?;
        }
        Ok(())
    }

    async fn wait_for_command(&self, step: &Step, Started { name, exit, .. }: &Started) -> Result<(), ClientFailure> {
        let ended = Condition::Command { name: name.clone(), is: CommandState::Ended };
        let code = loop {
            // Without a time limit, this condition cannot fail. The exit code may come a moment later.
            drop(self.state.wait_until(&ended, Duration::MAX, UserActivity::Ongoing).await);
            match self.state.commands.exit_code(name) {
                Some(code) => break code,
                None => tokio::task::yield_now().await,
            }
        };
        self.state.commands.reap_confined();
        let end = match (code, exit) {
            (-1, _) => "was killed".to_owned(),
            (0, Exit::Success) | (1.., Exit::Failure) | (_, Exit::Any) => return Ok(()),
            (code, _) => format!("exited with {code}"),
        };
        Err(ClientFailure { output: self.state.commands.output(name), ..ClientFailure::new(format!("`{step}` {end}")) })
    }
}

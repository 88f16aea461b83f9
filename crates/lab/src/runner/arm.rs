//! Runs the steps of one arm in order. An arm is one of a scenario's step lists, which run concurrently.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow, bail};
use futures_util::future::join_all;
use squall_api::core::v1::Pod;
use squall_platform::task::JoinSet;
use squall_referee::evidence::{ArmRecord, Blocker, ExpectationResult, LoadRecord, Obstacle, Problem, StepRecord};
use squall_referee::history::World;
use tokio::sync::{oneshot, watch};

use super::arm_state::{ArmState, TimeLimitExceeded, ToleratedFailure, Unmet, UserActivity, time_limit_of};
use super::blocked::{self, Blocked, Workload};
use super::client::ClientRun;
use super::command_exit::shows_timeout;
use super::diagnosis::diagnose;
use super::drain::{self, Scheduling};
use super::expectation;
use super::failed_start::{self, FailedStart};
use super::faults::{self, Directive};
use super::launcher::Launcher;
use super::load::{self, StoppedLoad};
use super::promotion::promote_pauses;
use super::record::summarize_requests;
use super::state::Runner;
use super::{nodes, writes};
use crate::argo;
use crate::faults::Commands;
use crate::scenario::{Arm, Await, Condition, Drain, FaultStep, Prospect, StartLoad, Step};
use crate::tap::Tap;

/// Runs one arm and holds its progress.
pub struct ArmRunner {
    pub(super) state: Arc<ArmState>,
    pub(super) arm: Arc<Arm>,
    /// The tasks of the faults that are pending or active.
    fault_tasks: JoinSet<()>,
    pub(super) directives: BTreeMap<String, watch::Sender<Directive>>,
    /// The drains whose nodes have not been uncordoned yet.
    drained: Vec<Drain>,
    stopped: Option<Problem>,
    /// The record of the running load, without its end.
    active_load: Option<LoadRecord>,
    stopped_load: Option<StoppedLoad>,
    steps: Vec<StepRecord>,
    pub(super) launcher: Launcher,
    /// The reason why the current step's condition did not become true, if any.
    obstacle: Option<Obstacle>,
    /// Records the writes, once a step has asked for that.
    pub(super) tap: Option<Tap>,
    /// What the last optional `client` step has done so far.
    pub(super) client: Option<ClientRun>,
}

impl ArmRunner {
    /// Creates the runner for an arm. The arm's namespace must exist. `slot` selects the link proxy addresses through
    /// which the arm's commands connect.
    pub fn new(runner: Arc<Runner>, arm: Arm, slot: usize) -> Self {
        let programs =
            arm.all_steps().filter_map(|step| if let Step::Run(run) = step { Some(&run.name) } else { None });
        let slots = programs.filter_map(|name| Some((name.clone(), runner.allocate_client_slot()?))).collect();
        let state = Arc::new(ArmState {
            runner,
            name: arm.name.clone(),
            namespace: arm.namespace().to_owned(),
            commands: Commands::with_slots(slots),
            slot,
            healed: watch::Sender::default(),
            expected_exits: arm.commands_expected_to_exit(),
            has_programs: arm.all_steps().any(|step| matches!(step, Step::Run(_))),
        });
        Self {
            launcher: Launcher::new(state.clone()),
            state,
            arm: Arc::new(arm),
            fault_tasks: JoinSet::new(),
            directives: BTreeMap::new(),
            drained: Vec::new(),
            stopped: None,
            active_load: None,
            stopped_load: None,
            steps: Vec::new(),
            obstacle: None,
            tap: None,
            client: None,
        }
    }

    /// Replaces the arm with one that has further steps.
    pub fn extended(self, arm: Arm) -> Self {
        Self { arm: Arc::new(arm), ..self }
    }

    pub fn name(&self) -> &str {
        &self.state.name
    }

    pub fn namespace(&self) -> &str {
        &self.state.namespace
    }

    /// Runs the steps that have not run yet. An error in a step or in one of the arm's programs stops the arm, but not the scenario.
    pub async fn run(&mut self) -> anyhow::Result<()> {
        let arm = self.arm.clone();
        let state = self.state.clone();
        if state.has_programs {
            // The program may be Argo's controller.
            argo::disable_controller(&state.runner.client)
                .await
                .context("disabling the built-in Rollout controller")?;
        }
        if arm.steps.iter().any(|step| matches!(step, Step::Client(_))) {
            state.commands.expect_client();
        }
        let done = if self.stopped.is_some() { arm.steps.len() } else { self.steps.len() };
        for step in arm.steps.iter().skip(done) {
            let from = self.state.runner.now();
            let result = tokio::select! {
                biased;
                result = self.run_step(step) => result,
                failure = state.wait_for_program_failure() => Err(anyhow!(failure)),
                reason = state.wait_for_real_pod() => Err(anyhow!(reason)),
            };
            if step.is_mutating() {
                state.runner.catch_up().await;
            }
            let (missed, error) = match result {
                Err(error) if is_tolerated(step, &error) => (Some(format!("{error:#}")), None),
                result => (None, result.err()),
            };
            missed.iter().for_each(|missed| state.note(format!("continued: {missed}")));
            self.steps.push(StepRecord {
                text: step.to_string(),
                from,
                to: state.runner.now(),
                missed,
                is_mutating: step.is_mutating(),
                obstacle: self.obstacle.take(),
            });
            if let Some(error) = error {
                self.stop_with_error(&error);
                break;
            }
        }
        state.runner.barriers.leave(&state.name);
        Ok(())
    }

    /// Records the error that stopped the arm, and heals its faults immediately.
    pub fn stop_with_error(&mut self, error: &anyhow::Error) {
        if self.stopped.is_none() {
            let problem = Problem { text: format!("{error:#}"), timed_out: time_limit_of(error) };
            self.state.note(format!("stopped: {problem}"));
            self.stopped = Some(problem);
        }
        self.state.commands.reap_confined();
        self.direct_faults(Directive::Heal);
    }

    pub(super) async fn run_step(&mut self, step: &Step) -> anyhow::Result<()> {
        match step {
            Step::Ctl(ctl) => self.launcher.run_ctl(ctl).await,
            Step::Run(run) => self.launcher.run_program(run).await,
            Step::Apply(apply) => self.launcher.apply(apply).await,
            Step::Drain(drain) => self.drain(drain).await,
            Step::AddNodes(step) => nodes::add(&self.state, step.count).await,
            Step::RemoveNode(step) => nodes::remove(&self.state, step).await,
            Step::ChaosMesh(step) => bail!("{} was not translated when the scenario was read", step.file),
            Step::Record(step) => {
                let context = self.state.fault_context();
                let cluster = context.cluster.lock().await;
                self.tap = Some(writes::record(&cluster, context.written_namespace(), step.record).await?);
                Ok(())
            }
            Step::Await(step) => self.wait(step).await,
            Step::Sleep(sleep) => {
                tokio::time::sleep(sleep.time).await;
                Ok(())
            }
            Step::Barrier(barrier) => {
                self.state.runner.barriers.wait(&barrier.name, &self.state.name).await;
                Ok(())
            }
            Step::Load(start) => self.load(start).await,
            Step::Fault(fault) => {
                self.fault(fault).await;
                Ok(())
            }
            Step::Heal(heal) => {
                let name = &heal.fault;
                if let Some(index) = self.drained.iter().position(|drain| drain.name == *name) {
                    let drain = self.drained.remove(index);
                    return self.undrain(&drain).await;
                }
                let sender = self.directives.get(name).with_context(|| format!("no fault is named {name}"))?;
                sender.send_replace(Directive::Heal);
                self.state.wait_until_healed(name).await;
                Ok(())
            }
            Step::Application(step) => super::application::run(&self.state.runner, step).await,
            Step::Resume(resume) => self.state.commands.resume(&resume.command),
            Step::Client(client) => Box::pin(self.run_client(client)).await,
            Step::Program(_) => bail!("a `program` must be a step of a `client`"),
        }
    }

    async fn wait(&mut self, Await { condition, within, fail_fast, .. }: &Await) -> anyhow::Result<()> {
        if condition.is_settled() {
            // The state before the last write of a background command may look settled too.
            self.state.runner.catch_up().await;
        }
        let rollout = Workload::of(condition);
        let blocked = async {
            match (rollout, condition) {
                (Some(rollout), _) if *fail_fast => blocked::wait_until_blocked(&self.state, rollout).await,
                (_, Condition::Job(job)) if *fail_fast => blocked::wait_until_job_fails(&self.state, &job.name).await,
                _ => std::future::pending().await,
            }
        };
        let (reached, blocker) = tokio::select! {
            reached = self.state.wait_until(condition, *within, UserActivity::Ongoing) => (reached, None),
            blocker = blocked => (self.state.check(condition), Some(blocker)),
            never = promote_pauses(&self.state, condition) => match never {},
        };
        let Err(Unmet { actual, prospect }) = reached else { return Ok(()) };
        let diagnosis = diagnose(&self.state, condition).await;
        let log = match rollout {
            Some(rollout) => blocked::log_of_failing_container(&self.state, rollout).await,
            None => Vec::new(),
        };
        let why = indent(&diagnosis) + &indent(&log);
        let cause = blocker.or_else(|| blocked::rejection(&self.state, rollout?));
        self.obstacle = Some(Obstacle { state: actual.clone(), diagnosis, blocker: cause, log });
        match prospect {
            _ if blocker.is_some() && rollout.is_none() => Err(Blocked(format!("the Job fails: {actual}{why}")).into()),
            _ if blocker.is_some() => Err(Blocked(format!("the rollout is blocked: {actual}{why}")).into()),
            Prospect::Open => {
                Err(timeout_error(format!("waited {within:?} for: {condition}; last seen: {actual}{why}"), *within))
            }
            Prospect::NeedsChange | Prospect::Impossible => {
                let text = format!("the condition can no longer hold: {condition}; {actual}{why}");
                match shows_timeout(&actual, self.state.commands.exited().into_values()) {
                    true => Err(timeout_error(text, Duration::ZERO)),
                    false => bail!(text),
                }
            }
        }
    }

    async fn drain(&mut self, step: &Drain) -> anyhow::Result<()> {
        self.state.note(format!("$ {}", Step::Drain(step.clone())));
        self.drained.push(step.clone());
        let client = &self.state.runner.client;
        let node = &step.node;
        match tokio::time::timeout(step.within, drain::drain(&self.state.runner, node, &self.state.namespace)).await {
            Ok(evicted) => {
                let evicted = evicted.with_context(|| format!("draining {node}"))?;
                self.state.note(format!("drained: {node}, {evicted} pods evicted"));
                Ok(())
            }
            Err(_) => {
                let remaining = drain::evictable_pods(client, node, &self.state.namespace).await?;
                let remaining: Vec<&str> = remaining.iter().map(|pod| pod.metadata.name.as_str()).collect();
                let text = format!(
                    "waited {:?} for {node} to be drained; remaining pods: {}",
                    step.within,
                    remaining.join(", ")
                );
                Err(timeout_error(text, step.within))
            }
        }
    }

    async fn undrain(&self, step: &Drain) -> anyhow::Result<()> {
        drain::set_scheduling(&self.state.runner.client, &step.node, Scheduling::Allowed).await?;
        self.state.note(format!("healed: drain {}", step.node));
        Ok(())
    }

    async fn load(&mut self, step: &StartLoad) -> anyhow::Result<()> {
        let selects = |world: &World, pod: &Pod| load::selects(world, &self.state.namespace, &step.load, pod);
        tokio::select! {
            biased;
            started = load::start(&self.state, step) => self.active_load = Some(started?),
            FailedStart { text, log } = failed_start::wait_until_none_serves(&self.state, selects) => {
                let blocker = Some(Blocker::ContainerFails);
                let message = format!("{} cannot respond: {text}{}", step.load, indent(&log));
                self.obstacle = Some(Obstacle { state: text, diagnosis: Vec::new(), blocker, log });
                bail!(message);
            }
        }
        Ok(())
    }

    async fn fault(&mut self, step: &FaultStep) {
        let (sender, directives) = watch::channel(Directive::Continue);
        self.directives.insert(step.name.clone(), sender);
        // Run the fault in a separate task, so that it is still healed if this future is dropped.
        let (prepared, on_prepared) = oneshot::channel();
        self.fault_tasks.spawn(faults::run(self.state.clone(), step.clone(), directives, prepared));
        on_prepared.await.ok();
    }

    /// Sends `directive` to all faults of the arm.
    pub fn direct_faults(&self, directive: Directive) {
        for directives in self.directives.values() {
            // Never weaken a directive: once a fault is directed to heal, it must heal.
            directives.send_if_modified(|current| std::mem::replace(current, (*current).max(directive)) != *current);
        }
    }

    /// Waits until all faults are healed.
    pub async fn wait_for_faults(&mut self) -> anyhow::Result<()> {
        while let Some(ended) = self.fault_tasks.join_next().await {
            ended.context("running a fault")?;
        }
        for drain in std::mem::take(&mut self.drained) {
            self.undrain(&drain).await?;
        }
        Ok(())
    }

    /// Waits until no pod of the arm is terminating, because requests may still be routed to a terminating pod.
    pub async fn wait_for_terminating_pods(&self, limit: Duration) {
        let reader = &self.state.runner.state_reader;
        let changes = reader.subscribe(|update| update.object.meta().deletion_timestamp.is_some());
        let none_terminating = |world: &World| {
            let mut pods = world.pods().filter(|pod| pod.metadata.namespace == self.state.namespace);
            !pods.any(|pod| pod.metadata.deletion_timestamp.is_some())
        };
        let all_gone = async {
            while self.stopped.is_none() && !reader.with_state(none_terminating) {
                changes.changed().await;
            }
        };
        if tokio::time::timeout(limit, all_gone).await.is_err() {
            self.state.note(format!("some pods are still terminating after {limit:?}"));
        }
    }

    /// Returns whether any command or program of the arm is still running.
    pub fn has_running_commands(&self) -> bool {
        self.state.commands.any_alive()
    }

    /// Checks the arm's expectations. Returns no results if an error stopped the arm.
    pub async fn expectations(&self, user_activity: UserActivity) -> Vec<ExpectationResult> {
        let expect = if self.stopped.is_none() { self.arm.expect.as_slice() } else { &[] };
        join_all(expect.iter().map(|expected| expectation::check(&self.state, expected, user_activity))).await
    }

    /// Stops the load, unless it has been stopped.
    pub async fn stop_load(&mut self) {
        if self.stopped_load.is_none() {
            self.stopped_load = Some(load::stop(&self.state).await);
        }
    }

    /// Returns whether the arm has conditions that must hold at the end of the run.
    pub fn has_expectations(&self) -> bool {
        !self.arm.expect.is_empty()
    }

    /// Stops the background commands, and returns the arm's record. The load must have been stopped.
    pub fn finish(self, expected: Vec<ExpectationResult>) -> ArmRecord {
        for (name, end) in self.state.commands.exited() {
            self.state.note(format!("{name} {end}"));
        }
        let clients_may_fail = self.arm.clients_may_fail;
        let StoppedLoad { tally, requests, to } = self.stopped_load.unwrap_or_default();
        let requests = summarize_requests(tally, requests, self.state.runner.start);
        ArmRecord {
            name: self.state.name.clone(),
            namespace: self.arm.namespace.clone(),
            stopped: self.stopped,
            load: self.active_load.map(|load| LoadRecord { to, ..load }),
            steps: self.steps,
            expected,
            requests,
            clients_may_fail,
            floors: self.arm.never_fewer.clone(),
        }
    }
}

/// Returns whether the steps go on after one has failed.
pub(super) fn is_tolerated(step: &Step, error: &anyhow::Error) -> bool {
    error.is::<ToleratedFailure>() || (step.is_optional() && (error.is::<TimeLimitExceeded>() || error.is::<Blocked>()))
}

/// Returns lines that continue an error message.
fn indent(lines: &[String]) -> String {
    lines.iter().map(|line| format!("\n    {line}")).collect()
}

/// Returns the error for a step that timed out.
fn timeout_error(text: String, limit: Duration) -> anyhow::Error {
    TimeLimitExceeded { text, limit }.into()
}

//! Runs the steps of one arm in order. An arm is one of a scenario's step lists, which run concurrently.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow, bail};
use futures_util::future::join_all;
use serde_json::{Value, json};
use squall_checkers::traffic::{Request, Tally, Traffic};
use squall_client::{TimedOut, WAIT_TIMEOUT};
use squall_cluster::{Account, ClientCommand};
use squall_platform::task::JoinSet;
use squall_referee::evidence::{ArmRecord, ExpectationResult, LoadRecord, Obstacle, Problem, StepRecord};
use squall_referee::history::World;
use tokio::sync::{oneshot, watch};

use super::arm_state::{ArmState, TimeLimitExceeded, ToleratedFailure, Unmet, UserActivity};
use super::blocked::{self, Blocked};
use super::command_exit::wait_for_exit;
use super::destination::{self, ResolvedService};
use super::diagnosis::diagnose;
use super::drain::{self, Scheduling};
use super::expectation;
use super::faults::{self, Directive};
use super::losses::LostConnections;
use super::record::{NoteKind, summarize_requests};
use super::state::Runner;
use crate::faults::Commands;
use crate::scenario::{
    Apply, Arm, Await, Condition, Ctl, Drain, Exit, FaultStep, Objects, Prospect, Run, StartLoad, Step, Trigger,
};

/// The lifetime of the service account token for a `run` step's program. It is longer than any scenario.
const TOKEN_LIFETIME: Duration = Duration::from_secs(24 * 60 * 60);

/// Runs one arm and holds its progress.
pub struct ArmRunner {
    state: Arc<ArmState>,
    arm: Arc<Arm>,
    /// The tasks of the faults that are pending or active.
    fault_tasks: JoinSet<()>,
    directives: BTreeMap<String, watch::Sender<Directive>>,
    /// The drains whose nodes have not been uncordoned yet.
    drained: Vec<Drain>,
    stopped: Option<Problem>,
    /// The Service under load and the time when the load started.
    active_load: Option<(String, Duration)>,
    steps: Vec<StepRecord>,
    command_count: usize,
    /// The reason why the current step's condition did not become true, if any.
    obstacle: Option<Obstacle>,
}

/// The results of an arm's load. They are empty if the arm had no load.
pub struct StoppedLoad {
    tally: Tally,
    requests: Vec<Request>,
    to: Duration,
}

impl ArmRunner {
    /// Creates the runner for an arm. The arm's namespace must exist. `slot` selects the link proxy addresses through
    /// which the arm's commands connect.
    pub fn new(runner: Arc<Runner>, arm: Arm, slot: usize) -> Self {
        let programs =
            arm.steps.iter().filter_map(|step| if let Step::Run(run) = step { Some(&run.name) } else { None });
        let slots = programs.filter_map(|name| Some((name.clone(), runner.allocate_client_slot()?))).collect();
        let state = Arc::new(ArmState {
            runner,
            name: arm.name.clone(),
            namespace: arm.namespace().to_owned(),
            commands: Commands::with_slots(slots),
            slot,
            healed: watch::Sender::default(),
            expected_exits: arm.commands_expected_to_exit(),
            has_programs: arm.steps.iter().any(|step| matches!(step, Step::Run(_))),
        });
        Self {
            state,
            arm: Arc::new(arm),
            fault_tasks: JoinSet::new(),
            directives: BTreeMap::new(),
            drained: Vec::new(),
            stopped: None,
            active_load: None,
            steps: Vec::new(),
            command_count: 0,
            obstacle: None,
        }
    }

    /// Runs the steps. An error in a step or in one of the arm's programs stops the arm, but not the scenario.
    pub async fn run(&mut self) -> anyhow::Result<()> {
        let arm = self.arm.clone();
        let state = self.state.clone();
        for step in &arm.steps {
            let from = self.state.runner.now();
            let result = tokio::select! {
                biased;
                result = self.run_step(step) => result,
                failure = state.wait_for_program_failure() => Err(anyhow!(failure)),
            };
            if step.is_mutating() {
                state.runner.catch_up().await;
            }
            let gave_up = |error: &anyhow::Error| error.is::<TimeLimitExceeded>() || error.is::<Blocked>();
            let (missed, error) = match result {
                Err(error) if error.is::<ToleratedFailure>() || (step.is_optional() && gave_up(&error)) => {
                    (Some(format!("{error:#}")), None)
                }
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
            let step_limit = error.downcast_ref::<TimeLimitExceeded>().map(|timeout| timeout.limit);
            let timed_out = step_limit.or_else(|| error.is::<TimedOut>().then_some(WAIT_TIMEOUT));
            let problem = Problem { text: format!("{error:#}"), timed_out };
            self.state.note(format!("stopped: {problem}"));
            self.stopped = Some(problem);
        }
        self.direct_faults(Directive::Heal);
    }

    async fn run_step(&mut self, step: &Step) -> anyhow::Result<()> {
        match step {
            Step::Ctl(ctl) => self.run_ctl(ctl).await,
            Step::Run(run) => self.run_program(run).await,
            Step::Apply(apply) => self.apply(apply).await,
            Step::Drain(drain) => self.drain(drain).await,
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
            Step::Resume(resume) => self.state.commands.resume(&resume.command),
        }
    }

    async fn wait(&mut self, Await { condition, within, fail_fast, .. }: &Await) -> anyhow::Result<()> {
        let blocked = async {
            match condition {
                Condition::RolledOut(rollout) if *fail_fast => blocked::wait_until_blocked(&self.state, rollout).await,
                _ => std::future::pending().await,
            }
        };
        let (reached, blocker) = tokio::select! {
            reached = self.state.wait_until(condition, *within, UserActivity::Ongoing) => (reached, None),
            blocker = blocked => (self.state.check(condition), Some(blocker)),
        };
        let Err(Unmet { actual, prospect }) = reached else { return Ok(()) };
        let diagnosis = diagnose(&self.state, condition).await;
        let why: String = diagnosis.iter().map(|why| format!("\n    {why}")).collect();
        self.obstacle = Some(Obstacle { state: actual.clone(), diagnosis, blocker });
        match prospect {
            _ if blocker.is_some() => Err(Blocked(format!("the rollout is blocked: {actual}{why}")).into()),
            Prospect::Open => {
                Err(timeout_error(format!("waited {within:?} for: {condition}; last seen: {actual}{why}"), *within))
            }
            Prospect::NeedsChange | Prospect::Impossible => {
                bail!("the condition can no longer hold: {condition}; {actual}{why}")
            }
        }
    }

    async fn run_ctl(&mut self, step: &Ctl) -> anyhow::Result<()> {
        let Ctl { args, background, exit } = step;
        self.command_count += 1;
        let runner = &self.state.runner;
        let mut full_args = args.clone();
        full_args.extend(["--namespace".to_owned(), self.state.namespace.clone()]);
        let command = self.client_command(None, full_args);
        let process = runner.cluster.lock().await.start_client(&command)?;
        let line = format!("$ {}", step.command_line());
        let kind = NoteKind::CommandStarted { args: args.clone() };
        if let Some(name) = background {
            self.state.note_event(kind, format!("{line} &   # {name}"));
            self.state.commands.add(name, process, None);
            return Ok(());
        }
        self.state.note_event(kind, line.clone());
        wait_for_exit(process, &line, *exit).await
    }

    /// Writes the objects to a file and applies it, as a user would.
    async fn apply(&mut self, step: &Apply) -> anyhow::Result<()> {
        self.command_count += 1;
        let list = json!({"apiVersion": "v1", "kind": "List", "items": step.objects});
        let list = match &step.objects {
            Objects::Many(_) => list,
            Objects::One(object) => Value::Object(object.clone()),
        };
        // The command gets a relative path, so that neither its output nor the journal depends on the run's directory.
        let file = format!("{}-{}.json", self.state.name, self.command_count);
        let args = ["apply", "-f", &file, "--namespace", &self.state.namespace].map(str::to_owned).to_vec();
        let process = {
            let cluster = self.state.runner.cluster.lock().await;
            let folder = cluster.dir().join("applied");
            std::fs::create_dir_all(&folder).context("creating a directory for manifests")?;
            std::fs::write(folder.join(&file), list.to_string()).context("writing a manifest")?;
            cluster.start_client(&ClientCommand { folder, ..self.client_command(None, args) })?
        };
        let line = format!("$ {}", Step::Apply(step.clone()));
        self.state.note(line.clone());
        wait_for_exit(process, &line, Exit::Success).await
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

    fn client_command(&self, program: Option<PathBuf>, args: Vec<String>) -> ClientCommand {
        let slot = self.state.slot;
        let dir = self.state.runner.dir.clone();
        let log = format!("{}-{}.log", self.state.name, self.command_count);
        ClientCommand { program, words: args, slot, account: None, folder: dir, log }
    }

    async fn run_program(&mut self, Run { args, name, service_account }: &Run) -> anyhow::Result<()> {
        self.command_count += 1;
        let (program, arguments) = args.split_first().context("`run` names no program")?;
        // A program name that contains a slash is a path relative to the scenario's directory. Any other name is looked
        // up in `PATH`.
        let relative = self.state.runner.dir.join(program);
        let program = if program.contains('/') { relative } else { PathBuf::from(program) };
        let mut command = self.client_command(Some(program), arguments.to_vec());
        command.slot = self.state.commands.slot(name).unwrap_or(command.slot);
        if let Some(account) = service_account {
            let client = &self.state.runner.client;
            let namespace = self.state.namespace.clone();
            let token = client.token(&namespace, account, TOKEN_LIFETIME).await;
            let token = token.with_context(|| format!("requesting a token for the service account {account}"))?;
            command.account = Some(Account { namespace, name: account.clone(), token });
        }
        let process = self.state.runner.cluster.lock().await.start_client(&command)?;
        self.state.note(format!("$ {} &   # {name}", args.join(" ")));
        self.state.commands.add(name, process, Some(command));
        Ok(())
    }

    async fn load(&mut self, StartLoad { load, within }: &StartLoad) -> anyhow::Result<()> {
        let Ok(found) = tokio::time::timeout(*within, destination::find(&self.state, load)).await else {
            return Err(timeout_error(format!("{load} did not respond within {within:?}"), *within));
        };
        let ResolvedService { service, to } = found?;
        let (text, traffic) = match load.rate {
            Some(rate) => (format!("{rate} requests per second go to {load}"), Traffic::at_rate(to, rate)),
            None => {
                let text = format!("{} clients send requests to {load}", load.clients);
                (text, Traffic::recorded(to, load.clients, load.pause))
            }
        };
        self.state.note_event(NoteKind::LoadStarted, text);
        self.active_load = Some((service, self.state.runner.now()));
        self.state.runner.start_load(&self.state.name, traffic);
        Ok(())
    }

    async fn fault(&mut self, step: &FaultStep) {
        let (sender, mut directives) = watch::channel(Directive::Continue);
        self.directives.insert(step.name.clone(), sender);
        let state = self.state.clone();
        let step = step.clone();
        // Run the fault in a separate task, so that it is still healed if this future is dropped.
        let (injected, on_injected) = oneshot::channel();
        let is_now = step.trigger == Trigger::Now;
        self.fault_tasks.spawn(async move {
            if !faults::wait_for_trigger(&state, &step, &mut directives).await {
                return faults::record_untriggered(&state, &step);
            }
            let injection = faults::inject(&state, &step).await;
            // Sending fails for a delayed fault, because the step does not wait for its injection.
            injected.send(()).ok();
            if let Some(injection) = injection {
                faults::run_until_healed(state, step, injection, directives).await;
            }
        });
        if is_now {
            on_injected.await.ok();
        }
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

    /// Stops the load, and returns its requests and the time at which the last one ended.
    pub async fn stop_load(&self) -> StoppedLoad {
        let (tally, requests) = match self.state.runner.take_load(&self.state.name) {
            Some(traffic) => traffic.stop_with_requests().await,
            None => Default::default(),
        };
        StoppedLoad { tally, requests, to: self.state.runner.now() }
    }

    /// Stops the background commands, and returns the arm's record.
    pub fn finish(self, expected: Vec<ExpectationResult>, load: StoppedLoad, losses: &LostConnections) -> ArmRecord {
        for (name, end) in self.state.commands.exited() {
            self.state.note(format!("{name} {end}"));
        }
        let clients_may_fail = self.arm.clients_may_fail;
        let StoppedLoad { tally, requests, to } = load;
        let requests = summarize_requests(tally, requests, self.state.runner.start, losses);
        ArmRecord {
            name: self.state.name.clone(),
            namespace: self.arm.namespace.clone(),
            stopped: self.stopped,
            load: self.active_load.map(|(service, from)| LoadRecord { service, from, to }),
            steps: self.steps,
            expected,
            requests,
            clients_may_fail,
            floors: self.arm.never_fewer.clone(),
        }
    }
}

/// Returns the error for a step that timed out.
fn timeout_error(text: String, limit: Duration) -> anyhow::Error {
    TimeLimitExceeded { text, limit }.into()
}

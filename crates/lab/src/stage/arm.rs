//! Runs the steps of one arm in order.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow, bail};
use futures_util::future::join_all;
use serde_json::{Value, json};
use squall_checkers::traffic::Traffic;
use squall_client::{PATIENCE, TimedOut};
use squall_cluster::{Account, ClientCommand, ClientProcess, LOSSES};
use squall_referee::evidence::{ArmRecord, Basis, Expected, Loaded, Obstacle, Problem, Requests, StepRecord};
use squall_referee::history::World;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinSet;

use super::blocked::{self, Blocked};
use super::destination::{self, Found};
use super::drain::{self, Scheduling};
use super::faults::{self, Order};
use super::losses::Losses;
use super::reasons::reasons;
use super::record::{NoteKind, requests_of};
use super::shared::{LAG, LOOK, OutOfTime, Shared, Tolerated, Unmet, Users};
use super::state::Stage;
use crate::faults::Commands;
use crate::scenario::{
    Apply, Arm, Await, Condition, Ctl, Drain, Exit, Expectation, FaultStep, Moment, Objects, Prospect, Run, StartLoad,
    Step,
};

/// The last line of a command whose time ran out.
const OUT_OF_TIME: [&str; 4] = ["timed out", "deadline", "did not complete within", "no apiserver answered"];
/// The lifetime of a program's token, which is longer than any run.
const TOKEN_LIFETIME: Duration = Duration::from_secs(24 * 60 * 60);

/// Runs one arm and holds its progress.
pub struct ArmStage {
    shared: Arc<Shared>,
    arm: Arc<Arm>,
    /// The tasks of the faults that are pending or active.
    living: JoinSet<()>,
    orders: BTreeMap<String, watch::Sender<Order>>,
    /// The drains that have not been healed yet.
    drained: Vec<Drain>,
    stopped: Option<Problem>,
    /// The Service under load and the time when the load started.
    loaded: Option<(String, Duration)>,
    steps: Vec<StepRecord>,
    commands: usize,
    /// The obstacle that prevented the current step's condition from holding.
    obstacle: Option<Obstacle>,
}

impl ArmStage {
    /// Creates the runner for an arm. The arm's namespace must exist.
    pub fn enter(stage: Arc<Stage>, arm: Arm, slot: usize) -> Self {
        let programs =
            arm.steps.iter().filter_map(|step| if let Step::Run(run) = step { Some(&run.name) } else { None });
        let slots = programs.filter_map(|name| Some((name.clone(), stage.take_client()?))).collect();
        let (name, namespace) = (arm.name.clone(), arm.namespace().to_owned());
        let (commands, healed) = (Commands::with_slots(slots), watch::Sender::default());
        let ending = arm.ending_commands();
        let shared = Arc::new(Shared { stage, name, namespace, commands, slot, healed, ending });
        let (living, orders, steps) = (JoinSet::new(), BTreeMap::new(), Vec::new());
        let (drained, stopped, loaded) = (Vec::new(), None, None);
        Self {
            shared,
            arm: Arc::new(arm),
            living,
            orders,
            drained,
            stopped,
            loaded,
            steps,
            commands: 0,
            obstacle: None,
        }
    }

    /// Runs the steps. An error in a step or in one of the arm's programs stops the arm, but not the scenario.
    pub async fn run(&mut self) -> anyhow::Result<()> {
        let (arm, shared) = (self.arm.clone(), self.shared.clone());
        for step in &arm.steps {
            let from = self.shared.stage.now();
            let taken = tokio::select! {
                biased;
                taken = self.take(step) => taken,
                failure = shared.failed_program() => Err(anyhow!(failure)),
            };
            let gave_up = |error: &anyhow::Error| error.is::<OutOfTime>() || error.is::<Blocked>();
            let (missed, error) = match taken {
                Err(error) if error.is::<Tolerated>() || (step.is_optional() && gave_up(&error)) => {
                    (Some(format!("{error:#}")), None)
                }
                taken => (None, taken.err()),
            };
            missed.iter().for_each(|missed| shared.note(format!("continued: {missed}")));
            let obstacle = self.obstacle.take();
            self.steps.push(StepRecord { text: step.to_string(), from, to: shared.stage.now(), missed, obstacle });
            if let Some(error) = error {
                self.stopped_by(&error);
                break;
            }
        }
        shared.stage.meetings.leave(&shared.name);
        Ok(())
    }

    /// Records the error that stopped the arm, and heals its faults immediately.
    pub fn stopped_by(&mut self, error: &anyhow::Error) {
        if self.stopped.is_none() {
            let of_step = error.downcast_ref::<OutOfTime>().map(|late| late.limit);
            let ran_out = of_step.or_else(|| error.is::<TimedOut>().then_some(PATIENCE));
            let problem = Problem { text: format!("{error:#}"), ran_out };
            self.shared.note(format!("stopped: {problem}"));
            self.stopped = Some(problem);
        }
        self.order(Order::Heal);
    }

    async fn take(&mut self, step: &Step) -> anyhow::Result<()> {
        match step {
            Step::Ctl(ctl) => self.command(ctl).await,
            Step::Run(run) => self.program(run).await,
            Step::Apply(apply) => self.apply(apply).await,
            Step::Drain(drain) => self.drain(drain).await,
            Step::Await(step) => self.wait(step).await,
            Step::Rest(rest) => {
                tokio::time::sleep(rest.time).await;
                Ok(())
            }
            Step::Meet(meet) => {
                self.shared.stage.meetings.meet(&meet.name, &self.shared.name).await;
                Ok(())
            }
            Step::Load(start) => self.load(start).await,
            Step::Fault(fault) => {
                self.fault(fault).await;
                Ok(())
            }
            Step::Heal(heal) => {
                let name = &heal.fault;
                if let Some(place) = self.drained.iter().position(|drain| drain.name == *name) {
                    let drain = self.drained.remove(place);
                    return self.undrain(&drain).await;
                }
                let order = self.orders.get(name).with_context(|| format!("no fault is named {name}"))?;
                order.send_replace(Order::Heal);
                self.shared.is_healed(name).await;
                Ok(())
            }
            Step::Resume(resume) => self.shared.commands.resume(&resume.command),
        }
    }

    async fn wait(&mut self, Await { condition, within, fail_fast, .. }: &Await) -> anyhow::Result<()> {
        let blocked = async {
            match condition {
                Condition::RolledOut(rollout) if *fail_fast => blocked::confirmed(&self.shared, rollout).await,
                _ => std::future::pending().await,
            }
        };
        let (reached, blocker) = tokio::select! {
            reached = self.shared.until(condition, *within, Users::Act) => (reached, None),
            blocker = blocked => (self.shared.check(condition), Some(blocker)),
        };
        let Err(Unmet { seen, prospect }) = reached else { return Ok(()) };
        let diagnosis = reasons(&self.shared, condition).await;
        let why: String = diagnosis.iter().map(|why| format!("\n    {why}")).collect();
        self.obstacle = Some(Obstacle { state: seen.clone(), diagnosis, blocker });
        match prospect {
            _ if blocker.is_some() => Err(Blocked(format!("the rollout is blocked: {seen}{why}")).into()),
            Prospect::Open => Err(late(format!("waited {within:?} for: {condition}; last seen: {seen}{why}"), *within)),
            Prospect::NeedsAChange | Prospect::None => bail!("the condition can no longer hold: {condition}; {seen}{why}"),
        }
    }

    async fn command(&mut self, step: &Ctl) -> anyhow::Result<()> {
        let Ctl { words, background, exit } = step;
        self.commands += 1;
        let stage = &self.shared.stage;
        let mut all = words.clone();
        all.extend(["--namespace".to_owned(), self.shared.namespace.clone()]);
        let command = self.started_with(None, all);
        let process = stage.cluster.lock().await.start_client(&command)?;
        let line = format!("$ {}", step.typed());
        if let Some(name) = background {
            self.shared.note(format!("{line} &   # {name}"));
            self.shared.commands.add(name, process, None);
            return Ok(());
        }
        self.shared.note(line.clone());
        waited(process, &line, *exit).await
    }

    /// Writes the objects to a file and applies it, as a user would.
    async fn apply(&mut self, step: &Apply) -> anyhow::Result<()> {
        self.commands += 1;
        let file = tempfile::Builder::new().suffix(".json").tempfile().context("creating a manifest file")?;
        let list = json!({"apiVersion": "v1", "kind": "List", "items": step.objects});
        let list = match &step.objects {
            Objects::Many(_) => list,
            Objects::One(object) => Value::Object(object.clone()),
        };
        serde_json::to_writer(file.as_file(), &list).context("writing a manifest")?;
        let path = file.path().display().to_string();
        let words = ["apply", "-f", &path, "--namespace", &self.shared.namespace].map(str::to_owned).to_vec();
        let process = self.shared.stage.cluster.lock().await.start_client(&self.started_with(None, words))?;
        let line = format!("$ {}", Step::Apply(step.clone()));
        self.shared.note(line.clone());
        waited(process, &line, Exit::Success).await
    }

    async fn drain(&mut self, step: &Drain) -> anyhow::Result<()> {
        self.shared.note(format!("$ {}", Step::Drain(step.clone())));
        self.drained.push(step.clone());
        let (client, node) = (&self.shared.stage.client, &step.node);
        match tokio::time::timeout(step.within, drain::drain(client, node, &self.shared.namespace)).await {
            Ok(evicted) => {
                let evicted = evicted.with_context(|| format!("draining {node}"))?;
                self.shared.note(format!("drained: {node}, {evicted} pods evicted"));
                Ok(())
            }
            Err(_) => {
                let left = drain::on(client, node, &self.shared.namespace).await?;
                let left: Vec<&str> = left.iter().map(|pod| pod.metadata.name.as_str()).collect();
                let text = format!(
                    "waited {:?} for {node} to be drained; remaining pods: {}",
                    step.within,
                    left.join(", ")
                );
                Err(late(text, step.within))
            }
        }
    }

    async fn undrain(&self, step: &Drain) -> anyhow::Result<()> {
        drain::schedule(&self.shared.stage.client, &step.node, Scheduling::Allowed).await?;
        self.shared.note(format!("healed: drain {}", step.node));
        Ok(())
    }

    fn started_with(&self, program: Option<PathBuf>, words: Vec<String>) -> ClientCommand {
        let (slot, folder) = (self.shared.slot, self.shared.stage.folder.clone());
        let log = format!("{}-{}.log", self.shared.name, self.commands);
        ClientCommand { program, words, slot, account: None, folder, log }
    }

    async fn program(&mut self, Run { words, name, service_account }: &Run) -> anyhow::Result<()> {
        self.commands += 1;
        let (program, arguments) = words.split_first().context("`run` names no program")?;
        // A path is relative to the scenario's directory.
        let beside = self.shared.stage.folder.join(program);
        let program = if program.contains('/') { beside } else { PathBuf::from(program) };
        let mut command = self.started_with(Some(program), arguments.to_vec());
        command.slot = self.shared.commands.slot(name).unwrap_or(command.slot);
        if let Some(account) = service_account {
            let (client, namespace) = (&self.shared.stage.client, self.shared.namespace.clone());
            let token = client.token(&namespace, account, TOKEN_LIFETIME).await;
            let token = token.with_context(|| format!("requesting a token for the service account {account}"))?;
            command.account = Some(Account { namespace, name: account.clone(), token });
        }
        let process = self.shared.stage.cluster.lock().await.start_client(&command)?;
        self.shared.note(format!("$ {} &   # {name}", words.join(" ")));
        self.shared.commands.add(name, process, Some(command));
        Ok(())
    }

    async fn load(&mut self, StartLoad { load, within }: &StartLoad) -> anyhow::Result<()> {
        let Ok(found) = tokio::time::timeout(*within, destination::find(&self.shared, load)).await else {
            return Err(late(format!("{load} did not respond within {within:?}"), *within));
        };
        let Found { service, to } = found?;
        let text = format!("{} clients send requests to {load}", load.clients);
        self.shared.stage.note(&self.shared.name, NoteKind::LoadStarted, text);
        let traffic = Traffic::recorded(to, load.clients, load.pause);
        self.loaded = Some((service, self.shared.stage.now()));
        self.shared.stage.start_load(&self.shared.name, traffic);
        Ok(())
    }

    async fn fault(&mut self, step: &FaultStep) {
        let (order, mut orders) = watch::channel(Order::Live);
        self.orders.insert(step.name.clone(), order);
        let (shared, step) = (self.shared.clone(), step.clone());
        // The task keeps running if this future is dropped, because the fault must still be healed.
        let (begun, is_begun) = oneshot::channel();
        let is_now = step.moment == Moment::Now;
        self.living.spawn(async move {
            if !faults::moment(&shared, &step, &mut orders).await {
                return faults::never_came(&shared, &step);
            }
            let active = faults::begin(&shared, &step).await;
            // The receiver is gone unless the fault is injected immediately.
            begun.send(()).ok();
            if let Some(active) = active {
                faults::live(shared, step, active, orders).await;
            }
        });
        if is_now {
            is_begun.await.ok();
        }
    }

    /// Sends `directive` to all faults of the arm.
    pub fn order(&self, order: Order) {
        for orders in self.orders.values() {
            // Never weaken a directive: once a fault is directed to heal, it must heal.
            orders.send_if_modified(|given| std::mem::replace(given, (*given).max(order)) != *given);
        }
    }

    /// Waits until all faults are healed.
    pub async fn healed(&mut self) -> anyhow::Result<()> {
        while let Some(ended) = self.living.join_next().await {
            ended.context("running a fault")?;
        }
        for drain in std::mem::take(&mut self.drained) {
            self.undrain(&drain).await?;
        }
        Ok(())
    }

    /// Waits until no pod of the arm is terminating, because requests may still be routed to a terminating pod.
    pub async fn quiet(&self, limit: Duration) {
        let witness = &self.shared.stage.witness;
        let mut news = witness.news();
        let is_quiet = |world: &World| {
            let mut pods = world.pods().filter(|pod| pod.metadata.namespace == self.shared.namespace);
            !pods.any(|pod| pod.metadata.deletion_timestamp.is_some())
        };
        let all_gone = async {
            while self.stopped.is_none() && !witness.look(is_quiet) {
                if news.changed().await.is_err() {
                    return;
                }
            }
        };
        if tokio::time::timeout(limit, all_gone).await.is_err() {
            self.shared.note(format!("some pods are still terminating after {limit:?}"));
        }
    }

    /// Returns whether any command or program of the arm is still running.
    pub fn is_at_work(&self) -> bool {
        self.shared.commands.are_at_work()
    }

    /// Checks the expectations. An arm that was stopped has none.
    pub async fn expectations(&self, users: Users) -> Vec<Expected> {
        let expect = if self.stopped.is_none() { self.arm.expect.as_slice() } else { &[] };
        join_all(expect.iter().map(|expectation| self.expectation(expectation, users))).await
    }

    async fn expectation(&self, Expectation { condition, within, stays }: &Expectation, users: Users) -> Expected {
        let reached = tokio::select! {
            biased;
            reached = self.shared.until(condition, *within, users) => reached.map_err(|unmet| match unmet.prospect {
                Prospect::Open => (format!("did not hold within {within:?}: {}", unmet.seen), Basis::Time(*within)),
                Prospect::NeedsAChange => (format!("no remaining step can make this true: {}", unmet.seen), Basis::Time(LAG)),
                Prospect::None => (format!("can no longer hold: {}", unmet.seen), basis_of(condition)),
            }),
            failure = self.shared.failed_program() => Err((failure, Basis::History)),
        };
        let held = match reached {
            Ok(()) => self.shared.stays(condition, *stays).await.map_err(|text| (text, Basis::Time(*stays))),
            Err(unmet) => Err(unmet),
        };
        let text = condition.to_string();
        match held {
            Ok(()) => Expected { text, ..Expected::default() },
            Err((instead, basis)) => {
                Expected { text, instead: Some(instead), why: reasons(&self.shared, condition).await, basis }
            }
        }
    }

    /// Stops the background commands and the load, and returns the arm's record.
    pub async fn finish(self, expected: Vec<Expected>) -> ArmRecord {
        for (name, end) in self.shared.commands.gone() {
            self.shared.note(format!("{name} {end}"));
        }
        let clients_may_fail = self.arm.clients_may_fail;
        let requests = match self.shared.stage.take_load(&self.shared.name) {
            Some(traffic) => {
                let (tally, all) = traffic.end_with_requests().await;
                let folder = self.shared.stage.cluster.lock().await.folder().to_owned();
                requests_of(tally, all, self.shared.stage.start, &Losses::read(&folder.join(LOSSES)))
            }
            None => Requests::default(),
        };
        let to = self.shared.stage.now();
        ArmRecord {
            name: self.shared.name.clone(),
            namespace: self.arm.namespace.clone(),
            stopped: self.stopped,
            loaded: self.loaded.map(|(service, from)| Loaded { service, from, to }),
            steps: self.steps,
            expected,
            requests,
            clients_may_fail,
            floors: self.arm.never_fewer.clone(),
        }
    }
}

/// Returns the basis for concluding that `condition` can no longer hold.
fn basis_of(condition: &Condition) -> Basis {
    if condition.is_about_lost_requests() { Basis::LostRequests } else { Basis::History }
}

/// Waits for a command to exit and checks its exit code.
async fn waited(mut process: ClientProcess, line: &str, wanted: Exit) -> anyhow::Result<()> {
    let start = Instant::now();
    let code = loop {
        match process.ended()? {
            Some(code) => break code,
            None => tokio::time::sleep(LOOK).await,
        }
    };
    let is_as_wanted = match wanted {
        Exit::Success => code == 0,
        Exit::Failure => code != 0,
        Exit::Any => code == 0,
    };
    if is_as_wanted {
        return Ok(());
    }
    let last = process.last_line();
    let text = format!("{line} exited with {code}: {last}");
    if wanted == Exit::Any {
        return Err(Tolerated(text).into());
    }
    if OUT_OF_TIME.iter().any(|words| last.contains(words)) { Err(late(text, start.elapsed())) } else { bail!(text) }
}

/// Returns the error for a step that timed out.
fn late(text: String, limit: Duration) -> anyhow::Error {
    OutOfTime { text, limit }.into()
}

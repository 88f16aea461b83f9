//! Splits an arm into its setup, which all cells share, and the update that the faults strike.

use std::time::Duration;

use squall_cluster::Role;
use squall_lab::faults::{ApiFault, Fault, LoseResponse};
use squall_lab::random::with_faults;
use squall_lab::runner::ADMINS;
use squall_lab::scenario::{
    Arm, Await, Barrier, Client, Condition, Drain, Expectation, FaultStep, Healing, Load, Program, Recording, Scenario,
    StartLoad, StartRecording, Step, Trigger,
};
use squall_lab::tap::Position;

use crate::race::WRITE_DELAY;
use crate::row::{ClientKind, Row};
use crate::services::ServiceName;

/// How long the workloads must stay settled at the end. A member that has just been healed may still have news.
/// Like the other durations here, this suits the `fast` timing.
const STAYS_SETTLED: Duration = Duration::from_millis(500);
/// The requests per second. A pod that exits before the nodes know of that then loses some.
const RATE: u32 = 50;
/// The same on true time, where that takes ten times as long.
const TRUE_TIME_RATE: u32 = 10;
/// How long a Service with ready pods may take to respond.
const FIRST_RESPONSE: Duration = Duration::from_secs(10);

/// One arm of a scenario, without its own faults.
#[derive(Clone)]
pub struct Update {
    /// The name of the arm.
    pub name: String,
    /// The scenario up to the start of the update. Its first arm is the one that goes on.
    pub setup: Scenario,
    /// The remaining steps, and their repair.
    pub client: Client,
    /// What holds when the update has finished.
    pub settled: Condition,
    /// The arm's own expectations.
    pub expect: Vec<Expectation>,
    /// What the durations suit.
    pub timed_for: ClientKind,
    /// Whether the time limits of the clients are the user's `--timeout`, which no timing changes.
    pub has_timeout: bool,
    /// How long the workloads may take to settle after the update, if not as long as in the setup.
    pub settle: Option<Duration>,
}

/// Which cluster a run gets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Size {
    /// The one that the scenario describes.
    Full,
    /// Only the redundant members and the links that the faults need.
    Needed,
}

/// One run: the part that it shares with others, and the whole.
pub type Stages = [Scenario; 2];

impl Update {
    /// Returns the update of each arm. It starts with the first change after `load`, or else with the last change.
    pub fn of_arms(scenario: &Scenario) -> Result<Vec<Self>, String> {
        let scenario = with_faults(scenario, &[]);
        scenario.arms.iter().map(|arm| Self::of(&scenario, arm.clone())).collect()
    }

    fn of(scenario: &Scenario, mut arm: Arm) -> Result<Self, String> {
        let load = arm.steps.iter().position(|step| matches!(step, Step::Load(_)));
        let after_load = load.and_then(|load| Some(load + arm.steps[load..].iter().position(Step::is_mutating)?));
        let start = after_load.or_else(|| arm.steps.iter().rposition(Step::is_mutating));
        let start =
            start.ok_or_else(|| format!("the arm {} changes nothing, so it has no update to sweep", arm.name))?;
        let flatten = |step| match step {
            Step::Client(client) => client.steps,
            // What a fault keeps from happening shows in the final state.
            Step::Await(wait) => vec![Step::Await(Await { optional: true, ..wait })],
            other => vec![other],
        };
        let steps: Vec<Step> = arm.steps.split_off(start).into_iter().flat_map(flatten).collect();
        let within = scenario.limit;
        let (name, expect) = (arm.name.clone(), std::mem::take(&mut arm.expect));
        let setup = Scenario { faults_may_miss: true, arms: vec![arm], ..scenario.clone() };
        let client = Client { optional: true, repair: steps.clone(), ..Client::new(steps, within) };
        let (settled, timed_for) = (Condition::Settled, ClientKind::Commands);
        Ok(Self { name, setup, client, settled, expect, timed_for, has_timeout: false, settle: None })
    }

    /// Returns what runs the update.
    #[must_use]
    pub fn client_kind(&self) -> ClientKind {
        let has_program = self.client.steps.iter().any(|step| matches!(step, Step::Program(_)));
        if has_program { ClientKind::Program } else { ClientKind::Commands }
    }

    /// Stretches the time limits of the waits for the cluster, so that they suit the timing for this kind of client.
    pub fn set_timing(&mut self, client: ClientKind) {
        let (Scenario { limit, settle, arms, .. }, Client { steps, repair, within, .. }) =
            (&mut self.setup, &mut self.client);
        let mut limits = vec![limit, settle];
        limits.extend(self.expect.iter_mut().map(|expected| &mut expected.within));
        limits.extend((!self.has_timeout).then_some(within));
        let mut pending = Vec::from_iter(arms.iter_mut().flat_map(|arm| &mut arm.steps).chain(steps).chain(repair));
        while let Some(step) = pending.pop() {
            match step {
                Step::Await(Await { within, .. })
                | Step::Load(StartLoad { within, .. })
                | Step::Drain(Drain { within, .. }) => limits.push(within),
                Step::Client(Client { steps, within, .. }) if !self.has_timeout => {
                    limits.push(within);
                    pending.extend(steps);
                }
                _ => {}
            }
        }
        limits.into_iter().for_each(|limit| *limit = client.scaled(*limit));
        self.timed_for = client;
    }

    /// Sends requests to these Services, and to no others. An arm has one load, so each Service gets an arm.
    pub(crate) fn send_requests(&mut self, services: &[ServiceName]) {
        let [deployed, loaded] = ["deployed", "loaded"].map(|name| Step::Barrier(Barrier { name: name.to_owned() }));
        self.setup.arms.truncate(1);
        for arm in &mut self.setup.arms {
            arm.steps.retain(|step| !matches!(step, Step::Barrier(_)));
            arm.steps.extend([deployed.clone(), loaded.clone()]);
        }
        let rate = if self.timed_for == ClientKind::Program { TRUE_TIME_RATE } else { RATE };
        let within = self.timed_for.scaled(FIRST_RESPONSE);
        self.setup.arms.extend(services.iter().map(|service| {
            let load = Load { rate: Some(rate), ..Load::new(&service.name, 1) };
            Arm {
                name: format!("service/{service}"),
                namespace: Some(service.namespace.clone()),
                steps: vec![deployed.clone(), Step::Load(StartLoad { load, within }), loaded.clone()],
                expect: Vec::new(),
                clients_may_fail: false,
                never_fewer: Vec::new(),
            }
        }));
    }

    /// Returns the run that lists all writes.
    #[must_use]
    pub fn without_faults(&self, size: Size) -> Stages {
        let record = Step::Record(StartRecording { record: Recording::Writes });
        self.stages(vec![record, Step::Client(Client { repair: Vec::new(), ..self.client.clone() })], size)
    }

    /// Returns the run in which the update is repeated once it has finished. Each time, it may take `within`.
    #[must_use]
    pub fn twice(&self, within: Duration, size: Size) -> Stages {
        let record = Step::Record(StartRecording { record: Recording::ClientWrites });
        // An update makes some writes, so its repair runs.
        let client = Client { repair: self.client.steps.clone(), writes: Some(0), within, ..self.client.clone() };
        self.stages(vec![record, with_pause_before_repair(client)], size)
    }

    /// Returns the run in which each of the client's `writes` is delayed.
    #[must_use]
    pub fn with_delayed_writes(&self, writes: usize, size: Size) -> Stages {
        let delay = |verb: &str| {
            let fault = Fault::Api(Box::new(ApiFault::delaying(ADMINS, verb, WRITE_DELAY)));
            let (name, trigger, healing) = (format!("delay-{verb}"), Trigger::Now, Healing::AtEnd);
            Step::Fault(Box::new(FaultStep { name, fault, trigger, healing }))
        };
        let record = Step::Record(StartRecording { record: Recording::ClientWrites });
        let within = self.client.within.saturating_add(WRITE_DELAY.mul_f64(writes as f64));
        let client = Step::Client(Client { repair: Vec::new(), within, ..self.client.clone() });
        let delays = ["create", "update", "patch", "delete"].map(delay);
        self.stages([record].into_iter().chain(delays).chain([client]).collect(), size)
    }

    /// Returns the run with these faults at these writes.
    #[must_use]
    pub fn with(&self, strikes: &[(&Row, &Position)], size: Size) -> Stages {
        let faults = strikes.iter().zip(1..).map(|((row, position), number)| {
            let write = (*position).clone();
            let (fault, trigger, healing) = match &row.fault {
                // This fault finds its write by itself.
                Fault::LoseResponse(_) => (Fault::LoseResponse(LoseResponse { write }), Trigger::Now, Healing::AtEnd),
                fault => (fault.clone(), Trigger::At(write), healing(row)),
            };
            Step::Fault(Box::new(FaultStep { name: format!("fault-{number}"), fault, trigger, healing }))
        });
        let record = Step::Record(StartRecording { record: Recording::ClientWrites });
        self.stages(
            [record].into_iter().chain(faults).chain([with_pause_before_repair(self.client.clone())]).collect(),
            size,
        )
    }

    /// Returns the run that has the fault of a row, but no update.
    #[must_use]
    pub fn without_update(&self, row: &Row, size: Size) -> Stages {
        let (name, fault) = ("fault-1".to_owned(), row.fault.clone());
        let step = FaultStep { name, fault, trigger: Trigger::Now, healing: healing(row) };
        let mut stages = self.stages(vec![Step::Fault(Box::new(step))], size);
        stages[1].arms.iter_mut().for_each(|arm| arm.expect.truncate(1));
        stages
    }

    fn stages(&self, steps: Vec<Step>, size: Size) -> Stages {
        let (mut setup, mut whole) = (self.setup.clone(), self.setup.clone());
        whole.settle = self.settle.unwrap_or(setup.settle);
        let (condition, within) = (self.settled.clone(), whole.settle);
        // The client may use its time twice. Each further step has its own limit too.
        whole.limit = [whole.limit, self.client.within, self.client.within, within]
            .into_iter()
            .fold(within, Duration::saturating_add);
        let stays = self.timed_for.scaled(STAYS_SETTLED);
        for arm in &mut whole.arms {
            arm.expect = vec![Expectation { condition: condition.clone(), within, stays }];
        }
        if let Some(arm) = whole.arms.first_mut() {
            arm.steps.extend(steps);
            arm.steps.push(Step::Await(Await { condition, within, optional: true, fail_fast: false }));
            arm.expect.extend(self.expect.iter().cloned());
        }
        if size == Size::Needed {
            reduce(&mut whole);
        } else {
            whole.cluster.links = true;
        }
        setup.cluster = whole.cluster.clone();
        [setup, whole]
    }
}

/// The wait for the cluster takes no real time, but a program needs its clock to move between two runs. It may put the time
/// into a name, and kubectl refuses a second `rollout restart` within one second.
fn with_pause_before_repair(mut client: Client) -> Step {
    if client.repair.iter().any(|step| matches!(step, Step::Program(_))) {
        client.repair.insert(0, Step::Program(Program { args: ["sleep", "1"].map(str::to_owned).into() }));
    }
    Step::Client(client)
}

fn healing(row: &Row) -> Healing {
    row.length().map_or(Healing::AtEnd, Healing::After)
}

/// Removes the members and the links that no fault needs.
fn reduce(scenario: &mut Scenario) {
    let hits = |role| scenario.faults().flat_map(|(_, step)| step.fault.victims()).any(|victim| victim.has_role(role));
    let (hits_apiserver, hits_controllers) = (hits(Role::Apiserver), hits(Role::ControllerManager));
    scenario.cluster.links = hits_apiserver;
    if !hits_apiserver {
        scenario.cluster.apiservers = 1;
    }
    if !hits_apiserver && !hits_controllers {
        scenario.cluster.controller_managers = 1;
    }
    scenario.cluster.links = scenario.needs_real_connections();
}

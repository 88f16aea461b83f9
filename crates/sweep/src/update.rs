//! Splits an arm into its setup, which all cells share, and the update that the faults strike.

use std::time::Duration;

use squall_cluster::Role;
use squall_lab::faults::{ApiFault, Fault, LoseResponse};
use squall_lab::random::with_faults;
use squall_lab::runner::ADMINS;
use squall_lab::scenario::{
    Arm, Await, Barrier, Client, Condition, Drain, Exit, Expectation, FaultStep, Healing, Load, Overlap, Recording,
    Scenario, StartLoad, StartRecording, Step, Trigger,
};

use crate::cell::Afterwards;
use crate::race::WRITE_DELAY;
use crate::row::{ClientKind, Effect, Row};
use crate::services::ServiceName;
use crate::step;

/// How long the workloads must stay settled at the end. A member that has just been healed may still have news.
/// Like the other durations here, this suits the `fast` timing.
const STAYS_SETTLED: Duration = Duration::from_millis(500);
/// The requests per second. A pod that exits before the nodes know of that then loses some.
const RATE: u32 = 50;
/// The same on true time, where that takes ten times as long.
const TRUE_TIME_RATE: u32 = 10;
/// How long a Service with ready pods may take to respond.
const FIRST_RESPONSE: Duration = Duration::from_secs(10);
/// A program needs its clock to move between two runs. It may put the time into a name, and kubectl refuses a second
/// `rollout restart` within one second.
const MIN_PAUSE: Duration = Duration::from_secs(1);

/// One arm of a scenario, without its own faults.
#[derive(Clone)]
pub struct Update {
    /// The name of the arm.
    pub name: String,
    /// The scenario up to the start of the update. Its first arm is the one that goes on.
    pub setup: Scenario,
    /// The remaining steps, and the second run as their repair.
    pub client: Client,
    /// What that second run is.
    pub afterwards: Afterwards,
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
        // A sweep judges by itself what a fault has left unfinished.
        arm.rollouts_may_be_stuck = true;
        let setup = Scenario { faults_may_miss: true, arms: vec![arm], ..scenario.clone() };
        let client = Client { optional: true, repair: steps.clone(), ..Client::new(steps, within) };
        let (settled, timed_for) = (Condition::Settled, ClientKind::Commands);
        let afterwards = Afterwards::Repeat;
        Ok(Self { name, setup, client, afterwards, settled, expect, timed_for, has_timeout: false, settle: None })
    }

    /// Declares that the commands of the update are meant to fail.
    pub fn expect_failure(&mut self) {
        let repeated = self.client.repair.iter_mut().filter(|_| self.afterwards == Afterwards::Repeat);
        for step in self.client.steps.iter_mut().chain(repeated) {
            match step {
                Step::Ctl(ctl) => ctl.exit = Exit::Failure,
                Step::Program(program) => program.exit = Exit::Failure,
                _ => {}
            }
        }
    }

    /// Returns whether the update is meant to fail and to restore the old version.
    pub(crate) fn is_meant_to_fail(&self) -> bool {
        match self.client.steps.as_slice() {
            [Step::Ctl(ctl)] => ctl.exit == Exit::Failure,
            [Step::Program(program)] => program.exit == Exit::Failure,
            _ => false,
        }
    }

    /// Returns the update from the old version straight to that of the next run.
    pub(crate) fn of_next_run(&self) -> Self {
        let client = Client { steps: self.client.repair.clone(), ..self.client.clone() };
        Self { client, afterwards: Afterwards::Repeat, ..self.clone() }
    }

    /// Returns the steps of the next deploy, which is never a repair command.
    pub(crate) fn next_deploy(&self) -> &[Step] {
        if self.afterwards == Afterwards::Next { &self.client.repair } else { &self.client.steps }
    }

    /// Returns what runs the update.
    #[must_use]
    pub fn client_kind(&self) -> ClientKind {
        let has_program = has_program(&self.client.steps) || has_program(self.next_deploy());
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
            // A port that nobody could reach before the update is no outage of the update.
            let load = Load { rate: Some(rate), from_node_if_isolated: true, ..Load::new(&service.name, 1) };
            Arm {
                name: format!("service/{service}"),
                namespace: Some(service.namespace.clone()),
                steps: vec![deployed.clone(), Step::Load(StartLoad { load, within }), loaded.clone()],
                expect: Vec::new(),
                clients_may_fail: false,
                rollouts_may_be_stuck: true,
                never_fewer: Vec::new(),
            }
        }));
    }

    /// Returns the run that lists all writes. A newer version follows at once.
    #[must_use]
    pub fn without_faults(&self, size: Size) -> Stages {
        let record = Step::Record(StartRecording { record: Recording::Writes });
        let client = match self.afterwards {
            Afterwards::Next => self.followed_by(&self.client.repair),
            Afterwards::Nothing | Afterwards::Repeat | Afterwards::Repair => self.followed_by(&[]),
        };
        self.stages(vec![record, with_pause(Client { repair_after: Duration::ZERO, ..client })], size)
    }

    /// Returns the run in which the update is repeated once it has finished. Each time, it may take `within`.
    #[must_use]
    pub fn twice(&self, within: Duration, size: Size) -> Stages {
        let record = Step::Record(StartRecording { record: Recording::ClientWrites });
        let client = Client { within, repair_after: Duration::ZERO, ..self.followed_by(&self.client.steps) };
        self.stages(vec![record, with_pause(client)], size)
    }

    /// Returns the client with a second run that comes however the first has ended.
    pub(crate) fn followed_by(&self, steps: &[Step]) -> Client {
        // An update makes some writes, so their number is never the usual one.
        Client { repair: steps.to_vec(), writes: Some(0), ..self.client.clone() }
    }

    /// Returns the run in which each of the client's `writes` is delayed.
    #[must_use]
    pub fn with_delayed_writes(&self, writes: usize, size: Size) -> Stages {
        let delay = |verb: &str, kind: &str| {
            let fault = Fault::Api(Box::new(ApiFault::delaying(ADMINS, verb, kind, WRITE_DELAY)));
            let (name, trigger, healing) = (format!("delay-{verb}{kind}"), Trigger::Now, Healing::AtEnd);
            Step::Fault(Box::new(FaultStep { name, fault, trigger, healing }))
        };
        let record = Step::Record(StartRecording { record: Recording::ClientWrites });
        let within = self.client.within.saturating_add(WRITE_DELAY.mul_f64(writes as f64));
        let client = Step::Client(Client { repair: Vec::new(), within, ..self.client.clone() });
        let delays = ["create", "update", "patch", "delete"]
            .into_iter()
            .flat_map(|verb| ["", "Lease"].map(|kind| delay(verb, kind)));
        self.stages([record].into_iter().chain(delays).chain([client]).collect(), size)
    }

    /// Returns the run with these faults at these writes.
    #[must_use]
    pub fn with(&self, strikes: &[(&Row, &step::Step)], size: Size) -> Stages {
        let mut steps = vec![Step::Record(StartRecording { record: Recording::ClientWrites })];
        // A pipeline cannot tell the failure that is meant from any other.
        let is_always_followed = self.afterwards == Afterwards::Next || self.is_meant_to_fail();
        let mut client = if is_always_followed { self.followed_by(&self.client.repair) } else { self.client.clone() };
        for ((row, step), number) in strikes.iter().zip(1..) {
            let write = step.position.clone();
            let (fault, trigger, healing) = match &row.effect {
                Effect::Overlap => {
                    // While the client waits, it has no response that could be held.
                    let hold = row.length().filter(|_| step.by_client).unwrap_or_default();
                    client =
                        Client { overlap: Some(Overlap { at: write, hold }), ..self.followed_by(self.next_deploy()) };
                    continue;
                }
                // This fault finds its write by itself.
                Effect::Fault(Fault::LoseResponse(_)) => {
                    (Fault::LoseResponse(LoseResponse { write }), Trigger::Now, Healing::AtEnd)
                }
                Effect::Fault(fault) => (fault.clone(), Trigger::At(write), healing(row)),
            };
            steps.push(Step::Fault(Box::new(FaultStep { name: format!("fault-{number}"), fault, trigger, healing })));
        }
        steps.push(with_pause(client));
        self.stages(steps, size)
    }

    /// Returns the run that has the fault of a row but no update, unless that fault needs one.
    #[must_use]
    pub fn without_update(&self, row: &Row, size: Size) -> Option<Stages> {
        let (Effect::Fault(fault), false) = (&row.effect, row.needs_update()) else { return None };
        let (name, fault) = ("fault-1".to_owned(), fault.clone());
        let step = FaultStep { name, fault, trigger: Trigger::Now, healing: healing(row) };
        let mut stages = self.stages(vec![Step::Fault(Box::new(step))], size);
        stages[1].arms.iter_mut().for_each(|arm| arm.expect.truncate(1));
        Some(stages)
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

fn with_pause(client: Client) -> Step {
    let least = if has_program(&client.repair) { MIN_PAUSE } else { Duration::ZERO };
    Step::Client(Client { repair_after: client.repair_after.max(least), ..client })
}

fn has_program(steps: &[Step]) -> bool {
    steps.iter().any(|step| matches!(step, Step::Program(_)))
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

//! Splits an arm into its setup, which all cells share, and the update that the faults strike.

use std::time::Duration;

use squall_lab::faults::{CommandState, Fault, LoseResponse};
use squall_lab::random::with_faults;
use squall_lab::scenario::{
    Arm, Await, ClusterConfig, Condition, Expectation, FaultStep, Healing, Recording, Scenario, StartRecording, Step,
    Trigger,
};
use squall_lab::tap::Position;

use crate::row::{Lasts, Row};

/// How long the workloads must stay settled at the end. A member that has just been healed may still have news.
const STAYS_SETTLED: Duration = Duration::from_millis(500);

/// One arm of a scenario, without its own faults.
pub struct Update {
    /// The name of the arm.
    pub name: String,
    /// The scenario up to the start of the update.
    pub setup: Scenario,
    /// The remaining steps. Their commands run in the background, where a fault can reach them.
    steps: Vec<Step>,
    /// The end of each command that the update waits for.
    ends: Vec<Condition>,
    expect: Vec<Expectation>,
}

impl Update {
    /// Returns the update of each arm. It starts with the first change after `load`, or else with the last change.
    pub fn of_arms(scenario: &Scenario) -> Result<Vec<Self>, String> {
        let scenario = with_faults(scenario, &[]);
        scenario.arms.iter().map(|arm| Self::of(&scenario, arm.clone())).collect()
    }

    fn of(scenario: &Scenario, mut arm: Arm) -> Result<Self, String> {
        if scenario.cluster.checkers > 0 && arm.namespace() == "default" {
            return Err("the clients that check the store write in the namespace default, so the update needs another"
                .to_owned());
        }
        let load = arm.steps.iter().position(|step| matches!(step, Step::Load(_)));
        let after_load = load.and_then(|load| Some(load + arm.steps[load..].iter().position(Step::is_mutating)?));
        let start = after_load.or_else(|| arm.steps.iter().rposition(Step::is_mutating));
        let start =
            start.ok_or_else(|| format!("the arm {} changes nothing, so it has no update to sweep", arm.name))?;
        let wait = |condition, within| Step::Await(Await { condition, within, optional: true, fail_fast: false });
        let (mut steps, mut ends) = (Vec::new(), Vec::new());
        for mut step in arm.steps.split_off(start) {
            let is_change = step.is_mutating();
            let background = match &mut step {
                Step::Ctl(ctl) => Some(&mut ctl.background),
                Step::Apply(apply) => Some(&mut apply.background),
                // What a fault keeps from happening shows in the final state.
                Step::Await(Await { optional, .. }) => {
                    *optional = true;
                    None
                }
                _ => None,
            };
            let is_awaited = background.as_ref().is_some_and(|name| name.is_none());
            let name = background
                .filter(|_| is_awaited || is_change)
                .map(|name| name.get_or_insert(format!("command-{}", ends.len() + 1)).clone());
            let end = name.map(|name| Condition::Command { name, is: CommandState::Ended });
            steps.push(step);
            steps.extend(end.clone().filter(|_| is_awaited).map(|end| wait(end, scenario.limit)));
            ends.extend(end);
        }
        steps.extend([wait(Condition::All(ends.clone()), scenario.limit), wait(Condition::Settled, scenario.settle)]);
        let mut expect =
            vec![Expectation { condition: Condition::Settled, within: scenario.settle, stays: STAYS_SETTLED }];
        expect.append(&mut arm.expect);
        let name = arm.name.clone();
        let cluster = ClusterConfig { links: true, ..scenario.cluster.clone() };
        Ok(Self {
            name,
            setup: Scenario { cluster, faults_may_miss: true, arms: vec![arm], ..scenario.clone() },
            steps,
            ends,
            expect,
        })
    }

    /// Returns the whole scenario, with these faults at these writes.
    #[must_use]
    pub fn with(&self, strikes: &[(&Row, &Position)]) -> Scenario {
        let faults = strikes.iter().zip(1..).map(|((row, position), number)| {
            let healing = match row.lasts {
                Lasts::For(time) => Healing::After(time),
                Lasts::UntilClientEnds => Healing::When(Condition::All(self.ends.clone())),
            };
            let write = (*position).clone();
            let (fault, trigger, healing) = match &row.fault {
                // This fault finds its write by itself.
                Fault::LoseResponse(_) => (Fault::LoseResponse(LoseResponse { write }), Trigger::Now, Healing::AtEnd),
                fault => (fault.clone(), Trigger::At(write), healing),
            };
            Step::Fault(Box::new(FaultStep { name: format!("fault-{number}"), fault, trigger, healing }))
        });
        let mut scenario = self.setup.clone();
        // Every step has its own limit, and several may run out if an update is left half done.
        scenario.limit = scenario.limit.saturating_mul(self.steps.len().try_into().unwrap_or(u32::MAX));
        if let Some(arm) = scenario.arms.first_mut() {
            arm.steps.push(Step::Record(StartRecording { record: Recording::Writes }));
            arm.steps.extend(faults.chain(self.steps.iter().cloned()));
            arm.expect.clone_from(&self.expect);
        }
        scenario
    }
}

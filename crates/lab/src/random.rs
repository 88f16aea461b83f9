//! Generates random scenarios. The seed determines the user actions, the faults and their timing.

use std::time::Duration;

use fastrand::Rng;

use crate::faults::{self, Fault, FaultInfo, Track};
use crate::scenario::{Arm, Condition, Count, Exit, Expectation, FaultStep, Healing, Load, Trigger};
use crate::scenario::{ClusterConfig, Rollout, Scenario, StartLoad, Step, WorkloadKind};

const DEPLOYMENT: &str = "kubia";
const ARM: &str = "random";
const VERSIONS: [&str; 3] = ["luksa/kubia:v1", "luksa/kubia:v2", "luksa/kubia:v4"];
/// The range of fault durations, in milliseconds.
const FAULT_DURATION_MS: std::ops::Range<u64> = 1_500..4_000;
/// The range of the pause between consecutive faults, and between consecutive user actions, in milliseconds.
const PAUSE_MS: std::ops::Range<u64> = 500..3_000;
/// The timeout for reaching the final state.
const TIMEOUT: Duration = Duration::from_secs(90);
/// The pause between the requests of a client in [`for_simulation`]. Every fault still spans many requests.
const LIGHT_LOAD_PAUSE: Duration = Duration::from_millis(100);

/// Generates the scenario for `seed`, with user actions and faults that span `duration`.
#[must_use]
pub fn scenario(seed: u64, duration: Duration) -> Scenario {
    let mut random = Rng::with_seed(seed);
    let mut steps = vec![
        Step::ctl("create -f ../careful/deployment.yaml", Exit::Success),
        wait_for_rollout(None),
        Step::Load(StartLoad { load: Load::new(DEPLOYMENT, 2), within: TIMEOUT }),
    ];
    // Each track is a separate sequence of faults that never overlap. This way, a process fault does not target a
    // process that an earlier fault has already stopped.
    for (track, name) in [(Track::Processes, "process"), (Track::Others, "other")] {
        let generated = generate_track(&mut random, duration, track);
        let named = generated.map(|(number, step)| FaultStep { name: format!("{name}-{number}"), ..step });
        steps.extend(named.map(|fault| Step::Fault(Box::new(fault))));
    }
    steps.extend(user_actions(&mut random, duration));
    let image = VERSIONS[random.usize(..VERSIONS.len())];
    let replicas = random.i64(2..7);
    steps.push(Step::ctl(&format!("rollout resume deployment {DEPLOYMENT}"), Exit::Any));
    steps.push(Step::sleep(Duration::from_millis(FAULT_DURATION_MS.end)));
    steps.push(Step::ctl(&format!("scale deployment {DEPLOYMENT} --replicas={replicas}"), Exit::Success));
    steps.push(Step::ctl(&format!("set image deployment {DEPLOYMENT} nodejs={image}"), Exit::Success));
    steps.push(wait_for_rollout(Some(image)));
    let pods = Condition::Pods {
        image: Some(image.to_owned()),
        labels: std::collections::BTreeMap::new(),
        ready: Some(Count::Exactly(replicas)),
        active: Some(Count::Exactly(replicas)),
    };
    Scenario {
        name: format!("random-{seed}"),
        title: format!("A random scenario from seed {seed}"),
        explain: "Users repeatedly change a Deployment, and clients read and write, while random faults occur. \
                  At the end, the Deployment must match the last changes, and no acknowledged write may be lost."
            .to_owned(),
        cluster: ClusterConfig { checkers: 2, ..ClusterConfig::default() },
        limit: duration + 2 * TIMEOUT,
        settle: TIMEOUT,
        mutant: None,
        arms: vec![Arm {
            name: ARM.to_owned(),
            namespace: None,
            steps,
            expect: vec![expectation(rollout_complete(Some(image))), expectation(pods)],
            clients_may_fail: false,
            rollouts_may_be_stuck: false,
            never_fewer: Vec::new(),
        }],
        faults_may_miss: true,
        images: None,
        dir: std::path::PathBuf::new(),
    }
}

/// Returns a generated scenario with the same actions and faults, but on a lean cluster and with clients that send fewer
/// requests. The cost of a simulation is its CPU time, and more seeds find more than more requests do.
#[must_use]
pub fn for_simulation(mut scenario: Scenario) -> Scenario {
    scenario.cluster = ClusterConfig { lean: true, checkers: 1, readers: 1, watchers: 1, ..scenario.cluster };
    for step in scenario.arms.iter_mut().flat_map(|arm| &mut arm.steps) {
        if let Step::Load(start) = step {
            start.load.pause = LIGHT_LOAD_PAUSE;
        }
    }
    scenario
}

/// Returns the scenario with only the faults whose indexes are in `kept`. The steps that heal the other faults are
/// removed too.
#[must_use]
pub fn with_faults(scenario: &Scenario, kept: &[usize]) -> Scenario {
    let mut scenario = scenario.clone();
    let mut index = 0;
    for arm in &mut scenario.arms {
        let mut removed = Vec::new();
        arm.steps.retain(|step| {
            let Some(fault) = step.fault() else {
                return !matches!(step, Step::Heal(heal) if removed.contains(&heal.fault));
            };
            let is_kept = kept.contains(&index);
            index += 1;
            if !is_kept {
                removed.push(fault.name.clone());
            }
            is_kept
        });
    }
    scenario
}

fn expectation(condition: Condition) -> Expectation {
    Expectation { condition, within: TIMEOUT, stays: Duration::from_secs(2) }
}

fn rollout_complete(image: Option<&str>) -> Condition {
    let name = DEPLOYMENT.to_owned();
    let image = image.map(str::to_owned);
    Condition::RolledOut(Rollout { workload_kind: WorkloadKind::Deployment, name, image })
}

fn wait_for_rollout(image: Option<&str>) -> Step {
    Step::until(rollout_complete(image), TIMEOUT)
}

/// Generates a sequence of faults, each starting after the previous one is healed.
fn generate_track(
    random: &mut Rng,
    duration: Duration,
    track: Track,
) -> impl Iterator<Item = (usize, FaultStep)> + use<> {
    let fault_types: Vec<FaultInfo> = faults::all().into_iter().filter(|info| info.track == track).collect();
    let mut steps = Vec::new();
    let mut start_ms = 0;
    let end = u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
    loop {
        start_ms += random.u64(PAUSE_MS);
        let fault_ms = random.u64(FAULT_DURATION_MS);
        if start_ms >= end {
            break;
        }
        let trigger = Trigger::After(Duration::from_millis(start_ms));
        let healing = Healing::After(Duration::from_millis(fault_ms));
        steps.push(FaultStep { name: String::new(), fault: generate_fault(random, &fault_types), trigger, healing });
        start_ms += fault_ms;
    }
    (1..).zip(steps)
}

/// Generates a fault, choosing its type by weight.
fn generate_fault(random: &mut Rng, fault_types: &[FaultInfo]) -> Fault {
    let mut number = random.u32(..fault_types.iter().map(|info| info.weight).sum::<u32>());
    let chosen = fault_types.iter().find(|info| match number.checked_sub(info.weight) {
        Some(remaining) => {
            number = remaining;
            false
        }
        None => true,
    });
    // The number is below the sum of the weights, so a type is always found.
    (chosen.unwrap_or(&fault_types[0]).generate)(random)
}

/// Generates user actions separated by pauses.
fn user_actions(random: &mut Rng, duration: Duration) -> Vec<Step> {
    let mut steps = Vec::new();
    let mut remaining = duration;
    while !remaining.is_zero() {
        let pause = Duration::from_millis(random.u64(PAUSE_MS)).min(remaining);
        remaining -= pause;
        steps.push(Step::sleep(pause));
        let line = match random.u8(..7) {
            0..=2 => {
                format!("set image deployment {DEPLOYMENT} nodejs={}", VERSIONS[random.usize(..VERSIONS.len())])
            }
            3 => format!("scale deployment {DEPLOYMENT} --replicas={}", random.u8(1..8)),
            4 => format!("rollout undo deployment {DEPLOYMENT}"),
            5 => format!("rollout restart deployment {DEPLOYMENT}"),
            _ if random.bool() => format!("rollout pause deployment {DEPLOYMENT}"),
            _ => format!("rollout resume deployment {DEPLOYMENT}"),
        };
        // Ignore the exit code, because an action fails while no apiserver responds.
        steps.push(Step::ctl(&format!("{line} --request-timeout=5s"), Exit::Any));
    }
    steps
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;

    use super::*;

    #[test]
    fn same_seed_gives_same_scenario() {
        let text = |seed| format!("{:?}", scenario(seed, Duration::from_secs(30)));
        assert_eq!(text(7), text(7));
        assert_ne!(text(7), text(8));
    }

    #[test]
    fn every_fault_type_is_generated() {
        let generated: BTreeSet<String> = (0..200)
            .flat_map(|seed| {
                let scenario = scenario(seed, Duration::from_secs(30));
                scenario.faults().map(|(_, step)| step.fault.name()).collect::<Vec<_>>()
            })
            .collect();
        assert_eq!(generated.len(), faults::all().iter().filter(|info| info.weight > 0).count(), "{generated:?}");
    }

    #[test]
    fn with_faults_keeps_only_selected_faults() {
        let full = scenario(3, Duration::from_secs(30));
        let all = full.faults().count();
        assert!(all >= 4, "only {all} faults");
        let subset = with_faults(&full, &[0, 2]);
        let names: Vec<String> = subset.faults().map(|(_, step)| step.name.clone()).collect();
        let all_names: Vec<String> = full.faults().map(|(_, step)| step.name.clone()).collect();
        assert_eq!(names, [all_names[0].clone(), all_names[2].clone()]);
    }

    #[test]
    fn with_faults_removes_the_heal_steps_of_removed_faults() {
        let text = "{name: a, title: a, explain: a, arms: [{name: a, steps: [
            {fault: {kill: node-0}, name: first}, {fault: {kill: node-1}, name: second}, {heal: first}, {heal: second}]}]}";
        let full = Scenario::read(text, "a.yaml", Path::new(".")).unwrap();
        let steps = &with_faults(&full, &[1]).arms[0].steps;
        assert!(matches!(&steps[..], [Step::Fault(_), Step::Heal(heal)] if heal.fault == "second"), "{steps:?}");
    }

    #[test]
    fn saved_scenario_reads_back_unchanged() {
        for seed in 0..50 {
            let generated = for_simulation(scenario(seed, Duration::from_secs(30)));
            let read = Scenario::read(&generated.to_yaml(), "saved.yaml", Path::new("")).unwrap();
            assert_eq!(format!("{read:?}"), format!("{generated:?}"));
        }
    }
}

//! Exhaustive test of the replica calculation for up to four pods. More load never results in fewer replicas, and the
//! target is never scaled down while the measured pods are overloaded.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::core::v1::{Container, Pod};
use squall_api::quantity::Quantity;
use squall_server::Timing;

use super::replicas::{Load, Sample, Target, Tolerances};

/// The state of a pod that requests 100m: either its usage in milli-units, or the reason why its usage is unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Uses(i64),
    Pending,
    Unmeasured,
}

const STATES: [State; 8] = [
    State::Uses(0),
    State::Uses(40),
    State::Uses(95),
    State::Uses(100),
    State::Uses(115),
    State::Uses(500),
    State::Pending,
    State::Unmeasured,
];
const NAMES: [&str; 4] = ["a", "b", "c", "d"];

fn pod(name: &str, state: State) -> Arc<Pod> {
    let mut pod = Pod::default();
    pod.metadata.name = name.to_owned();
    pod.status.phase = if state == State::Pending { "Pending" } else { "Running" }.to_owned();
    let mut container = Container::default();
    container.resources.requests.insert("memory".to_owned(), Quantity { string: "100m".to_owned() });
    pod.spec.containers.push(container);
    Arc::new(pod)
}

/// Returns the proposed replica count, or `None` if no pod has metrics.
fn proposal(states: &[State], target: Target) -> Option<i32> {
    let pods: Vec<Arc<Pod>> = NAMES.iter().zip(states).map(|(name, state)| pod(name, *state)).collect();
    let now = Timestamp::UNIX_EPOCH;
    let sample = |(name, state): (&&'static str, &State)| match state {
        State::Uses(value) => Some((*name, Sample { value: *value, time: now, window: Duration::ZERO })),
        State::Pending | State::Unmeasured => None,
    };
    let samples: BTreeMap<&str, Sample> = NAMES.iter().zip(states).filter_map(sample).collect();
    let load = Load {
        pods: &pods,
        samples,
        resource: "memory",
        container: None,
        current_replicas: i32::try_from(states.len()).unwrap(),
        tolerances: Tolerances { up: 0.1, down: 0.1 },
        timing: &Timing::KUBERNETES,
        now,
    };
    load.proposal(target).ok().map(|proposal| proposal.replicas)
}

fn check(states: &[State], target: Target, target_usage: i64) {
    let used: Vec<i64> =
        states.iter().filter_map(|s| if let State::Uses(value) = s { Some(*value) } else { None }).collect();
    let Some(replicas) = proposal(states, target) else {
        assert!(used.is_empty(), "{states:?}");
        return;
    };
    let sum = used.iter().sum::<i64>();
    let target_sum = target_usage * i64::try_from(used.len()).unwrap();
    let size = i32::try_from(states.len()).unwrap();
    assert!(sum < target_sum || replicas >= size, "{states:?} for {target:?} became {replicas}");
    assert!(sum > target_sum || replicas <= size, "{states:?} for {target:?} became {replicas}");
    for index in 0..states.len() {
        let higher = STATES.iter().position(|state| *state == states[index]).unwrap() + 1;
        if let (State::Uses(_), more @ State::Uses(_)) = (states[index], STATES[higher.min(7)]) {
            let mut busier = states.to_vec();
            busier[index] = more;
            let more = proposal(&busier, target).unwrap();
            assert!(more >= replicas, "{states:?} needs {replicas} for {target:?}, but {busier:?} needs only {more}");
        }
    }
}

#[test]
fn more_load_never_leads_to_fewer_pods() {
    let mut count = 0;
    for size in 1..=4_u32 {
        for code in 0..8_usize.pow(size) {
            let states: Vec<State> = (0..size).map(|index| STATES[code / 8_usize.pow(index) % 8]).collect();
            check(&states, Target::Percentage(100), 100);
            if size < 4 {
                check(&states, Target::Percentage(50), 50);
                check(&states, Target::Average(100), 100);
            }
            count += 1;
        }
    }
    assert_eq!(count, 8 + 64 + 512 + 4_096);
}

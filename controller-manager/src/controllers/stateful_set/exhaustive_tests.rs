//! Exhaustive test of the next steps from every pod state of a small StatefulSet.
//!
//! Each step must reduce the remaining work. A state without steps must be either complete or waiting for an
//! unavailable pod. Every update or scaling therefore completes unless, as in Kubernetes, a broken pod blocks it.

use super::order::{DesiredState, PodState, State, Step, UpdateStrategy};

/// Pod states as `(state, is_terminating)` pairs. `HEALTHY` has only the states without failures.
const HEALTHY: &[(State, bool)] = &[(State::Pending, false), (State::Available, false)];
const ALL: &[(State, bool)] = &[
    (State::Pending, false),
    (State::Available, false),
    (State::Terminal, false),
    (State::Available, true),
    (State::Terminal, true),
];

type Visit<'a> = &'a mut dyn FnMut(&[PodState]);

/// Visits every combination of pods with ordinals in `ordinal..end`. Each pod is either missing or in one of `states`.
/// An existing pod is either old or updated.
fn for_each_state(ordinal: i32, end: i32, states: &[(State, bool)], pods: &mut Vec<PodState>, visit: Visit<'_>) {
    if ordinal == end {
        return visit(pods);
    }
    for_each_state(ordinal + 1, end, states, pods, visit);
    for (state, is_terminating) in states {
        for is_updated in [false, true] {
            pods.push(PodState { ordinal, state: *state, is_terminating: *is_terminating, is_updated });
            for_each_state(ordinal + 1, end, states, pods, visit);
            pods.pop();
        }
    }
}

/// A desired state and the parameters of its update strategy.
struct Case {
    desired: DesiredState,
    partition: i32,
}

fn is_available(pod: &PodState) -> bool {
    pod.state == State::Available && !pod.is_terminating
}

fn find(pods: &[PodState], ordinal: i32) -> Option<&PodState> {
    pods.iter().find(|pod| pod.ordinal == ordinal)
}

fn are_available(pods: &[PodState], mut ordinals: std::ops::Range<i32>) -> bool {
    ordinals.all(|ordinal| find(pods, ordinal).is_some_and(is_available))
}

impl Case {
    /// Returns the number of desired pods that are available.
    fn available(&self, pods: &[PodState]) -> usize {
        pods.iter().filter(|pod| self.desired.includes(pod.ordinal) && is_available(pod)).count()
    }

    /// Returns the remaining work for an ordinal, as a number that each step reduces.
    fn remaining_work(&self, pods: &[PodState], ordinal: i32) -> i32 {
        let is_desired = self.desired.includes(ordinal);
        match find(pods, ordinal) {
            None => 2 * i32::from(is_desired),
            Some(pod) if pod.is_terminating => 2 * i32::from(is_desired) + 1,
            Some(pod) if !is_desired || pod.state == State::Terminal => 4,
            Some(pod) => 4 * i32::from(!pod.is_updated && ordinal >= self.partition),
        }
    }

    /// Returns the pods after the pod with this ordinal is created or deleted.
    fn after(&self, pods: &[PodState], ordinal: i32) -> Vec<PodState> {
        let mut pods = pods.to_vec();
        if let Some(pod) = pods.iter_mut().find(|pod| pod.ordinal == ordinal) {
            pod.is_terminating = true;
        } else {
            let is_updated = !self.desired.is_current(ordinal);
            pods.push(PodState { ordinal, state: State::Pending, is_terminating: false, is_updated });
        }
        pods
    }

    /// Returns whether the ordering rules allow acting on this ordinal.
    fn is_next(&self, pods: &[PodState], ordinal: i32) -> bool {
        let desired = &self.desired;
        let is_parallel = self.desired.is_parallel;
        let is_complete = is_parallel || are_available(pods, 0..desired.replicas);
        match find(pods, ordinal) {
            Some(_) if !desired.includes(ordinal) => {
                is_parallel || (is_complete && pods.iter().all(|pod| pod.ordinal <= ordinal))
            }
            Some(pod) if pod.state != State::Terminal => {
                let is_later = |pod: &PodState| pod.ordinal > ordinal && desired.includes(pod.ordinal);
                let is_last = pods.iter().all(|pod| pod.is_updated || !is_later(pod));
                let has_surplus = pods.iter().any(|pod| !desired.includes(pod.ordinal));
                let is_due = ordinal >= self.partition && is_last;
                is_due && is_complete && (is_parallel || !has_surplus)
            }
            _ => is_parallel || are_available(pods, 0..ordinal),
        }
    }

    fn check(&self, pods: &[PodState]) {
        let context = || format!("{:?}: {pods:?}", self.desired);
        let steps = changes(&self.desired, pods);
        let mut now = pods.to_vec();
        for step in &steps {
            let (Step::Create(ordinal) | Step::Delete(ordinal)) = *step else { unreachable!("{step:?}") };
            let is_missing = find(&now, ordinal).is_none();
            assert_eq!(
                is_missing,
                *step == Step::Create(ordinal),
                "{step:?} does not match the pod's existence: {}",
                context()
            );
            assert!(self.is_next(pods, ordinal), "{step:?} is out of order, {}", context());
            let next = self.after(&now, ordinal);
            assert!(
                self.remaining_work(&next, ordinal) < self.remaining_work(&now, ordinal),
                "{step:?} makes no progress: {}",
                context()
            );
            now = next;
        }
        let desired = usize::try_from(self.desired.replicas).unwrap();
        let before = self.available(pods);
        // As in Kubernetes, an update checks only the pods with higher ordinals. It can therefore take down one more pod while
        // a lower pod is unavailable.
        let needed = desired.min(before).saturating_sub(1);
        assert!(self.available(&now) >= needed.min(before), "too few available pods: {}", context());
        assert!(steps.len() <= 1 || self.desired.is_parallel, "{}", context());
        let is_done = (0..6).all(|ordinal| self.remaining_work(pods, ordinal) == 0);
        let waits = pods.iter().any(|pod| !is_available(pod));
        assert!(!steps.is_empty() || is_done || waits, "the StatefulSet is stuck: {}", context());
    }
}

/// Returns the next creations and deletions.
fn changes(desired: &DesiredState, pods: &[PodState]) -> Vec<Step> {
    let steps = desired.steps(pods).into_iter().flatten();
    steps.filter(|step| matches!(step, Step::Create(_) | Step::Delete(_))).collect()
}

/// Checks all states for each size, partition and policy. Returns the number of states.
fn check_all(end: i32, states: &[(State, bool)]) -> usize {
    let mut count = 0;
    for replicas in 0..=end {
        for partition in 0..=replicas {
            for is_parallel in [false, true] {
                let update = UpdateStrategy::Rolling { partition };
                let desired =
                    DesiredState { start: 0, replicas, old_revision_replicas: partition, is_parallel, update };
                let case = Case { desired, partition };
                for_each_state(0, end, states, &mut Vec::new(), &mut |pods| {
                    count += 1;
                    case.check(pods);
                });
            }
        }
    }
    count
}

#[test]
fn all_small_sets_keep_order_and_make_progress() {
    let count = check_all(6, HEALTHY);
    assert!(count > 800_000, "only {count} states were checked");
}

#[test]
fn terminal_and_terminating_pods_keep_order() {
    let count = check_all(4, ALL);
    assert!(count > 400_000, "only {count} states were checked");
}

#[test]
fn on_delete_strategy_deletes_no_pods() {
    for is_parallel in [false, true] {
        let desired = DesiredState {
            start: 0,
            replicas: 3,
            old_revision_replicas: 0,
            is_parallel,
            update: UpdateStrategy::OnDelete,
        };
        for_each_state(0, 3, HEALTHY, &mut Vec::new(), &mut |pods| {
            assert!(!changes(&desired, pods).iter().any(|step| matches!(step, Step::Delete(_))), "{pods:?}");
        });
    }
}

const NO_STEPS: [Step; 0] = [];

/// Returns the next creations and deletions. Each letter in `pods` is one pod: `o` for old and `n` for new. The letter
/// is in upper case if the pod is available.
fn next(desired: &DesiredState, pods: &str) -> Vec<Step> {
    let state = |is_available: bool| if is_available { State::Available } else { State::Unavailable };
    let member = |(ordinal, letter): (i32, char)| PodState {
        ordinal,
        state: state(letter.is_uppercase()),
        is_terminating: false,
        is_updated: letter.eq_ignore_ascii_case(&'n'),
    };
    let pods: Vec<PodState> = (0..).zip(pods.chars()).map(member).collect();
    changes(desired, &pods)
}

fn rolling(replicas: i32, is_parallel: bool) -> DesiredState {
    let update = UpdateStrategy::Rolling { partition: 0 };
    DesiredState { start: 0, replicas, old_revision_replicas: 0, is_parallel, update }
}

/// Kubernetes issue 67250: after an update breaks the last pod, neither a rollback nor a fixed template replaces that
/// pod.
#[test]
fn broken_update_blocks_unless_parallel() {
    assert_eq!(next(&rolling(3, false), "OOO"), [Step::Delete(2)]);
    assert_eq!(next(&rolling(3, false), "OOo"), NO_STEPS);
    assert_eq!(next(&rolling(3, true), "OOo"), [Step::Delete(2)]);
}

/// Kubernetes issues 123918 and 57865: a StatefulSet did not scale down if its last pod was broken, or if that pod was
/// ready but not yet available.
#[test]
fn scale_down_deletes_last_pod_even_if_unavailable() {
    assert_eq!(next(&rolling(1, false), "NNn"), [Step::Delete(2)]);
    assert_eq!(next(&rolling(0, false), "n"), [Step::Delete(0)]);
    assert_eq!(next(&rolling(1, false), "nNN"), NO_STEPS, "a desired pod is broken");
    assert_eq!(next(&rolling(1, false), "Nnn"), NO_STEPS, "two surplus pods are broken");
    assert_eq!(next(&rolling(1, true), "Nnn"), [Step::Delete(2), Step::Delete(1)]);
}

//! Exhaustive test of the next steps from every pod state of a small StatefulSet.
//!
//! Each step reduces the remaining work, and a state without steps is either complete or waiting for an unavailable
//! pod. Every change therefore completes or, as in Kubernetes, is blocked by a broken pod.

use super::order::{Member, State, Step, Update, Wanted};

/// The pod states without failures, and all pod states. The flag marks a terminating pod.
const HEALTHY: &[(State, bool)] = &[(State::Pending, false), (State::Available, false)];
const ALL: &[(State, bool)] = &[
    (State::Pending, false),
    (State::Available, false),
    (State::Ended, false),
    (State::Available, true),
    (State::Ended, true),
];

type Visit<'a> = &'a mut dyn FnMut(&[Member]);

/// Visits every combination of pods with ordinals in `ordinal..end`. Each pod is either missing, or is old or updated
/// and in one of `states`.
fn every_state(ordinal: i32, most: i32, states: &[(State, bool)], pods: &mut Vec<Member>, visit: Visit<'_>) {
    if ordinal == most {
        return visit(pods);
    }
    every_state(ordinal + 1, most, states, pods, visit);
    for (state, is_going) in states {
        for is_updated in [false, true] {
            pods.push(Member { ordinal, state: *state, is_going: *is_going, is_updated });
            every_state(ordinal + 1, most, states, pods, visit);
            pods.pop();
        }
    }
}

/// A desired state and the parameters of its update strategy.
struct Case {
    wanted: Wanted,
    partition: i32,
    max_unavailable: Option<i32>,
}

fn is_available(pod: &Member) -> bool {
    pod.state == State::Available && !pod.is_going
}

fn find(pods: &[Member], ordinal: i32) -> Option<&Member> {
    pods.iter().find(|pod| pod.ordinal == ordinal)
}

fn are_available(pods: &[Member], mut ordinals: std::ops::Range<i32>) -> bool {
    ordinals.all(|ordinal| find(pods, ordinal).is_some_and(is_available))
}

impl Case {
    /// Returns the number of desired pods that are available.
    fn available(&self, pods: &[Member]) -> usize {
        pods.iter().filter(|pod| self.wanted.includes(pod.ordinal) && is_available(pod)).count()
    }

    /// Returns the remaining work for an ordinal, as a number that each step reduces.
    fn work(&self, pods: &[Member], ordinal: i32) -> i32 {
        let is_wanted = self.wanted.includes(ordinal);
        match find(pods, ordinal) {
            None => 2 * i32::from(is_wanted),
            Some(pod) if pod.is_going => 2 * i32::from(is_wanted) + 1,
            Some(pod) if !is_wanted || pod.state == State::Ended => 4,
            Some(pod) => 4 * i32::from(!pod.is_updated && ordinal >= self.partition),
        }
    }

    /// Returns the pods after the pod with this ordinal is created or deleted.
    fn after(&self, pods: &[Member], ordinal: i32) -> Vec<Member> {
        let mut pods = pods.to_vec();
        if let Some(pod) = pods.iter_mut().find(|pod| pod.ordinal == ordinal) {
            pod.is_going = true;
        } else {
            let is_updated = !self.wanted.is_current(ordinal);
            pods.push(Member { ordinal, state: State::Pending, is_going: false, is_updated });
        }
        pods
    }

    /// Returns whether the ordering rules allow acting on this ordinal.
    fn is_next(&self, pods: &[Member], ordinal: i32) -> bool {
        let (wanted, is_parallel) = (&self.wanted, self.wanted.is_parallel);
        let is_complete = is_parallel || are_available(pods, 0..wanted.replicas);
        match find(pods, ordinal) {
            Some(_) if !wanted.includes(ordinal) => {
                is_parallel || (is_complete && pods.iter().all(|pod| pod.ordinal <= ordinal))
            }
            Some(pod) if pod.state != State::Ended => {
                let is_later = |pod: &Member| pod.ordinal > ordinal && wanted.includes(pod.ordinal);
                let is_last = pods.iter().all(|pod| pod.is_updated || !is_later(pod));
                let has_surplus = pods.iter().any(|pod| !wanted.includes(pod.ordinal));
                let is_due = ordinal >= self.partition && (self.max_unavailable.is_some() || is_last);
                is_due && is_complete && (is_parallel || !has_surplus)
            }
            _ => is_parallel || are_available(pods, 0..ordinal),
        }
    }

    fn check(&self, pods: &[Member]) {
        let context = || format!("{:?}: {pods:?}", self.wanted);
        let steps = changes(&self.wanted, pods);
        let mut now = pods.to_vec();
        for step in &steps {
            let (Step::Create(ordinal) | Step::Delete(ordinal)) = *step else { unreachable!("{step:?}") };
            let is_missing = find(&now, ordinal).is_none();
            assert_eq!(is_missing, *step == Step::Create(ordinal), "{step:?} does not match the pod's existence: {}", context());
            assert!(self.is_next(pods, ordinal), "{step:?} is out of order, {}", context());
            let next = self.after(&now, ordinal);
            assert!(self.work(&next, ordinal) < self.work(&now, ordinal), "{step:?} makes no progress: {}", context());
            now = next;
        }
        let wanted = usize::try_from(self.wanted.replicas).unwrap();
        let before = self.available(pods);
        let needed = match self.max_unavailable {
            Some(number) => wanted.saturating_sub(usize::try_from(number).unwrap()),
            // As in Kubernetes, an update of parallel pods ignores the pods with lower ordinals.
            None => wanted.min(before).saturating_sub(1),
        };
        assert!(self.available(&now) >= needed.min(before), "too few available pods: {}", context());
        assert!(steps.len() <= 1 || self.wanted.is_parallel || self.max_unavailable.is_some(), "{}", context());
        let is_done = (0..6).all(|ordinal| self.work(pods, ordinal) == 0);
        let waits = pods.iter().any(|pod| !is_available(pod));
        assert!(!steps.is_empty() || is_done || waits, "the StatefulSet is stuck: {}", context());
    }
}

/// Returns the next creations and deletions.
fn changes(wanted: &Wanted, pods: &[Member]) -> Vec<Step> {
    let steps = wanted.steps(pods).into_iter().flatten();
    steps.filter(|step| matches!(step, Step::Create(_) | Step::Delete(_))).collect()
}

/// Checks all states for each size, partition, policy and limit. Returns the number of states.
fn check_all(most: i32, states: &[(State, bool)]) -> usize {
    let mut count = 0;
    for replicas in 0..=most {
        for partition in 0..=replicas {
            for (is_parallel, max_unavailable) in
                [(false, None), (true, None), (false, Some(2)), (true, Some(1)), (true, Some(3))]
            {
                let update = Update::Rolling { partition, max_unavailable };
                let wanted = Wanted { start: 0, replicas, current: partition, is_parallel, update };
                let case = Case { wanted, partition, max_unavailable };
                every_state(0, most, states, &mut Vec::new(), &mut |pods| {
                    count += 1;
                    case.check(pods);
                });
            }
        }
    }
    count
}

#[test]
fn every_small_set_keeps_its_order_and_comes_to_its_end() {
    let count = check_all(6, HEALTHY);
    assert!(count > 2_000_000, "only {count} states were checked");
}

#[test]
fn pods_that_end_or_go_keep_the_order_too() {
    let count = check_all(4, ALL);
    assert!(count > 1_000_000, "only {count} states were checked");
}

#[test]
fn pods_that_only_users_delete_stay() {
    for is_parallel in [false, true] {
        let wanted = Wanted { start: 0, replicas: 3, current: 0, is_parallel, update: Update::OnDelete };
        every_state(0, 3, HEALTHY, &mut Vec::new(), &mut |pods| {
            assert!(!changes(&wanted, pods).iter().any(|step| matches!(step, Step::Delete(_))), "{pods:?}");
        });
    }
}

const NOTHING: [Step; 0] = [];

/// Returns the next creations and deletions. Each letter in `pods` is an `o`ld or `n`ew pod, in upper case if the pod
/// is available.
fn next(wanted: &Wanted, pods: &str) -> Vec<Step> {
    let state = |is_available: bool| if is_available { State::Available } else { State::Unavailable };
    let member = |(ordinal, letter): (i32, char)| Member {
        ordinal,
        state: state(letter.is_uppercase()),
        is_going: false,
        is_updated: letter.eq_ignore_ascii_case(&'n'),
    };
    let pods: Vec<Member> = (0..).zip(pods.chars()).map(member).collect();
    changes(wanted, &pods)
}

fn rolling(replicas: i32, is_parallel: bool, max_unavailable: Option<i32>) -> Wanted {
    let update = Update::Rolling { partition: 0, max_unavailable };
    Wanted { start: 0, replicas, current: 0, is_parallel, update }
}

/// Kubernetes issue 67250: after an update breaks the last pod, neither a rollback nor a fixed template replaces that
/// pod.
#[test]
fn a_broken_update_stands_still_unless_the_pods_are_parallel() {
    assert_eq!(next(&rolling(3, false, None), "OOO"), [Step::Delete(2)]);
    assert_eq!(next(&rolling(3, false, None), "OOo"), NOTHING);
    assert_eq!(next(&rolling(3, true, None), "OOo"), [Step::Delete(2)]);
}

/// Kubernetes issue 137409: with `Parallel` and `maxUnavailable`, pods that were never available were not replaced.
#[test]
fn old_pods_that_are_broken_do_not_use_up_the_limit() {
    assert_eq!(next(&rolling(2, true, Some(1)), "oo"), [Step::Delete(1), Step::Delete(0)]);
    assert_eq!(next(&rolling(3, true, Some(1)), "oOO"), [Step::Delete(0)]);
    assert_eq!(next(&rolling(3, true, Some(2)), "oOO"), [Step::Delete(0), Step::Delete(2)]);
    assert_eq!(next(&rolling(3, true, Some(1)), "OOn"), NOTHING);
    assert_eq!(next(&rolling(3, false, Some(2)), "OOO"), [Step::Delete(2), Step::Delete(1)]);
}

/// Kubernetes issues 123918 and 57865: a StatefulSet did not scale down if its last pod was broken, or ready but not
/// yet available.
#[test]
fn a_set_shrinks_by_its_last_pod_even_if_that_is_not_available() {
    assert_eq!(next(&rolling(1, false, None), "NNn"), [Step::Delete(2)]);
    assert_eq!(next(&rolling(0, false, None), "n"), [Step::Delete(0)]);
    assert_eq!(next(&rolling(1, false, None), "nNN"), NOTHING, "a desired pod is broken");
    assert_eq!(next(&rolling(1, false, None), "Nnn"), NOTHING, "two surplus pods are broken");
    assert_eq!(next(&rolling(1, true, None), "Nnn"), [Step::Delete(2), Step::Delete(1)]);
}

//! The states of one owner's pods that its controller may have observed. They are stored as differences, so that a change
//! of one pod costs the same for any number of pods.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use super::views::{PodAction, PodState, Pods};

/// Beyond this many states, only the latest occurrence of a state is kept.
const MAX_REPEATED_STATES: usize = 256;

/// A sequence of states that ends with the current one, and the writes of the controller's latest plan.
pub struct PodStates {
    current: Pods,
    oldest: Pods,
    /// The oldest state with the writes of the plan applied. Most writes are correct in this view.
    oldest_view: Pods,
    /// The states, by the revision at which they started. The oldest one has no differences.
    states: BTreeMap<u64, State>,
    /// The hash and the revision of each state.
    hashes: BTreeSet<(u64, u64)>,
    /// The writes of the plan so far, by the UID of the pod.
    plan_writes: BTreeMap<String, Vec<(PodAction, PodState)>>,
}

struct State {
    /// The exclusive or of the hashes of the pods that were added and removed since the start.
    hash: u64,
    /// The pods that differ from the previous state, by UID. `None` is a pod that is gone.
    differences: BTreeMap<String, Option<PodState>>,
}

impl PodStates {
    pub fn starting_with(pods: Pods) -> Self {
        Self {
            oldest: pods.clone(),
            oldest_view: pods.clone(),
            current: pods,
            states: BTreeMap::from([(0, State { hash: 0, differences: BTreeMap::new() })]),
            hashes: BTreeSet::from([(0, 0)]),
            plan_writes: BTreeMap::new(),
        }
    }

    /// Records a change of a pod. `None` means that the owner no longer has the pod.
    pub fn record_pod(&mut self, revision: u64, uid: &str, pod: Option<PodState>) {
        if self.current.get(uid) == pod.as_ref() {
            return;
        }
        let latest = self.states.last_key_value().map_or(0, |(_, state)| state.hash);
        let hash = latest ^ hash(uid, self.current.get(uid)) ^ hash(uid, pod.as_ref());
        put(&mut self.current, uid, pod.clone());
        // Pods may turn ready and unready for days without a write of their controller.
        let is_long = self.states.len() > MAX_REPEATED_STATES;
        let repeated = Vec::from_iter(self.hashes.range((hash, 0)..(hash, revision)).take_while(|_| is_long).copied());
        self.states.insert(revision, State { hash, differences: BTreeMap::from([(uid.to_owned(), pod)]) });
        self.hashes.insert((hash, revision));
        repeated.into_iter().for_each(|(_, since)| self.drop_state(since));
    }

    /// Starts a plan that has seen all changes up to a revision.
    pub fn start_plan(&mut self, known: u64) {
        for uid in std::mem::take(&mut self.plan_writes).keys() {
            self.update_oldest_view(uid);
        }
        let seen = Vec::from_iter(self.states.range(..=known).map(|(since, _)| *since));
        seen.iter().take(seen.len().saturating_sub(1)).for_each(|since| self.drop_state(*since));
    }

    /// Records a write of the latest plan.
    pub fn record_write(&mut self, action: PodAction, uid: &str, pod: PodState) {
        self.plan_writes.entry(uid.to_owned()).or_default().push((action, pod));
        self.update_oldest_view(uid);
    }

    /// Calls `visit` with each state, with the writes of the plan applied, until it returns `None`.
    pub fn try_each_view(&self, mut visit: impl FnMut(&Pods) -> Option<()>) -> Option<()> {
        let mut view = Cow::Borrowed(&self.oldest_view);
        self.states.values().try_for_each(|state| {
            for (uid, pod) in &state.differences {
                put(view.to_mut(), uid, self.with_plan_writes(uid, pod.clone()));
            }
            visit(&view)
        })
    }

    /// Drops a state other than the current one.
    fn drop_state(&mut self, since: u64) {
        let Some(State { hash, mut differences }) = self.states.remove(&since) else { return };
        self.hashes.remove(&(hash, since));
        let was_oldest = self.states.range(..since).next().is_none();
        let Some((_, next)) = self.states.range_mut(since..).next() else { return };
        differences.extend(std::mem::take(&mut next.differences));
        if !was_oldest {
            next.differences = differences;
            return;
        }
        for (uid, pod) in differences {
            put(&mut self.oldest, &uid, pod);
            self.update_oldest_view(&uid);
        }
    }

    fn update_oldest_view(&mut self, uid: &str) {
        let pod = self.with_plan_writes(uid, self.oldest.get(uid).cloned());
        put(&mut self.oldest_view, uid, pod);
    }

    fn with_plan_writes(&self, uid: &str, pod: Option<PodState>) -> Option<PodState> {
        self.plan_writes.get(uid).into_iter().flatten().fold(pod, |pod, (action, written)| match action {
            PodAction::Created => pod.or_else(|| Some(written.clone())),
            PodAction::Deleted => pod.map(|pod| PodState { is_terminating: true, ..pod }),
        })
    }
}

fn put(pods: &mut Pods, uid: &str, pod: Option<PodState>) {
    match pod {
        Some(pod) => pods.insert(uid.to_owned(), pod),
        None => pods.remove(uid),
    };
}

fn hash(uid: &str, pod: Option<&PodState>) -> u64 {
    let mut hasher = DefaultHasher::new();
    (uid, pod).hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn differences_agree_with_copies_of_each_state() {
        for seed in 0..4 {
            let mut random = fastrand::Rng::with_seed(seed);
            let mut states = PodStates::starting_with(Pods::new());
            let (mut copies, mut deleted) = (vec![(0, Pods::new())], BTreeSet::new());
            for revision in 1..700 {
                let uid = random.u8(..3).to_string();
                let pod = PodState { is_ready: random.bool(), ..PodState::of(&Default::default()) };
                // With the first seed, no plan starts, so that states repeat.
                if random.u64(..100) < seed * seed {
                    let known = random.u64(..revision);
                    states.start_plan(known);
                    copies.drain(..copies.partition_point(|(since, _)| *since <= known).saturating_sub(1));
                    deleted.clear();
                } else if random.u64(..100) < seed * seed {
                    states.record_write(PodAction::Deleted, &uid, pod.clone());
                    deleted.insert(uid.clone());
                }
                let (pod, mut current) = (random.bool().then_some(pod), copies.last().unwrap().1.clone());
                states.record_pod(revision, &uid, pod.clone());
                if current.get(&uid) != pod.as_ref() {
                    put(&mut current, &uid, pod);
                    if copies.len() > MAX_REPEATED_STATES {
                        copies.retain(|(_, pods)| *pods != current);
                    }
                    copies.push((revision, current));
                }
                let mut expected = copies.iter().map(|(_, pods)| pods.clone());
                states.try_each_view(|view| {
                    let mut pods = expected.next().unwrap();
                    pods.iter_mut().for_each(|(uid, pod)| pod.is_terminating = deleted.contains(uid));
                    assert_eq!(*view, pods, "seed {seed}, revision {revision}");
                    Some(())
                });
                assert_eq!(expected.next(), None, "seed {seed}, revision {revision}");
            }
        }
    }
}

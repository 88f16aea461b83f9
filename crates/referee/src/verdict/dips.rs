//! Finds dips: periods in which a Deployment or StatefulSet had fewer ready pods than it must keep available.
//!
//! Dips are informational, because pods may be lost at any time. An invariant catches a controller that removes too
//! many pods, so the remaining dips are caused by faults and users. A workload that is scaling up is not in a dip.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::Serialize;
use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_ready;
use squall_api::metav1::v1::ObjectMeta;

use super::cause;
use crate::evidence::{ArmRecord, FaultRecord};
use crate::history::History;
use crate::invariants::limits::Limits;
use crate::invariants::numbers::Numbers;

/// A period with too few ready pods.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Dip {
    /// The namespace and name of the Deployment or StatefulSet, such as `rollout/kubia`.
    pub workload: String,
    /// The start of the dip.
    #[serde(with = "squall_api::duration")]
    pub from: Duration,
    /// The end of the dip.
    #[serde(with = "squall_api::duration")]
    pub to: Duration,
    /// The lowest number of ready pods.
    pub fewest: i32,
    /// The number of pods that should be available.
    pub wanted: i32,
    /// The likely cause.
    pub charged_to: String,
}

/// A dip and the nodes of the pods whose loss started it.
type Lost = (Dip, BTreeSet<String>);

/// The ready pods of a workload, mapped to their nodes.
type Ready = BTreeMap<String, String>;

/// The state of one workload while the history is replayed.
#[derive(Default)]
struct Watched {
    /// Whether the workload has reached the required ready pods for its current size. Until then, it is still scaling
    /// up.
    was_whole: bool,
    /// The number of pods that should be available.
    wanted: i32,
    ready: Ready,
    dip: Option<Lost>,
}

/// Returns all dips, ordered by start time.
pub fn dips(history: &History, arms: &[ArmRecord], faults: &[FaultRecord]) -> Vec<Dip> {
    let mut watched: BTreeMap<String, Watched> = BTreeMap::new();
    let mut found = Vec::new();
    history.walk(|step| {
        let mut look = |meta: &ObjectMeta, ready: Ready, wanted: i32| {
            let (name, watched) = (format!("{}/{}", meta.namespace, meta.name), watched.entry(meta.uid.clone()));
            watched.or_default().look(name, (ready, wanted), step.change.at, &mut found);
        };
        for deployment in step.world.deployments() {
            let sets = step.world.sets_of(&deployment.metadata.uid);
            let pods = sets.flat_map(|set| step.world.active_pods_of(&set.metadata.uid));
            look(&deployment.metadata, ready(pods), Limits::of(deployment).least);
        }
        for set in step.world.stateful_sets() {
            let pods = step.world.active_pods_of(&set.metadata.uid);
            look(&set.metadata, ready(pods), Numbers::of(set).least());
        }
    });
    found.extend(watched.into_values().filter_map(|watched| watched.dip));
    let charged = found.into_iter().map(|(dip, nodes)| {
        let (namespace, name) = dip.workload.split_once('/').unwrap_or_default();
        let here = arms.iter().filter(|arm| arm.namespace() == namespace);
        // If several arms share the namespace, prefer the arm that is named after the workload.
        let arm = here.min_by_key(|arm| arm.name != name);
        Dip { charged_to: cause::of(arm, faults, (dip.from, dip.from), &nodes), ..dip }
    });
    let mut dips: Vec<Dip> = charged.collect();
    dips.sort_by_key(|dip| dip.from);
    dips
}

impl Watched {
    fn look(&mut self, workload: String, (ready, wanted): (Ready, i32), at: Duration, found: &mut Vec<Lost>) {
        let count = i32::try_from(ready.len()).unwrap_or(i32::MAX);
        self.was_whole = count >= wanted || self.was_whole && wanted <= self.wanted;
        self.wanted = wanted;
        let before = std::mem::replace(&mut self.ready, ready);
        match &mut self.dip {
            // A dip keeps the requirement that applied when it started.
            Some((dip, _)) => {
                dip.to = at;
                dip.fewest = dip.fewest.min(count);
                if count >= dip.wanted.min(wanted) {
                    found.extend(self.dip.take());
                }
            }
            None if count < wanted && self.was_whole => {
                let lost = before.into_iter().filter(|(pod, _)| !self.ready.contains_key(pod));
                let dip = Dip { workload, from: at, to: at, fewest: count, wanted, charged_to: String::new() };
                self.dip = Some((dip, lost.map(|(_, node)| node).collect()));
            }
            None => {}
        }
    }
}

fn ready<'a>(pods: impl Iterator<Item = &'a Pod>) -> Ready {
    let ready = pods.filter(|pod| is_pod_ready(pod));
    ready.map(|pod| (pod.metadata.name.clone(), pod.spec.node_name.clone())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns `count` ready pods, each on its own node.
    fn pods(count: i32) -> Ready {
        (0..count).map(|number| (format!("pod-{number}"), format!("node-{number}"))).collect()
    }

    #[test]
    fn a_dip_begins_after_it_was_whole_and_ends_when_it_is_whole_again() {
        let (mut watched, mut found) = (Watched::default(), Vec::new());
        for (second, ready) in [(0, 0), (1, 2), (2, 3), (3, 2), (4, 1), (5, 3), (6, 3)] {
            watched.look("a/b".to_owned(), (pods(ready), 3), Duration::from_secs(second), &mut found);
        }
        let (dip, nodes) = found.remove(0);
        assert_eq!((dip.from.as_secs(), dip.to.as_secs(), dip.fewest), (3, 5, 1));
        assert_eq!(nodes, BTreeSet::from(["node-2".to_owned()]), "where the first pod was lost");
        assert!(found.is_empty() && watched.dip.is_none());
    }

    #[test]
    fn scaling_up_is_no_dip_and_does_not_prolong_one() {
        let (mut watched, mut found) = (Watched::default(), Vec::new());
        let looks = [(1, 3, 3), (2, 3, 6), (3, 4, 6), (4, 6, 6), (5, 5, 6), (6, 5, 9), (7, 6, 9), (8, 9, 9), (9, 2, 2)];
        for (second, ready, wanted) in looks {
            watched.look("a/b".to_owned(), (pods(ready), wanted), Duration::from_secs(second), &mut found);
        }
        let found: Vec<_> = found.iter().map(|(dip, _)| (dip.from.as_secs(), dip.to.as_secs(), dip.wanted)).collect();
        assert_eq!(found, [(5, 7, 6)], "only the pod that was lost at the size of 6");
        assert!(watched.dip.is_none());
    }
}

//! Checks `neverFewer`: a workload must keep a minimum number of ready pods throughout the history.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use squall_api::core::v1::Pod;
use squall_api::kinds::{is_pod_active, is_pod_ready};

use crate::evidence::{ArmRecord, Floor};
use crate::history::{ChangeType, History, Subject};

/// Checks that the number of ready pods never fell below `floor` after first reaching it. Only pods in the namespace of
/// `arm` count. The error gives the time of the first violation and the pod counts.
pub fn check(floor: &Floor, arm: &ArmRecord, history: &History) -> Result<(), String> {
    let counts = |pod: &Pod| is_selected(pod, arm, &floor.labels) && is_pod_active(pod) && is_pod_ready(pod);
    let mut ready: BTreeSet<&String> =
        history.start.pods().filter(|pod| counts(pod)).map(|pod| &pod.metadata.uid).collect();
    let mut was_met = ready.len() >= floor.ready;
    let mut first: Option<(Duration, usize)> = None;
    let mut fewest = usize::MAX;
    for change in &history.changes {
        let Subject::Pod(pod) = &change.object else { continue };
        if change.change_type == ChangeType::Stored && counts(pod) {
            ready.insert(&pod.metadata.uid);
        } else {
            ready.remove(&pod.metadata.uid);
        }
        let is_met = ready.len() >= floor.ready;
        was_met |= is_met;
        if was_met && !is_met {
            first.get_or_insert((change.at, ready.len()));
            fewest = fewest.min(ready.len());
        }
    }
    match first {
        _ if !was_met => Err(format!("there were never {} ready pods", floor.ready)),
        None => Ok(()),
        Some((at, ready)) => {
            Err(format!("there were {ready} ready pods at {:.1} s (minimum observed: {fewest})", at.as_secs_f64()))
        }
    }
}

fn is_selected(pod: &Pod, arm: &ArmRecord, labels: &BTreeMap<String, String>) -> bool {
    pod.metadata.namespace == arm.namespace()
        && labels.iter().all(|(key, value)| pod.metadata.labels.get(key) == Some(value))
}

#[cfg(test)]
mod tests {
    use squall_api::core::v1::PodCondition;

    use super::*;
    use crate::history::Change;

    fn change(second: u64, name: &str, app: &str, change_type: ChangeType) -> Change {
        let mut pod = Pod::default();
        name.clone_into(&mut pod.metadata.uid);
        "arm".clone_into(&mut pod.metadata.namespace);
        pod.metadata.labels.insert("app".to_owned(), app.to_owned());
        "Running".clone_into(&mut pod.status.phase);
        let kind = "Ready".to_owned();
        let status = "True".to_owned();
        pod.status.conditions.push(PodCondition { r#type: kind, status, ..PodCondition::default() });
        Change { revision: second, object: Subject::Pod(pod.into()), change_type, at: Duration::from_secs(second) }
    }

    #[test]
    fn floor_applies_once_reached_and_fails_when_pods_drop_below() {
        let history = |changes| History { changes, ..History::default() };
        let arm = ArmRecord { name: "arm".to_owned(), ..ArmRecord::default() };
        let floor = Floor { ready: 2, labels: [("app".to_owned(), "web".to_owned())].into() };
        let up = vec![change(1, "a", "web", ChangeType::Stored), change(2, "b", "web", ChangeType::Stored)];
        assert_eq!(check(&floor, &arm, &history(up.clone())), Ok(()));
        let other =
            [up.clone(), vec![change(3, "c", "db", ChangeType::Stored), change(4, "c", "db", ChangeType::Removed)]]
                .concat();
        assert_eq!(check(&floor, &arm, &history(other)), Ok(()), "a pod of another workload");
        let less =
            [up, vec![change(7, "a", "web", ChangeType::Removed), change(8, "a", "web", ChangeType::Stored)]].concat();
        let error = check(&floor, &arm, &history(less)).unwrap_err();
        assert_eq!(error, "there were 1 ready pods at 7.0 s (minimum observed: 1)");
        let never = vec![change(1, "a", "web", ChangeType::Stored)];
        assert_eq!(check(&floor, &arm, &history(never)).unwrap_err(), "there were never 2 ready pods");
    }
}

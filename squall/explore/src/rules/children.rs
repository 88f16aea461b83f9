//! Detects duplicate child objects, such as a pod that the controller creates again after a crash.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::violation::{MAX_LISTED, Violation};
use crate::state_diff::StateDiff;
use crate::trace::Trace;

/// The peak number of concurrent children in one group.
#[derive(Debug, Default)]
pub struct Peak {
    /// The number of children.
    pub children: usize,
    names: Vec<String>,
}

/// Returns, for each group, the most children that existed at once. A group consists of the children with the same
/// owner, generated name prefix and labels.
pub fn peaks(trace: &Trace, state_diff: &StateDiff) -> BTreeMap<String, Peak> {
    let aliases = state_diff.aliases(&trace.changes);
    let mut groups: HashMap<&str, (String, String)> = HashMap::new();
    let mut alive_by_group: HashMap<(String, String), BTreeSet<&str>> = HashMap::new();
    let mut peaks: BTreeMap<String, Peak> = BTreeMap::new();
    for change in trace.changes.iter().filter(|change| !state_diff.ignores(change)) {
        let object_name = aliases.object_name(change);
        let meta = &change.object["metadata"];
        if change.is_new && change.user == trace.user && object_name.contains('*') {
            // Include the affinity, so that the pods of a DaemonSet, which differ only in that field, are separate
            // groups.
            let identity =
                format!("{} {} {}", meta["ownerReferences"], meta["labels"], change.object["spec"]["affinity"]);
            groups.insert(&change.key, (object_name, identity));
        }
        let Some(group) = groups.get(&*change.key) else { continue };
        let alive = alive_by_group.entry(group.clone()).or_default();
        let has_ended = ["Succeeded", "Failed"].iter().any(|phase| change.object["status"]["phase"] == *phase);
        match change.is_deleted || has_ended || !change.meta("deletionTimestamp").is_empty() {
            true => alive.remove(change.meta("name")),
            false => alive.insert(change.meta("name")),
        };
        let peak = peaks.entry(group.0.clone()).or_default();
        if alive.len() > peak.children {
            *peak = Peak {
                children: alive.len(),
                names: alive.iter().take(MAX_LISTED).map(|it| (*it).to_owned()).collect(),
            };
        }
    }
    peaks
}

/// Rule `second-child`: if a group has at most one child in the runs without faults, it never has two at once.
pub fn second_child(peaks: BTreeMap<String, Peak>, baseline: &BTreeMap<String, usize>) -> Option<Violation> {
    let (object_name, peak) =
        peaks.into_iter().find(|(object_name, peak)| peak.children > 1 && baseline.get(object_name) == Some(&1))?;
    let text = format!("{} of {object_name} exist at once, expected 1: {}", peak.children, peak.names.join(", "));
    Some(Violation::new("second-child", &object_name, text))
}

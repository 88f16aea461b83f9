//! Finds the running pods that have read a ConfigMap or a Secret before it changed. A container reads its environment and
//! its `subPath` mounts only when it starts. The kubelet refreshes all other mounts.

use std::collections::BTreeMap;

use serde_json::Value;
use squall_api::{Kind, Object};
use squall_objects::{PodReference, Usage, pod_references};

use super::{Aliases, Change};

/// An entry of which a running pod has an older value.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct StaleEntry {
    /// The name of the pod's topmost controller, such as `Deployment default/web`.
    pub workload: String,
    /// The name of the ConfigMap or the Secret.
    pub object: String,
    /// The key of the entry.
    pub key: String,
}

/// What the containers of a pod saw when the last of them started.
struct Start<'a> {
    /// The revision at which the pod was first running.
    since: u64,
    restarts: i64,
    readings: Vec<Reading<'a>>,
}

struct Reading<'a> {
    store_key: String,
    /// The one entry that was read, if not all were.
    entry: Option<String>,
    /// The object at that time. An optional one may have been missing.
    seen: Option<&'a Change>,
}

type Latest<'a> = BTreeMap<&'a str, &'a Change>;

/// Returns the stale entries after the last of the changes, each with the revision since which its oldest pod has run.
pub fn entries(changes: &[Change], aliases: &Aliases) -> BTreeMap<StaleEntry, u64> {
    let (mut latest, mut starts) = (Latest::new(), BTreeMap::<&str, Start<'_>>::new());
    for change in changes {
        let key = &*change.key;
        let is_running = change.kind == Kind::Pod && change.object["status"]["phase"] == "Running";
        if change.is_deleted || !is_running || !change.meta("deletionTimestamp").is_empty() {
            starts.remove(key);
        } else if starts.get(key).is_none_or(|start| start.restarts != restarts(change)) {
            let since = starts.get(key).map_or(change.revision, |start| start.since);
            starts.insert(key, Start { since, restarts: restarts(change), readings: readings(change, &latest) });
        }
        match change.is_deleted {
            true => latest.remove(key),
            false => latest.insert(key, change),
        };
    }
    let by_uid: Latest<'_> = latest.values().map(|change| (change.meta("uid"), *change)).collect();
    let mut stale = BTreeMap::new();
    for (pod, start) in &starts {
        let controller = |change: &&Change| by_uid.get(change.controller()?["uid"].as_str()?).copied();
        // References can form a cycle.
        let owners = std::iter::successors(latest.get(pod).copied(), controller).take(by_uid.len());
        let workload = owners.last().map(|owner| aliases.object_name(owner)).unwrap_or_default();
        for Reading { store_key, entry, seen } in &start.readings {
            let Some(now) = latest.get(store_key.as_str()) else { continue };
            let (old, new) = (seen.map(data).unwrap_or_default(), data(now));
            let read = old.keys().chain(new.keys()).filter(|key| entry.as_deref().is_none_or(|entry| entry == **key));
            for key in read.filter(|key| old.get(*key) != new.get(*key)) {
                let (workload, object, key) = (workload.clone(), aliases.object_name(now), (*key).to_owned());
                let since = stale.entry(StaleEntry { workload, object, key }).or_insert(start.since);
                *since = start.since.min(*since);
            }
        }
    }
    stale
}

fn restarts(pod: &Change) -> i64 {
    let statuses = pod.object["status"]["containerStatuses"].as_array().into_iter().flatten();
    statuses.filter_map(|status| status["restartCount"].as_i64()).sum()
}

fn readings<'a>(pod: &Change, latest: &Latest<'a>) -> Vec<Reading<'a>> {
    let Ok(Object::Pod(typed)) = Object::from_json(Kind::Pod, Value::clone(&pod.object)) else { return Vec::new() };
    let is_read_once =
        |it: &PodReference<'_>| matches!(it.usage, Usage::Environment { .. } | Usage::Mount { is_sub_path: true, .. });
    let reading = |PodReference { kind, name, key, .. }: PodReference<'_>| {
        let store_key = format!("{}/{}/{name}", kind.info().plural, pod.meta("namespace"));
        Reading { entry: key.map(str::to_owned), seen: latest.get(store_key.as_str()).copied(), store_key }
    };
    pod_references(&typed.spec).into_iter().filter(is_read_once).map(reading).collect()
}

fn data(change: &Change) -> BTreeMap<&str, &Value> {
    let maps = ["data", "binaryData"].into_iter().filter_map(|field| change.object[field].as_object());
    maps.flatten().map(|(key, value)| (key.as_str(), value)).collect()
}

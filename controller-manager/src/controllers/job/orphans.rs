//! Removes the tracking finalizer from abandoned pods. The finalizer keeps a pod until its Job has counted it. A pod is
//! abandoned if it has no Job, or if its Job is finished or deleted.

use serde_json::Value;
use squall_api::batch::v1::Job;
use squall_api::core::v1::Pod;
use squall_api::kinds::OneKind;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::{Object, meta};

use super::conditions::TERMINAL;
use super::pods::{is_tracked, untracked};
use super::rules::is_external_manager;
use crate::runtime::{Action, Caches, Key};

/// The prefix of a work queue key that names a pod instead of a Job. A Job's name cannot contain a slash, so the keys
/// cannot collide.
const POD_KEY_PREFIX: &str = "pod/";

/// Returns the key of a pod.
pub fn key(pod: &ObjectMeta) -> Key {
    Key::new(&pod.namespace, format!("{POD_KEY_PREFIX}{}", pod.name))
}

/// Returns the name of the pod that a key refers to, or `None` if the key refers to a Job.
pub fn pod_name(key: &Key) -> Option<&str> {
    key.name.strip_prefix(POD_KEY_PREFIX)
}

/// Returns whether a pod has the tracking finalizer but no Job that will remove it.
pub fn is_abandoned(caches: &Caches, pod: &ObjectMeta) -> bool {
    is_tracked(pod)
        && match meta::controller_of(pod) {
            Some(owner) if owner.kind == "Job" && owner.api_version == "batch/v1" => {
                !is_counting(caches, &pod.namespace, &owner.name, &owner.uid)
            }
            Some(_) => false,
            None => true,
        }
}

/// Returns whether a Job still counts its pods or is managed by an external controller. This function runs on every pod
/// change, so it reads the Job's JSON instead of converting it to a typed `Job`.
fn is_counting(caches: &Caches, namespace: &str, name: &str, uid: &str) -> bool {
    let job = caches.untyped.cache(Job::kind()).and_then(|cache| cache.get(namespace, name));
    let Some(Object::Kept(job)) = job.as_deref().map(|job| &job.0) else { return false };
    let is_managed_elsewhere = job.at("spec.managedBy").and_then(Value::as_str).is_some_and(is_external_manager);
    let mut conditions = job.at("status.conditions").and_then(Value::as_array).into_iter().flatten();
    let is_finished = conditions.any(|condition| {
        let text = |field: &str| condition.get(field).and_then(Value::as_str).unwrap_or_default();
        TERMINAL.contains(&text("type")) && text("status") == "True"
    });
    job.metadata.uid == uid && (is_managed_elsewhere || !is_finished)
}

/// Returns the keys of the pods that a finished or deleted Job left uncounted.
pub fn abandoned_by(caches: &Caches, job: &ObjectMeta) -> Vec<Key> {
    if is_counting(caches, &job.namespace, &job.name, &job.uid) {
        return Vec::new();
    }
    let pods = caches.pods.controlled_by(&job.uid);
    pods.iter().filter(|pod| is_tracked(&pod.metadata)).map(|pod| key(&pod.metadata)).collect()
}

/// Returns the keys of all abandoned pods.
pub fn all_abandoned(caches: &Caches) -> Vec<Key> {
    let pods = caches.pods.all();
    pods.iter().filter(|pod| is_abandoned(caches, &pod.metadata)).map(|pod| key(&pod.metadata)).collect()
}

/// Removes the tracking finalizer. The update conflicts if the pod is adopted in the meantime.
pub fn release(pod: &Pod) -> Action {
    Action::Update(Box::new(untracked(pod).into()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controllers::job::pods::TRACKING_FINALIZER;
    use crate::runtime::Untyped;
    use serde_json::json;

    #[test]
    fn pod_is_abandoned_unless_job_will_count_it() {
        let caches = Caches::new();
        let job = |name: &str, manager: Option<&str>, condition_type: &str| {
            let conditions = json!([{"type": condition_type, "status": "True"}]);
            let json = json!({"metadata": {"namespace": "a", "name": name, "uid": name}, "spec": {"managedBy": manager},
                "status": {"conditions": conditions}});
            Untyped(Object::from_json(Job::kind(), json).unwrap())
        };
        let cache = caches.untyped.cache(Job::kind()).unwrap();
        let jobs =
            [job("runs", None, "Suspended"), job("done", None, "Complete"), job("theirs", Some("x/y"), "Failed")];
        jobs.into_iter().for_each(|job| cache.insert_for_test(job, 1));
        for (kind, owner, uid, finalizer, expected) in [
            ("Job", "runs", "runs", TRACKING_FINALIZER, false),
            ("Job", "runs", "earlier", TRACKING_FINALIZER, true),
            ("Job", "done", "done", TRACKING_FINALIZER, true),
            ("Job", "done", "done", "other/x", false),
            ("Job", "theirs", "theirs", TRACKING_FINALIZER, false),
            ("Job", "gone", "gone", TRACKING_FINALIZER, true),
            ("Task", "gone", "gone", TRACKING_FINALIZER, false),
            ("", "", "", TRACKING_FINALIZER, true),
        ] {
            let owner = json!({"apiVersion": "batch/v1", "kind": kind, "name": owner, "uid": uid, "controller": true});
            let owners = if kind.is_empty() { json!([]) } else { json!([owner]) };
            let meta = json!({"namespace": "a", "name": "p", "finalizers": [finalizer], "ownerReferences": owners});
            let pod: Pod = serde_json::from_value(json!({"metadata": meta})).unwrap();
            assert_eq!(is_abandoned(&caches, &pod.metadata), expected, "{kind} {uid} {finalizer}");
        }
    }
}

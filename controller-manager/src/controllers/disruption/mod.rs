//! The disruption controller, which maintains the PodDisruptionBudget status that the Eviction API relies on.
//!
//! `scale` finds the expected number of pods. `stale` resets the `DisruptionTarget` condition of pods that were marked
//! for disruption but never deleted.

mod scale;
mod stale;

use std::sync::Arc;

use jiff::Timestamp;
use squall_api::core::v1::Pod;
use squall_api::disruption::{ExpectedScale, budget, expected_scale, failed, is_relative};
use squall_api::event_record::{EventRecord, EventType, ObjectId};
use squall_api::labels::Selector;
use squall_api::metav1::v1::OwnerReference;
use squall_api::policy::v1::PodDisruptionBudget;
use squall_client::Selects;
use squall_collections::Order;
use squall_server::Timing;

use crate::runtime::{Action, CachedKind, Caches, Controller, Key, ObjectChange, Plan};

/// Up to this many budgets in the cluster, it is cheaper to reconcile all of a namespace than to find those that a change
/// affects.
const FEW_BUDGETS: usize = 8;

/// The prefix of a work queue key that names a pod instead of a PodDisruptionBudget. Object names cannot contain `/`,
/// so the two kinds of keys cannot collide.
const POD_KEY_PREFIX: &str = "pods/";
/// Keeps the status of PodDisruptionBudgets up to date.
pub struct DisruptionController {
    pub timing: Timing,
}

/// The observed state of a PodDisruptionBudget or of a pod.
pub enum Observed {
    /// A PodDisruptionBudget.
    Budget(ObservedBudget),
    /// A pod whose `DisruptionTarget` condition may be stale.
    Pod(Arc<Pod>),
}

/// A PodDisruptionBudget and the pods that it selects.
pub struct ObservedBudget {
    budget: Arc<PodDisruptionBudget>,
    pods: Vec<Arc<Pod>>,
    /// The number of pods that the pods' controllers expect, or the reason why it cannot be determined.
    expected: Result<ExpectedScale, String>,
}

impl Controller for DisruptionController {
    type Observed = Observed;
    const NAME: &'static str = "controllermanager";

    fn keys(&self, change: &ObjectChange, caches: &Caches) -> Vec<Key> {
        let Some(meta) = change.latest() else { return Vec::new() };
        match change.kind {
            CachedKind::PodDisruptionBudget => vec![Key::new(&meta.namespace, &meta.name)],
            CachedKind::Pod => {
                let pod = caches
                    .pods
                    .get(&meta.namespace, &meta.name)
                    .filter(|pod| stale::disruption_condition(pod).is_some());
                let mut keys = affected_budgets(change, caches);
                keys.extend(pod.map(|pod| pod_key(&pod)));
                keys
            }
            // These kinds can have a scale subresource, which determines the expected number of pods.
            CachedKind::Deployment
            | CachedKind::ReplicaSet
            | CachedKind::ReplicationController
            | CachedKind::Untyped(_) => affected_budgets(change, caches),
            _ => Vec::new(),
        }
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        let budgets = caches.disruption_budgets.all();
        let pods = caches.pods.all();
        let budgets = budgets.iter().map(|budget| Key::new(&budget.metadata.namespace, &budget.metadata.name));
        budgets
            .chain(pods.iter().filter(|pod| stale::disruption_condition(pod).is_some()).map(|pod| pod_key(pod)))
            .collect()
    }

    fn observe(&self, caches: &Caches, key: &Key, _: Option<&str>) -> Option<Observed> {
        if let Some(name) = key.name.strip_prefix(POD_KEY_PREFIX) {
            return caches.pods.get(&key.namespace, name).map(Observed::Pod);
        }
        let budget = caches.disruption_budgets.get(&key.namespace, &key.name)?;
        let pods =
            budget.selector().map(|selector| caches.pods.selected_by(&key.namespace, &selector)).unwrap_or_default();
        let find = |namespace: &str, owner: &OwnerReference| scale::of_controller(caches, namespace, owner);
        let expected = if is_relative(&budget) {
            expected_scale(pods.iter().map(AsRef::as_ref), find)
        } else {
            Ok(ExpectedScale::default())
        };
        Some(Observed::Budget(ObservedBudget { budget, pods, expected }))
    }

    fn plan(&self, observed: Observed, now: Timestamp) -> Plan {
        match observed {
            Observed::Budget(budget) => {
                Plan { cooldown: Plan::reporting_cooldown(budget.pods.len()), ..plan(&budget, now) }
            }
            // Kubernetes also resets the condition after two minutes.
            Observed::Pod(pod) => stale::plan(&pod, self.timing.seconds(120), now),
        }
    }
}

/// Returns the budgets that a change of a pod or of a workload may affect, sorted by name.
fn affected_budgets(change: &ObjectChange, caches: &Caches) -> Vec<Key> {
    let key = |budget: Arc<PodDisruptionBudget>| Key::new(&budget.metadata.namespace, &budget.metadata.name);
    if caches.disruption_budgets.len() <= FEW_BUDGETS {
        let namespace = change.latest().map_or("", |meta| &meta.namespace);
        return caches.disruption_budgets.in_namespace(namespace).into_iter().map(key).collect();
    }
    let mut owners = Vec::from_iter(change.old_and_new().map(|meta| &meta.uid));
    owners.dedup();
    let sets = Vec::from_iter(owners.iter().flat_map(|uid| caches.replica_sets.controlled_by(uid)));
    owners.extend(sets.iter().map(|set| &set.metadata.uid));
    let owned = Vec::from_iter(owners.iter().flat_map(|uid| caches.pods.controlled_by(uid)));
    let itself = change.old_and_new().filter(|_| change.kind == CachedKind::Pod);
    let mut pods = Vec::from_iter(itself.chain(owned.iter().map(|pod| &pod.metadata)));
    pods.dedup_by_key(|pod| (&pod.namespace, &pod.labels));
    let budgets = pods.iter().flat_map(|pod| caches.disruption_budgets.selecting(&pod.namespace, &pod.labels));
    let mut keys = Vec::from_iter(budgets.map(key));
    keys.order_by(|a, b| a.name.cmp(&b.name));
    keys.dedup();
    keys
}

fn pod_key(pod: &Pod) -> Key {
    Key::new(&pod.metadata.namespace, format!("{POD_KEY_PREFIX}{}", pod.metadata.name))
}

fn plan(ObservedBudget { budget: before, pods, expected }: &ObservedBudget, now: Timestamp) -> Plan {
    let (status, event, requeue_after) = match expected {
        Ok(expected) => {
            let counted = budget(before, pods.iter().map(AsRef::as_ref), expected.pods, now);
            let event = match () {
                () if pods.is_empty() => Some((EventType::Normal, "NoPods", "No matching pods found".to_owned())),
                () if expected.has_unmanaged => {
                    Some((EventType::Warning, "UnmanagedPods", unmanaged_pods_message(before)))
                }
                () => None,
            };
            (counted.status(before, now), event, counted.recount_after(now))
        }
        Err(cause) => {
            let message = format!("Failed to calculate the number of expected pods: {cause}");
            let event = (EventType::Warning, "CalculateExpectedPodCountFailed", message);
            (failed(before, cause.clone(), now), Some(event), None)
        }
    };
    if status == before.status {
        return Plan { requeue_after, ..Plan::default() };
    }
    let event = event.map(|(event_type, reason, message)| {
        Action::Record(EventRecord { object: ObjectId::of(before.as_ref()), event_type, reason, message })
    });
    let changed = PodDisruptionBudget { status, ..before.as_ref().clone() };
    let update = Action::UpdateStatus(Box::new(changed.into()));
    Plan { requeue_after, ..Plan::of(event.into_iter().chain([update]).collect()) }
}

fn unmanaged_pods_message(budget: &PodDisruptionBudget) -> String {
    let selector = Selector::from_label_selector(budget.spec.selector.as_ref()).unwrap_or_default();
    format!(
        "Pods selected by this PodDisruptionBudget (selector: {selector}) were found to be unmanaged. As a result, the \
         status of the PDB cannot be calculated correctly, which may result in undefined behavior. To account for \
         these pods please set \".spec.minAvailable\" field of the PDB to an integer value."
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    /// Returns the event reason and the status that the plan writes.
    fn planned(
        before: &PodDisruptionBudget,
        pods: usize,
        expected: Result<ExpectedScale, String>,
    ) -> Option<(String, Value)> {
        let ready = json!({"status": {"conditions": [{"type": "Ready", "status": "True"}]}});
        let pods = std::iter::repeat_n(Arc::new(serde_json::from_value(ready).unwrap()), pods).collect();
        let actions =
            plan(&ObservedBudget { budget: Arc::new(before.clone()), pods, expected }, Timestamp::UNIX_EPOCH).actions;
        let event = actions.iter().find_map(|action| match action {
            Action::Record(event) => Some(event.reason.to_owned()),
            _ => None,
        });
        match actions.into_iter().next_back()? {
            Action::UpdateStatus(object) => {
                let status = PodDisruptionBudget::try_from(*object).unwrap().status;
                let summary = json!([status.expected_pods, status.disruptions_allowed, status.conditions[0].reason]);
                Some((event.unwrap_or_default(), summary))
            }
            other => unreachable!("{other:?}"),
        }
    }

    #[test]
    fn change_affects_only_budgets_of_its_pods() {
        let caches = Caches::new();
        let meta = |name: &str, app: &str, owner: &str| {
            let owners = [json!({"uid": owner, "controller": true})];
            json!({"metadata": {"name": name, "uid": name, "labels": {"app": app}, "ownerReferences": owners}})
        };
        for app in (0..=FEW_BUDGETS).map(|index| index.to_string()) {
            let budget = json!({"metadata": {"name": app}, "spec": {"selector": {"matchLabels": {"app": app}}}});
            caches.disruption_budgets.insert_for_test(serde_json::from_value(budget).unwrap(), 1);
        }
        caches.replica_sets.insert_for_test(serde_json::from_value(meta("set", "", "deployment")).unwrap(), 1);
        caches.pods.insert_for_test(serde_json::from_value(meta("pod", "3", "set")).unwrap(), 1);
        let affected = |kind, name, apps: [&str; 2]| {
            let [old, new] =
                apps.map(|app| Some(Arc::new(serde_json::from_value::<Pod>(meta(name, app, "")).unwrap()).into()));
            Vec::from_iter(affected_budgets(&ObjectChange { kind, old, new }, &caches).into_iter().map(|key| key.name))
        };
        assert_eq!(affected(CachedKind::Pod, "pod", ["5", "3"]), ["3", "5"]);
        assert_eq!(affected(CachedKind::ReplicaSet, "set", ["5", "5"]), ["3"]);
        assert_eq!(affected(CachedKind::Deployment, "deployment", ["5", "5"]), ["3"]);
        assert!(affected(CachedKind::Deployment, "other", ["5", "5"]).is_empty());
    }

    #[test]
    fn status_reports_allowed_disruptions_and_errors() {
        let budget = |spec: Value| -> PodDisruptionBudget {
            serde_json::from_value(json!({"metadata": {"generation": 1}, "spec": spec})).unwrap()
        };
        let expected = |pods, has_unmanaged| Ok(ExpectedScale { pods, has_unmanaged });
        for (spec, pods, expected, event, status) in [
            (json!({"minAvailable": 2}), 3, expected(0, false), "", json!([3, 1, "SufficientPods"])),
            (json!({"minAvailable": 3}), 3, expected(0, false), "", json!([3, 0, "InsufficientPods"])),
            (json!({"maxUnavailable": 1}), 2, expected(2, false), "", json!([2, 1, "SufficientPods"])),
            (json!({"maxUnavailable": 1}), 2, expected(0, true), "UnmanagedPods", json!([0, 0, "InsufficientPods"])),
            (json!({"maxUnavailable": 1}), 0, expected(0, false), "NoPods", json!([0, 0, "InsufficientPods"])),
            (
                json!({"maxUnavailable": 1}),
                1,
                Err("jobs.batch does not implement the scale subresource".to_owned()),
                "CalculateExpectedPodCountFailed",
                json!([0, 0, "SyncFailed"]),
            ),
        ] {
            let found = planned(&budget(spec.clone()), pods, expected);
            assert_eq!(found, Some((event.to_owned(), status)), "{spec}");
        }
    }

    #[test]
    fn unchanged_status_is_not_rewritten() {
        let mut before = PodDisruptionBudget::default();
        for expected in [Ok(ExpectedScale::default()), Err("no".to_owned())] {
            let observed_budget = |budget: &PodDisruptionBudget| ObservedBudget {
                budget: Arc::new(budget.clone()),
                pods: Vec::new(),
                expected: expected.clone(),
            };
            let Some(Action::UpdateStatus(object)) =
                plan(&observed_budget(&before), Timestamp::UNIX_EPOCH).actions.pop()
            else {
                unreachable!("expected a status update")
            };
            before = PodDisruptionBudget::try_from(*object).unwrap();
            assert_eq!(plan(&observed_budget(&before), Timestamp::UNIX_EPOCH), Plan::default());
        }
    }
}

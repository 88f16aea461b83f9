//! Lets a step declare what its object waits for.
//!
//! These functions never diagnose another object. They return the finding that the `graph` module has recorded for it.
//! If there is none yet, they note the wait, and the graph repeats the step once it has followed that wait.

use std::cmp::Reverse;

use squall_api::{Kind, Object};
use squall_collections::Order;

use super::workload;
use crate::finding::{Finding, Outlook};
use crate::reason::Reason;
use crate::snapshot::Snapshot;
use crate::walk::{Need, Wait};

/// The maximum number of similar objects to follow from one object, such as the remaining pods of a namespace.
pub const MAX_FOLLOWED: usize = 20;

/// Returns the finding about what the current step needs from `object`.
pub fn on(snapshot: &Snapshot, object: &Object, need: Need) -> Finding {
    let wait = Wait { target: object.into(), need };
    let mut walk = snapshot.walk();
    if let Some(found) = walk.followed.get(&wait) {
        return found.clone();
    }
    walk.open.push((wait, object.clone()));
    // The object counts as a blocker for now, so that the step does not go on to less likely causes.
    Finding::progressing(Reason::Unreadable, object, "has not been examined yet")
}

/// Waits for an object to reach its desired state. Returns `None` if the object is complete.
pub fn blocker(snapshot: &Snapshot, object: &Object) -> Option<Finding> {
    on(snapshot, object, Need::Completion).unless_complete()
}

/// Like [`blocker`], for a weaker relation: another object owns, deploys or refers to `object`.
///
/// Such relations are often mutual, so a cycle does not count as a deadlock. A disruption budget that allows no
/// eviction does not count as a blocker, and neither does a Service without endpoints.
pub fn related(snapshot: &Snapshot, object: &Object) -> Option<Finding> {
    let is_on_path = snapshot.walk().path.contains(&object.into());
    let found = match object.kind() {
        _ if is_on_path => None,
        _ if object.meta().deletion_timestamp.is_some() => blocker(snapshot, object),
        Kind::PodDisruptionBudget => None,
        Kind::Service => on(snapshot, object, Need::Address).unless_complete(),
        _ => blocker(snapshot, object),
    };
    // Skip an object whose state is merely unknown (`Unspecified`), so that it does not hide a real problem.
    found.filter(|found| found.reason != Reason::Unspecified)
}

/// Returns the worst blocker, or the first among equals. The root causes of the remaining blockers are added to its
/// `other_causes`.
pub fn worst(blockers: impl IntoIterator<Item = Finding>) -> Option<Finding> {
    let mut blockers: Vec<Finding> = blockers.into_iter().collect();
    blockers.order_by_key(|found| {
        // A deliberate hold, such as a pause, ranks between a failure and a normal wait.
        let is_failure = found.is_fault() && found.outlook != Outlook::NeedsPerson;
        Reverse((found.outlook == Outlook::Stuck, is_failure, found.is_fault()))
    });
    let mut blockers = blockers.into_iter();
    let mut worst = blockers.next()?;
    let causes = |other: Finding| {
        // For a Service, also keep the second link, which names the Service's user, such as a webhook.
        let is_service = other.chain.first().is_some_and(|root| root.target.kind == Kind::Service);
        other.chain.into_iter().take(if is_service { 2 } else { 1 }).chain(other.other_causes)
    };
    for root in blockers.flat_map(causes) {
        let is_known = worst.chain.iter().chain(&worst.other_causes).any(|link| *link == root);
        if !is_known {
            worst.other_causes.push(root);
        }
    }
    Some(worst)
}

/// Returns the objects that `owner` owns. Searches the `built_in` kinds, and the custom kinds that belong to the same
/// operator as `owner`. In a foreground deletion, searches all custom kinds.
pub fn dependents<'a>(snapshot: &'a Snapshot, owner: &Object, built_in: &[&str]) -> Vec<&'a Object> {
    // An operator's kinds share a domain, as `cert-manager.io` and `acme.cert-manager.io` do.
    let domain = |kind: Kind| kind.info().group.rsplit('.').take(2).collect::<Vec<_>>();
    let needs_all = owner.meta().finalizers.iter().any(|name| name == "foregroundDeletion");
    let custom = if owner.kind().is_custom() || needs_all { snapshot.custom_kinds() } else { &[] };
    let custom = custom.iter().map(|served| served.kind).filter(|kind| {
        (needs_all || domain(*kind) == domain(owner.kind()))
            && (kind.info().is_namespaced() || owner.meta().namespace.is_empty())
    });
    let kinds = built_in.iter().filter_map(|name| Kind::from_user_name(name)).chain(custom);
    kinds.filter_map(|kind| snapshot.owned(kind, owner.meta(), "")).flatten().collect()
}

/// Finds why a needed workload is unavailable: it is scaled to zero, or blocked.
pub fn unavailable(snapshot: &Snapshot, workload: &Object) -> Option<Finding> {
    workload::stopped(workload).or_else(|| blocker(snapshot, workload))
}

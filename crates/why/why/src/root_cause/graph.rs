//! Walks from a blocked object to its root cause, through a graph of objects that wait for each other.
//!
//! An edge leads from a waiting object to the object that it waits for. The module for an object's kind finds the
//! object's edges, and follows them with [`blocker`]. This module finds cycles, bounds the walk, and chooses among
//! several blockers.

use std::cmp::Reverse;

use squall_api::{Kind, Object};
use squall_collections::Order;

use super::finding::{Finding, MAX_OTHER_CAUSES};
use super::{dispatch, service};
use crate::diagnosis::Outlook;
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::Snapshot;

const MAX_DEPTH: usize = 16;
/// The most objects that one walk visits.
const MAX_VISITS: usize = 2_000;
/// The maximum number of similar objects to follow from one object, such as the remaining pods of a namespace.
pub const MAX_FOLLOWED: usize = 20;

/// Diagnoses an object. The finding's chain leads from the root cause to this object.
pub fn visit(snapshot: &Snapshot, object: &Object) -> Finding {
    let found = enter(snapshot, object.into(), || Some(dispatch::by_kind(snapshot, object)));
    found.unwrap_or_else(|| Finding::complete(object, "is waiting for nothing"))
}

/// Diagnoses an object that another one waits for. Returns `None` if the object is complete.
pub fn blocker(snapshot: &Snapshot, object: &Object) -> Option<Finding> {
    Some(visit(snapshot, object)).filter(|found| found.outlook != Outlook::Complete)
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
        Kind::Service => service::without_address(snapshot, object),
        _ => blocker(snapshot, object),
    };
    // Skip an object whose state is merely unknown (`Unspecified`), so that it does not hide a real problem.
    found.filter(|found| found.reason != Reason::Unspecified)
}

/// Adds `target` to the walk's path while `diagnose` runs. If adding it would close a cycle or exceed a limit, reports
/// that problem and does not call `diagnose`.
pub fn enter(snapshot: &Snapshot, target: Target, diagnose: impl FnOnce() -> Option<Finding>) -> Option<Finding> {
    let mut walk = snapshot.walk();
    if walk.path.contains(&target) {
        let finding = Finding::stuck(Reason::Deadlock, target, "is in a deadlock, because it waits for itself");
        return Some(finding.advise("remove one of the waits in this cycle").external());
    }
    walk.visits = if walk.path.is_empty() { 0 } else { walk.visits.saturating_add(1) };
    if walk.path.len() >= MAX_DEPTH || walk.visits > MAX_VISITS {
        let message = "was not examined, because too many objects are involved; name it to continue";
        return Some(Finding::progressing(Reason::Unreadable, target, message));
    }
    walk.path.push(target);
    drop(walk);
    let found = diagnose();
    snapshot.walk().path.pop();
    found
}

/// Returns the worst blocker, or the first among equals. The root causes of the remaining blockers are added to its
/// `other_causes`.
pub fn worst(blockers: impl IntoIterator<Item = Finding>) -> Option<Finding> {
    let mut blockers: Vec<Finding> = blockers.into_iter().collect();
    blockers.order_by_key(|found| Reverse((found.is_fault(), found.outlook == Outlook::Stuck)));
    let mut blockers = blockers.into_iter();
    let mut worst = blockers.next()?;
    let causes = |other: Finding| {
        // For a Service, also keep the second link, which names the Service's user, such as a webhook.
        let is_service = other.chain.first().is_some_and(|root| root.target.kind == Kind::Service);
        other.chain.into_iter().take(if is_service { 2 } else { 1 }).chain(other.other_causes)
    };
    for root in blockers.flat_map(causes) {
        let is_known = worst.chain.iter().chain(&worst.other_causes).any(|link| *link == root);
        if !is_known && worst.other_causes.len() < MAX_OTHER_CAUSES {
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

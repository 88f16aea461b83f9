//! Resource quotas: limits on the total usage of a namespace. Pure functions.
//!
//! `usage` computes what an object uses, and `scope` decides which objects a quota covers. This module charges a change
//! to the quotas of its namespace and rejects the change if it would exceed a quota. Only increases are rejected.

mod scope;
mod usage;

use std::collections::BTreeMap;

use jiff::Timestamp;
use squall_api::core::v1::{Pod, ResourceQuota};
use squall_api::kinds::pod_spec::{Totals, without_overhead};
use squall_api::quantity::{self, Milli, Quantity};
use squall_api::{Error, Kind, Object};
use squall_collections::CollectMap;

use scope::covers;
use usage::{Amounts, unspecified, usage};

/// Returns the quota with its usage updated for a change from `old` to `new`, or `None` if the change does not affect
/// the quota.
///
/// # Errors
///
/// Fails if the change would exceed the quota, or if a pod does not specify an amount that the quota limits.
pub fn charge(
    quota: &ResourceQuota,
    old: Option<&Object>,
    new: Option<&Object>,
    now: Timestamp,
) -> Result<Option<ResourceQuota>, Error> {
    if let (None, Some(new)) = (old, new) {
        require_specified_resources(quota, new)?;
    }
    let before = old.map(|old| counted_usage(quota, old, now)).unwrap_or_default();
    let after = new.map(|new| counted_usage(quota, new, now)).unwrap_or_default();
    let deltas: Amounts = quota
        .status
        .hard
        .keys()
        .map(|name| (name.clone(), amount_in(&after, name).minus(amount_in(&before, name))))
        .filter(|(_, delta)| delta.0 != 0)
        .collect_map();
    if deltas.is_empty() {
        return Ok(None);
    }
    // A kubelet must be able to report the resources that a pod already has.
    let is_report = matches!((old, new), (Some(Object::Pod(old)), Some(Object::Pod(new))) if old.spec == new.spec);
    if let Some(new) = new.filter(|_| !is_report) {
        check_hard_limits(quota, new, &deltas)?;
    }
    let mut charged = quota.clone();
    for (name, delta) in deltas {
        let used = quantity_in(&quota.status.used, &name).plus(delta).max(Milli(0));
        charged.status.used.insert(name.clone(), format_quantity(&name, used));
    }
    Ok(Some(charged))
}

/// Returns the quota with `status.hard` copied from the spec and `status.used` recomputed from `objects`.
#[must_use]
pub fn recount(quota: &ResourceQuota, objects: impl Iterator<Item = Object>, now: Timestamp) -> ResourceQuota {
    let mut sum: Amounts = quota.spec.hard.keys().map(|name| (name.clone(), Milli(0))).collect();
    for object in objects {
        for (name, amount) in counted_usage(quota, &object, now) {
            if let Some(total) = sum.get_mut(&name) {
                *total = total.plus(amount);
            }
        }
    }
    let mut recounted = quota.clone();
    recounted.status.hard.clone_from(&quota.spec.hard);
    recounted.status.used =
        sum.into_iter().map(|(name, amount)| (name.clone(), format_quantity(&name, amount))).collect();
    recounted
}

/// Whether objects of this kind can count against the quota.
#[must_use]
pub fn may_count(quota: &ResourceQuota, kind: Kind) -> bool {
    let counter = format!("count/{}", kind.info().plural_group());
    match kind {
        Kind::Event => false,
        Kind::Pod => true,
        _ => {
            let plural = kind.info().plural;
            let is_storage = |name: &str| plural == "persistentvolumeclaims" && name.ends_with("requests.storage");
            let counts = |name: &String| {
                *name == counter
                    || name.starts_with(plural)
                    || name.ends_with(&format!("/{plural}"))
                    || is_storage(name)
            };
            quota.spec.hard.keys().any(counts)
        }
    }
}

/// Returns the object's usage that counts against the quota.
fn counted_usage(quota: &ResourceQuota, object: &Object, now: Timestamp) -> Amounts {
    if covers(quota, object) { usage(object, now) } else { Amounts::new() }
}

fn require_specified_resources(quota: &ResourceQuota, new: &Object) -> Result<(), Error> {
    let Object::Pod(pod) = new else { return Ok(()) };
    if !covers(quota, new) {
        return Ok(());
    }
    let missing = unspecified(pod, quota.status.hard.keys());
    if missing.is_empty() {
        return Ok(());
    }
    let parts = missing.iter().map(|(resource, containers)| format!("{resource} for: {}", containers.join(",")));
    let parts: Vec<String> = parts.collect();
    let detail = format!("failed quota: {}: must specify {}", quota.metadata.name, parts.join("; "));
    Err(Error::forbidden(new.kind(), &new.meta().name, &detail))
}

fn check_hard_limits(quota: &ResourceQuota, new: &Object, deltas: &Amounts) -> Result<(), Error> {
    let hard = &quota.status.hard;
    let used = &quota.status.used;
    let exceeded: Vec<&String> = deltas
        .iter()
        .filter(|(name, delta)| delta.0 > 0 && quantity_in(used, name).plus(**delta) > quantity_in(hard, name))
        .map(|(name, _)| name)
        .collect();
    if exceeded.is_empty() {
        return Ok(());
    }
    let list = |amount: &dyn Fn(&str) -> Milli| {
        let parts: Vec<String> =
            exceeded.iter().map(|name| format!("{name}={}", format_quantity(name, amount(name)).string)).collect();
        parts.join(",")
    };
    let detail = format!(
        "exceeded quota: {}, requested: {}, used: {}, limited: {}",
        quota.metadata.name,
        list(&|name| amount_in(deltas, name)),
        list(&|name| quantity_in(used, name)),
        list(&|name| quantity_in(hard, name)),
    );
    Err(Error::forbidden(new.kind(), &new.meta().name, &detail))
}

fn amount_in(amounts: &Amounts, name: &str) -> Milli {
    amounts.get(name).copied().unwrap_or_default()
}

fn quantity_in(list: &BTreeMap<String, Quantity>, name: &str) -> Milli {
    list.get(name).and_then(quantity::parse).unwrap_or_default()
}

/// Returns a pod's total requests and limits. As in Kubernetes' LimitRanger, the pod overhead is excluded.
pub fn pod_totals(pod: &Pod) -> (BTreeMap<String, Quantity>, BTreeMap<String, Quantity>) {
    let to_quantities = |sum: Totals<'_>| {
        sum.into_iter().map(|(name, amount)| (name.to_owned(), format_quantity(name, amount))).collect_map()
    };
    let requests = without_overhead(&pod.spec, |resources| &resources.requests, &[]);
    (to_quantities(requests), to_quantities(without_overhead(&pod.spec, |resources| &resources.limits, &[])))
}

/// Formats byte amounts with binary suffixes such as `Mi`. Other amounts use decimal suffixes.
fn format_quantity(name: &str, amount: Milli) -> Quantity {
    let is_bytes = ["memory", "storage"].iter().any(|bytes| name.ends_with(bytes)) || name.contains("hugepages-");
    Quantity { string: if is_bytes { quantity::binary(amount) } else { quantity::decimal(amount) } }
}

#[cfg(test)]
mod tests;

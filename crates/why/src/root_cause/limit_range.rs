//! Diagnoses pods that a LimitRange rejects. This includes a pod that is invalid only after the defaults are applied.

use serde_json::Value;
use squall_api::core::v1::{PodSpec, ResourceRequirements};
use squall_api::quantity::{self, Milli};
use squall_api::resource::Quantity;
use squall_api::{Kind, Object};

use super::workload::{Workload, containers_mut};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::text::{format_amount, items, mentions};

/// Returns `None` if no LimitRange caused the rejection.
pub fn diagnose(workload: &Workload<'_>, rejection: &str) -> Option<Finding> {
    if !mentions(rejection, &[" usage per ", "limit to request ratio", "must be less than or equal to"]) {
        return None;
    }
    let ranges = workload.snapshot.list(Kind::from_user_name("limitranges")?, &workload.meta().namespace)?;
    let comply = |ranges: &[&Object]| {
        workload.edit("bring the resources within the limit range", |spec| {
            ranges.iter().for_each(|range| fit_pod(spec, range));
        })
    };
    let range = ranges.iter().max_by_key(|range| comply(&[range]).is_some())?;
    let message = match rejection.split_once("is invalid: ") {
        Some((_, detail)) => format!("sets a default limit below the pod's request: {detail}"),
        None => format!(
            "rejects the pod: {}",
            rejection.split_once("is forbidden: ").map_or(rejection, |(_, detail)| detail)
        ),
    };
    let finding = Finding::stuck(Reason::LimitRange, *range, message)
        .remedies(
            comply(&ranges).map(|remedy| remedy.but("a container that exceeds its new limit is throttled or killed")),
        )
        .remedies(workload.rollback());
    Some(finding.advise("if the app needs these resources, ask for the limit range to be changed"))
}

fn fit_pod(spec: &mut PodSpec, range: &Object) {
    // The bounds of a pod with one container are that container's bounds.
    let is_single = spec.containers.len() == 1;
    let range = range.to_json();
    let applies = |rule: &&Value| rule["type"] == "Container" || (is_single && rule["type"] == "Pod");
    for rule in items(&range["spec"]["limits"]).iter().filter(applies) {
        for container in containers_mut(spec) {
            for resource in ["cpu", "memory", "ephemeral-storage"] {
                fit_resource(&mut container.resources, resource, rule);
            }
        }
    }
}

fn fit_resource(resources: &mut ResourceRequirements, resource: &str, rule: &Value) {
    let bound = |field: &str| quantity::parse(&Quantity { string: rule[field][resource].as_str()?.to_owned() });
    let clamp =
        |amount: Milli| amount.max(bound("min").unwrap_or(amount)).min(bound("max").unwrap_or(Milli(i128::MAX)));
    let own_limit = resources.limits.get(resource).and_then(quantity::parse);
    let old_limit = own_limit.or(bound("default"));
    let own_request = resources.requests.get(resource).and_then(quantity::parse);
    let old_request = own_request.or(own_limit.map(clamp)).or(bound("defaultRequest"));
    let mut request = old_request.or(bound("min")).map(clamp);
    let limit = old_limit.or(bound("max")).map(|limit| clamp(limit).max(request.unwrap_or_default()));
    if let Some((limit, ratio)) = limit.zip(bound("maxLimitRequestRatio").filter(|ratio| ratio.0 >= 1000)) {
        // Raising the request is safer than lowering the limit. Round up to a millicore or a mebibyte.
        let unit: i128 = if resource == "cpu" { 1 } else { 1000 << 20 };
        let units = (limit.0.saturating_mul(1000) - 1) / ratio.0.saturating_mul(unit) + 1;
        request = request.max(Some(Milli(units.saturating_mul(unit)).min(limit)));
    }
    for (amounts, old, new) in
        [(&mut resources.requests, old_request, request), (&mut resources.limits, old_limit, limit)]
    {
        if let Some(amount) = new.filter(|_| new != old) {
            amounts.insert(resource.to_owned(), Quantity { string: format_amount(resource, amount) });
        }
    }
}

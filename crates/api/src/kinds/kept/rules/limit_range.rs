//! Validates LimitRanges.

use std::collections::{BTreeMap, BTreeSet};

use squall_proto::resource::Quantity;

use super::super::object::KeptObject;
use super::super::place::Place;
use crate::field::Errors;
use crate::kinds::pod_spec::{container_name, may_overcommit, resource_name};
use crate::names;
use crate::quantity::{self, Milli};

type Amounts = BTreeMap<String, Quantity>;

const STANDARD: [&str; 3] = ["Pod", "Container", "PersistentVolumeClaim"];

pub(super) fn validate(new: &KeptObject, _: Option<&KeptObject>, errors: &mut Errors) {
    let mut seen = BTreeSet::new();
    for item in new.place("spec").child("limits").items() {
        let of = item.child("type");
        let problems = names::qualified_name(of.text());
        if problems.is_empty() && !of.text().contains('/') && !STANDARD.contains(&of.text()) {
            errors.invalid(&of.path, &of.text(), "must be a standard limit type or fully qualified");
        }
        problems.iter().for_each(|problem| errors.invalid(&of.path, &of.text(), problem));
        if !seen.insert(of.text()) {
            errors.duplicate(&of.path, &of.text());
        }
        limits(&item, of.text(), errors);
    }
}

fn amounts(item: &Place<'_>, field: &str, of: &str, errors: &mut Errors) -> Amounts {
    let place = item.child(field);
    let amounts: Amounts = place.typed().unwrap_or_default();
    for resource in amounts.keys() {
        let path = place.path.key(resource);
        if matches!(of, "Pod" | "Container") {
            container_name(resource, &path, errors);
        } else {
            resource_name(resource, &path, errors);
        }
    }
    amounts
}

fn limits(item: &Place<'_>, of: &str, errors: &mut Errors) {
    let [most, least] = ["max", "min"].map(|field| amounts(item, field, of, errors));
    let [mut default, mut request] = [Amounts::new(), Amounts::new()];
    for (field, amounts_of) in [("default", &mut default), ("defaultRequest", &mut request)] {
        if of != "Pod" {
            *amounts_of = amounts(item, field, of, errors);
        } else if item.child(field).len() > 0 {
            errors.forbidden(&item.path.child(field), "may not be specified when `type` is 'Pod'");
        }
    }
    if of == "PersistentVolumeClaim" && !least.contains_key("storage") && !most.contains_key("storage") {
        let detail = "either minimum or maximum storage value is required, but neither was provided";
        errors.required(&item.path.child("limits"), detail);
    }
    let ratio = amounts(item, "maxLimitRequestRatio", of, errors);
    let all = [&most, &least, &default, &request, &ratio];
    let resources: BTreeSet<&String> = all.iter().flat_map(|amounts| amounts.keys()).collect();
    for resource in resources {
        let [most, least, default, request, ratio] = all.map(|amounts| amounts.get(resource));
        compare(item, resource, &Limits { most, least, default, request, ratio }, errors);
    }
}

/// The amounts of one resource.
struct Limits<'a> {
    most: Option<&'a Quantity>,
    least: Option<&'a Quantity>,
    default: Option<&'a Quantity>,
    request: Option<&'a Quantity>,
    ratio: Option<&'a Quantity>,
}

fn milli(amount: &Quantity) -> Milli {
    quantity::parse(amount).unwrap_or_default()
}

/// A quantity and its name in error messages.
type Named<'a> = (&'a str, Option<&'a Quantity>);

fn compare(item: &Place<'_>, resource: &str, limits: &Limits<'_>, errors: &mut Errors) {
    let Limits { most, least, default, request, ratio } = *limits;
    let mut ordered = |field: &str, shown: Option<&Quantity>, low: Named<'_>, high: Named<'_>| {
        let ((low_name, low), (high_name, high)) = (low, high);
        if let (Some(shown), Some(low), Some(high)) = (shown, low, high)
            && milli(low) > milli(high)
        {
            let detail = format!("{low_name} value {} is greater than {high_name} value {}", low.string, high.string);
            errors.invalid(&item.path.child(field).key(resource), &shown.string, &detail);
        }
    };
    ordered("min", least, ("min", least), ("max", most));
    ordered("defaultRequest", request, ("min", least), ("default request", request));
    ordered("defaultRequest", request, ("default request", request), ("max", most));
    ordered("defaultRequest", request, ("default request", request), ("default limit", default));
    ordered("default", least, ("min", least), ("default", default));
    ordered("default", most, ("default", default), ("max", most));
    if let Some(ratio) = ratio {
        let path = item.path.child("maxLimitRequestRatio").key(resource);
        if milli(ratio) < Milli(1_000) {
            errors.invalid(&path, &ratio.string, &format!("ratio {} is less than 1", ratio.string));
        }
        if let (Some(least), Some(most)) = (least, most) {
            #[expect(clippy::cast_precision_loss, reason = "Kubernetes compares these as floating point numbers too")]
            let [ratio_value, least, most] = [ratio, least, most].map(|amount| milli(amount).0 as f64);
            let highest = most / least;
            if ratio_value / 1_000.0 > highest {
                let detail = format!("ratio {} is greater than max/min = {highest:.6}", ratio.string);
                errors.invalid(&path, &ratio.string, &detail);
            }
        }
    }
    if let (Some(default), Some(request)) = (default, request)
        && !may_overcommit(resource)
        && milli(default) != milli(request)
    {
        let detail = format!(
            "default value {} must equal to defaultRequest value {} in {resource}",
            default.string, request.string
        );
        errors.invalid(&item.path.child("defaultRequest").key(resource), &request.string, &detail);
    }
}

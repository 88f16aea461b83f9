//! Validates LimitRanges.

use std::collections::{BTreeMap, BTreeSet};

use squall_proto::resource::Quantity;

use super::super::field_ref::FieldRef;
use super::super::object::SchemaDefinedObject;
use crate::field::Errors;
use crate::kinds::pod_spec::{container_name, may_overcommit, resource_name};
use crate::names;
use crate::quantity::{self, Milli};

type Amounts = BTreeMap<String, Quantity>;

const STANDARD_TYPES: [&str; 3] = ["Pod", "Container", "PersistentVolumeClaim"];

pub(super) fn validate(new: &SchemaDefinedObject, _: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let mut seen = BTreeSet::new();
    for item in new.field("spec").child("limits").items() {
        let limit_type = item.child("type");
        let problems = names::qualified_name(limit_type.text());
        if problems.is_empty() && !limit_type.text().contains('/') && !STANDARD_TYPES.contains(&limit_type.text()) {
            errors.invalid(&limit_type.path, &limit_type.text(), "must be a standard limit type or fully qualified");
        }
        problems.iter().for_each(|problem| errors.invalid(&limit_type.path, &limit_type.text(), problem));
        if !seen.insert(limit_type.text()) {
            errors.duplicate(&limit_type.path, &limit_type.text());
        }
        limits(&item, limit_type.text(), errors);
    }
}

fn amounts(item: &FieldRef<'_>, field: &str, limit_type: &str, errors: &mut Errors) -> Amounts {
    let child = item.child(field);
    let amounts: Amounts = child.typed().unwrap_or_default();
    for resource in amounts.keys() {
        let path = child.path.key(resource);
        if matches!(limit_type, "Pod" | "Container") {
            container_name(resource, &path, errors);
        } else {
            resource_name(resource, &path, errors);
        }
    }
    amounts
}

fn limits(item: &FieldRef<'_>, limit_type: &str, errors: &mut Errors) {
    let [max, min] = ["max", "min"].map(|field| amounts(item, field, limit_type, errors));
    let [mut default, mut request] = [Amounts::new(), Amounts::new()];
    for (field, slot) in [("default", &mut default), ("defaultRequest", &mut request)] {
        if limit_type != "Pod" {
            *slot = amounts(item, field, limit_type, errors);
        } else if item.child(field).len() > 0 {
            errors.forbidden(&item.path.child(field), "may not be specified when `type` is 'Pod'");
        }
    }
    if limit_type == "PersistentVolumeClaim" && !min.contains_key("storage") && !max.contains_key("storage") {
        let detail = "either minimum or maximum storage value is required, but neither was provided";
        errors.required(&item.path.child("limits"), detail);
    }
    let ratio = amounts(item, "maxLimitRequestRatio", limit_type, errors);
    let all = [&max, &min, &default, &request, &ratio];
    let resources: BTreeSet<&String> = all.iter().flat_map(|amounts| amounts.keys()).collect();
    for resource in resources {
        let [max, min, default, request, ratio] = all.map(|amounts| amounts.get(resource));
        compare(item, resource, &Limits { max, min, default, request, ratio }, errors);
    }
}

/// The amounts of one resource.
struct Limits<'a> {
    max: Option<&'a Quantity>,
    min: Option<&'a Quantity>,
    default: Option<&'a Quantity>,
    request: Option<&'a Quantity>,
    ratio: Option<&'a Quantity>,
}

fn milli(amount: &Quantity) -> Milli {
    quantity::parse(amount).unwrap_or_default()
}

/// A quantity and its name in error messages.
type Named<'a> = (&'a str, Option<&'a Quantity>);

fn compare(item: &FieldRef<'_>, resource: &str, limits: &Limits<'_>, errors: &mut Errors) {
    let Limits { max, min, default, request, ratio } = *limits;
    let mut ordered = |field: &str, reported: Option<&Quantity>, low: Named<'_>, high: Named<'_>| {
        let (low_name, low) = low;
        let (high_name, high) = high;
        if let (Some(reported), Some(low), Some(high)) = (reported, low, high)
            && milli(low) > milli(high)
        {
            let detail = format!("{low_name} value {} is greater than {high_name} value {}", low.string, high.string);
            errors.invalid(&item.path.child(field).key(resource), &reported.string, &detail);
        }
    };
    ordered("min", min, ("min", min), ("max", max));
    ordered("defaultRequest", request, ("min", min), ("default request", request));
    ordered("defaultRequest", request, ("default request", request), ("max", max));
    ordered("defaultRequest", request, ("default request", request), ("default limit", default));
    ordered("default", min, ("min", min), ("default", default));
    ordered("default", max, ("default", default), ("max", max));
    if let Some(ratio) = ratio {
        let path = item.path.child("maxLimitRequestRatio").key(resource);
        if milli(ratio) < Milli(1_000) {
            errors.invalid(&path, &ratio.string, &format!("ratio {} is less than 1", ratio.string));
        }
        if let (Some(min), Some(max)) = (min, max) {
            #[expect(clippy::cast_precision_loss, reason = "Kubernetes compares these as floating point numbers too")]
            let [ratio_value, min, max] = [ratio, min, max].map(|amount| milli(amount).0 as f64);
            let max_ratio = max / min;
            if ratio_value / 1_000.0 > max_ratio {
                let detail = format!("ratio {} is greater than max/min = {max_ratio:.6}", ratio.string);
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

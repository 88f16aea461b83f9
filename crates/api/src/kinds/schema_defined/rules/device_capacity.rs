//! Validates the request policy of a device's capacity: the amounts that claims may take when they share the device.

use std::collections::BTreeSet;

use super::super::field_ref::FieldRef;
use super::checks::required;
use super::devices::each;
use crate::field::Errors;
use crate::quantity;

const MAX_VALID_VALUES: usize = 10;

pub(super) fn validate(capacity: &FieldRef<'_>, device: &FieldRef<'_>, errors: &mut Errors) {
    let [policy, total] = ["requestPolicy", "value"].map(|name| capacity.child(name));
    if policy.is_set() && !device.child("allowMultipleAllocations").is_true() {
        return errors.forbidden(&policy.path, "allowMultipleAllocations must be true");
    }
    let [values, range, default] = ["validValues", "validRange", "default"].map(|name| policy.child(name));
    if values.is_set() && range.is_set() {
        let detail = "exactly one policy can be specified, cannot specify \"validValues\" and \"validRange\" at the \
                      same time";
        errors.forbidden(&policy.path, detail);
    } else if values.is_set() && required(&default, "required when validValues is defined", errors) {
        valid_values(&values, &default, &total, errors);
    } else if range.is_set() && required(&default, "required when validRange is defined", errors) {
        valid_range(&range, &default, &total, errors);
    }
}

/// Returns an amount in whole units, rounded away from zero.
fn units(field: &FieldRef<'_>) -> i128 {
    let thousandths = field.amount().0;
    thousandths.saturating_add(thousandths.signum().saturating_mul(999)) / 1_000
}

fn valid_values(values: &FieldRef<'_>, default: &FieldRef<'_>, total: &FieldRef<'_>, errors: &mut Errors) {
    for (previous, value) in values.items().zip(values.items().skip(1)) {
        if previous.amount() > value.amount() {
            errors.invalid(&value.path, value.value, "values must be sorted in ascending order");
        }
    }
    let mut seen = BTreeSet::new();
    each(values, MAX_VALID_VALUES, errors, |value, errors| {
        if value.amount() > total.amount() {
            errors.invalid(
                &value.path,
                value.value,
                &format!("option is larger than capacity value: {}", total.text()),
            );
        }
        if !seen.insert(units(value)) {
            errors.duplicate(&value.path, &units(value).to_string());
        }
    });
    if values.items().all(|value| value.amount() != default.amount()) {
        errors.invalid(&values.path, default.value, "default value is not valid according to the requestPolicy");
    }
}

fn valid_range(range: &FieldRef<'_>, default: &FieldRef<'_>, total: &FieldRef<'_>, errors: &mut Errors) {
    let [min, max, step] = ["min", "max", "step"].map(|name| range.child(name));
    if !required(&min, "required when validRange is defined", errors) {
        return;
    }
    if default.amount() < min.amount() {
        errors.invalid(&min.path, default.value, &format!("default is less than min: {}", min.text()));
    }
    let mut at_most = |field: &FieldRef<'_>, value: &FieldRef<'_>, bound: &FieldRef<'_>, problem: &str| {
        if field.is_set() && value.amount() > bound.amount() {
            errors.invalid(&field.path, value.value, &format!("{problem}: {}", bound.text()));
        }
    };
    at_most(&min, &min, total, "min is larger than capacity value");
    at_most(&max, &min, &max, "min is larger than max");
    at_most(&max, &max, total, "max is larger than capacity value");
    at_most(&max, default, &max, "default is more than max");
    if !step.is_set() {
        return;
    }
    let first = min.amount().plus(step.amount());
    if first > total.amount() {
        let detail = format!("one step {} is larger than capacity value: {}", quantity::binary(first), total.text());
        errors.invalid(&step.path, step.value, &detail);
    }
    for value in [default, &max].into_iter().filter(|value| value.is_set()) {
        if units(value).saturating_sub(units(&min)).checked_rem(units(&step)) != Some(0) {
            let detail = format!("value is not a multiple of a given step ({}) from ({})", step.text(), min.text());
            errors.invalid(&step.path, value.value, &detail);
        }
    }
}
